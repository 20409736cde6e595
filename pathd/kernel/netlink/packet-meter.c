/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "packet-meter.h"

#include <string.h>

#include "base/array.h"

/*
 * Our limits. The queue of a fast link overflows only under load or in the burst of a large
 * transfer, and that of a slow link adds delay.
 */
#define LIGHT_LOAD_BYTES (128 * 1024) /* in one sample */
#define SMALL_TRANSFER_BYTES UINT64_C(16384)
#define IN_FLIGHT_MAX 16
#define QUEUE_DELAY_US 5000
#define CONGESTION_MS 1000 /* retransmissions follow the load that has caused them */

void packet_meter_start(struct packet_meter *meter, const struct tcp_status *tcp)
{
	meter->last = tcp->packets;
	meter->received_bytes = tcp->received_bytes;
	meter->acknowledged_bytes = tcp->send.acknowledged_bytes;
}

/* Each transfer has about one packet in the other direction: its command or its response. */
static bool has_large_transfers(uint64_t bytes, uint32_t opposite_packets)
{
	return bytes > SMALL_TRANSFER_BYTES * MAX_OF(opposite_packets, 1U);
}

static bool may_be_congested(const struct packet_meter *meter, const struct tcp_status *tcp)
{
	const uint64_t bytes_in = tcp->received_bytes - meter->received_bytes;
	const uint64_t bytes_out = tcp->send.acknowledged_bytes - meter->acknowledged_bytes;
	const struct tcp_packets *now = &tcp->packets;

	return bytes_in + bytes_out > LIGHT_LOAD_BYTES ||
	       has_large_transfers(bytes_in, now->sent - meter->last.sent) ||
	       has_large_transfers(bytes_out, now->received - meter->last.received) ||
	       now->backlog || now->in_flight > IN_FLIGHT_MAX || now->delay_us > QUEUE_DELAY_US;
}

/*
 * A retransmission that the target reports as a duplicate was no loss. Losses towards this host show
 * only as packets that arrive out of order, of which one loss can cause many.
 */
static int32_t count_lost(const struct tcp_packets *before, const struct tcp_packets *now)
{
	return (int32_t)(now->retransmitted - before->retransmitted) -
	       (int32_t)(now->duplicates - before->duplicates) +
	       (now->out_of_order != before->out_of_order);
}

bool packet_meter_add(struct packet_meter *meter, const struct tcp_status *tcp, uint64_t now_ms)
{
	const uint64_t period = now_ms / PLANE_LOSS_PERIOD_MS;
	const size_t slot = period % PLANE_LOSS_PERIODS;
	bool is_first = false;

	for (uint64_t i = 0; i < PLANE_LOSS_PERIODS && meter->period + i < period; i++)
		memset(&meter->periods[(period - i) % PLANE_LOSS_PERIODS], 0,
		       sizeof(meter->periods[0]));
	meter->period = period;
	if (may_be_congested(meter, tcp))
		meter->congested_until_ms = now_ms + CONGESTION_MS;
	if (now_ms >= meter->congested_until_ms) {
		const int32_t lost = count_lost(&meter->last, &tcp->packets);

		is_first = lost > 0 && meter->periods[slot].lost <= 0;
		meter->periods[slot].packets += tcp->packets.sent - meter->last.sent +
						tcp->packets.received - meter->last.received;
		meter->periods[slot].lost += lost;
	}
	packet_meter_start(meter, tcp);
	return is_first;
}

struct plane_packet_loss packet_meter_read(const struct packet_meter *meter, uint64_t now_ms)
{
	const uint64_t period = now_ms / PLANE_LOSS_PERIOD_MS;
	struct plane_packet_loss sum = { 0 };

	for (uint64_t age = 0; age < PLANE_LOSS_PERIODS && age <= meter->period; age++) {
		const size_t slot = (meter->period - age) % PLANE_LOSS_PERIODS;

		if (meter->period - age + PLANE_LOSS_PERIODS <= period)
			break;
		sum.packets += meter->periods[slot].packets;
		sum.lost += (uint32_t)MAX_OF(meter->periods[slot].lost, 0);
		sum.periods |= (uint32_t)(meter->periods[slot].lost > 0) << slot;
	}
	return sum;
}
