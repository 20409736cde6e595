/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * An iscsiadm(8) replacement on top of pathd, for programs that call iscsiadm. Records are stored
 * in open-iscsi's own files, and pathd manages the sessions. Each mode is one function that returns
 * the exit status.
 */
#pragma once

#include <stdio.h>

#include "options.h"
#include "status.h"

#define ADM_VERSION "2.1.8"          /* the open-iscsi version whose formats are imitated */
#define ADM_QUERY_TIMEOUT_MS 10000   /* for calls that do not involve a target */
#define ADM_TARGET_TIMEOUT_MS 120000 /* for calls that wait for a target */

struct adm {
	const struct adm_options *options;
	FILE *out;
	FILE *errors;
	char *directory; /* directory of the records */
	char *settings;  /* path of iscsid.conf: defaults for new records, and global settings */
};

/** adm_error - print "iscsiadm: …" to adm->errors. Returns @status. */
enum adm_status adm_error(const struct adm *adm, enum adm_status status, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/** adm_is_enabled - return whether iscsid.conf sets @key to Yes. Reads the file. */
bool adm_is_enabled(const struct adm *adm, const char *key);

/** adm_main - run iscsiadm. $PATHD_ISCSI_ROOT sets another root directory for the records. */
int adm_main(int argc, char **argv, FILE *out, FILE *errors);

enum adm_status adm_node(struct adm *adm);
enum adm_status adm_session(struct adm *adm);
enum adm_status adm_discovery(struct adm *adm);
enum adm_status adm_iface(struct adm *adm);
