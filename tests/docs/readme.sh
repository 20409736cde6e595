#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Checks the order, examples, links and pictures of README.md. Its "console" blocks must be excerpts of the
# tutorial, which tutorial.sh compares with a running pathd. kernel/long/first-session.sh runs its installation and
# first session, which docs/howto/install.md repeats.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/checks.sh
. tests/lib/checks.sh

prose() { sed '/^ *```/,/^ *```/d' "$1"; } # PAGE
missing_from() { grep -vxFf <(echo "$1") | paste -sd ';'; } # LIST: the lines of standard input that are not in it

outline='# pathd
## Try it
## Install
docs/cockpit.png
## What it does
### Groups the sessions to one LUN
```console
### Applies load-balancing policies
```console
docs/top.svg
### Drives device-mapper tables
```console
### Follows udev events
```console
### Manages reservation keys
```console
docs/keys.png
## Compared with open-iscsi and multipath-tools
docs/comparison.svg
## A first session
```console
## Status and limits
## Documentation and support'
equals "its sections, examples and pictures are in order" \
	"$(sed -nE '/^(#|```console)/p; s/^!\[.*\((.*)\)$/\1/p' README.md | diff - <(echo "$outline") | paste -s)" ""

# Prints each command without its comment, and each line of output after the command that prints it.
examples() { # PAGE
	sed -n '/^```console$/,/^```$/p' "$1" | sed -E '/^```/d; s/[0-9]{2}:[0-9]{2}:[0-9]{2}/TIME/g' |
		awk '/^\$ / { sub(/ +#.*/, ""); print command = $0; next } { print command " => " $0 }'
}
first_session='/^## A first session/,/^## /'
equals "its commands and their output are those of the tutorial" \
	"$(examples <(sed "${first_session}d" README.md) | missing_from "$(examples docs/tutorial.md)")" ""
equals "install.md has the same first session" "$(examples docs/howto/install.md)" "$(examples <(sed -n "${first_session}p" README.md))"
equals "install.md has the same installation" "$(grep -E '^(apt|dpkg)' docs/howto/install.md)" "$(grep -E '^(apt|dpkg)' README.md)"
policies() { grep -oP '^\|([^|]*\|)? `\K[-a-z]+' "$1"; } # PAGE
equals "its table has the three main policies" "$(policies README.md | xargs)" "failover round-robin least-queue-depth"
equals "policy.md has every policy" "$(policies docs/howto/policy.md | sort | xargs)" \
	"$(grep -ohP '^\t\.name = "\K[-a-z]+' policies/*.c | sort | xargs)"

anchors() { prose "$1" | sed -nE '/^#/ { s/^#+ //; s/[^-[:alnum:]_ ]//g; s/ /-/g; s/.*/\L&/p }'; } # PAGE
broken_links() { # PAGE
	local link file
	for link in $(prose "$1" | grep -oP '\]\(\K[^):]+(?=\))'); do
		file=$(dirname "$1")/${link%#*}
		[[ $link != '#'* ]] || file=$1
		[ -e "$file" ] && { [[ $link != *'#'* ]] || anchors "$file" | grep -qxF -- "${link#*#}"; } || echo "$1:$link"
	done
}
equals "the links of all pages lead to a file and a heading" "$(for page in *.md docs/*.md docs/*/*.md; do broken_links "$page"; done | xargs)" ""

# The changelog is installed in another place relative to docs/, so its links work only in the source tree.
installed=$(grep -oP "'\K[a-z][^']*\.(md|svg|png)(?=')" docs/meson.build)
links_of_installed_pages() {
	local page link
	for page in $(grep '\.md$' <<<"$installed"); do
		for link in $(prose "docs/$page" | grep -oP '\]\(\K[^):#]+(?=[#)])'); do
			realpath -m --relative-to=docs "docs/$(dirname "$page")/$link"
		done
	done
}
equals "installed pages link only to installed files" "$(links_of_installed_pages | sort -u | missing_from "$installed")" ""
equals "no page for developers is installed" "$(grep -E '^(architecture|hacking|testing|waits|design/)' <<<"$installed" | xargs)" ""
