/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Settings of this node: its initiator name and the default CHAP secrets for all targets. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "sessions/sessions.h"
#include "pathd/cause.h"
#include "util/log.h"
#include "host/host-name.h"
#include "util/pool.h"

/* A change of the node's settings that waits for the state database. */
struct node_change {
	struct manager *manager;
	struct store_node node;
	struct command *command;
};

static void select_name(struct manager *manager)
{
	struct manager_node *node = &manager->node;
	const struct config *config = manager->setup.config;

	node->source = config->initiator.name[0] ? MANAGER_NAME_CONFIGURED : MANAGER_NAME_STORED;
	memcpy(node->name, config->initiator.name[0] ? config->initiator.name : node->stored.name,
	       sizeof(node->name));
}

/*
 * Older versions generated the name at each start and did not store it. Targets know the host by
 * that name, so recover it from the ISID records.
 */
static bool find_used_name(const struct store_image *image, char out[ISCSI_NAME_SIZE])
{
	static const char prefix[] = "iqn.2026-01.io.pathd:";

	for (size_t i = image->isid_count; i-- > 0;)
		if (strncmp(image->isids[i].initiator_name, prefix, strlen(prefix)) == 0) {
			memcpy(out, image->isids[i].initiator_name, ISCSI_NAME_SIZE);
			return true;
		}
	return false;
}

static int find_name(const struct manager *manager, const struct store_image *image,
		     char out[ISCSI_NAME_SIZE], struct fault *fault)
{
	const char *file = manager->setup.initiator_name_file;
	struct fault unusable = { 0 };
	int code;

	if (find_used_name(image, out))
		return 0;
	if (file) {
		code = host_name_read(file, out, &unusable);
		if (code == 0)
			return 0;
		if (code != -ENOENT)
			log_line(LOG_LEVEL_WARNING, "ignoring the initiator name in %s: %s", file,
				 unusable.text);
	}
	return host_name_generate(out, fault);
}

/*
 * Stores the first name, so that later changes of its source have no effect. Targets grant access
 * by this name.
 */
static int store_first_name(struct manager *manager, const struct store_image *image,
			    struct fault *fault)
{
	struct store_change put = { .kind = STORE_PUT_NODE, .node = image->node };

	if (find_name(manager, image, put.node.name, fault) < 0 ||
	    store_apply(manager->setup.store, &put, 1, fault) < 0)
		return fault->code;
	manager->node.stored = put.node;
	log_line(LOG_LEVEL_INFO, "initiator name set to %s", put.node.name);
	return 0;
}

/** The contents of the secret files listed in pathd.conf. Length 0: no file is configured. */
struct file_secrets {
	struct secret discovery;
	struct secret target;
};

static void file_secrets_wipe(struct file_secrets *secrets)
{
	explicit_bzero(secrets, sizeof(*secrets));
}

static int read_secrets(const struct config_chap *chap, struct file_secrets *out,
			struct fault *fault)
{
	const char *const paths[] = { chap->discovery_secret_file, chap->target_secret_file };
	struct secret *const secrets[] = { &out->discovery, &out->target };
	int code = 0;

	for (size_t i = 0; i < ARRAY_SIZE(paths) && code == 0; i++)
		if (paths[i][0] != '\0')
			code = secret_read_file(paths[i], chap->exceptions, secrets[i], fault);
	return code;
}

static const struct secret_sealed *choose_target_secret(const struct secret_sealed *stored,
							const struct secret_sealed *configured)
{
	return stored->length > 0 ? stored : configured;
}

const struct secret_sealed *node_target_secret(const struct manager *manager)
{
	return choose_target_secret(&manager->node.stored.target_secret,
				    &manager->node.target_secret);
}

static void store_file_secret(struct manager *manager, const struct secret_sealed *target)
{
	struct store_change put = { .kind = STORE_PUT_FILE_SECRET, .node.file_secret = *target };

	if (!secret_same(manager->setup.secret_key, &manager->node.target_secret, target))
		manager_store(manager, &put, 1, NULL, NULL, NULL);
}

static int apply_secrets(struct manager *manager, const struct file_secrets *secrets,
			 struct fault *fault)
{
	const struct secret_key *key = manager->setup.secret_key;
	struct manager_node *node = &manager->node;
	struct secret_sealed target = { 0 };
	int code = secret_seal(key, &secrets->discovery, &node->discovery_secret, fault);

