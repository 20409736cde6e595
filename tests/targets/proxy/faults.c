/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Modification and inspection of the forwarded data. */
#include <string.h>

#include "proxy.h"

/**
 * corrupt_chunk - overwrite and insert bytes according to the failure settings of the path.
 * @data: must have space for CHUNK_BYTES / 2 additional bytes
 *
 * Returns the new number of bytes.
 */
size_t corrupt_chunk(struct proxy *proxy, struct path *path, enum direction direction,
		     uint8_t *data, size_t bytes)
{
	struct fault_plan *plan = &path->plan[direction];

	if (plan->garbage_each)
		for (size_t i = random_below(proxy, plan->garbage_each); i < bytes;
		     i += 1 + random_below(proxy, 2 * plan->garbage_each))
			data[i] = (uint8_t)random_below(proxy, 256);
	if (plan->inject_bytes) {
		const size_t extra = plan->inject_bytes < CHUNK_BYTES / 2 ? plan->inject_bytes
									  : CHUNK_BYTES / 2;

		memmove(data + extra, data, bytes);
		for (size_t i = 0; i < extra; i++)
			data[i] = (uint8_t)random_below(proxy, 256);
		plan->inject_bytes = 0;
		bytes += extra;
	}
	return bytes;
}

/**
 * rewrite_addresses - replace the target's addresses in a SendTargets response with those of the
 * proxy. The replacement must have the same length, so choose proxy ports with the same number of
 * digits as the target's ports.
 */
void rewrite_addresses(const struct proxy *proxy, uint8_t *data, size_t bytes)
{
	static const char key[] = "TargetAddress=";
	const size_t key_bytes = sizeof(key) - 1;
	uint8_t *at = data;

	while ((at = memmem(at, bytes - (size_t)(at - data), key, key_bytes))) {
		at += key_bytes;
		for (size_t i = 0; i < proxy->path_count; i++) {
			const struct path *path = &proxy->paths[i];
			const size_t length = strlen(path->target_text);

			if (length != strlen(path->listen_text) ||
			    (size_t)(data + bytes - at) <= length ||
			    memcmp(at, path->target_text, length) || at[length] != ',')
				continue;
			memcpy(at, path->listen_text, length);
			break;
		}
	}
}

static bool moves_blocks(uint8_t operation)
{
	return operation == 0x28 || operation == 0x2a || operation == 0x88 || operation == 0x8a;
}

/**
 * watch_login - log when a session reaches full feature phase and when it sends its first READ or
 * WRITE. Assumes that @data starts at a PDU boundary, which holds at that stage of a session.
 */
void watch_login(struct proxy *proxy, struct pair *pair, enum direction direction,
		 const uint8_t *data, size_t bytes)
{
	if (pair->carried)
		return;
	for (size_t at = 0; at + 48 <= bytes;) {
		const uint8_t *bhs = data + at;
		const size_t segment = (size_t)bhs[5] << 16 | (size_t)bhs[6] << 8 | bhs[7];
		const uint8_t opcode = bhs[0] & 0x3f;

		if (direction == TO_INITIATOR && opcode == 0x23 && (bhs[1] & 0x83) == 0x83 &&
		    !bhs[36] && !pair->logged_in) {
			pair->logged_in = true;
			fprintf(proxy->log, "login %s at %.3f\n", pair->path->name, now_ms());
		}
		if (direction == TO_TARGET && opcode == 0x01 && pair->logged_in &&
		    moves_blocks(bhs[32])) {
			pair->carried = true;
			fprintf(proxy->log, "io %s at %.3f\n", pair->path->name, now_ms());
			return;
		}
		at += 48 + (size_t)bhs[4] * 4 + ((segment + 3) & ~(size_t)3);
	}
}
