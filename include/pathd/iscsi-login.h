/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The iSCSI login phase, as a state machine without socket or clock. The caller does the I/O and
 * passes in the time. This module decides what to send and what happens next.
 *
 * Usage:
 * - Call iscsi_login_start().
 * - While the action is WAIT or SEND: send the bytes from iscsi_login_output() and report them with
 *   iscsi_login_sent(). Read at most iscsi_login_want() bytes and pass them to
 *   iscsi_login_receive(). Call iscsi_login_tick() at iscsi_login_deadline_ms().
 * - On FINISH, get the result from iscsi_login_negotiated(). No bytes beyond the last Login
 *   Response have been read from the socket.
 * - On REDIRECT, check iscsi_login_redirect() with iscsi_redirects_follow(), close the socket and
 *   connect to the new address.
 *
 * Source: RFC 7143, 6.2 (text), 6.3 (login phase), 11.12 and 11.13 (the two PDUs), 13 (keys).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/iscsi-chap.h"
#include "pathd/iscsi-deviation.h"
#include "pathd/iscsi-name.h"

struct fault;

#define ISCSI_LOGIN_REQUESTS_MAX 16 /* our limit: stops a target that loops */
#define ISCSI_LOGIN_DATA_MAX 8192   /* bytes of text per login PDU; RFC 7143, 13.12 */
#define ISCSI_LOGIN_TEXT_MAX 16384  /* our limit: bytes per C-bit sequence, each direction */
#define ISCSI_ALIAS_SIZE 256

/** The values to offer for HeaderDigest or DataDigest, in order of preference. */
enum iscsi_digest_offer {
	ISCSI_DIGEST_OFFER_NONE,        /* None */
	ISCSI_DIGEST_OFFER_NONE_CRC32C, /* None,CRC32C: only if the target requires it */
	ISCSI_DIGEST_OFFER_CRC32C_NONE, /* CRC32C,None: if the target supports it */
	ISCSI_DIGEST_OFFER_CRC32C,      /* CRC32C: required, otherwise the login fails */
};

/** The values that we offer in the operational stage. Initialize with iscsi_offer_default(). */
struct iscsi_offer {
	enum iscsi_digest_offer header_digest;
	enum iscsi_digest_offer data_digest;
	uint32_t max_recv_data_segment_length; /* bytes per PDU; 512 .. 2^24-1; default 262144 */
	uint32_t max_burst_length;             /* 512 .. 2^24-1; default 1048576 */
	uint32_t first_burst_length;           /* 512 .. max_burst_length; default 262144 */
	uint16_t max_outstanding_r2t;          /* 1 .. 65535, capped at 256; default 8 */
	uint16_t time2wait_s;                  /* 0 .. 3600; default 0; the larger value wins */
	uint16_t time2retain_s;                /* 0 .. 3600; default 0; the smaller value wins */
	bool initial_r2t;                      /* default false: allow unsolicited data */
	bool immediate_data;                   /* default true */
	bool rdma; /* the connection uses iSER (RFC 7145), which has no digests; default false */
};

/** Return an offer with the default values listed above. */
struct iscsi_offer iscsi_offer_default(void);

/** Parameters of a login. The strings and secrets must remain valid until the login ends. */
struct iscsi_login_config {
	const char *initiator_name;  /* canonical, see iscsi-name.h */
	const char *initiator_alias; /* NULL: not sent; at most 255 bytes */
	const char *target_name;     /* canonical; NULL: a discovery session */
	struct iscsi_isid isid;      /* reusing an ISID reinstates its session */
	uint16_t tsih;               /* 0: new session or reinstatement */
	uint16_t cid;
	uint32_t cmd_sn; /* CmdSN of the login; the session continues from it */
	struct iscsi_auth auth;
	/**
	 * Go through the security stage even without authentication. This costs one more round
	 * trip, but tgt 1.0.85 closes the old session with the same ISID only in that stage.
	 * Otherwise both sessions stay active, and tgt executes late writes of the old one. RFC
	 * 7143, 6.3.5 requires reinstatement in either case.
	 */
	bool security_stage;
	/**
	 * With security_stage and no CHAP secret: offer "None,CHAP", and fail with
	 * CAUSE_LOGIN_UNAUTHENTICATED if the target selects CHAP.
	 */
	bool detects_chap;
	struct iscsi_offer offer;
	uint32_t response_timeout_ms; /* for each response; 1 .. 600000 */
	uint32_t login_timeout_ms;    /* for the whole login; 1 .. 600000 */
	/**
	 * Optional. Shows each Login Request and Login Response before it is sent or validated.
	 * @text: the key=value pairs of the C-bit sequence up to this PDU, including CHAP values
	 */
	void (*observe)(void *owner, const uint8_t *bhs, const char *text, size_t length);
	void *owner;
};

