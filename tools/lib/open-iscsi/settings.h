/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Translates the settings in open-iscsi's records to pathd's login options, for both iscsiadm and
 * `pathctl import`. The caller handles the keys that identify a record, select its interface, or
 * hold its credentials and startup mode.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/login-options.h"

#define SETTING_DEFAULT_SILENCE_S \
	10 /* the default of nop-timeout, and the sum of iscsid's NOP timers */

struct record;

enum setting_effect {
	SETTING_OPTION,      /* a login option has the same effect */
	SETTING_SAME,        /* pathd behaves the same without an option */
	SETTING_UNSUPPORTED, /* pathd behaves differently */
	SETTING_INVALID,     /* open-iscsi does not accept the value either */
};

struct setting {
	const char *key;
	const char *value; /* valid until the record changes */
	/* The value is open-iscsi's default, and the user has not set it explicitly. */
	bool is_default;
	enum setting_effect effect;
	const struct login_option *option; /* with SETTING_OPTION, as are the next two members */
	uint32_t number;
	char text[24];    /* the value in the syntax of pathd.conf */
	char reason[120]; /* with the other effects */
};

/**
 * setting_next - translate the next setting of a node or discovery record.
 * @position: 0 before the first call
 *
 * A key that needs two options is returned twice. Returns false after the last setting.
 */
bool setting_next(const struct record *record, size_t *position, struct setting *out);

/**
 * setting_set_silence - make @setting the nop-timeout that matches the timers of @record.
 * @disk_timeout_s: the SCSI timeout of the disks, or 0 if it is unknown. It matters only if the
 *   record disables pings.
 */
void setting_set_silence(const struct record *record, uint32_t disk_timeout_s,
			 struct setting *setting);
