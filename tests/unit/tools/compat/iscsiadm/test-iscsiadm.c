/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the iscsiadm front end as programs call it: its daemon calls, exit status and exact output.
 * Source of the formats: iscsiadm 2.1.8.
 */
#include <errno.h>
#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/cause.h"

#include "compat/iscsiadm/adm.h"
#include "lib/client.h"
#include "unit/tools/fake-pathd.h"
#include "compat/iscsiadm/portal.h"

#define T "iqn.2026-01.org.example:vol0"
#define SESSION(id, sid, portal, tag, rest)                                              \
	"{\"id\":" id ",\"sid\":" sid ",\"transport\":\"iscsi\",\"target\":\"" T         \
	"\",\"portal\":\"" portal "\",\"address\":\"" portal "\",\"tag\":" tag           \
	",\"nexus\":5,\"logins\":1,\"state\":\"up\",\"from\":\"\",\"device\":\"host7\"," \
	"\"local\":\"192.0.2.1:40000\",\"initiator\":\"iqn.2026-01.org.example:host1\"," \
	"\"agreed\":{}" rest "}"
#define TWO_SESSIONS                                                                           \
	{                                                                                      \
		"ListSessions",                                                                \
			"{\"parameters\":{\"sessions\":[" SESSION(                             \
				"0", "3", "192.0.2.10:3260", "1",                              \
				"") "," SESSION("1", "4", "[2001:db8::5]:3260", "2", "") "]}}" \
	}
#define NO_SESSIONS                                                  \
	{                                                            \
		"ListSessions", "{\"parameters\":{\"sessions\":[]}}" \
	}
#define KERNEL                                                          \
	{                                                               \
		"GetVersion", "{\"parameters\":{\"plane\":\"kernel\"}}" \
	}
#define RESULT(call, rest)                                                         \
	{                                                                          \
		call, "{\"parameters\":{\"results\":[{\"what\":\"x\"," rest "}]}}" \
	}
#define NODE_LABEL "[iface: default, target: " T ", portal: 192.0.2.10,3260]"

struct row {
	const char *name;
	const char *before; /* setup commands, each terminated by ';' */
	const char *line;
	struct fake_reply replies[FAKE_REPLIES_MAX];
	int status;
	const char *out;    /* complete standard output */
	const char *errors; /* substring of standard error; "": must be empty */
	const char *calls;  /* substring of the daemon calls */
};

#define NEW "-m node -T " T " -p 192.0.2.10:3260,1 -o new;"
#define KEY "-m node -T " T " -o update -n node.session."