	if (code == 0)
		code = secret_seal(key, &secrets->target, &target, fault);
	if (code < 0)
		return code;
	previous_secret_on_change(manager,
				  choose_target_secret(&node->stored.target_secret, &target));
	store_file_secret(manager, &target);
	node->target_secret = target;
	return 0;
}

/*
 * Only warns. A restored host should keep its name, but a clone of a host that still runs must not.
 */
static void warn_state_copied(struct manager *manager)
{
	origin_event(&manager->node.origin, EVENT_STATE_CHANGE, MANAGER_EVENT_WARNING,
		     "the state directory was copied from another host, or /etc/machine-id "
		     "changed (see NOTES in pathd(8)); using new ISIDs. If another host has the "
		     "same initiator name, change this host's name (`pathctl node set-name`) and "
		     "node ID, then log in again");
}

int node_load(struct manager *manager, const struct store_image *image, struct fault *fault)
{
	cleanup(file_secrets_wipe) struct file_secrets secrets = { 0 };
	int code;

	manager->node.stored = image->node;
	if (!image->node.name[0] && !manager->setup.config->initiator.name[0] &&
	    store_first_name(manager, image, fault) < 0)
		return fault->code;
	manager->node.planned = manager->node.stored;
	select_name(manager);
	if (store_was_copied(manager->setup.store))
		warn_state_copied(manager);
	node_ids_load(manager);
	if (manager->setup.config->reservation.ids_from == CONFIG_IDS_COROSYNC &&
	    corosync_watch_new(manager, &manager->node.corosync, fault) < 0)
		return fault->code;
	code = read_secrets(&manager->setup.config->chap, &secrets, fault);
	/*
	 * If no stored copy of the target secret exists either, fail: logins would skip target
	 * authentication.
	 */
	if (code < 0 && manager->setup.config->chap.target_secret_file[0] &&
	    image->node.file_secret.length == 0)
		return code;
	manager->node.target_secret = image->node.file_secret;
	if (code < 0) {
		manager_on_config(manager, fault, "using the previous target secret");
		return 0;
	}
	if (manager->node.stored.target_secret.length == 0)
		manager->node.previous_target_secret = image->node.file_secret;
	return apply_secrets(manager, &secrets, fault);
}

/* ---- reload ---- */

/** Allocated with secret_memory_new(), because its thread may block indefinitely on a hung disk. */
struct secrets_job {
	struct pool_job job;
	struct manager *manager; /* NULL: the result is no longer needed */
	struct config_chap chap; /* a copy, because the configuration may change meanwhile */
	struct file_secrets secrets;
	struct fault fault; /* code 0: both were read */
};

static void run_secrets(struct pool_job *job)
{
	struct secrets_job *reading = container_of(job, struct secrets_job, job);

	read_secrets(&reading->chap, &reading->secrets, &reading->fault);
}

static void finish_secrets_job(struct manager *manager, struct secrets_job *reading)
{
	manager->node.reading = NULL;
	if (reading->fault.code < 0 ||
	    apply_secrets(manager, &reading->secrets, &reading->fault) < 0)
		manager_on_config(manager, &reading->fault, "using the previous CHAP secrets");
}

static void on_secrets(struct pool_job *job)
{
	struct secrets_job *reading = container_of(job, struct secrets_job, job);

	if (reading->manager)
		finish_secrets_job(reading->manager, reading);
	secret_memory_free(reading, sizeof(*reading));
}

static void abandon_secrets_job(struct manager_node *node)
{
	if (node->reading)
		node->reading->manager = NULL;
	node->reading = NULL;
}

void node_reload_secrets(struct manager *manager)
{
	struct secrets_job *reading = secret_memory_new(sizeof(*reading));

	if (!reading)
		return;
	abandon_secrets_job(&manager->node);
	manager->node.reading = reading;
	reading->manager = manager;
	reading->chap = manager->setup.config->chap;
	reading->job = (struct pool_job){
		.run = run_secrets,
		.done = on_secrets,
		.queue = POOL_QUEUE_FILES,
	};
	pool_submit(manager->setup.pool, &reading->job);
}

struct interned_name {
	struct interned_name *next;
	char text[ISCSI_NAME_SIZE];
};

const char *node_intern_name(struct manager *manager, const char *name)
{
	struct interned_name *kept;

	for (kept = manager->node.names; kept; kept = kept->next)
		if (strcmp(kept->text, name) == 0)
			return kept->text;
	kept = calloc(1, sizeof(*kept));
	if (!kept)
		return NULL;
	snprintf(kept->text, sizeof(kept->text), "%s", name);
	kept->next = manager->node.names;
	manager->node.names = kept;
	return kept->text;
}

