/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A model of the TCP connections between the daemon and the target, with the network faults of a
 * scenario. The daemon gets one end of a socket pair from connect(). What it sends goes
 * directly to this model, which also supplies TCP_INFO.
 * The network has no latency, and it retransmits as soon as a fault ends.
 *
 * Like a packet capture on the host, the model also records which writes have had no response.
 */
#pragma once

#include "scenario.h"

#define TCP_WRITES_MAX 256 /* more than the commands of one session */

struct pdu {
	struct list node;
	uint64_t sequence; /* to the target: position among all such PDUs */
	size_t bytes;
	size_t written; /* to the daemon: bytes that are already in its socket */
	uint8_t data[];
};

struct tcp_write {
	uint32_t itt;
	uint32_t lun;
	uint32_t abort_itt; /* of its ABORT TASK, or ISCSI_TAG_NONE */
};

struct connection {
	struct list node;
	uint32_t portal;
	int daemon_fd;            /* -1: the daemon has closed it */
	int fd;                   /* the other end; -1: not yet connected, or closed */
	struct target_link *link; /* NULL: not yet connected, or the target has closed it */
	uint64_t syn_ms;          /* when the SYN is next retransmitted; 0: it is not pending */
	int error;                /* SO_ERROR */
	uint64_t opened_ms;
	uint64_t closed_ms; /* by the daemon */
	uint64_t isid;
	bool logged_in; /* the daemon has received the final Login Response */

	struct list unacked;  /* PDUs to the target */
	struct list unread;   /* acknowledged, but the target has not read them */
	struct list outgoing; /* PDUs to the daemon */
	uint8_t *partial;     /* the start of a PDU to the target */
	size_t partial_bytes;

	uint64_t acked_bytes, received_bytes;
	uint64_t sent_ms, acked_ms, received_ms; /* last of each, from the daemon's view */
	uint64_t busy_ms, busy_since_ms;         /* time with unacknowledged data */

	uint32_t write_count;
	struct tcp_write writes[TCP_WRITES_MAX];

	/* Only array.c uses these: */
	uint64_t login_ms;                /* when the target first saw a Login Request */
	uint16_t attentions[TARGET_LUNS]; /* additional sense code of a pending unit attention */
};

/** What the observer on the host learns. */
struct tcp_observer {
	/** The daemon has closed @connection, which still lists its unacknowledged writes. */
	void (*closed)(void *owner, const struct connection *connection);
	void *owner;
};

void tcp_open(const struct scenario *scenario, struct target *target,
	      const struct tcp_observer *observer);
/** tcp_close - free all connections. Call it after target_close(). */
void tcp_close(void);

/** tcp_connections - return the open connections. Closed ones stay allocated until tcp_close(). */
struct list *tcp_connections(void);

/** tcp_run - move all PDUs that the network lets through. Returns true if anything changed. */
bool tcp_run(void);

/**
 * tcp_take_local_sends - return whether data was sent on any other socket since the last call. If
 * not, the clients can save their recv() calls.
 */
bool tcp_take_local_sends(void);

/** tcp_next_ms - return when a SYN is next retransmitted, or UINT64_MAX. */
uint64_t tcp_next_ms(void);
