# SPDX-License-Identifier: LGPL-2.1-or-later
# Functions that compare outputs of tests/cluster/stamps.py.

# Succeed if, for each writer, the last number on the medium is the last acknowledged number or the next one.
are_next() { # ACKNOWLEDGED FOUND
	local i first second
	read -ra first <<<"$1"
	read -ra second <<<"$2"
	[ "${#first[@]},${#second[@]}" = 8,8 ] || { echo "found $2"; return 1; }
	for i in "${!first[@]}"; do
		[ $((second[i] - first[i])) = 0 ] || [ $((second[i] - first[i])) = 1 ] ||
			{ echo "acknowledged $1, found $2"; return 1; }
	done
}

# Call after a failed comparison of outputs of stamps.py. The data is wrong if stamps.py found a damaged
# block, or if both outputs are lists of numbers. Any other output means an I/O error or a timeout.
report_wrong_stamps() { # OUTPUT [OUTPUT]
	local numbers='^[0-9]+( [0-9]+){7}$' damage='writer [0-9]+(, block [0-9]+:|: numbers are missing)'
	if [[ $* =~ $damage ]] || [[ $1 =~ $numbers && ${2:-} =~ $numbers ]]; then
		fatal "wrong data: stamps '$1' and '${2:-}'"
	fi
}
same_stamps() { # NAME FOUND WANTED
	equals "$@"
	[ "$2" = "$3" ] || report_wrong_stamps "$2" "$3"
}
