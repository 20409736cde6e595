#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# The GitHub Actions workflow is valid YAML, and the scripts and test parts that it names exist.
# After a change, also check it with actionlint, which Debian 12 does not have.
set -u
cd "$(dirname "$0")/../.." || exit 1
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/lib/checks.sh
. tests/lib/checks.sh
needs yamllint

workflow=.github/workflows/ci.yml
check "yamllint finds nothing" yamllint --strict -d '{extends: relaxed, rules: {line-length: {max: 140}}}' $workflow

mapfile -t commands < <(sed -nE 's/^ *command: //p; s,^ *run: (tests/run),\1,p' $workflow)
at_least "the workflow has commands" ${#commands[@]} 1
for command in "${commands[@]}"; do
	case $command in
	.ci/run* | tests/run*) check "$command selects tests" $command --list ;;
	*) check "$command exists" $command --help ;;
	esac
done
