/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Path initialization: runs the steps that steps.c defines. */
#include <errno.h>
#include <string.h>

#include "validate.h"
#include "steps.h"

#define FLUSH_TIMEOUT_MS 60000 /* as in the kernel's sd driver */
#define SIZE_RETRY_MS 1000
#define SIZE_RETRIES 5 /* pathd's limit in a transition; later, each path check probes again */

const struct dsm_probe_config dsm_probe_defaults = {
	.command_timeout_ms = 5000,
	.ready_timeout_ms = 30000,
};

/* Discard everything read so far, because it may belong to a different LUN. */
static void reset_lun_data(struct dsm_probe *probe)
{
	memset(&probe->lun, 0, sizeof(probe->lun));
	probe->lun.limits.write_cache = true; /* unless MODE SENSE reports otherwise */
	probe->pages = 0;
	probe->page_83_length = 0;
}

void dsm_probe_init(struct dsm_probe *probe, const struct dsm_probe_config *config)
{
	memset(probe, 0, sizeof(*probe));
	probe->config = config ? *config : dsm_probe_defaults;
	reset_lun_data(probe);
}

/* A LUN may write out its whole cache for a flush of one block. */
static uint32_t timeout_of(const struct dsm_probe *probe, enum dsm_probe_step step)
{
	return step == DSM_PROBE_STEP_FLUSH ? FLUSH_TIMEOUT_MS : probe->config.command_timeout_ms;
}

static int send_command(struct dsm_probe *probe, struct fault *fault)
{
	if (probe->series.commands == DSM_PROBE_COMMANDS_MAX)
		return fault_set(fault, -ELOOP,
				 "%s: giving up after %u commands without a usable response",
				 dsm_probe_step_name(probe->step), DSM_PROBE_COMMANDS_MAX);
	probe_step_build(probe->step, &probe->command);
	probe->command.timeout_ms = timeout_of(probe, probe->step);
	return DSM_PROBE_SEND;
}

static int go_to(struct dsm_probe *probe, enum dsm_probe_step step, struct fault *fault)
{
	memset(&probe->attempts, 0, sizeof(probe->attempts));
	probe->step = step;
	if (step != DSM_PROBE_STEP_END)
		return send_command(probe, fault);
	probe_finish(probe);
	return DSM_PROBE_DONE;
}

static int try_again(struct dsm_probe *probe, const struct dsm_probe_event *event, uint64_t at_ms,
		     struct fault *fault)
{
	if (at_ms <= event->now_ms)
		return send_command(probe, fault);
	return series_sleep(&probe->series, at_ms);
}

/*
 * Continue after the current step. A port that has rejected READ CAPACITY as inactive may be active
 * by the end of the probe. It cannot handle I/O without a size, so repeat the steps from there.
 */
static int advance(struct dsm_probe *probe, const struct dsm_probe_event *event, bool accepted,
		   struct fault *fault)
{
	const enum dsm_probe_step next = probe_step_after(probe, probe->step, accepted);
	const uint32_t delay_ms = probe->size_retries > 0 ? SIZE_RETRY_MS : 0;

	if (next != DSM_PROBE_STEP_END || probe->lun.geometry.capacity_blocks > 0 ||
	    !dsm_alua_state_active(probe->lun.port.state) ||
	    probe->size_retries >= probe->size_retries_max)
		return go_to(probe, next, fault);
	probe->size_retries++;
	probe->step = DSM_PROBE_STEP_CAPACITY_16;
	memset(&probe->attempts, 0, sizeof(probe->attempts));
	return try_again(probe, event, event->now_ms + delay_ms, fault);
}

/*
 * Whether the LUN has rejected the command without a reason, as some targets do for commands that
 * they do not support. The error may also be temporary, so it must not hide an identifier.
 */
static bool is_vague_rejection(enum dsm_probe_step step, const struct dsm_outcome *outcome)
{
	const struct scsi_sense *sense = &outcome->sense;

	if (step == DSM_PROBE_STEP_VPD_83 || step == DSM_PROBE_STEP_VPD_80 ||
	    outcome->transport != DSM_TRANSPORT_DELIVERED ||
	    outcome->status != SCSI_CHECK_CONDITION || outcome->remedy != DSM_REMEDY_NONE)
		return false;
	return !sense->valid || sense->key == SCSI_KEY_NO_SENSE ||
	       sense->key == SCSI_KEY_ABORTED_COMMAND;
}

static bool rejects_flush(const struct dsm_outcome *outcome)
{
	return is_vague_rejection(DSM_PROBE_STEP_FLUSH, outcome) ||
	       (outcome->sense.valid && outcome->sense.key == SCSI_KEY_ILLEGAL_REQUEST);
}

