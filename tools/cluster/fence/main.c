/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "agent.h"

int main(int argc, char **argv)
{
	return fence_main(argc, argv, stdin, stdout, stderr);
}
