/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "persist.h"

int main(int argc, char **argv)
{
	return persist_main(argc, argv, stdout, stderr);
}
