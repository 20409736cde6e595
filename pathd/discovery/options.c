/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Login options. In order of precedence they come from the command, the discovery portal that
 * reported the target, the static target entry, and pathd.conf. Options are merged individually,
 * except that user names and secrets are taken together from one source.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "discovery.h"

#define LUN_NUMBER_MAX 16383 /* the limit of flat space addressing */

const char *options_auth_name(const struct store_options *options)
{
	static const char *const names[] = {
		[STORE_AUTH_NONE] = "none",
		[STORE_AUTH_CHAP] = "chap",
		[STORE_AUTH_MUTUAL] = "mutual_chap",
	};

	return options->has_auth ? names[options->credentials.auth] : "unset";
}

const char *options_user(const struct store_options *options, const char *initiator)
{
	if (options->credentials.auth == STORE_AUTH_NONE)
		return "";
	return options->credentials.user[0] ? options->credentials.user : initiator;
}

const char *options_initiator(const struct manager *manager, const struct store_options *options)
{
	return options->own_name[0] ? options->own_name : manager->node.name;
}

static int copy_user(const char *what, const char *from, char to[ISCSI_CHAP_USER_MAX + 1],
		     struct fault *fault)
{
	const size_t length = from ? strlen(from) : 0;

	if (length > ISCSI_CHAP_USER_MAX)
		return fault_set(fault, -EINVAL,
				 "%s is too long (%zu bytes); at most %d are allowed", what, length,
				 ISCSI_CHAP_USER_MAX);
	memcpy(to, from ? from : "", length);
	to[length] = '\0';
	return 0;
}

static int check_auth(const struct manager *manager, const struct manager_login_options *from,
		      struct fault *fault)
{
	if (from->auth == STORE_AUTH_NONE)
		return 0;
	if (!from->secret || from->secret->length == 0)
		return fault_set(fault, -EINVAL, "CHAP requires a secret");
	if (from->auth == STORE_AUTH_MUTUAL && from->target_secret &&
	    secret_equal(from->secret, from->target_secret))
		return fault_set(fault, -EINVAL,
				 "the initiator and target CHAP secrets must differ");
	/* The node's secret may still be loading when a configuration file is applied. */
	if (from->auth == STORE_AUTH_MUTUAL && !from->target_secret && !from->file &&
	    node_target_secret(manager)->length == 0)
		return fault_set_cause(fault, CAUSE_TARGET_SECRET_MISSING, -EACCES,
				       "mutual CHAP was requested, but no target secret is set");
	return 0;
}

static int seal_auth(struct manager *manager, const struct manager_login_options *from,
		     struct store_credentials *to, struct fault *fault)
{
	const struct secret_key *key = manager->setup.secret_key;
	int code = check_auth(manager, from, fault);

	if (code < 0)
		return code;
	to->auth = STORE_AUTH_NONE;
	if (from->auth == STORE_AUTH_NONE)
		return 0;
	to->auth = from->auth == STORE_AUTH_MUTUAL ||
				   (!from->one_way && node_target_secret(manager)->length > 0)
			   ? STORE_AUTH_MUTUAL
			   : STORE_AUTH_CHAP;
	to->one_way = from->one_way && !from->file;
	code = copy_user("the CHAP user name", from->user, to->user, fault);
	if (code == 0)
		code = secret_seal(key, from->secret, &to->secret, fault);
	if (code == 0 && from->auth == STORE_AUTH_MUTUAL) {
		code = copy_user("the target's CHAP user name", from->target_user, to->target_user,
				 fault);
		if (code == 0 && from->target_secret && from->target_secret->length > 0)
			code = secret_seal(key, from->target_secret, &to->target_secret, fault);
	}
	return code;
}

