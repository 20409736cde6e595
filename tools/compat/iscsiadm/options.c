/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "options.h"

static const struct option long_options[] = {
	{ "mode", required_argument, NULL, 'm' },
	{ "portal", required_argument, NULL, 'p' },
	{ "targetname", required_argument, NULL, 'T' },
	{ "interface", required_argument, NULL, 'I' },
	{ "op", required_argument, NULL, 'o' },
	{ "type", required_argument, NULL, 't' },
	{ "name", required_argument, NULL, 'n' },
	{ "value", required_argument, NULL, 'v' },
	{ "host", required_argument, NULL, 'H' },
	{ "sid", required_argument, NULL, 'r' },
	{ "rescan", no_argument, NULL, 'R' },
	{ "print", required_argument, NULL, 'P' },
	{ "discover", no_argument, NULL, 'D' },
	{ "login", no_argument, NULL, 'l' },
	{ "loginall", required_argument, NULL, 'L' },
	{ "logout", no_argument, NULL, 'u' },
	{ "logoutall", required_argument, NULL, 'U' },
	{ "stats", no_argument, NULL, 's' },
	{ "debug", required_argument, NULL, 'd' },
	{ "show", no_argument, NULL, 'S' },
	{ "no_wait", no_argument, NULL, 'W' },
	{ "sync", no_argument, NULL, 'y' },
	{ "version", no_argument, NULL, 'V' },
	{ "help", no_argument, NULL, 'h' },
	{ 0 },
};

/* The options that each mode accepts in addition to -m and -d. */
static const struct {
	const char *name;
	const char *letters;
} modes[] = {
	[ADM_DISCOVERY] = { "discovery", "SIPntplovW" },
	[ADM_DISCOVERYDB] = { "discoverydb", "DSIPntplovW" },
	[ADM_NODE] = { "node", "RsPIlSonvupTULW" },
	[ADM_SESSION] = { "session", "PRrusonvS" },
	[ADM_IFACE] = { "iface", "HIPnvo" },
	[ADM_FIRMWARE] = { "fw", "lWnv" },
	[ADM_HOST] = { "host", "HPo" },
};

static const struct {
	const char *name;
	enum adm_operation operation;
} operations[] = {
	{ "new", ADM_NEW },
	{ "delete", ADM_DELETE },
	{ "update", ADM_UPDATE },
	{ "show", ADM_SHOW },
	{ "nonpersistent", ADM_NONPERSISTENT },
	{ "apply", ADM_APPLY },
	{ "applyall", ADM_APPLY },
};

static int read_mode(const char *text, struct adm_options *out, struct fault *fault)
{
	for (size_t i = 0; i < ARRAY_SIZE(modes); i++)
		if (strcmp(modes[i].name, text) == 0) {
			out->mode = (enum adm_mode)i;
			out->has_mode = true;
			return 0;
		}
	return fault_set(fault, -EINVAL,
			 "unknown mode '%s': must be discovery, discoverydb, node, session "
			 "or iface",
			 text);
}

static int read_operation(const char *text, struct adm_options *out, struct fault *fault)
{
	for (size_t i = 0; i < ARRAY_SIZE(operations); i++)
		if (strcmp(operations[i].name, text) == 0) {
			out->operations |= operations[i].operation;
			return 0;
		}
	return fault_set(fault, -EINVAL, "can not recognize operation: '%s'", text);
}

/* -n and -v come in pairs, in either order. */
static int read_setting(int letter, const char *text, struct adm_options *out, struct fault *fault)
{
	struct adm_setting *last = out->setting_count > 0 ? &out->settings[out->setting_count - 1]
							  : NULL;
	const char **half;

	if (!last || (last->name && last->value)) {
		if (out->setting_count == ADM_SETTINGS_MAX)
			return fault_set(fault, -EINVAL, "at most %d --name options are allowed",
					 ADM_SETTINGS_MAX);
		last = &out->settings[out->setting_count++];
	}
	half = letter == 'n' ? &last->name : &last->value;
	if (*half)
		return fault_set(fault, -EINVAL, "update requires name and value");
	*half = text;
	return 0;
}

