/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Login state shared by login.c (I/O and timeouts), login-steps.c (protocol decisions) and
 * login-status.c (failures and redirects).
 */
#pragma once

#include "pathd/iscsi-login.h"
#include "pathd/iscsi-pdu.h"
#include "pathd/iscsi-text.h"

#include "intake.h"
#include "negotiate.h"

/* Progress of the security stage. */
enum login_auth_step {
	LOGIN_AUTH_METHOD,    /* AuthMethod was offered */
	LOGIN_AUTH_ALGORITHM, /* CHAP_A was offered */
	LOGIN_AUTH_RESPONSE,  /* CHAP_N and CHAP_R were sent */
	LOGIN_AUTH_DONE,      /* authentication is complete */
};

struct login_progress {
	enum iscsi_stage stage;
	enum login_auth_step step;
	bool transit;              /* our last request has the T bit */
	bool target_authenticated; /* the target's CHAP_R was correct */
	bool offer_refused;        /* the target rejected all offered CHAP algorithms */
	bool responded;            /* a Login Response has set the command window */
	unsigned int requests;     /* requests sent or being sent */
	uint64_t response_deadline_ms;
	uint64_t login_deadline_ms;
	uint16_t status;              /* class << 8 | detail */
	enum iscsi_login_retry retry; /* valid in state FAILED */
};

struct iscsi_login {
	struct iscsi_login_config config;
	enum iscsi_login_state state;
	struct login_progress progress;
	struct iscsi_chap chap;
	struct negotiation negotiation;
	struct iscsi_negotiated negotiated;
	struct iscsi_login_redirect redirect;

	/* Input: the current PDU, and the text of a C-bit sequence. */
	struct intake intake;
	size_t text_length;
	char text[ISCSI_LOGIN_TEXT_MAX + 1]; /* NUL-terminated, even if the target's text is not */

	/* Output: the text of a C-bit sequence, and the PDU being sent. */
	struct iscsi_text_writer writer;
	size_t written; /* bytes of the writer's text already put into PDUs */
	size_t output_length;
	size_t output_sent;
	char response[ISCSI_LOGIN_TEXT_MAX];
	uint8_t output[ISCSI_BHS_BYTES + ISCSI_LOGIN_DATA_MAX];
};

static inline struct iscsi_text_reader login_text_reader(const struct iscsi_login *login)
{
	return (struct iscsi_text_reader){ .bytes = login->text, .length = login->text_length + 1 };
}

/** login_begin - write the first request's text. Returns 0 or -EMSGSIZE. */
int login_begin(struct iscsi_login *login, struct fault *fault);

/**
 * login_on_response - process a complete Login Response, whose text is at the end of ->text.
 *
 * Returns an iscsi_login_action or a negative errno. ISCSI_LOGIN_SEND means that the unsent part of
 * the writer's text must be sent.
 */
int login_on_response(struct iscsi_login *login, const struct iscsi_login_response *response,
		      struct fault *fault);

/** login_on_status - process a response with a nonzero status class: a redirect or a failure. */
int login_on_status(struct iscsi_login *login, const struct iscsi_login_response *response,
		    struct fault *fault);

/** Decide whether and when to retry after error @code, based on the status and the CHAP step. */
enum iscsi_login_retry login_classify_failure(const struct iscsi_login *login, int code);
