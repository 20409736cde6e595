/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The table of error causes, each with its name, Varlink error, status and hint for the user.
 * The Cockpit page also shows the hints; see Fault in org.pathd.varlink for their form.
 */
#include <stddef.h>
#include <errno.h>

#include "base/array.h"
#include "pathd/cause.h"

static const struct cause_row rows[] = {
	/* Errors that have only an errno. */
	{ CAUSE_FROM_ERRNO, ENOENT, "not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "check the spelling of the name" },
	{ CAUSE_FROM_ERRNO, EEXIST, "exists", "Exists", CAUSE_STATUS_FAILED,
	  "choose another name, or remove the existing object first" },
	{ CAUSE_FROM_ERRNO, EBUSY, "busy", "Busy", CAUSE_STATUS_FAILED,
	  "retry when it is no longer in use (--force, if the command has it, proceeds anyway)" },
	{ CAUSE_FROM_ERRNO, EALREADY, "in-progress", "Busy", CAUSE_STATUS_FAILED,
	  "wait for the operation in progress to finish, then retry" },
	{ CAUSE_FROM_ERRNO, EINVAL, "invalid", "InvalidValue", CAUSE_STATUS_FAILED,
	  "correct the value and retry (--help lists the valid arguments)" },
	{ CAUSE_FROM_ERRNO, ERANGE, "out-of-range", "InvalidValue", CAUSE_STATUS_FAILED,
	  "correct the value and retry (--help lists the valid arguments)" },
	{ CAUSE_FROM_ERRNO, EPERM, "not-permitted", "PermissionDenied", CAUSE_STATUS_FAILED,
	  "only root and members of the group pathd (see control-group in pathd.conf) may do this" },
	{ CAUSE_FROM_ERRNO, EACCES, "access-denied", "AuthenticationFailed", CAUSE_STATUS_FAILED,
	  "check that the target allows this host's initiator name (`pathctl node show`) and "
	  "has the same CHAP credentials (--user, --secret-file)" },
	{ CAUSE_FROM_ERRNO, ETIMEDOUT, "timed-out", "TimedOut", CAUSE_STATUS_UNKNOWN,
	  "check that the portal is reachable and that no firewall drops the packets" },
	{ CAUSE_FROM_ERRNO, ECONNREFUSED, "connection-refused", "Failed", CAUSE_STATUS_FAILED,
	  "check the address and port, and that the target is running" },
	{ CAUSE_FROM_ERRNO, EHOSTUNREACH, "no-route", "Failed", CAUSE_STATUS_FAILED,
	  "check that the host with that address is up, and check the network configuration" },
	{ CAUSE_FROM_ERRNO, ENETUNREACH, "no-network", "Failed", CAUSE_STATUS_FAILED,
	  "there is no route to that address; check the network configuration" },
	{ CAUSE_FROM_ERRNO, ELOOP, "redirect-loop", "Failed", CAUSE_STATUS_FAILED,
	  "the target keeps redirecting the login or asking for retries; check the array's log and "
	  "its redirection settings" },
	{ CAUSE_FROM_ERRNO, ECONNRESET, "connection-lost", "Failed", CAUSE_STATUS_UNKNOWN,
	  "the peer closed the connection; check its log. During a login, this can mean that it "
	  "requires CHAP" },
	{ CAUSE_FROM_ERRNO, EPIPE, "connection-closed", "Failed", CAUSE_STATUS_UNKNOWN,
	  "see `pathctl events` and `journalctl -u pathd` for details" },
	{ CAUSE_FROM_ERRNO, EPROTO, "protocol-error", "Failed", CAUSE_STATUS_UNKNOWN,
	  "check that the peer is an iSCSI target; if it is, send the output of `pathctl "
	  "support` to its vendor" },
	{ CAUSE_FROM_ERRNO, ENOMEM, "out-of-memory", "Failed", CAUSE_STATUS_FAILED,
	  "check the host's free memory with `free -h`, and pathd's usage with `pathctl support`" },
	{ CAUSE_FROM_ERRNO, EMFILE, "out-of-descriptors", "Failed", CAUSE_STATUS_FAILED,
	  "raise LimitNOFILE of pathd.service, or remove unused sessions and clients" },
	{ CAUSE_FROM_ERRNO, ENOSPC, "limit-reached", "LimitReached", CAUSE_STATUS_FAILED,
	  "free disk space if a file system is full; otherwise remove sessions, portals or maps "
	  "that are no longer needed" },
	{ CAUSE_FROM_ERRNO, EOPNOTSUPP, "not-supported", "NotSupported", CAUSE_STATUS_UNSUPPORTED,
	  "pathd or the target does not support this operation; `pathctl status` shows the version "
	  "of pathd" },

	/* Reservation errors, each identified by a dedicated errno. */
	{ CAUSE_FROM_ERRNO, EKEYREVOKED, "fenced", "Failed", CAUSE_STATUS_FENCED,
	  "this node is or may have been fenced; reboot it, then run `pathctl pr unfence`" },
	{ CAUSE_FROM_ERRNO, ENOKEY, "not-registered", "Failed", CAUSE_STATUS_LOST,
	  "run `pathctl pr unfence` if this node was fenced, or `pathctl pr join MAP` if it has "
	  "never joined; `pathctl pr status` lists the keys" },
	{ CAUSE_FROM_ERRNO, ENODATA, "outcome-unknown", "Failed", CAUSE_STATUS_UNKNOWN,
	  "the outcome is unknown; run `pathctl pr verify` to read the current state" },
	{ CAUSE_FROM_ERRNO, EKEYREJECTED, "foreign-keys", "Failed", CAUSE_STATUS_FOREIGN,
	  "compare the key owners in `pathctl pr keys` with this node's IDs in `pathctl node "
	  "show`" },
	{ CAUSE_FROM_ERRNO, EBADE, "reserved", "Failed", CAUSE_STATUS_CONFLICT,
	  "run `pathctl pr status` to see the reservation and its holder" },

	/* Login status codes from the target. */
	{ CAUSE_LOGIN_REFUSED, 0, "login-refused", "Failed", CAUSE_STATUS_FAILED,
	  "the target gave no specific reason; check its log" },
	{ CAUSE_LOGIN_UNAUTHENTICATED, 0, "login-unauthenticated", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "log in with the CHAP user name and secret that the target has for this host "
	  "(`pathctl login` with --user and --secret-file)" },
	{ CAUSE_LOGIN_NOT_ALLOWED, 0, "login-not-allowed", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "add this host's initiator name (`pathctl node show`) to the target's ACL; this is "
	  "not a CHAP failure; an edit of initiatorname.iscsi needs `pathctl import --edited`" },
	{ CAUSE_LOGIN_NOT_FOUND, 0, "login-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "the target does not exist at this portal, or is hidden from this host; refresh the "
	  "portal to repeat discovery (`pathctl portal refresh`)" },
	{ CAUSE_LOGIN_REMOVED, 0, "login-removed", "Failed", CAUSE_STATUS_FAILED,
	  "the target was removed from the array; refresh the portal to repeat discovery "
	  "(`pathctl portal refresh`), or log out to stop retrying (`pathctl logout`)" },
	{ CAUSE_LOGIN_VERSION, 0, "login-version", "Failed", CAUSE_STATUS_FAILED,
	  "the target does not support the iSCSI version of RFC 7143; update the array's software" },
	{ CAUSE_LOGIN_TOO_MANY, 0, "login-too-many", "Failed", CAUSE_STATUS_FAILED,
	  "the target has reached its connection or session limit; raise the limit, or log out "
	  "sessions of other hosts" },
	{ CAUSE_LOGIN_PARAMETER, 0, "login-parameter", "Failed", CAUSE_STATUS_FAILED,
	  "the target requires different login parameters; check its log" },
	{ CAUSE_LOGIN_NO_SESSION, 0, "login-no-session", "Failed", CAUSE_STATUS_FAILED,
	  "the session no longer exists on the target; pathd retries with a new session" },
	{ CAUSE_LOGIN_TARGET_ERROR, 0, "login-target-error", "Failed", CAUSE_STATUS_FAILED,
	  "the target had an internal error; check its log. Persistent logins keep retrying" },
	{ CAUSE_LOGIN_UNAVAILABLE, 0, "login-unavailable", "Failed", CAUSE_STATUS_FAILED,
	  "the target is unavailable, for example during startup or maintenance; persistent "
	  "logins keep retrying" },
	{ CAUSE_LOGIN_NO_RESOURCES, 0, "login-no-resources", "Failed", CAUSE_STATUS_FAILED,
	  "the target is out of memory or sessions; persistent logins keep retrying" },

	/* Errors that pathd detects before or during a login. */
	{ CAUSE_SECRET_MISSING, 0, "secret-missing", "AuthenticationFailed", CAUSE_STATUS_FAILED,
	  "specify a CHAP user name and secret (--user, --secret-file), or set required = no in "
	  "[chap] of pathd.conf" },
	{ CAUSE_TARGET_SECRET_MISSING, 0, "target-secret-missing", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "specify the target's secret (--target-secret-file), or set it for all targets with "
	  "`pathctl node set`" },
	{ CAUSE_TARGET_WITHOUT_CHAP, 0, "target-without-chap", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "enable CHAP for this host on the target, or log in without a secret" },
	{ CAUSE_TARGET_AUTH_FAILED, 0, "target-auth-failed", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "check the target's mutual CHAP credentials (--target-user, --target-secret-file); "
	  "if the target has no secret of its own, log in with one-way CHAP (--one-way); "
	  "if the credentials are correct, another host may be impersonating the target" },
	{ CAUSE_CHAP_ALGORITHMS, 0, "chap-algorithms", "AuthenticationFailed", CAUSE_STATUS_FAILED,
	  "add an algorithm that the target supports to `algorithms` in [chap] of pathd.conf" },
	{ CAUSE_INTERFACE_NOT_FOUND, 0, "interface-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "list interfaces and addresses with `ip address`; a persistent login waits until "
	  "its interface appears" },
	{ CAUSE_INTERFACE_IS_MEMBER, 0, "interface-is-member", "InvalidValue", CAUSE_STATUS_FAILED,
	  "log in from the bond or bridge (--from), not from its member interface" },
	{ CAUSE_NO_USABLE_PORTAL, 0, "no-usable-portal", "NotFound", CAUSE_STATUS_FAILED,
	  "check why the target's portals are unusable (`pathctl target show`); a link-local "
	  "portal requires `pathctl login TARGET --from INTERFACE`" },
	{ CAUSE_TARGET_UNRESPONSIVE, 0, "target-unresponsive", "TimedOut", CAUSE_STATUS_UNKNOWN,
	  "TCP connects, so check whether the target's iSCSI service or its disks hang" },
	{ CAUSE_NAME_NOT_RESOLVED, 0, "name-not-resolved", "Failed", CAUSE_STATUS_FAILED,
	  "check that `getent hosts` resolves the name, or use an IP address" },

	/*
	 * The hints mention that the portal or server stays stored, in case its address was
	 * mistyped.
	 */
	{ CAUSE_DISCOVERY_REFUSED, 0, "discovery-refused", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "check that the portal allows this host's initiator name (`pathctl node show`); if it "
	  "requires CHAP, add the portal with a user name and secret (--user, --secret-file)" },
	{ CAUSE_DISCOVERY_FAILED, 0, "discovery-failed", "Failed", CAUSE_STATUS_FAILED,
	  "check the address, and that this host can reach it (`pathctl ping`)" },
	{ CAUSE_ISNS_FAILED, 0, "isns-failed", "Failed", CAUSE_STATUS_FAILED,
	  "check the address, and that the server allows this host (`pathctl node show`)" },

	{ CAUSE_DIGEST_NEGOTIATION_FAILED, 0, "digest-negotiation-failed", "Failed",
	  CAUSE_STATUS_FAILED,
	  "to use digests only if the target supports them, set both digests to prefer-crc32c "
	  "in pathd.conf or for this login (--header-digest, --data-digest)" },
	{ CAUSE_IPSEC_NO_IKE_DAEMON, 0, "ipsec-no-ike-daemon", "Failed", CAUSE_STATUS_FAILED,
	  "install strongSwan with swanctl, then run `systemctl start strongswan`" },
	{ CAUSE_IPSEC_KEY_REJECTED, 0, "ipsec-key-rejected", "AuthenticationFailed",
	  CAUSE_STATUS_FAILED,
	  "set the pre-shared key that the array has for this host's address: `pathctl ipsec "
	  "add ADDRESS --key-file FILE`" },
	{ CAUSE_IPSEC_NEGOTIATION_FAILED, 0, "ipsec-negotiation-failed", "Failed",
	  CAUSE_STATUS_FAILED,
	  "check that the array uses IKEv2 and transport mode for this port, and that UDP "
	  "port 500 and ESP are not blocked; see `journalctl -u strongswan`" },
	{ CAUSE_IPSEC_NO_POLICY, 0, "ipsec-no-policy", "Failed", CAUSE_STATUS_FAILED,
	  "check `ip xfrm policy`; start the service that sets up IPsec for the portal, or "
	  "run `pathctl ipsec add ADDRESS --key-file FILE`" },
	{ CAUSE_IPSEC_UNAVAILABLE, 0, "ipsec-unavailable", "Failed", CAUSE_STATUS_FAILED,
	  "IPsec requires CAP_NET_ADMIN and the kernel modules xfrm_user and esp4 or esp6" },
	{ CAUSE_IPSEC_REDIRECT, 0, "ipsec-redirected", "Failed", CAUSE_STATUS_FAILED,
	  "run `pathctl ipsec add` for each address that the array redirects logins to" },
	{ CAUSE_SIZES_DIFFER, 0, "sizes-differ", "Failed", CAUSE_STATUS_FAILED,
	  "resize the LUN on all gateways or controllers; the map grows when all of its working "
	  "paths report the new size" },
	{ CAUSE_BAD_CONFIGURATION, 0, "bad-configuration", "InvalidValue", CAUSE_STATUS_FAILED,
	  "nothing was changed; see pathd.conf(5) for the valid options" },

	/* Problems that only the status reports. */
	{ CAUSE_INTERFACE_DOWN, 0, "interface-down", "Failed", CAUSE_STATUS_FAILED,
	  "bring the interface up, with the host's network manager or `ip link set`" },
	{ CAUSE_NO_CARRIER, 0, "no-carrier", "Failed", CAUSE_STATUS_FAILED,
	  "check the cable and the switch port" },
	{ CAUSE_ADDRESS_REMOVED, 0, "address-removed", "Failed", CAUSE_STATUS_FAILED,
	  "check `ip address`, the host's network configuration and its DHCP lease" },
	{ CAUSE_ROUTE_CHANGED, 0, "route-changed", "Failed", CAUSE_STATUS_FAILED,
	  "check `ip route`; if two interfaces are in one subnet, bind the logins to them (--from)" },
	{ CAUSE_SHARED_SUBNET, 0, "shared-subnet", "Failed", CAUSE_STATUS_FAILED,
	  "check this host's rp_filter and arp_ignore settings (`pathctl doctor`), then the "
	  "interface's switch port and VLAN" },
	{ CAUSE_CARRIER_FLAPPING, 0, "carrier-flapping", "Failed", CAUSE_STATUS_FAILED,
	  "check the cable, the transceiver and the switch port; this report ends two minutes "
	  "after the last loss" },
	{ CAUSE_CONNECTION_FLAPPING, 0, "connection-flapping", "Failed", CAUSE_STATUS_FAILED,
	  "see why the connections failed (`pathctl events --past`), and check the network and the "
	  "target's log; this report ends two minutes after the last loss" },
	{ CAUSE_CLOSED_BY_TARGET, 0, "closed-by-target", "Failed", CAUSE_STATUS_FAILED,
	  "check that no other host uses this host's initiator name (`pathctl node show`), and "
	  "check the target's log, which may show timeouts on a congested link; this report ends "
	  "two minutes after the last loss" },
	{ CAUSE_PORT_GROUP_UNAVAILABLE, 0, "port-group-unavailable", "Failed", CAUSE_STATUS_FAILED,
	  "check the controller on the array; this is normal during a takeover or an upgrade" },
	{ CAUSE_LUN_UNMAPPED, 0, "lun-unmapped", "Failed", CAUSE_STATUS_FAILED,
	  "restore the LUN mapping on the array; if it was removed or replaced on purpose, stop "
	  "the map's users and run `pathctl acknowledge MAP`" },
	{ CAUSE_LUN_REPLACED, 0, "lun-replaced", "Failed", CAUSE_STATUS_FAILED,
	  "restore the LUN mapping on the array; if only the WWID has changed, see `pathctl map "
	  "accept`; if the volume was replaced on purpose, stop the map's users and run `pathctl "
	  "acknowledge MAP`" },
	{ CAUSE_FEWER_PATHS, 0, "fewer-paths", "Failed", CAUSE_STATUS_FAILED,
	  "map the LUN to that portal on the array, and run `pathctl rescan --all`; if this is "
	  "intended, run `pathctl acknowledge MAP`" },
	{ CAUSE_DISK_OFFLINE, 0, "disk-offline", "Failed", CAUSE_STATUS_FAILED,
	  "a program or the kernel's error handler has set it offline (see `dmesg`); enable it "
	  "with `echo running >/sys/block/DISK/device/state`" },
	{ CAUSE_PATH_FAILED, 0, "path-failed", "Failed", CAUSE_STATUS_FAILED,
	  "the session works, so check the state of the LUN, its free space and the log on the array" },
	{ CAUSE_PATH_MARGINAL, 0, "path-marginal", "Failed", CAUSE_STATUS_FAILED,
	  "`pathctl history` shows whether the network or the LUN has caused them; pathd uses the "
	  "paths again once they stay healthy" },
	{ CAUSE_PATH_DISABLED, 0, "path-disabled", "Failed", CAUSE_STATUS_FAILED,
	  "find the path (`pathctl path list`), and enable it with `pathctl path reinstate`" },
	{ CAUSE_PATH_NOT_READY, 0, "path-not-ready", "Failed", CAUSE_STATUS_FAILED,
	  "if this persists, see what the paths wait for (`pathctl path list`)" },
	{ CAUSE_RESERVATION_COMMAND_FAILED, 0, "reservation-command-failed", "Failed",
	  CAUSE_STATUS_FAILED,
	  "check the array's log and its settings for persistent reservations; `pathctl pr status` "
	  "shows the keys and the reservation" },

	/* The specified object does not exist. */
	{ CAUSE_PORTAL_NOT_FOUND, 0, "portal-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "list the portals with `pathctl portal list`" },
	{ CAUSE_ISNS_SERVER_NOT_FOUND, 0, "isns-server-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "list the iSNS servers with `pathctl isns list`" },
	{ CAUSE_TARGET_NOT_FOUND, 0, "target-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "list the targets with `pathctl target list`; discover more with `pathctl portal "
	  "add ADDRESS`" },
	{ CAUSE_SESSION_NOT_FOUND, 0, "session-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "list the sessions with `pathctl session list`" },
	{ CAUSE_MAP_NOT_FOUND, 0, "map-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "list the maps with `pathctl map list`" },
	{ CAUSE_PATH_NOT_FOUND, 0, "path-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "list the paths with `pathctl path list`" },
	{ CAUSE_LUN_NOT_FOUND, 0, "lun-not-found", "NotFound", CAUSE_STATUS_FAILED,
	  "check that the array presents this LUN to this host's initiator name (`pathctl "
	  "node show`)" },
	{ CAUSE_DEVICE_NOT_READY, 0, "device-not-ready", "TimedOut", CAUSE_STATUS_UNKNOWN,
	  "the sessions remain; check `pathctl status` and, if udev is busy, run `udevadm settle`, "
	  "then retry" },

	/* The request would disrupt users of a map or disk. */
	{ CAUSE_MAP_IN_USE, 0, "map-in-use", "Busy", CAUSE_STATUS_FAILED,
	  "unmount the map or stop the programs that use it first (--force, if the command has it, "
	  "proceeds anyway)" },
	{ CAUSE_DISK_IN_USE, 0, "disk-in-use", "Busy", CAUSE_STATUS_FAILED,
	  "unmount the disk or stop the process that uses it (--force lets a logout or detach "
	  "proceed anyway and fails its I/O)" },
	{ CAUSE_LAST_SESSION, 0, "last-session", "Busy", CAUSE_STATUS_FAILED,
	  "unmount the map or stop the programs that use it first (--force proceeds anyway)" },
	{ CAUSE_LOGIN_IN_USE, 0, "login-in-use", "Busy", CAUSE_STATUS_FAILED,
	  "the login is no longer in the configuration, but a volume needs it; pathd removes it "
	  "when that volume is released, or has another working path" },
	{ CAUSE_LAST_PATH, 0, "last-path", "Busy", CAUSE_STATUS_FAILED,
	  "restore another path first (--force proceeds anyway)" },
	{ CAUSE_FLUSH_FAILED, 0, "flush-failed", "Failed", CAUSE_STATUS_FAILED,
	  "restore access to the LUN and retry (--force proceeds anyway, and may lose recent writes)" },
	{ CAUSE_NEEDS_FORCE, 0, "needs-force", "Busy", CAUSE_STATUS_FAILED,
	  "pathd does this only if the request is forced (--force)" },
	{ CAUSE_LUN_STILL_PRESENT, 0, "lun-still-present", "Busy", CAUSE_STATUS_FAILED,
	  "a map can be purged only after its LUN is gone; first run `pathctl lun detach MAP`" },

	/* Usage errors. */
	{ CAUSE_BAD_POLICY, 0, "bad-policy", "InvalidValue", CAUSE_STATUS_FAILED,
	  "choose a policy that supports these settings (`pathctl policy list`), and check the "
	  "map's paths (`pathctl path list MAP`)" },
	{ CAUSE_BAD_TARGET, 0, "bad-target", "InvalidValue", CAUSE_STATUS_FAILED,
	  "check the target's name (`pathctl target list`) and the login settings (--help lists "
	  "them)" },
	{ CAUSE_SET_BY_CONFIGURATION, 0, "set-by-configuration", "PermissionDenied",
	  CAUSE_STATUS_FAILED,
	  "edit that configuration file in /etc/pathd, then run `pathctl reload`" },
	{ CAUSE_ENGINE_ONLY, 0, "engine-only", "NotSupported", CAUSE_STATUS_UNSUPPORTED,
	  "this requires plane = engine in pathd.conf; `pathctl status` shows which data plane is "
	  "in use, and why" },
	{ CAUSE_NON_ISCSI_TRANSPORT, 0, "non-iscsi-transport", "NotSupported",
	  CAUSE_STATUS_UNSUPPORTED,
	  "the fabric or the HBA controls non-iSCSI connections; `pathctl path list` shows "
	  "the paths that use them" },
	{ CAUSE_ADAPTER_LOGIN, 0, "adapter-login", "NotSupported", CAUSE_STATUS_UNSUPPORTED,
	  "iscsid or the HBA manages this login; use `pathctl login` or `pathctl logout`, which run "
	  "open-iscsi's iscsiadm" },
	{ CAUSE_CLUSTER_NOT_SET, 0, "cluster-not-set", "NotSupported", CAUSE_STATUS_UNSUPPORTED,
	  "run `pathctl node set --cluster-id HEX --node-id N --nodes 1=NAME,2=NAME`, or `pathctl "
	  "node set --ids-from corosync`" },

	/*
	 * Errors of the control socket (connection, permissions, limits) and of the state database.
	 */
	{ CAUSE_NO_DAEMON, 0, "no-daemon", "Failed", CAUSE_STATUS_UNKNOWN,
	  "start pathd with `systemctl start pathd`, or run `pathctl import` if this host uses "
	  "iscsid or multipathd; if pathd uses another socket, specify that socket (--socket)" },
	{ CAUSE_EARLY_BOOT_INSTANCE, 0, "early-boot-instance", "Busy", CAUSE_STATUS_UNKNOWN,
	  "run `systemctl start pathd` to replace the early-boot instance; see pathd-boot(7)" },
	{ CAUSE_BAD_SOCKET, 0, "bad-socket", "Failed", CAUSE_STATUS_UNKNOWN,
	  "specify the daemon's control socket (--socket)" },
	{ CAUSE_DAEMON_TIMEOUT, 0, "daemon-timeout", "Failed", CAUSE_STATUS_UNKNOWN,
	  "run `pathctl doctor` to diagnose the daemon" },
	{ CAUSE_NOT_IN_GROUP, 0, "not-in-group", "PermissionDenied", CAUSE_STATUS_FAILED,
	  "run the command as root, or add the user to group pathd, whose members can remove "
	  "any map; allow-unprivileged-status = yes in pathd.conf gives all users read-only access" },
	{ CAUSE_ROOT_REQUIRED, 0, "root-required", "PermissionDenied", CAUSE_STATUS_FAILED,
	  "run the command as root" },
	{ CAUSE_TOO_MANY_CONNECTIONS, 0, "too-many-connections", "LimitReached",
	  CAUSE_STATUS_FAILED, "stop some of the programs that are connected to pathd" },
	{ CAUSE_TOO_MANY_SUBSCRIBERS, 0, "too-many-subscribers", "LimitReached",
	  CAUSE_STATUS_FAILED, "stop some of the programs that subscribe to events" },
	{ CAUSE_SLOW_SUBSCRIBER, 0, "slow-subscriber", "SlowSubscriber", CAUSE_STATUS_FAILED,
	  "subscribe again, with `after` set to the sequence number of the last event read" },
	{ CAUSE_DATABASE_FULL, 0, "database-full", "LimitReached", CAUSE_STATUS_FAILED,
	  "nothing was changed; free space in the file system of the state directory "
	  "(/var/lib/pathd)" },
	{ CAUSE_DATABASE_CORRUPT, 0, "database-corrupt", "Failed", CAUSE_STATUS_FAILED,
	  "restore the backup with `pathd --restore-state`; see pathd(8)" },
	{ CAUSE_DATABASE_ERROR, 0, "database-error", "Failed", CAUSE_STATUS_FAILED,
	  "nothing was changed; check the disk and the permissions of the state directory "
	  "(/var/lib/pathd)" },

	/* Default for all other errors. It must be the last entry. */
	{ CAUSE_FROM_ERRNO, 0, "failed", "Failed", CAUSE_STATUS_FAILED,
	  "see `pathctl events` and `journalctl -u pathd` for details" },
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
	if (fault->cause != CAUSE_FROM_ERRNO)
		for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
			if ((int)rows[i].cause == fault->cause)
				return &rows[i];
	return row_of_code(fault->code);
}

const struct cause_row *cause_row_at(size_t index)
{
	return index < ARRAY_SIZE(rows) ? &rows[index] : NULL;
}
