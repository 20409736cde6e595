/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config-upgrade.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/quantity.h"

#include "option.h"

#define NO_PATH_PLAUSIBLE_MS 1000 /* a smaller number without a unit was meant as seconds */
#define LONG_SECRETS "delete the line, because secrets of up to 255 bytes need no option"
#define PER_LOGIN "set it in a [portal] or [login] section instead"

static const struct removed_option {
	const char *section;
	const char *key;
	const char *successor; /* has the same meaning; NULL: none */
	const char *advice;    /* without a successor; NULL: delete the line */
} removed_options[] = {
	{ "daemon", "beside-multipathd", "coexist-with-multipathd", NULL },
	{ "daemon", "busy-poll-us", NULL, NULL },
	{ "daemon", "detect-conflicts", NULL, NULL },
	{ "daemon", "others-read", "allow-unprivileged-status", NULL },
	{ "daemon", "watch-neighbours", NULL, NULL },
	{ "session", "ask-all-units", NULL, NULL },
	{ "session", "coalesce-us", NULL, "set coalesce to a duration instead" },
	{ "session", "drain-timeout", NULL, NULL },
	{ "session", "fence-timeout", "reinstate-timeout", NULL },
	{ "session", "login-concurrency", NULL, NULL },
	{ "session", "max-logins-per-target", NULL, NULL },
	{ "session", "max-outstanding-r2t", NULL, PER_LOGIN },
	{ "session", "reconnect-min", NULL, NULL },
	{ "session", "response-timeout", NULL, "login-timeout applies instead" },
	{ "session", "revalidate-all-sessions", NULL, NULL },
	{ "session", "time2retain", NULL, PER_LOGIN },
	{ "session", "time2wait", NULL, PER_LOGIN },
	{ "map", "marginal-window", NULL, NULL },
	{ "map", "rr-min-io", NULL, NULL },
	{ "claim", "management-units", "management-luns", NULL },
	{ "claim", "max-maps-per-target", NULL, NULL },
	{ "claim", "same-storage", "same-array", NULL },
	{ "reservation", "command-timeout", NULL, NULL },
	{ "reservation", "may-be-missing", "optional-for-fencing", NULL },
	{ "reservation", "rejoin", NULL, NULL },
	{ "nbd", "handshake-timeout", NULL, NULL },
	{ "nbd", "max-clients", NULL, NULL },
	{ "nbd", "multi-conn", NULL, NULL },
	{ "nbd", "structured-replies", NULL, NULL },
};

static const struct removed_option *find_removed(const char *section, const char *key)
{
	for (size_t i = 0; section && i < ARRAY_SIZE(removed_options); i++)
		if (strcmp(removed_options[i].section, section) == 0 &&
		    strcmp(removed_options[i].key, key) == 0)
			return &removed_options[i];
	return NULL;
}

/* Values that still work, but that a later release removes; see CONTRIBUTING.md. */
static const struct deprecated_value {
	const char *section;
	const char *key;
	const char *value;
	const char *advice;
} deprecated_values[] = {
	{ "map", "join", "verified",
	  "write join = authenticated, which does not detect a clone on another target" },
	{ "reservation", "reserve", "no",
	  "remove the line; if other software reserves a LUN, set reservation = no for its map, and let that software use pathd-mpathpersist" },
	{ "reservation", "join", "no",
	  "remove the line; to keep this node off a cluster disk, run `pathctl pr leave MAP`" },
	{ "chap", "allow-long-secret", "yes", LONG_SECRETS },
	{ "chap", "allow-long-secret", "no", LONG_SECRETS },
};

static void warn_if_deprecated(const char *section, const struct config_line *line,
			       struct config_notice *notice)
{
	for (size_t i = 0; section && i < ARRAY_SIZE(deprecated_values); i++) {
		const struct deprecated_value *row = &deprecated_values[i];

		if (strcmp(row->section, section) == 0 && strcmp(row->key, line->key) == 0 &&
		    strcmp(row->value, line->value) == 0)
			snprintf(
				notice->text, sizeof(notice->text),
				"%s=%s: this value is deprecated, and a later release will reject it; %s",
				row->key, row->value, row->advice);
	}
}

static enum quantity_unit unit_of(const char *section, const char *key)
{
	const struct option *option = option_find(section ?: "map", key);

	for (size_t i = 0; !section && i < LOGIN_OPTION_COUNT; i++)
		if (strcmp(login_option_table[i].option, key) == 0)
			return login_option_table[i].unit;
	return option ? option->unit : QUANTITY_NONE;
}

/* Returns false if the line must be ignored. */
static bool add_unit(const char *section, struct config_line *line, struct config_notice *notice)
{
	const enum quantity_unit unit = unit_of(section, line->key);
	const char *number = line->value;

	if (!quantity_lacks_unit(number, unit))
		return true;
	if (strcmp(line->key, "no-path-timeout") == 0 &&
	    strtoull(number, NULL, 10) < NO_PATH_PLAUSIBLE_MS) {
		notice->is_error = true;
		snprintf(notice->text, sizeof(notice->text),
			 "%s=%.20s: ignored, because the unit is missing; write %.20ss or %.20sms",
			 line->key, number, number, number);
		return false;
	}
	snprintf(line->with_unit, sizeof(line->with_unit), "%.24s%s", number,
		 quantity_units[unit].symbol);
	line->value = line->with_unit;
	if (!notice->is_error)
		snprintf(notice->text, sizeof(notice->text),
			 "%s=%.24s: the unit is missing; pathd reads this as %s", line->key, number,
			 line->value);
	return true;
}

bool config_upgrade_line(const char *section, struct config_line *line,
			 struct config_notice *notice)
{
	const struct removed_option *removed = find_removed(section, line->key);

	*notice = (struct config_notice){ .is_error = removed };
	if (removed && !removed->successor) {
		snprintf(notice->text, sizeof(notice->text),
			 "%s: ignored, because this option was removed from [%s]; %s", line->key,
			 section, removed->advice ?: "delete the line");
		return false;
	}
	if (removed) {
		snprintf(notice->text, sizeof(notice->text),
			 "%s: this option was renamed; write %s", line->key, removed->successor);
		line->key = removed->successor;
	}
	warn_if_deprecated(section, line, notice);
	return add_unit(section, line, notice);
}
