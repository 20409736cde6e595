/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The actions of the fence agent, fence_pathd. The daemon performs and verifies the fencing. The
 * agent never considers a node fenced merely because its key is not visible.
 */
#pragma once

#include <stdio.h>

/** The conventional exit statuses of fence agents. Only the "status" action uses all three. */
enum fence_status {
	FENCE_DONE = 0,   /* for "status": the node can write */
	FENCE_FAILED = 1, /* for "status": the state is unknown */
	FENCE_OFF = 2,    /* for "status": the node is fenced on every LUN */
};

/** fence_main - run the fence agent. Without arguments, it reads the options from @in. */
int fence_main(int argc, char **argv, FILE *in, FILE *out, FILE *errors);
