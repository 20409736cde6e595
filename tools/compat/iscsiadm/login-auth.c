/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "login-auth.h"

#include <stdio.h>

#include "lib/json.h"
#include "lib/open-iscsi/record.h"

static const char *value_of(const struct record *record, const char *keys, const char *key)
{
	char name[80];

	snprintf(name, sizeof(name), "%s.%s", keys, key);
	return record_get(record, name);
}

static void add_if_set(struct json_object *options, const char *member, const char *value)
{
	if (*value)
		json_add_text(options, member, value);
}

/* open-iscsi uses CHAP whenever a secret is set, regardless of authmethod. */
void adm_auth_add(struct json_object *options, const struct record *record, const char *keys)
{
	const char *secret = value_of(record, keys, "password");
	const char *target_secret = value_of(record, keys, "password_in");

	if (!*secret)
		return;
	json_add_text(options, "auth", *target_secret ? "mutual_chap" : "chap");
	add_if_set(options, "user", value_of(record, keys, "username"));
	json_add_text(options, "secret", secret);
	if (!*target_secret)
		return;
	add_if_set(options, "target_user", value_of(record, keys, "username_in"));
	json_add_text(options, "target_secret", target_secret);
}
