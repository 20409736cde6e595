# SPDX-License-Identifier: LGPL-2.1-or-later
# Cleans up after a script that starts guests, however the script exits. Usage:
#   start_guard
#   echo DIRECTORY >&$guard_fd   the directory to remove
#   setsid COMMAND {guard_fd}>&- &
#   echo $! >&$guard_fd          the process group to kill
#   end_guard                    cleans up immediately

# Runs as a separate process that waits for the script to exit, even by SIGKILL, and then cleans up.
guard() {
	local guest='' directory=''
	trap '' INT TERM HUP
	read -r directory
	read -r guest && read -r _
	# The guest leads a session that contains all its processes. It has no state to save, so use
	# SIGKILL.
	[ -z "$guest" ] || kill -KILL -- "-$guest" 2>/dev/null
	[ -z "$directory" ] || rm -rf "$directory"
}
start_guard() {
	exec {guard_fd}> >(guard >/dev/null 2>&1)
	guard=$!
}
end_guard() {
	exec {guard_fd}>&-
	wait $guard
}
