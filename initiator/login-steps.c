/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The login stages: builds the text of the requests and interprets the responses. RFC 7143, 6.3. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fault.h"
#include "base/utf8.h"
#include "pathd/cause.h"

#include "login-internal.h"

#define BIT(id) (UINT64_C(1) << (id))

/* Our limits per text sequence, because the check for duplicates is quadratic. */
#define UNKNOWN_KEYS_MAX 128
#define REPEATED_KEYS_MAX 128

/* The keys of one text sequence from the target, other than the operational ones. */
struct received_keys {
	uint64_t seen; /* mask of 1 << iscsi_key_id */
	size_t unknown;
	size_t repeated;
	const char *auth_method;
	const char *chap_a, *chap_i, *chap_c, *chap_n, *chap_r;
};

static int write_names(struct iscsi_login *login, struct fault *fault)
{
	const struct iscsi_login_config *config = &login->config;
	struct iscsi_text_writer *writer = &login->writer;
	int result = iscsi_text_write(writer, fault, "InitiatorName", "%s", config->initiator_name);

	if (result == 0 && config->initiator_alias)
		result = iscsi_text_write(writer, fault, "InitiatorAlias", "%s",
					  config->initiator_alias);
	if (result == 0)
		result = iscsi_text_write(writer, fault, "SessionType", "%s",
					  config->target_name ? "Normal" : "Discovery");
	if (result == 0 && config->target_name)
		result = iscsi_text_write(writer, fault, "TargetName", "%s", config->target_name);
	return result;
}

int login_begin(struct iscsi_login *login, struct fault *fault)
{
	const unsigned int methods = login->config.auth.methods;
	int result = write_names(login, fault);

	if (result < 0)
		return result;
	if (methods & ISCSI_AUTH_CHAP) {
		login->progress.stage = ISCSI_STAGE_SECURITY;
		return iscsi_text_write(&login->writer, fault, "AuthMethod", "%s",
					methods & ISCSI_AUTH_NONE ? "CHAP,None" : "CHAP");
	}
	if (login->config.security_stage) {
		login->progress.stage = ISCSI_STAGE_SECURITY;
		login->progress.transit = true;
		return iscsi_text_write(&login->writer, fault, "AuthMethod", "%s",
					login->config.detects_chap ? "None,CHAP" : "None");
	}
	/* Without authentication, skip the security stage, which saves a round trip. */
	login->progress.stage = ISCSI_STAGE_OPERATIONAL;
	login->progress.transit = true;
	return negotiation_write_offer(&login->negotiation, &login->writer, fault);
}

/* ---- parsing a text sequence ---- */

/* Find the first pair of the sequence that has the key of @pair. Returns false if that is @pair. */
static bool find_earlier(const struct iscsi_login *login, const struct iscsi_text_pair *pair,
			 struct iscsi_text_pair *earlier)
{
	struct iscsi_text_reader reader = login_text_reader(login);

	while (iscsi_text_next(&reader, earlier, NULL) > 0 && earlier->key != pair->key)
		if (earlier->key_length == pair->key_length &&
		    memcmp(earlier->key, pair->key, pair->key_length) == 0)
			return true;
	return false;
}

/*
 * A key may appear only once per sequence, unless it has ISCSI_KEY_REPEATS. Returns 0 for a new
 * key, 1 for a repetition that can be skipped, or -EPROTO. A parameter with another value is
 * treated as new, but an authentication key must be unambiguous.
 */
static int check_duplicate(struct iscsi_login *login, struct received_keys *received_keys,
			   const struct iscsi_text_pair *pair, struct fault *fault)
{
	const struct iscsi_key *key = pair->known;
	struct iscsi_text_pair earlier;
	bool differs;

	if ((key && !(received_keys->seen & BIT(key->id))) || !find_earlier(login, pair, &earlier))
		return 0;
	differs = key && strcmp(earlier.value, pair->value) != 0;
	if (differs && key->uses == ISCSI_KEY_SECURITY)
		return fault_set(fault, -EPROTO, "target sent %s twice, with different values",
				 key->name);
	if (++received_keys->repeated > REPEATED_KEYS_MAX)
		return fault_set(fault, -EPROTO, "target repeated more than %d login keys",
				 REPEATED_KEYS_MAX);
	login->negotiated.deviations |= ISCSI_DEVIATION_REPEATED_KEY;
	return !differs;
}