/* Whether the probe may continue although the LUN did not execute this command. */
static bool may_skip(enum dsm_probe_step step, enum probe_status result,
		     const struct dsm_outcome *outcome)
{
	if (step == DSM_PROBE_STEP_FLUSH)
		return outcome->transport == DSM_TRANSPORT_DELIVERED;
	if (result == PROBE_STATUS_FATAL && !is_vague_rejection(step, outcome))
		return false;
	/*
	 * A standby port need not report the size. SPC-4, "Standby state". LIO also denies it to
	 * unregistered nexuses while an exclusive access reservation is held.
	 */
	if (step == DSM_PROBE_STEP_DRAIN || step == DSM_PROBE_STEP_READY ||
	    step == DSM_PROBE_STEP_CAPACITY_10)
		return result == PROBE_STATUS_CONFLICT || result == PROBE_STATUS_INACTIVE;
	/* The other steps are optional, or have a fallback. */
	return step != DSM_PROBE_STEP_INQUIRY;
}

static int on_result(struct dsm_probe *probe, const struct dsm_probe_event *event,
		     struct fault *fault)
{
	const uint64_t deadline_ms = probe->series.start_ms + probe->config.ready_timeout_ms;
	const struct probe_command_result result = probe_classify(event, deadline_ms,
								  &probe->attempts, &probe->events);
	const char *name = dsm_probe_step_name(probe->step);
	int error;

	/* The product is still unknown, so the rule may not be its own. A later step repeats the test. */
	if (probe->step == DSM_PROBE_STEP_DRAIN && result.rule->remedy != DSM_REMEDY_NONE)
		return go_to(probe, DSM_PROBE_STEP_INQUIRY, fault);
	/* The LUN may have a cache, and the path may handle writes without another probe. */
	if ((probe->step == DSM_PROBE_STEP_MODE_SENSE ||
	     probe->step == DSM_PROBE_STEP_MODE_SENSE_10) &&
	    (result.result == PROBE_STATUS_CONFLICT || result.result == PROBE_STATUS_FATAL))
		probe->lun.limits.write_cache_reported = true;
	/* Only a rejection shows that the LUN needs no flushes. Any other error may be temporary. */
	if (probe->step == DSM_PROBE_STEP_FLUSH)
		probe->lun.limits.write_cache_reported = !rejects_flush(&event->outcome);
	switch (result.result) {
	case PROBE_STATUS_RETRY:
		if ((result.rule->events & DSM_EVENT_IDENT_FIRST) &&
		    probe->step != DSM_PROBE_STEP_DRAIN) {
			reset_lun_data(probe);
			return go_to(probe, DSM_PROBE_STEP_DRAIN, fault);
		}
		/*
		 * The LUN may accept only one command at a time. A unit attention does not imply
		 * that.
		 */
		probe->no_pipelining |= event->outcome.sense.key != SCSI_KEY_UNIT_ATTENTION;
		return try_again(probe, event, result.at_ms, fault);
	case PROBE_STATUS_STOPPED:
		if (!probe->config.allow_start || probe->start_sent)
			return probe_fault(&result, &event->outcome, name, fault);
		probe->start_sent = true;
		return go_to(probe, DSM_PROBE_STEP_START, fault);
	case PROBE_STATUS_INACTIVE:
		probe_set_sensed_state(probe, result.state);
		if (probe->step == DSM_PROBE_STEP_CAPACITY_10)
			probe->size_retries_max = result.state == DSM_ALUA_TRANSITIONING
							  ? SIZE_RETRIES
							  : 1;
		/* fall through */
	case PROBE_STATUS_CONFLICT:
	case PROBE_STATUS_REFUSED:
	case PROBE_STATUS_FATAL:
		if (may_skip(probe->step, result.result, &event->outcome))
			return advance(probe, event, false, fault);
		return probe_fault(&result, &event->outcome, name, fault);
	case PROBE_STATUS_GOOD:
		break;
	}
	error = probe_step_accept(probe, event->data, event->data_length, fault);
	if (error < 0)
		return error;
	return advance(probe, event, error == PROBE_STEP_ACCEPTED, fault);
}

int dsm_probe_handle(struct dsm_probe *probe, const struct dsm_probe_event *event,
		     struct fault *fault)
{
	int action = series_on_event(&probe->series, event);

	if (action == DSM_PROBE_SEND)
		action = send_command(probe, fault);
	else if (action == DSM_PROBE_DONE)
		action = on_result(probe, event, fault);
	return series_on_action(&probe->series, action);
}

size_t dsm_probe_predict(const struct dsm_probe *probe, struct dsm_probe_command *commands,
			 size_t max)
{
	enum dsm_probe_step step = probe->step;
	size_t count;

	if (!probe->series.busy || probe->no_pipelining || step == DSM_PROBE_STEP_START)
		return 0;
	for (count = 0; count < max; count++) {
		step = probe_step_predict(probe, step);
		if (step == DSM_PROBE_STEP_END)
			break;
		probe_step_build(step, &commands[count]);
		commands[count].timeout_ms = timeout_of(probe, step);
	}
	return count;
}
