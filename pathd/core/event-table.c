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
	  "I/O goes on over the paths that are left; one more fault may end it. `pathctl map show "
	  "@PATHD_OBJECT@` tells which path is missing and why. It comes back by itself when what "
	  "is behind it works again: look at the portal, the cable, the switch and the storage's "
	  "controller." },
	{ EVENT_STATE_CHANGE, "map", "queueing", "map-queueing", "8c0eb71df67d49c5bf82cc5d246c5e93",
	  "Map @PATHD_OBJECT@ has no path: I/O waits",
	  "No path to the unit can be used. I/O is held, not failed, for as long as `no-path` of "
	  "the map says; programs that use it stand still meanwhile. `pathctl map show "
	  "@PATHD_OBJECT@` tells what is wrong with each path. As soon as one works I/O goes on, "
	  "and nothing is lost." },
	{ EVENT_STATE_CHANGE, "map", "failing", "map-failing", "a9389977d24441199c6992e9300e4d5a",
	  "Map @PATHD_OBJECT@ has no path: I/O fails",
	  "No path to the unit can be used, and the time for which I/O was held is over: programs "
	  "and file systems get errors. Bring back a path first (`pathctl map show "
	  "@PATHD_OBJECT@`), then look after what got the errors: a file system may have gone "
	  "read-only." },
	{ EVENT_STATE_CHANGE, "map", "ok", "map-ok", "e4e22a96943742a7a83785215e78e436",
	  "Map @PATHD_OBJECT@ has all its paths",
	  "All paths of the map can be used. There is nothing to do." },
	{ EVENT_STATE_CHANGE, "path", "failed", "path-failed", "f7af0bc4a2b0459faa4e6f121da0ed0d",
	  "Path @PATHD_OBJECT@ has failed",
	  "It carries no I/O until it has answered again, which pathd tries by itself. `pathctl "
	  "path list` shows the others of its map." },
	{ EVENT_STATE_CHANGE, "path", "marginal", "path-marginal",
	  "ba97049593eb48e7a5e60d5270cbf5c0",
	  "Path @PATHD_OBJECT@ is held back: it fails too often",
	  "A path that comes and goes slows down the whole map, so it is used only where no other "
	  "is left. Look for a bad cable, port or optic. `pathctl path reinstate @PATHD_OBJECT@` "
	  "lets it in at once; marginal-failures in pathd.conf(5) says how much is too often." },
	{ EVENT_STATE_CHANGE, "session", "waiting", "session-lost",
	  "f3f671b6308a4093ba88ae967f30f408", "Session @PATHD_OBJECT@ is lost",
	  "The connection to the target has ended, or a login did not succeed. pathd logs in "
	  "again by itself, with growing pauses. `pathctl session show @PATHD_OBJECT@` tells the "
	  "last error." },
	{ EVENT_STATE_CHANGE, "session", "failed", "session-refused",
	  "14b6834ca6e542e1b934337e93589b74", "Session @PATHD_OBJECT@ cannot log in",
	  "The target answers, but does not let this host in, and another attempt alone will not "
	  "change that. `pathctl status` tells what helps: mostly the target has another secret, "
	  "or does not know this host's name (`pathctl node show`). Or a login that is not persistent "
	  "has failed at its first attempt, for whatever reason the line gives, and is not tried again." },
	{ EVENT_STATE_CHANGE, "portal", "failed", "portal-failed",
	  "deb0b3f4a7b2411db3a0217c607fe13d", "Portal @PATHD_OBJECT@ does not tell its targets",
	  "Sessions that are there do not need it; new targets are not found. It is asked again "
	  "by itself. If the address is wrong, `pathctl portal remove @PATHD_OBJECT@` forgets it." },
	{ EVENT_STATE_CHANGE, "isns", "failed", "isns-failed", "ec9922394a6a4682ab838a10590bf21c",
	  "iSNS server @PATHD_OBJECT@ does not tell its targets",
	  "Sessions do not need it, and the targets that it has told stay; new ones are not found. It is "
	  "asked again by itself. If the address is wrong, `pathctl isns remove @PATHD_OBJECT@` forgets it." },
	{ EVENT_STATE_CHANGE, "reservation", "fenced", "node-fenced",
	  "41c73a268004459f85ddc79aa6f4aae2", "This node is fenced on map @PATHD_OBJECT@",
	  "Another node has taken this one's key away: all I/O on the map fails, and nothing of "
	  "this node can write there any more. That is what a cluster does with a node that it "
	  "has given up. When nothing of before can still write, `pathctl pr unfence "
	  "@PATHD_OBJECT@` lets this node in again. See pathd-cluster(7)." },
	{ EVENT_STATE_CHANGE, "reservation", "lost", "keys-lost",
	  "97774d9ab38f4960a684d2bfd41d49eb",
	  "The unit of map @PATHD_OBJECT@ has forgotten all keys",
	  "The target was mostly started anew without keeping them (aptpl). Until nodes have "
	  "joined again nobody is kept out, also no node that was fenced: see to it that none of "
	  "those runs, then `pathctl pr join @PATHD_OBJECT@` on each of the others." },
	{ EVENT_STATE_CHANGE, "reservation", "foreign", "keys-foreign",
	  "41513cf56d2d4c66b96f632f593c1f77", "The unit of map @PATHD_OBJECT@ belongs to others",
	  "It has keys of another cluster or of other software, and pathd changes nothing there. "
	  "`pathctl pr keys @PATHD_OBJECT@` shows whose they are. If the unit is yours, end the "
	  "others first; then `pathctl pr join @PATHD_OBJECT@`." },
	{ EVENT_STATE_CHANGE, "reservation", "twin", "node-twin",
	  "24070fbf77c64a52931bdd4859037b60",
	  "Another node has the id of this one on map @PATHD_OBJECT@",
	  "Two nodes with one id could not fence each other. Give one of them another id "
	  "(`pathctl node id`), then `pathctl pr join @PATHD_OBJECT@`." },
	{ EVENT_STATE_CHANGE, "reservation", "blocked", "unit-blocked",
	  "4bd74a05495e4653bced023946444be9",
	  "The unit of map @PATHD_OBJECT@ is reserved in another way",
	  "Somebody else holds a reservation that does not let this node write. `pathctl pr "
	  "status @PATHD_OBJECT@` shows which, and by whom." },

	/* Other events. */
	{ EVENT_LUN_OUT_OF_SPACE, NULL, NULL, "unit-full", "3f176d88454f42259302508ad6ea9972",
	  "The unit of map @PATHD_OBJECT@ has no space left",
	  "The unit is thin, and the storage behind it is full: writes to blocks that were never "
	  "written fail with \"no space left on device\", whatever the file system has free. Add "
	  "space at the storage, or delete there what nobody needs. `fstrim` gives back what file "
	  "systems have freed. pathd tells when writes succeed again." },
	{ EVENT_LUN_SPACE_LOW, NULL, NULL, "unit-fills", "8919289b5ed348c79fd4ae15decebe70",
	  "The unit of map @PATHD_OBJECT@ will be full soon",
	  "The unit is thin, and the storage behind it has passed the mark at which it warns. "
	  "When it is full, writes fail. Add space at the storage in time; `fstrim` gives back "
	  "what file systems have freed." },
	{ EVENT_LUN_FAILURE_PREDICTED, NULL, NULL, "unit-health",
	  "a3912d0d72ad41ce98b4a809882affaf", "The unit of map @PATHD_OBJECT@ predicts its failure",
	  "The data is good still, but the unit says of itself that it may fail. Make sure that "
	  "there is a copy, and look at the disks on the storage." },
	{ EVENT_LUN_MEDIUM_ERROR, NULL, NULL, "unit-medium", "e4165f41503a4fc89070eaf6c4a3e756",
	  "The unit of map @PATHD_OBJECT@ has blocks that cannot be read or written",
	  "It is the same on each path: the fault is in the storage. What lies on these blocks is "
	  "lost unless the storage can bring it back. Look at its disks, and check the file "
	  "system." },
	{ EVENT_LUN_RESERVATION_CONFLICT, NULL, NULL, "unit-reserved",
	  "2417233a7fa242f7b7b29c9dd10aef41",
	  "The unit of map @PATHD_OBJECT@ is reserved by others",
	  "I/O of this node fails, as somebody else holds a reservation on the unit. `pathctl pr "
	  "keys @PATHD_OBJECT@` shows whose keys there are. Mostly a cluster uses the unit, or "
	  "one that is gone has left its reservation behind." },
	{ EVENT_LUN_WRITABLE, NULL, NULL, "unit-well", "bfe9c83cd72146b1ac62b5efd3fb7769",
	  "The unit of map @PATHD_OBJECT@ takes writes again",
	  "What the unit said before is over. Look after programs that got errors meanwhile: a "
	  "file system may have gone read-only." },
	{ EVENT_LUN_WWID_CHANGED, NULL, NULL, "unit-replaced", "fb34f55f2f24462799119f321a3b09ce",
	  "Another unit answers at path @PATHD_OBJECT@",
	  "The storage has given the number of a unit to another one. No I/O of the old map goes "
	  "there; the new unit gets a map of its own. If that was not meant, undo it at the "
	  "storage: the old unit comes back to its map by itself." },
	{ EVENT_LUN_SKIPPED, NULL, NULL, "unit-left-out", "c7497594621e4781b2bbf198b6ad2f8f",
	  "The unit at path @PATHD_OBJECT@ is in no map",
	  "It cannot be told for sure that it is the unit that it seems to be, or somebody else "
	  "uses it. The line says why, and what helps." },
	{ EVENT_LUN_DUPLICATE_WWID, NULL, NULL, "unit-lookalike",
	  "7d3b9b734b24457db70a6aecbf04dfba",
	  "The unit of map @PATHD_OBJECT@ looks like another one",
	  "Two storages show units with one identity, and nobody can tell whether it is the same "
	  "data: they stay two maps. The line says what helps." },
	{ EVENT_LUN_USED_OUTSIDE_MAP, NULL, NULL, "unit-shared", "6524dd9fc75a4ae6b079fda4e855eabe",
	  "The unit of map @PATHD_OBJECT@ has another user on this host",
	  "Something uses one of its disks beside the map. Two users destroy each other's data: "
	  "end the other one at once, and use the map." },
	{ EVENT_PATH_MISMATCH, NULL, NULL, "path-mismatch", "ba96b6351c8a43a5a5d93bb3d487eb32",
	  "Path @PATHD_OBJECT@ does not match the size or write protection of its map",
	  "The path reports a smaller LUN than another path of the map, or it is write-protected "
	  "and another path is not. pathd sends no I/O on it. Correct the LUN's settings on that "
	  "portal. pathd uses the path again after the next path check or `pathctl rescan`." },
	{ EVENT_WRITE_DRAIN_TIMEOUT, NULL, NULL, "write-drain-timeout",
	  "214259e86a9e4a9bb6a1f041db8ae4c4",
	  "Unacknowledged writes of @PATHD_OBJECT@ may overwrite newer data",
	  "Writes were in flight when a connection failed or pathd crashed, and the target did not "
	  "confirm in time that they have finished. pathd has resumed writing without that "
	  "confirmation. If the target still executes one of the original writes, it overwrites "
	  "newer data. Check the target's log for stalled commands, and verify the data if there "
	  "were any. To make this less likely, give each portal group more than one portal "
	  "(`pathctl doctor` lists those with only one), or raise reinstate-timeout in "
	  "pathd.conf(5)." },
	{ EVENT_MAP_LOAD_FAILED, NULL, NULL, "map-not-made", "fe35f12bec80430996560b216af56630",
	  "Map @PATHD_OBJECT@ is not as it should be in the kernel",
	  "The kernel has no device for the map, or one with older paths. Mostly something uses "
	  "one of its disks already: the line says what. When that has ended the map is made by "
	  "itself." },
	{ EVENT_MAP_CLIENT_LIMIT, NULL, NULL, "map-crowded", "59a61070de5f4deea6ffad095c7d50d7",
	  "Map @PATHD_OBJECT@ turns clients away",
	  "It has as many clients as it may have. End those that nobody needs, or set a greater "
	  "limit in pathd.conf(5)." },
	{ EVENT_MAP_UNPROTECTED, NULL, NULL, "map-unprotected", "11f45fab27144290ace3918bb5a28d7c",
	  "Map @PATHD_OBJECT@ ought to be protected by reservations and is not",
	  "Nobody could keep this node out of the unit, so only one path is used at a time: what "
	  "was sent over another could land late. Mostly the node has no ids yet (`pathctl node "
	  "show`); `pathctl pr status @PATHD_OBJECT@` tells what is missing. See "
	  "pathd-cluster(7)." },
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
	{ EVENT_PORT_GROUP_CONTENDED, NULL, NULL, "port-group-contended",
	  "a716be2111fc403bb74100d5e34e647b",
	  "Map @PATHD_OBJECT@ competes with another host for the active port group",
	  "Another host repeatedly activates a port group to which this host has no path, so "
	  "pathd has stopped switching the LUN back. Give all hosts paths to the same port "
	  "groups. `pathctl map switch @PATHD_OBJECT@` switches the LUN anyway." },
	{ EVENT_PATH_TIMEOUT_EXTENDED, NULL, NULL, "path-timeout-extended",
	  "b0d798a4fe154726845291be0970a6dd", "The path timeout of map @PATHD_OBJECT@ was extended",
	  "Writes timed out again after they were resent, which suggests a slow disk rather than "
	  "a failed path. Check the load on the array. If such delays are normal, increase "
	  "path-timeout in pathd.conf(5)." },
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
	  "unit attach` or `pathctl unit detach` no longer applies. Repeat the command if it "
	  "should apply to the new logical unit." },
	{ EVENT_WWID_MISMATCH, NULL, NULL, "wwid-mismatch", "e734343fcad44c6687f900f8cc76c945",
	  "The kernel reports a different WWID for path @PATHD_OBJECT@",
	  "The WWID that pathd read from the LUN differs from the one that the kernel has for the "
	  "SCSI device. Check whether the LUN was reassigned on the array." },
	{ EVENT_TARGET_SHARES_LUNS, NULL, NULL, "target-shares-luns",
	  "0478561f823448b5a4b251245c5805e6",
	  "Target @PATHD_OBJECT@ presents the same LUNs as another target",
	  "pathd combines the paths through both targets in the same maps. This is normal for "
	  "arrays that have one target per port. See join in pathd.conf(5)." },
	{ EVENT_SESSION_FLAPPING, NULL, NULL, "session-flapping",
	  "9b79a0728e384d5e93c75a82d2379005",
	  "Session @PATHD_OBJECT@ repeatedly fails soon after login",
	  "pathd reconnects with increasing delays. The message includes the last error. Check "
	  "the network, including its MTU, and the log of the target." },
	{ EVENT_INITIATOR_NAME_CONFLICT, NULL, NULL, "initiator-name-conflict",
	  "a902546bf0974846b7dc3f3bb95e62f1",
	  "Another host may be using the initiator name of session @PATHD_OBJECT@",
	  "The target repeatedly closes the session soon after login. A target does this if "
	  "another host logs in with the same initiator name and ISID. Compare `pathctl node "
	  "show` on all hosts, and give each host a unique name." },
	{ EVENT_SESSION_NOT_ADOPTED, NULL, NULL, "session-not-adopted",
	  "44c5171405894c83b745b25d09555cb4",
	  "A kernel session to portal @PATHD_OBJECT@ belongs to another program",
	  "pathd did not create the session and does not manage it. To adopt such sessions, stop "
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
	{ EVENT_RESERVATION_KEY_CHANGED, NULL, NULL, "reservation-key-changed",
	  "66d976f76fcd4f98b3887b3d6250d41d", "The reservation key of this node has changed",
	  "The cluster ID or node ID has changed. Maps that are already registered keep the "
	  "previous key until you run `pathctl pr rekey`." },
	{ EVENT_FENCED_NODE_REGISTERED, NULL, NULL, "fenced-node-registered",
	  "6b217e5b4bd342a2b496aab426f18569",
	  "A node that may be fenced is still registered on map @PATHD_OBJECT@",
	  "The LUN is available again, but has the key of a node that is not registered on the "
	  "LUNs that decide fencing. pathd does not use the map until that node is fenced on it "
	  "or joins again. See may-be-missing in pathd.conf(5)." },
	{ EVENT_MISSING_LUN_SKIPPED, NULL, NULL, "missing-lun-skipped",
	  "94e0edec51974d6884a2408419557ed5",
	  "An unfence or a forced reservation request skipped the missing map @PATHD_OBJECT@",
	  "The LUN is unavailable and is listed in may-be-missing, so the request completed without "
	  "it. Check `pathctl pr status @PATHD_OBJECT@` when the LUN is available again." },
	{ EVENT_CONFLICTING_SERVICE, NULL, NULL, "neighbour", "29022e08ad5e42b7bcfc80710bbddf24",
	  "Another program manages disks of pathd",
	  "Two programs that manage the same disks undo each other's work. `pathctl doctor` tells "
	  "which one it is, and what to do." },
	{ EVENT_CONFIG_INVALID, NULL, NULL, "configuration-refused",
	  "884030d4b326461cbfc99076beb40be7", "A configuration file of pathd has a mistake",
	  "The line names the file and what would be right there. Nothing that the files say now "
	  "counts: after a reload all is as before, after a start each file of conf.d says what it "
	  "said when it was right last. Mend the file, then `pathctl reload`. See pathd.conf(5)." },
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
