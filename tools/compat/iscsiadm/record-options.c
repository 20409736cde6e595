/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Printing a record and updating it with -n and -v, for all kinds of records. */
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "lib/open-iscsi/settings.h"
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

static void warn(const struct adm *adm, const struct setting *setting)
{
	adm_error(adm, ADM_DONE, "warning: %s = %s has no effect: %s", setting->key, setting->value,
		  setting->reason);
}

void adm_record_warn(const struct adm *adm, const struct record *record)
{
	const char *previous = "";
	struct setting setting;

	for (size_t position = 0; setting_next(record, &position, &setting); previous = setting.key)
		if (!setting.is_default && strcmp(setting.key, previous) != 0 &&
		    (setting.effect == SETTING_UNSUPPORTED || setting.effect == SETTING_INVALID))
			warn(adm, &setting);
}

/* Returns false if @key is not in the translation table. */
static bool find_setting(const struct record *record, const char *key, struct setting *out)
{
	for (size_t position = 0; setting_next(record, &position, out);)
		if (strcmp(out->key, key) == 0)
			return true;
	return false;
}

static enum adm_status reject_value(const struct adm *adm, const struct adm_setting *given)
{
	return adm_error(adm, ADM_INVALID, "unknown value format '%s' for parameter name '%s'",
			 given->value, given->name);
}

static enum adm_status set_value(const struct adm *adm, struct record *record,
				 const struct adm_setting *given)
{
	struct fault fault = { 0 };
	struct setting setting;

	if (!is_allowed_value(given->name, given->value))
		return reject_value(adm, given);
	if (record_set(record, given->name, given->value, &fault) < 0)
		return adm_error(adm, ADM_INVALID, "%s", fault.text);
	if (!find_setting(record, given->name, &setting))
		return ADM_DONE;
	if (setting.effect == SETTING_INVALID)
		return reject_value(adm, given);
	if (setting.effect == SETTING_UNSUPPORTED)
		warn(adm, &setting);
	/* Without the mark, a value that equals the default selects the setting in pathd.conf. */
	if (setting.effect == SETTING_OPTION && setting.is_default &&
	    record_mark_explicit(record, given->name) < 0)
		return ADM_NO_MEMORY;
	return ADM_DONE;
}

enum adm_status adm_record_update(const struct adm *adm, struct record *record)
{
	for (size_t i = 0; i < adm->options->setting_count; i++) {
		const struct adm_setting *setting = &adm->options->settings[i];
		enum adm_status status;

		if (!record_is_valid_key(record_kind(record), setting->name))
			return adm_error(adm, ADM_INVALID, "Cannot modify %s. Invalid param name.",
					 setting->name);
		if (is_identifying_key(setting->name))
			return adm_error(
				adm, ADM_INVALID,
				"Cannot modify %s. It is used to look up the record and cannot be changed.",
				setting->name);
		status = set_value(adm, record, setting);
		if (status != ADM_DONE)
			return status;
	}
	return ADM_DONE;
}
