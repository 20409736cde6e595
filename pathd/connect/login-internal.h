/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Shared by login-driver.c (addresses, redirects, timeouts) and login-pdus.c (PDU transfer). */
#pragma once

#include <systemd/sd-event.h>

#include "connect/ipsec/ipsec.h"
#include "login-driver.h"
#include "host/known-hosts.h"

enum login_phase {
	LOGIN_PHASE_RESOLVING,
	LOGIN_PHASE_KEYING, /* waiting for IPsec keys */
	LOGIN_PHASE_CONNECTING,
	LOGIN_PHASE_LOGGING_IN,
	LOGIN_PHASE_ENDED, /* the result is known, and the callback is pending */
};

/** The connection state of a login. */
struct login_link {
	int fd;
	sd_event_source *io;
	struct resolve *resolve;
	union resolve_address addresses[RESOLVE_ADDRESSES_MAX];
	size_t address_count;
	size_t address_next;
	uint64_t step_deadline_ms; /* for the current lookup or connect; valid until connected */
	struct ipsec_wait keys;
	uint64_t ipsec_pinned_ms; /* when the socket was pinned to IPsec; 0: not pinned */
	bool has_host_name;       /* the current hop has a host name, not a numeric address */
	bool via_plane; /* the data plane transfers the PDUs; login_close() must be called */
};

struct login_driver {
	struct sd_event *event;
	struct pool *pool;
	struct login_plan plan;
	login_done_fn done;
	void *owner;
	enum login_phase phase;
	struct login_link link;
	sd_event_source *timer;
	uint64_t began_ms;
	uint64_t deadline_ms; /* for reaching the portal; once connected, for the whole login */
	struct iscsi_login *login;
	struct iscsi_redirects redirects;
	struct iscsi_address address; /* of the current hop */
	bool moved;                   /* the first redirect was permanent */
	bool had_temporary_redirect;  /* a temporary redirect occurred, so ->moved_to is final */
	struct iscsi_address moved_to;
	struct fault fault;      /* valid when code < 0 */
	struct fault list_fault; /* when code < 0: the failure that caused the retry with MD5 */
	enum iscsi_login_retry retry;
	/* an address of this or an earlier hop needs IPsec, so all later ones do */
	bool ipsec_only;
	bool tcp_connected; /* a TCP connection was established at some hop */
	bool detects_chap;  /* see login_on_closed() */
	bool slow;          /* a timer expired after the connection was established */
};

/* login-driver.c */
/**
 * Fails the login with @driver->fault. The callback runs in the next event loop iteration. If a list
 * of CHAP algorithms may be the cause, the login is first repeated with MD5 alone.
 */
void login_end(struct login_driver *driver, enum iscsi_login_retry retry);
void login_fail(struct login_driver *driver, int error, const char *what);
/**
 * Handles the loss of the connection. LIO closes it without a Login Response if it requires CHAP
 * and the initiator offers only None. To distinguish that from a network failure, a login with
 * ->plan.may_detect_chap is repeated once with both methods. Other targets close that connection
 * too, which is reported as a probable authentication failure.
 */
void login_on_closed(struct login_driver *driver, int error);
/** Reports that full-feature phase was reached: calls the callback and frees the driver. */
void login_finish(struct login_driver *driver);
/** Follows the redirect in the last Login Response. */
void login_follow_redirect(struct login_driver *driver);
void login_arm_timer(struct login_driver *driver);

/* login-iser.c */
/** Returns 0, or a negative errno in @fault if @plan needs something that iSER lacks. */
int login_iser_check(const struct login_plan *plan, struct fault *fault);
/** Starts to connect, and sets ->link.fd. Returns 0, or a negative errno in ->fault. */
int login_iser_connect(struct login_driver *driver, const union resolve_address *address);
/** Returns 0 or the positive errno of that connect, once the socket is readable. */
int login_iser_result(const struct login_driver *driver);

/* login-log.c */
/** Logs a debug line about this login. */
void login_log(const struct login_driver *driver, const char *what, const char *detail);
/** Implements iscsi_login_config.observe. @owner is the driver. */
void login_log_pdu(void *owner, const uint8_t *bhs, const char *text, size_t length);

/* login-pdus.c */
/**
 * Starts sending the first Login Request. This and login_pdus_transfer() may finish and free the
 * driver.
 */
void login_pdus_start(struct login_driver *driver);
/** Sends and receives what the socket allows. Call it when the socket is ready. */
void login_pdus_transfer(struct login_driver *driver);
/** Stops the PDU transfer on the current connection. */
void login_pdus_stop(struct login_driver *driver);
