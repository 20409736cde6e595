/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * CHAP secrets. They are read from a file or descriptor, held sealed (encrypted) except during a
 * login, wiped after use, and never logged.
 *
 * Sealing uses AES-256-GCM with the key in STATE_DIR/secret.key. It protects copies of the
 * database; it does not protect against root on this host. A core dump contains only sealed
 * secrets, because the key and all plaintext that outlives a function call are in MADV_DONTDUMP
 * memory.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/iscsi-chap.h"

struct fault;
struct secret_key;

#define SECRET_MAX ISCSI_CHAP_SECRET_MAX /* bytes */
/* our limit: an attacker who impersonates the portal once can guess keys offline */
#define SECRET_IPSEC_MIN 16

/** A plaintext secret. Keep it on the stack for one login, then call secret_wipe(). */
struct secret {
	uint8_t bytes[SECRET_MAX];
	uint8_t length; /* 0: none */
};

/** An encrypted secret, safe to store and copy. All zeroes: no secret. */
struct secret_sealed {
	uint8_t nonce[12];
	uint8_t tag[16];
	uint8_t bytes[SECRET_MAX];
	uint8_t length; /* 0: none */
};

/**
 * secret_parse - parse a secret given as text, or as hex digits after `0x`.
 * @text: @length bytes; one trailing LF or CRLF is dropped, and NUL bytes are rejected
 * @exceptions: mask of iscsi_chap_exception
 *
 * Returns 0, or -EINVAL with @out wiped. The message in @fault states the violated rule and never
 * contains the secret.
 */
int secret_parse(const char *text, size_t length, unsigned int exceptions, struct secret *out,
		 struct fault *fault);

/**
 * secret_read_fd - read to end of file, then call secret_parse(). Blocks.
 * secret_read_file - call secret_read_fd() on @path. Returns -EPERM for a world-readable or
 * world-writable file.
 */
int secret_read_fd(int fd, unsigned int exceptions, struct secret *out, struct fault *fault);
int secret_read_file(const char *path, unsigned int exceptions, struct secret *out,
		     struct fault *fault);

/** secret_memory_new - allocate @size zeroed bytes excluded from core dumps; NULL on failure. */
void *secret_memory_new(size_t size);

/** secret_memory_free - unmap the memory, so that no copy remains. NULL is allowed. */
void secret_memory_free(void *memory, size_t size);

/** For `cleanup(secret_wipe) struct secret secret = { 0 }`. */
void secret_wipe(struct secret *secret);

/** Compare two secrets. Takes constant time if their lengths are equal. */
bool secret_equal(const struct secret *a, const struct secret *b);

/**
 * secret_key_open - read STATE_DIR/secret.key, or create it (0600, 32 random bytes, synced).
 *
 * Returns -EPERM if the file grants any permission to group or others. Blocks; for startup.
 */
int secret_key_open(const char *state_dir, struct secret_key **out, struct fault *fault);

/** Wipe and free the key. NULL is allowed. */
void secret_key_free(struct secret_key *key);

/** For `cleanup(secret_key_freep) struct secret_key *key`. */
void secret_key_freep(struct secret_key **key);

/** secret_seal - encrypt with a fresh nonce. Returns 0 or -EIO (no random bytes). */
int secret_seal(const struct secret_key *key, const struct secret *secret,
		struct secret_sealed *out, struct fault *fault);

/**
 * secret_unseal - decrypt a secret. The caller must wipe @out.
 *
 * A sealed secret of length 0 yields length 0. Returns 0, or -EBADMSG if the secret is corrupt or
 * was sealed with another key. Never blocks.
 */
int secret_unseal(const struct secret_key *key, const struct secret_sealed *sealed,
		  struct secret *out, struct fault *fault);

/** secret_same - compare two sealed secrets by plaintext; their ciphertexts differ anyway. */
bool secret_same(const struct secret_key *key, const struct secret_sealed *a,
		 const struct secret_sealed *b);
