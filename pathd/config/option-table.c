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
#define BOOL(member) OPTION_BOOL, FIELD(member), 0, 0, NULL, NULL
#define WORD(member, words) OPTION_WORD, FIELD(member), 0, 0, NULL, words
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
	{ "ours", CONFIG_ADOPT_OURS },
	{ "all", CONFIG_ADOPT_ALL },
	{ NULL, 0 },
};

static const struct option_word transports[] = {
	{ "auto", CONFIG_TRANSPORTS_AUTO },
	{ "iscsi", CONFIG_TRANSPORTS_ISCSI },
	{ "none", CONFIG_TRANSPORTS_NONE },
	{ NULL, 0 },
};

static const struct option_word log_levels[] = {
	{ "error", CONFIG_LOG_ERROR },   { "warning", CONFIG_LOG_WARNING },
	{ "notice", CONFIG_LOG_NOTICE }, { "info", CONFIG_LOG_INFO },
	{ "debug", CONFIG_LOG_DEBUG },   { NULL, 0 },
};

static const struct option_word scans[] = {
	{ "all", LOGIN_SCANS_ALL },
	{ "wanted", LOGIN_SCANS_WANTED },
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
	{ "auto", CONFIG_DATA_DIGEST_AUTO },
	{ "none", ISCSI_DIGEST_OFFER_NONE },
	{ "crc32c", ISCSI_DIGEST_OFFER_CRC32C },
	{ "prefer-crc32c", ISCSI_DIGEST_OFFER_CRC32C_NONE },
	{ "prefer-none", ISCSI_DIGEST_OFFER_NONE_CRC32C },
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
	{ "proven", CONFIG_JOIN_VERIFIED },
	{ "any", CONFIG_JOIN_ANY },
	{ NULL, 0 },
};

static const struct option_word no_path_timeouts[] = {
	{ "auto", CONFIG_NO_PATH_AUTO },
	{ NULL, 0 },
};

static const struct option_word retries[] = {
	{ "auto", CONFIG_RETRY_AUTO },
	{ NULL, 0 },
};

