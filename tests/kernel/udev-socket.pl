# SPDX-License-Identifier: LGPL-2.1-or-later
# Runs udevd with its control socket already open, as systemd-udevd-control.socket does. If udevd creates
# the socket itself, it sets SO_PASSCRED only after accept() and drops a command that arrives in between.
# Usage: udev-socket.pl PROGRAM
use strict;
use Socket;

$^F = 3; # keep descriptor 3 open across exec
socket(my $control, AF_UNIX, SOCK_SEQPACKET, 0) or die "socket: $!\n";
fileno($control) == 3 or die "descriptor 3 is already in use\n";
setsockopt($control, SOL_SOCKET, SO_PASSCRED, 1) or die "SO_PASSCRED: $!\n";
bind($control, pack_sockaddr_un("/run/udev/control")) && listen($control, SOMAXCONN) or die "listen: $!\n";
@ENV{qw(LISTEN_PID LISTEN_FDS)} = ($$, 1);
exec(@ARGV) or die "$ARGV[0]: $!\n";
