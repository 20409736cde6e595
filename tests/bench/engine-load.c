/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Load generator for the engine data plane without the daemon. It logs in, attaches the sessions,
 * publishes one map and keeps --depth I/Os in flight. The I/Os are submitted in the I/O thread, as
 * those of an NBD client are. Path selection, timers, counters, ordering of overlapping I/O and
 * retries all run as in production.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fault.h"
#include "pathd/iscsi-login.h"
#include "pathd/policy.h"

#include "engine/engine.h"
#include "engine/io.h"
#include "engine/map.h"

#include "load.h"

struct load;

struct slot {
	struct io io;
	struct load *load;
};

enum load_state { LOAD_WARM_UP, LOAD_MEASURE, LOAD_END };

/**
 * State of the benchmark. The I/O thread owns it; the main thread reads the results once ->finished
 * is set.
 */
struct load {
	struct load_options options;
	struct load_window window;
	struct slot *slots;
	struct engine_map *map;
	uint64_t offset_state;
	uint64_t started;
	uint64_t until_ms; /* when the current state ends; unused with --count */
	uint32_t outstanding;
	enum load_state state;
	int error;
	/* wakes the main thread at the end; earlier wake-ups would add CPU time */
	struct message end;
	bool finished;
};

struct begin_message {
	struct message message;
	struct load *load;
};

static void die(const char *what, const struct fault *fault)
{
	fprintf(stderr, "engine-load: %s: %s\n", what, fault->text);
	exit(1);
}

/* ---- I/O thread ---- */

static void submit(struct worker *worker, struct slot *slot)
{
	struct load *load = slot->load;
	const struct load_options *options = &load->options;
	struct io_spec *order = &slot->io.spec;

	load->started++;
	load->outstanding++;
	order->kind = options->write ? IO_WRITE : IO_READ;
	order->bytes = options->block_bytes;
	order->blocks = options->block_bytes / 512;
	order->lba = load_next_offset(options, &load->offset_state) / 512;
	io_start(worker, load->map, &slot->io);
}

static void next_state(struct worker *worker, struct load *load)
{
	const struct load_options *options = &load->options;

	switch (load->state) {
	case LOAD_WARM_UP:
		load->state = LOAD_MEASURE;
		load->until_ms = worker->clock.now_ms + (uint64_t)(options->seconds * 1e3);
		load_window_open(&load->window, options);
		break;
	case LOAD_MEASURE:
		load->state = LOAD_END;
		load_window_close(&load->window, options);
		break;
	case LOAD_END:
		break;
	}
}

static bool state_is_finished(const struct worker *worker, const struct load *load)
{
	const struct load_options *options = &load->options;

	if (options->count)
		return load->started == options->count && !load->outstanding;
	return worker->clock.now_ms >= load->until_ms &&
	       (load->state != LOAD_WARM_UP || load->window.ios >= load_warm_ios(options));
}

static void on_done(struct worker *worker, struct io *io, int error)
{
	struct slot *slot = container_of(io, struct slot, io);
	struct load *load = slot->load;

	load->outstanding--;
	load->window.ios++;
	if (error)
		load->error = error;
	if (state_is_finished(worker, load))
		next_state(worker, load);
	if (load->state != LOAD_END && !load->error &&
	    (!load->options.count || load->started < load->options.count))
		submit(worker, slot);
	else if (!load->outstanding)
		worker_post(worker, &load->end);
}

static void begin(void *context, struct message *message)
{
	struct worker *worker = context;
	struct load *load = ((struct begin_message *)message)->load;
	const struct load_options *options = &load->options;

	load->map = list_first(&worker->maps, struct engine_map, node);
	load->state = LOAD_WARM_UP;
	load->until_ms = worker->clock.now_ms + (uint64_t)(options->seconds * 200);
	if (options->count)
		next_state(worker, load);
	for (uint32_t i = 0; i < options->depth; i++) {
		struct slot *slot = &load->slots[i];

		slot->load = load;
		slot->io.done = on_done;
		slot->io.spec.data = aligned_alloc(4096, (options->block_bytes + 4095) & ~4095u);
		memset(slot->io.spec.data, 0x5a, options->block_bytes);
		if (!options->count || load->started < options->count)
			submit(worker, slot);
	}
	free(message);
}

