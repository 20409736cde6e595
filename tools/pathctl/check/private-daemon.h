/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A temporary pathd with the engine data plane. It needs no privileges, has its files in a new
 * directory, and sends neither resets nor SET TARGET PORT GROUPS. Both can affect other LUNs and
 * sessions: istgt closes connections during the LUN reset of a fence.
 */
#pragma once

#include <stdio.h>
#include <sys/types.h>
#include <sys/un.h>

struct fault;
struct json_object;

#define PRIVATE_DIRECTORY_SIZE 64 /* the path of a map's socket must fit into struct sockaddr_un */

struct private_daemon {
	pid_t supervisor; /* stops the daemon and removes its directory when ->lifeline is closed */
	int lifeline;     /* the write end of a pipe */
	FILE *log;        /* a file without a name */
	char directory[PRIVATE_DIRECTORY_SIZE];
	char socket[sizeof((struct sockaddr_un){ 0 }.sun_path)];
};

/**
 * private_daemon_start - start the pathd that was built or installed with this program.
 * @initiator: a normalized iSCSI name. The ISIDs are random.
 * @settings: sections of pathd.conf, which override the others
 *
 * Blocks until the daemon accepts calls. Returns 0, after which the caller must call
 * private_daemon_stop(), or a negative errno in @fault. The daemon and its directory also
 * disappear if this process is killed.
 */
int private_daemon_start(struct private_daemon *daemon, const char *initiator, const char *settings,
			 struct fault *fault);

/**
 * private_daemon_stop - log out, stop the daemon, and wait until its directory has been removed.
 *
 * Returns the lines of its debug log as an array, which the caller releases.
 */
struct json_object *private_daemon_stop(struct private_daemon *daemon);
