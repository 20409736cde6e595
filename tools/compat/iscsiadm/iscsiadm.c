/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/cleanup.h"

#include "adm.h"
#include "lib/open-iscsi/record.h"
#include "pending.h"

enum adm_status adm_error(const struct adm *adm, enum adm_status status, const char *format, ...)
{
	va_list arguments;

	fflush(adm->out); /* callers read stdout and stderr as one stream */
	fputs("iscsiadm: ", adm->errors);
	va_start(arguments, format);
	vfprintf(adm->errors, format, arguments);
	va_end(arguments);
	fputc('\n', adm->errors);
	return status;
}

bool adm_is_enabled(const struct adm *adm, const char *key)
{
	cleanup(fclosep) FILE *file = fopen(adm->settings, "re");
	char line[256];
	char name[64], value[16];

	while (file && fgets(line, sizeof(line), file))
		if (sscanf(line, " %63[^= \t] = %15s", name, value) == 2 && strcmp(name, key) == 0)
			return strcasecmp(value, "yes") == 0;
	return false;
}

static void help(FILE *out)
{
	fputs("usage: iscsiadm -m MODE [OPTION]...\n"
	      "A replacement for open-iscsi's iscsiadm(8) that uses pathd.\n\n"
	      "  -m discovery [-t st -p PORTAL [-I IFACE]... [-o OPERATION]... [-P 1] [-l]]\n"
	      "  -m discoverydb [-t st -p PORTAL [-D] [-o OPERATION] [-n NAME -v VALUE]...]\n"
	      "  -m node [-T TARGET] [-p PORTAL] [-I IFACE] [-l | -u | -R | -s] [-P 1] [-S] [-W]\n"
	      "          [-o new | delete | update -n NAME -v VALUE... | show]\n"
	      "  -m node [-L | -U all | manual | automatic | onboot]\n"
	      "  -m session [-r NUMBER] [-u | -R | -s | -o OPERATION] [-P 1 | 2 | 3]\n"
	      "  -m iface [-I IFACE] [-o new | delete | update -n NAME -v VALUE... | show] [-P 1]\n"
	      "  --sync\n"
	      "  -V, --version\n"
	      "  -h, --help\n\n"
	      "See pathd-iscsiadm(8) for the differences. `pathctl` has more features.\n",
	      out);
}

static enum adm_status run(struct adm *adm)
{
	const bool is_synced = adm_pending_send(adm);

	if (adm->options->sync)
		return is_synced ? ADM_DONE
				 : adm_error(adm, ADM_NO_DAEMON, "%s",
					     adm_status_text(ADM_NO_DAEMON));
	switch (adm->options->mode) {
	case ADM_DISCOVERY:
	case ADM_DISCOVERYDB:
		return adm_discovery(adm);
	case ADM_NODE:
		return adm_node(adm);
	case ADM_SESSION:
		return adm_session(adm);
	case ADM_IFACE:
		return adm_iface(adm);
	case ADM_FIRMWARE:
		return adm_error(
			adm, ADM_NOTHING_FOUND,
			"Could not get list of targets from firmware: not supported by pathd");
	case ADM_HOST:
		break;
	}
	return adm_error(adm, ADM_NOT_SUPPORTED, "host mode: %s",
			 adm_status_text(ADM_NOT_SUPPORTED));
}

int adm_main(int argc, char **argv, FILE *out, FILE *errors)
{
	const char *given = getenv("PATHD_ISCSI_ROOT");
	const char *root = given ? given : "";
	struct adm_options options;
	struct adm adm = { .options = &options, .out = out, .errors = errors };
	struct fault fault = { 0 };
	enum adm_status status = ADM_NO_MEMORY;

	if (adm_options_parse(argc, argv, &options, &fault) < 0)
		return adm_error(&adm, ADM_INVALID, "%s", fault.text);
	if (options.version || options.help) {
		if (options.version)
			fputs("iscsiadm version " ADM_VERSION "\n", out);
		else
			help(out);
		return ADM_DONE;
	}
	if (!options.has_mode && !options.sync) {
		fputs("Try `iscsiadm --help' for more information.\n", errors);
		return ADM_INVALID;
	}
	adm.directory = record_directory(root);
	if (adm.directory && asprintf(&adm.settings, "%s/etc/iscsi/iscsid.conf", root) >= 0) {
		status = run(&adm);
		free(adm.settings);
	}
	free(adm.directory);
	return status;
}
