/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The option table. A new option also needs a paragraph in pathd.conf(5); a test compares the two.
 */
#include "option.h"

#include "base/array.h"

#include "pathd/dsm-path.h"

#include "secrets.h"

#define FIELD(member) offsetof(struct config, member), sizeof(((struct config *)0)->member)
#define NUMBER(member, low, high, unit) OPTION_NUMBER, FIELD(member), low, high, unit, NULL
#define BOOL(member) OPTION_BOOL, FIELD(member), 0, 0, QUANTITY_NONE, NULL
#define WORD(member, words) OPTION_WORD, FIELD(member), 0, 0, QUANTITY_NONE, words
#define LIVE 0
#define FIXED OPTION_FIXED
#define ENGINE OPTION_ENGINE_ONLY
#define KERNEL OPTION_KERNEL_ONLY

static const struct option_word planes[] = {
	{ "auto", CONFIG_PLANE_AUTO },
	{ "kernel", CONFIG_PLANE_KERNEL },
	{ "engine", CONFIG_PLANE_ENGINE },
	{ NULL, 0 },
};

static const struct option_word adoptions[] = {
	{ "ours", CONFIG_ADOPT_OWNED },
	{ "all", CONFIG_ADOPT_ALL },
	{ NULL, 0 },
};

static const struct option_word transports[] = {
	{ "auto", CONFIG_TRANSPORTS_AUTO },
	{ "iscsi", CONFIG_TRANSPORTS_ISCSI },
	{ "none", CONFIG_TRANSPORTS_NONE },
	{ NULL, 0 },
};

static const struct option_word find_modes[] = {
	{ "no", CONFIG_FIND_NO },
	{ "yes", CONFIG_FIND_YES },
	{ "strict", CONFIG_FIND_STRICT },
	{ NULL, 0 },
};

static const struct option_word log_levels[] = {
	{ "error", CONFIG_LOG_ERROR },   { "warning", CONFIG_LOG_WARNING },
	{ "notice", CONFIG_LOG_NOTICE }, { "info", CONFIG_LOG_INFO },
	{ "debug", CONFIG_LOG_DEBUG },   { NULL, 0 },
};

static const struct option_word scans[] = {
	{ "all", LOGIN_SCANS_ALL },
	{ "manual", LOGIN_SCANS_MANUAL },
	{ NULL, 0 },
};

static const struct option_word shared_portals[] = {
	{ "verify", CONFIG_SHARED_PORTALS_VERIFY },
	{ "yes", CONFIG_SHARED_PORTALS_YES },
	{ "no", CONFIG_SHARED_PORTALS_NO },
	{ NULL, 0 },
};

static const struct option_word coalescings[] = {
	{ "no", 0 },
	{ "yes", 500 },
	{ NULL, 0 },
};

static const struct option_word digests[] = {
	{ "none", ISCSI_DIGEST_OFFER_NONE },
	{ "crc32c", ISCSI_DIGEST_OFFER_CRC32C },
	{ "prefer-crc32c", ISCSI_DIGEST_OFFER_CRC32C_NONE },
	{ "prefer-none", ISCSI_DIGEST_OFFER_NONE_CRC32C },
	{ NULL, 0 },
};

static const struct option_word data_digests[] = {
	{ "none", ISCSI_DIGEST_OFFER_NONE },
	{ "crc32c", ISCSI_DIGEST_OFFER_CRC32C },
	{ "prefer-crc32c", ISCSI_DIGEST_OFFER_CRC32C_NONE },
	{ "prefer-none", ISCSI_DIGEST_OFFER_NONE_CRC32C },
	{ "auto", ISCSI_DIGEST_OFFER_NONE_CRC32C },
	{ NULL, 0 },
};

static const struct option_word algorithms[] = {
	{ "md5", ISCSI_CHAP_MD5 },
	{ "sha1", ISCSI_CHAP_SHA1 },
	{ "sha256", ISCSI_CHAP_SHA256 },
	{ "sha3-256", ISCSI_CHAP_SHA3_256 },
	{ NULL, 0 },
};

static const struct option_word failbacks[] = {
	{ "immediate", POLICY_FAILBACK_IMMEDIATE },
	{ "manual", POLICY_FAILBACK_MANUAL },
	{ NULL, 0 },
};

static const struct option_word no_paths[] = {
	{ "fail", PLANE_NO_PATH_FAIL },
	{ "timeout", PLANE_NO_PATH_TIMEOUT },
	{ "queue", PLANE_NO_PATH_QUEUE },
	{ NULL, 0 },
};

