/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "session.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <systemd/sd-daemon.h>

#include "util/notify.h"

/* Our own limit. The service manager may itself be blocked on one of our disks. */
#define NOTIFY_TIMEOUT_MS 1000

void store_name(uint32_t sid, char name[32])
{
	snprintf(name, 32, "iscsi-%u", sid);
}

/*
 * The service manager may be slow during a burst, so wait for it. If it is stuck, only the first
 * message waits.
 */
static void notify_manager(struct netlink_sessions *all, const char *text, int fd)
{
	all->store_hangs = notify_send(text, fd, all->store_hangs ? 0 : NOTIFY_TIMEOUT_MS) ==
			   -EAGAIN;
}

void store_put(struct netlink_sessions *all, const char *name, int fd)
{
	char text[96];

	/*
	 * FDPOLL=0 stops the service manager from dropping the socket on hangup; pathd must detect
	 * that.
	 */
	snprintf(text, sizeof(text), "FDSTORE=1\nFDNAME=%s\nFDPOLL=0", name);
	notify_manager(all, text, fd);
}

void store_remove(struct netlink_sessions *all, const char *name)
{
	char text[96];

	snprintf(text, sizeof(text), "FDSTOREREMOVE=1\nFDNAME=%s", name);
	notify_manager(all, text, -1);
}

void store_visit(void (*visit)(void *owner, const char *name, int fd), void *owner)
{
	char **names = NULL;
	const int count = sd_listen_fds_with_names(false, &names);

	for (int i = 0; i < count; i++) {
		visit(owner, names[i], SD_LISTEN_FDS_START + i);
		free(names[i]);
	}
	free(names);
}
