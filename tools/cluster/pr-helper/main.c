/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "serve.h"

static const char help[] =
	"usage: pathd-pr-helper\n"
	"Execute persistent reservation commands of QEMU guests on pathd's maps. Serves one\n"
	"connection on standard input; see pathd-pr-helper.socket.\n\n"
	"  -h, --help  Show this help\n";

int main(int argc, char **argv)
{
	struct sockaddr any;
	socklen_t length = sizeof(any);
	int result;

	if (argc > 1) {
		const int known = strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "--help") == 0;

		fputs(help, known ? stdout : stderr);
		return known ? 0 : 2;
	}
	if (getsockname(0, &any, &length) < 0 || any.sa_family != AF_UNIX) {
		fputs("pathd-pr-helper: standard input is not a Unix socket; start "
		      "pathd-pr-helper.socket instead\n",
		      stderr);
		return 2;
	}
	result = pr_serve(0, stderr);
	if (result < 0)
		fprintf(stderr, "pathd-pr-helper: connection closed: %s\n", strerror(-result));
	return result < 0;
}
