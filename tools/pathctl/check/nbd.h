/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A blocking client for the NBD socket of a map, so that a check's I/O takes the same route through
 * the daemon as that of an application. Source: the NBD protocol, "Fixed newstyle negotiation".
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct nbd_io {
	enum { NBD_IO_READ, NBD_IO_WRITE_FUA } kind;
	uint64_t offset_bytes;
	uint32_t bytes;
	uint8_t *data;
	int error; /* the positive errno of the reply, or 0 */
};

/** Connect to @path. @timeout_s limits each later wait. Returns a descriptor or a negative errno. */
int nbd_open(const char *path, unsigned int timeout_s);

/** Send @count requests. Returns 0, or a negative errno, after which @fd is unusable. */
int nbd_send(int fd, const struct nbd_io *ios, size_t count);

/** Receive the replies to the preceding nbd_send(). Returns the same as that function. */
int nbd_receive(int fd, struct nbd_io *ios, size_t count);
