/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for sense data decoding and error classification. The decoder must handle every input, the
 * classification must yield a rule from the table, and retries must stay within their limits. Input
 * byte 0 is the command class, byte 1 the SCSI status, and the rest the sense data.
 */
#include <assert.h>
#include <string.h>

#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void retry_until_final(const struct dsm_rule *rule, enum dsm_command_class command)
{
	struct dsm_attempts attempts = { 0 };
	struct dsm_retry_context choices = { .now_ms = 1, .other_paths = 3 };
	unsigned int steps = 0;
	struct dsm_step step;

	do {
		step = dsm_decide(rule, command, &attempts, &choices);
		if (step.at_ms > choices.now_ms)
			choices.now_ms = step.at_ms;
		assert(++steps <= DSM_ATTEMPTS_MAX + 1);
	} while (step.kind == DSM_STEP_SAME || step.kind == DSM_STEP_OTHER);
	assert(step.kind != DSM_STEP_HOLD);
	assert((step.kind == DSM_STEP_DONE || step.kind == DSM_STEP_FAIL_PATH) ==
	       (step.error == 0));
	assert(choices.now_ms < 1000000);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct dsm_outcome outcome = { 0 };
	char text[64];

	if (size < 2)
		return 0;
	outcome.command = (enum dsm_command_class)(1 << (data[0] % 5));
	outcome.status = data[1];
	if (!scsi_sense_decode(data + 2, size - 2, &outcome.sense)) {
		const struct scsi_sense none = { 0 };

		assert(memcmp(&outcome.sense, &none, sizeof(none)) == 0);
	}
	assert(outcome.sense.key <= 15);
	assert(scsi_sense_format(&outcome.sense, text, sizeof(text)) > 0);
	retry_until_final(dsm_classify(&outcome), outcome.command);
	return 0;
}