static int handle_unknown_key(struct iscsi_login *login, struct received_keys *received_keys,
			      const struct iscsi_text_pair *pair, struct fault *fault)
{
	char key[ISCSI_KEY_MAX + 1];

	if (++received_keys->unknown > UNKNOWN_KEYS_MAX)
		return fault_set(fault, -EPROTO, "target sent more than %d unknown login keys",
				 UNKNOWN_KEYS_MAX);
	if (iscsi_key_response_kind(pair->value) != ISCSI_KEY_RESPONSE_VALUE)
		return 0;
	memcpy(key, pair->key, pair->key_length);
	key[pair->key_length] = '\0';
	return iscsi_text_write(&login->writer, fault, key, "NotUnderstood");
}

/* Handle the declarative and authentication keys. Returns false if @pair is not one of them. */
static bool handle_text_key(struct iscsi_login *login, struct received_keys *received_keys,
			    const struct iscsi_text_pair *pair)
{
	uint32_t number;

	switch (pair->known->id) {
	case ISCSI_KEY_AUTH_METHOD:
		received_keys->auth_method = pair->value;
		return true;
	case ISCSI_KEY_CHAP_A:
		received_keys->chap_a = pair->value;
		return true;
	case ISCSI_KEY_CHAP_I:
		received_keys->chap_i = pair->value;
		return true;
	case ISCSI_KEY_CHAP_C:
		received_keys->chap_c = pair->value;
		return true;
	case ISCSI_KEY_CHAP_N:
		received_keys->chap_n = pair->value;
		return true;
	case ISCSI_KEY_CHAP_R:
		received_keys->chap_r = pair->value;
		return true;
	case ISCSI_KEY_TARGET_ALIAS:
		snprintf(login->negotiated.target_alias, sizeof(login->negotiated.target_alias),
			 "%s", pair->value);
		utf8_clean(login->negotiated.target_alias);
		return true;
	case ISCSI_KEY_TARGET_PORTAL_GROUP_TAG:
		/* A substitute for an invalid tag could merge two portal groups. */
		if (iscsi_key_read(pair->known, pair->value, &number, NULL) < 0) {
			login->negotiated.deviations |= ISCSI_DEVIATION_KEY_RESULT;
			return true;
		}
		login->negotiated.has_portal_group = true;
		login->negotiated.portal_group = (uint16_t)number;
		return true;
	default:
		/* Ignore the other text keys, such as TargetName, unless they are obsolete. */
		return pair->known->type == ISCSI_KEY_TEXT &&
		       !(pair->known->uses & ISCSI_KEY_OBSOLETE);
	}
}

static int handle_pair(struct iscsi_login *login, struct received_keys *received_keys,
		       const struct iscsi_text_pair *pair, struct fault *fault)
{
	const unsigned int stage = login->progress.stage == ISCSI_STAGE_SECURITY
					   ? ISCSI_KEY_SECURITY
					   : ISCSI_KEY_OPERATIONAL;
	const struct iscsi_key *key = pair->known;
	int result = check_duplicate(login, received_keys, pair, fault);

	if (result != 0)
		return result < 0 ? result : 0;
	if (!key)
		return handle_unknown_key(login, received_keys, pair, fault);
	if (!(key->uses & ISCSI_KEY_REPEATS))
		received_keys->seen |= BIT(key->id);
	/* A response such as "InitiatorAlias=NotUnderstood" is valid for an initiator's key. */
	if (key->uses & ISCSI_KEY_INITIATOR_ONLY &&
	    iscsi_key_response_kind(pair->value) != ISCSI_KEY_RESPONSE_VALUE)
		return 0;
	if (key->uses & ISCSI_KEY_INITIATOR_ONLY || !(key->uses & stage)) {
		login->negotiated.deviations |= ISCSI_DEVIATION_MISPLACED_KEY;
		/* The target may apply an early parameter, so treat it as a response to our offer. */
		if (key->uses & ISCSI_KEY_INITIATOR_ONLY || stage == ISCSI_KEY_OPERATIONAL)
			return 0;
	}
	if (handle_text_key(login, received_keys, pair))
		return 0;
	return negotiation_handle_key(&login->negotiation, pair, &login->writer, fault);
}

