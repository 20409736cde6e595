/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The options of the fence agent. Pacemaker passes them as NAME=VALUE lines on standard input, and
 * administrators pass them on the command line. One table drives both parsers, the help and the
 * metadata.
 */
#pragma once

#include <stdio.h>

#include "base/fault.h"

#define FENCE_LUNS_MAX 1024 /* our limit */

struct fence_options {
	char action[16];
	char plug[256];                 /* name or ID of the node; "" if not given */
	char luns[64 * FENCE_LUNS_MAX]; /* the storage of ->wwids */
	char nodes[256];                /* path of the file with node names */
	char socket[108];
	char delay[16];
	char timeout[16];
	unsigned int delay_s;
	unsigned int timeout_s;
	const char *wwids[FENCE_LUNS_MAX]; /* of the shared LUNs */
	size_t wwid_count;
};

/**
 * fence_options_read - parse NAME=VALUE lines.
 *
 * Unknown names are ignored, because Pacemaker adds its own. Returns 0, or -EINVAL in @fault.
 */
int fence_options_read(FILE *in, struct fence_options *out, struct fault *fault);

/** fence_options_parse - parse the command line. Returns -EINVAL for an unknown option. */
int fence_options_parse(int argc, char **argv, struct fence_options *out, struct fault *fault);

/** Print the agent's XML metadata, for `-o metadata`. */
void fence_metadata(FILE *out);
void fence_help(FILE *out);
