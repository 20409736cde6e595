/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The entry point of pathd-mpathpersist, for main() and the tests. */
#pragma once

#include <stdio.h>

/** Exit statuses of mpathpersist(8). Source: libmultipath's mpath_persist.h. */
enum persist_status {
	PERSIST_DONE = 0,
	PERSIST_SYNTAX = 1,
	PERSIST_NOT_READY = 2,
	PERSIST_ILLEGAL = 5,
	PERSIST_UNSUPPORTED = 7,
	PERSIST_CONFLICT = 11,
	PERSIST_NO_FILE = 12,
	PERSIST_NO_MAP = 13,
	PERSIST_OTHER = 15,
};

int persist_main(int argc, char **argv, FILE *out, FILE *errors);