static int read_sequence(struct iscsi_login *login, struct received_keys *received_keys,
			 struct fault *fault)
{
	struct iscsi_text_reader reader = login_text_reader(login);
	struct iscsi_text_pair pair;
	int result;

	while ((result = iscsi_text_next(&reader, &pair, fault)) > 0) {
		result = handle_pair(login, received_keys, &pair, fault);
		if (result < 0)
			return result;
	}
	return result;
}

/* ---- the security stage ---- */

static int on_auth_method(struct iscsi_login *login, const struct received_keys *received_keys,
			  struct fault *fault)
{
	const unsigned int methods = login->config.auth.methods;
	const char *text = received_keys->auth_method;
	char shown[ISCSI_TEXT_SHOWN_SIZE];
	uint32_t word;

	if (!text)
		return 0; /* no choice yet; the request limit bounds the wait */
	/* The bits of enum iscsi_auth_method are in the order of the key's words. */
	if (iscsi_key_choose(iscsi_key(ISCSI_KEY_AUTH_METHOD), text, methods, &word) == 0 &&
	    1U << word == ISCSI_AUTH_CHAP) {
		login->progress.step = LOGIN_AUTH_ALGORITHM;
		return iscsi_chap_write_offer(&login->chap, &login->writer, fault);
	}
	if (strcmp(text, "CHAP") == 0)
		return fault_set_cause(fault, CAUSE_LOGIN_UNAUTHENTICATED, -EACCES,
				       "target requires CHAP authentication, but no secret is set");
	/* If we need no authentication, the target decides whether the login may continue. */
	if (methods & ISCSI_AUTH_NONE) {
		login->progress.step = LOGIN_AUTH_DONE;
		login->progress.transit = true;
		return 0;
	}
	if (strcmp(text, "None") == 0)
		return fault_set_cause(fault, CAUSE_TARGET_WITHOUT_CHAP, -EACCES,
				       "target selected no authentication, but CHAP is required");
	return fault_set_cause(fault, CAUSE_TARGET_WITHOUT_CHAP, -EACCES,
			       "target chose AuthMethod=%s, which was not offered",
			       iscsi_text_sanitize(text, strlen(text), shown));
}

static int on_algorithm(struct iscsi_login *login, const struct received_keys *received_keys,
			struct fault *fault)
{
	int result;

	if (!received_keys->chap_a && !received_keys->chap_i && !received_keys->chap_c)
		return 0;
	login->progress.offer_refused = received_keys->chap_a &&
					iscsi_key_response_kind(received_keys->chap_a) !=
						ISCSI_KEY_RESPONSE_VALUE;
	result = iscsi_chap_respond(&login->chap, received_keys->chap_a, received_keys->chap_i,
				    received_keys->chap_c, &login->writer, fault);
	if (result < 0)
		return result;
	login->progress.step = LOGIN_AUTH_RESPONSE;
	login->progress.transit = true;
	return 0;
}

static int on_chap_result(struct iscsi_login *login, const struct received_keys *received_keys,
			  bool transit, struct fault *fault)
{
	int result;

	/*
	 * Wait for the target's CHAP keys, unless it leaves the stage and so cannot send them
	 * later.
	 */
	if (!received_keys->chap_n && !received_keys->chap_r && !transit)
		return 0;
	result = iscsi_chap_verify(&login->chap, received_keys->chap_n, received_keys->chap_r,
				   fault);
	if (result < 0)
		return result;
	login->progress.step = LOGIN_AUTH_DONE;
	login->progress.target_authenticated = login->config.auth.incoming.secret != NULL;
	return 0;
}

/* Each CHAP key is valid in only one step. AuthMethod must not interrupt CHAP. */
static int check_step(const struct iscsi_login *login, const struct received_keys *received_keys,
		      struct fault *fault)
{
	const enum login_auth_step step = login->progress.step;
	const char *stray = NULL;

	if (received_keys->auth_method && step != LOGIN_AUTH_METHOD && step != LOGIN_AUTH_DONE)
		stray = "AuthMethod";
	else if ((received_keys->chap_a || received_keys->chap_i || received_keys->chap_c) &&
		 step != LOGIN_AUTH_ALGORITHM)
		stray = "a CHAP challenge";
	else if ((received_keys->chap_n || received_keys->chap_r) && step != LOGIN_AUTH_RESPONSE)
		stray = "a CHAP response";
	return stray ? fault_set(fault, -EPROTO, "target sent %s out of order during the login",
				 stray)
		     : 0;
}