/** The operational parameters in effect after the login. */
struct iscsi_parameters {
	bool header_digest;  /* CRC32C on headers, both directions */
	bool data_digest;    /* CRC32C on data, both directions */
	bool initial_r2t;    /* false: unsolicited Data-Out is allowed */
	bool immediate_data; /* true: the command PDU may carry data */
	bool data_pdu_in_order;
	bool data_sequence_in_order;
	bool rdma;                             /* RDMAExtensions */
	uint32_t max_recv_data_segment_length; /* bytes; our declared receive limit */
	uint32_t max_send_data_segment_length; /* bytes; the target's declared receive limit */
	uint32_t max_burst_length;             /* bytes; negotiated */
	uint32_t first_burst_length;           /* bytes; negotiated, <= max_burst_length */
	uint16_t max_outstanding_r2t;
	uint16_t max_connections;
	uint16_t time2wait_s;
	uint16_t time2retain_s;
	uint8_t error_recovery_level; /* always 0, the only level that we offer */
};

/** Initial sequence numbers of the full-feature phase. */
struct iscsi_sequence_numbers {
	uint32_t cmd_sn;      /* of the first command we send */
	uint32_t exp_stat_sn; /* StatSN of the target's next response */
	uint32_t exp_cmd_sn;  /* last one received */
	uint32_t max_cmd_sn;  /* last one received */
};

/** The result of a login. Together with the socket, it is all that is needed to run the session. */
struct iscsi_negotiated {
	struct iscsi_parameters parameters;
	struct iscsi_sequence_numbers numbers;
	struct iscsi_isid isid;
	uint16_t tsih;
	uint16_t cid;
	bool has_portal_group;  /* the target sent TargetPortalGroupTag */
	uint16_t portal_group;  /* valid if has_portal_group */
	uint8_t chap_algorithm; /* 0: no CHAP; otherwise store it for iscsi_chap_offer() */
	bool mutual;            /* the target was authenticated */
	uint32_t deviations;    /* mask of the enum iscsi_deviation values in the Login Responses */
	char target_alias[ISCSI_ALIAS_SIZE]; /* printable UTF-8; "" if none */
};

/** What the caller must do next. */
enum iscsi_login_action {
	ISCSI_LOGIN_WAIT,     /* wait for input, at most until the deadline */
	ISCSI_LOGIN_SEND,     /* send the bytes from iscsi_login_output() */
	ISCSI_LOGIN_FINISH,   /* full-feature phase reached */
	ISCSI_LOGIN_REDIRECT, /* the target has moved; close this connection */
};

/** Whether and when to retry a failed login. */
enum iscsi_login_retry {
	ISCSI_LOGIN_RETRY_SOON,  /* such as a timeout, a target error or an unknown session */
	ISCSI_LOGIN_RETRY_LATER, /* may recover in minutes: not found, removed, loop, … */
	ISCSI_LOGIN_RETRY_AUTH,  /* CHAP_A rejected: use the next iscsi_chap_offer() */
	/* Wrong credentials, access denied or a protocol mismatch: an administrator must act. */
	ISCSI_LOGIN_RETRY_NEVER,
};

enum iscsi_login_state {
	ISCSI_LOGIN_STATE_IDLE = 0,
	ISCSI_LOGIN_STATE_SENDING,   /* output pending; nothing is read until it is sent */
	ISCSI_LOGIN_STATE_RECEIVING, /* waiting for (the rest of) a Login Response */
	ISCSI_LOGIN_STATE_DONE,
	ISCSI_LOGIN_STATE_REDIRECTED,
	ISCSI_LOGIN_STATE_FAILED,
};

/** Opaque state of one login. It takes about 50 KiB, so free it as soon as the login ends. */
struct iscsi_login;

/**
 * iscsi_login_new - allocate a login without starting it. Returns NULL if out of memory.
 *
 * iscsi_login_free() wipes and frees it, and accepts NULL. iscsi_login_freep() is for cleanup().
 */
struct iscsi_login *iscsi_login_new(void);
void iscsi_login_free(struct iscsi_login *login);
void iscsi_login_freep(struct iscsi_login **login);

/**
 * iscsi_login_start - validate the configuration and prepare the first request.
 * @config: copied; the memory that it points to must remain valid until the login ends
 *
 * It may be called again on the same object for another attempt. No login function blocks.
 *
 * Returns ISCSI_LOGIN_SEND, or -EINVAL with the reason in @fault.
 */