/* Appends @entry, which should be "LUN=NAME", to @names. */
static int add_lun_name(char names[STORE_LUN_NAMES_SIZE], const char *entry, struct fault *fault)
{
	const size_t digits = strspn(entry, "0123456789");
	const unsigned long lun = strtoul(entry, NULL, 10);
	const size_t length = strlen(names);
	const size_t space = STORE_LUN_NAMES_SIZE - length;
	char key[16];

	if (digits == 0 || lun > LUN_NUMBER_MAX || entry[digits] != '=' ||
	    !plane_name_is_valid(entry + digits + 1))
		return fault_set(fault, -EINVAL,
				 "invalid LUN name '%.100s': must be LUN=NAME, with a LUN from 0 to "
				 "%d and a valid map name",
				 entry, LUN_NUMBER_MAX);
	snprintf(key, sizeof(key), " %u=", (unsigned int)lun);
	if (strstr(names, key))
		return fault_set(fault, -EINVAL, "LUN %lu has more than one name", lun);
	if ((size_t)snprintf(names + length, space, "%s%s", key, entry + digits + 1) >= space)
		return fault_set(fault, -EINVAL,
				 "the LUN names exceed %d bytes; use [lun] sections in pathd.conf",
				 STORE_LUN_NAMES_SIZE - 1);
	return 0;
}

int options_from_login(struct manager *manager, const struct manager_login_options *from,
		       struct store_options *to, struct fault *fault)
{
	memset(to, 0, sizeof(*to));
	if (!from)
		return 0;
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++) {
		const struct login_option *option = &login_option_table[i];
		const uint32_t value = login_value(&from->values, option->number, option->min);

		if (value < option->min || value > option->max)
			return fault_set(fault, -EINVAL, "%s %u: must be %u to %u", option->option,
					 value, option->min, option->max);
	}
	if (from->initiator && *from->initiator &&
	    iscsi_name_normalize(from->initiator, to->own_name, fault) < 0)
		return fault_set(fault, -EINVAL, "initiator '%.100s': not a valid iSCSI name",
				 from->initiator);
	/* The name comes from an iface record of open-iscsi, whose spelling the target knows. */
	if (*to->own_name && from->iface_name)
		strcpy(to->own_name, from->initiator);
	if (snprintf(to->iface_name, sizeof(to->iface_name), "%s", from->iface_name ?: "") >=
	    PLANE_IFACE_SIZE)
		return fault_set(fault, -EINVAL, "iface name '%.100s': must have at most %d bytes",
				 from->iface_name, PLANE_IFACE_SIZE - 1);
	for (size_t i = 0; i < from->lun_name_count; i++)
		if (add_lun_name(to->lun_names, from->lun_names[i], fault) < 0)
			return -EINVAL;
	to->values = from->values;
	if (!from->has_auth)
		return 0;
	to->has_auth = true;
	return seal_auth(manager, from, &to->credentials, fault);
}

void options_merge(struct store_options *over, const struct store_options *under, uint32_t *from)
{
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++) {
		const enum login_option_number number = login_option_table[i].number;

		if (!login_has(&under->values, number) || login_has(&over->values, number))
			continue;
		login_set(&over->values, number, under->values.values[number]);
		*from |= UINT32_C(1) << number;
	}
	if (!over->lun_names[0] && under->lun_names[0]) {
		memcpy(over->lun_names, under->lun_names, sizeof(over->lun_names));
		*from |= STORE_FROM_LUN_NAMES;
	}
	/*
	 * The first source with credentials provides all of them. "none" from a higher source does
	 * not override them.
	 */
	if (over->credentials.auth == STORE_AUTH_NONE && under->has_auth) {
		over->credentials = under->credentials;
		over->has_auth = true;
		*from |= STORE_FROM_AUTH;
	}
}

uint32_t options_specified(const struct store_options *options)
{
	return options->values.given | (options->has_auth ? STORE_FROM_AUTH : 0) |
	       (options->lun_names[0] ? STORE_FROM_LUN_NAMES : 0);
}

void options_change(struct store_options *options, const struct store_options *requested)
{
	const uint32_t others = ~options_specified(requested);

	options->from_portal = (options->from_portal & others) | requested->from_portal;
	options->from_target = (options->from_target & others) | requested->from_target;
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++) {
		const enum login_option_number number = login_option_table[i].number;

		if (login_has(&requested->values, number))
			login_set(&options->values, number, requested->values.values[number]);
	}
	if (requested->lun_names[0])
		memcpy(options->lun_names, requested->lun_names, sizeof(options->lun_names));
	if (!requested->has_auth)
		return;
	options->has_auth = true;
	memcpy(&options->credentials, &requested->credentials, sizeof(options->credentials));
}