static int on_security(struct iscsi_login *login, const struct received_keys *received_keys,
		       bool transit, struct fault *fault)
{
	if (check_step(login, received_keys, fault) < 0)
		return -EPROTO;
	switch (login->progress.step) {
	case LOGIN_AUTH_METHOD:
		return on_auth_method(login, received_keys, fault);
	case LOGIN_AUTH_ALGORITHM:
		return on_algorithm(login, received_keys, fault);
	case LOGIN_AUTH_RESPONSE:
		return on_chap_result(login, received_keys, transit, fault);
	case LOGIN_AUTH_DONE:
		break;
	}
	return 0;
}

/* ---- stages ---- */

/*
 * Check the version and the transition of a response. The stage of our request applies, whatever the
 * response specifies, so a target cannot leave the security stage before we request it.
 */
static int check_stage(struct iscsi_login *login, const struct iscsi_login_response *response,
		       struct fault *fault)
{
	const enum iscsi_stage stage = login->progress.stage;

	if (response->version_active != 0)
		return fault_set(fault, -EPROTO,
				 "target uses iSCSI version %u; only version 0 is supported",
				 response->version_active);
	if (response->stage != stage)
		login->negotiated.deviations |= ISCSI_DEVIATION_LOGIN_ECHO;
	if (!response->transit)
		return 0;
	if (!login->progress.transit)
		return fault_set(fault, -EPROTO,
				 "target left login stage %u without a transit request", stage);
	if (response->next_stage <= stage)
		return fault_set(fault, -EPROTO, "target moved from login stage %u to %u", stage,
				 response->next_stage);
	return 0;
}

static int finish(struct iscsi_login *login, const struct iscsi_login_response *response,
		  struct fault *fault)
{
	struct iscsi_negotiated *negotiated = &login->negotiated;

	/* The TSIH is needed only to add a connection to the session. */
	if (response->tsih == 0)
		negotiated->deviations |= ISCSI_DEVIATION_TSIH;
	negotiated->deviations |= login->negotiation.deviations;
	if (login->config.tsih != 0 && response->tsih != login->config.tsih)
		return fault_set(fault, -EPROTO,
				 "target responded with the session handle (TSIH) 0x%04x instead "
				 "of 0x%04x",
				 response->tsih, login->config.tsih);
	negotiated->tsih = response->tsih;
	negotiated->chap_algorithm = login->chap.algorithm;
	negotiated->mutual = login->progress.target_authenticated;
	if (negotiation_finish(&login->negotiation, &negotiated->parameters, fault) < 0)
		return -EPROTO;
	return ISCSI_LOGIN_FINISH;
}

static int enter_operational(struct iscsi_login *login, struct fault *fault)
{
	login->progress.stage = ISCSI_STAGE_OPERATIONAL;
	login->progress.transit = true;
	if (negotiation_write_offer(&login->negotiation, &login->writer, fault) < 0)
		return -EMSGSIZE;
	return ISCSI_LOGIN_SEND;
}

int login_on_response(struct iscsi_login *login, const struct iscsi_login_response *response,
		      struct fault *fault)
{
	const bool was_more = login->written < login->writer.length;
	struct received_keys received_keys = { 0 };
	int result = check_stage(login, response, fault);

	if (result < 0)
		return result;
	if (was_more) {
		/*
		 * Our text is incomplete, so the target may only send an empty response. RFC 7143,
		 * 6.2.
		 */
		if (response->data_bytes > 0 || response->transit || response->more)
			return fault_set(
				fault, -EPROTO,
				"target sent a non-empty response to a partial Login Request");
		return ISCSI_LOGIN_SEND;
	}
	login->writer.length = 0;
	login->written = 0;
	if (response->more)
		return ISCSI_LOGIN_SEND; /* an empty request fetches the rest */
	result = read_sequence(login, &received_keys, fault);
	if (result == 0 && login->progress.stage == ISCSI_STAGE_SECURITY)
		result = on_security(login, &received_keys, response->transit, fault);
	if (result < 0)
		return result;
	login->text_length = 0;
	if (!response->transit)
		return ISCSI_LOGIN_SEND;
	if (response->next_stage == ISCSI_STAGE_OPERATIONAL)
		return enter_operational(login, fault);
	return finish(login, response, fault);
}
