/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Chooses the initiator name of a host for which none has been configured. */
#pragma once

#include "pathd/iscsi-name.h"

struct fault;

/** open-iscsi's initiator name file. Targets may already know the host by that name. */
#define HOST_NAME_FILE "/etc/iscsi/initiatorname.iscsi"

#define HOST_NAME_VALUE_SIZE 512

/** host_name_file_value - read the first value of @key from such a file. Returns -ENOENT if there is none. */
int host_name_file_value(const char *path, const char *key, char value[HOST_NAME_VALUE_SIZE]);

/**
 * host_name_read - read the initiator name from a file in open-iscsi's format. It keeps its capital
 * letters, as iscsid sends them, because some targets compare their access lists bytewise.
 * @out: unchanged on failure
 *
 * Returns 0, or in @fault: -ENOENT (no file, or no name in it), -EINVAL (not a valid iSCSI name),
 * or the error from opening the file. Blocks.
 */
int host_name_read(const char *path, char out[ISCSI_NAME_SIZE], struct fault *fault);

/**
 * host_name_generate - generate an initiator name from the host name and a random suffix.
 *
 * The result differs between calls, so the caller must store it. Returns 0, or a negative errno
 * in @fault if getrandom() fails. Blocks only early in the boot, until the kernel has entropy.
 */
int host_name_generate(char out[ISCSI_NAME_SIZE], struct fault *fault);
