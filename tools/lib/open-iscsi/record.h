/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads and writes open-iscsi's records: nodes with their credentials, discovery portals and
 * interfaces. Each record is a file of `KEY = VALUE` lines below one directory. pathd's front ends
 * keep this format unchanged, because callers of iscsiadm read and copy these files, and so that an
 * administrator can return to open-iscsi.
 * Source: the files that iscsiadm 2.1.8 writes and reads.
 *
 *   nodes/TARGET/ADDRESS,PORT,TAG/IFACE      a node
 *   nodes/TARGET/ADDRESS,PORT                a node whose portal group tag is unknown
 *   send_targets/ADDRESS,PORT/st_config      a discovery portal
 *   send_targets/ADDRESS,PORT/TARGET,ADDRESS,PORT,TAG,IFACE
 *                                            a symlink to the directory of a discovered node;
 *                                            below static/ for a manually added node
 *   ifaces/NAME                              an interface
 *
 * IPv6 addresses have no brackets in these names. No function here prints a secret, but
 * record_get() and record_format() can return secrets in clear text. All functions that take a
 * directory may block.
 */
#pragma once

#include <stddef.h>

#include "base/fault.h"

enum record_kind {
	RECORD_NODE,
	RECORD_SENDTARGETS, /* `iscsiadm -m discoverydb -t sendtargets` */
	RECORD_IFACE,
};

/** Output formats of record_format(). */
enum record_view {
	RECORD_FILE,   /* the file format: secrets in clear text, empty keys omitted */
	RECORD_MASKED, /* like `iscsiadm -o show`: all keys, `<empty>`, secrets as ******** */
	RECORD_CLEAR,  /* like `iscsiadm -o show -S`: all keys, secrets in clear text */
};

struct record;

/** record_new - create a record with open-iscsi's defaults. Returns NULL if out of memory. */
struct record *record_new(enum record_kind kind);
void record_free(struct record *record);
void record_freep(struct record **record); /* for cleanup() */

/**
 * record_read_defaults - apply the settings in iscsid.conf, which are meant for new records only.
 * @path: normally /etc/iscsi/iscsid.conf; a missing file is not an error
 *
 * Ignores keys that this kind of record does not have, such as the settings of iscsid itself.
 */
int record_read_defaults(struct record *record, const char *path, struct fault *fault);

enum record_kind record_kind(const struct record *record);

/** record_is_valid_key - whether @kind has this key. iscsiadm rejects other keys with status 7. */
bool record_is_valid_key(enum record_kind kind, const char *key);

/**
 * record_get - return the value of @key, for example "node.session.auth.username".
 *
 * Returns the built-in default if the record does not set the key. An empty value or `<empty>`
 * leaves a key unset. Returns "" for an unset key without a default; never NULL. The result is
 * valid until the record changes.
 */
const char *record_get(const struct record *record, const char *key);

/**
 * record_set - set a key in memory. Use record_save() to write the record.
 * @value: "" clears the key. Leading and trailing whitespace is dropped, as the format has no
 *   quoting.
 *
 * Returns 0, -EINVAL (unknown key, or a line break in the value) or -ENOMEM. The text in @fault
 * never contains the value.
 */
int record_set(struct record *record, const char *key, const char *value, struct fault *fault);

/**
 * record_mark_explicit - note that the user has set @key, which the value alone does not show if it
 * equals the default. The mark is a comment in the record's file. Returns 0 or -ENOMEM.
 */
int record_mark_explicit(struct record *record, const char *key);
bool record_is_explicit(const struct record *record, const char *key);

/**
 * record_next_unknown - find the next key with a value that only a newer open-iscsi knows.
 * @position: 0 before the first call
 */
bool record_next_unknown(const struct record *record, size_t *position, const char **key);

/**
 * record_parse - parse the contents of one record file.
 *
 * Unknown keys are preserved and written back. Returns 0 and sets *out, or -EINVAL or -ENOMEM.
 */
int record_parse(enum record_kind kind, const char *text, struct record **out, struct fault *fault);

/**
 * record_format - format a record as lines from `# BEGIN RECORD` to `# END RECORD`.
 *
 * Returns a string that the caller frees, or NULL if out of memory.
 */
char *record_format(const struct record *record, enum record_view view);

/** All records of one kind, sorted by file name. */
struct record_list {
	struct record **records;
	size_t count;
	char **errors; /* one error message, with the file name, per invalid file */
	size_t error_count;
};

/**
 * record_list_read_nodes - read the node records of @target, ignoring case, or with NULL all of them.
 * @out: release it with record_list_free(), even after an error
 */
int record_list_read_nodes(const char *dir, const char *target, struct record_list *out,
			   struct fault *fault);

/**
 * record_list_read - read all records of one kind. A missing or empty directory is not an error.
 * @dir: see record_directory()
 * @out: release it with record_list_free(), even after an error
 */
int record_list_read(const char *dir, enum record_kind kind, struct record_list *out,
		     struct fault *fault);
void record_list_free(struct record_list *list); /* also usable with cleanup() */

/**
 * record_save - atomically write the record's file, readable only by root.
 *
 * The file name is built from these keys:
 * - node: node.name, node.conn[0].address and .port, node.tpgt and iface.iscsi_ifacename
 * - discovery portal: discovery.sendtargets.address and .port
 * - interface: iface.iscsi_ifacename
 *
 * If the name has changed since the record was read, for example because a node's tag is now known,
 * the old file is removed. For a node, a symlink is created according to node.discovery_type
 * (`static` or `send_targets`), node.discovery_address and node.discovery_port.
 *
 * Returns 0, -EINVAL (a key is empty or not valid in a file name), or the errno of a file
 * operation.
 */
int record_save(const char *dir, struct record *record, struct fault *fault);

/**
 * record_supersede - make the new @record replace @before, whose file is removed when @record is
 * saved.
 *
 * Returns 0 or -ENOMEM.
 */
int record_supersede(struct record *record, const struct record *before);

/**
 * record_delete - remove a record's file, its symlink and any directories that become empty.
 *
 * For a discovery portal, this removes its symlinks but not the nodes that it discovered, which
 * have its address in node.discovery_address. Returns 0, -ENOENT, or the errno of a file operation.
 */
int record_delete(const char *dir, const struct record *record, struct fault *fault);

/**
 * record_lock - lock the records against other pathd programs for a read-modify-write sequence.
 *
 * Creates the directory if necessary. Returns a file descriptor, whose close() releases the lock,
 * or a negative errno.
 */
int record_lock(const char *dir, struct fault *fault);

/**
 * record_directory - find open-iscsi's record directory: /etc/iscsi (Debian) or /var/lib/iscsi.
 * @root: path prefix; "" for this host
 *
 * Picks the first directory that has node records, or else the first that has other records. If
 * neither has records, picks /var/lib/iscsi unless it is empty or missing. Returns a string that
 * the caller frees, or NULL if out of memory.
 */
char *record_directory(const char *root);
