/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the requests that a guest can make QEMU send to the persistent reservation helper, which
 * passes them to the daemon's decoder. The input is a CDB, followed by its parameter list.
 * Invariant: an accepted request is within the limits of the protocol.
 */
#include <assert.h>
#include <stddef.h>
#include <stdint.h>

#include "base/array.h"

#include "pathd/dsm-caller-key.h"

#include "cluster/pr-helper/request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct dsm_caller_request request;
	size_t parameter_bytes = 0;
	int length;

	if (size < PR_CDB_BYTES)
		return 0;
	length = pr_cdb_length(data);
	if (length < 0)
		return 0;
	assert(length <= PR_DATA_MAX);
	if (data[0] == SCSI_PERSISTENT_RESERVE_OUT)
		parameter_bytes = MIN_OF(size - PR_CDB_BYTES, (size_t)length);
	if (dsm_caller_decode(data, data + PR_CDB_BYTES, parameter_bytes, &request) != 0)
		return 0;
	if (request.kind == DSM_CALLER_IN)
		assert(request.allocation_bytes <= length);
	else
		assert(parameter_bytes == SCSI_PR_OUT_BYTES &&
		       !(request.flags & SCSI_PR_SPEC_I_PT));
	return 0;
}
