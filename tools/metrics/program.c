/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "program.h"

#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/whole-file.h"

#include "lib/client.h"
#include "collect.h"
#include "http.h"

#define TIMEOUT_MS 8000 /* scrapers time out after 10 s */

static const char help[] =
	"usage: pathd-metrics [--no-histograms] [--textfile FILE | --check]\n"
	"Print the metrics of pathd in the Prometheus text format. If standard input is a "
	"socket\n"
	"(see pathd-metrics.socket), serve one HTTP request on it instead.\n\n"
	"      --no-histograms  Omit the latency histograms, which are most of the output\n"
	"      --textfile FILE  Write the metrics atomically to FILE, for node_exporter\n"
	"      --check          Only check that pathd responds\n"
	"  -h, --help           Show this help\n";

struct options {
	const char *textfile; /* NULL if not given */
	bool check;
	bool no_histograms;
	bool help;
};

static int parse(int argc, char **argv, struct options *out)
{
	static const struct option known[] = {
		{ "textfile", required_argument, NULL, 't' },
		{ "check", no_argument, NULL, 'c' },
		{ "no-histograms", no_argument, NULL, 'n' },
		{ "help", no_argument, NULL, 'h' },
		{ 0 },
	};
	int letter;

	optind = 0; /* makes glibc reinitialize getopt */
	opterr = 0;
	while ((letter = getopt_long(argc, argv, "h", known, NULL)) != -1) {
		switch (letter) {
		case 't':
			out->textfile = optarg;
			break;
		case 'c':
			out->check = true;
			break;
		case 'n':
			out->no_histograms = true;
			break;
		case 'h':
			out->help = true;
			break;
		default:
			return -EINVAL;
		}
	}
	return optind < argc || (out->check && out->textfile) ? -EINVAL : 0;
}

struct job {
	const struct options *options;
	struct fault *fault;
};

static char *make_text(void *owner)
{
	const struct job *job = owner;
	const struct metrics_request request = {
		.socket = pathd_socket(),
		.timeout_ms = TIMEOUT_MS,
		.histograms = !job->options->no_histograms,
	};

	return metrics_text(&request, job->fault);
}

/* Replaces the file atomically, so that readers see either the old or the new text. */
static int write_file(const char *path, const char *text, struct fault *fault)
{
	char temporary[PATH_MAX];
	int code = -ENAMETOOLONG;
	struct stat existing;

	/* Otherwise, root could replace something like /dev/stdout with a regular file. */
	if (lstat(path, &existing) == 0 && !S_ISREG(existing.st_mode))
		return fault_set(fault, -EINVAL, "cannot write %s: not a regular file", path);
	/*
	 * The PID suffix avoids conflicts with a concurrent run, and hides the temporary file from
	 * node_exporter, which reads only names that end in .prom.
	 */
	if (snprintf(temporary, sizeof(temporary), "%s.%d", path, (int)getpid()) <
	    (int)sizeof(temporary))
		code = whole_file_write(AT_FDCWD, temporary, path, text, 0644);
	return code < 0 ? fault_set(fault, code, "cannot write %s: %s", path, strerror(-code)) : 0;
}

static int output_metrics(const struct options *options, FILE *out, struct fault *fault)
{
	cleanup(freep) char *text = make_text(&(struct job){ options, fault });

	if (!text)
		return fault_set(fault, -ENOMEM, "out of memory");
	if (options->textfile)
		return write_file(options->textfile, text, fault);
	if (!options->check && (fputs(text, out) == EOF || fflush(out) != 0))
		return fault_set(fault, -EIO, "cannot write to standard output");
	return 0;
}

static bool is_connection(int input)
{
	struct sockaddr_storage any;
	socklen_t length = sizeof(any);

	return getpeername(input, (struct sockaddr *)&any, &length) == 0;
}

int metrics_main(int argc, char **argv, int input, FILE *out, FILE *errors)
{
	struct options options = { 0 };
	struct fault fault = { 0 };
	bool scraped;

	if (parse(argc, argv, &options) < 0) {
		fputs(help, errors);
		return 2;
	}
	if (options.help) {
		fputs(help, out);
		return 0;
	}
	scraped = !options.check && !options.textfile && is_connection(input);
	if (scraped)
		http_serve(input, TIMEOUT_MS, make_text, &(struct job){ &options, &fault });
	else
		output_metrics(&options, out, &fault);
	if (fault.code < 0)
		fprintf(errors, "pathd-metrics: %s\n", fault.text);
	/*
	 * A scraper got the error in the response, and a client that disconnects is not our
	 * failure.
	 */
	return fault.code < 0 && !scraped;
}
