/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The events that an administrator may want to search for, with their explanations. The journal
 * catalog and pathd-events(7) are generated from this table. Never reuse an ID. Generate new ones
 * with `systemd-id128 new`.
 */
#include "event-table.h"

#include <string.h>

#include "base/array.h"

static const struct event_row rows[] = {
	/* State changes, by noun and new state. */
	{ EVENT_STATE_CHANGE, "map", "degraded", "map-degraded", "6dc2dc51b3334e2fb8e2fd93e4a4f8db",
	  "Map @PATHD_OBJECT@ has lost a path",
	  "I/O continues on the remaining paths, with less redundancy. `pathctl map show "
	  "@PATHD_OBJECT@` shows which path is unusable and why. pathd restores the path "
	  "automatically when it works again. Check the portal, the cable, the switch and the "
	  "array controller." },
	{ EVENT_STATE_CHANGE, "map", "queueing", "map-queueing", "8c0eb71df67d49c5bf82cc5d246c5e93",
	  "Map @PATHD_OBJECT@ has no usable path: I/O is queued",
	  "I/O is queued for as long as the map's `no-path` setting allows, and applications "
	  "that use the map block. `pathctl map show @PATHD_OBJECT@` shows the state of each "
	  "path. If a path recovers in time, the queued I/O completes without errors. To "
	  "make it fail now, run `pathctl map set @PATHD_OBJECT@ --no-path fail`." },
	{ EVENT_STATE_CHANGE, "map", "failing", "map-failing", "a9389977d24441199c6992e9300e4d5a",
	  "Map @PATHD_OBJECT@ has no usable path: I/O fails",
	  "Queueing has timed out or is disabled, so applications and file systems get I/O "
	  "errors. Restore a path first (see `pathctl map show @PATHD_OBJECT@`). Then check "
	  "the users of the map: a file system may have become read-only." },
	{ EVENT_STATE_CHANGE, "map", "ok", "map-ok", "e4e22a96943742a7a83785215e78e436",
	  "All paths of map @PATHD_OBJECT@ are usable", "No action is needed." },
	{ EVENT_STATE_CHANGE, "path", "failed", "path-failed", "f7af0bc4a2b0459faa4e6f121da0ed0d",
	  "Path @PATHD_OBJECT@ has failed",
	  "The path handles no I/O until it passes a path check, which pathd repeats "
	  "automatically. `pathctl path list` shows the other paths of the map." },
	{ EVENT_STATE_CHANGE, "path", "marginal", "path-marginal",
	  "ba97049593eb48e7a5e60d5270cbf5c0",
	  "Path @PATHD_OBJECT@ is marginal: it has failed repeatedly or is slow",
	  "A flapping or slow path slows down the whole map, so pathd uses it only if no other path "
	  "is usable. Check for a bad cable, port or transceiver. `pathctl path reinstate "
	  "@PATHD_OBJECT@` returns the path to service immediately." },
	{ EVENT_STATE_CHANGE, "session", "reconnecting", "session-lost",
	  "f3f671b6308a4093ba88ae967f30f408", "Session @PATHD_OBJECT@ is reconnecting",
	  "The connection to the target was lost, or a login failed. pathd retries the login "
	  "with increasing delays. `pathctl session show @PATHD_OBJECT@` shows the last "
	  "error." },
	{ EVENT_STATE_CHANGE, "session", "failed", "session-refused",
	  "14b6834ca6e542e1b934337e93589b74", "Session @PATHD_OBJECT@ cannot log in",
	  "The target rejected the login with an error that a retry alone will not fix. "
	  "Usually the CHAP secret is wrong, or the target's ACL lacks this host's initiator "
	  "name (`pathctl node show`). `pathctl status` suggests a fix. This event also "
	  "occurs if the first attempt of a non-persistent login fails for any reason; pathd "
	  "does not retry such a login." },
	{ EVENT_STATE_CHANGE, "portal", "failed", "portal-failed",
	  "deb0b3f4a7b2411db3a0217c607fe13d", "Discovery on portal @PATHD_OBJECT@ failed",
	  "Existing sessions are not affected, but new targets are not discovered. pathd "
	  "retries the discovery, unless `pathctl portal add` has failed with this error. If "
	  "the address is out of date, run `pathctl portal remove @PATHD_OBJECT@`." },
	{ EVENT_STATE_CHANGE, "isns", "failed", "isns-failed", "ec9922394a6a4682ab838a10590bf21c",
	  "Discovery through iSNS server @PATHD_OBJECT@ failed",
	  "Existing sessions and known targets are not affected, but new targets are not "
	  "discovered. pathd retries the query. If the address is wrong, run `pathctl isns "
	  "remove @PATHD_OBJECT@`." },

	/* Other events. */
	{ EVENT_LUN_OUT_OF_SPACE, NULL, NULL, "lun-out-of-space",
	  "3f176d88454f42259302508ad6ea9972", "The LUN of map @PATHD_OBJECT@ is out of space",
	  "The LUN is thin-provisioned and its storage pool is full. Writes to unallocated "
	  "blocks fail with \"No space left on device\", even if the file system has free "
	  "space. Add or free space on the array. `fstrim` releases blocks that file systems "
	  "no longer use." },
	{ EVENT_LUN_SPACE_LOW, NULL, NULL, "lun-space-low", "8919289b5ed348c79fd4ae15decebe70",
	  "The LUN of map @PATHD_OBJECT@ is low on space",
	  "The LUN is thin-provisioned and has reached its soft threshold. Writes will fail "
	  "when the storage pool is full. Add space on the array, or run `fstrim` to release "
	  "blocks that file systems no longer use." },
	{ EVENT_LUN_FAILURE_PREDICTED, NULL, NULL, "lun-failure-predicted",
	  "a3912d0d72ad41ce98b4a809882affaf",
	  "The LUN of map @PATHD_OBJECT@ reports a predicted failure",
	  "The LUN still works, but reports that it may fail. Make sure that you have a "
	  "backup, and check the disks of the array." },
	{ EVENT_LUN_MEDIUM_ERROR, NULL, NULL, "lun-medium-error",
	  "e4165f41503a4fc89070eaf6c4a3e756",
	  "The LUN of map @PATHD_OBJECT@ reports a medium error",
	  "Some blocks cannot be read or written. The error is in the array, so another path "
	  "does not help. The data in these blocks is lost unless the array can recover it. "
	  "Check the disks of the array and the file system." },
	{ EVENT_LUN_RESERVATION_CONFLICT, NULL, NULL, "lun-reservation-conflict",
	  "2417233a7fa242f7b7b29c9dd10aef41",
	  "I/O to map @PATHD_OBJECT@ fails with a reservation conflict",
	  "Another initiator holds a reservation on the LUN. Usually a cluster is using the "
	  "LUN, or a former cluster has left its reservation behind. `pathctl pr keys "
	  "@PATHD_OBJECT@` lists the registered keys." },
	{ EVENT_LUN_WRITE_PROTECTED, NULL, NULL, "lun-write-protected",
	  "c3a8e1f46b2d4d7f9e05b71a84d2c690", "The LUN of map @PATHD_OBJECT@ is write-protected",
	  "The array has write-protected the LUN on all active paths, so writes fail. pathd "
	  "makes the map writable again when the array removes the protection." },
	{ EVENT_LUN_WRITABLE, NULL, NULL, "lun-writable", "bfe9c83cd72146b1ac62b5efd3fb7769",
	  "The LUN of map @PATHD_OBJECT@ accepts writes again",
	  "The out-of-space condition, reservation conflict or write protection has cleared. "
	  "Check applications that got I/O errors in the meantime: a file system may have "
	  "become read-only." },
	{ EVENT_LUN_SHRUNK, NULL, NULL, "lun-shrunk", "46058257825e4f2ab8e51fb44cbdc924",
	  "The LUN of @PATHD_OBJECT@ has shrunk",
	  "I/O beyond its new end fails. If a partition or file system extends that far, restore "
	  "the size on the array, and check the data." },
	{ EVENT_LUN_WWID_CHANGED, NULL, NULL, "lun-wwid-changed",
	  "fb34f55f2f24462799119f321a3b09ce", "The WWID of path @PATHD_OBJECT@ has changed",
	  "The array has assigned the LUN to a different logical unit. pathd removes the path "
	  "from the old map, and the new logical unit gets a separate map. If the change was "
	  "unintended, undo it on the array; the path then returns to the old map "
	  "automatically. If the LUN still holds the same data, run `pathctl map accept`." },
	{ EVENT_LUN_IDENTITY_ACCEPTED, NULL, NULL, "lun-identity-accepted",
	  "5d1c0b7e9a3f4c62b8e47f20c6a91d35", "The LUN of map @PATHD_OBJECT@ has new identifiers",
	  "pathd continues to use the LUN. Either an administrator has run `pathctl map accept`, "
	  "or only a locally assigned or vendor specific designator has changed, as when tgt "
	  "renumbers its targets. No action is needed." },
	{ EVENT_LUN_SKIPPED, NULL, NULL, "lun-skipped", "c7497594621e4781b2bbf198b6ad2f8f",
	  "Path @PATHD_OBJECT@ was not added to a map",
	  "pathd cannot identify the LUN reliably, or cannot use the path for another reason, "
	  "for example because its disk is in use. The message gives the reason and a "
	  "suggested fix." },
	{ EVENT_LUN_DUPLICATE_WWID, NULL, NULL, "lun-duplicate-wwid",
	  "7d3b9b734b24457db70a6aecbf04dfba", "The LUN of map @PATHD_OBJECT@ has a duplicate WWID",
	  "Two targets present LUNs with the same WWID, and that WWID is not globally unique. "
	  "pathd cannot determine whether they are the same logical unit, so it does not "
	  "combine them in one map. The message suggests a fix." },
	{ EVENT_LUN_USED_OUTSIDE_MAP, NULL, NULL, "lun-used-outside-map",
	  "6524dd9fc75a4ae6b079fda4e855eabe",
	  "The LUN of map @PATHD_OBJECT@ is also in use outside the map",
	  "A file system, device or process on this host uses one of the LUN's SCSI disks "
	  "directly, bypassing the map. This can corrupt data. Stop using that disk "
	  "immediately, and use the map instead." },
	{ EVENT_PATH_MISMATCH, NULL, NULL, "path-mismatch", "ba96b6351c8a43a5a5d93bb3d487eb32",
	  "Path @PATHD_OBJECT@ does not match the size or write protection of its map",
	  "The path reports a smaller LUN than another path of the map, or it is write-protected "
	  "and another path is not. pathd sends no I/O on it. Correct the LUN's settings on that "
	  "portal. pathd uses the path again after the next path check or `pathctl rescan`." },
	{ EVENT_IO_STALLED, NULL, NULL, "io-stalled", "0817ae4ec9c648b79e17f73f0df83fd0",
	  "I/O on @PATHD_OBJECT@ was stalled",
	  "At least one request took longer than 1 second. pathd logs this event once, when the "
	  "stall has ended. While a stall lasts, `pathctl status` shows it and "
	  "suggests a fix." },
	{ EVENT_COMMAND_REJECTED, NULL, NULL, "command-rejected",
	  "c7e2905b1d684fa3b0476e8a5d3f21c9",
	  "The LUN of map @PATHD_OBJECT@ has rejected a command",
	  "The message has the sense data and states what pathd does instead, until the map is "
	  "removed or pathd restarts. To avoid the command from the start, set write-cache, "
	  "discard, write-same or max-transfer in a [device] section of pathd.conf(5)." },
	{ EVENT_IO_FAILED, NULL, NULL, "io-failed", "cb5186ece9184e689c767ad987578795",
	  "I/O on map @PATHD_OBJECT@ fails although a path is usable",
	  "The target has rejected a read, a write or a flush with an error that a retry does not "
	  "fix. Check the state and the write protection of the LUN on the array. The event also "
	  "reports requests that no path has completed within no-path-timeout." },
	{ EVENT_FILE_SYSTEM_STOPPED, NULL, NULL, "file-system-stopped",
	  "a00f1704128f4f38997cf28dce7f24a0",
	  "A file system on @PATHD_OBJECT@ has stopped after an error",
	  "The kernel has made it read-only or shut it down. It does not recover when the storage "
	  "does. Unmount it, check it, and mount it again." },
	{ EVENT_PATH_SLOW, NULL, NULL, "path-slow", "6dfdc4de847740ecbb07a5a0f75f6989",
	  "Path @PATHD_OBJECT@ is much slower than the other paths of its map",
	  "For several seconds, reads on this path took more than three times as long as on the "
	  "other paths of its map. The path is marginal until test reads show that it has "
	  "recovered. Check its network for packet loss and congestion, and the load on its "
	  "controller." },
	{ EVENT_WRITE_DRAIN_TIMEOUT, NULL, NULL, "write-drain-timeout",
	  "214259e86a9e4a9bb6a1f041db8ae4c4",
	  "Unacknowledged writes of @PATHD_OBJECT@ may overwrite newer data",
	  "Writes were in flight when a connection failed or pathd crashed, and the target did not "
	  "confirm in time that they have finished (the write drain). pathd has resumed writing "
	  "without that confirmation. If the target still executes one of the original writes, "
	  "it overwrites newer data. Check the target's log for stalled commands, and verify the "
	  "data if there were any. If the target was alive but did not confirm, `pathctl status` "
	  "lists the maps until you acknowledge them. To make a resend less likely, give each portal group more than "
	  "one portal (`pathctl doctor` lists those with only one), or raise the option that the "
	  "event names; see pathd.conf(5)." },
	{ EVENT_MAP_LOAD_FAILED, NULL, NULL, "map-load-failed", "fe35f12bec80430996560b216af56630",
	  "The table of map @PATHD_OBJECT@ cannot be loaded into the kernel",
	  "The map has no device-mapper device, or its device has an outdated set of paths. "
	  "Usually one of its disks is already in use; the message gives the reason. pathd "
	  "loads the table automatically once the disk is free. It also keeps retrying if the "
	  "kernel rejects the table, or if another program keeps replacing it." },
	{ EVENT_MAP_CHANGED_EXTERNALLY, NULL, NULL, "map-changed-externally",
	  "d2b4d74940894be5855ce890029b0965", "Another program has changed map @PATHD_OBJECT@",
	  "A program such as dmsetup has changed the map's device. The message states whether pathd "
	  "keeps or reverts the change. pathd(8) lists all cases." },
	{ EVENT_MAP_CLIENT_LIMIT, NULL, NULL, "map-client-limit",
	  "59a61070de5f4deea6ffad095c7d50d7", "Map @PATHD_OBJECT@ has reached the NBD client limit",
	  "New clients are rejected. Disconnect unused clients, or raise memory in [nbd] and restart pathd. See pathd.conf(5)." },
	{ EVENT_PORT_GROUP_SWITCHED, NULL, NULL, "port-group-switched",
	  "249839f05b1049b3a98d5d99f31a518c",
	  "Map @PATHD_OBJECT@ has switched to another target port group",
	  "pathd sent SET TARGET PORT GROUPS to fail over, to fail back, or because of `pathctl "
	  "map switch`. No action is needed. See alua-switch in pathd.conf(5)." },
	{ EVENT_PORT_GROUP_SWITCH_FAILED, NULL, NULL, "port-group-switch-failed",
	  "2ee4d4e8ab7c46d19d662b8fc5763ea8",
	  "Map @PATHD_OBJECT@ cannot switch to another target port group",
	  "SET TARGET PORT GROUPS failed, and pathd retries it. If the map has no usable path, "
	  "restore a path to the active port group, or move the LUN with the array's own tools." },
	{ EVENT_ALUA_REQUIRED, NULL, NULL, "alua-required", "3b8d5f27e9c04a61a2f4d07c96e1b853",
	  "The array of map @PATHD_OBJECT@ must be switched to ALUA",
	  "The array is in RDAC or passive mode, in which only a vendor-specific command moves "
	  "a LUN to the other controller. pathd does not send it, so I/O stops if all paths to "
	  "the owning controller fail. Select an ALUA host type on an E-Series or PowerVault MD3, "
	  "or failover mode 4 on a VNX or CLARiiON, then log in again." },
	{ EVENT_SELECTOR_REFUSED, NULL, NULL, "selector-refused",
	  "ae2fe0dcaa634d5598503802e26fb835",
	  "The kernel has rejected the path selector of map @PATHD_OBJECT@",
	  "The kernel lacks the selector that the option path-selector names, or its arguments are "
	  "invalid. The map works, and uses the selector of its policy." },
	{ EVENT_PORT_GROUP_CONTENDED, NULL, NULL, "port-group-contended",
	  "a716be2111fc403bb74100d5e34e647b",
	  "Map @PATHD_OBJECT@ competes with another host for the active port group",
	  "Another host repeatedly activates a port group to which this host has no path, so "
	  "pathd has stopped switching the LUN back. Give all hosts paths to the same port "
	  "groups. `pathctl map switch @PATHD_OBJECT@` switches the LUN anyway." },
	{ EVENT_CACHE_NOT_FLUSHED, NULL, NULL, "cache-not-flushed",
	  "89904f2949a745bf9edde7f49f37af23",
	  "Map @PATHD_OBJECT@ was detached without a cache flush",
	  "SYNCHRONIZE CACHE failed or could not be sent. Recent writes may exist only in the "
	  "write cache of the array. To flush them, attach the LUN and detach it again when a "
	  "path is usable." },
	{ EVENT_LUN_UNSUPPORTED, NULL, NULL, "lun-unsupported", "3337cbdda7604d70b2b8007f49004e7d",
	  "Session @PATHD_OBJECT@ does not use some of its LUNs",
	  "The target reports a LUN that is not a disk, is a management LUN, uses an unsupported "
	  "addressing method, or exceeds the limit per session. `pathctl session show "
	  "@PATHD_OBJECT@` lists these LUNs." },
	{ EVENT_LUN_SCAN_FAILED, NULL, NULL, "lun-scan-failed", "8776cc5595744b5fbf327756b063e629",
	  "The LUNs at portal @PATHD_OBJECT@ cannot be listed",
	  "REPORT LUNS failed, so new LUNs are not detected. pathd retries the command. If the "
	  "failure persists, check the log of the target." },
	{ EVENT_LUN_REASSIGNED, NULL, NULL, "lun-reassigned", "2267b00902b2406caf9758e1ab39404b",
	  "Path @PATHD_OBJECT@ has a different WWID than when it was attached or detached",
	  "The array has assigned the LUN to a different logical unit, so the earlier `pathctl "
	  "lun attach` or `pathctl lun detach` no longer applies. Repeat the command if it "
	  "should apply to the new logical unit." },
	{ EVENT_WWID_MISMATCH, NULL, NULL, "wwid-mismatch", "e734343fcad44c6687f900f8cc76c945",
	  "The kernel reports a different WWID for path @PATHD_OBJECT@",
	  "The WWID that pathd read from the LUN differs from the one that the kernel has for the "
	  "SCSI device. This is only a warning: pathd continues to use the path. Check whether "
	  "the LUN was reassigned on the array." },
	{ EVENT_DISCOVERY_ENTRY_INVALID, NULL, NULL, "discovery-entry-invalid",
	  "5f6fdb1e96084ae88dc3a50f8063beeb",
	  "@PATHD_OBJECT@ reports an invalid target name or address",
	  "pathd ignores that entry, and uses the other targets. Correct the name or the address on "
	  "the array." },
	{ EVENT_TARGET_SHARES_LUNS, NULL, NULL, "target-shares-luns",
	  "0478561f823448b5a4b251245c5805e6",
	  "Target @PATHD_OBJECT@ presents the same LUNs as another target",
	  "pathd combines the paths through both targets in the same maps. This is normal for "
	  "arrays that have one target per port. See join in pathd.conf(5)." },
	{ EVENT_TARGET_PORTAL_ADDED, NULL, NULL, "target-portal-added",
	  "8e27d4a1f05b4b93a6c1e9d3427fb058", "pathd uses a new portal of target @PATHD_OBJECT@",
	  "The login was made to all portals of the target. Either discovery has reported a new "
	  "portal, or no reported portal responds and pathd tries the discovery address. If the "
	  "portal should not be used, run `pathctl logout --persistent` with "
	  "--portal; pathd does not add it again." },
	{ EVENT_TARGET_PORTAL_REPLACED, NULL, NULL, "target-portal-replaced",
	  "1b9f63c0d7e84a25b3d8064fa2c7e91d", "A portal of target @PATHD_OBJECT@ has moved",
	  "The target reports a new address instead of one that no longer responds, and the new "
	  "address leads to the same LUNs. pathd has removed the login to the old address. No "
	  "action is needed." },
	{ EVENT_SESSION_FLAPPING, NULL, NULL, "session-flapping",
	  "9b79a0728e384d5e93c75a82d2379005",
	  "Session @PATHD_OBJECT@ repeatedly fails soon after login",
	  "pathd reconnects with increasing delays. The message includes the last error. Check "
	  "the network, including its MTU, and the log of the target." },
	{ EVENT_PROTOCOL_DEVIATION, NULL, NULL, "protocol-deviation",
	  "a41f6c0d92b7483e8d15e7c3b06f59a2",
	  "The target of session @PATHD_OBJECT@ deviates from the iSCSI standard",
	  "The deviation cannot corrupt data, so pathd accepts it. No action is needed, but the "
	  "vendor of the target may want to know." },
	{ EVENT_LARGE_TRANSFERS_FAIL, NULL, NULL, "large-transfers-fail",
	  "5d0c7be1a3f64e0b9c28d4f7716a90e3",
	  "Session @PATHD_OBJECT@ completes small commands, but no large transfers",
	  "The usual cause is an MTU mismatch: a switch port or a router drops large frames. A "
	  "disk that hangs can have the same effect. pathd uses the session only for maps that "
	  "have no other working path, and repeats the test with increasing delays." },
	{ EVENT_INITIATOR_NAME_CONFLICT, NULL, NULL, "initiator-name-conflict",
	  "a902546bf0974846b7dc3f3bb95e62f1",
	  "Another host may be using the initiator name of session @PATHD_OBJECT@",
	  "The target repeatedly closes the session soon after login. A target does this if "
	  "another host logs in with the same initiator name and ISID. Compare `pathctl node "
	  "show` on all hosts, and give each host a unique name." },
	{ EVENT_SESSION_NOT_ADOPTED, NULL, NULL, "session-not-adopted",
	  "44c5171405894c83b745b25d09555cb4",
	  "A kernel session to portal @PATHD_OBJECT@ belongs to another program",
	  "pathd did not create the session and does not reconnect it. To adopt such sessions, stop "
	  "iscsid and see adopt in pathd.conf(5)." },
	{ EVENT_SESSION_REINSTATED_ELSEWHERE, NULL, NULL, "session-reinstated-elsewhere",
	  "ebb87b1eec294776be8072ff1ea0541b",
	  "Session @PATHD_OBJECT@ was reinstated through another portal or interface",
	  "After the connection failed, pathd logged in by another route so that the target would "
	  "finish or abort the unacknowledged writes. No action is needed." },
	{ EVENT_PREVIOUS_LOGIN_SETTINGS_USED, NULL, NULL, "previous-login-settings-used",
	  "70a3d6c2d6dc421e8b78e0a88751e5bd",
	  "Session @PATHD_OBJECT@ logged in with its previous name or credentials",
	  "The target rejected the new initiator name or CHAP credentials and accepted the "
	  "previous ones. Update the configuration of the target." },
	{ EVENT_KEY_PREEMPTED, NULL, NULL, "key-preempted", "3d8f5b1c7a2e4d969c41e07b6a5f28d3",
	  "This node has removed a key from the cluster disk @PATHD_OBJECT@",
	  "A fence or `pathctl pr preempt` has sent the command. The owner of the key cannot write "
	  "to the LUN until it registers again." },
	{ EVENT_STATE_NOT_STORED, NULL, NULL, "state-not-stored",
	  "02399cc98fe1442ba9b3a27583225dc5", "pathd cannot write to its state database",
	  "I/O continues, and pathd retries the writes. Commands that must store a change fail, "
	  "and new maps are named by their WWID. Free space in the state directory before you "
	  "restart pathd." },
	{ EVENT_NODE_FENCED, NULL, NULL, "node-fenced", "41c73a268004459f85ddc79aa6f4aae2",
	  "This node has lost its key on map @PATHD_OBJECT@, and must reboot",
	  "Another node has fenced this node, or the array has restarted without preserving its "
	  "keys (see aptpl in pathd.conf(5)). All cluster disks fail I/O. Reboot this node, then run "
	  "`pathctl pr unfence` unless a cluster manager does that. See pathd-cluster(7)." },
	{ EVENT_NOT_RESERVED, NULL, NULL, "reservation-pending", "7e92b04c5d1a4f38b6c3e8a15f7d0c49",
	  "The cluster disk @PATHD_OBJECT@ is not reserved yet",
	  "The first reservation waits for the keys of other nodes. Until then, even a fenced node can write to the LUN." },
	{ EVENT_FOREIGN_KEY, NULL, NULL, "foreign-key-registered",
	  "0f7f3bb26ac84fc9bf7c7d8e2297f838",
	  "A host outside this cluster is registered on map @PATHD_OBJECT@",
	  "That host can write to the LUN and can preempt this node's key, and fences do not "
	  "affect it. `pathctl pr keys @PATHD_OBJECT@` lists the keys." },
	{ EVENT_PREEMPT_REMOVES_ALL_KEYS, NULL, NULL, "preempt-removes-all-keys",
	  "48e96b9cc06f43d1ae6120ea18578ef2",
	  "A fence on map @PATHD_OBJECT@ also removes the keys of other nodes",
	  "The target is istgt, which removes all keys except the sender's on a PREEMPT. So "
	  "fencing one node fences all other nodes too." },
	{ EVENT_FENCE_UNRELIABLE, NULL, NULL, "fence-unreliable",
	  "09fe9eeb5fe647f69755b7e45c531039", "A fence may not keep a node out of @PATHD_OBJECT@",
	  "This target confuses the registrations of two hosts, so a fenced node can write again, "
	  "and a path of a member can be refused. Use power fencing, or different target software." },
	{ EVENT_LOCAL_SHORTAGE, NULL, NULL, "local-shortage", "5f2e159d59f64489b483d80ebb3c01c7",
	  "pathd is short of memory, file descriptors or threads",
	  "The cause is on this host. Working paths stay in use, but path checks and recovery may "
	  "be delayed, and new logins may fail. pathd retries automatically." },
	{ EVENT_CONFLICTING_SERVICE, NULL, NULL, "conflicting-service",
	  "29022e08ad5e42b7bcfc80710bbddf24", "Another service manages the same disks as pathd",
	  "Two services that manage the same disks undo each other's changes. `pathctl "
	  "doctor` identifies the service and suggests a fix." },
	{ EVENT_CONFIGURATION_INVALID, NULL, NULL, "configuration-invalid",
	  "884030d4b326461cbfc99076beb40be7", "A configuration file of pathd is invalid",
	  "After a reload, the previous configuration stays in effect. At startup, pathd skips the "
	  "invalid lines and applies the others. Correct "
	  "the file, then run `pathctl reload`. See pathd.conf(5)." },
	{ EVENT_INCIDENT_BEGUN, NULL, NULL, "incident-begun", "b6f1c0d84a7e4d2f9c35e8a1704b6d92",
	  "Incident @PATHD_OBJECT@ has begun",
	  "The message gives its cause. `pathctl status` suggests a fix." },
	{ EVENT_INCIDENT_EXTENDED, NULL, NULL, "incident-extended",
	  "7c1e94a05b2d4f83b6e08a37d5c29f14", "Incident @PATHD_OBJECT@ has a further problem",
	  "It has followed an earlier problem of the same volumes within a minute." },
	{ EVENT_INCIDENT_ENDED, NULL, NULL, "incident-ended", "3d9a57e2c81b4f60a4e7b25c9f08d1a3",
	  "Incident @PATHD_OBJECT@ has ended",
	  "Its problems have been absent for a minute. `pathctl history` shows its effect." },
};

const struct event_row *event_row(enum event event, const char *noun, const char *to)
{
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct event_row *row = &rows[i];

		if (row->event != event)
			continue;
		if (event != EVENT_STATE_CHANGE ||
		    (to && strcmp(row->noun, noun) == 0 && strcmp(row->to, to) == 0))
			return row;
	}
	return NULL;
}

const struct event_row *event_row_at(size_t index)
{
	return index < ARRAY_SIZE(rows) ? &rows[index] : NULL;
}
