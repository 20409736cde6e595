/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Test driver for the iSCSI sessions of the kernel data plane.
 *
 * Usage: sessions-drive TARGET
 *
 * Reads one command per line from stdin, and prints one line for each result and each event,
 * prefixed with the milliseconds since boot. Commands:
 * - timers PATH NOP: set the path timeout and NOP-Out interval (ms) for later sessions
 * - digests: offer header and data digests in later logins
 * - attach ID K: log in to 10.0.K.2 in user space, then pass the socket to the kernel
 * - login ID K: log in through the existing kernel session
 * - keep ID K: quietly repeat that login whenever the session is down (K 0: stop)
 * - found, adopt ID KEY, logout ID MS keep|end, drop ID, destroy ID, hold ID S
 * - retime ID PATH NOP, stats ID, quit
 */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <systemd/sd-event.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "kernel/sessions.h"

#define SESSIONS_MAX 256
#define RETRY_US 100000

struct drive;

/** A login whose PDUs pass through the kernel session. */
struct attempt {
	struct drive *drive;
	uint32_t id;
	unsigned int path; /* K in the address 10.0.K.2; 0: the session was never used */
	bool keep;
	int fd;
	struct iscsi_login *login;        /* NULL: no login in progress */
	struct plane_session_names names; /* ->login points to these names */
	sd_event_source *retry;
};

struct drive {
	struct sd_event *event;
	struct netlink_sessions *sessions;
	const char *target;
	struct plane_session_timers timers;
	bool digests;
	uint32_t nexus;
	struct attempt attempts[SESSIONS_MAX];
	char line[512];
	size_t length;
};

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

__attribute__((format(printf, 1, 2))) static void print_line(const char *format, ...)
{
	va_list arguments;

	printf("%" PRIu64 " ", now_ms());
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	putchar('\n');
	fflush(stdout);
}

static struct plane_session_names names_of(const struct drive *drive, uint32_t id,
					   unsigned int path)
{
	struct plane_session_names names = {
		.initiator_name = "iqn.2026-01.org.example:drive",
		.address = { .port = ISCSI_PORT_DEFAULT },
		.isid = iscsi_isid_make(0x123456, (uint16_t)id),
		.slot = (uint16_t)id,
	};

	snprintf(names.target_name, sizeof(names.target_name), "%s", drive->target);
	snprintf(names.address.host, sizeof(names.address.host), "10.0.%u.2", path);
	return names;
}

static struct plane_session_config config_of(struct drive *drive, uint32_t id,
					     const struct plane_session_names *names)
{
	return (struct plane_session_config){
		.session_id = id,
		.nexus = ++drive->nexus,
		.slots = 64,
		.lun_slots = 64,
		.timers = drive->timers,
		.names = names,
	};
}

/* ---- logins ---- */

static int connect_to(unsigned int path)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(3260) };
	const struct timeval limit = { .tv_usec = 300000 };
	char text[32];
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	snprintf(text, sizeof(text), "10.0.%u.2", path);
	inet_pton(AF_INET, text, &address.sin_addr);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	if (connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
		return fd;
	close(fd);
	return -1;
}

static int start_login(const struct drive *drive, struct iscsi_login *login,
		       const struct plane_session_names *names)
{
	struct iscsi_login_config config = {
		.initiator_name = names->initiator_name,
		.target_name = names->target_name,
		.isid = names->isid,
		.cmd_sn = 0xfffffff0, /* so that CmdSN wraps around during the test */
		.auth = { .methods = ISCSI_AUTH_NONE },
		.security_stage = true,
		.offer = iscsi_offer_default(),
		.response_timeout_ms = 2000,
		.login_timeout_ms = 5000,
	};

	if (drive->digests) {
		config.offer.header_digest = ISCSI_DIGEST_OFFER_CRC32C;
		config.offer.data_digest = ISCSI_DIGEST_OFFER_CRC32C;
	}
	return iscsi_login_start(login, &config, now_ms(), NULL);
}

/*
 * Perform the first login of a session directly on the socket. Blocks. Returns the last
 * iscsi_login_action or a negative errno.
 */
