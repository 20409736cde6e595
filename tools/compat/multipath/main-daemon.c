/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "daemon.h"

int main(int argc, char **argv)
{
	return multipathd_main(argc, argv, stdin, stdout, stderr);
}
