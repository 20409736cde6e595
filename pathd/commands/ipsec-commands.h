/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Portals that must be reached through IPsec. All functions run in the main event loop and never
 * block.
 */
#pragma once

#include "commands.h"

struct command;
struct json_object;
struct secret;

/**
 * manager_ipsec_add - require IPsec for all traffic to @portal from now on. The setting is stored,
 * and remains even if the key exchange fails.
 * @portal: a numeric address, with or without a port
 * @key: the pre-shared key; NULL if the keys are managed outside pathd
 * @force: drop existing unencrypted sessions to the portal; without it they cause -EBUSY
 *
 * Reports one part, which states whether IPsec now protects the portal.
 */
int manager_ipsec_add(struct manager *manager, const char *portal, const struct secret *key,
		      bool force, const struct manager_reply *reply, struct fault *fault);

/**
 * manager_ipsec_remove - allow unencrypted traffic to @portal again.
 * @force: drop existing IPsec sessions to the portal; without it they cause -EBUSY
 */
int manager_ipsec_remove(struct manager *manager, const char *portal, bool force,
			 const struct manager_reply *reply, struct fault *fault);

/**
 * ipsec_apply_config - apply the [ipsec] sections, with effect on all logins that start afterwards.
 * @reload: receives a part for each change or error; NULL at startup
 *
 * Skips a portal that has unencrypted sessions. The setting is stored, so that a lost or invalid
 * file never disables the encryption.
 */
void ipsec_apply_config(struct manager *manager, struct command *reload, bool dry_run);

/** manager_describe_ipsec - return a new JSON array of IpsecPortal. Keys are never included. */
struct json_object *manager_describe_ipsec(struct manager *manager);