static const struct row rows[] = {
	{ "-V prints the version", "", "-V", {}, 0, "iscsiadm version 2.1.8\n", "", "" },
	{ "sessions, one line each",
	  "",
	  "-m session",
	  { TWO_SESSIONS },
	  0,
	  "tcp: [3] 192.0.2.10:3260,1 " T " (non-flash)\n"
	  "tcp: [4] [2001:db8::5]:3260,2 " T " (non-flash)\n",
	  "",
	  "" },
	{ "the target name is printed as the target reported it",
	  "",
	  "-m session",
	  { { "ListSessions",
	      "{\"parameters\":{\"sessions\":[" SESSION(
		      "0", "3", "192.0.2.10:3260", "1",
		      ",\"reported_name\":\"iqn.2026-01.org.example:Vol0\"") "]}}" } },
	  0,
	  "tcp: [3] 192.0.2.10:3260,1 iqn.2026-01.org.example:Vol0 (non-flash)\n",
	  "",
	  "" },
	{ "a session that is logging out is not listed",
	  "",
	  "-m session",
	  { { "ListSessions",
	      "{\"parameters\":{\"sessions\":[{\"transport\":\"iscsi\",\"target\":\"" T
	      "\",\"portal\":\"192.0.2.10:3260\",\"nexus\":5,\"logins\":1,"
	      "\"state\":\"logging-out\"}]}}" } },
	  21,
	  "",
	  "No active sessions.",
	  "" },
	{ "no session",
	  "",
	  "--mode=session --op=show",
	  { NO_SESSIONS },
	  21,
	  "",
	  "iscsiadm: No active sessions.\n",
	  "" },
	{ "-P 3 prints one session with its disks",
	  "",
	  "-m session -r 3 -P 3",
	  { TWO_SESSIONS },
	  0,
	  "iSCSI Transport Class version 2.0-870\n"
	  "version 2.1.8\n"
	  "Target: " T " (non-flash)\n"
	  "\tCurrent Portal: 192.0.2.10:3260,1\n"
	  "\tPersistent Portal: 192.0.2.10:3260,1\n"
	  "\t\t**********\n\t\tInterface:\n\t\t**********\n"
	  "\t\tIface Name: default\n"
	  "\t\tIface Transport: tcp\n"
	  "\t\tIface Initiatorname: iqn.2026-01.org.example:host1\n"
	  "\t\tIface IPaddress: 192.0.2.1\n"
	  "\t\tIface HWaddress: default\n"
	  "\t\tIface Netdev: default\n"
	  "\t\tSID: 3\n"
	  "\t\tiSCSI Connection State: LOGGED IN\n"
	  "\t\tiSCSI Session State: LOGGED_IN\n"
	  "\t\tInternal iscsid Session State: NO CHANGE\n"
	  "\t\t*********\n\t\tTimeouts:\n\t\t*********\n"
	  "\t\tRecovery Timeout: 6\n\t\tTarget Reset Timeout: 7\n"
	  "\t\tLUN Reset Timeout: 8\n\t\tAbort Timeout: 9\n"
	  "\t\t*****\n\t\tCHAP:\n\t\t*****\n"
	  "\t\tusername: <empty>\n\t\tpassword: ********\n"
	  "\t\tusername_in: <empty>\n\t\tpassword_in: ********\n"
	  "\t\t************************\n"
	  "\t\tNegotiated iSCSI params:\n"
	  "\t\t************************\n"
	  "\t\tHeaderDigest: None\n\t\tDataDigest: None\n"
	  "\t\tMaxRecvDataSegmentLength: 0\n\t\tMaxXmitDataSegmentLength: 0\n"
	  "\t\tFirstBurstLength: 0\n\t\tMaxBurstLength: 0\n"
	  "\t\tImmediateData: No\n\t\tInitialR2T: No\n\t\tMaxOutstandingR2T: 0\n"
	  "\t\t************************\n"
	  "\t\tAttached SCSI devices:\n"
	  "\t\t************************\n"
	  "\t\tHost Number: 7\tState: running\n"
	  "\t\tscsi7 Channel 00 Id 0 Lun: 1\n"
	  "\t\t\tAttached scsi disk sdb\t\tState: blocked\n",
	  "",
	  "" },
	{ "an unknown session",
	  "",
	  "-m session -r 5 -u",
	  { TWO_SESSIONS },
	  22,
	  "",
	  "Could not get session info for sid 5",
	  "" },
	{ "logout of one portal uses pathd's session number",
	  "",
	  "-m node -T " T " -p [2001:DB8:0::5] --logout",
	  { TWO_SESSIONS, RESULT("Logout", "\"ok\":true") },
	  0,
	  "Logging out of session [sid: 4, target: " T ", portal: 2001:db8::5,3260]\n"
	  "Logout of [sid: 4, target: " T ", portal: 2001:db8::5,3260] successful.\n",
	  "",
	  "{\"session\":1,\"ignore_users\":true}" },
	{ "logout fails if the map is in use",
	  "",
	  "-m session --sid 3 -u",
	  { TWO_SESSIONS,
	    RESULT("Logout", "\"ok\":false,\"fault\":{\"reason\":\"used\",\"cause\":\"map-in-use\","
			     "\"code\":16}") },
	  28,
	  "Logging out of session [sid: 3, target: " T ", portal: 192.0.2.10,3260]\n",
	  "initiator reported error (28 - device or resource in use)",
	  "" },
	{ "rescan",
	  "",
	  "-m session -r /sys/devices/platform/host7/session3 -R",
	  { TWO_SESSIONS, RESULT("Rescan", "\"ok\":true") },
	  0,
	  "Rescanning session [sid: 3, target: " T ", portal: 192.0.2.10,3260]\n",
	  "",
	  "{\"session\":0,\"ignore_devices\":true}" },

	{ "no record", "", "-m node", {}, 21, "", "iscsiadm: No records found\n", "" },
	{ "records, one line each",
	  NEW "-m node -T " T " -p [2001:db8::5]:3261 -o new;",
	  "-m node",
	  {},
	  0,
	  "192.0.2.10:3260,1 " T "\n[2001:db8::5]:3261,4294967295 " T "\n",
	  "",
	  "" },
	{ "records as a tree",
	  NEW "-m node -T " T " -p [2001:db8::5]:3261 -o new;",
	  "-m node -P 1",
	  {},
	  0,
	  "Target: " T "\n\tPortal: 192.0.2.10:3260,1\n\t\tIface Name: default\n"
	  "\tPortal: [2001:db8::5]:3261,-1\n\t\tIface Name: default\n",
	  "",
	  "" },
	{ "a host name matches records of its addresses",
	  "-m node -T " T " -p 127.0.0.1 -o new;",
	  "-m node -T " T " -p localhost -o delete",
	  { NO_SESSIONS },
	  0,
	  "",
	  "",
	  "" },
	{ "a new record",
	  "",
	  "-m node -T " T " -p 192.0.2.10 -o new",
	  {},
	  0,
	  "New iSCSI node [tcp:[hw=,ip=,net_if=,iscsi_if=default] 192.0.2.10,3260,-1 " T
	  "] added\n",
	  "",
	  "" },
	{ "creating an existing record succeeds",
	  NEW,
	  "--op new --portal=192.0.2.10 --targetname=" T " --mode=node",
	  {},
	  0,
	  "New iSCSI node [tcp:[hw=,ip=,net_if=,iscsi_if=default] 192.0.2.10,3260,1 " T "] added\n",
	  "",
	  "" },
	{ "adding a portal group tag does not duplicate the record",
	  "-m node -T " T " -p 192.0.2.10 -o new;" NEW,
	  "-m node",
	  {},
	  0,
	  "192.0.2.10:3260,1 " T "\n",
	  "",
	  "" },
	{ "a tag found by discovery does not duplicate the record",
	  "-m node -T " T " -p 192.0.2.10 -o new;-m discovery -t st -p 192.0.2.10;",
	  "-m node",
	  { { "Discover", "{\"parameters\":{\"targets\":[{\"what\":\"" T
			  "\",\"ok\":true,\"detail\":\"192.0.2.10:3260,1\"}]}}" } },
	  0,
	  "192.0.2.10:3260,1 " T "\n",
	  "",
	  "" },
	{ "an unknown key",
	  NEW,
	  KEY "nosuch -v 1",
	  {},
	  7,
	  "",
	  "Cannot modify node.session.nosuch. Invalid param name.",
	  "" },
	{ "a key without its value",
	  NEW,
	  KEY "scan",
	  {},
	  7,
	  "",
	  "update requires name and value",
	  "" },
	{ "a key without its value is ignored if there is a pair",
	  NEW,
	  KEY "nosuch -n node.session.scan -v manual -n other",
	  {},
	  0,
	  "",
	  "",
	  "" },
	{ "an unknown first operation is rejected",
	  NEW,
	  "-m node -o del -o show",
	  {},
	  7,
	  "",
	  "can not recognize operation",
	  "" },
	{ "two operations on a node record are rejected",
	  NEW,
	  "-m node -o delete -o show",
	  {},
	  7,
	  "",
	  "operation is not supported",
	  "" },
	{ "a logout with an operation is rejected",
	  NEW,
	  "-m node -u -o delete",
	  {},
	  7,
	  "",
	  "Login/logout and op passed in",
	  "" },
	{ "a list of sessions ignores -i and an operation",
	  "",
	  "-m session -i 1 -o delete",
	  { NO_SESSIONS },
	  21,
	  "",
	  "No active sessions.",
	  "" },
	{ "an unknown operation after a known one is ignored (Ubuntu's guide)",
	  "",
	  "-m discovery --op=new --op=del --type sendtargets --portal 192.0.2.10",
	  { { "Discover", "{\"parameters\":{\"targets\":[{\"what\":\"" T "\",\"ok\":true,\"detail\":"
			  "\"192.0.2.10:3260,1\"}]}}" } },
	  0,
	  "192.0.2.10:3260,1 " T "\n",
	  "",
	  "" },
	{ "a value may come before its key",
	  NEW,
	  "-m node -T " T " -o update -v manual -n node.session.scan",
	  {},
	  0,
	  "",
	  "",
	  "" },
	{ "a value without a key is rejected",
	  NEW,
	  "-m node -T " T " -o update -v manual",
	  {},
	  7,
	  "",
	  "update requires name and value",
	  "" },
	{ "the address of a record cannot be updated",
	  NEW,
	  "-m node -T " T " -o update -n node.conn[0].address -v 192.0.2.11",
	  {},
	  7,
	  "",
	  "It is used to look up the record",
	  "" },
	{ "an unknown value",
	  NEW,
	  KEY "scan -v never",
	  {},
	  7,
	  "",
	  "unknown value format 'never' for parameter name 'node.session.scan'",
	  "" },
	{ "updating a missing record fails",
	  "",
	  KEY "scan -v manual",
	  {},
	  21,
	  "",
	  "No records found",
	  "" },
	{ "an option that this mode does not have",
	  "",
	  "-m session -T " T,
	  {},
	  7,
	  "",
	  "session mode: option '-T' is not allowed/supported",
	  "" },
	{ "node.startup automatic creates a persistent login",
	  NEW,
	  "-m node -T " T " -o update -n node.startup -v automatic",
	  { RESULT("Login", "\"ok\":true") },
	  0,
	  "",
	  "",
	  "\"portals\":[\"192.0.2.10:3260,1\"],\"no_discovery\":true,\"initiator\":\"\","
	  "\"persistent_only\":true,\"replace\":true" },
	{ "node.startup manual removes the persistent login of that interface only",
	  NEW "-m node -T " T " -o update -n node.startup -v automatic;",
	  "-m node -T " T " -o update -n node.startup -v manual",
	  { RESULT("Login", "\"ok\":true"), RESULT("RemovePersistent", "\"ok\":true") },
	  0,
	  "",
	  "",
	  "\"target\":\"" T "\",\"from\":\"\",\"portal\":\"192.0.2.10:3260\"}" },
	{ "recreating a record removes its persistent login",
	  NEW "-m node -T " T " -o update -n node.startup -v automatic;",
	  "-m node -T " T " -p 192.0.2.10 -o new",
	  { RESULT("Login", "\"ok\":true"), RESULT("RemovePersistent", "\"ok\":true") },
	  0,
	  "New iSCSI node [tcp:[hw=,ip=,net_if=,iscsi_if=default] 192.0.2.10,3260,1 " T "] added\n",
	  "",
	  "RemovePersistent" },
	{ "a record in use cannot be deleted",
	  NEW,
	  "-m node -T " T " -o delete",
	  { TWO_SESSIONS },
	  15,
	  "",
	  "but a session is using it",
	  "" },

	{ "login passes all settings of the record",
	  NEW KEY "auth.username -v u -n node.session.auth.password -v secret-secret;" KEY
		  "scan -v manual;",
	  "-m node -T " T " -p 192.0.2.10 -l",
	  { KERNEL, NO_SESSIONS, RESULT("Login", "\"ok\":true,\"session\":0") },
	  0,
	  "Logging in to " NODE_LABEL "\nLogin to " NODE_LABEL " successful.\n",
	  "",
	  "\"options\":{\"auth\":\"chap\",\"user\":\"u\",\"secret\":\"secret-secret\","
	  "\"scan\":\"manual\",\"adapter\":\"sw0\"}" },
	{ "login translates timeouts and iSCSI parameters",
	  NEW KEY "timeo.replacement_timeout -v 600 -n node.session.iscsi.InitialR2T -v Yes "
		  "-n node.conn[0].timeo.noop_out_timeout -v 20;",
	  "-m node -l",
	  { KERNEL, NO_SESSIONS, RESULT("Login", "\"ok\":true") },
	  0,
	  "Logging in to " NODE_LABEL "\nLogin to " NODE_LABEL " successful.\n",
	  "",
	  "\"options\":{\"recovery_timeout_s\":600,\"path_timeout_ms\":16000,"
	  "\"nop_timeout_ms\":25000,\"initial_r2t\":\"yes\",\"adapter\":\"sw0\"}" },
	{ "login passes a default value only if it was set explicitly",
	  NEW KEY "err_timeo.abort_timeout -v 15;",
	  "-m node -l",
	  { KERNEL, NO_SESSIONS, RESULT("Login", "\"ok\":true") },
	  0,
	  "Logging in to " NODE_LABEL "\nLogin to " NODE_LABEL " successful.\n",
	  "",
	  "\"options\":{\"abort_timeout_ms\":15000,\"adapter\":\"sw0\"}" },
	{ "an unsupported setting causes a warning",
	  NEW,
	  KEY "reopen_max -v 64",
	  {},
	  0,
	  "",
	  "warning: node.session.reopen_max",
	  "" },
	{ "a value beyond pathd's range causes a warning",
	  NEW,
	  KEY "cmds_max -v 8192",
	  {},
	  0,
	  "",
	  "warning: node.session.cmds_max",
	  "" },
	{ "a login fails if one of its sessions fails",
	  NEW KEY "nr_sessions -v 2;",
	  "-m node -l",
	  { KERNEL, TWO_SESSIONS,
	    RESULT("Login",
		   "\"unchanged\":true},{\"fault\":{\"cause\":\"login-too-many\",\"code\":111}") },
	  19,
	  "Logging in to " NODE_LABEL " (multiple)\n",
	  "initiator reported error (19",
	  "\"sessions\":2" },
	{ "a second login reports an existing session",
	  NEW,
	  "-m node -l",
	  { KERNEL, TWO_SESSIONS },
	  15,
	  "",
	  "default: 1 session requested, but 1 already present.",
	  "" },
	{ "a concurrent login reports an existing session",
	  NEW,
	  "-m node -l",
	  { KERNEL, NO_SESSIONS, RESULT("Login", "\"ok\":true,\"unchanged\":true") },
	  15,
	  "Logging in to " NODE_LABEL "\n",
	  "initiator reported error (15 - session exists)",
	  "" },
	{ "a wrong secret",
	  NEW,
	  "-m node -l",
	  { KERNEL, NO_SESSIONS,
	    RESULT("Login", "\"ok\":false,\"fault\":{\"reason\":\"no\",\"code\":13,"
			    "\"cause\":\"login-unauthenticated\"}") },
	  24,
	  "Logging in to " NODE_LABEL "\n",
	  "(24 - iSCSI login failed due to authorization failure)",
	  "" },
	{ "login returns once the session is up, before its maps",
	  NEW,
	  "-m node -l",
	  { KERNEL,
	    { "!ListSessions", "{\"parameters\":{\"sessions\":[]}}" },
	    TWO_SESSIONS,
	    { "Login", NULL } },
	  0,
	  "Logging in to " NODE_LABEL "\nLogin to " NODE_LABEL " successful.\n",
	  "",
	  "" },
	{ "login polls until the session is up",
	  NEW,
	  "-m node -l",
	  { KERNEL,
	    { "!ListSessions", "{\"parameters\":{\"sessions\":[]}}" },
	    { "!ListSessions", "{\"parameters\":{\"sessions\":[]}}" },
	    TWO_SESSIONS,
	    { "Login", NULL } },
	  0,
	  "Logging in to " NODE_LABEL "\nLogin to " NODE_LABEL " successful.\n",
	  "",
	  "" },
	{ "--no_wait does not wait for the login",
	  NEW,
	  "-m node -l --no_wait",
	  { KERNEL, NO_SESSIONS, { "Login", NULL } },
	  0,
	  "Logging in to " NODE_LABEL "\nLogin to " NODE_LABEL " successful.\n",
	  "",
	  "" },
	{ "login is refused with the engine data plane",
	  NEW,
	  "-m node -l",
	  { { "GetVersion", "{\"parameters\":{\"plane\":\"engine\"}}" } },
	  12,
	  "",
	  "a login would create no block device",
	  "" },

	{ "discovery creates records",
	  "",
	  "-m discovery -t st -p 192.0.2.10",
	  { { "Discover", "{\"parameters\":{\"targets\":[{\"what\":\"" T "\",\"ok\":true,\"detail\":"
			  "\"192.0.2.10:3260,1\"},{\"what\":\"" T "\",\"ok\":true,\"detail\":"
			  "\"[2001:db8::5]:3260,2\"}]}}" } },
	  0,
	  "192.0.2.10:3260,1 " T "\n[2001:db8::5]:3260,2 " T "\n",
	  "",
	  "\"portal\":\"192.0.2.10:3260\"" },
	{ "discovery without -I uses the configured ifaces",
	  "-m iface -I san1 -o new;",
	  "-m discovery -t st -p 192.0.2.10 -P 1",
	  { { "Discover", "{\"parameters\":{\"targets\":[{\"what\":\"" T "\",\"ok\":true,\"detail\":"
			  "\"192.0.2.10:3260,1\"}]}}" } },
	  0,
	  "Target: " T "\n\tPortal: 192.0.2.10:3260,1\n\t\tIface Name: san1\n",
	  "",
	  "" },
	{ "discovery reports a refused connection",
	  "",
	  "-m discovery -t st -p 192.0.2.10",
	  { { "Discover", "{\"parameters\":{\"targets\":[],\"fault\":{\"reason\":\"no\","
			  "\"cause\":\"connection-refused\",\"code\":111}}}" } },
	  4,
	  "",
	  "Could not perform SendTargets discovery: encountered connection failure",
	  "" },
	{ "no discovery record",
	  "",
	  "-m discoverydb -t st -p 192.0.2.10 -o update -n x -v y",
	  {},
	  6,
	  "",
	  "Discovery record [192.0.2.10,3260] not found.",
	  "" },
	{ "a new discovery record",
	  "",
	  "-m discoverydb -t st -p 192.0.2.10 -o new",
	  {},
	  0,
	  "New discovery record for [192.0.2.10,3260] added.\n",
	  "",
	  "" },
	{ "discoverydb lists targets by discovery method",
	  "-m discoverydb -t st -p 192.0.2.10 -o new;" NEW,
	  "-m discoverydb -o show -P 1",
	  {},
	  0,
	  "SENDTARGETS:\nDiscoveryAddress: 192.0.2.10,3260\niSNS:\nNo targets found.\nSTATIC:\n"
	  "Target: " T "\n\tPortal: 192.0.2.10:3260,1\n\t\tIface Name: default\n"
	  "FIRMWARE:\nNo targets found.\n",
	  "",
	  "" },

	{ "interfaces",
	  "-m iface -I san1 -o new;-m iface -I san1 -o update -n iface.net_ifacename -v ens1f0;",
	  "-m iface",
	  {},
	  0,
	  "san1 tcp,<empty>,<empty>,ens1f0,<empty>\n"
	  "default tcp,<empty>,<empty>,<empty>,<empty>\n"
	  "iser iser,<empty>,<empty>,<empty>,<empty>\n",
	  "",
	  "" },
	{ "an interface name from sysfs resolves to the default interface",
	  "",
	  "-m iface -I pathd:80a1b2c30000:0:0001 -P 1",
	  {},
	  0,
	  "Iface: default\n",
	  "",
	  "" },
	{ "no such interface", "", "-m iface -I nosuch", {}, 6, "", "Could not read iface info", "" },
	{ "login uses the interface of the record",
	  "-m iface -I san1 -o new;-m iface -I san1 -o update -n iface.net_ifacename -v ens1f0;"
	  "-m node -T " T " -p 192.0.2.10 -I san1 -o new;",
	  "-m node -T " T " -I san1 -l -W",
	  { KERNEL, NO_SESSIONS, RESULT("Login", "\"ok\":true") },
	  0,
	  "Logging in to [iface: san1, target: " T ", portal: 192.0.2.10,3260]\n"
	  "Login to [iface: san1, target: " T ", portal: 192.0.2.10,3260] successful.\n",
	  "",
	  "\"from\":[\"ens1f0\"]" },
};