struct credentials_omitted options_credentials_omitted(const struct manager_login_options *from)
{
	if (!from || !from->amend || !from->has_auth || from->auth == STORE_AUTH_NONE)
		return (struct credentials_omitted){ 0 };
	return (struct credentials_omitted){
		.user = !from->user,
		.target_user = !from->target_user && !from->one_way,
		.mutual = from->auth == STORE_AUTH_CHAP && !from->one_way,
	};
}

void options_amend(struct store_credentials *requested, struct credentials_omitted omitted,
		   const struct store_credentials *current)
{
	if (current->auth == STORE_AUTH_NONE)
		return;
	if (omitted.user)
		memcpy(requested->user, current->user, sizeof(requested->user));
	if (omitted.target_user)
		memcpy(requested->target_user, current->target_user,
		       sizeof(requested->target_user));
	/*
	 * Credentials without their own mutual CHAP setting follow the default target secret, so
	 * nothing is copied.
	 */
	if (omitted.mutual &&
	    (current->one_way || current->target_secret.length > 0 || current->target_user[0])) {
		requested->auth = current->auth;
		requested->one_way = current->one_way;
		requested->target_secret = current->target_secret;
	}
}

void options_keep_omitted(struct store_options *requested, const struct manager_login_options *from,
			  const struct store_options *current)
{
	struct store_options kept = *current;

	options_amend(&requested->credentials, options_credentials_omitted(from),
		      &current->credentials);
	options_change(&kept, requested);
	*requested = kept;
}

bool options_same_credentials(const struct manager *manager, const struct store_options *left,
			      const struct store_options *right)
{
	const struct secret_key *key = manager->setup.secret_key;
	const struct store_credentials *a = &left->credentials;
	const struct store_credentials *b = &right->credentials;

	return a->auth == b->auth && strcmp(a->user, b->user) == 0 &&
	       strcmp(a->target_user, b->target_user) == 0 &&
	       secret_same(key, &a->secret, &b->secret) &&
	       secret_same(key, &a->target_secret, &b->target_secret);
}

bool options_contain(const struct manager *manager, const struct store_options *options,
		     const struct store_options *requested)
{
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++) {
		const enum login_option_number number = login_option_table[i].number;

		if (login_has(&requested->values, number) &&
		    (!login_has(&options->values, number) ||
		     options->values.values[number] != requested->values.values[number]))
			return false;
	}
	if (requested->lun_names[0] && strcmp(options->lun_names, requested->lun_names) != 0)
		return false;
	return !requested->has_auth ||
	       (options_same_credentials(manager, options, requested) &&
		(options->credentials.one_way || !requested->credentials.one_way));
}

bool options_same(const struct manager *manager, const struct store_options *a,
		  const struct store_options *b)
{
	return a->has_auth == b->has_auth && options_contain(manager, a, b) &&
	       options_contain(manager, b, a);
}

uint32_t options_omitted(const struct store_options *options, const struct store_options *requested)
{
	return options->values.given &
	       ~(requested->values.given | options->from_portal | options->from_target);
}

void options_drop(struct store_options *options, uint32_t numbers, const struct target *target,
		  const struct iscsi_address *address)
{
	struct store_options others = { 0 };

	if (numbers == 0)
		return;
	target_options(target, address, &others);
	options->values.given &= ~numbers;
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++) {
		const enum login_option_number number = login_option_table[i].number;

		if (!(numbers >> number & 1))
			continue;
		options->values.values[number] = 0;
		if (login_has(&others.values, number))
			login_set(&options->values, number, others.values.values[number]);
	}
	options->from_portal |= others.from_portal & numbers;
	options->from_target |= others.from_target & numbers;
}

