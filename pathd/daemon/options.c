/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The command line of pathd. */
#include "options.h"

#include <errno.h>
#include <getopt.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fault.h"

#include "early.h"
#include "config/config.h"

enum {
	OPTION_CONFIG = 256,
	OPTION_PLANE,
	OPTION_RUN_DIR,
	OPTION_STATE_DIR,
	OPTION_LOG_LEVEL,
	OPTION_CHECK_CONFIG,
	OPTION_CHECK_SECRET,
	OPTION_HELP_CONFIG,
	OPTION_RESTORE_STATE,
	OPTION_EARLY,
};

static const struct option long_options[] = {
	{ "config", required_argument, NULL, OPTION_CONFIG },
	{ "plane", required_argument, NULL, OPTION_PLANE },
	{ "run-dir", required_argument, NULL, OPTION_RUN_DIR },
	{ "state-dir", required_argument, NULL, OPTION_STATE_DIR },
	{ "log-level", required_argument, NULL, OPTION_LOG_LEVEL },
	{ "early", no_argument, NULL, OPTION_EARLY },
	{ "check-config", no_argument, NULL, OPTION_CHECK_CONFIG },
	{ "check-secret", no_argument, NULL, OPTION_CHECK_SECRET },
	{ "help-config", no_argument, NULL, OPTION_HELP_CONFIG },
	{ "restore-state", no_argument, NULL, OPTION_RESTORE_STATE },
	{ "version", no_argument, NULL, 'V' },
	{ "help", no_argument, NULL, 'h' },
	{ 0 },
};

void options_print_help(void)
{
	printf("usage: pathd [options]\n"
	       "iSCSI initiator and multipath daemon. Runs in the foreground.\n"
	       "\n"
	       "  --config FILE       read FILE instead of " CONFIG_DEFAULT_FILE "\n"
	       "  --plane PLANE       data plane: auto, engine or kernel\n"
	       "  --run-dir DIR       directory for sockets (default: /run/pathd)\n"
	       "  --state-dir DIR     directory for the state database (default: /var/lib/pathd)\n"
	       "  --log-level LEVEL   error, warning, notice, info or debug\n"
	       "  --early             run as the early-boot instance, without the state directory\n"
	       "  --check-config      check the configuration and state database version, and exit\n"
	       "  --check-secret      validate the CHAP secret on standard input, and exit\n"
	       "  --help-config       print all configuration options, and exit\n"
	       "  --restore-state     restore a damaged state database from its backup, and exit\n"
	       "  --version           print the version, and exit\n"
	       "  --help              print this help, and exit\n"
	       "\n"
	       "See pathd(8), pathd.conf(5) and pathctl(1).\n");
}

int options_parse(int argc, char **argv, struct options *out, struct fault *fault)
{
	struct options options = { .action = OPTIONS_RUN };
	int option;

	opterr = 0;
	while ((option = getopt_long(argc, argv, ":hV", long_options, NULL)) != -1) {
		switch (option) {
		case OPTION_CONFIG:
			options.config = optarg;
			break;
		case OPTION_PLANE:
			options.plane = optarg;
			break;
		case OPTION_RUN_DIR:
			options.run_dir = optarg;
			break;
		case OPTION_STATE_DIR:
			options.state_dir = optarg;
			break;
		case OPTION_LOG_LEVEL:
			options.log_level = optarg;
			break;
		case OPTION_EARLY:
			options.early = true;
			break;
		case OPTION_CHECK_CONFIG:
			options.action = OPTIONS_CHECK_CONFIG;
			break;
		case OPTION_CHECK_SECRET:
			options.action = OPTIONS_CHECK_SECRET;
			break;
		case OPTION_HELP_CONFIG:
			options.action = OPTIONS_HELP_CONFIG;
			break;
		case OPTION_RESTORE_STATE:
			options.action = OPTIONS_RESTORE_STATE;
			break;
		case 'V':
			options.action = OPTIONS_VERSION;
			break;
		case 'h':
			options.action = OPTIONS_HELP;
			break;
		case ':':
			return fault_set(fault, -EINVAL, "option '%s' needs a value",
					 argv[optind - 1]);
		default:
			return fault_set(fault, -EINVAL, "unknown option '%s'", argv[optind - 1]);
		}
	}
	if (optind < argc)
		return fault_set(fault, -EINVAL, "unexpected argument '%s'", argv[optind]);
	*out = options;
	return 0;
}

static int copy_directory(const char *what, const char *from, char *to, struct fault *fault)
{
	if (from[0] == '\0' || strlen(from) >= CONFIG_PATH_MAX)
		return fault_set(fault, -EINVAL, "%s '%s': must be 1 to %d bytes long", what, from,
				 CONFIG_PATH_MAX - 1);
	snprintf(to, CONFIG_PATH_MAX, "%s", from);
	return 0;
}

/* Validate a command-line value with the same option table as the files. */
static int parse_daemon_option(const char *key, const char *value, struct config **out,
			       struct fault *fault)
{
	char text[128];

	if (snprintf(text, sizeof(text), "[daemon]\n%s = %s\n", key, value) >= (int)sizeof(text))
		return fault_set(fault, -EINVAL, "--%s: value is too long", key);
	if (config_load_text("command line", text, out, fault) < 0)
		return fault_prefix(fault, "--%s", key);
	return 0;
}

static int apply_options(const struct options *options, struct config *config, struct fault *fault)
{
	if (options->run_dir &&
	    copy_directory("--run-dir", options->run_dir, config->daemon.run_dir, fault) < 0)
		return fault->code;
	if (options->state_dir &&
	    copy_directory("--state-dir", options->state_dir, config->daemon.state_dir, fault) < 0)
		return fault->code;
	if (options->plane) {
		cleanup(config_freep) struct config *parsed = NULL;

		if (parse_daemon_option("plane", options->plane, &parsed, fault) < 0)
			return fault->code;
		config->daemon.plane = parsed->daemon.plane;
	}
	if (options->log_level) {
		cleanup(config_freep) struct config *parsed = NULL;

		if (parse_daemon_option("log-level", options->log_level, &parsed, fault) < 0)
			return fault->code;
		config->daemon.log_level = parsed->daemon.log_level;
	}
	return options->early ? early_configure(config, fault) : 0;
}

/* Return the path of @name in the directory of the configuration file @file. */
static const char *sibling_path(const char *file, const char *name, char path[OPTIONS_PATH_SIZE])
{
	char dir[PATH_MAX];

	snprintf(dir, sizeof(dir), "%s", file);
	snprintf(path, OPTIONS_PATH_SIZE, "%s/%s", dirname(dir), name);
	return path;
}

const char *options_boot_maps_file(const struct options *options, char path[OPTIONS_PATH_SIZE])
{
	return sibling_path(options->config ? options->config : CONFIG_DEFAULT_FILE, "known-maps",
			    path);
}

int options_load_config(const struct options *options, struct config **out, struct fault *fault)
{
	const char *file = options->config ? options->config : CONFIG_DEFAULT_FILE;
	cleanup(config_freep) struct config *config = NULL;
	char dropins[OPTIONS_PATH_SIZE];

	if (strlen(file) >= PATH_MAX)
		return fault_set(fault, -ENAMETOOLONG, "--config: the path is too long");
	sibling_path(file, "conf.d", dropins);
	if (config_load(file, options->config != NULL, dropins, &config, fault) < 0 ||
	    apply_options(options, config, fault) < 0)
		return fault->code;
	*out = take(config);
	return 0;
}
