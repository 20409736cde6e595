/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Usage: nbd-one read|write
 *
 * Performs one I/O on the export at $PATHD_NBD_SOCKET and prints "ok MS" or "errno NUMBER MS",
 * where MS is the duration in milliseconds.
 */
#include <libnbd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

int main(int argc, char **argv)
{
	static char bytes[4096];
	struct nbd_handle *nbd = nbd_create();
	struct timespec before, after;
	int result;
	long ms;

	if (argc != 2 || nbd_connect_unix(nbd, getenv("PATHD_NBD_SOCKET")) < 0) {
		fprintf(stderr, "nbd-one: %s\n", nbd_get_error());
		return 2;
	}
	clock_gettime(CLOCK_MONOTONIC, &before);
	if (strcmp(argv[1], "write") == 0)
		result = nbd_pwrite(nbd, bytes, sizeof(bytes), 0, 0);
	else
		result = nbd_pread(nbd, bytes, sizeof(bytes), 0, 0);
	clock_gettime(CLOCK_MONOTONIC, &after);
	ms = (after.tv_sec - before.tv_sec) * 1000 + (after.tv_nsec - before.tv_nsec) / 1000000;
	if (result < 0)
		printf("errno %d %ld\n", nbd_get_errno(), ms);
	else
		printf("ok %ld\n", ms);
	nbd_close(nbd);
	return 0;
}
