/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Interpretation of the disposition rules (rules.c) for probes, and the command sequencer. */
#include <errno.h>

#include "validate.h"

/*
 * Map sense 2/04/0A..0C and 2/04/12, or the same codes in a unit attention, to an ALUA state.
 * SPC-4, "Target port asymmetric access states".
 */
static bool alua_state_from_sense(const struct scsi_sense *sense, enum dsm_alua_state *state)
{
	if (sense->asc != 0x04 ||
	    (sense->key != SCSI_KEY_NOT_READY && sense->key != SCSI_KEY_UNIT_ATTENTION))
		return false;
	switch (sense->ascq) {
	case 0x0a:
		*state = DSM_ALUA_TRANSITIONING;
		return true;
	case 0x0b:
		*state = DSM_ALUA_STANDBY;
		return true;
	case 0x0c:
		*state = DSM_ALUA_UNAVAILABLE;
		return true;
	case 0x12:
		*state = DSM_ALUA_OFFLINE;
		return true;
	default:
		return false;
	}
}

static int transport_error(enum dsm_transport transport)
{
	switch (transport) {
	case DSM_TRANSPORT_TIMEOUT:
		return -ETIMEDOUT;
	case DSM_TRANSPORT_NO_MEMORY:
		return -EAGAIN;
	case DSM_TRANSPORT_REJECTED:
	case DSM_TRANSPORT_CORRUPT:
		return -EREMOTEIO;
	case DSM_TRANSPORT_DELIVERED:
	case DSM_TRANSPORT_NO_CONNECTION:
	case DSM_TRANSPORT_BLOCKED:
	case DSM_TRANSPORT_LOGIN_REFUSED:
	case DSM_TRANSPORT_TARGET_MOVED:
	case DSM_TRANSPORT_LOST:
	case DSM_TRANSPORT_LOGOUT:
	case DSM_TRANSPORT_MARGINAL:
	case DSM_TRANSPORT_PATH_FAILED:
		break;
	}
	return -ENOTCONN;
}

static struct probe_command_result fatal(const struct dsm_rule *rule, int error)
{
	return (struct probe_command_result){ .result = PROBE_STATUS_FATAL,
					      .rule = rule,
					      .error = error };
}

/* Decide whether the command may be retried. */
static struct probe_command_result classify_retry(const struct dsm_rule *rule,
						  const struct dsm_probe_event *event,
						  uint64_t deadline_ms,
						  struct dsm_attempts *attempts)
{
	const struct dsm_retry_context choices = {
		.now_ms = event->now_ms,
		.deadline_ms = deadline_ms,
		.has_deadline = true,
	};
	const struct dsm_step step = dsm_decide(rule, DSM_COMMAND_PROBE, attempts, &choices);
	const bool delivered = event->outcome.transport == DSM_TRANSPORT_DELIVERED;

	if (step.kind == DSM_STEP_SAME || step.kind == DSM_STEP_OTHER)
		return (struct probe_command_result){ .result = PROBE_STATUS_RETRY,
						      .rule = rule,
						      .at_ms = step.at_ms };
	if (!delivered)
		return fatal(rule, transport_error(event->outcome.transport));
	if (step.kind == DSM_STEP_FAIL_PATH || rule->action != DSM_ACTION_CALLER)
		return fatal(rule, -EAGAIN);
	return (struct probe_command_result){ .result = PROBE_STATUS_REFUSED,
					      .rule = rule,
					      .error = -EREMOTEIO };
}

struct probe_command_result probe_classify(const struct dsm_probe_event *event,
					   uint64_t deadline_ms, struct dsm_attempts *attempts,
					   uint32_t *events)
{
	struct dsm_outcome outcome = event->outcome;
	struct probe_command_result result = { .result = PROBE_STATUS_GOOD };

	outcome.command = DSM_COMMAND_PROBE;
	result.rule = dsm_classify(&outcome);
	*events |= result.rule->events;
	if (outcome.transport != DSM_TRANSPORT_DELIVERED)
		return classify_retry(result.rule, event, deadline_ms, attempts);
	if (outcome.status == SCSI_RESERVATION_CONFLICT) {
		result.result = PROBE_STATUS_CONFLICT;
		result.error = -EBADE;
		return result;
	}
	if (result.rule->action == DSM_ACTION_OK)
		return result;
	if (result.rule->action == DSM_ACTION_LUN_GONE)
		return fatal(result.rule, -ENODEV);
	if (result.rule->error == ENOMEDIUM)
		return fatal(result.rule, -ENOMEDIUM);
	if (result.rule->action == DSM_ACTION_START_UNIT) {
		result.result = PROBE_STATUS_STOPPED;
		result.error = -EAGAIN;
		return result;
	}
	if (result.rule->events & DSM_EVENT_NOT_OWNER) {
		result.result = PROBE_STATUS_INACTIVE;
		result.state = DSM_ALUA_STANDBY;
		result.error = -EAGAIN;
		return result;
	}
	if (outcome.status == SCSI_CHECK_CONDITION && outcome.sense.valid &&
	    !outcome.sense.deferred && alua_state_from_sense(&outcome.sense, &result.state)) {
		result.result = PROBE_STATUS_INACTIVE;
		result.error = -EAGAIN;
		return result;
	}
	return classify_retry(result.rule, event, deadline_ms, attempts);
}

int probe_fault(const struct probe_command_result *result, const struct dsm_outcome *outcome,
		const char *step, struct fault *fault)
{
	char sense[96];

	if (outcome->transport != DSM_TRANSPORT_DELIVERED ||
	    outcome->status != SCSI_CHECK_CONDITION)
		return fault_set(fault, result->error, "%s: %s", step, result->rule->name);
	scsi_sense_format(&outcome->sense, sense, sizeof(sense));
	return fault_set(fault, result->error, "%s: sense %s", step, sense);
}

/* ---- command sequencing ---- */

int series_on_event(struct dsm_series *series, const struct dsm_probe_event *event)
{
	if (series->finished)
		return DSM_PROBE_IDLE;
	switch (event->kind) {
	case DSM_PROBE_START:
		if (series->commands > 0)
			return DSM_PROBE_IDLE;
		series->start_ms = event->now_ms;
		return DSM_PROBE_SEND;
	case DSM_PROBE_RESULT:
		if (!series->busy)
			return DSM_PROBE_IDLE;
		series->busy = false;
		return DSM_PROBE_DONE;
	case DSM_PROBE_TICK:
		if (!series->asleep)
			return DSM_PROBE_IDLE;
		if (event->now_ms < series->wake_ms)
			return DSM_PROBE_SLEEP;
		series->asleep = false;
		return DSM_PROBE_SEND;
	}
	return DSM_PROBE_IDLE;
}

int series_sleep(struct dsm_series *series, uint64_t at_ms)
{
	series->asleep = true;
	series->wake_ms = at_ms;
	return DSM_PROBE_SLEEP;
}

int series_on_action(struct dsm_series *series, int action)
{
	if (action == DSM_PROBE_SEND) {
		series->commands++;
		series->busy = true;
	}
	series->finished |= action < 0 || action == DSM_PROBE_DONE;
	return action;
}
