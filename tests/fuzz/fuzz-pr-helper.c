/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the requests that a guest can make QEMU send to the persistent reservation helper. The
 * input is a CDB, followed by its parameter list or by the response of the LUN. Invariants:
 * - An accepted request is within the limits of the protocol.
 * - A rejected request gets CHECK CONDITION with valid sense data.
 * - No reply exceeds the allocation length.
 */
#include <assert.h>
#include <errno.h>
#include <stddef.h>
#include <stdint.h>

#include "base/array.h"

#include "lib/client.h"
#include "cluster/pr-helper/request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_out(const uint8_t *cdb, const uint8_t *parameters, size_t length)
{
	struct reservation_change change = { 0 };
	struct pr_reply reply = { 0 };
	struct fault fault = { 0 };
	struct pr_out out;
	int result;

	if (pr_out_decode(cdb, parameters, length, &out, &reply) < 0) {
		assert(reply.status == 0x02 && reply.sense[0] == 0x70 && reply.sense[2] == 5);
		return;
	}
	assert(length == SCSI_PR_OUT_BYTES && out.type <= 15);
	assert(out.action <= SCSI_PR_REGISTER_AND_IGNORE);
	/*
	 * Plan the request on the node that owns the guest's key, and on a node with another key.
	 */
	result = reservation_plan(&out, out.key ? out.key : 1, &change, &fault);
	assert(result == 0 ? change.action != NULL : *fault.text != '\0');
	result = reservation_plan(&out, ~out.key ? ~out.key : 1, &change, &fault);
	assert(result == 0 || result == -EBADE || result == -EINVAL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pr_reply reply = { 0 };
	int length;

	if (size < PR_CDB_BYTES)
		return 0;
	length = pr_cdb_length(data);
	if (length < 0)
		return 0;
	assert(length <= PR_DATA_MAX);
	size -= PR_CDB_BYTES;
	if (data[0] == SCSI_PERSISTENT_RESERVE_OUT) {
		check_out(data, data + PR_CDB_BYTES, MIN_OF(size, (size_t)length));
		return 0;
	}
	pr_reply_capabilities(&reply, data + PR_CDB_BYTES, size, (size_t)length);
	assert(reply.length <= (size_t)length && reply.length <= 8);
	return 0;
}
