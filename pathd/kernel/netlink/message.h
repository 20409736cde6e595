/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Encode batches of NETLINK_ISCSI commands, and decode replies and events. These functions do no
 * I/O.
 * A message consists of a struct nlmsghdr (16 bytes), a struct iscsi_uevent (56 bytes) and a
 * payload, all in host byte order. Replies have no sequence number, so they are matched by their
 * order.
 * Source: Linux include/scsi/iscsi_if.h (struct iscsi_uevent, enum iscsi_uevent_e, iscsi_param).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct fault;

/* Our limit: about twice the largest batch, which is an 8 KiB Login PDU. */
#define NETLINK_BATCH_BYTES 16384
#define NETLINK_BATCH_MESSAGES 64 /* our own limit; the kernel buffers about 270 replies */
#define NETLINK_MESSAGE_MAX 16384 /* our own limit per event; a PDU has 8 KiB of data */
#define NETLINK_PDU_DATA_MAX 8192 /* bytes; the limit of iscsi_alloc_mgmt_task() */

/** Command codes. The reply to a command, and its nlmsg_type, use the same code. */
enum netlink_command {
	NETLINK_CREATE_SESSION = 11,
	NETLINK_CREATE_CONNECTION = 13,
	NETLINK_DESTROY_CONNECTION = 14,
	NETLINK_BIND = 15,
	NETLINK_SET_PARAMETER = 16,
	NETLINK_START = 17,
	NETLINK_STOP = 18,
	NETLINK_SEND_PDU = 19,
	NETLINK_ENDPOINT_CONNECT = 22,
	NETLINK_ENDPOINT_POLL = 23,
	NETLINK_ENDPOINT_DISCONNECT = 24,
	NETLINK_SET_HOST_PARAMETER = 26,
	NETLINK_UNBIND_SESSION = 27,
	NETLINK_CREATE_BOUND_SESSION = 28,
	NETLINK_DESTROY_SESSION = 43, /* asynchronous, on a kernel workqueue; event 104 follows */
};

/** Values of the kernel's enum iscsi_param. Parameter values are passed as ASCII text. */
enum netlink_parameter {
	NETLINK_MAX_RECV_LENGTH = 0,
	NETLINK_MAX_SEND_LENGTH = 1,
	NETLINK_HEADER_DIGEST = 2,
	NETLINK_DATA_DIGEST = 3,
	NETLINK_INITIAL_R2T = 4,
	NETLINK_MAX_R2T = 5, /* must be a power of two */
	NETLINK_IMMEDIATE_DATA = 6,
	NETLINK_FIRST_BURST = 7,
	NETLINK_MAX_BURST = 8,
	NETLINK_PDU_IN_ORDER = 9,
	NETLINK_SEQUENCE_IN_ORDER = 10,
	NETLINK_RECOVERY_LEVEL = 11,
	NETLINK_EXP_STAT_SN = 14,
	NETLINK_TARGET_NAME = 15,
	NETLINK_PORTAL_GROUP = 16,
	NETLINK_PERSISTENT_ADDRESS = 17,
	NETLINK_PERSISTENT_PORT = 18,
	NETLINK_RECOVERY_TIMEOUT = 19, /* seconds */
	NETLINK_USER = 22,
	NETLINK_TARGET_USER = 23,
	NETLINK_FAST_ABORT = 26,
	NETLINK_ABORT_TIMEOUT = 27,
	NETLINK_LUN_RESET_TIMEOUT = 28,
	NETLINK_PING_TIMEOUT = 30,
	NETLINK_RECEIVE_TIMEOUT = 31,
	NETLINK_INTERFACE_NAME = 32, /* the name of an iface record of open-iscsi */
	NETLINK_INITIATOR_NAME = 34,
	NETLINK_TARGET_RESET_TIMEOUT = 35,
	NETLINK_DISCOVERY_SESSION = 43,
};

/** Values of the kernel's enum iscsi_host_param. With iscsi_tcp, each session has its own host. */
enum netlink_host_parameter {
	NETLINK_HOST_INITIATOR_NAME = 1, /* holds our session mark (parameters.h) */
	NETLINK_HOST_NETDEV = 2,
};

enum netlink_stop {
	NETLINK_STOP_TERMINATE = 1, /* permanent */
	NETLINK_STOP_RECOVER = 3,   /* the session waits for a new connection */
};

/** The kernel passes each command to the driver that the command names, and does not check that. */
enum netlink_transport {
	NETLINK_TCP,
	NETLINK_ISER,
};

