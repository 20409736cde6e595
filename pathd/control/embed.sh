#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# Converts the Varlink interface description to a C string. Usage: embed.sh INPUT OUTPUT
set -eu
{
	echo '#include "interface.h"'
	echo 'const char interface_text[] ='
	sed -e 's/\\/\\\\/g' -e 's/"/\\"/g' -e 's/.*/\t"&\\n"/' "$1"
	echo ';'
} >"$2"