static int log_in(const struct drive *drive, struct iscsi_login *login,
		  const struct plane_session_names *names, int fd, struct fault *fault)
{
	int action = start_login(drive, login, names);

	while (action == ISCSI_LOGIN_SEND || action == ISCSI_LOGIN_WAIT) {
		uint8_t bytes[ISCSI_LOGIN_DATA_MAX];
		const uint8_t *out;
		size_t length;
		ssize_t moved;

		iscsi_login_output(login, &out, &length);
		if (length > 0) {
			moved = send(fd, out, length, MSG_NOSIGNAL);
			if (moved > 0)
				iscsi_login_sent(login, (size_t)moved);
		} else {
			moved = recv(fd, bytes, MIN_OF(iscsi_login_want(login), sizeof(bytes)), 0);
			if (moved > 0)
				action = iscsi_login_receive(login, bytes, (size_t)moved, now_ms(),
							     fault);
		}
		if (moved <= 0)
			return fault_set(fault, -ECONNRESET, "the connection failed during login");
	}
	return action;
}

static void attach(struct drive *drive, uint32_t id, unsigned int path)
{
	const struct plane_session_names names = names_of(drive, id, path);
	const struct plane_session_config config = config_of(drive, id, &names);
	cleanup(iscsi_login_freep) struct iscsi_login *login = iscsi_login_new();
	cleanup(closep) int fd = connect_to(path);
	struct fault fault = { 0 };
	int result;

	drive->attempts[id].path = path;
	result = log_in(drive, login, &names, fd, &fault);
	if (result == ISCSI_LOGIN_FINISH)
		result = netlink_sessions_attach(drive->sessions, &config,
						 iscsi_login_negotiated(login), take_fd(&fd),
						 &fault);
	print_line("attach %u %s", id, result < 0 ? fault.text : "ok");
}

static void close_attempt(struct attempt *attempt)
{
	netlink_sessions_login_close(attempt->drive->sessions, attempt->id);
	iscsi_login_free(attempt->login);
	attempt->login = NULL;
	closep(&attempt->fd);
	attempt->fd = -1;
}

static void retry_later(struct attempt *attempt)
{
	if (!attempt->keep)
		return;
	sd_event_source_set_time_relative(attempt->retry, RETRY_US);
	sd_event_source_set_enabled(attempt->retry, SD_EVENT_ONESHOT);
}

static void send_requests(struct attempt *attempt)
{
	const uint8_t *bytes;
	size_t length;

	iscsi_login_output(attempt->login, &bytes, &length);
	if (length == 0)
		return;
	if (netlink_sessions_login_send(attempt->drive->sessions, attempt->id, bytes, length) < 0)
		print_line("login %u cannot send", attempt->id);
	iscsi_login_sent(attempt->login, length);
}

static void on_login_failed(void *owner, const struct fault *fault)
{
	struct attempt *attempt = owner;

	if (!attempt->keep)
		print_line("login %u failed: %s", attempt->id, fault->text);
	close_attempt(attempt);
	retry_later(attempt);
}

static void on_login_received(void *owner, const uint8_t *pdu, size_t length)
{
	struct attempt *attempt = owner;
	struct drive *drive = attempt->drive;
	struct plane_session_config config;
	struct fault fault = { 0 };
	int action = ISCSI_LOGIN_WAIT;

	while (length > 0 && action == ISCSI_LOGIN_WAIT) {
		const size_t want = MIN_OF(iscsi_login_want(attempt->login), length);

		if (want == 0)
			break;
		action = iscsi_login_receive(attempt->login, pdu, want, now_ms(), &fault);
		pdu += want;
		length -= want;
	}
	if (action == ISCSI_LOGIN_SEND) {
		send_requests(attempt);
		return;
	}
	if (action == ISCSI_LOGIN_WAIT)
		return;
	if (action == ISCSI_LOGIN_FINISH) {
		config = config_of(drive, attempt->id, &attempt->names);
		action = netlink_sessions_attach(drive->sessions, &config,
						 iscsi_login_negotiated(attempt->login),
						 take_fd(&attempt->fd), &fault);
	}
	if (action >= 0 || !attempt->keep)
		print_line("login %u %s", attempt->id, action < 0 ? fault.text : "ok");
	close_attempt(attempt);
	if (action < 0)
		retry_later(attempt);
}

static const struct plane_login_events login_events = {
	.received = on_login_received,
	.failed = on_login_failed,
};

static void login_again(struct drive *drive, uint32_t id, unsigned int path)
{
	struct attempt *attempt = &drive->attempts[id];
	struct fault fault = { 0 };

	attempt->path = path;
	attempt->names = names_of(drive, id, path);
	attempt->fd = connect_to(path);
	if (attempt->fd < 0) {
		retry_later(attempt);
		return;
	}
	if (netlink_sessions_login_open(drive->sessions, id, attempt->fd, &login_events, attempt,
					&fault) < 0) {
		print_line("login %u refused: %s", id, fault.text);
		closep(&attempt->fd);
		attempt->fd = -1;
		retry_later(attempt);
		return;
	}
	attempt->login = iscsi_login_new();
	start_login(drive, attempt->login, &attempt->names);
	send_requests(attempt);
}

