# SPDX-License-Identifier: LGPL-2.1-or-later
# Reads tests/schedule and prints each row as: NAME TIER QUEUE SECONDS COMMAND...
# The name is the script's path without ".sh". In the long tier it is long/PART/ and the script's
# file name, or its leading arguments if the script is a runner called "run" or "smoke.sh".
# A first argument that is a plain word or a commit is appended, and so is a last argument --WORD that follows it.
/^(#|$)/ { next }
{
	for (script = 4; $script ~ /=/; script++)
		;
	name = $script
	if ($1 ~ /^long-/) {
		if (name ~ /\/(run|smoke\.sh)$/)
			for (name = $(++script); $(script + 1) ~ /^[a-z][-a-z]*$/; script++)
				name = name "-" $(script + 1)
		sub(/\.sh/, "", name)
		sub(/^(.*\/)/, "", name)
		name = "long/" substr($1, 6) "/" name
	}
	sub(/\.sh$/, "", name)
	if ($(script + 1) ~ /^[0-9]*[a-z][a-z0-9]*$/)
		name = name "-" $(script + 1) (NF == script + 2 && $NF ~ /^--/ ? substr($NF, 2) : "")
	$1 = $1
	print name, $0
}