static const struct option_word joins[] = {
	{ "authenticated", CONFIG_JOIN_AUTHENTICATED },
	{ "verified", CONFIG_JOIN_VERIFIED },
	{ "any", CONFIG_JOIN_ANY },
	{ NULL, 0 },
};

static const struct option_word no_path_timeouts[] = {
	{ "auto", CONFIG_NO_PATH_AUTO },
	{ NULL, 0 },
};

static const struct option_word fast_io_fails[] = {
	{ "off", 0 },
	{ NULL, 0 },
};

static const struct option_word dev_losses[] = {
	{ "auto", 0 },
	{ NULL, 0 },
};

static const struct option_word retries[] = {
	{ "auto", CONFIG_RETRY_AUTO },
	{ NULL, 0 },
};

static const struct option_word verifications[] = {
	{ "auto", CONFIG_VERIFY_AUTO },
	{ "tur", CONFIG_VERIFY_TUR },
	{ "read", CONFIG_VERIFY_READ },
	{ NULL, 0 },
};

static const struct option_word write_caches[] = {
	{ "auto", CONFIG_WRITE_CACHE_AUTO },
	{ "yes", CONFIG_WRITE_CACHE_YES },
	{ "no", CONFIG_WRITE_CACHE_NO },
	{ NULL, 0 },
};

static const struct option_word transfer_limits[] = {
	{ "auto", 0 },
	{ NULL, 0 },
};

static const struct option_word ids_sources[] = {
	{ "config", CONFIG_IDS_STATIC },
	{ "corosync", CONFIG_IDS_COROSYNC },
	{ NULL, 0 },
};

/* Only the types that several paths can use concurrently. The names match scsi_pr_type_name(). */
static const struct option_word reservation_types[] = {
	{ "auto", SCSI_PR_TYPE_NONE },
	{ "write-exclusive-registrants", SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS },
	{ "exclusive-access-registrants", SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS },
	{ "write-exclusive-all-registrants", SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS },
	{ "exclusive-access-all-registrants", SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS },
	{ NULL, 0 },
};

static const struct option_word reservation_modes[] = {
	{ "auto", CONFIG_RESERVATION_AUTO },
	{ "yes", CONFIG_RESERVATION_YES },
	{ "no", CONFIG_RESERVATION_NO },
	{ "scsi2", CONFIG_RESERVATION_SCSI2 },
	{ NULL, 0 },
};

static const struct option_word aborts[] = {
	{ "reset", DSM_RESERVATION_ABORT_RESET },
	{ "require", DSM_RESERVATION_ABORT_REQUIRE },
	{ "none", DSM_RESERVATION_ABORT_NONE },
	{ NULL, 0 },
};

