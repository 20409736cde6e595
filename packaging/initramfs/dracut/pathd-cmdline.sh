#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# Request dracut's networking for the logins, unless the iBFT provides static addresses. pathd-boot configures
# those, because not all of dracut's network modules read them.
case $(/usr/libexec/pathd-boot plan | sed -n 's/^card.*\tdhcp\t.*/dhcp/p; s/^\(card\|login\)\t.*/\1/p') in
*dhcp*) echo rd.neednet=1 ;;
*card*) ;;
*login*) echo rd.neednet=1 ;;
esac >/etc/cmdline.d/40-pathd.conf
