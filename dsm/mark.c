/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUN verification with a temporary probe key; see dsm-mark.h. */
#include "pathd/dsm-mark.h"

#include <errno.h>
#include <string.h>

#include "pathd/reservation-key.h"
#include "probe-judge.h"

#define PATIENCE_MS 10000       /* pathd's limit on retrying BUSY and "becoming ready" */
#define READ_TIMEOUT_MS 5000
#define CHANGE_TIMEOUT_MS 20000 /* the reservation state machine's default */
#define LOOKS_MAX 5             /* estimate: reads until the controllers have synchronized */
#define LOOK_PAUSE_MS 200
#define REMOVALS_MAX 3

enum {
	LOOK,       /* READ KEYS on the known path */
	LOOK_FRESH, /* READ KEYS on the new path */
	OWN,        /* known path: is this node's key registered on its port? */
	NAMES,      /* new path: does it report the same registration? */
	REGISTER,
	REPLACE,    /* replace a stale probe key on this nexus */
	CONFIRM,    /* check whether an inconclusive REGISTER worked */
	SWEEP,      /* preempt a stale probe key of an old session */
	SEEK,       /* known path: is the probe key visible? */
	REMOVE,
	CHECK,      /* check that the probe key is gone */
};

static const char reading[] = "PERSISTENT RESERVE IN";

void dsm_mark_init(struct dsm_mark *mark, const struct dsm_mark_config *config)
{
	memset(mark, 0, sizeof(*mark));
	mark->config = *config;
}

/* ---- commands ---- */

static void fill_read(struct dsm_mark *mark, uint32_t path_id, enum scsi_pr_in action)
{
	struct dsm_reservation_command *command = &mark->command;

	command->path_id = path_id;
	command->cdb_length = (uint8_t)scsi_cdb_pr_in(command->cdb, action, SCSI_PR_IN_MAX);
	command->data_in_length = SCSI_PR_IN_MAX;
	command->timeout_ms = READ_TIMEOUT_MS;
}

/* PREEMPT needs a valid type, although the type matters only if a holder is preempted. */
static void fill_change(struct dsm_mark *mark, enum scsi_pr_out action, uint64_t key,
			uint64_t service_key)
{
	const struct scsi_pr_parameters parameters = { .key = key, .service_key = service_key };
	struct dsm_reservation_command *command = &mark->command;
	const enum scsi_pr_type type = action == SCSI_PR_PREEMPT
					       ? SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS
					       : SCSI_PR_TYPE_NONE;

	command->path_id = mark->config.fresh;
	command->cdb_length =
		(uint8_t)scsi_cdb_pr_out(command->cdb, action, type, SCSI_PR_OUT_BYTES);
	scsi_pr_parameters_encode(command->data_out, &parameters);
	command->data_out_length = SCSI_PR_OUT_BYTES;
	command->timeout_ms = CHANGE_TIMEOUT_MS;
}

static int send_command(struct dsm_mark *mark)
{
	mark->command = (struct dsm_reservation_command){ 0 };
	switch (mark->step) {
	case LOOK:
	case SEEK:
		fill_read(mark, mark->config.known, SCSI_PR_READ_KEYS);
		break;
	case OWN:
		fill_read(mark, mark->config.known, SCSI_PR_READ_FULL_STATUS);
		break;
	case NAMES:
		fill_read(mark, mark->config.fresh, SCSI_PR_READ_FULL_STATUS);
		break;
	case REGISTER:
		fill_change(mark, SCSI_PR_REGISTER, 0, mark->key);
		break;
	case REPLACE:
		fill_change(mark, SCSI_PR_REGISTER, mark->ghosts[mark->ghost], mark->key);
		break;
	case SWEEP:
		fill_change(mark, SCSI_PR_PREEMPT, mark->key, mark->ghosts[mark->ghost]);
		break;
	case REMOVE:
		fill_change(mark, SCSI_PR_REGISTER, mark->key, 0);
		break;
	default:
		fill_read(mark, mark->config.fresh, SCSI_PR_READ_KEYS);
		break;
	}
	return DSM_PROBE_SEND;
}

static int go_to(struct dsm_mark *mark, uint8_t step)
{
	mark->step = step;
	memset(&mark->attempts, 0, sizeof(mark->attempts));
	return send_command(mark);
}

/* ---- keys ---- */

