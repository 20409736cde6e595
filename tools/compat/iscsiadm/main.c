/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "adm.h"

int main(int argc, char **argv)
{
	return adm_main(argc, argv, stdout, stderr);
}
