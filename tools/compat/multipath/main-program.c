/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "program.h"

int main(int argc, char **argv)
{
	return multipath_main(argc, argv, stdout, stderr);
}
