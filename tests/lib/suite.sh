# SPDX-License-Identifier: LGPL-2.1-or-later
# Downloads from other Debian suites and architectures, through this host's mirror.

# other_suite SUITE [ARCHITECTURE]: creates private package lists in ./apt, so that the host's lists are not
# changed. Sets the array $apt to the options with which apt-get and apt-cache use them.
other_suite() {
	local mirror architecture=${2:-$(dpkg --print-architecture)}
	# shellcheck disable=SC2016 # apt expands the field
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Created-By: Packages' | head -n 1)
	[ -n "$mirror" ] || return
	mkdir -p apt/{lists,archives}/partial
	echo "deb $mirror $1 main" >apt/sources.list
	: >apt/status
	apt=(-o "Dir::Etc::SourceList=$PWD/apt/sources.list" -o Dir::Etc::SourceParts=/dev/null
		-o "Dir::State::Lists=$PWD/apt/lists" -o "Dir::State::status=$PWD/apt/status" -o "Dir::Cache=$PWD/apt"
		-o "APT::Architecture=$architecture" -o "APT::Architectures=$architecture"
		-o Acquire::Languages=none -o APT::Sandbox::User=root)
	apt-get -q "${apt[@]}" update >&2
}
