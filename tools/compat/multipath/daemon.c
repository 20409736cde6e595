/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "daemon.h"

#include <errno.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "conf-changes.h"
#include "lib/call.h"
#include "serve.h"
#include "wire.h"
#include "words.h"

#define PROMPT "multipathd> "

struct options {
	bool foreground;
	bool help;
	bool client_mode; /* -k was given */
	const char *line; /* the LINE of -kLINE; NULL to read standard input */
};

static void help(FILE *out)
{
	fputs("usage: multipathd [-d] [-s] [-v LEVEL]    serve multipathd commands for pathd's maps\n"
	      "       multipathd COMMAND...              send a command: show maps, resize map "
	      "NAME, ...\n"
	      "       multipathd -kCOMMAND               the same; -k alone reads standard input\n\n"
	      "  -d       Stay in the foreground\n"
	      "  -h       Show this help\n"
	      "Accepted but ignored: -s, -v LEVEL, -B, -n, -w\n",
	      out);
}

static int parse(int argc, char **argv, struct options *out)
{
	int letter;

	optind = 0; /* makes glibc reinitialize getopt */
	opterr = 0;
	while ((letter = getopt(argc, argv, "+dsv:k::Bnwh")) != -1) {
		switch (letter) {
		case 'd':
			out->foreground = true;
			break;
		case 'k':
			out->client_mode = true;
			out->line = optarg;
			break;
		case 'h':
			out->help = true;
			break;
		case '?':
			return -1;
		default:
			break;
		}
	}
	return 0;
}

/* Like the client of multipath-tools, omit the line "fail" and print only the reason after it. */
static int print_reply(FILE *out, const char *reply)
{
	const bool failed = strncmp(reply, "fail", 4) == 0;
	const char *reason = strncmp(reply, "fail\n", 5) == 0 && reply[5] ? reply + 5 : reply;

	fputs(reason, out);
	fflush(out);
	return failed;
}

static int run_command(int connection, const char *line, FILE *out, FILE *errors)
{
	cleanup(freep) char *reply = NULL;

	if (wire_send(connection, line) < 0 ||
	    wire_receive(connection, WIRE_REPLY_MAX, &reply) < 0) {
		fputs("error receiving packet\n", errors);
		return 1;
	}
	return print_reply(out, reply);
}

static int run_interactive(int connection, FILE *in, FILE *out, FILE *errors)
{
	char line[WIRE_COMMAND_MAX];

	for (;;) {
		fputs(PROMPT, out);
		fflush(out);
		if (!fgets(line, sizeof(line), in))
			return 0;
		line[strcspn(line, "\n")] = '\0';
		if (strcmp(line, "quit") == 0 || strcmp(line, "exit") == 0)
			return 0;
		if (*line)
			run_command(connection, line, out, errors);
	}
}

static int start_service(bool foreground, FILE *errors)
{
	struct fault fault = { 0 };

	conf_convert_if_changed(pathd_socket());
	if (!foreground && daemon(0, 0) < 0)
		return 1;
	if (serve(&fault) == 0)
		return 0;
	fprintf(errors, "multipathd: %s\n", fault.text);
	return 1;
}

int multipathd_main(int argc, char **argv, FILE *in, FILE *out, FILE *errors)
{
	struct options options = { 0 };
	struct fault fault = { 0 };
	cleanup(freep) char *words = NULL;
	cleanup(freep) char *line = NULL;
	cleanup(closep) int connection = -1;

	if (parse(argc, argv, &options) < 0 || options.help) {
		help(options.help ? out : errors);
		return !options.help;
	}
	if (!options.client_mode && optind == argc)
		return start_service(options.foreground, errors);
	words = words_join(argc - optind, argv + optind);
	if (!words || asprintf(&line, "%s%s%s", options.line ? options.line : "",
			       options.line && *words ? " " : "", words) < 0)
		return 1;
	connection = wire_connect(&fault);
	if (connection < 0) {
		fprintf(errors, "%s\n", fault.text);
		return 1;
	}
	return *line ? run_command(connection, line, out, errors)
		     : run_interactive(connection, in, out, errors);
}
