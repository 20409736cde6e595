# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs commands in guests that read them from standard input. The code that starts a guest stores its file
# descriptors in guest_in and guest_out.
#   on NAME COMMAND…                 run COMMAND in that guest; pass on its output and exit status
#   guest_send NAME COMMAND…         the same in two steps, to use several guests concurrently
#   guest_reply NAME
declare -A guest_in=() guest_out=()

guest_send() { # NAME COMMAND…
	local fd=${guest_in[$1]}
	shift
	echo "${*@Q}" >&"$fd"
}
# Print the guest's reply, which ends with a line "= STATUS". The guest applies its own timeouts to commands.
guest_reply() { # NAME
	local line
	while read -r -t "${reply_timeout_s:-200}" -u "${guest_out[$1]}" line; do
		[[ $line != "= "* ]] || return "${line#= }"
		echo "$line"
	done
	echo "no reply from guest $1"
	return 99
}
on() { # NAME COMMAND…
	guest_send "$@"
	guest_reply "$1"
}
