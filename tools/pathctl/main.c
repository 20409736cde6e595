/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <locale.h>
#include <signal.h>
#include <stdio.h>

#include "pathctl/cli/command.h"

int main(int argc, char **argv)
{
	setlocale(LC_ALL, "");
	return pathctl_main(argc, (const char *const *)argv, stdout, stderr);
}
