/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "table.h"

#include "base/array.h"

#define SECOND_US 1000000
#define SECOND_MS 1000

/* Session IDs and disk names change after a restart, so they do not identify a series. */
static const struct metric_source_row sources[METRIC_SOURCE_COUNT] = {
	[METRIC_SOURCE_ITSELF] = { NULL, "", { { 0 } } },
	[METRIC_SOURCE_STATUS] = { "GetStatus", "", { { 0 } } },
	[METRIC_SOURCE_LOGIN_FAILURES] = { "GetStatus",
					   "/login_failures",
					   { { "cause", "/cause" } } },
	[METRIC_SOURCE_CONDITIONS] = { "GetStatus", "/conditions", { { "event", "/event" } } },
	[METRIC_SOURCE_INCIDENTS] = { "ListOpenIncidents",
				      "/incidents",
				      { { "id", "/id" },
					{ "what", "/what" },
					{ "kind", "/kind" },
					{ "object", "/object" },
					{ "cause", "/cause" },
					{ "event", "/event" } } },
	[METRIC_SOURCE_PORTALS] = { "ListPortals", "/portals", { { "portal", "/name" } } },
	[METRIC_SOURCE_SESSIONS] = { "ListSessions",
				     "/sessions",
				     { { "target", "/target" },
				       { "portal", "/portal" },
				       { "from", "/from" } } },
	[METRIC_SOURCE_MAPS] = { "ListMaps", "/maps", { { "map", "/name" } } },
	[METRIC_SOURCE_VOLUMES] = { "ListVolumes",
				    "/volumes",
				    { { "map", "/map" },
				      { "target", "/target" },
				      { "portal", "/portal" },
				      { "lun", "/lun" } } },
	[METRIC_SOURCE_PATHS] = { "ListPaths",
				  "/paths",
				  { { "map", "/map" },
				    { "target", "/target" },
				    { "portal", "/portal" },
				    { "from", "/from" }, /* copied from the path's session */
				    { "lun", "/lun" } } },
	[METRIC_SOURCE_RESERVATIONS] = { "ListReservations",
					 "/reservations",
					 { { "map", "/map" } } },
};

#define GAUGE(name, source, member, help)                                    \
	{                                                                    \
		name, METRIC_GAUGE, METRIC_SOURCE_##source, member, 0, help, \
		{                                                            \
			{                                                    \
				0                                            \
			}                                                    \
		}                                                            \
	}
#define COUNTER(name, source, member, help)                                    \
	{                                                                      \
		name, METRIC_COUNTER, METRIC_SOURCE_##source, member, 0, help, \
		{                                                              \
			{                                                      \
				0                                              \
			}                                                      \
		}                                                              \
	}
#define SECONDS(name, source, member, parts, help)                               \
	{                                                                        \
		name, METRIC_GAUGE, METRIC_SOURCE_##source, member, parts, help, \
		{                                                                \
			{                                                        \
				0                                                \
			}                                                        \
		}                                                                \
	}
#define HISTOGRAM(name, source, member, help)                                            \
	{                                                                                \
		name, METRIC_HISTOGRAM, METRIC_SOURCE_##source, member, SECOND_US, help, \
		{                                                                        \
			{                                                                \
				0                                                        \
			}                                                                \
		}                                                                        \
	}
/* An info metric: its value is always 1, and the labels carry the data. */
#define INFO(name, source, help, ...)                                      \
	{                                                                  \
		name, METRIC_GAUGE, METRIC_SOURCE_##source, NULL, 0, help, \
		{                                                          \
			__VA_ARGS__                                        \
		}                                                          \
	}
#define STATE(name, source, help) INFO(name, source, help, { "state", "/state" })

