/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The command line of iscsiadm(8), in any order and spelling that getopt_long() accepts. */
#pragma once

#include <stddef.h>

#include "base/fault.h"

enum adm_mode {
	ADM_DISCOVERY,
	ADM_DISCOVERYDB,
	ADM_NODE,
	ADM_SESSION,
	ADM_IFACE,
	ADM_FIRMWARE,
	ADM_HOST,
};

/** Flags for -o. A discovery can combine several. */
enum adm_operation {
	ADM_NEW = 1,
	ADM_DELETE = 2,
	ADM_UPDATE = 4,
	ADM_SHOW = 8,
	ADM_NONPERSISTENT = 16,
	ADM_APPLY = 32,
	ADM_FLASH_NODE = 64, /* login and logout, which only the host mode has */
};

#define ADM_SETTINGS_MAX 64   /* our own limit */
#define ADM_INTERFACES_MAX 16 /* our own limit */

/** -n NAME -v VALUE */
struct adm_setting {
	const char *name;
	const char *value;
};

/** The strings point into argv, or are NULL. */
struct adm_options {
	bool help;
	bool version;
	bool sync;
	bool has_mode;
	enum adm_mode mode; /* valid if has_mode */
	unsigned int operations;
	int print; /* the level of -P; -1 if not given */

	bool login;
	bool add_session; /* with login: one more session, regardless of nr_sessions */
	bool logout;
	bool rescan;
	bool stats;
	bool discover;
	bool no_wait;
	bool show_secrets;
	const char *login_all; /* "all", "manual", "automatic", "onboot" */
	const char *logout_all;

	const char *type;
	const char *target;
	const char *portal;
	const char *session;
	const char *interfaces[ADM_INTERFACES_MAX];
	size_t interface_count;
	struct adm_setting settings[ADM_SETTINGS_MAX];
	size_t setting_count;
};

/**
 * adm_options_parse - parse the command line, ignoring arguments that are not options.
 *
 * If several actions are given, @out has only the one that open-iscsi would perform. Except in a
 * discovery, ->operations has at most one flag.
 *
 * Returns 0, or -EINVAL in @fault.
 */
int adm_options_parse(int argc, char **argv, struct adm_options *out, struct fault *fault);