/** Summary of READ KEYS. */
struct keys {
	bool own;    /* this node's key is registered */
	bool others; /* other keys exist, or the list is truncated */
	bool marked; /* the probe key is registered */
};

static bool is_ghost(const struct dsm_mark *mark, uint64_t key)
{
	for (size_t i = 0; i < mark->ghost_count; i++)
		if (mark->ghosts[i] == key)
			return true;
	return false;
}

/* Remember a stale probe key. Returns false if there are too many. */
static bool keep_ghost(struct dsm_mark *mark, uint64_t key)
{
	if (is_ghost(mark, key))
		return true;
	if (mark->ghost_count == DSM_MARK_GHOSTS_MAX)
		return false;
	mark->ghosts[mark->ghost_count++] = key;
	return true;
}

static bool is_of_host(const struct dsm_mark *mark, uint64_t key)
{
	return reservation_key_is_mark(key) &&
	       reservation_mark((uint32_t)(key >> 24), 0) == reservation_mark(mark->config.host, 0);
}

static int read_keys(struct dsm_mark *mark, const struct dsm_probe_event *event, struct keys *out,
		     struct fault *fault)
{
	struct scsi_pr_keys keys;

	*out = (struct keys){ 0 };
	if (scsi_pr_keys_decode(event->data, event->data_length, &keys) < 0)
		return fault_set(fault, -EPROTO, "%s: no list of keys came", reading);
	out->others = keys.count < keys.total;
	for (uint32_t i = 0; i < keys.count; i++) {
		const uint64_t key = scsi_pr_key_at(event->data, i);

		out->own |= mark->config.key != 0 && key == mark->config.key;
		out->others |= key != mark->config.key && !reservation_key_is_mark(key);
		out->marked |= key == mark->key;
		if (mark->step <= LOOK_FRESH && is_of_host(mark, key))
			out->others |= !keep_ghost(mark, key);
	}
	return 0;
}

/* Avoid stale probe keys, which would be mistaken for the new one. */
static uint64_t choose_key(const struct dsm_mark *mark)
{
	uint8_t number = 0;

	while (is_ghost(mark, reservation_mark(mark->config.host, number)))
		number++;
	return reservation_mark(mark->config.host, number);
}

/* ---- responses ---- */

static int on_look(struct dsm_mark *mark, const struct keys *keys, struct fault *fault)
{
	if (mark->step == LOOK && keys->own)
		return go_to(mark, OWN);
	if (keys->own || keys->others)
		return fault_set(fault, -EBUSY, "there are reservation keys, so none can be left as a mark");
	if (mark->step == LOOK)
		return go_to(mark, LOOK_FRESH);
	mark->key = choose_key(mark);
	return go_to(mark, REGISTER);
}

/* Whether the current command is READ FULL STATUS. */
static bool asks_names(const struct dsm_mark *mark)
{
	return mark->step == OWN || mark->step == NAMES;
}

static int on_names(struct dsm_mark *mark, const struct dsm_probe_event *event, struct fault *fault)
{
	const struct dsm_mark_config *config = &mark->config;
	struct scsi_pr_registration registration;
	bool nameless = config->initiator[0] == '\0';
	size_t offset = 0;

	while (scsi_pr_status_next(event->data, event->data_length, &offset, &registration) > 0) {
		if (registration.key != config->key)
			continue;
		nameless |= !registration.has_isid;
		if (registration.has_isid && config->initiator[0] &&
		    strcmp(registration.initiator, config->initiator) == 0 &&
		    memcmp(registration.isid, config->isid, sizeof(config->isid)) == 0)
			return mark->step == OWN ? go_to(mark, NAMES) : DSM_PROBE_DONE;
	}
	if (mark->step == NAMES)
		return fault_set(fault, -EXDEV,
				 "it does not show the reservation key that the map's path has");
	return nameless ? fault_set(fault, -EOPNOTSUPP,
				    "the unit does not say which path has a reservation key")
			: fault_set(fault, -EAGAIN, "the map's path has no reservation key yet");
}

/* Preempt stale probe keys now, because PREEMPT requires a registration. */
static int sweep(struct dsm_mark *mark, uint8_t next)
{
	mark->ghost = next;
	return go_to(mark, next < mark->ghost_count ? SWEEP : SEEK);
}

