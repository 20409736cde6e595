/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the HTTP request parser of the metrics port, which needs no authentication. Only a GET
 * or HEAD request for /metrics may get status 200.
 */
#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "metrics/http.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	/* Use a copy of the exact size, so that AddressSanitizer detects over-reads. */
	char *head = malloc(size ? size : 1);
	int status;

	memcpy(head, data, size);
	status = http_request_status(head, size);
	assert(status == 200 || status == 400 || status == 404 || status == 405);
	if (status == 200)
		assert(size > 20 && (memcmp(head, "GET /metrics", 12) == 0 ||
				     memcmp(head, "HEAD /metrics", 13) == 0));
	free(head);
	return 0;
}