static const struct metric metrics[] = {
	GAUGE("pathd_conditions", CONDITIONS, "/count",
	      "Number of problems that are currently active, by event name; see pathd-events(7)."),
	GAUGE("pathd_incident", INCIDENTS, "/severity",
	      "An open incident of pathctl history: 3 if I/O fails, 2 if it is stalled, otherwise 1."),
	INFO("pathd_info", STATUS,
	     "Version, data plane and initiator name of pathd, as labels. Always 1.",
	     { "version", "/version" }, { "plane", "/plane" }, { "initiator", "/node" }),
	COUNTER("pathd_login_failures_total", LOGIN_FAILURES, "/count",
		"Failed logins, by cause; see pathd-events(7)."),
	GAUGE("pathd_map_clients", MAPS, "/stats/clients",
	      "Number of clients that have the map open."),
	COUNTER("pathd_map_completed_total", MAPS, "/stats/completed", "Completed I/O requests."),
	COUNTER("pathd_map_errors_total", MAPS, "/stats/errors",
		"I/O requests that returned an error to the application. The kernel data plane counts "
		"those in the kernel's log, and omits this metric if it cannot read the log."),
	COUNTER("pathd_map_failovers_total", MAPS, "/stats/failovers",
		"Number of failovers from an active path to other paths."),
	GAUGE("pathd_map_inflight", MAPS, "/stats/inflight", "I/O requests in flight on the map."),
	INFO("pathd_map_info", MAPS,
	     "WWID, vendor, product, policy and device of the map, as labels. Always 1.",
	     { "wwid", "/wwid" }, { "vendor", "/vendor" }, { "product", "/product" },
	     { "policy", "/policy" }, { "device", "/device" }),
	COUNTER("pathd_map_ios_total", MAPS, "/stats/ios", "I/O requests submitted to the map."),
	SECONDS("pathd_map_longest_io_seconds", MAPS, "/stats/longest_ms", SECOND_MS,
		"Highest I/O latency since the last pathctl stats --reset. The kernel data plane "
		"measures only requests that take more than 1 second."),
	GAUGE("pathd_map_paths_expected", MAPS, "/paths",
	      "Number of paths that the map is expected to have."),
	GAUGE("pathd_map_paths_usable", MAPS, "/paths_usable", "Number of usable paths."),
	GAUGE("pathd_map_queued", MAPS, "/stats/queued", "I/O requests waiting for a usable path."),
	COUNTER("pathd_map_retries_total", MAPS, "/stats/retries",
		"Retried I/O requests. The kernel data plane counts path failures instead."),
	GAUGE("pathd_map_size_bytes", MAPS, "/size_bytes", "Size of the LUN."),
	SECONDS("pathd_map_stall_seconds", MAPS, "/stats/stalled_ms", SECOND_MS,
		"Longest wait of a request in the current I/O stall; 0 if there is none."),
	GAUGE("pathd_map_stalled", MAPS, "/stats/stalled",
	      "I/O requests that have been outstanding for more than 1 second."),
	COUNTER("pathd_map_stalls_total", MAPS, "/stats/stalls",
		"Times that I/O was stalled for more than 1 second."),
	STATE("pathd_map_state", MAPS,
	      "State of the map, as a label: new, ok, degraded, queueing or failing. Always 1."),
	{ "pathd_map_wait_seconds_total",
	  METRIC_COUNTER,
	  METRIC_SOURCE_MAPS,
	  "/stats/waited_us",
	  SECOND_US,
	  "Total latency of the completed requests, with their time in the queue and on failed paths.",
	  { { 0 } } },
	GAUGE("pathd_maps_missing", STATUS, "/counts/maps_absent",
	      "Number of expected maps that are missing."),
	HISTOGRAM("pathd_path_check_duration_seconds", PATHS, "/check_latency",
		  "Latency of path checks (TEST UNIT READY)."),
	COUNTER("pathd_path_errors_total", PATHS, "/stats/errors",
		"Commands that completed with an error or were in flight when the "
		"connection failed. The kernel data plane counts path failures instead."),
	COUNTER("pathd_path_failures_total", PATHS, "/failures",
		"Path failures. Session failures are counted in pathd_session_drops_total "
		"instead."),
	GAUGE("pathd_path_inflight", PATHS, "/stats/inflight",
	      "I/O requests in flight on the path."),
	INFO("pathd_path_info", PATHS,
	     "Current block device and network interface of the path, as labels. Always 1.",
	     { "device", "/device" }, { "interface", "/interface" }),
	HISTOGRAM("pathd_path_io_duration_seconds", PATHS, "/io_latency",
		  "Latency of successful reads and writes. Engine data plane only."),
	COUNTER("pathd_path_read_bytes_total", PATHS, "/stats/bytes_read", "Bytes read."),
	COUNTER("pathd_path_reads_total", PATHS, "/stats/reads", "Read requests."),
	COUNTER("pathd_path_retries_total", PATHS, "/stats/retries",
		"I/O requests that were requeued from this path and retried. The kernel data plane "
		"counts path failures instead."),
	STATE("pathd_path_state", PATHS,
	      "State of the path, as a label; see pathctl path list. Always 1."),
	GAUGE("pathd_path_usable", PATHS, "/usable", "1 if the path is usable, otherwise 0."),
	{ "pathd_path_wait_seconds_total",
	  METRIC_COUNTER,
	  METRIC_SOURCE_PATHS,
	  "/stats/waited_us",
	  SECOND_US,
	  "Total time spent on reads and writes. Divide by their number for the mean latency.",
	  { { 0 } } },
	COUNTER("pathd_path_writes_total", PATHS, "/stats/writes", "Write requests."),
	COUNTER("pathd_path_written_bytes_total", PATHS, "/stats/bytes_written", "Bytes written."),
	STATE("pathd_portal_state", PORTALS,
	      "Discovery state of the portal, as a label: new, discovering, ok or failed. Always "
	      "1."),
	GAUGE("pathd_problems", STATUS, "/problems",
	      "Number of problems that pathctl status reports, at most 32."),
	STATE("pathd_reservation_state", RESERVATIONS,
	      "Persistent reservation state of the map, as a label; see pathd-cluster(7). Always "
	      "1."),
	COUNTER("pathd_session_aborts_total", SESSIONS, "/stats/aborts",
		"Kernel data plane: session resets by SCSI error handling. Engine data plane: "
		"aborts and other task management requests since the last login."),
	COUNTER("pathd_session_digest_errors_total", SESSIONS, "/stats/digest_errors",
		"Kernel data plane: header and data digest errors. Engine data plane: data digest "
		"errors since the last login."),
	COUNTER("pathd_session_drops_total", SESSIONS, "/drops",
		"Number of times the session lost its connection."),
	INFO("pathd_session_info", SESSIONS,
	     "Transport and adapter of the session, as labels. Always 1.",
	     { "transport", "/transport" }, { "adapter", "/adapter" }),
	COUNTER("pathd_session_logins_total", SESSIONS, "/logins", "Successful logins."),
	COUNTER("pathd_session_received_bytes_total", SESSIONS, "/stats/bytes_in",
		"Bytes received. The engine data plane restarts the count at each login."),
	COUNTER("pathd_session_retransmissions_total", SESSIONS, "/stats/retransmissions",
		"Kernel data plane: TCP segments that this host has resent."),
	COUNTER("pathd_session_sent_bytes_total", SESSIONS, "/stats/bytes_out",
		"Bytes sent. The engine data plane restarts the count at each login."),
	STATE("pathd_session_state", SESSIONS,
	      "State of the session, as a label; see pathctl session list. Always 1."),
	SECONDS("pathd_start_time_seconds", STATUS, "/started_us", SECOND_US,
		"Start time of pathd, in seconds since the Unix epoch."),
	GAUGE("pathd_up", ITSELF, "/up", "1 if pathd responds, otherwise 0."),
	COUNTER("pathd_volume_errors_total", VOLUMES, "/errors",
		"Like pathd_map_errors_total, for maps and plain disks."),
	INFO("pathd_volume_info", VOLUMES,
	     "WWID, block device and mount points of the map or plain disk, as labels. Always 1.",
	     { "wwid", "/wwid" }, { "device", "/device" }, { "mount_points", "/mount_points" }),
	GAUGE("pathd_volume_size_bytes", VOLUMES, "/size_bytes", "Size of the LUN."),
	STATE("pathd_volume_state", VOLUMES,
	      "Like pathd_map_state, for maps and plain disks. A plain disk has an empty map label. "
	      "Always 1."),
	COUNTER("pathd_write_drain_timeouts_total", STATUS, "/write_drain_timeouts",
		"Times that writing resumed after a failure without confirmation that older writes "
		"had finished."),
};

const struct metric_source_row *metric_source_row_of(enum metric_source source)
{
	return &sources[source];
}

const struct metric *metric_at(size_t index)
{
	return index < ARRAY_SIZE(metrics) ? &metrics[index] : NULL;
}