static int on_sought(struct dsm_mark *mark, const struct keys *keys, uint64_t now_ms)
{
	if (!keys->marked && ++mark->looks < LOOKS_MAX)
		return series_sleep(&mark->series, now_ms + LOOK_PAUSE_MS);
	if (!keys->marked)
		fault_set(&mark->found, -EXDEV,
			  "a reservation key that is registered through it is not seen through the map's "
			  "path");
	return go_to(mark, REMOVE);
}

/* Return the result once the probe key has been removed. */
static int end(const struct dsm_mark *mark, struct fault *fault)
{
	if (mark->found.code == 0)
		return DSM_PROBE_DONE;
	return fault_set(fault, mark->found.code, "%s", mark->found.text);
}

static int on_keys(struct dsm_mark *mark, const struct dsm_probe_event *event, struct fault *fault)
{
	struct keys keys;

	if (read_keys(mark, event, &keys, mark->step == SEEK ? &mark->found : fault) < 0)
		return mark->step == SEEK ? go_to(mark, REMOVE) : -EPROTO;
	switch (mark->step) {
	case CONFIRM:
		return keys.marked ? sweep(mark, 0)
				   : fault_set(fault, -EOPNOTSUPP, "the unit takes no reservation key");
	case SEEK:
		return on_sought(mark, &keys, event->now_ms);
	case CHECK:
		if (!keys.marked)
			return end(mark, fault);
		return ++mark->removals < REMOVALS_MAX
			       ? go_to(mark, REMOVE)
			       : fault_set(fault, -EIO, "the unit keeps a reservation key that was removed");
	default:
		return on_look(mark, &keys, fault);
	}
}

/* A command that failed may have been executed anyway, so check by reading the keys. */
static int on_change(struct dsm_mark *mark, enum probe_answer answer, struct fault *fault)
{
	switch (mark->step) {
	case REGISTER:
	case REPLACE:
		if (answer == PROBE_ANSWER_GOOD)
			return sweep(mark, 0);
		mark->ghost += mark->step == REPLACE;
		return go_to(mark, answer == PROBE_ANSWER_CONFLICT && mark->ghost < mark->ghost_count
					   ? REPLACE
					   : CONFIRM);
	case SWEEP:
		return sweep(mark, mark->ghost + 1);
	default: /* REMOVE; a conflict means that all keys were already cleared */
		return answer == PROBE_ANSWER_GOOD || answer == PROBE_ANSWER_CONFLICT
			       ? end(mark, fault)
			       : go_to(mark, CHECK);
	}
}

static int on_unread(struct dsm_mark *mark, const struct probe_judgement *judgement,
		     const struct dsm_probe_event *event, struct fault *fault)
{
	if (mark->step == SEEK) {
		probe_fault(judgement, &event->outcome, reading, &mark->found);
		return go_to(mark, REMOVE);
	}
	if (judgement->answer == PROBE_ANSWER_CONFLICT)
		return fault_set(fault, -EBUSY, "somebody has reserved the unit");
	if (judgement->answer != PROBE_ANSWER_REFUSED)
		return probe_fault(judgement, &event->outcome, reading, fault);
	return fault_set(fault, -EOPNOTSUPP, "%s",
			 asks_names(mark) ? "the unit does not say whose reservation keys it has"
					  : "the unit has no persistent reservations");
}

static int on_result(struct dsm_mark *mark, const struct dsm_probe_event *event, struct fault *fault)
{
	uint32_t events = 0;
	const struct probe_judgement judgement = probe_judge(
		event, mark->series.begun_ms + PATIENCE_MS, &mark->attempts, &events);

	if (judgement.answer == PROBE_ANSWER_AGAIN)
		return judgement.at_ms <= event->now_ms ? send_command(mark)
							: series_sleep(&mark->series, judgement.at_ms);
	if (mark->command.data_out_length > 0)
		return on_change(mark, judgement.answer, fault);
	if (judgement.answer != PROBE_ANSWER_GOOD)
		return on_unread(mark, &judgement, event, fault);
	return asks_names(mark) ? on_names(mark, event, fault) : on_keys(mark, event, fault);
}

int dsm_mark_handle(struct dsm_mark *mark, const struct dsm_probe_event *event, struct fault *fault)
{
	int action = series_take(&mark->series, event);

	if (action == DSM_PROBE_SEND)
		action = send_command(mark);
	else if (action == DSM_PROBE_DONE)
		action = on_result(mark, event, fault);
	return series_end(&mark->series, action);
}
