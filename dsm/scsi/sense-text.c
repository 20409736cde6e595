/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sense data as text. Source: SPC-4, "Sense key descriptions", annex "ASC and ASCQ assignments". */
#include <stdio.h>

#include "base/array.h"

#include "pathd/scsi-sense.h"

static const char *const keys[16] = {
	"no sense",       "recovered error", "not ready",      "medium error",
	"hardware error", "illegal request", "unit attention", "data protect",
	"blank check",    "vendor specific", "copy aborted",   "aborted command",
	"reserved key",   "volume overflow", "miscompare",     "completed",
};

static const struct {
	uint8_t asc;
	uint8_t ascq;
	const char *text;
} texts[] = {
	{ 0x00, 0x00, "no additional information" },
	{ 0x00, 0x06, "I/O process terminated" },
	{ 0x04, 0x00, "not ready, cause not reportable" },
	{ 0x04, 0x01, "becoming ready" },
	{ 0x04, 0x02, "initializing command required" },
	{ 0x04, 0x03, "manual intervention required" },
	{ 0x04, 0x04, "format in progress" },
	{ 0x04, 0x05, "rebuild in progress" },
	{ 0x04, 0x06, "recalculation in progress" },
	{ 0x04, 0x07, "operation in progress" },
	{ 0x04, 0x08, "long write in progress" },
	{ 0x04, 0x09, "self-test in progress" },
	{ 0x04, 0x0a, "asymmetric access state transition" },
	{ 0x04, 0x0b, "target port in standby state" },
	{ 0x04, 0x0c, "target port in unavailable state" },
	{ 0x04, 0x11, "notify (enable spinup) required" },
	{ 0x04, 0x12, "offline" },
	{ 0x04, 0x14, "space allocation in progress" },
	{ 0x04, 0x1a, "start stop unit in progress" },
	{ 0x04, 0x1b, "sanitize in progress" },
	{ 0x04, 0x1d, "configuration in progress" },
	{ 0x08, 0x00, "logical unit communication failure" },
	{ 0x0c, 0x00, "write error" },
	{ 0x11, 0x00, "unrecovered read error" },
	{ 0x20, 0x00, "invalid command operation code" },
	{ 0x21, 0x00, "logical block address out of range" },
	{ 0x24, 0x00, "invalid field in CDB" },
	{ 0x25, 0x00, "logical unit not supported" },
	{ 0x26, 0x00, "invalid field in parameter list" },
	{ 0x26, 0x04, "invalid release of persistent reservation" },
	{ 0x27, 0x00, "write protected" },
	{ 0x27, 0x07, "space allocation failed write protect" },
	{ 0x28, 0x00, "medium may have changed" },
	{ 0x29, 0x00, "power on, reset, or bus device reset occurred" },
	{ 0x29, 0x01, "power on occurred" },
	{ 0x29, 0x02, "bus reset occurred" },
	{ 0x29, 0x03, "bus device reset occurred" },
	{ 0x29, 0x04, "device internal reset" },
	{ 0x29, 0x07, "I_T nexus loss occurred" },
	{ 0x2a, 0x01, "mode parameters changed" },
	{ 0x2a, 0x03, "reservations preempted" },
	{ 0x2a, 0x04, "reservations released" },
	{ 0x2a, 0x05, "registrations preempted" },
	{ 0x2a, 0x06, "asymmetric access state changed" },
	{ 0x2a, 0x07, "implicit asymmetric access state transition failed" },
	{ 0x2a, 0x09, "capacity data has changed" },
	{ 0x2c, 0x00, "command sequence error" },
	{ 0x2f, 0x00, "commands cleared by another initiator" },
	{ 0x38, 0x07, "thin provisioning soft threshold reached" },
	{ 0x3a, 0x00, "medium not present" },
	{ 0x3e, 0x02, "timeout on logical unit" },
	{ 0x3f, 0x01, "microcode has been changed" },
	{ 0x3f, 0x03, "inquiry data has changed" },
	{ 0x3f, 0x05, "device identifier changed" },
	{ 0x3f, 0x0e, "reported LUNs data has changed" },
	{ 0x44, 0x00, "internal target failure" },
	{ 0x4b, 0x00, "data phase error" },
	{ 0x55, 0x04, "insufficient registration resources" },
	{ 0x5d, 0x00, "failure prediction threshold exceeded" },
	{ 0x67, 0x0a, "set target port groups command failed" },
};

const char *scsi_sense_key_name(uint8_t key)
{
	return keys[key & 0x0f];
}

int scsi_sense_format(const struct scsi_sense *sense, char *text, size_t size)
{
	if (!sense->valid)
		return snprintf(text, size, "no sense data");
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		if (texts[i].asc == sense->asc && texts[i].ascq == sense->ascq)
			return snprintf(text, size, "%x/%02x/%02x %s%s", sense->key, sense->asc,
					sense->ascq, texts[i].text,
					sense->deferred ? " (deferred)" : "");
	}
	return snprintf(text, size, "%x/%02x/%02x %s%s", sense->key, sense->asc, sense->ascq,
			scsi_sense_key_name(sense->key), sense->deferred ? " (deferred)" : "");
}
