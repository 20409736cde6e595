/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Test driver for the SCSI disk layer of the kernel data plane; see scenarios/disks.sh.
 *
 * Usage: disks-drive RUN_DIR all|iscsi
 *
 * Reads one command per line from stdin, and prints one line for each result and each event. In
 * commands, PORT is HOST:CHANNEL:TARGET and LUN is a decimal number below 256.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/sysmacros.h>
#include <systemd/sd-event.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/fault.h"
#include "kernel/disks.h"

struct drive {
	struct sd_event *event;
	struct disks *disks;
	bool quiet; /* count events instead of printing them */
	size_t changed, removed;
	char line[512];
	size_t length;
};

/** A series of TEST UNIT READY commands. */
struct run {
	struct drive *drive;
	struct disk_port port;
	uint64_t luns; /* the commands cycle through LUNs 0 .. luns - 1 */
	uint64_t begun, ended, good, wanted;
	uint64_t start_ms;
};

struct request {
	struct plane_command command;
	struct drive *drive;
	struct run *run; /* NULL: a single command, whose result is printed */
	uint64_t start_ms;
	char name[32];
	uint8_t data[512];
};

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static uint64_t lun_of(uint64_t number)
{
	return number << 48;
}

/* ---- events ---- */

static const char *state_name(enum disk_state state)
{
	static const char *const words[] = { "running", "blocked", "offline" };

	return words[state];
}

static void print_disk(const char *word, const struct disk *disk)
{
	printf("%s %" PRIu32 ":%" PRIu32 ":%" PRIu32 ":%" PRIu64 " %s %u:%u %" PRIu64 " %s\n", word,
	       disk->port.host, disk->port.channel, disk->port.target, disk->lun >> 48,
	       disk->name[0] ? disk->name : "-", major(disk->device), minor(disk->device),
	       disk->size_sectors, state_name(disk->state));
}

static void on_changed(void *owner, const struct disk *disk)
{
	struct drive *drive = owner;

	drive->changed++;
	if (!drive->quiet)
		print_disk("changed", disk);
}

static void on_removed(void *owner, const struct disk *disk)
{
	struct drive *drive = owner;

	drive->removed++;
	if (!drive->quiet)
		print_disk("removed", disk);
}

static void on_attention(void *owner, const struct disk *disk, uint8_t asc, uint8_t ascq)
{
	printf("attention %s %02x/%02x\n", disk->name, asc, ascq);
}

static void print_target(void *owner, const struct disk_target *target)
{
	printf("target %" PRIu32 ":%" PRIu32 ":%" PRIu32 " %s %s\n", target->port.host,
	       target->port.channel, target->port.target, target->transport, target->name);
}

static void on_luns_changed(void *owner, const struct disk_port *port)
{
	struct drive *drive = owner;

	if (!drive->quiet)
		printf("luns %" PRIu32 ":%" PRIu32 ":%" PRIu32 "\n", port->host, port->channel,
		       port->target);
}

static void on_overdue(void *owner, const struct disk_port *port, uint32_t waited_ms)
{
	printf("overdue %" PRIu32 ":%" PRIu32 ":%" PRIu32 "\n", port->host, port->channel,
	       port->target);
}

/* The tests use a session of iscsid in place of one of pathd. */
static bool owns_host(void *owner, uint32_t host)
{
	return true;
}

static const struct disks_events events = {
	.changed = on_changed,
	.removed = on_removed,
	.attention = on_attention,
	.non_iscsi_port_changed = print_target,
	.luns_changed = on_luns_changed,
	.overdue = on_overdue,
	.owns_host = owns_host,
};

/* ---- SCSI commands ---- */

static void submit_next(struct run *run);

