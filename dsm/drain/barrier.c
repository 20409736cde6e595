/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Write drain with an ORDERED command; see dsm-barrier.h. */
#include "pathd/dsm-barrier.h"

#include <errno.h>
#include <string.h>

#include "pathd/dsm-quirks.h"
#include "probe/validate.h"

#define COMMANDS_MAX 64        /* pathd's limit */
#define READY_TIMEOUT_MS 30000 /* pathd's limit on retrying BUSY and "becoming ready" */
#define TRANSITION_POLL_MS 2000
#define UNDELIVERED_RETRY_MS 1000 /* delay before retrying an undelivered command */
#define BLOCK_BYTES_DEFAULT 512

/* The first two steps prepare. Any one of the remaining steps confirms the drain. */
enum { DRAIN, IDENTIFY, READ_16, READ_10, SYNCHRONIZE, STEPS };

static const char *const step_names[STEPS] = {
	[DRAIN] = "TEST UNIT READY",
	[IDENTIFY] = "INQUIRY",
	[READ_16] = "READ (16)",
	[READ_10] = "READ (10)",
	[SYNCHRONIZE] = "SYNCHRONIZE CACHE",
};

enum dsm_barrier_method dsm_barrier_method(unsigned int quirks)
{
	if (dsm_has_quirk(quirks, DSM_QUIRK_DRAINS_AT_LOGIN))
		return DSM_BARRIER_SIMPLE;
	return dsm_has_quirk(quirks, DSM_QUIRK_NO_ORDERED) ? DSM_BARRIER_NONE : DSM_BARRIER_ORDERED;
}

void dsm_barrier_init(struct dsm_barrier *barrier, uint32_t block_bytes,
		      enum dsm_barrier_method method)
{
	memset(barrier, 0, sizeof(*barrier));
	barrier->method = method;
	barrier->step = method == DSM_BARRIER_SIMPLE ? READ_16 : DRAIN;
	barrier->block_bytes = block_bytes > 0 && block_bytes <= DSM_BARRIER_DATA_MAX
				       ? block_bytes
				       : BLOCK_BYTES_DEFAULT;
}

static int send_command(struct dsm_barrier *barrier, struct fault *fault)
{
	struct dsm_probe_command *command = &barrier->command;

	if (barrier->series.commands == COMMANDS_MAX)
		return fault_set(fault, -ELOOP,
				 "%s: giving up after %d commands without a usable response",
				 step_names[barrier->step], COMMANDS_MAX);
	memset(command, 0, sizeof(*command));
	command->data_in_length = barrier->step == SYNCHRONIZE ? 0 : barrier->block_bytes;
	switch (barrier->step) {
	case DRAIN:
		command->data_in_length = 0;
		command->cdb_length = (uint8_t)scsi_cdb_test_unit_ready(command->cdb);
		break;
	case IDENTIFY:
		command->data_in_length = DSM_BARRIER_PAGE_BYTES;
		command->cdb_length = (uint8_t)scsi_cdb_inquiry_vpd(command->cdb, 0x83,
								    DSM_BARRIER_PAGE_BYTES);
		break;
	case READ_16:
		command->cdb_length = (uint8_t)scsi_cdb_read_16(command->cdb, 0, 1, false);
		break;
	case READ_10:
		command->cdb_length = (uint8_t)scsi_cdb_read_10(command->cdb, 0, 1, false);
		break;
	default:
		command->cdb_length = (uint8_t)scsi_cdb_synchronize_cache_10(command->cdb, 0, 1);
		break;
	}
	return DSM_PROBE_SEND;
}

static int go_to(struct dsm_barrier *barrier, uint8_t step, struct fault *fault)
{
	barrier->step = step;
	memset(&barrier->attempts, 0, sizeof(barrier->attempts));
	return send_command(barrier, fault);
}

/*
 * If an ORDERED command can hang on this target, a SIMPLE one must do. That is safe on LIO, which
 * accepts a login only after the old session's commands have finished.
 */
static void identify(struct dsm_barrier *barrier, const struct dsm_probe_event *event)
{
	struct dsm_identity identity;

	dsm_identity_decode(event->data, event->data_length, NULL, 0, "", "", &identity);
	barrier->method = dsm_barrier_method(dsm_quirks(&identity, "")->flags);
}

/*
 * tgt 1.0.85 crashes if several ORDERED commands were queued and one of them, whose connection has
 * closed, encounters a unit attention. So SIMPLE commands clear the unit attentions first.
 */
