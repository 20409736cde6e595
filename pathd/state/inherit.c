/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "inherit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "store.h"

#define CHANGES_OF_A_LOGIN 2

struct estate {
	const struct inherit_side *early;
	const struct inherit_side *heir;
	const char *boot;
	struct store_image left; /* the early-boot instance's database */
	struct store_image own;
	struct store_change *changes;
	size_t count;
};

static void estate_end(struct estate *estate)
{
	store_image_free(&estate->left);
	store_image_free(&estate->own);
	free(estate->changes);
}

static struct store_change *add_change(struct estate *estate, enum store_change_kind kind)
{
	estate->changes[estate->count].kind = kind;
	return &estate->changes[estate->count++];
}

/* ---- slots ---- */

/*
 * Return whether @own is a current login to the target. Logins of earlier boots expire at this
 * start.
 */
static bool counts(const struct estate *estate, const struct store_login *own, const char *target_name)
{
	return strcmp(own->target_name, target_name) == 0 &&
	       (!*own->boot || strcmp(own->boot, estate->boot) == 0);
}

/* Return whether @slot has already been assigned to another early login. */
static bool is_given(const struct estate *estate, const char *target_name, uint16_t slot)
{
	for (size_t i = 0; i < estate->count; i++) {
		const struct store_change *change = &estate->changes[i];

		if (change->kind == STORE_REPLACE_ISID && change->isid.slot == slot &&
		    strcmp(change->isid.target_name, target_name) == 0)
			return true;
	}
	return false;
}

static const struct store_login *own_at(const struct estate *estate, const char *target_name,
					uint16_t slot, bool former)
{
	for (size_t i = 0; i < estate->own.login_count; i++) {
		const struct store_login *own = &estate->own.logins[i];

		if (counts(estate, own, target_name) && own->slot == slot && own->former == former)
			return own;
	}
	return NULL;
}

static const struct store_login *find_same_way(const struct estate *estate, const struct store_login *login)
{
	for (size_t i = 0; i < estate->own.login_count; i++) {
		const struct store_login *own = &estate->own.logins[i];

		if (counts(estate, own, login->target_name) && !own->former &&
		    iscsi_address_equal(&own->address, &login->address) &&
		    strcmp(own->from, login->from) == 0 && !is_given(estate, own->target_name, own->slot))
			return own;
	}
	return NULL;
}

static uint16_t find_free_slot(const struct estate *estate, const char *target_name)
{
	uint16_t slot = 0;

	while (own_at(estate, target_name, slot, false) || is_given(estate, target_name, slot))
		slot++;
	return slot;
}

/* ---- logins ---- */

static int reseal(const struct estate *estate, struct secret_sealed *sealed, struct fault *fault)
{
	cleanup(secret_wipe) struct secret secret = { 0 };

	if (sealed->length == 0)
		return 0;
	if (secret_unseal(estate->early->key, sealed, &secret, fault) < 0)
		return fault->code;
	return secret_seal(estate->heir->key, &secret, sealed, fault);
}

/* Returns NULL if the login was never attempted. */
static const struct store_isid *find_isid(const struct estate *estate, const struct store_login *login)
{
	const char *name = *login->initiator_name ? login->initiator_name : estate->left.node.name;

	for (size_t i = 0; i < estate->left.isid_count; i++) {
		const struct store_isid *isid = &estate->left.isids[i];

		if (isid->slot == login->slot && strcmp(isid->target_name, login->target_name) == 0 &&
		    strcmp(isid->initiator_name, name) == 0)
			return isid;
	}
	return NULL;
}

/*
 * Return whether to keep the early credentials as a fallback. The successor's own credentials may
 * be older than the firmware's, and they cannot be fixed while the disk is unreachable.
 */
static bool needs_former(const struct estate *estate, const struct store_login *own,
			 const struct store_credentials *early)
{
	const struct store_credentials *its = &own->options.credentials;

	if (own_at(estate, own->target_name, own->slot, true) || early->auth < its->auth)
		return false;
	return its->auth != early->auth || strcmp(its->user, early->user) != 0 ||
	       !secret_same(estate->heir->key, &its->secret, &early->secret) ||
	       !secret_same(estate->heir->key, &its->target_secret, &early->target_secret);
}

static int inherit_login(struct estate *estate, const struct store_login *early, struct fault *fault)
{
	const struct store_isid *isid = find_isid(estate, early);
	const struct store_login *own = find_same_way(estate, early);
	struct store_login login = *early;
	struct store_credentials *credentials = &login.options.credentials;
	struct store_isid *kept;

	if (!isid || early->former)
		return 0;
	if (reseal(estate, &credentials->secret, fault) < 0 ||
	    reseal(estate, &credentials->target_secret, fault) < 0)
		return fault->code;
	login.slot = own ? own->slot : find_free_slot(estate, early->target_name);
	kept = &add_change(estate, STORE_REPLACE_ISID)->isid;
	*kept = *isid;
	kept->slot = login.slot;
	if (own && !needs_former(estate, own, credentials))
		return 0;
	login.id = store_next_login_id(estate->heir->store);
	login.former = own != NULL;
	memcpy(login.initiator_name, isid->initiator_name, sizeof(login.initiator_name));
	snprintf(login.boot, sizeof(login.boot), "%s", estate->boot);
	add_change(estate, STORE_PUT_LOGIN)->login = login;
	return 0;
}

/* A host without a stored initiator name adopts the one with which the early logins succeeded. */
static void inherit_name(struct estate *estate)
{
	struct store_node *node;

	if (estate->count == 0 || *estate->own.node.name)
		return;
	node = &add_change(estate, STORE_PUT_NODE)->node;
	*node = estate->own.node;
	memcpy(node->name, estate->left.node.name, sizeof(node->name));
}

int inherit_logins(const struct inherit_side *early, const struct inherit_side *heir, const char *boot,
		   struct fault *fault)
{
	cleanup(estate_end) struct estate estate = { .early = early, .heir = heir, .boot = boot };
	const struct store_image *left = &estate.left;

	if (store_load(early->store, &estate.left, fault) < 0 || store_load(heir->store, &estate.own, fault) < 0)
		return fault->code;
	estate.changes = calloc(left->login_count * CHANGES_OF_A_LOGIN + left->spelling_count + 1,
				sizeof(*estate.changes));
	if (!estate.changes)
		return fault_set(fault, -ENOMEM, "no memory for the early logins");
	for (size_t i = 0; i < left->login_count; i++)
		if (inherit_login(&estate, &left->logins[i], fault) < 0)
			return fault->code;
	inherit_name(&estate);
	for (size_t i = 0; i < left->spelling_count; i++)
		add_change(&estate, STORE_PUT_SPELLING)->spelling = left->spellings[i];
	return estate.count > 0 ? store_apply(heir->store, estate.changes, estate.count, fault) : 0;
}
