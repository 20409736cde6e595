/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The early-boot instance (pathd --early). It creates the maps that the system needs before the
 * state directory is available, both in the initramfs and afterwards, until the regular daemon
 * takes over. It keeps its state below the run directory.
 */
#pragma once

struct config;
struct fault;
struct secret_key;
struct store;

/**
 * early_configure - reduce @config to the session and map settings that apply during early boot.
 *
 * Returns 0 or -ENAMETOOLONG.
 */
int early_configure(struct config *config, struct fault *fault);

/**
 * early_open_store - open or create the state database of the early-boot instance, which yields the
 * same ISIDs at every boot. Returns 0 and sets *out, or a negative errno in @fault.
 */
int early_open_store(const char *state_dir, struct store **out, struct fault *fault);

/** early_has_state - return whether an early-boot instance has left state to be taken over. */
bool early_has_state(const char *run_dir);

/** early_is_needed - return whether the system may depend on the kernel data plane. Blocks. */
bool early_is_needed(void);

/**
 * early_import_state - import the early-boot instance's logins, then delete its state directory.
 * @store, @key: the open state directory that receives the logins
 *
 * The early-boot instance must have exited. Blocks.
 */
int early_import_state(const char *run_dir, struct store *store, const struct secret_key *key,
		       struct fault *fault);