/* Splits @line at spaces and runs iscsiadm with these arguments. */
static int run(const char *line, FILE *out, FILE *errors)
{
	char text[1024];
	char *argv[40] = { "iscsiadm" };
	char *rest = NULL;
	int argc = 1;

	snprintf(text, sizeof(text), "%s", line);
	for (char *word = strtok_r(text, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
		argv[argc++] = word;
	return adm_main(argc, argv, out, errors);
}

static void run_before(const char *lines, FILE *dev_null)
{
	char text[1024];
	char *rest = NULL;

	snprintf(text, sizeof(text), "%s", lines);
	for (char *line = strtok_r(text, ";", &rest); line; line = strtok_r(NULL, ";", &rest))
		assert_int_equal(run(line, dev_null, dev_null), 0);
}

#define DISK "sys/class/scsi_host/host7/device/session3/target7:0:0/7:0:0:1"

/* Creates the sysfs attributes of session 3 below @root. */
static void create_sysfs(const char *root)
{
	char command[600];

	snprintf(command, sizeof(command),
		 "cd %s && mkdir -p sys/class/iscsi_session/session3 " DISK "/block/sdb && "
		 "echo blocked >" DISK "/state && echo running >sys/class/scsi_host/host7/state && "
		 "cd sys/class/iscsi_session/session3 && echo 6 >recovery_tmo && "
		 "echo 7 >tgt_reset_tmo && echo 8 >lu_reset_tmo && echo 9 >abort_tmo",
		 root);
	assert_int_equal(system(command), 0);
	setenv("PATHD_SYSFS_ROOT", root, 1);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	struct fake_pathd *daemon = fake_pathd_start(row->replies);
	char root[] = "/tmp/iscsiadm-test-XXXXXX";
	char command[80];
	char *out = NULL, *errors = NULL, *calls;
	size_t out_size, errors_size;
	FILE *out_file = open_memstream(&out, &out_size);
	FILE *errors_file = open_memstream(&errors, &errors_size);
	FILE *dev_null = fopen("/dev/null", "w");
	int status;

	assert_non_null(mkdtemp(root));
	snprintf(command, sizeof(command), "mkdir -p %s/etc", root);
	assert_int_equal(system(command), 0);
	setenv("PATHD_ISCSI_ROOT", root, 1);
	create_sysfs(root);
	run_before(row->before, dev_null);
	status = run(row->line, out_file, errors_file);
	fclose(out_file);
	fclose(errors_file);
	fclose(dev_null);
	calls = fake_pathd_stop(daemon);
	snprintf(command, sizeof(command), "rm -rf %s", root);
	assert_int_equal(system(command), 0);
	assert_string_equal(out, row->out);
	if (*row->errors ? !strstr(errors, row->errors) : *errors != '\0')
		fail_msg("stderr is '%s', expected '%s'", errors, row->errors);
	if (!strstr(calls, row->calls))
		fail_msg("daemon calls are '%s', expected '%s'", calls, row->calls);
	assert_int_equal(status, row->status);
	free(out);
	free(errors);
	free(calls);
}

/* ---- rescan ---- */

static void check_scan(const char *which, const char *expected)
{
	char dir[] = "/tmp/iscsiadm-test-XXXXXX";
	const struct fake_reply replies[] = {
		{ "ListSessions",
		  "{\"parameters\":{\"sessions\":[" SESSION(
			  "0", "3", "192.0.2.10:3260", "1",
			  ",\"options\":[{\"option\":\"scan\",\"value\":\"manual\"}]") "," SESSION("1",
												   "4",
												   "192.0.2.11:3260",
												   "1",
												   "") "]}}" },
		RESULT("Rescan", "\"ok\":true"),
		{ 0 },
	};
	struct fake_pathd *daemon = fake_pathd_start(replies);
	FILE *dev_null = fopen("/dev/null", "w");
	char text[300], line[40], written[16] = "";
	FILE *scan;

	assert_non_null(mkdtemp(dir));
	snprintf(text, sizeof(text), "mkdir -p %s/" DISK " && touch %s/" DISK "/rescan", dir, dir);
	assert_int_equal(system(text), 0);
	setenv("PATHD_SYSFS_ROOT", dir, 1);
	snprintf(line, sizeof(line), "-m session -r %s -R", which);
	assert_int_equal(run(line, dev_null, dev_null), 0);
	unsetenv("PATHD_SYSFS_ROOT");
	fclose(dev_null);
	free(fake_pathd_stop(daemon));
	snprintf(text, sizeof(text), "%s/sys/class/scsi_host/host7/scan", dir);
	scan = fopen(text, "r");
	if (scan) {
		assert_non_null(fgets(written, sizeof(written), scan));
		fclose(scan);
	}
	assert_string_equal(written, expected);
	snprintf(text, sizeof(text), "grep -qx 1 %s/" DISK "/rescan", dir);
	assert_int_equal(system(text), 0); /* the disk's capacity is reread */
	snprintf(text, sizeof(text), "rm -r %s", dir);
	assert_int_equal(system(text), 0);
}

/* If a session attaches only explicitly requested LUNs, a rescan must scan for all LUNs. */
static void rescan_finds_all_luns(void **state)
{
	check_scan("3", "- - -\n");
	check_scan("4", ""); /* pathd already attaches all LUNs of this session */
}

/* ---- parsing of session lines by callers ---- */

static void uncompressed_ipv6_address_matches(void **state)
{
	const struct adm_portal full = { .address = "2001:DB8:0:0:0:0:0:5", .port = 3260 };
	struct adm_portal wanted;

	assert_int_equal(adm_portal_parse("[2001:db8::5]:3260", &wanted, NULL), 0);
	assert_true(adm_portal_matches(&wanted, &full));
	assert_int_equal(adm_portal_parse("[2001:db8::6]:3260", &wanted, NULL), 0);
	assert_false(adm_portal_matches(&wanted, &full));
}

static void session_line_matches_callers_patterns(void **state)
{
	static const char line[] = "tcp: [3] 192.0.2.10:3260,1 " T " (non-flash)";
	static const struct {
		const char *pattern;
		const char *third; /* expected match of group 3 */
	} patterns[] = {
		/* Proxmox requires a fifth field. */
		{ "^tcp: +\\[([^ ]+)\\] +([^ ]+:[0-9]+),[0-9]+ +([^ ]+) +[^ ]", T },
		/* libvirt */
		{ "^([a-z]+): \\[([0-9]+)\\] +[^ ]+ +([^ ]+) +.*$", T },
		/* vdsm: flash or non-flash may follow */
		{ "^([a-z]+): \\[([0-9]+)\\] ([^ ]+):([0-9]+),([0-9]+) ([^ ]+)( \\(.+\\))?$",
		  "192.0.2.10" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(patterns); i++) {
		regex_t regex;
		regmatch_t groups[8];

		assert_int_equal(regcomp(&regex, patterns[i].pattern, REG_EXTENDED), 0);
		assert_int_equal(regexec(&regex, line, ARRAY_SIZE(groups), groups, 0), 0);
		assert_int_equal(groups[3].rm_eo - groups[3].rm_so, strlen(patterns[i].third));
		assert_memory_equal(line + groups[3].rm_so, patterns[i].third,
				    strlen(patterns[i].third));
		regfree(&regex);
	}
}

/* ---- exit statuses ---- */

static void errors_map_to_exit_statuses(void **state)
{
	static const struct {
		int cause;
		int code;
		enum adm_status status;
	} faults[] = {
		{ CAUSE_FROM_ERRNO, 0, ADM_DONE },
		{ CAUSE_FROM_ERRNO, -ECONNREFUSED, ADM_CONNECTION_FAILED },
		{ CAUSE_FROM_ERRNO, -EHOSTUNREACH, ADM_CONNECTION_FAILED },
		{ CAUSE_FROM_ERRNO, -ETIMEDOUT, ADM_TIMED_OUT },
		{ CAUSE_FROM_ERRNO, -EPERM, ADM_NOT_ALLOWED },
		{ CAUSE_FROM_ERRNO, -ENOTTY, ADM_FAILED },
		{ CAUSE_LOGIN_UNAUTHENTICATED, -EACCES, ADM_UNAUTHENTICATED },
		{ CAUSE_LOGIN_NOT_ALLOWED, -EACCES, ADM_UNAUTHENTICATED },
		{ CAUSE_LOGIN_NOT_FOUND, -EACCES, ADM_LOGIN_REFUSED },
		{ CAUSE_LOGIN_UNAVAILABLE, -EREMOTEIO, ADM_LOGIN_FAILED },
		{ CAUSE_MAP_IN_USE, -EBUSY, ADM_IN_USE },
		{ CAUSE_NO_DAEMON, -ENOENT, ADM_NO_DAEMON },
		{ CAUSE_NOT_IN_GROUP, -EACCES, ADM_NOT_ALLOWED },
		{ CAUSE_DAEMON_TIMEOUT, -ETIMEDOUT, ADM_DAEMON_LOST },
	};

	for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
		const struct fault fault = { .code = faults[i].code, .cause = faults[i].cause };

		if (adm_status_of(&fault) != faults[i].status)
			fail_msg("cause %d, code %d: exit status %d, expected %d", fault.cause,
				 fault.code, adm_status_of(&fault), faults[i].status);
	}
}

/* ---- unresponsive daemon ---- */

/*
 * Connections of earlier callers fill the listen backlog even after they are closed, so a blocking
 * connect() would wait indefinitely.
 */
static void call_times_out_if_listen_backlog_is_full(void **state)
{
	char path[] = "/tmp/iscsiadm-test-XXXXXX";
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	const int listener = socket(AF_UNIX, SOCK_STREAM, 0);
	struct json_object *reply = NULL;
	struct fault fault = { 0 };
	int code = 0;

	close(mkstemp(path));
	unlink(path);
	strcpy(address.sun_path, path);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(listener, 0), 0);
	while (code == 0) {
		const int caller = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);

		code = connect(caller, (struct sockaddr *)&address, sizeof(address));
		close(caller);
	}
	assert_int_equal(pathd_call(path, "GetVersion", NULL, 10, &reply, &fault), -ETIMEDOUT);
	assert_int_equal(adm_status_of(&fault), ADM_DAEMON_LOST);
	close(listener);
	unlink(path);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 5] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	tests[ARRAY_SIZE(rows)] =
		(struct CMUnitTest)cmocka_unit_test(session_line_matches_callers_patterns);
	tests[ARRAY_SIZE(rows) + 1] =
		(struct CMUnitTest)cmocka_unit_test(errors_map_to_exit_statuses);
	tests[ARRAY_SIZE(rows) + 2] =
		(struct CMUnitTest)cmocka_unit_test(call_times_out_if_listen_backlog_is_full);
	tests[ARRAY_SIZE(rows) + 3] =
		(struct CMUnitTest)cmocka_unit_test(uncompressed_ipv6_address_matches);
	tests[ARRAY_SIZE(rows) + 4] = (struct CMUnitTest)cmocka_unit_test(rescan_finds_all_luns);
	return cmocka_run_group_tests_name("iscsiadm", tests, NULL, NULL);
}
