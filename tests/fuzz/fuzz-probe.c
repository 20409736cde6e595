/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for path initialization with arbitrary responses from the target. The probe must always
 * terminate, and a path whose LUN has a different WWID in the second probe must stay disabled.
 *
 * The input is a sequence of responses, each with a kind byte, a length byte and data. A kind below
 * 0x40 means GOOD, below 0x80 CHECK CONDITION with sense data, below 0xc0 another status, and
 * anything else a transport error.
 */
#include <assert.h>
#include <string.h>

#include "base/array.h"

#include "pathd/dsm-path.h"
#include "pathd/dsm-probe.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct script {
	const uint8_t *data;
	size_t size;
};

static void next_response(struct script *script, struct dsm_probe_event *event)
{
	const uint8_t kind = script->size > 0 ? script->data[0] : 0xff;
	size_t length = script->size > 1 ? script->data[1] : 0;

	length = MIN_OF(length, script->size > 2 ? script->size - 2 : 0);
	memset(&event->outcome, 0, sizeof(event->outcome));
	event->data = length ? script->data + 2 : NULL;
	event->data_length = (uint32_t)length;
	if (kind >= 0xc0) {
		event->outcome.transport =
			(enum dsm_transport)(kind % (DSM_TRANSPORT_NO_MEMORY + 1));
	} else if (kind >= 0x80) {
		event->outcome.status = kind & 0x7e;
	} else if (kind >= 0x40) {
		event->outcome.status = SCSI_CHECK_CONDITION;
		scsi_sense_decode(event->data, length, &event->outcome.sense);
	}
	script->data += MIN_OF(length + 2, script->size);
	script->size -= MIN_OF(length + 2, script->size);
}

static int run(struct script *script, struct dsm_probe *probe)
{
	struct dsm_probe_event event = { .kind = DSM_PROBE_START, .now_ms = 1 };
	struct dsm_probe_config config = dsm_probe_defaults;
	struct dsm_probe_command ahead[12];
	struct fault fault = { 0 };
	unsigned int commands = 0;
	int action;

	config.allow_start = true;
	dsm_probe_init(probe, &config);
	action = dsm_probe_handle(probe, &event, &fault);
	while (action == DSM_PROBE_SEND || action == DSM_PROBE_SLEEP) {
		if (action == DSM_PROBE_SLEEP) {
			event.kind = DSM_PROBE_TICK;
			event.now_ms = probe->series.wake_ms;
		} else {
			assert(++commands <= DSM_PROBE_COMMANDS_MAX);
			assert(probe->command.data_in_length <= DSM_PROBE_DATA_MAX);
			assert(dsm_probe_predict(probe, ahead, ARRAY_SIZE(ahead)) <
			       ARRAY_SIZE(ahead));
			event.kind = DSM_PROBE_RESULT;
			next_response(script, &event);
		}
		action = dsm_probe_handle(probe, &event, &fault);
	}
	assert((action == DSM_PROBE_DONE) == (fault.code == 0));
	assert(action == DSM_PROBE_DONE || action == fault.code);
	/* An active port stays without a size only after its retries. */
	if (action == DSM_PROBE_DONE && dsm_alua_state_active(probe->lun.port.state))
		assert(probe->lun.geometry.capacity_blocks > 0 ||
		       probe->size_retries >= probe->size_retries_max);
	return action;
}

static void check_path(const struct dsm_lun *first, const struct dsm_lun *second)
{
	struct dsm_path path;
	struct dsm_path_event event = { .kind = DSM_PATH_NEXUS_UP, .nexus = 1, .now_ms = 1 };
	uint32_t todo;

	dsm_path_init(&path, &dsm_path_defaults);
	dsm_path_handle(&path, &event);
	event.kind = DSM_PATH_PROBE_DONE;
	event.lun = first;
	dsm_path_handle(&path, &event);
	event.kind = DSM_PATH_NEXUS_UP;
	event.nexus = 2;
	dsm_path_handle(&path, &event);
	assert(!dsm_path_in_service(&path));
	event.kind = DSM_PATH_PROBE_DONE;
	event.lun = second;
	todo = dsm_path_handle(&path, &event);
	if (dsm_identity_compare(&first->identity, &second->identity, true, NULL) !=
	    DSM_IDENTITY_SAME)
		assert((todo & DSM_PATH_DO_END) && !dsm_path_in_service(&path));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct script script = { .data = data, .size = size };
	struct dsm_probe first;
	struct dsm_probe second;

	if (run(&script, &first) == DSM_PROBE_DONE && run(&script, &second) == DSM_PROBE_DONE)
		check_path(&first.lun, &second.lun);
	return 0;
}
