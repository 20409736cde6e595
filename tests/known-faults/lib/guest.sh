# SPDX-License-Identifier: LGPL-2.1-or-later
# Fixture for cases that need the test kernel. Sourcing it boots a guest and runs the case there.
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. "$PATHD_SOURCE/tests/kernel/lib.sh" "$@"