static int read_interface(const char *text, struct adm_options *out, struct fault *fault)
{
	if (strcmp(text, "pathd") == 0 ||
	    strncmp(text, "pathd:", 6) == 0) /* the iface name of pathd's sessions in sysfs */
		text = "default";
	if (!*text || strlen(text) > 64)
		return fault_set(fault, -EINVAL,
				 "Invalid iface name %s. Must be from 1 to 64 characters.", text);
	if (out->interface_count == ADM_INTERFACES_MAX)
		return fault_set(fault, -EINVAL, "at most %d --interface options are allowed",
				 ADM_INTERFACES_MAX);
	out->interfaces[out->interface_count++] = text;
	return 0;
}

/* Returns the field for an option whose argument is stored unchanged, or NULL for other options. */
static const char **text_at(int letter, struct adm_options *out)
{
	switch (letter) {
	case 't':
		return &out->type;
	case 'T':
		return &out->target;
	case 'p':
		return &out->portal;
	case 'r':
		return &out->session;
	case 'L':
		return &out->login_all;
	case 'U':
		return &out->logout_all;
	default:
		return NULL;
	}
}

static bool *flag_at(int letter, struct adm_options *out)
{
	switch (letter) {
	case 'l':
		return &out->login;
	case 'u':
		return &out->logout;
	case 'R':
		return &out->rescan;
	case 's':
		return &out->stats;
	case 'D':
		return &out->discover;
	case 'W':
		return &out->no_wait;
	case 'S':
		return &out->show_secrets;
	case 'y':
		return &out->sync;
	case 'V':
		return &out->version;
	case 'h':
		return &out->help;
	default:
		return NULL;
	}
}

static int read_option(int letter, const char *text, struct adm_options *out, struct fault *fault)
{
	const char **kept = text_at(letter, out);
	bool *flag = flag_at(letter, out);

	if (kept)
		*kept = text;
	if (flag)
		*flag = true;
	switch (letter) {
	case 'm':
		return read_mode(text, out, fault);
	case 'o':
		return read_operation(text, out, fault);
	case 'n':
	case 'v':
		return read_setting(letter, text, out, fault);
	case 'I':
		return read_interface(text, out, fault);
	case 'P':
		out->print = atoi(text);
		return 0;
	default:
		return 0;
	}
}

/*
 * Rejects options that the mode does not accept. Callers use this error to detect support for an
 * option.
 */
static int validate(const char *given, const struct adm_options *out, struct fault *fault)
{
	const char *letters = out->has_mode ? modes[out->mode].letters : NULL;

	if (out->setting_count > 0 && !out->settings[out->setting_count - 1].name)
		return fault_set(fault, -EINVAL, "update requires name and value");
	if (out->version || !letters)
		return 0;
	for (; *given; given++)
		if (*given != 'm' && *given != 'd' && !strchr(letters, *given))
			return fault_set(fault, -EINVAL,
					 "%s mode: option '-%c' is not allowed/supported",
					 modes[out->mode].name, *given);
	if (out->login && out->logout)
		return fault_set(fault, -EINVAL,
				 "Invalid parameters. Both login and logout passed in");
	return 0;
}

int adm_options_parse(int argc, char **argv, struct adm_options *out, struct fault *fault)
{
	char given[64] = "";
	size_t count = 0;
	int letter;

	*out = (struct adm_options){ .print = -1 };
	optind = 0; /* makes glibc reinitialize getopt */
	while ((letter = getopt_long(argc, argv, ":RlDVhm:p:P:T:H:I:U:L:d:r:n:v:o:sSt:uW",
				     long_options, NULL)) != -1) {
		if (letter == ':')
			return fault_set(fault, -EINVAL, "option requires an argument -- '%c'",
					 optopt);
		if (letter == '?')
			return fault_set(fault, -EINVAL, "unrecognized option '%s'",
					 argv[optind - 1]);
		if (!strchr(given, letter) && count < sizeof(given) - 1)
			given[count++] = (char)letter;
		if (read_option(letter, optarg, out, fault) < 0)
			return -EINVAL;
	}
	return validate(given, out, fault);
}