static void discard(struct message *message)
{
	free(message);
}

/* ---- main thread ---- */

static void on_end(void *context, struct message *message)
{
	container_of(message, struct load, end)->finished = true;
}

static int connect_to_portal(const char *portal)
{
	struct sockaddr_in address = { .sin_family = AF_INET };
	const int on = 1;
	char host[64];
	unsigned int port;
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (sscanf(portal, "%63[0-9.]:%u", host, &port) != 2) {
		fprintf(stderr, "engine-load: --portal %s: must be ADDRESS:PORT\n", portal);
		exit(2);
	}
	address.sin_port = htons((uint16_t)port);
	inet_pton(AF_INET, host, &address.sin_addr);
	if (connect(fd, (struct sockaddr *)&address, sizeof(address))) {
		fprintf(stderr, "engine-load: %s: %s\n", portal, strerror(errno));
		exit(1);
	}
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	return fd;
}

static void log_in(const struct load_options *options, struct iscsi_login *login, int fd,
		   unsigned int path)
{
	struct iscsi_login_config config = {
		.initiator_name = "iqn.2026-01.org.example:engine-load",
		.target_name = options->target,
		.isid = iscsi_isid_make(0x123456, (uint16_t)path),
		.auth.methods = ISCSI_AUTH_NONE,
		.offer = iscsi_offer_default(),
		.cmd_sn = 1,
		.response_timeout_ms = 5000,
		.login_timeout_ms = 5000,
	};
	struct fault fault = { 0 };
	uint8_t bytes[16384];
	int action;

	if (options->header_digest)
		config.offer.header_digest = ISCSI_DIGEST_OFFER_CRC32C;
	if (options->data_digest)
		config.offer.data_digest = ISCSI_DIGEST_OFFER_CRC32C;
	action = iscsi_login_start(login, &config, 0, &fault);
	while (action == ISCSI_LOGIN_WAIT || action == ISCSI_LOGIN_SEND) {
		const uint8_t *out;
		size_t length, want;
		ssize_t moved;

		iscsi_login_output(login, &out, &length);
		if (length) {
			moved = send(fd, out, length, MSG_NOSIGNAL);
			iscsi_login_sent(login, moved > 0 ? (size_t)moved : 0);
			continue;
		}
		want = iscsi_login_want(login);
		moved = recv(fd, bytes, want < sizeof(bytes) ? want : sizeof(bytes), 0);
		if (moved <= 0)
			fault_set(&fault, -EIO, "the target closed the connection");
		action = moved <= 0 ? -EIO
				    : iscsi_login_receive(login, bytes, (size_t)moved, 0, &fault);
	}
	if (action != ISCSI_LOGIN_FINISH)
		die("login", &fault);
}

static void attach(struct plane *plane, const struct load_options *options, uint32_t path)
{
	const struct plane_session_config config = {
		.session_id = path,
		.nexus = path + 1,
		.slots = 256,
		.timers = { .path_timeout_ms = 1000,
			    .nop_interval_ms = 500,
			    .command_timeout_ms = 30000,
			    .abort_timeout_ms = 5000 },
	};
	struct iscsi_login *login = iscsi_login_new();
	struct fault fault = { 0 };
	const int fd = connect_to_portal(options->portals[path]);

	log_in(options, login, fd, path);
	if (plane_engine.session_attach(plane, &config, iscsi_login_negotiated(login), fd, &fault) <
	    0)
		die("attach", &fault);
	iscsi_login_free(login);
}