static int prepare(struct dsm_barrier *barrier, const struct dsm_probe_event *event,
		   struct fault *fault)
{
	if (barrier->step == IDENTIFY)
		identify(barrier, event);
	if (barrier->method == DSM_BARRIER_UNKNOWN)
		return go_to(barrier, IDENTIFY, fault);
	if (barrier->method == DSM_BARRIER_NONE)
		return fault_set(fault, -EOPNOTSUPP, "the LUN has the quirk no-ordered");
	barrier->ordered = barrier->method == DSM_BARRIER_ORDERED;
	return go_to(barrier, READ_16, fault);
}

/* MEDIUM ERROR means that the read was executed, so all older commands have finished. */
static bool was_executed(const struct dsm_outcome *outcome)
{
	return outcome->transport == DSM_TRANSPORT_DELIVERED &&
	       outcome->status == SCSI_CHECK_CONDITION && outcome->sense.valid &&
	       !outcome->sense.deferred && outcome->sense.key == SCSI_KEY_MEDIUM_ERROR;
}

/*
 * A command that did not reach the LUN, for example because the target rejected the PDU, implies
 * nothing about older writes. If the connection has closed, the caller cancels the drain itself.
 */
static bool is_undelivered(const struct dsm_outcome *outcome)
{
	return outcome->transport != DSM_TRANSPORT_DELIVERED;
}

/* During a controller failover, old writes may still be running. Retry when it has finished. */
static bool in_transition(const struct dsm_barrier *barrier,
			  const struct probe_command_result *result, uint64_t now_ms)
{
	return result->result == PROBE_STATUS_INACTIVE && result->state == DSM_ALUA_TRANSITIONING &&
	       now_ms < barrier->series.start_ms + DSM_TRANSITION_MS;
}

/* A port that denies the barrier would do so again. One that is busy or in transition may not. */
static int fail(const struct dsm_barrier *barrier, struct probe_command_result result,
		const struct dsm_outcome *outcome, struct fault *fault)
{
	const bool is_transitioning = result.result == PROBE_STATUS_INACTIVE &&
				      result.state == DSM_ALUA_TRANSITIONING;
	const bool is_denied = result.result != PROBE_STATUS_FATAL && !is_transitioning;

	if (is_denied || result.error == -ENODEV)
		result.error = -EOPNOTSUPP;
	return probe_fault(&result, outcome, step_names[barrier->step], fault);
}

static int on_result(struct dsm_barrier *barrier, const struct dsm_probe_event *event,
		     struct fault *fault)
{
	const uint64_t deadline_ms = barrier->series.start_ms + READY_TIMEOUT_MS;
	const bool prepares = barrier->step <= IDENTIFY;
	uint32_t events = 0;
	struct probe_command_result result;

	if (!prepares && was_executed(&event->outcome))
		return DSM_PROBE_DONE;
	if (is_undelivered(&event->outcome) && event->now_ms < deadline_ms)
		return series_sleep(&barrier->series, event->now_ms + UNDELIVERED_RETRY_MS);
	result = probe_classify(event, deadline_ms, &barrier->attempts, &events);
	if (result.result == PROBE_STATUS_GOOD)
		return prepares ? prepare(barrier, event, fault) : DSM_PROBE_DONE;
	if (result.result == PROBE_STATUS_RETRY)
		return result.at_ms <= event->now_ms ? send_command(barrier, fault)
						     : series_sleep(&barrier->series, result.at_ms);
	if (in_transition(barrier, &result, event->now_ms))
		return series_sleep(&barrier->series, event->now_ms + TRANSITION_POLL_MS);
	if (event->outcome.transport != DSM_TRANSPORT_DELIVERED || result.error == -ENODEV ||
	    barrier->step == SYNCHRONIZE)
		return fail(barrier, result, &event->outcome, fault);
	if (prepares)
		return prepare(barrier, event, fault);
	/* An old LUN may support only READ (10). If reads are denied, a flush may be allowed. */
	return go_to(barrier,
		     result.result == PROBE_STATUS_REFUSED ? barrier->step + 1 : SYNCHRONIZE,
		     fault);
}

int dsm_barrier_handle(struct dsm_barrier *barrier, const struct dsm_probe_event *event,
		       struct fault *fault)
{
	int action = series_on_event(&barrier->series, event);

	if (action == DSM_PROBE_SEND)
		action = send_command(barrier, fault);
	else if (action == DSM_PROBE_DONE)
		action = on_result(barrier, event, fault);
	return series_on_action(&barrier->series, action);
}
