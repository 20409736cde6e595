/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "options.h"

#define RECORD_OPERATIONS (ADM_NEW | ADM_DELETE | ADM_UPDATE | ADM_SHOW)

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
	/* These have no effect, but decide which abbreviations are unique. */
	{ "killiscsid", required_argument, NULL, 'k' },
	{ "submode", required_argument, NULL, 'C' },
	{ "ip", required_argument, NULL, 'a' },
	{ "packetsize", required_argument, NULL, 'b' },
	{ "count", required_argument, NULL, 'c' },
	{ "interval", required_argument, NULL, 'i' },
	{ "index", required_argument, NULL, 'x' },
	{ "portal_type", optional_argument, NULL, 'A' },
	{ 0 },
};

static const char short_options[] = ":A:a:b:C:c:Dd:H:hI:i:k:L:lm:n:o:P:p:Rr:SsT:t:U:uVv:Wx:";

/* The options that each mode accepts in addition to -m and -d. */
static const struct {
	const char *name;
	const char *letters;
} modes[] = {
	[ADM_DISCOVERY] = { "discovery", "DSIPntplovW" },
	[ADM_DISCOVERYDB] = { "discoverydb", "DSIPntplovW" },
	[ADM_NODE] = { "node", "RsPIlSonvupTULW" },
	[ADM_SESSION] = { "session", "PRrusonvSi" },
	[ADM_IFACE] = { "iface", "HIPnvoabci" },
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
	{ "login", ADM_FLASH_NODE },
	{ "logout", ADM_FLASH_NODE },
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

/* Like open-iscsi, ignores an unknown operation after a known one. Guides have `-o new -o del`. */
static int read_operation(const char *text, struct adm_options *out, struct fault *fault)
{
	for (size_t i = 0; i < ARRAY_SIZE(operations); i++)
		if (strcmp(operations[i].name, text) == 0)
			out->operations |= operations[i].operation;
	return out->operations
		       ? 0
		       : fault_set(fault, -EINVAL, "can not recognize operation: '%s'", text);
}

/* -n and -v come in pairs, in either order. A half without a partner is replaced or ignored. */
static int read_setting(int letter, const char *text, struct adm_options *out, struct fault *fault)
{
	struct adm_setting *next = &out->settings[out->setting_count];

	if (out->setting_count == ADM_SETTINGS_MAX)
		return fault_set(fault, -EINVAL, "at most %d --name options are allowed",
				 ADM_SETTINGS_MAX);
	*(letter == 'n' ? &next->name : &next->value) = text;
	out->setting_count += next->name && next->value;
	return 0;
}

/* open-iscsi treats an unknown type as if none was given. */
static const char *known_type(const char *text)
{
	static const char *const types[] = { "st", "sendtargets", "isns", "slp", "fw" };

	for (size_t i = 0; i < ARRAY_SIZE(types); i++)
		if (strcmp(types[i], text) == 0)
			return text;
	return NULL;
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
	case 't':
		out->type = known_type(text);
		return 0;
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
static int check_letters(const char *given, enum adm_mode mode, struct fault *fault)
{
	for (; *given; given++)
		if (*given != 'm' && *given != 'd' && !strchr(modes[mode].letters, *given))
			return fault_set(fault, -EINVAL,
					 "%s mode: option '-%c' is not allowed/supported",
					 modes[mode].name, *given);
	return 0;
}

/* ---- choosing one action ---- */

static int check_single_operation(const struct adm_options *out, unsigned int allowed,
				  struct fault *fault)
{
	if ((out->operations & ~allowed) || (out->operations & (out->operations - 1)))
		return fault_set(fault, -EINVAL,
				 "operation is not supported: %s mode takes only one of the "
				 "operations that `iscsiadm --help` lists for it",
				 modes[out->mode].name);
	return 0;
}

/* The order of precedence is -L, -U, `-o new`, -R, -s. Other combinations are errors. */
static int choose_node_action(struct adm_options *out, struct fault *fault)
{
	const bool for_all = out->login_all || out->logout_all;

	if (for_all || out->operations == ADM_NEW)
		out->rescan = out->stats = out->login = out->logout = false;
	if (out->rescan)
		out->stats = false;
	if (out->rescan || out->stats)
		out->login = out->logout = false;
	if (for_all || out->rescan || out->stats)
		out->operations = 0;
	if (out->login && out->logout)
		return fault_set(fault, -EINVAL,
				 "Invalid parameters. Both login and logout passed in");
	if ((out->login || out->logout) && out->operations)
		return fault_set(fault, -EINVAL,
				 "Invalid parameters. Login/logout and op passed in");
	return check_single_operation(out, RECORD_OPERATIONS, fault);
}

static int choose_session_action(struct adm_options *out, struct fault *fault)
{
	if (out->operations == ADM_NEW && !out->session)
		return fault_set(fault, -EINVAL, "session mode: this operation requires --sid");
	if (!out->session && !out->logout) /* only lists sessions, or applies -R or -s */
		out->operations = 0;
	if (out->operations != ADM_NEW)
		return choose_node_action(out, fault);
	/* Here, `-o new` is a login, which has a lower precedence than the creation of a record. */
	out->operations = 0;
	out->login = out->add_session = true;
	return choose_node_action(out, fault);
}

static int choose_action(struct adm_options *out, struct fault *fault)
{
	if (out->mode == ADM_DISCOVERY || out->mode == ADM_DISCOVERYDB)
		return 0;
	if (out->interface_count > 1) /* only a discovery uses several */
		out->interface_count = 1;
	if (out->mode == ADM_NODE)
		return choose_node_action(out, fault);
	if (out->mode == ADM_SESSION)
		return choose_session_action(out, fault);
	return out->mode == ADM_IFACE
		       ? check_single_operation(out, RECORD_OPERATIONS | ADM_APPLY, fault)
		       : 0;
}

int adm_options_parse(int argc, char **argv, struct adm_options *out, struct fault *fault)
{
	unsigned int given_modes = 0;
	char given[64] = "";
	size_t count = 0;
	int letter;

	*out = (struct adm_options){ .print = -1 };
	optind = 0; /* makes glibc reinitialize getopt */
	while ((letter = getopt_long(argc, argv, short_options, long_options, NULL)) != -1) {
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
		if (letter == 'm')
			given_modes |= 1U << out->mode;
		if (!out->has_mode && (out->version || out->help))
			return 0;
	}
	for (enum adm_mode mode = 0; mode < ARRAY_SIZE(modes); mode++)
		if ((given_modes & 1U << mode) && check_letters(given, mode, fault) < 0)
			return -EINVAL;
	return out->has_mode ? choose_action(out, fault) : 0;
}
