/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "fixture.h"

#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/cleanup.h"
#include "pathd/dsm-verdict.h"
#include "pathd/iscsi-login.h"
#include "pathd/scsi-cdb.h"

#define RETRY_MS 20
#define LOGIN_WAIT_MS 300

uint64_t fixture_now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void log_event(struct fixture *fixture, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
static void log_event(struct fixture *fixture, const char *format, ...)
{
	char line[512];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	if (fixture->options.verbose) {
		printf("%llu %s\n", (unsigned long long)fixture_now_ms(), line);
		fflush(stdout);
	}
	if (fixture->options.on_event)
		fixture->options.on_event(fixture->options.owner, line);
}

/* ---- blocking login ---- */

static int connect_to_portal(const char *portal)
{
	const struct timeval wait = { 0, LOGIN_WAIT_MS * 1000 };
	struct sockaddr_in address = { .sin_family = AF_INET };
	char host[64];
	unsigned int port;
	int fd;

	if (sscanf(portal, "%63[^:]:%u", host, &port) != 2)
		return -1;
	address.sin_port = htons((uint16_t)port);
	inet_pton(AF_INET, host, &address.sin_addr);
	fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
	if (connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0) {
		close(fd);
		return -1;
	}
	return fd;
}

static int login_step(struct iscsi_login *login, int fd, struct fault *fault)
{
	uint8_t buffer[8192];
	const uint8_t *out;
	size_t length;
	ssize_t got;

	iscsi_login_output(login, &out, &length);
	if (length > 0) {
		const ssize_t sent = send(fd, out, length, MSG_NOSIGNAL);

		if (sent <= 0)
			return -EPIPE;
		iscsi_login_sent(login, (size_t)sent);
		return ISCSI_LOGIN_WAIT;
	}
	got = recv(fd, buffer, MIN_OF(iscsi_login_want(login), sizeof(buffer)), 0);
	if (got <= 0)
		return -ECONNRESET;
	return iscsi_login_receive(login, buffer, (size_t)got, fixture_now_ms(), fault);
}

static int attach(struct fixture *fixture, size_t index, const struct iscsi_login *login, int fd,
		  struct fault *fault)
{
	struct plane_session_config config = fixture->options.session;

	config.session_id = (uint32_t)index;
	config.nexus = ++fixture->paths[index].nexus;
	return plane_engine.session_attach(fixture->plane, &config, iscsi_login_negotiated(login),
					   fd, fault);
}

bool fixture_login(struct fixture *fixture, size_t index)
{
	cleanup(iscsi_login_freep) struct iscsi_login *login = iscsi_login_new();
	struct iscsi_login_config config = {
		.initiator_name = "iqn.2026-01.org.example:rig",
		.target_name = fixture->options.target_name,
		.isid = iscsi_isid_make(0x123456, (uint16_t)index),
		.cmd_sn = 1,
		.auth.methods = ISCSI_AUTH_NONE,
		.offer = iscsi_offer_default(),
		.response_timeout_ms = 10000,
		.login_timeout_ms = 15000,
	};
	cleanup(closep) int fd = connect_to_portal(fixture->options.portals[index]);
	struct fault fault = { 0 };
	int action, session_fd;

	if (fd < 0)
		return false;
	action = iscsi_login_start(login, &config, fixture_now_ms(), &fault);
	while (action == ISCSI_LOGIN_WAIT || action == ISCSI_LOGIN_SEND)
		action = login_step(login, fd, &fault);
	if (action != ISCSI_LOGIN_FINISH) {
		log_event(fixture, "login %zu failed: %s", index, fault.text);
		return false;
	}
	session_fd = fd;
	fd = -1;
	if (attach(fixture, index, login, session_fd, &fault) < 0) {
		fprintf(stderr, "cannot attach the session: %s\n", fault.text);
		return false;
	}
	fixture->paths[index].up = true;
	log_event(fixture, "up %zu nexus %u", index, fixture->paths[index].nexus);
	return true;
}

/* ---- events ---- */

static int on_retry(sd_event_source *source, uint64_t now_us, void *userdata)
{
	struct fixture_path *path = userdata;
	struct fixture *fixture = path->fixture;
	const size_t index = (size_t)(path - fixture->paths);

	if (!fixture_login(fixture, index)) {
		sd_event_source_set_time_relative(source, RETRY_MS * 1000);
		sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
		return 0;
	}
	if (!fixture->options.no_drain_on_login)
		plane_engine.session_drained(fixture->plane, (uint32_t)index, path->lost_nexus,
					     NULL);
	fixture_publish(fixture);
	return 0;
}

static int on_reinstate_timeout(sd_event_source *source, uint64_t now_us, void *userdata)
{
	const struct fixture_path *path = userdata;

	plane_engine.session_drained(path->fixture->plane, (uint32_t)(path - path->fixture->paths),
				     path->lost_nexus, NULL);
	return 0;
}

static void start_reinstate_timer(struct fixture *fixture, size_t index)
{
	struct fixture_path *path = &fixture->paths[index];

	path->drain_timer = sd_event_source_disable_unref(path->drain_timer);
	sd_event_add_time_relative(fixture->event, &path->drain_timer, CLOCK_MONOTONIC,
				   fixture->options.reinstate_ms * 1000ULL, 1000,
				   on_reinstate_timeout, path);
}

static void retry_soon(struct fixture *fixture, size_t index)
{
	struct fixture_path *path = &fixture->paths[index];

	path->retry = sd_event_source_disable_unref(path->retry);
	sd_event_add_time_relative(fixture->event, &path->retry, CLOCK_MONOTONIC, 0, 1000, on_retry,
				   path);
}

static void on_session_down(void *owner, uint32_t session_id, uint32_t nexus,
			    enum plane_down reason, const struct fault *fault)
{
	struct fixture *fixture = owner;

	fixture->paths[session_id].up = false;
	fixture->paths[session_id].lost_nexus = nexus;
	fixture->seen.downs++;
	fixture->seen.last_reason = reason;
	log_event(fixture, "down %u nexus %u reason %d: %s", session_id, nexus, (int)reason,
		  fault->text);
	start_reinstate_timer(fixture, session_id);
	if (!fixture->options.stay_down)
		retry_soon(fixture, session_id);
}

static void on_luns_suspect(void *owner, uint32_t session_id, uint64_t revalidation_seq)
{
	struct fixture *fixture = owner;

	fixture->seen.revalidation_seq = revalidation_seq;
}

static void on_session_async(void *owner, uint32_t session_id, uint32_t nexus,
			     const struct plane_async *async)
{
	log_event(owner, "async %u event %u", session_id, async->event);
}

static void on_path_io_result(void *owner, uint32_t map_id, uint32_t path_id, uint32_t nexus,
			      const struct dsm_rule *rule, bool path_failed)
{
	struct fixture *fixture = owner;

	fixture->seen.verdicts++;
	log_event(fixture, "verdict path %u: %s", path_id, rule->name);
}

static void on_no_path_changed(void *owner, uint32_t map_id, bool starved)
{
	struct fixture *fixture = owner;

	if (starved)
		fixture->seen.starved++;
	else
		fixture->seen.fed++;
	log_event(fixture, starved ? "starved" : "fed");
}

static void on_map_expired(void *owner, uint32_t map_id)
{
	struct fixture *fixture = owner;

	fixture->seen.expired++;
	log_event(fixture, "expired");
}

static void on_map_clients(void *owner, uint32_t map_id, uint32_t clients)
{
	struct fixture *fixture = owner;

	fixture->seen.clients = clients;
	log_event(fixture, "clients %u", clients);
}

static void on_map_full(void *owner, uint32_t map_id, const char *why)
{
	struct fixture *fixture = owner;

	fixture->seen.full = why;
	log_event(fixture, "%s", why ? why : "place");
}

static void on_io_report(void *owner, uint32_t map_id, const struct plane_io_report *report)
{
}

static void on_deviations(void *owner, uint32_t session_id, uint32_t deviations)
{
}

static void on_refusal(void *owner, uint32_t map_id, const struct plane_refusal *refusal)
{
}

static const struct plane_events events = {
	.session_down = on_session_down,
	.session_async = on_session_async,
	.session_deviations = on_deviations,
	.session_luns_suspect = on_luns_suspect,
	.path_io_result = on_path_io_result,
	.map_no_path_changed = on_no_path_changed,
	.map_refusal = on_refusal,
	.map_expired = on_map_expired,
	.map_io_report = on_io_report,
	.map_clients = on_map_clients,
	.map_full = on_map_full,
};

/* ---- running ---- */

bool fixture_run(struct fixture *fixture, bool (*condition)(void *owner), void *owner,
		 uint32_t timeout_ms)
{
	const uint64_t end_ms = fixture_now_ms() + timeout_ms;

	while (!condition(owner)) {
		const uint64_t now_ms = fixture_now_ms();

		if (now_ms >= end_ms)
			return false;
		sd_event_run(fixture->event, MIN_OF(end_ms - now_ms, (uint64_t)10) * 1000);
	}
	return true;
}

struct completion {
	bool done;
	struct plane_result result;
};

static void on_executed(struct plane_command *command, const struct plane_result *result)
{
	struct completion *completion = command->owner;

	completion->done = true;
	completion->result = *result;
}

static bool is_done(void *owner)
{
	return ((struct completion *)owner)->done;
}

struct plane_result fixture_execute(struct fixture *fixture, struct plane_command *command)
{
	struct completion completion = { 0 };

	command->done = on_executed;
	command->owner = &completion;
	plane_engine.execute(fixture->plane, command);
	if (!fixture_run(fixture, is_done, &completion, 20000))
		errx(1, "a SCSI command did not complete within 20 s");
	return completion.result;
}

static bool read_capacity(struct fixture *fixture)
{
	uint8_t data[32];

	/* The first commands on a new I_T nexus may return unit attentions, so retry. */
	for (int attempt = 0; attempt < 5; attempt++) {
		struct plane_command command = { .data = data,
						 .data_length = sizeof(data),
						 .timeout_ms = 5000 };
		struct plane_result result;

		command.cdb_length = (uint8_t)scsi_cdb_read_capacity_16(command.cdb, sizeof(data));
		result = fixture_execute(fixture, &command);
		if (result.outcome != PLANE_OUTCOME_RESPONSE || result.status != SCSI_GOOD)
			continue;
		fixture->lun.capacity_blocks = get_be64(data) + 1;
		fixture->lun.block_size = get_be32(data + 8);
		fixture->lun.physical_block_size = fixture->lun.block_size;
		return true;
	}
	return false;
}

int fixture_connect(const struct fixture *fixture, uint64_t *size_bytes)
{
	static const uint8_t request[] = "\0\0\0\3IHAVEOPT\0\0\0\1\0\0\0\0";
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	cleanup(closep) int fd = socket(AF_UNIX, SOCK_STREAM, 0);
	uint8_t response[18];
	int result;

	snprintf(address.sun_path, sizeof(address.sun_path), "%s/nbd/rig.sock",
		 fixture->options.run_dir);
	if (connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ||
	    recv(fd, response, 18, MSG_WAITALL) != 18 ||
	    send(fd, request, sizeof(request) - 1, 0) != sizeof(request) - 1 ||
	    recv(fd, response, 10, MSG_WAITALL) != 10)
		return -1;
	*size_bytes = get_be64(response);
	result = fd;
	fd = -1;
	return result;
}

bool fixture_publish(struct fixture *fixture)
{
	struct plane_path paths[FIXTURE_PATHS_MAX];
	struct plane_map_config config = {
		.map_id = FIXTURE_MAP,
		.name = "rig",
		.alias = "second-name",
		.wwid = "naa.600000000000000000000001",
		.spec.lun = fixture->lun,
		.spec.policy = policy_find(fixture->options.policy ? fixture->options.policy
								   : "round-robin"),
		.spec.no_path = fixture->options.no_path,
		.spec.no_path_timeout_ms = fixture->options.no_path_timeout_ms,
		.spec.protected = fixture->protected,
		.spec.blocked = fixture->blocked,
		.spec.checks = fixture->checks,
		.paths = paths,
	};
	struct fault fault = { 0 };

	for (size_t i = 0; i < fixture->options.portal_count; i++) {
		if (fixture->paths[i].up)
			paths[config.path_count++] = (struct plane_path){
				.path_id = (uint32_t)i + 100,
				.session_id = (uint32_t)i,
				.usable = !fixture->paths[i].unusable,
				.nexus = fixture->paths[i].nexus,
				.reinstate_seq = fixture->paths[i].admission,
				.revalidation_seq = fixture->paths[i].revalidation_seq,
				.weight = 1,
			};
	}
	if (plane_engine.map_publish(fixture->plane, &config, &fault) < 0) {
		fprintf(stderr, "cannot publish the map: %s\n", fault.text);
		return false;
	}
	return true;
}

static void set_defaults(struct plane_session_config *session)
{
	struct plane_session_timers *timers = &session->timers;

	if (!session->slots)
		session->slots = 128;
	if (!timers->path_timeout_ms)
		timers->path_timeout_ms = 1000;
	if (!timers->nop_interval_ms)
		timers->nop_interval_ms = 5000;
	if (!timers->command_timeout_ms)
		timers->command_timeout_ms = 30000;
	if (!timers->abort_timeout_ms)
		timers->abort_timeout_ms = 1000;
}

bool fixture_start(struct fixture *fixture)
{
	struct plane_config config = {
		.run_dir = fixture->options.run_dir,
		.nbd = fixture->options.nbd,
		.events = &events,
		.owner = fixture,
	};
	struct fault fault = { 0 };

	set_defaults(&fixture->options.session);
	if (!fixture->options.reinstate_ms)
		fixture->options.reinstate_ms = 3000;
	sd_event_default(&fixture->event);
	config.event = fixture->event;
	if (plane_engine.open(&config, &fixture->plane, &fault) < 0) {
		fprintf(stderr, "cannot open the data plane: %s\n", fault.text);
		return false;
	}
	for (size_t i = 0; i < fixture->options.portal_count; i++) {
		fixture->paths[i].fixture = fixture;
		if (!fixture_login(fixture, i))
			return false;
	}
	if (!read_capacity(fixture)) {
		fprintf(stderr, "cannot read the LUN's capacity\n");
		return false;
	}
	return fixture_publish(fixture);
}

void fixture_stop(struct fixture *fixture)
{
	for (size_t i = 0; i < FIXTURE_PATHS_MAX; i++) {
		fixture->paths[i].retry = sd_event_source_disable_unref(fixture->paths[i].retry);
		fixture->paths[i].drain_timer =
			sd_event_source_disable_unref(fixture->paths[i].drain_timer);
	}
	if (fixture->plane)
		plane_engine.close(fixture->plane);
	fixture->plane = NULL;
	fixture->event = sd_event_unref(fixture->event);
}