const struct option option_table[] = {
	{ "daemon", "plane", WORD(daemon.plane, planes), "auto", "data plane that handles I/O",
	  FIXED },
	{ "daemon", "adopt", WORD(daemon.adopt, adoptions), "ours",
	  "existing kernel sessions to adopt at startup; ours: only those that pathd created",
	  FIXED | KERNEL },
	{ "daemon", "coexist-with-multipathd", BOOL(daemon.coexist_with_multipathd), "no",
	  "allow the kernel plane while multipathd is running", FIXED | KERNEL },
	{ "daemon", "run-dir", OPTION_PATH, FIELD(daemon.run_dir), 1, 0, 0, NULL, "/run/pathd",
	  "directory for the control socket and the NBD sockets", FIXED },
	{ "daemon", "state-dir", OPTION_PATH, FIELD(daemon.state_dir), 1, 0, 0, NULL,
	  "/var/lib/pathd", "directory for the state database and its encryption key", FIXED },
	{ "daemon", "log-level", WORD(daemon.log_level, log_levels), "info",
	  "lowest severity that is logged", LIVE },
	{ "daemon", "control-group", OPTION_GROUP, FIELD(daemon.control_group), 0, 0, 0, NULL,
	  "pathd", "group whose members may use the control socket, in addition to root", FIXED },
	{ "daemon", "allow-unprivileged-status", BOOL(daemon.unprivileged_status), "no",
	  "allow all local users to query the status, but not to change anything", FIXED },

	{ "initiator", "name", OPTION_NODE_NAME, FIELD(initiator.name), 0, 0, 0, NULL, "",
	  "iSCSI initiator name; empty: the name set with pathctl or chosen at the first start",
	  FIXED },
	{ "initiator", "alias", OPTION_TEXT, FIELD(initiator.alias), 0, 0, 0, NULL, "",
	  "descriptive name that targets can display (InitiatorAlias); empty: not sent", LIVE },

	{ "session", "path-timeout",
	  NUMBER(session.timers.path_timeout_ms, 100, 600000, QUANTITY_MS), "1s",
	  "if another path works, close a connection whose TCP data is unacknowledged for this "
	  "long; if only the target's response is this late, send new I/O over other paths",
	  LIVE },
	{ "session", "nop-timeout", NUMBER(session.timers.nop_timeout_ms, 100, 600000, QUANTITY_MS),
	  "10s",
	  "if another path works, close a connection on which TCP works but the target does not "
	  "respond for this long, even to a NOP-Out",
	  LIVE },
	{ "session", "nop-interval",
	  NUMBER(session.timers.nop_interval_ms, 100, 600000, QUANTITY_MS), "5s",
	  "idle time after which a session sends a NOP-Out ping", LIVE },
	{ "session", "command-timeout",
	  NUMBER(session.timers.command_timeout_ms, 1000, 600000, QUANTITY_MS), "30s",
	  "time after which a read or write without a response is aborted and retried", LIVE },
	{ "session", "abort-timeout",
	  NUMBER(session.timers.abort_timeout_ms, 100, 600000, QUANTITY_MS), "5s",
	  "time to wait for the response to an abort or LUN reset before closing the connection",
	  LIVE },
	{ "session", "lun-reset", BOOL(session.lun_reset), "no",
	  "if an abort fails, reset the LUN before closing the connection", LIVE },
	{ "session", "reinstate-timeout",
	  NUMBER(session.reinstate_timeout_ms, 0, 600000, QUANTITY_MS), "5s",
	  "how long the writes of a failed connection wait to be resent if the portal refuses the "
	  "login; nop-timeout is added if it is unreachable; 0: resend at once, which is unsafe",
	  LIVE },
	{ "session", "drain-login-timeout",
	  NUMBER(session.drain_login_timeout_ms, 0, 600000, QUANTITY_MS), "25s",
	  "how long unacknowledged writes are delayed if the portal accepts connections but does "
	  "not respond",
	  LIVE },
	{ "session", "shared-portals", WORD(session.shared_portals, shared_portals), "verify",
	  "whether another portal with the same portal group tag can confirm that the writes of a "
	  "failed connection have finished",
	  LIVE },
	{ "session", "login-timeout", NUMBER(session.login_timeout_ms, 100, 600000, QUANTITY_MS),
	  "15s", "time limit for connecting and logging in, and for each response of a discovery",
	  LIVE },
	{ "session", "reconnect-max", NUMBER(session.reconnect_max_ms, 10, 600000, QUANTITY_MS),
	  "5s", "maximum delay between login attempts", LIVE },
	{ "session", "logout-drain", NUMBER(session.logout_drain_ms, 0, 600000, QUANTITY_MS), "5s",
	  "how long a logout waits for commands in flight", LIVE },
	{ "session", "scan-interval", NUMBER(session.scan_interval_ms, 0, 86400000, QUANTITY_MS),
	  "30s", "how often to scan each session for new LUNs (REPORT LUNS); 0: never", LIVE },
	{ "session", "scan", WORD(session.scan, scans), "all",
	  "LUNs of a target for which maps are created; manual: only attached LUNs", LIVE },
	{ "session", "queue-depth", NUMBER(session.queue_depth, 1, 4096, QUANTITY_NONE), "128",
	  "maximum number of outstanding commands per session", LIVE },
	{ "session", "lun-queue-depth", NUMBER(session.lun_queue_depth, 1, 4096, QUANTITY_NONE),
	  "32", "maximum number of outstanding commands for each LUN of a session", KERNEL },
	{ "session", "header-digest", WORD(session.offer.header_digest, digests), "prefer-none",
	  "CRC32C checksum of PDU headers (HeaderDigest)", LIVE },
	{ "session", "data-digest", WORD(session.offer.data_digest, data_digests), "prefer-none",
	  "CRC32C checksum of PDU data (DataDigest)", LIVE },
	{ "session", "max-recv-segment",
	  NUMBER(session.offer.max_recv_data_segment_length, 512, 16777215, QUANTITY_BYTES),
	  "256KiB", "maximum data that this host accepts in one PDU (MaxRecvDataSegmentLength)",
	  LIVE },
	{ "session", "max-burst",
	  NUMBER(session.offer.max_burst_length, 512, 16777215, QUANTITY_BYTES), "16383KiB",
	  "maximum data in one Data-In or solicited Data-Out sequence (MaxBurstLength)", LIVE },
	{ "session", "first-burst",
	  NUMBER(session.offer.first_burst_length, 512, 16777215, QUANTITY_BYTES), "256KiB",
	  "maximum unsolicited data per write (FirstBurstLength); at most max-burst", LIVE },
	{ "session", "initial-r2t", BOOL(session.offer.initial_r2t), "no",
	  "wait for an R2T before sending any Data-Out PDU (InitialR2T)", LIVE },
	{ "session", "immediate-data", BOOL(session.offer.immediate_data), "yes",
	  "send write data in the SCSI Command PDU (ImmediateData)", LIVE },
	{ "session", "coalesce", OPTION_NUMBER, FIELD(session.coalesce_us), 50, 10000, QUANTITY_US,
	  coalescings, "no",
	  "under load, wait this long for more responses, which saves CPU time; yes: 500us",
	  ENGINE },

	{ "chap", "required", BOOL(chap.required), "no",
	  "require CHAP for every session, even if the target does not", LIVE },
	{ "chap", "algorithms", OPTION_WORDS, FIELD(chap.algorithms), 0, 0, 0, algorithms,
	  "md5, sha1, sha256, sha3-256",
	  "hash algorithms that may be offered; the order does not matter", LIVE },
	{ "chap", "allow-short-secret", OPTION_EXCEPTION, FIELD(chap.exceptions),
	  ISCSI_CHAP_ALLOW_SHORT_SECRET, 0, 0, NULL, "no",
	  "accept secrets of 1 to 11 bytes, which are vulnerable to brute-force attacks", LIVE },
	{ "chap", "allow-long-secret", OPTION_EXCEPTION, FIELD(chap.exceptions),
	  ISCSI_CHAP_ALLOW_LONG_SECRET, 0, 0, NULL, "no",
	  "accept secrets of 17 to 255 bytes, which some targets truncate", LIVE },
	{ "chap", "allow-none", BOOL(chap.allow_none), "no",
	  "let a one-way CHAP login succeed if the target does not require authentication", LIVE },
	{ "chap", "discovery-user", OPTION_TEXT, FIELD(chap.discovery_user), 0, 0, 0, NULL, "",
	  "CHAP user name for discovery on portals without credentials; empty: no CHAP", LIVE },
	{ "chap", "discovery-secret-file", OPTION_PATH, FIELD(chap.discovery_secret_file), 0, 0, 0,
	  NULL, "", "file that contains the secret for discovery-user", LIVE },
	{ "chap", "target-secret-file", OPTION_PATH, FIELD(chap.target_secret_file), 0, 0, 0, NULL,
	  "", "file that contains the default target secret for mutual CHAP", LIVE },

	{ "map", "policy", OPTION_POLICY, FIELD(map.policy), 0, 0, 0, NULL, "default",
	  "load balancing policy; default: least-queue-depth", LIVE },
	{ "map", "failback", WORD(map.failback, failbacks), "immediate",
	  "when I/O returns to a preferred or primary path that has recovered", LIVE },
	{ "map", "alua-switch", BOOL(map.alua_switch), "yes",
	  "on LUNs with explicit ALUA, activate a standby port group if no active path is usable",
	  LIVE },
	{ "map", "alua-delay", NUMBER(map.alua_delay_ms, 100, 30000, QUANTITY_MS), "2s",
	  "time without an active path before an ALUA failover; a failback waits five times "
	  "as long",
	  LIVE },
	{ "map", "no-path", WORD(map.no_path, no_paths), "timeout",
	  "what happens to I/O while a map has no usable path", LIVE },
	{ "map", "no-path-timeout", OPTION_NUMBER, FIELD(map.no_path_timeout_ms), 1, 86400000,
	  QUANTITY_MS, no_path_timeouts, "auto",
	  "how long no-path=timeout queues I/O; auto: 15min, 20s with persistent reservations, "
	  "and unlimited for the disks of the operating system",
	  LIVE },
	{ "map", "fast-io-fail-tmo", OPTION_NUMBER, FIELD(map.plane.fast_io_fail_s), 1, 599,
	  QUANTITY_S, fast_io_fails, "5s",
	  "how long a failed Fibre Channel, iSER or offload path holds I/O; off: do not change it",
	  KERNEL },
	{ "map", "dev-loss-tmo", OPTION_NUMBER, FIELD(map.plane.dev_loss_s), 1,
	  PLANE_DEV_LOSS_MAX_S, QUANTITY_S, dev_losses, "auto",
	  "minimum time for which the disks of a failed Fibre Channel port remain; auto: 10min",
	  KERNEL },
	{ "map", "verify-interval", NUMBER(map.verify_interval_ms, 0, 3600000, QUANTITY_MS), "30s",
	  "how often each path is checked; 0: never", LIVE },
	{ "map", "verify-with", WORD(map.verify_with, verifications), "auto",
	  "path checker; tur: TEST UNIT READY; read: also read the first block; auto: read on LIO",
	  LIVE },
	{ "map", "recovery-interval", NUMBER(map.recovery_interval_ms, 250, 600000, QUANTITY_MS),
	  "5s", "maximum interval between checks of a failed path whose session is still logged in",
	  LIVE },
	{ "map", "retry-count", OPTION_NUMBER, FIELD(map.plane.retries.count), 1, DSM_RETRIES_MAX,
	  QUANTITY_NONE, retries, "auto",
	  "number of retries after a possibly transient I/O error; auto: depends on the error",
	  ENGINE },
	{ "map", "retry-interval", OPTION_NUMBER, FIELD(map.plane.retries.interval_ms), 1,
	  DSM_RETRY_INTERVAL_MAX_MS, QUANTITY_MS, retries, "auto",
	  "delay before each retry; auto: depends on the error", ENGINE },
	{ "map", "marginal-failures",
	  NUMBER(map.marginal.failures, 0, DSM_PATH_FAILURES_MAX, QUANTITY_NONE), "5",
	  "number of failures within a minute that mark a path as marginal; "
	  "0: no path becomes marginal, not even a slow one",
	  LIVE },
	{ "map", "marginal-hold", NUMBER(map.marginal.hold_ms, 1000, 86400000, QUANTITY_MS), "1min",
	  "how long a marginal path is used only if no other path is usable", LIVE },
	{ "map", "allow-weak-id", BOOL(map.allow_weak_id), "no",
	  "combine paths to a LUN that has only a weak identifier, such as a serial number", LIVE },
	{ "map", "join", WORD(map.join, joins), "authenticated",
	  "targets that may add paths to a map; authenticated: those with the same "
	  "authentication; verified: also test that the LUN is the same",
	  LIVE },
	{ "map", "allow-duplicate-luns", BOOL(map.allow_duplicate_luns), "no",
	  "treat LUNs of one session that report the same WWID as one logical unit", LIVE },
	{ "map", "partitions", BOOL(map.plane.partitions), "yes",
	  "create devices for the partitions of a map; no: for disks of virtual machines", LIVE },
	{ "map", "allow-second-user", BOOL(map.plane.allow_direct_use), "no",
	  "create a map even if a disk of the LUN is in use directly; this can corrupt data",
	  KERNEL },
	{ "map", "name-prefix", OPTION_TEXT, FIELD(map.name_prefix), 0, 0, 0, NULL, "mpath",
	  "prefix for the names of new maps, followed by a number; empty: use the WWID", LIVE },
	{ "map", "read-only", BOOL(map.read_only), "no", "make maps read-only", LIVE },
	{ "map", "write-cache", WORD(map.commands.write_cache, write_caches), "auto",
	  "whether the LUN has a volatile write cache that must be flushed", ENGINE },
	{ "map", "discard", BOOL(map.commands.discard), "yes",
	  "unmap blocks that a client trims or zeroes, if the LUN supports it", ENGINE },
	{ "map", "write-same", BOOL(map.commands.write_same), "yes",
	  "zero blocks with WRITE SAME, if the LUN supports it", ENGINE },
	{ "map", "max-transfer", OPTION_NUMBER, FIELD(map.commands.max_transfer_kib), 16, 4096,
	  QUANTITY_KIB, transfer_limits, "auto", "maximum size of one read or write command",
	  LIVE },
	{ "map", "reservation", WORD(map.reservation, reservation_modes), "auto",
	  "make the LUN a cluster disk if [reservation] use=yes; auto: once a node has joined it; "
	  "scsi2: emulate RESERVE and RELEASE",
	  LIVE },
	{ "map", "reservation-key", OPTION_KEY, FIELD(map.reservation_key), 0, 0, 0, NULL, "",
	  "key that another program has already registered, and that new paths also get", LIVE },

	{ "claim", "transports", WORD(claim.transports, transports), "auto",
	  "transports whose LUNs are eligible for maps", FIXED },
	{ "claim", "find-multipaths", WORD(claim.find_multipaths, find_modes), "no",
	  "yes: a LUN with one path remains a plain disk; strict: so does a LUN that is not in the "
	  "wwids file",
	  KERNEL },
	{ "claim", "include", OPTION_PATTERN, FIELD(claim.include), 0, 0, 0, NULL, "",
	  "create maps only for matching LUNs; empty: all LUNs", LIVE },
	{ "claim", "exclude", OPTION_PATTERN, FIELD(claim.exclude), 0, 0, 0, NULL, "",
	  "do not create maps for matching LUNs; takes precedence over include", LIVE },
	{ "claim", "except", OPTION_PATTERN, FIELD(claim.except), 0, 0, 0, NULL, "",
	  "exempt matching LUNs from the exclude patterns that have the same prefix", LIVE },
	{ "claim", "same-array", OPTION_TARGET_LIST, FIELD(claim.same_arrays), 0, 0, 0, NULL, "",
	  "targets that belong to one array, so that equal identifiers mean the same LUN", LIVE },
	{ "claim", "management-luns", BOOL(claim.management_luns), "no",
	  "also create maps for array management LUNs", LIVE },

	{ "reservation", "use", BOOL(reservation.use), "no",
	  "enable persistent reservations on cluster disks, so that only registered nodes can write",
	  FIXED },
	{ "reservation", "cluster-id", OPTION_CLUSTER_ID, FIELD(reservation.cluster_id), 0, 0, 0,
	  NULL, "",
	  "first 6 bytes of the reservation key; must be the same on all nodes of a cluster",
	  LIVE },
	{ "reservation", "node-id", OPTION_NODE_ID, FIELD(reservation.node_id), 0, 0, 0, NULL, "",
	  "last 2 bytes of the reservation key; must be unique within the cluster", LIVE },
	{ "reservation", "ids-from", WORD(reservation.ids_from, ids_sources), "config",
	  "source of the cluster ID and node ID if they are not set in this section", FIXED },
	{ "reservation", "type", WORD(reservation.type, reservation_types), "auto",
	  "reservation type; auto: a write-exclusive type that the LUN supports", LIVE },
	{ "reservation", "reserve", BOOL(reservation.reserve), "yes",
	  "create and maintain a reservation; no: only register keys, which blocks no host", LIVE },
	{ "reservation", "join", BOOL(reservation.join), "yes",
	  "register this node's key on a new cluster disk; no: wait for `pathctl pr join`", LIVE },
	{ "reservation", "aptpl", BOOL(reservation.aptpl), "no",
	  "request that LUNs preserve registrations and the reservation across a power loss; "
	  "always requested for the arbiter",
	  LIVE },
	{ "reservation", "abort", WORD(reservation.abort, aborts), "reset",
	  "how to fence on a LUN without PREEMPT AND ABORT: reset the LUN, refuse (require), "
	  "or abort nothing",
	  LIVE },
	{ "reservation", "arbiter", OPTION_TEXT, FIELD(reservation.arbiter), 0, 0, 0, NULL, "",
	  "WWID of the LUN whose keys define the members of the cluster; required for fencing",
	  LIVE },
	{ "reservation", "optional-for-fencing", OPTION_TARGET_LIST,
	  FIELD(reservation.fence_optional), 0, 0, 0, NULL, "",
	  "targets that may be unreachable during fencing; the fenced node's key is removed there "
	  "when they recover",
	  LIVE },
	{ "reservation", "check-interval",
	  NUMBER(reservation.check_interval_ms, 1000, 60000, QUANTITY_MS), "4s",
	  "how often the reservation keys of each LUN are read", LIVE },

	{ "nbd", "socket-mode", OPTION_OCTAL, FIELD(nbd.socket_mode), 0600, 0777, 0, NULL, "0660",
	  "file permissions of the NBD sockets", FIXED | ENGINE },
	{ "nbd", "socket-group", OPTION_GROUP, FIELD(nbd.socket_group), 0, 0, 0, NULL, "",
	  "group that owns the NBD sockets; empty: the daemon's group", FIXED | ENGINE },
	{ "nbd", "memory", NUMBER(nbd.memory_mib, 128, 1048576, QUANTITY_MIB), "256MiB",
	  "total buffer memory for all connections to all maps", FIXED | ENGINE },
};

const size_t option_count = ARRAY_SIZE(option_table);
