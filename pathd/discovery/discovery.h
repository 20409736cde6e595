/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Internal interface for the identity of this node, login options, discovery portals and targets.
 * Declarations are grouped by source file. Everything runs in the main event loop thread.
 */
#pragma once

#include "maps/maps.h"
#include "objects.h"

/* isns-server.c: for portals that have ->isns */
struct isns_server *isns_server_new(void);
/** NULL is allowed. */
void isns_server_free(struct isns_server *server);
/**
 * Starts a query. It calls portal_result_begin() or portal_fail(), unless the portal's state is
 * OK and the list of targets is unchanged.
 */
void isns_server_query(struct portal *portal);
bool isns_server_query_running(const struct isns_server *server);
void isns_server_cancel(struct isns_server *server);
/** Schedules the next query. Called after a result has been applied. */
void isns_server_schedule_query(struct portal *portal);
/** Deregisters this node in the background. The portal may be freed immediately. */
void isns_server_deregister(struct portal *portal);
/** Schedules a query of each server if the node's initiator name has changed. */
void isns_servers_on_name(struct manager *manager);

/* known-portals.c */
struct known_portal *known_portal_find(const struct target *target,
				       const struct iscsi_address *address);
enum store_portal_origin known_portal_origin(const struct target *target,
					     const struct iscsi_address *address);
/** Sets and stores the origin of a portal. Returns its entry. */
struct known_portal *known_portal_set(struct target *target, const struct iscsi_address *address,
				      enum store_portal_origin origin);
void known_portals_load(struct target *target, const struct store_known_portal *stored);
void known_portals_free(struct target *target);

/* node.c */
int node_load(struct manager *manager, const struct store_image *image, struct fault *fault);
/** Returns whether the host that the state directory was copied from has this node's name. */
bool node_has_copied_name(const struct manager *manager);
/** Applies settings that were stored. The name in pathd.conf takes precedence. */
void node_apply(struct manager *manager, const struct store_node *stored);
/** Initializes manager->discovery and manager->node. */
void discovery_init(struct manager *manager);
/** Call after all portals and targets are freed. */
void discovery_clear(struct manager *manager);
/**
 * Returns the default target secret for mutual CHAP, for logins without their own. Length 0: none.
 */
const struct secret_sealed *node_target_secret(const struct manager *manager);
/**
 * Returns a shared copy of @name that lives as long as the manager, because reservations identify
 * nexuses by it.
 */
const char *node_intern_name(struct manager *manager, const char *name);

/* node-ids.c */
/** Reads the kernel's boot_id and computes the IDs. Blocks, so call it only during startup. */
void node_ids_load(struct manager *manager);
/**
 * Recomputes the IDs and the reservation key after the configuration or the stored values have
 * changed.
 */
void node_ids_read(struct manager *manager);

/* options.c */
int options_from_login(struct manager *manager, const struct manager_login_options *from,
		       struct store_options *to, struct fault *fault);
/**
 * Fills the options that @over does not set from @under. Credentials are copied as a whole.
 * @from: receives a bit for each option taken from @under
 */
void options_merge(struct store_options *over, const struct store_options *under, uint32_t *from);
/**
 * Returns the effective value of an option: from @options if set there, otherwise from the
 * configuration.
 */
uint32_t options_value(const struct manager *manager, const struct store_options *options,
		       enum login_option_number number);
/**
 * Overwrites @options with the options set in @requested, including "no authentication". Others are
 * kept.
 */
void options_change(struct store_options *options, const struct store_options *requested);
/**
 * Returns the mask of the options that are set on the login itself (not inherited) and absent from
 * @requested.
 */
uint32_t options_omitted(const struct store_options *options,
			 const struct store_options *requested);
/** Resets the options in the mask @numbers to what the portal, target or configuration provides. */
void options_drop(struct store_options *options, uint32_t numbers, const struct target *target,
		  const struct iscsi_address *address);
/**
 * Computes all options of a login that a file declares with the options @declared.
 * @current: those that the login has now; NULL if it is new
 */
void options_for_declaration(const struct target *target, const struct iscsi_address *address,
			     const struct store_options *declared,
			     const struct store_options *current, struct store_options *out);
