/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Printing a record and updating it with -n and -v, for all kinds of records. */
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "node.h"

/*
 * Keys with a fixed set of values. Callers detect the features of an iscsiadm version by whether it
 * rejects a value.
 */
static const struct {
	const char *key;
	const char *values[4];
} allowed_values[] = {
	{ "node.startup", { "manual", "automatic", "onboot" } },
	{ "node.conn[0].startup", { "manual", "automatic", "onboot" } },
	{ "node.session.scan", { "manual", "auto" } },
	{ "node.session.auth.authmethod", { "None", "CHAP" } },
	{ "discovery.sendtargets.auth.authmethod", { "None", "CHAP" } },
};

static bool is_allowed_value(const char *key, const char *value)
{
	for (size_t i = 0; i < ARRAY_SIZE(allowed_values); i++) {
		if (strcmp(allowed_values[i].key, key) != 0)
			continue;
		for (size_t j = 0;
		     j < ARRAY_SIZE(allowed_values[i].values) && allowed_values[i].values[j]; j++)
			if (strcmp(allowed_values[i].values[j], value) == 0)
				return true;
		return false;
	}
	return true;
}

/*
 * Changing one of these keys would turn the record into a different one, while pathd would keep the
 * persistent login of the old one.
 */
static bool is_identifying_key(const char *key)
{
	static const char *const keys[] = { "node.name", "node.conn[0].address",
					    "node.conn[0].port", "iface.iscsi_ifacename" };

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (strcmp(keys[i], key) == 0)
			return true;
	return false;
}

enum adm_status adm_record_print(const struct adm *adm, const struct record *record)
{
	cleanup(freep) char *text =
		record_format(record, adm->options->show_secrets ? RECORD_CLEAR : RECORD_MASKED);

	if (!text)
		return ADM_NO_MEMORY;
	fputs(text, adm->out);
	return ADM_DONE;
}

enum adm_status adm_record_update(const struct adm *adm, struct record *record)
{
	for (size_t i = 0; i < adm->options->setting_count; i++) {
		const struct adm_setting *setting = &adm->options->settings[i];
		struct fault fault = { 0 };

		if (!record_is_valid_key(record_kind(record), setting->name))
			return adm_error(adm, ADM_INVALID, "Cannot modify %s. Invalid param name.",
					 setting->name);
		if (is_identifying_key(setting->name))
			return adm_error(
				adm, ADM_INVALID,
				"Cannot modify %s. It is used to look up the record and cannot be changed.",
				setting->name);
		if (!is_allowed_value(setting->name, setting->value))
			return adm_error(adm, ADM_INVALID,
					 "unknown value format '%s' for parameter name '%s'",
					 setting->value, setting->name);
		if (record_set(record, setting->name, setting->value, &fault) < 0)
			return adm_error(adm, ADM_INVALID, "%s", fault.text);
	}
	return ADM_DONE;
}