static void finish_run(struct run *run)
{
	struct rusage usage;

	getrusage(RUSAGE_SELF, &usage);
	printf("ran %" PRIu32 ":%" PRIu32 ":%" PRIu32 " %" PRIu64 " good %" PRIu64 " in %" PRIu64
	       " ms, CPU so far %ld ms\n",
	       run->port.host, run->port.channel, run->port.target, run->ended, run->good,
	       now_ms() - run->start_ms,
	       (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000 +
		       (usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1000);
	free(run);
}

static void on_done(struct plane_command *command, const struct plane_result *result)
{
	static const char *const outcomes[] = { "completed", "not-sent", "lost",
						"timeout",   "digest",   "blocked" };
	struct request *request = container_of(command, struct request, command);
	struct run *run = request->run;

	if (!run) {
		printf("done %s %s %02x %" PRIu32 " sense", request->name,
		       outcomes[result->outcome], result->status, result->transferred);
		if (result->sense_length >= 14)
			printf(" %02x/%02x/%02x", result->sense[2] & 0xf, result->sense[12],
			       result->sense[13]);
		printf(" ms %" PRIu64 " data ", now_ms() - request->start_ms);
		for (uint32_t i = 0; i < MIN_OF(result->transferred, 24U) && !command->data_out;
		     i++)
			printf("%02x", request->data[i]);
		printf("\n");
		free(request);
		return;
	}
	free(request);
	run->ended++;
	run->good += result->outcome == PLANE_OUTCOME_RESPONSE && result->status == 0;
	if (run->ended == run->wanted)
		finish_run(run);
	else
		submit_next(run);
}

static struct request *new_request(struct drive *drive, uint64_t lun, uint32_t timeout_ms)
{
	struct request *request = calloc(1, sizeof(*request));

	if (!request)
		abort();
	request->drive = drive;
	request->start_ms = now_ms();
	request->command.lun = lun_of(lun);
	request->command.cdb_length = 6;
	request->command.timeout_ms = timeout_ms;
	request->command.done = on_done;
	request->command.data = request->data;
	return request;
}

static void submit_next(struct run *run)
{
	struct request *request;

	if (run->begun == run->wanted)
		return;
	request = new_request(run->drive, run->begun++ % run->luns, 10000);
	request->run = run;
	disks_execute(run->drive->disks, &run->port, &request->command);
}

/* run PORT LUNS COUNT DEPTH: send COUNT TEST UNIT READY commands, DEPTH at a time. */
static void do_run(struct drive *drive, const struct disk_port *port, const char *rest)
{
	struct run *run = calloc(1, sizeof(*run));
	unsigned int depth = 1;

	if (!run)
		abort();
	run->drive = drive;
	run->port = *port;
	run->start_ms = now_ms();
	if (sscanf(rest, "%" SCNu64 " %" SCNu64 " %u", &run->luns, &run->wanted, &depth) != 3)
		abort();
	depth = MIN_OF(depth, (unsigned int)run->wanted);
	for (unsigned int i = 0; i < depth; i++)
		submit_next(run);
}

static size_t read_hex(const char *text, uint8_t *bytes)
{
	const size_t length = strlen(text) / 2;

	for (size_t i = 0; i < length; i++)
		sscanf(text + 2 * i, "%2hhx", &bytes[i]);
	return length;
}

/*
 * execute PORT NAME LUN CDB-HEX LENGTH TIMEOUT [DATA-HEX]: send one command. NAME identifies it in
 * the result line. A negative LENGTH selects data-out; bytes not given in DATA-HEX are A5h.
 */
static void do_execute(struct drive *drive, const struct disk_port *port, const char *rest)
{
	unsigned int timeout_ms;
	char name[32], cdb[80], data[80] = "";
	uint64_t lun;
	struct request *request;
	int length;

	if (sscanf(rest, "%31s %" SCNu64 " %79s %d %u %79s", name, &lun, cdb, &length, &timeout_ms,
		   data) < 5)
		abort();
	request = new_request(drive, lun, timeout_ms);
	memcpy(request->name, name, sizeof(name));
	request->command.cdb_length = (uint8_t)read_hex(cdb, request->command.cdb);
	request->command.data_out = length < 0;
	request->command.data_length = (uint32_t)MIN_OF(abs(length), (int)sizeof(request->data));
	memset(request->data, 0xa5, sizeof(request->data));
	read_hex(data, request->data);
	disks_execute(drive->disks, port, &request->command);
}

/* reset PORT NAME LUN TIMEOUT: send LOGICAL UNIT RESET. */
static void do_reset(struct drive *drive, const struct disk_port *port, const char *rest)
{
	unsigned int timeout_ms;
	char name[32];
	uint64_t lun;
	struct request *request;

	if (sscanf(rest, "%31s %" SCNu64 " %u", name, &lun, &timeout_ms) != 3)
		abort();
	request = new_request(drive, lun, timeout_ms);
	memcpy(request->name, name, sizeof(name));
	request->command.cdb_length = 0;
	request->command.reset = true;
	disks_execute(drive->disks, port, &request->command);
}

/* ---- other driver commands ---- */

static void do_find(struct drive *drive, const struct disk_port *port, const char *rest)
{
	struct disk disk, same;
	char identity[DISK_IDENTITY_SIZE] = "-";
	const uint64_t lun = lun_of(strtoull(rest, NULL, 10));

	if (!disks_find(drive->disks, port, lun, &disk)) {
		printf("found none\n");
		return;
	}
	if (disk.device != 0 && (!disks_by_device(drive->disks, disk.device, &same) ||
				 same.lun != lun || same.port.host != port->host))
		printf("lookup by device number returns a different disk\n");
	disks_identity(drive->disks, port, lun, identity);
	print_disk("found", &disk);
	printf("identity %s\n", identity);
}

static void do_luns(struct drive *drive, const struct disk_port *port, const char *rest)
{
	const struct disk *disk;
	size_t count = 0;

	disks_for_each(disk, drive->disks, port)
		count++;
	printf("has %zu luns", count);
	disks_for_each(disk, drive->disks, port)
		printf(" %" PRIu64, disk->lun >> 48);
	printf("\n");
}

static void do_rescan(struct drive *drive, const struct disk_port *port, const char *rest)
{
	disks_rescan(drive->disks, port, lun_of(strtoull(rest, NULL, 10)));
}

static void do_forget(struct drive *drive, const struct disk_port *port, const char *rest)
{
	disks_delete(drive->disks, port, lun_of(strtoull(rest, NULL, 10)));
}

/*
 * forget-then-inquiry PORT NAME LUN: call disks_delete() and then send INQUIRY, in the same event loop
 * iteration.
 */
static void do_forget_then_inquiry(struct drive *drive, const struct disk_port *port,
				   const char *rest)
{
	char name[32], text[96];
	uint64_t lun;

	if (sscanf(rest, "%31s %" SCNu64, name, &lun) != 2)
		abort();
	disks_delete(drive->disks, port, lun_of(lun));
	snprintf(text, sizeof(text), "%s %" PRIu64 " 120000002400 36 5000", name, lun);
	do_execute(drive, port, text);
}

/*
 * inquiry-then-forget PORT NAME LUN: send INQUIRY and then call disks_delete(), in the same event loop
 * iteration.
 */
static void do_inquiry_then_forget(struct drive *drive, const struct disk_port *port,
				   const char *rest)
{
	char name[32], text[96];
	uint64_t lun;

	if (sscanf(rest, "%31s %" SCNu64, name, &lun) != 2)
		abort();
	snprintf(text, sizeof(text), "%s %" PRIu64 " 120000002400 36 60000", name, lun);
	do_execute(drive, port, text);
	disks_delete(drive->disks, port, lun_of(lun));
}

static void do_revive(struct drive *drive, const struct disk_port *port, const char *rest)
{
	disks_set_online(drive->disks, port);
}

/* timeouts PORT COMMAND RECOVER: set the command and recovery timeouts, in seconds. */
static void do_timeouts(struct drive *drive, const struct disk_port *port, const char *rest)
{
	unsigned int command_s, recover_s;

	if (sscanf(rest, "%u %u", &command_s, &recover_s) != 2)
		abort();
	disks_timeouts(drive->disks, port, command_s, recover_s);
}

/* depth PORT COMMANDS: set the queue depth of all disks of the port. */
static void do_depth(struct drive *drive, const struct disk_port *port, const char *rest)
{
	disks_depth(drive->disks, port, NULL, (uint32_t)strtoul(rest, NULL, 10));
}

static void do_claim(struct drive *drive, const struct disk_port *port, const char *rest)
{
	disks_claim(drive->disks, port, strcmp(rest, "yes") == 0);
}

/* claim-lun PORT LUN yes|no */
static void do_claim_lun(struct drive *drive, const struct disk_port *port, const char *rest)
{
	char *reply;
	const uint64_t lun = strtoull(rest, &reply, 10);

	disks_claim_lun(drive->disks, port, lun_of(lun), strcmp(reply, " yes") == 0);
}

static void do_targets(struct drive *drive, const struct disk_port *port, const char *rest)
{
	disks_visit_targets(drive->disks, print_target, drive);
	printf("end of targets\n");
}

static void do_counts(struct drive *drive, const struct disk_port *port, const char *rest)
{
	struct rusage usage;

	getrusage(RUSAGE_SELF, &usage);
	printf("changed %zu removed %zu cpu %ld ms\n", drive->changed, drive->removed,
	       (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000 +
		       (usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1000);
}

static void do_quiet(struct drive *drive, const struct disk_port *port, const char *rest)
{
	drive->quiet = true;
}

static void do_line(struct drive *drive, const char *line)
{
	static const struct {
		const char *word;
		void (*act)(struct drive *drive, const struct disk_port *port, const char *rest);
	} words[] = {
		{ "execute", do_execute },
		{ "run", do_run },
		{ "find", do_find },
		{ "luns", do_luns },
		{ "rescan", do_rescan },
		{ "forget", do_forget },
		{ "forget-then-inquiry", do_forget_then_inquiry },
		{ "inquiry-then-forget", do_inquiry_then_forget },
		{ "revive", do_revive },
		{ "claim", do_claim },
		{ "claim-lun", do_claim_lun },
		{ "targets", do_targets },
		{ "counts", do_counts },
		{ "quiet", do_quiet },
		{ "timeouts", do_timeouts },
		{ "reset", do_reset },
		{ "depth", do_depth },
	};
	struct disk_port port = { 0 };
	char word[32] = "";
	int used = 0;

	if (sscanf(line, "%31s %" SCNu32 ":%" SCNu32 ":%" SCNu32 " %n", word, &port.host,
		   &port.channel, &port.target, &used) < 1)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (strcmp(word, words[i].word) == 0)
			words[i].act(drive, &port, line + used);
}

static int on_input(sd_event_source *source, int fd, uint32_t revents, void *userdata)
{
	struct drive *drive = userdata;
	const ssize_t got = read(fd, drive->line + drive->length,
				 sizeof(drive->line) - drive->length - 1);
	char *end;

	if (got <= 0)
		return sd_event_exit(drive->event, 0);
	drive->length += (size_t)got;
	drive->line[drive->length] = '\0';
	while ((end = strchr(drive->line, '\n'))) {
		*end = '\0';
		do_line(drive, drive->line);
		drive->length -= (size_t)(end + 1 - drive->line);
		memmove(drive->line, end + 1, drive->length + 1);
	}
	return 0;
}

int main(int argc, char **argv)
{
	struct drive drive = { 0 };
	struct fault fault = { 0 };
	const struct rlimit files = { 4096, 4096 };

	if (argc != 3) {
		fprintf(stderr, "usage: disks-drive RUN_DIR all|iscsi\n");
		return 2;
	}
	setvbuf(stdout, NULL, _IOLBF, 0);
	setrlimit(RLIMIT_NOFILE, &files);
	sd_event_default(&drive.event);
	if (disks_open(drive.event, argv[1], strcmp(argv[2], "all") == 0, &events, &drive,
		       &drive.disks, &fault) < 0) {
		printf("refused %s\n", fault.text);
		return 1;
	}
	printf("open\n");
	sd_event_add_io(drive.event, NULL, STDIN_FILENO, EPOLLIN, on_input, &drive);
	sd_event_loop(drive.event);
	disks_close(drive.disks);
	sd_event_unref(drive.event);
	printf("closed\n");
	return 0;
}
