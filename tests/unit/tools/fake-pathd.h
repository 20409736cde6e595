/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A fake daemon for testing clients. It replies from a table and records the calls it receives. */
#pragma once

#include <stddef.h>

struct fake_pathd;

/** A canned reply. The daemon uses the first entry whose @call is a substring of the request. */
struct fake_reply {
	const char *call;  /* with a leading "!", the entry is used only once */
	const char *reply; /* complete message; NULL: never reply (at most one call per test) */
};

/** Maximum number of entries that a test case needs. */
#define FAKE_REPLIES_MAX 12

/**
 * fake_pathd_start - start the fake daemon and set $PATHD_SOCKET to its socket.
 * @replies: terminated by an entry whose call is NULL; must outlive the daemon
 */
struct fake_pathd *fake_pathd_start(const struct fake_reply *replies);
/** fake_pathd_stop - stop the daemon and return its calls, one per line. The caller frees them. */
char *fake_pathd_stop(struct fake_pathd *daemon);
/** fake_pathd_dir - return the daemon's temporary directory, which fake_pathd_stop() removes. */
const char *fake_pathd_dir(const struct fake_pathd *daemon);