/** Commands for one sendmsg() call. Set ->length and ->count to zero to start an empty batch. */
struct netlink_batch {
	enum netlink_transport transport;
	size_t length; /* bytes used */
	size_t count;  /* number of messages */
	enum netlink_command commands[NETLINK_BATCH_MESSAGES];
	uint8_t bytes[NETLINK_BATCH_BYTES];
};

/* Each of these functions appends one message. The caller must ensure that it fits (asserted). */
void netlink_create_session(struct netlink_batch *batch, uint32_t initial_cmd_sn,
			    uint16_t commands_max, uint16_t queue_depth);
void netlink_create_connection(struct netlink_batch *batch, uint32_t sid);
/** @handle: the descriptor of a socket, or the number of an endpoint */
void netlink_bind(struct netlink_batch *batch, uint32_t sid, int64_t handle);
/** Start to connect an endpoint to the struct sockaddr @peer, without waiting. */
void netlink_endpoint_connect(struct netlink_batch *batch, const void *peer, size_t length);
void netlink_endpoint_poll(struct netlink_batch *batch, int64_t endpoint);
void netlink_endpoint_disconnect(struct netlink_batch *batch, int64_t endpoint);
void netlink_create_bound_session(struct netlink_batch *batch, int64_t endpoint,
				  uint16_t commands_max, uint16_t queue_depth);
/** Set a parameter. @value must be printable and shorter than 1024 bytes. */
void netlink_set_text(struct netlink_batch *batch, uint32_t sid, enum netlink_parameter parameter,
		      const char *value);
void netlink_set_number(struct netlink_batch *batch, uint32_t sid, enum netlink_parameter parameter,
			uint32_t value);
void netlink_set_host_text(struct netlink_batch *batch, uint32_t host,
			   enum netlink_host_parameter parameter, const char *value);
void netlink_start(struct netlink_batch *batch, uint32_t sid);
void netlink_stop(struct netlink_batch *batch, uint32_t sid, enum netlink_stop how);
/** Send a PDU. @pdu is the BHS and the padded data, 48 .. 48 + NETLINK_PDU_DATA_MAX bytes. */
void netlink_send_pdu(struct netlink_batch *batch, uint32_t sid, const uint8_t *pdu, size_t length);
void netlink_unbind_session(struct netlink_batch *batch, uint32_t sid);
void netlink_destroy_connection(struct netlink_batch *batch, uint32_t sid);
void netlink_destroy_session(struct netlink_batch *batch, uint32_t sid);

/** Write the transport handle into all messages. It is not known yet when they are built. */
void netlink_batch_set_transport(struct netlink_batch *batch, uint64_t transport);

/**
 * Write the session ID or the host number into all messages, for a batch that was built before the
 * session existed. The batch must not contain CREATE_SESSION.
 */
void netlink_batch_set_sid(struct netlink_batch *batch, uint32_t sid, uint32_t host);

/** Describe one @message of a batch in @text, without the data of a PDU, which can be secret. */
void netlink_command_format(const uint8_t *message, char *text, size_t size);

/** The reply to one command. */
struct netlink_reply {
	int result; /* 0, or the kernel's negative errno; for ENDPOINT_POLL also -EINPROGRESS */
	uint32_t sid, host; /* valid after CREATE_SESSION and CREATE_BOUND_SESSION */
	int64_t endpoint;   /* valid after ENDPOINT_CONNECT */
};

/** netlink_reply_decode - decode a message from the command socket. Returns 0 or -EBADMSG. */
int netlink_reply_decode(const uint8_t *bytes, size_t length, enum netlink_command command,
			 struct netlink_reply *out, struct fault *fault);

enum netlink_event_kind {
	NETLINK_EVENT_OTHER, /* an event that pathd ignores */
	NETLINK_EVENT_PDU,
	NETLINK_EVENT_ERROR,   /* a connection failed */
	NETLINK_EVENT_CREATED, /* any program created a session */
	NETLINK_EVENT_UNBOUND, /* the session's SCSI target was removed */
	NETLINK_EVENT_DESTROYED,
};

struct netlink_event {
	enum netlink_event_kind kind;
	uint32_t sid;
	uint32_t error;     /* ERROR: see errors.h */
	const uint8_t *pdu; /* PDU: BHS and unpadded data; points into the message */
	size_t pdu_length;  /* 48 plus the DataSegmentLength */
};

/** netlink_event_decode - decode a message from multicast group 1. Returns 0 or -EBADMSG. */
int netlink_event_decode(const uint8_t *bytes, size_t length, struct netlink_event *out,
			 struct fault *fault);

/**
 * Return the offset of the next message in @bytes, which is at least 16. Returns @length if this is
 * the last message or its header is invalid.
 */
size_t netlink_message_step(const uint8_t *bytes, size_t length);