static void publish(struct plane *plane, const struct load_options *options)
{
	struct plane_path paths[LOAD_PORTALS_MAX];
	const struct plane_map_config config = {
		.map_id = 1,
		.name = "load",
		.wwid = "load",
		.spec.lun = { .block_size = 512,
			      .capacity_blocks = options->size_bytes / 512,
			      .write_cache = true,
			      .physical_block_size = 512 },
		.spec.policy = policy_find(options->policy),
		.spec.no_path = PLANE_NO_PATH_FAIL,
		.paths = paths,
		.path_count = options->portal_count,
	};
	struct fault fault = { 0 };

	if (!config.spec.policy) {
		fprintf(stderr, "engine-load: --policy %s: must be one of %s\n", options->policy,
			policy_names(0).text);
		exit(2);
	}
	for (uint32_t i = 0; i < options->portal_count; i++)
		paths[i] = (struct plane_path){ .path_id = i + 1,
						.session_id = i,
						.usable = true,
						.nexus = i + 1,
						.lun = (uint64_t)options->lun << 48,
						.weight = 1 };
	if (plane_engine.map_publish(plane, &config, &fault) < 0)
		die("publish", &fault);
}

static void on_session_down(void *owner, uint32_t session_id, uint32_t nexus,
			    enum plane_down reason, const struct fault *fault)
{
	fprintf(stderr, "engine-load: session %u went down: %s\n", session_id,
		fault ? fault->text : "");
}

static void on_luns_suspect(void *owner, uint32_t session_id, uint64_t revalidation_seq)
{
}

static void on_session_async(void *owner, uint32_t session_id, uint32_t nexus,
			     const struct plane_async *async)
{
}

static void on_path_io_result(void *owner, uint32_t map_id, uint32_t path_id, uint32_t nexus,
			      const struct dsm_rule *rule, bool path_failed)
{
	/*
	 * This is usually a unit attention on a new I_T nexus. Real errors are reported to
	 * on_done().
	 */
}

static void on_no_path_changed(void *owner, uint32_t map_id, bool starved)
{
}

static void on_map_expired(void *owner, uint32_t map_id)
{
}

static void on_map_clients(void *owner, uint32_t map_id, uint32_t clients)
{
}

static void on_map_full(void *owner, uint32_t map_id, const char *why)
{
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

static void run(struct plane *plane, struct load *load, sd_event *event)
{
	struct begin_message *message = calloc(1, sizeof(*message));

	message->message.run = begin;
	message->message.discard = discard;
	message->load = load;
	load->slots = calloc(load->options.depth, sizeof(*load->slots));
	load->end.run = on_end;
	mailbox_post(&plane->worker.mailbox, &message->message);
	while (!load->finished)
		sd_event_run(event, UINT64_MAX);
}

int main(int argc, char **argv)
{
	static struct load load;
	char directory[] = "/tmp/engine-load.XXXXXX";
	char path[64];
	struct plane_config config = { .events = &events };
	struct plane *plane;
	struct fault fault = { 0 };

	load_options_read(&load.options, argc, argv);
	if (!load.options.portal_count || !mkdtemp(directory)) {
		fprintf(stderr, "engine-load: --portal is missing\n");
		return 2;
	}
	sd_event_new(&config.event);
	config.run_dir = directory;
	if (plane_engine.open(&config, &plane, &fault) < 0)
		die("open", &fault);
	for (uint32_t i = 0; i < load.options.portal_count; i++)
		attach(plane, &load.options, i);
	publish(plane, &load.options);
	run(plane, &load, config.event);
	plane_engine.close(plane);
	sd_event_unref(config.event);
	snprintf(path, sizeof(path), "%s/nbd/load.sock", directory);
	unlink(path);
	snprintf(path, sizeof(path), "%s/nbd", directory);
	rmdir(path);
	rmdir(directory);
	if (load.error) {
		fprintf(stderr, "engine-load: an I/O failed: %s\n", strerror(load.error));
		return 1;
	}
	load_print(&load.window);
	return 0;
}
