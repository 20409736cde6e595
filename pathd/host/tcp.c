/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "tcp.h"

#include <netinet/in.h>
#include <linux/tcp.h>
#include <sys/socket.h>

/* The kernel's headers do not export the TCP states. This one is from include/net/tcp_states.h. */
#define TCP_STATE_ESTABLISHED 1

/*
 * Linux limits the rate at which it acknowledges window probes (tcp_invalid_ratelimit), so one
 * probe without a response is normal. A receiver that ran out of memory has also discarded data,
 * and then the retransmissions serve as probes.
 */
static bool is_window_closed(const struct tcp_info *info)
{
	if (info->tcpi_snd_wnd > 0)
		return false;
	if (info->tcpi_unacked > 0)
		return info->tcpi_last_ack_recv <= info->tcpi_last_data_sent;
	return info->tcpi_probes < 2;
}

bool tcp_status_read(int fd, struct tcp_status *out)
{
	struct tcp_info info = { 0 };
	socklen_t length = sizeof(info);

	*out = (struct tcp_status){ 0 };
	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length) < 0)
		return false;
	*out = (struct tcp_status){
		.send = {
			.acknowledged_bytes = info.tcpi_bytes_acked,
			.busy_us = info.tcpi_busy_time,
			.ack_ms_ago = info.tcpi_last_ack_recv,
			.sending = info.tcpi_unacked > 0 || info.tcpi_notsent_bytes > 0,
			.window_closed = is_window_closed(&info),
		},
		.received_bytes = info.tcpi_bytes_received,
		.received_ms_ago = info.tcpi_last_data_recv,
		.sent_ms_ago = info.tcpi_last_data_sent,
		.established = info.tcpi_state == TCP_STATE_ESTABLISHED,
	};
	return true;
}