static int on_retry(sd_event_source *source, uint64_t usec, void *owner)
{
	struct attempt *attempt = owner;

	if (!attempt->login && attempt->keep)
		login_again(attempt->drive, attempt->id, attempt->path);
	return 0;
}

/* ---- session events ---- */

static void on_attached(void *owner, uint32_t id, uint32_t nexus, uint32_t host)
{
	print_line("attached %u nexus %u host %u", id, nexus, host);
}

static const char *reason_name(enum plane_down reason)
{
	switch (reason) {
	case PLANE_DOWN_RESET:
		return "reset";
	case PLANE_DOWN_TIMEOUT:
		return "timeout";
	case PLANE_DOWN_PROTOCOL:
		return "protocol";
	case PLANE_DOWN_LOGOUT:
		return "logout";
	case PLANE_DOWN_DROPPED:
		return "dropped";
	case PLANE_DOWN_TARGET:
		return "target";
	case PLANE_DOWN_RECOVERY:
		return "recovery";
	}
	return "?";
}

static void on_down(void *owner, uint32_t id, uint32_t nexus, enum plane_down reason,
		    const struct fault *fault)
{
	struct drive *drive = owner;

	print_line("down %u nexus %u %s: %s", id, nexus, reason_name(reason), fault->text);
	retry_later(&drive->attempts[id]);
}

static void on_async(void *owner, uint32_t id, uint32_t nexus, const struct plane_async *async)
{
	print_line("async %u event %u", id, async->event);
}

static void on_gone(void *owner, uint32_t id)
{
	print_line("gone %u", id);
}

static void on_not_held(void *owner, uint32_t id, const struct fault *fault)
{
	print_line("not held %u: %s", id, fault->text);
}

static void on_liveness(void *owner, uint32_t id, enum iscsi_liveness_verdict state,
			const struct fault *fault)
{
}

/* Report another path, so that a connection fails after path-timeout. */
static struct iscsi_liveness_usage on_usage(void *owner, uint32_t id, uint64_t since_ms)
{
	return (struct iscsi_liveness_usage){ .has_other_path = true };
}

static const struct netlink_sessions_events events = {
	.attached = on_attached,
	.down = on_down,
	.gone = on_gone,
	.hold_failed = on_not_held,
	.liveness = on_liveness,
	.usage = on_usage,
};

static const struct plane_events manager_events = {
	.session_async = on_async,
};

/* ---- commands ---- */

static void show_found(void *owner, const struct plane_found *found)
{
	const struct plane_session_names *names = &found->names;
	char isid[ISCSI_ISID_TEXT_SIZE];

	print_line("found %u %s %s %s:%u %s slot %u recv %u digests %d%d", found->key,
		   found->owned ? "owned" : "foreign", found->running ? "running" : "waiting",
		   names->address.host, names->address.port, iscsi_isid_format(&names->isid, isid),
		   names->slot, found->negotiated.parameters.max_recv_data_segment_length,
		   found->negotiated.parameters.header_digest,
		   found->negotiated.parameters.data_digest);
}

static void adopt(struct drive *drive, uint32_t id, uint32_t key)
{
	const struct plane_session_names names = names_of(drive, id, id);
	const struct plane_session_config config = config_of(drive, id, &names);
	struct fault fault = { 0 };
	const int result = netlink_sessions_adopt(drive->sessions, &config, key, &fault);
	uint32_t host = 0;

	drive->attempts[id].path = id;
	print_line("adopt %u %s host %u", id, result < 0 ? fault.text : "ok",
		   netlink_sessions_host(drive->sessions, id, &host) ? host : 9999);
}

static void show_stats(struct drive *drive, uint32_t id)
{
	struct plane_session_stats stats;
	struct rusage usage;

	getrusage(RUSAGE_SELF, &usage);
	if (!netlink_sessions_stats(drive->sessions, id, &stats))
		print_line("stats %u none", id);
	else
		print_line("stats %u nexus %u inflight %u in %" PRIu64 " out %" PRIu64
			   " pings %" PRIu64 " switches %ld",
			   id, stats.nexus, stats.inflight, stats.bytes_in, stats.bytes_out,
			   stats.pings, usage.ru_nvcsw);
}

