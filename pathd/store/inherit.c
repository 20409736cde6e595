/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "inherit.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "util/memory.h"
#include "store.h"

#define CHANGES_PER_LOGIN 2

struct transfer {
	const struct inherit_side *early;
	const struct inherit_side *successor;
	const char *boot;
	struct store_image early_image; /* the early-boot instance's database */
	struct store_image own;
	struct store_change *changes;
	size_t count;
};

static void transfer_cleanup(struct transfer *transfer)
{
	store_image_free(&transfer->early_image);
	store_image_free(&transfer->own);
	free(transfer->changes);
}

static struct store_change *add_change(struct transfer *transfer, enum store_op op,
				       const struct store_table *table)
{
	transfer->changes[transfer->count].op = op;
	transfer->changes[transfer->count].table = table;
	return &transfer->changes[transfer->count++];
}

/* ---- slots ---- */

/*
 * Return whether @own is a current login to the target. Logins of earlier boots expire at this
 * start.
 */
static bool is_current_login(const struct transfer *transfer, const struct store_login *own,
			     const char *target_name)
{
	return strcmp(own->target_name, target_name) == 0 &&
	       (!*own->boot || strcmp(own->boot, transfer->boot) == 0);
}

/* Return whether @slot has already been assigned to another early login. */
static bool is_slot_assigned(const struct transfer *transfer, const char *target_name,
			     uint16_t slot)
{
	for (size_t i = 0; i < transfer->count; i++) {
		const struct store_change *change = &transfer->changes[i];

		if (change->op == STORE_FORCE_ISID && change->isid.slot == slot &&
		    strcmp(change->isid.target_name, target_name) == 0)
			return true;
	}
	return false;
}

static const struct store_login *find_own_login(const struct transfer *transfer,
						const char *target_name, uint16_t slot,
						bool previous)
{
	for (size_t i = 0; i < transfer->own.login_count; i++) {
		const struct store_login *own = &transfer->own.logins[i];

		if (is_current_login(transfer, own, target_name) && own->slot == slot &&
		    own->is_previous == previous)
			return own;
	}
	return NULL;
}

static const struct store_login *find_matching_login(const struct transfer *transfer,
						     const struct store_login *login)
{
	for (size_t i = 0; i < transfer->own.login_count; i++) {
		const struct store_login *own = &transfer->own.logins[i];

		if (is_current_login(transfer, own, login->target_name) && !own->is_previous &&
		    iscsi_address_equal(&own->address, &login->address) &&
		    strcmp(own->from, login->from) == 0 &&
		    !is_slot_assigned(transfer, own->target_name, own->slot))
			return own;
	}
	return NULL;
}

static uint16_t find_free_slot(const struct transfer *transfer, const char *target_name)
{
	uint16_t slot = 0;

	while (find_own_login(transfer, target_name, slot, false) ||
	       is_slot_assigned(transfer, target_name, slot))
		slot++;
	return slot;
}

/* ---- logins ---- */

static int reseal(const struct transfer *transfer, struct secret_sealed *sealed,
		  struct fault *fault)
{
	cleanup(secret_wipe) struct secret secret = { 0 };

	if (sealed->length == 0)
		return 0;
	if (secret_unseal(transfer->early->key, sealed, &secret, fault) < 0)
		return fault->code;
	return secret_seal(transfer->successor->key, &secret, sealed, fault);
}

/* Returns NULL if the login was never attempted. */
static const struct store_isid *find_isid(const struct transfer *transfer,
					  const struct store_login *login)
{
	const char *name = *login->initiator_name ? login->initiator_name
						  : transfer->early_image.node.name;

	for (size_t i = 0; i < transfer->early_image.isid_count; i++) {
		const struct store_isid *isid = &transfer->early_image.isids[i];

		if (isid->slot == login->slot &&
		    strcmp(isid->target_name, login->target_name) == 0 &&
		    strcmp(isid->initiator_name, name) == 0)
			return isid;
	}
	return NULL;
}

/*
 * Return whether to keep the early credentials as a fallback. The successor's own credentials may
 * be older than the firmware's, and they cannot be fixed while the disk is unreachable.
 */
static bool needs_early_credentials(const struct transfer *transfer, const struct store_login *own,
				    const struct store_credentials *early)
{
	const struct store_credentials *stored = &own->options.credentials;

	if (find_own_login(transfer, own->target_name, own->slot, true) ||
	    early->auth < stored->auth)
		return false;
	return stored->auth != early->auth || strcmp(stored->user, early->user) != 0 ||
	       !secret_same(transfer->successor->key, &stored->secret, &early->secret) ||
	       !secret_same(transfer->successor->key, &stored->target_secret,
			    &early->target_secret);
}

static int inherit_login(struct transfer *transfer, const struct store_login *early,
			 struct fault *fault)
{
	const struct store_isid *isid = find_isid(transfer, early);
	const struct store_login *own = find_matching_login(transfer, early);
	struct store_login login = *early;
	struct store_credentials *credentials = &login.options.credentials;
	struct store_isid *kept;

	if (!isid || early->is_previous)
		return 0;
	if (reseal(transfer, &credentials->secret, fault) < 0 ||
	    reseal(transfer, &credentials->target_secret, fault) < 0)
		return fault->code;
	login.slot = own ? own->slot : find_free_slot(transfer, early->target_name);
	kept = &add_change(transfer, STORE_FORCE_ISID, &store_isids)->isid;
	*kept = *isid;
	kept->slot = login.slot;
	if (own && !needs_early_credentials(transfer, own, credentials))
		return 0;
	login.id = store_next_login_id(transfer->successor->store);
	login.is_previous = own != NULL;
	memcpy(login.initiator_name, isid->initiator_name, sizeof(login.initiator_name));
	snprintf(login.boot, sizeof(login.boot), "%s", transfer->boot);
	add_change(transfer, STORE_PUT, &store_logins)->login = login;
	return 0;
}

/* A host without a stored initiator name adopts the one with which the early logins succeeded. */
static void inherit_name(struct transfer *transfer)
{
	struct store_node *node;

	if (transfer->count == 0 || *transfer->own.node.name)
		return;
	node = &add_change(transfer, STORE_UPDATE, &store_node_settings)->node;
	*node = transfer->own.node;
	memcpy(node->name, transfer->early_image.node.name, sizeof(node->name));
}

int inherit_logins(const struct inherit_side *early, const struct inherit_side *successor,
		   const char *boot, struct fault *fault)
{
	cleanup(transfer_cleanup) struct transfer transfer = { .early = early,
							       .successor = successor,
							       .boot = boot };
	const struct store_image *early_image = &transfer.early_image;

	if (store_load(early->store, &transfer.early_image, fault) < 0 ||
	    store_load(successor->store, &transfer.own, fault) < 0)
		return fault->code;
	transfer.changes = memory_new_array(early_image->login_count * CHANGES_PER_LOGIN +
						    early_image->spelling_count + 1,
					    sizeof(*transfer.changes));
	for (size_t i = 0; i < early_image->login_count; i++)
		if (inherit_login(&transfer, &early_image->logins[i], fault) < 0)
			return fault->code;
	inherit_name(&transfer);
	for (size_t i = 0; i < early_image->spelling_count; i++)
		add_change(&transfer, STORE_PUT, &store_spellings)->spelling =
			early_image->spellings[i];
	return transfer.count > 0
		       ? store_apply(successor->store, transfer.changes, transfer.count, fault)
		       : 0;
}