void options_for_declaration(const struct target *target, const struct iscsi_address *address,
			     const struct store_options *declared,
			     const struct store_options *current, struct store_options *out)
{
	constexpr uint32_t adapter = UINT32_C(1) << LOGIN_ADAPTER;

	memcpy(out, declared, sizeof(*out));
	/* A discovery that fails or omits the target must not remove what its portal has provided. */
	if (current && !target_was_discovered_at(target, address) &&
	    !list_empty(&target->manager->discovery->portals)) {
		struct store_options inherited = { .values = current->values,
						   .has_auth = current->from_portal &
							       STORE_FROM_AUTH,
						   .credentials = current->credentials };

		inherited.values.given &= current->from_portal;
		options_merge(out, &inherited, &out->from_portal);
	}
	target_options(target, address, out);
	if (!current)
		return;
	memcpy(out->own_name, current->own_name, sizeof(out->own_name));
	memcpy(out->iface_name, current->iface_name, sizeof(out->iface_name));
	/* Only its own option changes the adapter of a login. */
	if ((declared->values.given | options_omitted(current, declared)) & adapter)
		return;
	out->values.values[LOGIN_ADAPTER] = current->values.values[LOGIN_ADAPTER];
	out->values.given = (out->values.given & ~adapter) | (current->values.given & adapter);
	out->from_portal = (out->from_portal & ~adapter) | (current->from_portal & adapter);
	out->from_target = (out->from_target & ~adapter) | (current->from_target & adapter);
}

static int unseal(struct manager *manager, const struct store_credentials *credentials,
		  struct login_plan *plan, struct fault *fault)
{
	const struct secret_key *key = manager->setup.secret_key;
	int code = secret_unseal(key, &credentials->secret, &plan->secret, fault);

	memcpy(plan->user, credentials->user, sizeof(plan->user));
	if (code < 0 || credentials->auth != STORE_AUTH_MUTUAL)
		return code;
	memcpy(plan->target_user, credentials->target_user, sizeof(plan->target_user));
	if (credentials->target_secret.length > 0)
		return secret_unseal(key, &credentials->target_secret, &plan->target_secret, fault);
	if (node_target_secret(manager)->length == 0)
		return fault_set_cause(fault, CAUSE_TARGET_SECRET_MISSING, -EACCES,
				       "mutual CHAP is configured, but no target secret is set");
	return secret_unseal(key, node_target_secret(manager), &plan->target_secret, fault);
}

static int plan_auth(struct manager *manager, const struct store_options *options,
		     const struct target *target, unsigned int auth_attempt,
		     struct login_plan *plan, struct fault *fault)
{
	const struct config_chap *chap = &manager->setup.config->chap;
	int code;

	if (options->credentials.auth == STORE_AUTH_NONE) {
		if (chap->required)
			return fault_set_cause(
				fault, CAUSE_SECRET_MISSING, -EACCES,
				"pathd.conf requires CHAP, but no secret is set for this login");
		plan->auth_methods = ISCSI_AUTH_NONE;
		return 0;
	}
	plan->auth_methods = ISCSI_AUTH_CHAP;
	if (chap->allow_none && !chap->required && options->credentials.auth != STORE_AUTH_MUTUAL)
		plan->auth_methods |= ISCSI_AUTH_NONE;
	plan->auth_exceptions = chap->exceptions;
	plan->algorithm_count = iscsi_chap_offer(chap->algorithms,
						 target ? target->best_chap_algorithm : 0,
						 auth_attempt, plan->algorithms);
	if (plan->algorithm_count == 0)
		return fault_set_cause(fault, CAUSE_CHAP_ALGORITHMS, -EACCES,
				       "the target rejected all offered CHAP algorithms");
	code = unseal(manager, &options->credentials, plan, fault);
	if (code < 0)
		login_plan_wipe(plan);
	return code;
}