static void run_line(struct drive *drive, const char *line)
{
	struct plane_session_timers timers = drive->timers;
	char command[16] = "", word[16] = "";
	unsigned int a = 0, b = 0;

	sscanf(line, "%15s %u %u %15s", command, &a, &b, word);
	if (strcmp(command, "timers") == 0) {
		drive->timers.path_timeout_ms = a;
		drive->timers.nop_interval_ms = b;
		return;
	}
	if (a >= SESSIONS_MAX) {
		print_line("refused: %s", line);
		return;
	}
	if (strcmp(command, "digests") == 0) {
		drive->digests = true;
	} else if (strcmp(command, "attach") == 0) {
		attach(drive, a, b);
	} else if (strcmp(command, "login") == 0) {
		login_again(drive, a, b);
	} else if (strcmp(command, "keep") == 0) {
		drive->attempts[a].keep = b != 0;
		drive->attempts[a].path = b;
	} else if (strcmp(command, "found") == 0) {
		netlink_sessions_found(drive->sessions, show_found, drive);
		print_line("found all");
	} else if (strcmp(command, "adopt") == 0) {
		adopt(drive, a, b);
	} else if (strcmp(command, "logout") == 0) {
		netlink_sessions_logout(drive->sessions, a, b, strcmp(word, "keep") == 0);
	} else if (strcmp(command, "drop") == 0) {
		netlink_sessions_drop(drive->sessions, a);
	} else if (strcmp(command, "destroy") == 0) {
		netlink_sessions_destroy(drive->sessions, a);
	} else if (strcmp(command, "hold") == 0) {
		netlink_sessions_hold(drive->sessions, a, b);
	} else if (strcmp(command, "retime") == 0) {
		timers.path_timeout_ms = b;
		timers.nop_interval_ms = (uint32_t)strtoul(word, NULL, 10);
		netlink_sessions_retime(drive->sessions, a, &timers);
	} else if (strcmp(command, "stats") == 0) {
		show_stats(drive, a);
	} else if (strcmp(command, "quit") == 0) {
		sd_event_exit(drive->event, 0);
	} else {
		print_line("refused: %s", line);
	}
}

static int on_input(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct drive *drive = owner;
	const ssize_t got = read(fd, drive->line + drive->length,
				 sizeof(drive->line) - 1 - drive->length);
	char *line = drive->line, *end;

	if (got <= 0)
		return sd_event_exit(drive->event, 0);
	drive->length += (size_t)got;
	drive->line[drive->length] = '\0';
	while ((end = strchr(line, '\n'))) {
		*end = '\0';
		run_line(drive, line);
		line = end + 1;
	}
	drive->length = strlen(line);
	memmove(drive->line, line, drive->length + 1);
	return 0;
}

static int run(struct drive *drive, struct fault *fault)
{
	int result = sd_event_default(&drive->event);
	const struct plane_config config = { .event = drive->event, .events = &manager_events };

	if (result >= 0)
		result = sd_event_add_io(drive->event, NULL, STDIN_FILENO, EPOLLIN, on_input,
					 drive);
	for (uint32_t i = 0; result >= 0 && i < SESSIONS_MAX; i++) {
		drive->attempts[i] = (struct attempt){ .drive = drive, .id = i, .fd = -1 };
		result = sd_event_add_time(drive->event, &drive->attempts[i].retry, CLOCK_MONOTONIC,
					   0, 1000, on_retry, &drive->attempts[i]);
		if (result >= 0)
			sd_event_source_set_enabled(drive->attempts[i].retry, SD_EVENT_OFF);
	}
	if (result >= 0)
		result = netlink_sessions_open(&config, &events, drive, &drive->sessions, fault);
	if (result < 0)
		return result;
	print_line("ready");
	result = sd_event_loop(drive->event);
	netlink_sessions_close(drive->sessions);
	return result;
}

int main(int argc, char **argv)
{
	static struct drive drive = {
		.timers = {
			.path_timeout_ms = 1000,
			.nop_interval_ms = 5000,
			.command_timeout_ms = 10000,
			.abort_timeout_ms = 2000,
		},
	};
	struct fault fault = { 0 };

	if (argc != 2) {
		fprintf(stderr, "usage: sessions-drive TARGET\n");
		return 2;
	}
	drive.target = argv[1];
	if (run(&drive, &fault) < 0) {
		fprintf(stderr, "sessions-drive: %s\n", fault.text);
		return 1;
	}
	return 0;
}
