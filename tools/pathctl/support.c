/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `pathctl support`: collects diagnostic information for a bug report into one text. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathctl/cli/context.h"

#define COMMAND_LIMIT_MS 20000 /* so that a command stuck on a dead disk does not block the rest */

/*
 * The kernel command line can contain CHAP secrets; see pathd-boot(7). This filter omits the log
 * lines that repeat all of it, the arguments and environment of init (which the kernel indents by
 * four spaces), and any other line that quotes a parameter with a secret. Each line is matched on
 * its own, so it does not matter where the excerpt of the log starts.
 */
#define OMIT_BOOT_PARAMETERS                                   \
	" | grep -aiv -e 'command line' -e 'kernel:     [^ ]'" \
	" -e 'pathd.login=' -e 'iscsi:[^ ]' -e 'password='"

/* pathd rejects a secret in a configuration file, but the file may contain one by mistake. */
#define OMIT_SECRET_OPTIONS \
	" | grep -aiEv '([:.[:space:]]secret|target-secret|password(_in)?)[[:space:]]*[=:]'"

/*
 * Shell commands. None of them may print a secret: note that dm-crypt tables contain keys and that
 * iscsid.conf contains passwords.
 */
static const char *const commands[] = {
	"date; uname -a; cat /etc/os-release",
	"pathctl --version",
	"pathctl doctor --all",
	"pathctl status",
	"pathctl node show",
	"pathctl adapter list",
	"pathctl portal list",
	"pathctl isns list",
	"pathctl ipsec list",
	"pathctl target list",
	"pathctl persistent list",
	"pathctl require list",
	"pathctl session list --json",
	"pathctl lun list",
	"pathctl map list --json",
	"pathctl path list --json",
	"pathctl pr status --json",
	"pathctl stats",
	"pathctl events --past",
	"grep -Hsv -e '^ *#' -e '^ *$' /etc/pathd/pathd.conf"
	" /etc/pathd/conf.d/*.conf" OMIT_SECRET_OPTIONS,
	"systemctl --no-pager --lines 0 status pathd iscsid multipathd",
	"dmsetup info --columns",
	"dmsetup table --target multipath",
	"dmsetup status --target multipath",
	"lsblk --output NAME,TYPE,SIZE,TRAN,WWN,STATE,FSTYPE,MOUNTPOINT",
	"ip -brief address",
	"journalctl --no-pager --output short-iso-precise --unit pathd --lines 2000",
	"journalctl --no-pager --output short-iso-precise --dmesg --lines 1000" OMIT_BOOT_PARAMETERS,
};

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/*
 * In the shell, `pathctl` runs this executable with the same daemon socket, even if another pathctl
 * is installed.
 */
static void run_shell(const struct context *context, const char *command, int output)
{
	static const char script[] = "pathctl() { \"$program\" \"$@\" --socket \"$socket\"; }; ";
	char text[512];

	snprintf(text, sizeof(text), "%s%s", script, command);
	setenv("socket", context->socket_path, 1);
	setenv("LC_ALL", "C.UTF-8", 1);
	setpgid(0, 0);
	dup2(output, STDOUT_FILENO);
	dup2(output, STDERR_FILENO);
	execl("/bin/sh", "sh", "-c", text, (char *)NULL);
	_exit(127);
}

/* Copies the command's output until end of file. Returns false if the time limit expires first. */
static bool copy_output(int from, FILE *out)
{
	const uint64_t end_ms = now_ms() + COMMAND_LIMIT_MS;
	struct pollfd input = { .fd = from, .events = POLLIN };
	char buffer[4096];
	ssize_t length;

	for (;;) {
		const uint64_t now = now_ms();

		if (now >= end_ms || poll(&input, 1, (int)(end_ms - now)) <= 0)
			return false;
		length = read(from, buffer, sizeof(buffer));
		if (length <= 0)
			return true;
		fwrite(buffer, 1, (size_t)length, out);
	}
}

static void add_command_output(const struct context *context, const char *command)
{
	FILE *out = context->screen.out;
	int pipe_fds[2];
	pid_t child;

	fprintf(out, "\n# %s\n", command);
	fflush(out);
	if (pipe2(pipe_fds, O_CLOEXEC) < 0) {
		fprintf(out, "cannot run the command: %s\n", strerror(errno));
		return;
	}
	child = fork();
	if (child == 0)
		run_shell(context, command, pipe_fds[1]);
	close(pipe_fds[1]);
	if (child < 0) {
		fprintf(out, "cannot run the command: %s\n", strerror(errno));
	} else if (copy_output(pipe_fds[0], out)) {
		waitpid(child, NULL, 0);
	} else {
		/* The command may be stuck in the kernel, so do not wait for it to exit. */
		fprintf(out,
			"\n"
			"timed out after %d s\n",
			COMMAND_LIMIT_MS / 1000);
		kill(-child, SIGKILL);
	}
	close(pipe_fds[0]);
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	char program[4096] = "";

	if (context->json)
		return usage_error(context, "omit --json", "the support report has no JSON form");
	if (readlink("/proc/self/exe", program, sizeof(program) - 1) < 0)
		return report_error(context, NULL, "cannot read /proc/self/exe: %s",
				    strerror(errno));
	setenv("program", program, 1);
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
		add_command_output(context, commands[i]);
	return STATUS_DONE;
}

static const struct verb verbs[] = {
	{ "", "", 0, 0, "Collect diagnostic information for a bug report",
	  "Prints the state of sessions, paths and maps as seen by the daemon and by the "
	  "kernel, the "
	  "configuration, and recent journal entries. Works without the daemon and changes "
	  "nothing. The "
	  "output contains no secrets, but it does contain names and addresses: review it "
	  "before sharing.",
	  NULL, run },
	{ 0 },
};

const struct noun noun_support = { "support", "Collect diagnostic information for a bug report",
				   verbs };
