/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Transfers state from the early-boot instance, whose state directory is in memory, to its
 * successor. The successor needs the logins with their secrets (valid for this boot only) and the
 * ISIDs in order to reconnect the early sessions.
 */
#pragma once

struct fault;
struct secret_key;
struct store;

/** An open state directory. */
struct inherit_side {
	struct store *store;
	const struct secret_key *key;
};

/**
 * inherit_logins - copy the attempted logins of @early to @successor in one transaction.
 * @boot: the kernel's current boot ID
 *
 * If @successor already has a login with the same portal and interface, that login receives the
 * early ISID. The early credentials are stored as its previous credentials, unless they are the
 * same or use a weaker authentication method, or it already has previous credentials. The call is
 * idempotent. Returns 0, or a negative errno in @fault. Blocks.
 */
int inherit_logins(const struct inherit_side *early, const struct inherit_side *successor,
		   const char *boot, struct fault *fault);
