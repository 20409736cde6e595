/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "mtu-probe.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"
#include "host/interface.h"
#include "pathd/iscsi-pdu.h"
#include "util/memory.h"
#include "util/timer.h"

#define POLL_MS 5
#define TIMEOUT_MS 2000 /* for each step; TCP retransmits three times within it */
#define SEGMENT_MAX 16384u
#define LOGIN_DATA_BYTES 8192 /* the limit during a login. RFC 7143, 13.12. */

struct mtu_probe {
	int fd;
	sd_event_source *timer;
	uint64_t deadline_ms;
	uint32_t sent_bytes; /* 0 while connecting */
	mtu_probe_fn done;
	void *owner;
};

void mtu_probe_cancel(struct mtu_probe *probe)
{
	if (!probe)
		return;
	sd_event_source_disable_unref(probe->timer);
	if (probe->fd >= 0)
		close(probe->fd);
	free(probe);
}

static void finish(struct mtu_probe *probe, uint32_t lost_bytes)
{
	const mtu_probe_fn done = probe->done;
	void *owner = probe->owner;

	mtu_probe_cancel(probe);
	done(owner, lost_bytes);
}

/* The segment is a Login Request without keys, which the target rejects if it is complete. */
static bool send_segment(struct mtu_probe *probe, uint32_t mss)
{
	uint8_t segment[SEGMENT_MAX] = { 0x40 | ISCSI_OPCODE_LOGIN_REQUEST };

	put_be32(segment + 4, LOGIN_DATA_BYTES);
	probe->sent_bytes = MIN_OF(mss, SEGMENT_MAX);
	return send(probe->fd, segment, probe->sent_bytes, MSG_NOSIGNAL) > 0;
}

/* No event reports an acknowledgement, so poll. If the target closes, it has received the data. */
static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct mtu_probe *probe = owner;
	const uint64_t now_ms = loop_now_ms(sd_event_source_get_event(source));
	struct tcp_info info = { 0 };
	socklen_t length = sizeof(info);
	bool ended;

	getsockopt(probe->fd, IPPROTO_TCP, TCP_INFO, &info, &length);
	if (info.tcpi_state != TCP_ESTABLISHED) {
		ended = info.tcpi_state != TCP_SYN_SENT;
	} else if (probe->sent_bytes > 0) {
		ended = info.tcpi_unacked == 0;
	} else {
		ended = !send_segment(probe, info.tcpi_snd_mss);
		probe->deadline_ms = now_ms + TIMEOUT_MS;
	}
	if (ended || now_ms >= probe->deadline_ms)
		finish(probe, ended ? 0 : probe->sent_bytes);
	else
		timer_set(source, now_ms + POLL_MS);
	return 0;
}

static bool start_connect(int fd, const union resolve_address *peer, const char *from)
{
	/* A FIN would wait behind the lost segment, and LIO accepts no other login meanwhile. */
	const struct linger reset = { .l_onoff = 1 };
	const socklen_t length = peer->any.sa_family == AF_INET6 ? sizeof(peer->in6)
								 : sizeof(peer->in);
	struct fault ignored = { 0 };

	setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	return (!*from || interface_bind(fd, from, &ignored) == 0) &&
	       (connect(fd, &peer->any, length) == 0 || errno == EINPROGRESS);
}

struct mtu_probe *mtu_probe_start(struct sd_event *event, const union resolve_address *peer,
				  const char *from, mtu_probe_fn done, void *owner)
{
	struct mtu_probe *probe = memory_new(sizeof(*probe));

	*probe = (struct mtu_probe){
		.fd = socket(peer->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0),
		.deadline_ms = loop_now_ms(event) + TIMEOUT_MS,
		.done = done,
		.owner = owner,
	};
	if (probe->fd < 0 || !start_connect(probe->fd, peer, from)) {
		mtu_probe_cancel(probe);
		return NULL;
	}
	probe->timer = timer_new(event, on_timer, probe);
	timer_set(probe->timer, loop_now_ms(event));
	return probe;
}
