#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# With netroot=iscsi:, dracut halts unless a program with this name exists. pathd performs the login itself.
exit 0