void node_free(struct manager *manager)
{
	while (manager->node.names) {
		struct interned_name *next = manager->node.names->next;

		free(manager->node.names);
		manager->node.names = next;
	}
	abandon_secrets_job(&manager->node);
	corosync_watch_free(manager->node.corosync);
}

const char *manager_node_name(const struct manager *manager)
{
	return manager->node.name;
}

enum manager_name_source manager_node_name_source(const struct manager *manager)
{
	return manager->node.source;
}

static void on_stored(void *owner, int code, const struct fault *fault)
{
	struct node_change *change = owner;
	struct manager *manager = change->manager;

	manager->node.pending_changes--;
	if (code < 0) {
		command_fail(change->command, fault);
		if (manager->node.pending_changes == 0)
			manager->node.planned = manager->node.stored;
	} else {
		previous_secret_on_change(manager,
					  choose_target_secret(&change->node.target_secret,
							       &manager->node.target_secret));
		manager->node.stored = change->node;
		select_name(manager);
		node_ids_read(manager);
		isns_servers_on_name(manager);
		origin_event(&manager->node.origin, EVENT_STATE_CHANGE, MANAGER_EVENT_NOTICE,
			     "node settings changed");
	}
	command_release(change->command);
	free(change);
}

int node_store(struct manager *manager, const struct store_node *node,
	       const struct manager_reply *reply, struct fault *fault)
{
	const struct store_change put = { .kind = STORE_PUT_NODE, .node = *node };
	cleanup(freep) struct node_change *change = calloc(1, sizeof(*change));
	int code;

	if (!change)
		return fault_set(fault, -ENOMEM, "cannot change the node settings: out of memory");
	change->manager = manager;
	change->node = *node;
	code = command_new(manager, reply, &change->command, fault);
	if (code < 0)
		return code;
	code = manager_store(manager, &put, 1, on_stored, change, fault);
	if (code < 0) {
		command_discard(change->command);
		return code;
	}
	manager->node.planned = *node;
	manager->node.pending_changes++;
	take(change);
	return 0;
}

static bool is_stored(const struct manager *manager, const struct store_node *node)
{
	const struct store_node *stored = &manager->node.stored;

	return manager->node.pending_changes == 0 && strcmp(node->name, stored->name) == 0 &&
	       node->cluster_id == stored->cluster_id && node->node_id == stored->node_id &&
	       secret_same(manager->setup.secret_key, &node->target_secret, &stored->target_secret);
}

int node_set(struct manager *manager, const struct store_node *node,
	     const struct manager_reply *reply, struct fault *fault)
{
	if (is_stored(manager, node))
		return command_reply_unchanged(manager, reply, "node",
					       "already set; nothing changed", fault);
	return node_store(manager, node, reply, fault);
}

int manager_node_set_name(struct manager *manager, const char *name,
			  const struct manager_reply *reply, struct fault *fault)
{
	struct store_node node = manager->node.planned;
	int code;

	if (manager->node.source == MANAGER_NAME_CONFIGURED)
		return fault_set_cause(fault, CAUSE_SET_BY_CONFIGURATION, -EPERM,
				       "the initiator name is set in pathd.conf; change it there");
	code = iscsi_name_normalize(name, node.name, fault);
	if (code < 0)
		return code;
	return node_set(manager, &node, reply, fault);
}

static int set_target_secret(struct manager *manager, const struct manager_chap_default *chap,
			     const struct manager_reply *reply, struct fault *fault)
{
	struct store_node node = manager->node.planned;
	int code = 0;

	memset(&node.target_secret, 0, sizeof(node.target_secret));
	if (chap->secret)
		code = secret_seal(manager->setup.secret_key, chap->secret, &node.target_secret,
				   fault);
	if (code < 0)
		return code;
	return node_set(manager, &node, reply, fault);
}

int manager_node_set_chap(struct manager *manager, const struct manager_chap_default *chap,
			  const struct manager_reply *reply, struct fault *fault)
{
	if (chap->target)
		return fault_set_cause(
			fault, CAUSE_CREDENTIALS_NOT_GLOBAL, -EOPNOTSUPP,
			"set the credentials for a specific target with `pathctl target "
			"add` or `pathctl login`");
	if (!chap->incoming)
		return fault_set_cause(fault, CAUSE_CREDENTIALS_NOT_GLOBAL, -EOPNOTSUPP,
				       "the initiator's CHAP user and secret cannot be set "
				       "globally; set them for a portal, target or login");
	return set_target_secret(manager, chap, reply, fault);
}