/** The parts of the credentials that a command omits, and that therefore keep their values. */
struct credentials_omitted {
	bool user;
	bool target_user;
	bool mutual; /* whether CHAP is mutual, and the target's secret */
};
struct credentials_omitted options_credentials_omitted(const struct manager_login_options *from);
/** Copies the @omitted parts of the credentials from @current to @requested. */
void options_amend(struct store_credentials *requested, struct credentials_omitted omitted,
		   const struct store_credentials *current);
/**
 * Completes @requested, which was built from @from, with the options in @current that it omits.
 * Used when a portal or static target is added again.
 */
void options_keep_omitted(struct store_options *requested, const struct manager_login_options *from,
			  const struct store_options *current);
/** Returns the mask of the options that are set, in the format of ->from_target. */
uint32_t options_specified(const struct store_options *options);
bool options_same(const struct manager *manager, const struct store_options *a,
		  const struct store_options *b);
/** Compares the method, the user names and the secrets. */
bool options_same_credentials(const struct manager *manager, const struct store_options *left,
			      const struct store_options *right);
/** Returns true if applying @requested to @options would change nothing. */
bool options_contain(const struct manager *manager, const struct store_options *options,
		     const struct store_options *requested);
/**
 * Returns the initiator name for a login with @options: its own if it has one, otherwise the
 * node's.
 */
const char *options_initiator(const struct manager *manager, const struct store_options *options);
/**
 * Fills @plan except for target name, address and ISID. Returns -EACCES if CHAP is required but no
 * secret or algorithm is available.
 */
int options_plan(struct manager *manager, const struct store_options *options,
		 const struct target *target, unsigned int auth_attempt, struct login_plan *plan,
		 struct fault *fault);
/** Returns the authentication method as it is named in the API. */
const char *options_auth_name(const struct store_options *options);
/** Returns the CHAP user name, which defaults to @initiator, or "" without CHAP. */
const char *options_user(const struct store_options *options, const char *initiator);

/* shared-options.c: deduplication, because most objects have identical options */
/**
 * Returns a reference-counted copy of @options, to be released with options_unshare(). NULL: out of
 * memory.
 */
const struct store_options *options_share(struct manager *manager,
					  const struct store_options *options);
/** NULL is allowed. */
void options_unshare(const struct store_options *options);

/* portal.c */
uint32_t portal_new_number(struct manager *manager);
/** Returns the ISID for a discovery session of the portal with this @number. */
struct iscsi_isid portal_isid(const struct manager *manager, uint32_t number);
void portals_load(struct manager *manager, const struct store_image *image);
struct portal *portal_new(struct manager *manager, const struct store_portal *stored, bool isns);
void portal_discover(struct portal *portal, struct command *command);
/**
 * Starts a discovery for @command. A running one is joined if other commands wait for it, otherwise
 * restarted.
 */
void portal_rediscover(struct portal *portal, struct command *command);
/** Schedules a discovery within @delay_ms. It is skipped if one is running at that time. */
void portal_schedule_discovery(struct portal *portal, uint32_t delay_ms);
/**
 * Repeats SendTargets on the portals that reported @target, unless that was done recently. A failure
 * is not reported, and targets that are missing from the result are kept.
 * @outage_ms: how long a session has been down; a longer outage is checked less often.
 *	0: it has logged in again, so the discovery is at most delayed.
 */
void portals_recheck(const struct target *target, uint64_t outage_ms);
/** Retries a failed discovery at @address soon, because a session has just logged in there. */
void portal_on_login(struct manager *manager, const struct iscsi_address *address);
/** Records a failed discovery and fails the waiting commands. Frees a tentative portal, or retries. */
void portal_fail(struct portal *portal, const struct fault *fault);
/** Finds a SendTargets portal or an iSNS server. An address cannot be both. */
struct portal *portal_find(struct manager *manager, const struct iscsi_address *address);
void portal_free(struct portal *portal);
/** Called when a discovery result has been applied completely. */
void portal_on_result_applied(struct portal *portal, const struct iscsi_discovery_summary *summary);

/** The parameters of a discovery login. */
struct discovery_params {
	const struct iscsi_address *address;
	const struct store_options *options;
	uint32_t number;           /* gives concurrent discoveries different ISIDs */
	unsigned int auth_attempt; /* number of earlier attempts with other CHAP algorithms */
	const char *from;          /* outgoing interface; "": any */
};
/**
 * Fills @plan for a discovery login. Returns 0 or a negative errno. The caller wipes @plan in both
 * cases.
 */
int portal_plan(struct manager *manager, const struct discovery_params *params,
		struct login_plan *plan, struct fault *fault);