static uint32_t configured_value(const struct manager *manager, enum login_option_number number)
{
	const struct config_session *config = &manager->setup.config->session;

	switch (number) { /* no default, so that the compiler warns about a missing option */
	case LOGIN_ADAPTER:
		return LOGIN_ADAPTER_TCP;
	case LOGIN_HEADER_DIGEST:
		return config->offer.header_digest;
	case LOGIN_DATA_DIGEST:
		return config->offer.data_digest;
	case LOGIN_TIME2WAIT:
		return config->offer.time2wait_s;
	case LOGIN_TIME2RETAIN:
		return config->offer.time2retain_s;
	case LOGIN_PATH_TIMEOUT:
		return config->timers.path_timeout_ms;
	case LOGIN_QUEUE_DEPTH:
		return config->queue_depth;
	case LOGIN_LUN_QUEUE_DEPTH:
		return config->lun_queue_depth;
	case LOGIN_SCAN:
		return config->scan;
	case LOGIN_NOP_TIMEOUT:
		return config->timers.nop_timeout_ms;
	case LOGIN_NOP_INTERVAL:
		return config->timers.nop_interval_ms;
	case LOGIN_ABORT_TIMEOUT:
		return config->timers.abort_timeout_ms;
	case LOGIN_LOGIN_TIMEOUT:
		return config->login_timeout_ms;
	case LOGIN_RECOVERY_TIMEOUT:
		return PLANE_RECOVERY_TIMEOUT_S;
	case LOGIN_MAX_RECV_SEGMENT:
		return config->offer.max_recv_data_segment_length;
	case LOGIN_MAX_BURST:
		return config->offer.max_burst_length;
	case LOGIN_FIRST_BURST:
		return config->offer.first_burst_length;
	case LOGIN_MAX_OUTSTANDING_R2T:
		return config->offer.max_outstanding_r2t;
	case LOGIN_INITIAL_R2T:
		return config->offer.initial_r2t;
	case LOGIN_IMMEDIATE_DATA:
		return config->offer.immediate_data;
	case LOGIN_NUMBERS:
		break;
	}
	return 0;
}

uint32_t options_value(const struct manager *manager, const struct store_options *options,
		       enum login_option_number number)
{
	return login_value(&options->values, number, configured_value(manager, number));
}

static void plan_offer(const struct manager *manager, const struct store_options *options,
		       struct login_plan *plan)
{
	plan->offer = manager->setup.config->session.offer;
	plan->offer.rdma = options_value(manager, options, LOGIN_ADAPTER) == LOGIN_ADAPTER_ISER;
	plan->offer.header_digest = options_value(manager, options, LOGIN_HEADER_DIGEST);
	plan->offer.data_digest = options_value(manager, options, LOGIN_DATA_DIGEST);
	plan->offer.time2wait_s = (uint16_t)options_value(manager, options, LOGIN_TIME2WAIT);
	plan->offer.time2retain_s = (uint16_t)options_value(manager, options, LOGIN_TIME2RETAIN);
	plan->offer.max_recv_data_segment_length = options_value(manager, options,
								 LOGIN_MAX_RECV_SEGMENT);
	plan->offer.max_burst_length = options_value(manager, options, LOGIN_MAX_BURST);
	plan->offer.first_burst_length = options_value(manager, options, LOGIN_FIRST_BURST);
	/* The two lengths can come from different sources. RFC 7143, 13.14. */
	if (plan->offer.first_burst_length > plan->offer.max_burst_length)
		plan->offer.first_burst_length = plan->offer.max_burst_length;
	plan->offer.max_outstanding_r2t = (uint16_t)options_value(manager, options,
								  LOGIN_MAX_OUTSTANDING_R2T);
	plan->offer.initial_r2t = options_value(manager, options, LOGIN_INITIAL_R2T);
	plan->offer.immediate_data = options_value(manager, options, LOGIN_IMMEDIATE_DATA);
}

int options_plan(struct manager *manager, const struct store_options *options,
		 const struct target *target, unsigned int auth_attempt, struct login_plan *plan,
		 struct fault *fault)
{
	const struct config *config = manager->setup.config;

	memset(plan, 0, sizeof(*plan));
	memcpy(plan->initiator_alias, config->initiator.alias, sizeof(plan->initiator_alias));
	memcpy(plan->initiator_name, options_initiator(manager, options),
	       sizeof(plan->initiator_name));
	plan_offer(manager, options, plan);
	plan->login_timeout_ms = options_value(manager, options, LOGIN_LOGIN_TIMEOUT);
	plan->slots = options_value(manager, options, LOGIN_QUEUE_DEPTH);
	plan->lun_slots = options_value(manager, options, LOGIN_LUN_QUEUE_DEPTH);
	plan->hosts = &manager->hosts;
	plan->manager = manager;
	return plan_auth(manager, options, target, auth_attempt, plan, fault);
}
