/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "lossy-networks.h"

#include <stdlib.h>
#include <string.h>

/* Our limits. An outage that a connection survives touches at most two periods. */
#define LOST_MIN 10
#define PERIODS_MIN 5
#define PER_MILLE_MIN 5
#define FACTOR 10

static int compare(const void *first, const void *second)
{
	const struct network_use *a = *(struct network_use *const *)first;
	const struct network_use *b = *(struct network_use *const *)second;

	return strcmp(a->interface, b->interface) ?: strcmp(a->portal, b->portal);
}

static void add(struct plane_packet_loss *sum, const struct plane_packet_loss *loss)
{
	sum->packets += loss->packets;
	sum->lost += loss->lost;
	sum->periods |= loss->periods;
}

static bool loses_steadily(const struct plane_packet_loss *loss)
{
	return loss->lost >= LOST_MIN && __builtin_popcount(loss->periods) >= PERIODS_MIN &&
	       loss->lost * 1000 >= loss->packets * PER_MILLE_MIN;
}

/* The added loss keeps a network with few packets from looking perfect. */
static bool is_far_worse(const struct plane_packet_loss *loss,
			 const struct plane_packet_loss *others)
{
	return others->packets > 0 &&
	       loss->lost * others->packets >= FACTOR * (others->lost + 1) * loss->packets;
}

struct plane_packet_loss find_lossy_networks(struct network_use **sessions, size_t count)
{
	struct plane_packet_loss others = { 0 };

	qsort(sessions, count, sizeof(*sessions), compare);
	for (size_t first = 0, end = 0; first < count; first = end) {
		struct plane_packet_loss sum = { 0 };

		for (; end < count && compare(&sessions[first], &sessions[end]) == 0; end++)
			add(&sum, &sessions[end]->loss);
		for (size_t i = first; i < end; i++)
			sessions[i]->loss = sum;
		if (!loses_steadily(&sum))
			add(&others, &sum);
	}
	for (size_t i = 0; i < count; i++)
		sessions[i]->is_lossy = loses_steadily(&sessions[i]->loss) &&
					is_far_worse(&sessions[i]->loss, &others);
	return others;
}