/** Returns true if more CHAP algorithms can be offered after @attempt. */
bool portal_algorithms_left(const struct manager *manager, unsigned int attempt);

/* portal-response.c */
/** Starts applying a discovery result. Consumes @found. */
void portal_result_begin(struct portal *portal, struct iscsi_discovery *found);
enum portal_batch {
	PORTAL_BATCH_NONE, /* no result is pending */
	PORTAL_BATCH_APPLIED,
	PORTAL_BATCH_BACKGROUND_DONE, /* it completed a discovery that no command waits for */
};
/** Applies one batch of the pending discovery results. Sets *@done if that completes a result. */
enum portal_batch portal_results_apply_batch(struct manager *manager, struct portal **done);
/**
 * Sends @command, which joined a running discovery, the targets that other commands have already
 * received.
 */
void portal_result_replay(const struct portal *portal, struct command *command);
/** Stops applying the portal's result. The part that was already applied is kept. */
void portal_result_stop(struct portal *portal);

/* target.c */
#define INSTANCE_PORTALS_MAX 64 /* our limit: per target and discovery mechanism */

struct target *target_find(struct manager *manager, const char *name);
struct target *target_get(struct manager *manager, const char *name);
/** Returns the target's name in its original case, as it must be sent in a login. */
const char *target_spelling(const struct target *target);
/**
 * Returns true if @spelling, reported by @instance, should replace the known spelling of the
 * target's name.
 */
bool target_prefers_spelling(const struct target_instance *instance, const char *spelling);
/** Sets and stores the spelling of the target's name. */
void target_set_spelling(struct target *target, const char *spelling);
/** Loads the stored spellings. Call it after everything that creates targets at startup. */
void targets_load_spellings(struct manager *manager, const struct store_image *image);
/**
 * Returns true if discovery or a static entry provides the target. A hidden entry without addresses
 * does not.
 */
bool target_is_reported(const struct target *target);
bool target_is_reported_by(const struct target *target, const struct portal *portal);
/** Replaces the static addresses that come from the `portal` lines of a configuration file. */
void target_set_declared_portals(struct target *target, const struct iscsi_address *portals,
				 size_t count);
/** Returns whether @instance is from a discovery portal that has or lists @address. */
bool target_instance_lists(const struct target_instance *instance,
			   const struct iscsi_address *address);
/** Returns whether a discovery portal that reports @target has or lists @address. */
bool target_was_discovered_at(const struct target *target, const struct iscsi_address *address);
/** Returns whether discovery reports @target, but nothing lists @address as one of its portals. */
bool target_omits(const struct target *target, const struct iscsi_address *address);
/**
 * Returns true if nothing is left of the target but a hidden instance or its stored CHAP algorithm.
 */
bool target_is_hidden(const struct target *target);
/** Frees @target if it has no instance, no session and no stored login. */
void target_free_if_unused(struct target *target);
/**
 * Deletes what pathd has learned about a target that has no session and no login. Returns false if
 * the target is still discovered or was added manually; it then loses only its portal sets.
 */
bool target_purge(struct manager *manager, const char *name);
/** Returns the entry of @portal, or NULL. */
struct target_portal_set *target_find_portal_set(const struct target *target, const char *portal);
/** Returns the entry of @portal. Adds a missing entry, which moves the others in memory. */
struct target_portal_set *target_get_portal_set(struct target *target, const char *portal);
void target_free(struct target *target);
struct target_instance *target_instance_get(struct target *target, struct portal *portal);
int target_instance_add_address(struct target_instance *instance,
				const struct iscsi_address *reported);
void target_instance_free(struct target_instance *instance);
void targets_load(struct manager *manager, const struct store_image *image);
/** Loads the portal sets of the known targets. An entry that is not loaded is checked again. */
void targets_load_portal_sets(struct manager *manager, const struct store_image *image);
/** Loads the known portals. Call after everything that creates targets at startup, and before sessions are created. */
void targets_load_known_portals(struct manager *manager, const struct store_image *image);
/**
 * Fills the unset @options of a login to @address from the discovery portal, then from the static
 * entry.
 */
void target_options(const struct target *target, const struct iscsi_address *address,
		    struct store_options *options);
/**
 * Returns the matching address among the target's instances, with its portal group tag, or NULL.
 */
const struct iscsi_address *target_address(const struct target *target,
					   const struct iscsi_address *address);