int iscsi_login_start(struct iscsi_login *login, const struct iscsi_login_config *config,
		      uint64_t now_ms, struct fault *fault);

/**
 * Get the bytes to send; *length is 0 if there are none. They remain valid until the next call that
 * changes @login.
 */
void iscsi_login_output(const struct iscsi_login *login, const uint8_t **bytes, size_t *length);

/** Report that @length bytes of the output were written to the socket. */
void iscsi_login_sent(struct iscsi_login *login, size_t length);

/**
 * Return the maximum number of bytes to read next: the rest of the header, then the rest of the
 * data. A caller that keeps to this never reads beyond the PDU. Returns 0 while output is pending
 * and after the login has ended.
 */
size_t iscsi_login_want(const struct iscsi_login *login);

/**
 * iscsi_login_receive - process received bytes.
 * @length: 1 .. iscsi_login_want()
 *
 * Returns an iscsi_login_action, or the negative errno recorded in @fault:
 *   -EACCES        authentication failed or is not as configured (0201, 0202, CHAP rules)
 *   -ENOENT        the target does not exist at this portal (0203)
 *   -ESTALE        unknown session (0208, 020a); log in again with tsih 0
 *   -ECONNREFUSED  any other status of class 2
 *   -EREMOTEIO     target error (class 3)
 *   -EPROTO        the response violates RFC 7143
 *   -ELOOP         ISCSI_LOGIN_REQUESTS_MAX was reached
 *   -ETIMEDOUT     a timeout expired
 * Returns ISCSI_LOGIN_WAIT once the login has ended.
 */
int iscsi_login_receive(struct iscsi_login *login, const uint8_t *bytes, size_t length,
			uint64_t now_ms, struct fault *fault);

/** iscsi_login_tick - check the timeouts. Returns ISCSI_LOGIN_WAIT or -ETIMEDOUT. */
int iscsi_login_tick(struct iscsi_login *login, uint64_t now_ms, struct fault *fault);

/** Return the monotonic time of the next required tick, or UINT64_MAX after the login. */
uint64_t iscsi_login_deadline_ms(const struct iscsi_login *login);

/** Return the current state, for logging. Use the returned actions to drive the login. */
enum iscsi_login_state iscsi_login_state(const struct iscsi_login *login);

/** Return the result. It is valid from ISCSI_LOGIN_FINISH until @login is freed. */
const struct iscsi_negotiated *iscsi_login_negotiated(const struct iscsi_login *login);

/** Return a description of @status, such as "authentication failed", or "unknown status". */
const char *iscsi_login_status_text(uint16_t status);

/** Return whether and when to retry after a failure that this module detected. */
enum iscsi_login_retry iscsi_login_retry(const struct iscsi_login *login);

/** Return true if CHAP_A was offered, and the target has selected none of its algorithms. */
bool iscsi_login_awaits_algorithm(const struct iscsi_login *login);

/** The target's new address, from a Login Response that redirects. */
struct iscsi_login_redirect {
	struct iscsi_address address;
	bool permanent;     /* true (0102): update the record; false (0101): this login only */
	bool authenticated; /* the target had started CHAP before it redirected */
};

/** Return the redirect. It is valid from ISCSI_LOGIN_REDIRECT until @login is freed. */
const struct iscsi_login_redirect *iscsi_login_redirect(const struct iscsi_login *login);

#define ISCSI_REDIRECTS_MAX 8 /* our limit: redirects per login attempt */

/** The redirects followed in one attempt to reach a target. Owned by the caller. */
struct iscsi_redirects {
	unsigned int count;        /* addresses tried, including the first */
	unsigned int auth_methods; /* pass as config.auth.methods; can only become stricter */
	struct iscsi_address visited[ISCSI_REDIRECTS_MAX + 1];
};

/**
 * iscsi_redirects_start - start tracking an attempt that begins at address @first.
 * @auth_methods: mask of the iscsi_auth_method values that the administrator allows
 */
void iscsi_redirects_start(struct iscsi_redirects *redirects, const struct iscsi_address *first,
			   unsigned int auth_methods);

/**
 * iscsi_redirects_follow - check whether a redirect may be followed, and record it.
 *
 * If the redirecting login used CHAP, then CHAP is required for the rest of the attempt.
 *
 * Returns 0, or -ELOOP with the reason in @fault if the address was already tried or there are more
 * than ISCSI_REDIRECTS_MAX redirects.
 */
int iscsi_redirects_follow(struct iscsi_redirects *redirects,
			   const struct iscsi_login_redirect *redirect, struct fault *fault);