static const struct option_word verifications[] = {
	{ "tur", CONFIG_VERIFY_TUR },
	{ "read", CONFIG_VERIFY_READ },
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

static const struct option_word protections[] = {
	{ "yes", CONFIG_PROTECTION_YES },
	{ "no", CONFIG_PROTECTION_NO },
	{ "scsi2", CONFIG_PROTECTION_SCSI2 },
	{ NULL, 0 },
};

static const struct option_word aborts[] = {
	{ "reset", DSM_RESERVATION_ABORT_RESET },
	{ "require", DSM_RESERVATION_ABORT_REQUIRE },
	{ "none", DSM_RESERVATION_ABORT_NONE },
	{ NULL, 0 },
};

const struct option option_table[] = {
	{ "daemon", "plane", WORD(daemon.plane, planes), "auto", "which data plane carries I/O",
	  FIXED },
	{ "daemon", "adopt", WORD(daemon.adopt, adoptions), "ours",
	  "which sessions that the kernel had before are taken over", FIXED | KERNEL },
	{ "daemon", "beside-multipathd", BOOL(daemon.beside_multipathd), "no",
	  "run in the kernel plane although multipathd runs, too", FIXED | KERNEL },
	{ "daemon", "watch-neighbours", BOOL(daemon.neighbours), "yes",
	  "look for programs that were started later and harm the maps", KERNEL },
	{ "daemon", "busy-poll-us", NUMBER(daemon.busy_poll_us, 0, 1000, "microseconds"), "0",
	  "how long the I/O thread looks for more work before it sleeps", FIXED | ENGINE },
	{ "daemon", "run-dir", OPTION_PATH, FIELD(daemon.run_dir), 1, 0, NULL, NULL, "/run/pathd",
	  "folder of the control socket and of nbd/", FIXED },
	{ "daemon", "state-dir", OPTION_PATH, FIELD(daemon.state_dir), 1, 0, NULL, NULL,
	  "/var/lib/pathd", "folder of the state database and its key", FIXED },
	{ "daemon", "log-level", WORD(daemon.log_level, log_levels), "info",
	  "least important message that is logged", LIVE },
	{ "daemon", "control-group", OPTION_GROUP, FIELD(daemon.control_group), 0, 0, NULL, NULL,
	  "pathd", "group whose members may use the control socket beside root", FIXED },
	{ "daemon", "others-read", BOOL(daemon.unprivileged_status), "no",
	  "every user of the host may ask for status, not change anything", FIXED },

	{ "initiator", "name", OPTION_NODE_NAME, FIELD(initiator.name), 0, 0, NULL, NULL, "",
	  "iSCSI node name; empty: the one set by command, else from the host name", FIXED },
	{ "initiator", "alias", OPTION_TEXT, FIELD(initiator.alias), 0, 0, NULL, NULL, "",
	  "name for people that targets show; empty: not sent", LIVE },

	{ "session", "path-timeout",
	  NUMBER(session.timers.path_timeout_ms, 100, 600000, "milliseconds"), "1000",
	  "silence of a target that owes an answer: the connection is dead", LIVE },
	{ "session", "nop-interval",
	  NUMBER(session.timers.nop_interval_ms, 100, 600000, "milliseconds"), "5000",
	  "silence on an idle session before a ping", LIVE },
	{ "session", "command-timeout",
	  NUMBER(session.timers.command_timeout_ms, 1000, 600000, "milliseconds"), "30000",
	  "a read or write without an answer is aborted", LIVE },
	{ "session", "abort-timeout",
	  NUMBER(session.timers.abort_timeout_ms, 100, 600000, "milliseconds"), "5000",
	  "an abort or reset without an answer ends the connection", LIVE },
	{ "session", "lun-reset", BOOL(session.lun_reset), "no",
	  "reset the unit after an abort that failed, before the connection is ended", LIVE },
	{ "session", "ask-all-units", BOOL(session.revalidate_all_sessions), "yes",
	  "a word about changed LUNs counts for all sessions to the target", FIXED },
	{ "session", "reinstate-timeout",
	  NUMBER(session.reinstate_timeout_ms, 0, 600000, "milliseconds"), "5000",
	  "so long lost writes wait while nobody answers who could say that they are over (formerly fence-timeout)",
	  LIVE },
	{ "session", "login-timeout", NUMBER(session.login_timeout_ms, 100, 600000, "milliseconds"),
	  "15000", "connecting and the whole login", LIVE },
	{ "session", "response-timeout",
	  NUMBER(session.response_timeout_ms, 100, 600000, "milliseconds"), "10000",
	  "each answer during login and discovery", LIVE },
	{ "session", "reconnect-min", NUMBER(session.reconnect_min_ms, 10, 60000, "milliseconds"),
	  "50", "pause after the first failed login; doubles with each", LIVE },
	{ "session", "reconnect-max", NUMBER(session.reconnect_max_ms, 10, 600000, "milliseconds"),
	  "5000", "longest pause between logins", LIVE },
	{ "session", "logout-drain", NUMBER(session.logout_drain_ms, 0, 600000, "milliseconds"),
	  "5000", "commands under way may finish so long at logout", LIVE },
	{ "session", "scan-interval", NUMBER(session.scan_interval_ms, 0, 86400000, "milliseconds"),
	  "30000", "how often a target is asked for new units that it did not tell of; 0: never",
	  LIVE },
	{ "session", "scan", WORD(session.scan, scans), "all",
	  "which units of a target become maps", LIVE },
	{ "session", "queue-depth", NUMBER(session.queue_depth, 1, 4096, "commands"), "128",
	  "commands outstanding on one session", LIVE },
	{ "session", "header-digest", WORD(session.offer.header_digest, digests), "prefer-none",
	  "CRC32C over headers", LIVE },
	{ "session", "data-digest", WORD(session.data_digest, data_digests), "auto",
	  "CRC32C over data", LIVE },
	{ "session", "max-recv-segment",
	  NUMBER(session.offer.max_recv_data_segment_length, 512, 16777215, "bytes"), "262144",
	  "most data we take in one PDU", LIVE },
	{ "session", "max-burst", NUMBER(session.offer.max_burst_length, 512, 16777215, "bytes"),
	  "1048576", "most data of one sequence", LIVE },
	{ "session", "first-burst",
	  NUMBER(session.offer.first_burst_length, 512, 16777215, "bytes"), "262144",
	  "most data of a write sent before the target asks; at most max-burst", LIVE },
	{ "session", "max-outstanding-r2t",
	  NUMBER(session.offer.max_outstanding_r2t, 1, 65535, "requests"), "8",
	  "requests for data of one write that the target may have open", LIVE },
	{ "session", "initial-r2t", BOOL(session.offer.initial_r2t), "no",
	  "wait for the target's request before any data-out PDU", LIVE },
	{ "session", "immediate-data", BOOL(session.offer.immediate_data), "yes",
	  "send data in the command PDU", LIVE },
	{ "session", "time2wait", NUMBER(session.offer.time2wait_s, 0, 3600, "seconds"), "0",
	  "DefaultTime2Wait offered: least pause before a reconnect", LIVE },
	{ "session", "time2retain", NUMBER(session.offer.time2retain_s, 0, 3600, "seconds"), "0",
	  "DefaultTime2Retain offered: how long the target keeps a lost session", LIVE },
	{ "session", "coalesce", BOOL(session.coalesce), "no",
	  "wait shortly for more answers under load: less CPU, more latency", ENGINE },
	{ "session", "coalesce-us", NUMBER(session.coalesce_us, 50, 10000, "microseconds"), "500",
	  "longest such wait", ENGINE },
	{ "session", "login-concurrency", NUMBER(session.login_concurrency, 1, 1024, "logins"),
	  "64", "logins under way at once", LIVE },
	{ "session", "max-logins-per-target",
	  NUMBER(session.max_logins_per_target, 1, 1024, "logins"), "16",
	  "logins under way at once to one target", LIVE },

	{ "chap", "required", BOOL(chap.required), "no",
	  "no session without CHAP, whatever a target would accept", LIVE },
	{ "chap", "algorithms", OPTION_WORDS, FIELD(chap.algorithms), 0, 0, NULL, algorithms,
	  "md5, sha1, sha256, sha3-256", "digests that may be offered; strongest first on the wire",
	  LIVE },
	{ "chap", "allow-short-secret", OPTION_EXCEPTION, FIELD(chap.exceptions),
	  SECRET_ALLOW_SHORT, 0, NULL, NULL, "no",
	  "take secrets of 1 to 11 bytes, which can be guessed", LIVE },
	{ "chap", "allow-long-secret", OPTION_EXCEPTION, FIELD(chap.exceptions), SECRET_ALLOW_LONG,
	  0, NULL, NULL, "no", "take secrets of 17 to 255 bytes, which some targets cut", LIVE },
	{ "chap", "allow-none", BOOL(chap.allow_none), "no",
	  "a login with one-way CHAP takes a target, too, that asks for no secret", LIVE },
	{ "chap", "discovery-user", OPTION_TEXT, FIELD(chap.discovery_user), 0, 0, NULL, NULL, "",
	  "CHAP name for discovery where a portal has no other; empty: no CHAP", LIVE },
	{ "chap", "discovery-secret-file", OPTION_PATH, FIELD(chap.discovery_secret_file), 0, 0,
	  NULL, NULL, "", "file with its secret", LIVE },
	{ "chap", "target-secret-file", OPTION_PATH, FIELD(chap.target_secret_file), 0, 0, NULL,
	  NULL, "", "file with what targets prove themselves with in mutual CHAP", LIVE },

	{ "map", "policy", OPTION_POLICY, FIELD(map.policy), 0, 0, NULL, NULL, "default",
	  "load balance policy; default: least-queue-depth", LIVE },
	{ "map", "failback", WORD(map.failback, failbacks), "immediate",
	  "when preferred and primary paths that came back are used again", LIVE },
	{ "map", "alua-switch", BOOL(map.alua_switch), "yes",
	  "have units with explicit ALUA make a standby port group active when no other is left",
	  LIVE },
	{ "map", "alua-delay", NUMBER(map.alua_delay_ms, 100, 30000, "milliseconds"), "2000",
	  "how long a map is without an active path before that; five times as long before the way back",
	  LIVE },
	{ "map", "no-path", WORD(map.no_path, no_paths), "timeout",
	  "what I/O does while no path is usable", LIVE },
	{ "map", "no-path-timeout", OPTION_NUMBER, FIELD(map.no_path_timeout_ms), 1, 86400000,
	  "milliseconds", no_path_timeouts, "auto",
	  "with no-path=timeout: I/O waits so long, then fails; auto: 15 minutes, protected maps 20 s",
	  LIVE },
	{ "map", "rr-min-io", NUMBER(map.rr_min_io, 1, 1000, "I/Os"), "1",
	  "I/Os on one path before round robin goes to the next", ENGINE },
	{ "map", "verify-interval", NUMBER(map.verify_interval_ms, 0, 3600000, "milliseconds"),
	  "30000", "how often each path is tested; 0: never", LIVE },
	{ "map", "verify-with", WORD(map.verify_with, verifications), "tur",
	  "what a path is tested with; read: the first block, too", LIVE },
	{ "map", "recovery-interval", NUMBER(map.recovery_interval_ms, 250, 600000, "milliseconds"),
	  "5000", "longest pause between tests of a path that has failed while its session lives",
	  LIVE },
	{ "map", "retry-count", OPTION_NUMBER, FIELD(map.retry_count), 1, DSM_RETRIES_MAX,
	  "repetitions", retries, "auto",
	  "how often I/O is repeated after an error that may pass; auto: by the error", ENGINE },
	{ "map", "retry-interval", OPTION_NUMBER, FIELD(map.retry_interval_ms), 1,
	  DSM_RETRY_INTERVAL_MAX_MS, "milliseconds", retries, "auto",
	  "pause before each such repetition; auto: by the error", ENGINE },
	{ "map", "marginal-failures",
	  NUMBER(map.marginal.failures, 0, DSM_PATH_FAILURES_MAX, "failures"), "5",
	  "so many failures in marginal-window hold a path back; 0: never", LIVE },
	{ "map", "marginal-window", NUMBER(map.marginal.window_ms, 1000, 3600000, "milliseconds"),
	  "60000", "the time in which failures of a path are counted", LIVE },
	{ "map", "marginal-hold", NUMBER(map.marginal.hold_ms, 1000, 86400000, "milliseconds"),
	  "60000", "how long a flapping path is used only when there is no other", LIVE },
	{ "map", "allow-weak-id", BOOL(map.allow_weak_id), "no",
	  "map units that have no worldwide identity but a serial number", LIVE },
	{ "map", "join", WORD(map.join, joins), "authenticated",
	  "which targets may show a map's unit: those that authenticate as its others do, only when it is "
	  "proven to be the same, or any",
	  LIVE },
	{ "map", "allow-duplicate-luns", BOOL(map.allow_duplicate_luns), "no",
	  "treat LUNs of one session that report the same WWID as one logical unit", LIVE },
	{ "map", "allow-second-user", BOOL(map.allow_second_user), "no",
	  "make maps of units, too, that somebody uses by a disk as it is", KERNEL },
	{ "map", "name-prefix", OPTION_TEXT, FIELD(map.name_prefix), 0, 0, NULL, NULL, "mpath",
	  "new maps are named with it and a number; empty: by their WWID", LIVE },
	{ "map", "read-only", BOOL(map.read_only), "no", "offer maps for reading only", LIVE },
	{ "map", "reservation", WORD(map.reservation, protections), "yes",
	  "with [reservation] use=yes: maps of these units are protected, or as SCSI-2 users want",
	  LIVE },

	{ "claim", "transports", WORD(claim.transports, transports), "auto",
	  "which transports' units become maps", FIXED },
	{ "claim", "include", OPTION_PATTERN, FIELD(claim.include), 0, 0, NULL, NULL, "",
	  "units that become maps; none given: all", LIVE },
	{ "claim", "exclude", OPTION_PATTERN, FIELD(claim.exclude), 0, 0, NULL, NULL, "",
	  "units that never do; comes before include", LIVE },
	{ "claim", "same-storage", OPTION_TARGET_LIST, FIELD(claim.same_arrays), 0, 0, NULL, NULL,
	  "", "targets that count their units together: equal identities there are one unit",
	  LIVE },
	{ "claim", "management-units", BOOL(claim.management_luns), "no",
	  "make maps of units that are there to manage an array by, too", LIVE },

	{ "reservation", "use", BOOL(reservation.use), "no",
	  "protect maps by persistent reservations: only registered nodes may write", FIXED },
	{ "reservation", "cluster-id", OPTION_CLUSTER_ID, FIELD(reservation.cluster_id), 0, 0, NULL,
	  NULL, "", "the same on all nodes of a cluster; the first 6 bytes of their keys", LIVE },
	{ "reservation", "node-id", OPTION_NODE_ID, FIELD(reservation.node_id), 0, 0, NULL, NULL,
	  "", "another on each node; the last 2 bytes of its key", LIVE },
	{ "reservation", "ids-from", WORD(reservation.ids_from, ids_sources), "config",
	  "where ids come from that are not set here", FIXED },
	{ "reservation", "type", WORD(reservation.type, reservation_types), "auto",
	  "the reservation that is kept; auto: the best that the unit can", LIVE },
	{ "reservation", "reserve", BOOL(reservation.reserve), "yes",
	  "keep a reservation; no: keys only, which keep nobody out", LIVE },
	{ "reservation", "join", BOOL(reservation.join), "yes",
	  "register with a unit at first sight; no: wait for `pathctl pr join`", LIVE },
	{ "reservation", "rejoin", BOOL(reservation.rejoin), "no",
	  "register again by itself after the unit forgot all keys", LIVE },
	{ "reservation", "aptpl", BOOL(reservation.aptpl), "no",
	  "ask the unit to keep keys and reservation over its power loss", LIVE },
	{ "reservation", "abort", WORD(reservation.abort, aborts), "reset",
	  "how a fence ends the victim's commands: reset; require PREEMPT AND ABORT, too; none",
	  LIVE },
	{ "reservation", "arbiter", OPTION_TEXT, FIELD(reservation.arbiter), 0, 0, NULL, NULL, "",
	  "WWID of a map: nodes that fence each other find out there who wins", LIVE },
	{ "reservation", "may-be-missing", OPTION_TARGET_LIST, FIELD(reservation.missing), 0, 0,
	  NULL, NULL, "",
	  "targets without which a fence is complete; it is carried out when they are back", LIVE },
	{ "reservation", "check-interval",
	  NUMBER(reservation.check_interval_ms, 1000, 60000, "milliseconds"), "4000",
	  "how often the keys of a unit are read", LIVE },
	{ "reservation", "command-timeout",
	  NUMBER(reservation.command_timeout_ms, 1000, 600000, "milliseconds"), "20000",
	  "a reservation command without an answer: its outcome is unknown", LIVE },

	{ "nbd", "socket-mode", OPTION_OCTAL, FIELD(nbd.socket_mode), 0600, 0777, NULL, NULL,
	  "0660", "rights of the maps' sockets", FIXED | ENGINE },
	{ "nbd", "socket-group", OPTION_GROUP, FIELD(nbd.socket_group), 0, 0, NULL, NULL, "",
	  "group of the maps' sockets; empty: the daemon's", FIXED | ENGINE },
	{ "nbd", "structured-replies", BOOL(nbd.structured_replies), "yes",
	  "answer with structured replies where the client asks for them", FIXED | ENGINE },
	{ "nbd", "multi-conn", BOOL(nbd.multi_conn), "yes",
	  "tell clients that several connections see one consistent map", FIXED | ENGINE },
	{ "nbd", "max-clients", NUMBER(nbd.max_clients, 1, 1024, "connections"), "64",
	  "connections to one map", FIXED | ENGINE },
	{ "nbd", "memory", NUMBER(nbd.memory_mib, 128, 1048576, "MiB"), "256",
	  "for the data of all connections to all maps", FIXED | ENGINE },
	{ "nbd", "handshake-timeout", NUMBER(nbd.handshake_timeout_ms, 100, 600000, "milliseconds"),
	  "10000", "a client that has not chosen an export by then is disconnected",
	  FIXED | ENGINE },
};

const size_t option_count = ARRAY_SIZE(option_table);
