/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "neighbour.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "util/pool.h"
#include "route.h"

/* Owned by the pool job. The caller needs no result. */
struct neighbour {
	struct pool_job job;
	union resolve_address address;
	int interface;
};

static struct route_message neighbour_request(unsigned short type, unsigned short flags,
					      const struct route *route)
{
	struct route_message message = {
		.header = {
			.nlmsg_len = NLMSG_LENGTH(sizeof(struct ndmsg)),
			.nlmsg_type = type,
			.nlmsg_flags = NLM_F_REQUEST | flags,
		},
		.body.neighbour = {
			.ndm_family = route->hop.family,
			.ndm_ifindex = route->interface,
		},
	};

	route_add_host(&message, NDA_DST, &route->hop);
	return message;
}

static void run(struct pool_job *job)
{
	const struct neighbour *neighbour = container_of(job, struct neighbour, job);
	const struct route_host to = route_host_of(&neighbour->address);
	cleanup(closep) int fd = route_open();
	struct route_message message;
	struct route route;

	if (fd < 0 || !route_find(fd, &to, neighbour->interface, &route))
		return;
	message = neighbour_request(RTM_GETNEIGH, 0, &route);
	if (route_transact(fd, &message) < 0 || message.header.nlmsg_type != RTM_NEWNEIGH ||
	    message.body.neighbour.ndm_state != NUD_INCOMPLETE)
		return;
	message = neighbour_request(RTM_DELNEIGH, NLM_F_ACK, &route);
	(void)route_transact(fd, &message); /* on failure, the kernel retries within a second */
}

static void on_done(struct pool_job *job)
{
	free(container_of(job, struct neighbour, job));
}

void neighbour_reset_incomplete(struct pool *pool, const union resolve_address *address,
				int interface)
{
	struct neighbour *neighbour = calloc(1, sizeof(*neighbour));

	if (!neighbour)
		return;
	neighbour->address = *address;
	neighbour->interface = interface;
	neighbour->job.run = run;
	neighbour->job.done = on_done;
	neighbour->job.queue = POOL_QUEUE_ANY;
	pool_submit(pool, &neighbour->job);
}
