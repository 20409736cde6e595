/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Target port groups. Source: SPC-4, "REPORT TARGET PORT GROUPS command". */
#include <errno.h>

#include "base/bytes.h"

#include "pathd/scsi-vpd.h"

static enum dsm_alua_state state_of(uint8_t byte)
{
	switch (byte & 0x0f) {
	case DSM_ALUA_OPTIMIZED:
	case DSM_ALUA_NON_OPTIMIZED:
	case DSM_ALUA_STANDBY:
	case DSM_ALUA_LBA_DEPENDENT:
	case DSM_ALUA_OFFLINE:
	case DSM_ALUA_TRANSITIONING:
		return (enum dsm_alua_state)(byte & 0x0f);
	default: /* unavailable, and states that the standard has not defined */
		return DSM_ALUA_UNAVAILABLE;
	}
}

int scsi_rtpg_decode(const uint8_t *data, size_t length, struct scsi_port_group *groups, size_t max,
		     uint32_t *transition_ms)
{
	size_t stored = 0;
	size_t at = 4;
	size_t end;

	if (length < 4)
		return -EPROTO;
	end = (size_t)get_be32(data) + 4;
	if (end > length)
		end = length;
	*transition_ms = 0;
	if (end >= 8 && (data[4] & 0x70) == 0x10) {
		*transition_ms = data[5] * 1000U;
		at = 8;
	}
	for (; at + 8 <= end && stored < max; at += 8 + 4 * (size_t)data[at + 7]) {
		groups[stored++] = (struct scsi_port_group){
			.id = get_be16(data + at + 2),
			.state = state_of(data[at]),
			.preferred = data[at] & 0x80,
		};
	}
	return (int)stored;
}

bool scsi_rtpg_apply(const struct scsi_port_group *groups, size_t count, uint32_t transition_ms,
		     struct dsm_port *port)
{
	for (size_t i = 0; i < count; i++) {
		if (!port->has_group || groups[i].id != port->group_id)
			continue;
		port->alua = true;
		port->state = groups[i].state;
		port->preferred = groups[i].preferred;
		port->transition_ms = transition_ms;
		return true;
	}
	return false;
}
