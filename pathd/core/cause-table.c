/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The table of error causes, each with its name, Varlink error, status and hint for the user. */
#include <stddef.h>
#include <errno.h>

#include "base/array.h"
#include "pathd/cause.h"

static const struct cause_row rows[] = {
	/* Errors that have only an errno. */
	{ CAUSE_OF_CODE, ENOENT, "not-found", "NotFound", CAUSE_STATUS_FAILED, "check the name" },
	{ CAUSE_OF_CODE, EEXIST, "exists", "Exists", CAUSE_STATUS_FAILED,
	  "choose another name, or remove the present one first" },
	{ CAUSE_OF_CODE, EBUSY, "busy", "Busy", CAUSE_STATUS_FAILED,
	  "wait until it is free, or use --force" },
	{ CAUSE_OF_CODE, EALREADY, "under-way", "Busy", CAUSE_STATUS_FAILED,
	  "the same is being done already; wait for it" },
	{ CAUSE_OF_CODE, EINVAL, "invalid", "InvalidValue", CAUSE_STATUS_FAILED,
	  "the same command with --help tells what it takes" },
	{ CAUSE_OF_CODE, ERANGE, "out-of-range", "InvalidValue", CAUSE_STATUS_FAILED,
	  "the same command with --help tells what it takes" },
	{ CAUSE_OF_CODE, EPERM, "not-permitted", "PermissionDenied", CAUSE_STATUS_FAILED,
	  "only root and members of the control group may do this" },
	{ CAUSE_OF_CODE, EACCES, "refused", "AuthenticationFailed", CAUSE_STATUS_FAILED,
	  "the target must let in this host's name (`pathctl node show`), and have the same "
	  "user and secrets (--user, --secret-file)" },
	{ CAUSE_OF_CODE, ETIMEDOUT, "timed-out", "TimedOut", CAUSE_STATUS_UNKNOWN,
	  "check that the portal can be reached and that nothing in between drops packets" },
	{ CAUSE_OF_CODE, ECONNREFUSED, "nobody-listens", "Failed", CAUSE_STATUS_FAILED,
	  "nothing listens there: check address, port and the target" },
	{ CAUSE_OF_CODE, EHOSTUNREACH, "no-route", "Failed", CAUSE_STATUS_FAILED,
	  "no route to that address: check the network" },
	{ CAUSE_OF_CODE, ENETUNREACH, "no-network", "Failed", CAUSE_STATUS_FAILED,
	  "no route to that address: check the network" },
	{ CAUSE_OF_CODE, ELOOP, "redirect-loop", "Failed", CAUSE_STATUS_FAILED,
	  "the storage sends logins from one portal to the other: look at its settings for that" },
	{ CAUSE_OF_CODE, ECONNRESET, "connection-lost", "Failed", CAUSE_STATUS_UNKNOWN,
	  "the other side ended the connection: its log may tell why" },
	{ CAUSE_OF_CODE, EPIPE, "connection-ended", "Failed", CAUSE_STATUS_UNKNOWN,
	  "`pathctl events` and the journal of pathd tell more" },
	{ CAUSE_OF_CODE, EPROTO, "protocol-error", "Failed", CAUSE_STATUS_UNKNOWN,
	  "is that an iSCSI target? If so its maker may want what `pathctl support` prints" },
	{ CAUSE_OF_CODE, ENOMEM, "no-memory", "Failed", CAUSE_STATUS_FAILED,
	  "this host is short of memory: `free -h` shows how it is, `pathctl support` what "
	  "pathd has" },
	{ CAUSE_OF_CODE, ENOSPC, "limit-reached", "LimitReached", CAUSE_STATUS_FAILED,
	  "remove what is not needed: files where the disk is full, else what pathd has on "
	  "record" },
	{ CAUSE_OF_CODE, EOPNOTSUPP, "not-supported", "NotSupported", CAUSE_STATUS_UNSUPPORTED,
	  "this daemon cannot do that; `pathctl status` shows its version" },

	/* Reservation errors, each identified by a dedicated errno. */
	{ CAUSE_OF_CODE, EKEYREVOKED, "fenced", "Failed", CAUSE_STATUS_FENCED,
	  "another node took our key away; when this node may write again: `pathctl pr unfence`" },
	{ CAUSE_OF_CODE, ENOKEY, "not-registered", "Failed", CAUSE_STATUS_LOST,
	  "`pathctl pr status` shows the keys there are; `pathctl pr join` registers, after a "
	  "fence `pathctl pr unfence`" },
	{ CAUSE_OF_CODE, ENODATA, "not-known", "Failed", CAUSE_STATUS_UNKNOWN,
	  "nobody was told yes or no: `pathctl pr verify` looks again" },
	{ CAUSE_OF_CODE, EKEYREJECTED, "foreign-keys", "Failed", CAUSE_STATUS_FOREIGN,
	  "`pathctl pr keys` shows whose keys there are; `pathctl node show` which ids we use" },
	{ CAUSE_OF_CODE, EBADE, "reserved", "Failed", CAUSE_STATUS_CONFLICT,
	  "`pathctl pr status` shows what is reserved, and by whom" },

	/* Login status codes from the target. */
	{ CAUSE_LOGIN_REFUSED, 0, "login-refused", "Failed", CAUSE_STATUS_FAILED,
	  "the target says no more than that: its log tells why" },
	{ CAUSE_LOGIN_UNAUTHENTICATED, 0, "login-unauthenticated", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "user and secret must be those that the target has for this host: `pathctl login` "
	  "with --user and --secret-file" },
	{ CAUSE_LOGIN_NOT_ALLOWED, 0, "login-not-allowed", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "let this host's name in at the target (`pathctl node show` tells it); a password "
	  "would change nothing" },
	{ CAUSE_LOGIN_NOT_FOUND, 0, "login-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "the storage has no such target at this portal, or hides it from this host: `pathctl "
	  "portal refresh` asks what it has" },
	{ CAUSE_LOGIN_REMOVED, 0, "login-removed", "Failed", CAUSE_STATUS_FAILED,
	  "the storage has given the target up: `pathctl portal refresh` asks what it has now, "
	  "`pathctl logout` ends the attempts" },
	{ CAUSE_LOGIN_VERSION, 0, "login-version", "Failed", CAUSE_STATUS_FAILED,
	  "the target speaks another version of iSCSI than RFC 7143: update the storage" },
	{ CAUSE_LOGIN_TOO_MANY, 0, "login-too-many", "Failed", CAUSE_STATUS_FAILED,
	  "the target has as many sessions as it takes: end some of other hosts, or allow more "
	  "there" },
	{ CAUSE_LOGIN_PARAMETER, 0, "login-parameter", "Failed", CAUSE_STATUS_FAILED,
	  "the target wants another kind of login: its log tells what it misses" },
	{ CAUSE_LOGIN_NO_SESSION, 0, "login-no-session", "Failed", CAUSE_STATUS_FAILED,
	  "the target has forgotten the session; a new one is tried by itself" },
	{ CAUSE_LOGIN_TARGET_ERROR, 0, "login-target-error", "Failed", CAUSE_STATUS_FAILED,
	  "the storage itself has failed: its log tells why; a persistent login goes on trying" },
	{ CAUSE_LOGIN_UNAVAILABLE, 0, "login-unavailable", "Failed", CAUSE_STATUS_FAILED,
	  "the target is not in service now, as while it starts or is maintained; a persistent "
	  "login goes on trying" },
	{ CAUSE_LOGIN_NO_RESOURCES, 0, "login-no-resources", "Failed", CAUSE_STATUS_FAILED,
	  "the storage is short of memory or sessions; a persistent login goes on trying" },

	/* Errors that pathd detects before or during a login. */
	{ CAUSE_SECRET_MISSING, 0, "secret-missing", "AuthenticationFailed", CAUSE_STATUS_FAILED,
	  "give them with --user and --secret-file, or see `required` in [chap] of pathd.conf" },
	{ CAUSE_TARGET_SECRET_MISSING, 0, "target-secret-missing", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "give it with --target-secret-file, or for all targets: `pathctl chap set`" },
	{ CAUSE_TARGET_WITHOUT_CHAP, 0, "target-without-chap", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "switch CHAP on at the target for this host, or log in without a secret" },
	{ CAUSE_TARGET_AUTH_FAILED, 0, "target-unproven", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "compare the secret that the target proves itself with (--target-user, "
	  "--target-secret-file); if they are the same, somebody else may answer there" },
	{ CAUSE_CHAP_ALGORITHMS, 0, "chap-algorithms", "AuthenticationFailed", CAUSE_STATUS_FAILED,
	  "allow one that the target has: `algorithms` in [chap] of pathd.conf" },
	{ CAUSE_NO_INTERFACE, 0, "no-interface", "NotFound", CAUSE_STATUS_FAILED,
	  "`ip address` shows interfaces and addresses; a persistent login waits for its own" },
	{ CAUSE_INTERFACE_IS_MEMBER, 0, "part-of-interface", "InvalidValue", CAUSE_STATUS_FAILED,
	  "name the whole in --from" },
	{ CAUSE_NO_USABLE_PORTAL, 0, "portals-elsewhere", "NotFound", CAUSE_STATUS_FAILED,
	  "`pathctl target show` says why; --from names the interface that a link-local portal lacks" },
	{ CAUSE_NO_ADDRESS, 0, "no-address", "Failed", CAUSE_STATUS_FAILED,
	  "check the spelling, and whether `getent hosts` finds the name; an address needs no name "
	  "service" },

	/*
	 * The hints mention that the portal or server stays stored, in case its address was
	 * mistyped.
	 */
	{ CAUSE_DISCOVERY_REFUSED, 0, "discovery-refused", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "it must let in this host's name (`pathctl node show`); where it wants a password: "
	  "`pathctl portal remove`, then add it with --user and --secret-file" },
	{ CAUSE_DISCOVERY_FAILED, 0, "discovery-failed", "Failed", CAUSE_STATUS_FAILED,
	  "is the address right? The portal is kept: `pathctl portal refresh` asks it again, "
	  "`pathctl portal remove` forgets it" },
	{ CAUSE_ISNS_FAILED, 0, "isns-failed", "Failed", CAUSE_STATUS_FAILED,
	  "is the address right, and may this host (`pathctl node show`) ask there? The server is kept: "
	  "`pathctl isns refresh` asks it again, `pathctl isns remove` forgets it" },

	{ CAUSE_DIGEST, 0, "digest-not-agreed", "Failed", CAUSE_STATUS_FAILED,
	  "prefer-crc32c takes digests where the target has them: --header-digest and --data-digest, or "
	  "in pathd.conf" },
	{ CAUSE_IPSEC_NO_DAEMON, 0, "ipsec-no-key-daemon", "Failed", CAUSE_STATUS_FAILED,
	  "install strongSwan with its swanctl, and `systemctl start strongswan`" },
	{ CAUSE_IPSEC_KEY, 0, "ipsec-key-refused", "AuthenticationFailed", CAUSE_STATUS_FAILED,
	  "give the key that the storage has for this host's address: `pathctl ipsec add ADDRESS --key-file FILE`" },
	{ CAUSE_IPSEC_FAILED, 0, "ipsec-not-agreed", "Failed", CAUSE_STATUS_FAILED,
	  "the storage needs IKEv2 and transport mode for this port, and UDP 500 and ESP must get there; "
	  "`journalctl -u strongswan` tells more" },
	{ CAUSE_IPSEC_NO_POLICY, 0, "ipsec-no-policy", "Failed", CAUSE_STATUS_FAILED,
	  "`ip xfrm policy` shows what there is; start what protects the portal, or give pathd a key: "
	  "`pathctl ipsec add ADDRESS --key-file FILE`" },
	{ CAUSE_IPSEC_KERNEL, 0, "ipsec-not-possible", "Failed", CAUSE_STATUS_FAILED,
	  "pathd needs the right CAP_NET_ADMIN for IPsec, and the kernel its modules xfrm_user and esp4 or esp6" },
	{ CAUSE_IPSEC_REDIRECT, 0, "ipsec-redirected", "Failed", CAUSE_STATUS_FAILED,
	  "`pathctl ipsec add` each address that the storage sends logins to" },
	{ CAUSE_BAD_CONFIGURATION, 0, "bad-configuration", "InvalidValue", CAUSE_STATUS_FAILED,
	  "nothing was changed; `man pathd.conf` tells what may stand there" },

	/* The specified object does not exist. */
	{ CAUSE_NO_PORTAL, 0, "no-portal", "NotFound", CAUSE_STATUS_FAILED,
	  "`pathctl portal list` shows the portals there are" },
	{ CAUSE_NO_ISNS_SERVER, 0, "no-isns-server", "NotFound", CAUSE_STATUS_FAILED,
	  "`pathctl isns list` shows the servers there are" },
	{ CAUSE_NO_TARGET, 0, "no-target", "NotFound", CAUSE_STATUS_FAILED,
	  "`pathctl target list` shows the targets there are; `pathctl portal add ADDRESS` "
	  "looks for more" },
	{ CAUSE_NO_SESSION, 0, "no-session", "NotFound", CAUSE_STATUS_FAILED,
	  "`pathctl session list` shows the sessions there are" },
	{ CAUSE_NO_MAP, 0, "no-map", "NotFound", CAUSE_STATUS_FAILED,
	  "`pathctl map list` shows the maps there are" },
	{ CAUSE_NO_PATH, 0, "no-path", "NotFound", CAUSE_STATUS_FAILED,
	  "`pathctl path list` shows the paths there are" },
	{ CAUSE_NO_LUN, 0, "no-unit", "NotFound", CAUSE_STATUS_FAILED,
	  "the storage must show this LUN to this host's name: `pathctl node show`" },
	{ CAUSE_NO_DEVICE, 0, "no-device", "TimedOut", CAUSE_STATUS_UNKNOWN,
	  "its paths are there, so udev may be behind: `udevadm settle` waits for it, then ask again" },

	/* The request would disrupt users of a map or disk. */
	{ CAUSE_MAP_IN_USE, 0, "map-in-use", "Busy", CAUSE_STATUS_FAILED,
	  "disconnect its clients first, or use --force" },
	{ CAUSE_DISK_IN_USE, 0, "disk-in-use", "Busy", CAUSE_STATUS_FAILED,
	  "whoever uses the disk must end first; a logout or detach with --force fails his I/O" },
	{ CAUSE_LAST_SESSION, 0, "last-session", "Busy", CAUSE_STATUS_FAILED,
	  "disconnect the clients of its maps first (`pathctl map list`), or use --force" },
	{ CAUSE_LOGIN_IN_USE, 0, "still-used", "Busy", CAUSE_STATUS_FAILED,
	  "it stays, in case its file is missing by mistake; `pathctl logout` ends it, and the next "
	  "`pathctl reload` forgets it" },
	{ CAUSE_LAST_PATH, 0, "last-path", "Busy", CAUSE_STATUS_FAILED,
	  "bring up another path of the map first, or use --force" },
	{ CAUSE_NEEDS_FORCE, 0, "needs-force", "Busy", CAUSE_STATUS_FAILED,
	  "--force does it all the same" },
	{ CAUSE_LUN_STILL_PRESENT, 0, "unit-there", "Busy", CAUSE_STATUS_FAILED,
	  "only a map whose unit is gone can be forgotten: log out from its targets first" },

	/* Usage errors. */
	{ CAUSE_BAD_POLICY, 0, "bad-policy", "InvalidValue", CAUSE_STATUS_FAILED,
	  "`pathctl policy list` shows the policies, `pathctl path list MAP` the paths" },
	{ CAUSE_BAD_TARGET, 0, "bad-target", "InvalidValue", CAUSE_STATUS_FAILED,
	  "`pathctl target list` shows the targets there are; `--help` explains the options" },
	{ CAUSE_SET_BY_CONFIGURATION, 0, "set-elsewhere", "PermissionDenied", CAUSE_STATUS_FAILED,
	  "change it where it is set, then `pathctl reload`" },
	{ CAUSE_CREDENTIALS_NOT_GLOBAL, 0, "given-elsewhere", "NotSupported",
	  CAUSE_STATUS_UNSUPPORTED,
	  "--user and --secret-file of `pathctl portal add`, `target add` and `login` say who we "
	  "are" },
	{ CAUSE_ENGINE_ONLY, 0, "engine-only", "NotSupported", CAUSE_STATUS_UNSUPPORTED,
	  "`pathctl status` shows which plane carries I/O, and why" },
	{ CAUSE_OTHER_TRANSPORT, 0, "other-transport", "NotSupported", CAUSE_STATUS_UNSUPPORTED,
	  "the switch or the adapter decides who is connected there; `pathctl path list` shows "
	  "what leads over it" },
	{ CAUSE_NO_RESERVATIONS, 0, "no-reservations", "NotSupported", CAUSE_STATUS_UNSUPPORTED,
	  "`pathctl pr status` shows what the unit can; see [reservation] in pathd.conf(5)" },

	/*
	 * Errors of the control socket (connection, permissions, limits) and of the state database.
	 */
	{ CAUSE_NO_DAEMON, 0, "no-daemon", "Failed", CAUSE_STATUS_UNKNOWN,
	  "start it with `systemctl start pathd`, or `pathd` in the foreground; --socket names "
	  "another socket" },
	{ CAUSE_EARLY_DAEMON, 0, "early-daemon", "Busy", CAUSE_STATUS_UNKNOWN,
	  "`systemctl start pathd` takes over from it; see pathd-boot(7)" },
	{ CAUSE_BAD_SOCKET, 0, "bad-socket", "Failed", CAUSE_STATUS_UNKNOWN,
	  "--socket names the daemon's socket" },
	{ CAUSE_DAEMON_TIMEOUT, 0, "daemon-silent", "Failed", CAUSE_STATUS_UNKNOWN,
	  "`pathctl doctor` looks into it" },
	{ CAUSE_NOT_IN_GROUP, 0, "not-in-group", "PermissionDenied", CAUSE_STATUS_FAILED,
	  "run it as root or add the user to group pathd; others-read=yes in pathd.conf lets "
	  "everybody ask, not change" },
	{ CAUSE_TOO_MANY_CONNECTIONS, 0, "too-many-connections", "LimitReached",
	  CAUSE_STATUS_FAILED, "end some of the programs that are connected to it" },
	{ CAUSE_TOO_MANY_SUBSCRIBERS, 0, "too-many-subscribers", "LimitReached",
	  CAUSE_STATUS_FAILED, "end some of the programs that wait for events" },
	{ CAUSE_SLOW_SUBSCRIBER, 0, "slow-subscriber", "SlowSubscriber", CAUSE_STATUS_FAILED,
	  "subscribe again with `after` set to the last event read" },
	{ CAUSE_STORE_FULL, 0, "store-full", "LimitReached", CAUSE_STATUS_FAILED,
	  "make room on the disk of the state folder (/var/lib/pathd); nothing was changed" },
	{ CAUSE_STORE_DAMAGED, 0, "store-damaged", "Failed", CAUSE_STATUS_FAILED,
	  "`pathd --restore-state` goes back to the copy that is kept: see pathd(8)" },
	{ CAUSE_STORE_FAILED, 0, "store-failed", "Failed", CAUSE_STATUS_FAILED,
	  "look at the disk and the rights of the state folder (/var/lib/pathd); nothing was "
	  "changed" },

	/* Default for all other errors. It must be the last entry. */
	{ CAUSE_OF_CODE, 0, "failed", "Failed", CAUSE_STATUS_FAILED,
	  "`pathctl events` and the journal of pathd tell more" },
};

static const struct cause_row *row_of_code(int code)
{
	size_t i = 0;

	while (rows[i].code != -code && i < ARRAY_SIZE(rows) - 1)
		i++;
	return &rows[i];
}

const struct cause_row *cause_row(const struct fault *fault)
{
	if (fault->cause != CAUSE_OF_CODE)
		for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
			if ((int)rows[i].cause == fault->cause)
				return &rows[i];
	return row_of_code(fault->code);
}

const struct cause_row *cause_row_at(size_t index)
{
	return index < ARRAY_SIZE(rows) ? &rows[index] : NULL;
}
