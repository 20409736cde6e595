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
	[METRIC_SOURCE_PORTALS] = { "ListPortals", "/portals", { { "portal", "/name" } } },
	[METRIC_SOURCE_SESSIONS] = { "ListSessions",
				     "/sessions",
				     { { "target", "/target" },
				       { "portal", "/portal" },
				       { "from", "/from" } } },
	[METRIC_SOURCE_MAPS] = { "ListMaps", "/maps", { { "map", "/name" } } },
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
	[METRIC_SOURCE_FENCES] = { "ListFences",
				   "/fences",
				   { { "map", "/map" }, { "victim", "/victim" } } },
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
	SECONDS("pathd_fence_ordered_time_seconds", FENCES, "/ordered_us", SECOND_US,
		"When the last fence of a node was ordered, since 1970."),
	INFO("pathd_fence_state", FENCES,
	     "1 for the state of the last fence of a node: open, done, suffered, over or given_up.",
	     { "node", "/node" }, { "state", "/state" }),
	INFO("pathd_info", STATUS, "What runs here.", { "version", "/version" },
	     { "plane", "/plane" }, { "initiator", "/node" }),
	COUNTER("pathd_login_failures_total", LOGIN_FAILURES, "/count",
		"Logins that failed, by cause: see pathd-events(7)."),
	GAUGE("pathd_map_clients", MAPS, "/stats/clients", "Who has the map open."),
	COUNTER("pathd_map_errors_total", MAPS, "/stats/errors",
		"I/Os that failed for their user."),
	COUNTER("pathd_map_failovers_total", MAPS, "/stats/failovers",
		"Times that a path was lost which carried I/O, and others took over."),
	GAUGE("pathd_map_inflight", MAPS, "/stats/inflight", "I/Os not yet answered."),
	INFO("pathd_map_info", MAPS, "What the map is.", { "wwid", "/identity" },
	     { "vendor", "/vendor" }, { "product", "/product" }, { "policy", "/policy" },
	     { "device", "/device" }),
	COUNTER("pathd_map_ios_total", MAPS, "/stats/ios", "I/Os of users of the map."),
	SECONDS("pathd_map_longest_io_seconds", MAPS, "/stats/longest_ms", SECOND_MS,
		"The slowest I/O since pathctl stats --reset."),
	GAUGE("pathd_map_paths_expected", MAPS, "/paths", "Paths that the map ought to have."),
	GAUGE("pathd_map_paths_usable", MAPS, "/paths_usable", "Paths that can be used."),
	GAUGE("pathd_map_queued", MAPS, "/stats/queued", "I/Os that wait for a path."),
	COUNTER("pathd_map_retries_total", MAPS, "/stats/retries", "I/Os that were sent again."),
	GAUGE("pathd_map_size_bytes", MAPS, "/size_bytes", "Size of the unit."),
	STATE("pathd_map_state", MAPS,
	      "1 for the state of the map: new, ok, degraded, queueing or failing."),
	GAUGE("pathd_maps_missing", STATUS, "/counts/maps_absent",
	      "Maps that ought to be there and are not."),
	HISTOGRAM("pathd_path_check_duration_seconds", PATHS, "/check_latency",
		  "How long the target took to answer tests of the path, which move no data."),
	COUNTER("pathd_path_errors_total", PATHS, "/stats/errors",
		"Answers other than good ones, and losses."),
	COUNTER("pathd_path_failures_total", PATHS, "/failures",
		"Times that the path failed. The loss of its session is counted there."),
	GAUGE("pathd_path_inflight", PATHS, "/stats/inflight", "I/Os on the path."),
	INFO("pathd_path_info", PATHS, "What the path is now.", { "device", "/device" },
	     { "interface", "/interface" }),
	HISTOGRAM("pathd_path_io_duration_seconds", PATHS, "/io_latency",
		  "How long reads and writes took that succeeded. In the engine plane only."),
	COUNTER("pathd_path_read_bytes_total", PATHS, "/stats/bytes_read", "Bytes read."),
	COUNTER("pathd_path_reads_total", PATHS, "/stats/reads", "Reads."),
	COUNTER("pathd_path_retries_total", PATHS, "/stats/retries",
		"I/Os taken away from the path and sent again."),
	STATE("pathd_path_state", PATHS,
	      "1 for the state of the path, as pathctl path list has it."),
	GAUGE("pathd_path_usable", PATHS, "/usable", "1 for a path that can be used."),
	{ "pathd_path_wait_seconds_total",
	  METRIC_COUNTER,
	  METRIC_SOURCE_PATHS,
	  "/stats/waited_us",
	  SECOND_US,
	  "How long reads and writes took, added up: divided by their number, the latency.",
	  { { 0 } } },
	COUNTER("pathd_path_writes_total", PATHS, "/stats/writes", "Writes."),
	COUNTER("pathd_path_written_bytes_total", PATHS, "/stats/bytes_written", "Bytes written."),
	STATE("pathd_portal_state", PORTALS,
	      "1 for the state of the discovery: new, discovering, ok or failed."),
	GAUGE("pathd_problems", STATUS, "/problems",
	      "What is not as it should be: pathctl status tells it. At most 32 of a kind."),
	STATE("pathd_reservation_state", RESERVATIONS,
	      "1 for the state of the map's reservation: see pathd-cluster(7)."),
	COUNTER("pathd_session_aborts_total", SESSIONS, "/stats/aborts",
		"Commands aborted since the last login."),
	COUNTER("pathd_session_digest_errors_total", SESSIONS, "/stats/digest_errors",
		"Damaged data found since the last login."),
	COUNTER("pathd_session_drops_total", SESSIONS, "/drops",
		"Times that the session was lost."),
	COUNTER("pathd_session_logins_total", SESSIONS, "/logins", "Logins that succeeded."),
	COUNTER("pathd_session_received_bytes_total", SESSIONS, "/stats/bytes_in",
		"Bytes received since the last login."),
	COUNTER("pathd_session_sent_bytes_total", SESSIONS, "/stats/bytes_out",
		"Bytes sent since the last login."),
	STATE("pathd_session_state", SESSIONS,
	      "1 for the state of the session, as pathctl session list has it."),
	SECONDS("pathd_start_time_seconds", STATUS, "/started_us", SECOND_US,
		"When pathd was started, since 1970."),
	GAUGE("pathd_up", ITSELF, "/up", "1 if pathd answers."),
	COUNTER("pathd_write_drain_timeouts_total", STATUS, "/write_drain_timeouts",
		"Times that writing resumed without confirmation that older writes had finished."),
};

const struct metric_source_row *metric_source_row_of(enum metric_source source)
{
	return &sources[source];
}

const struct metric *metric_at(size_t index)
{
	return index < ARRAY_SIZE(metrics) ? &metrics[index] : NULL;
}
