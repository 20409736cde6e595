/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests pathctl against a fake daemon: the call for each command line, the output and the exit
 * status.
 */
#include <errno.h>
#include <pthread.h>
#include <pty.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathctl/cli/command.h"

/* A fake daemon that records its last call and sends canned replies. */
#define TOO_OLD                                                                                        \
	"pathctl: the running pathd is older than this program; restart it to complete the upgrade\n"  \
	"hint: run `pathd --check-config`, then `systemctl restart pathd`; in the engine data plane, " \
	"stop the users of the maps first\n"

struct daemon {
	char dir[64];
	char path[96];
	int listener;
	pthread_t thread;
	const char *reply; /* NUL-terminated replies, then an empty one; NULL: no reply */
	char call[4096];
};

static void receive_call(struct daemon *daemon, int fd)
{
	size_t length = 0;

	while (length < sizeof(daemon->call) - 1) {
		const ssize_t count = recv(fd, daemon->call + length,
					   sizeof(daemon->call) - 1 - length, 0);

		if (count <= 0)
			break;
		length += (size_t)count;
		if (daemon->call[length - 1] == '\0')
			break;
	}
}

static void *serve(void *owner)
{
	struct daemon *daemon = owner;
	const int fd = accept(daemon->listener, NULL, NULL);

	receive_call(daemon, fd);
	for (const char *reply = daemon->reply; reply && *reply; reply += strlen(reply) + 1) {
		if (send(fd, reply, strlen(reply) + 1, MSG_NOSIGNAL) < 0)
			break;
		/* An error ends a call, so a further reply belongs to the next one. */
		if (strstr(reply, "{\"error\"") == reply && reply[strlen(reply) + 1])
			receive_call(daemon, fd);
	}
	close(fd);
	return NULL;
}

static void daemon_start(struct daemon *daemon, const char *reply)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	memset(daemon, 0, sizeof(*daemon));
	strcpy(daemon->dir, "/tmp/pathctl-test-XXXXXX");
	assert_non_null(mkdtemp(daemon->dir));
	snprintf(daemon->path, sizeof(daemon->path), "%s/pathd.sock", daemon->dir);
	strcpy(address.sun_path, daemon->path);
	daemon->reply = reply;
	daemon->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(daemon->listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(daemon->listener, 1), 0);
	assert_int_equal(pthread_create(&daemon->thread, NULL, serve, daemon), 0);
}

static void daemon_stop(struct daemon *daemon)
{
	/* Wake the thread from accept() in case pathctl never connected. */
	shutdown(daemon->listener, SHUT_RDWR);
	pthread_join(daemon->thread, NULL);
	close(daemon->listener);
	unlink(daemon->path);
	rmdir(daemon->dir);
}

struct run {
	int status;
	char *out;
	char *errors;
};

/* Splits @line at spaces, appends --socket if @socket is not NULL, and runs pathctl. */
static struct run run_line(const char *line, const char *socket)
{
	char *copy = strdup(line);
	const char *words[32] = { "pathctl" };
	struct run run = { 0 };
	int count = 1;
	size_t out_length;
	size_t errors_length;
	FILE *out = open_memstream(&run.out, &out_length);
	FILE *errors = open_memstream(&run.errors, &errors_length);
	char *rest = NULL;

	for (char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
		words[count++] = word;
	if (socket) {
		words[count++] = "--socket";
		words[count++] = socket;
	}
	run.status = pathctl_main(count, words, out, errors);
	fclose(out);
	fclose(errors);
	free(copy);
	return run;
}

static void run_free(struct run *run)
{
	free(run->out);
	free(run->errors);
}

/* ---- calls ---- */

struct call_row {
	const char *line;
	const char *call;
};

#define CALL(method, parameters) \
	"{\"method\":\"org.pathd." method "\",\"parameters\":{" parameters "}}"
#define BARE(method) "{\"method\":\"org.pathd." method "\"}"

static const struct call_row call_rows[] = {
	{ "status", BARE("GetStatus") },
	{ "portal list", BARE("ListPortals") },
	{ "portal add 10.0.0.1 --volatile",
	  CALL("AddPortal", "\"portal\":\"10.0.0.1\",\"volatile\":true") },
	{ "portal remove 10.0.0.1:3260", CALL("RemovePortal", "\"portal\":\"10.0.0.1:3260\"") },
	{ "portal refresh", CALL("RefreshPortals", "") },
	{ "ipsec list", BARE("ListIpsec") },
	{ "ipsec add a --force", CALL("AddIpsec", "\"portal\":\"a\",\"force\":true") },
	{ "ipsec remove a", CALL("RemoveIpsec", "\"portal\":\"a\"") },
	{ "isns list", BARE("ListIsnsServers") },
	{ "isns add a --volatile", CALL("AddIsnsServer", "\"server\":\"a\",\"volatile\":true") },
	{ "isns remove a", CALL("RemoveIsnsServer", "\"server\":\"a\"") },
	{ "isns refresh", CALL("RefreshIsnsServers", "") },
	{ "target list", BARE("ListTargets") },
	{ "target show iqn.a", CALL("ListTargets", "\"target\":\"iqn.a\"") },
	{ "target add iqn.a p1 p2,3",
	  CALL("AddTarget", "\"portals\":[\"p1\",\"p2,3\"],\"target\":\"iqn.a\"") },
	{ "target add iqn.a --hidden",
	  CALL("AddTarget", "\"portals\":[],\"target\":\"iqn.a\",\"hidden\":true") },
	{ "target list --all", CALL("ListTargets", "\"all\":true") },
	{ "target remove iqn.a", CALL("RemoveTarget", "\"target\":\"iqn.a\"") },
	{ "login iqn.a", CALL("Login", "\"target\":\"iqn.a\"") },
	{ "login --portal p1 iqn.a --portal=p2 --persistent --sessions 2 --header-digest CRC32C "
	  "--data-digest prefer-none --time2wait 0 --time2retain 1h --path-timeout 3s --queue-depth 64",
	  CALL("Login", "\"options\":{\"header_digest\":\"crc32c\",\"data_digest\":\"prefer_none\","
			"\"time2wait_s\":0,\"time2retain_s\":3600,\"path_timeout_ms\":3000,"
			"\"queue_depth\":64,\"sessions\":2},\"target\":\"iqn.a\","
			"\"portals\":[\"p1\",\"p2\"],\"persistent\":true") },
	{ "login iqn.a --no-auth",
	  CALL("Login", "\"options\":{\"auth\":\"none\"},\"target\":\"iqn.a\"") },
	{ "logout iqn.a --force", CALL("Logout", "\"target\":\"iqn.a\",\"force\":true") },
	{ "logout --all", CALL("Logout", "\"everything\":true") },
	{ "logout --session 8191", CALL("Logout", "\"session\":8191") },
	{ "rescan", CALL("Rescan", "\"everything\":true") },
	{ "rescan --portal p", CALL("Rescan", "\"portal\":\"p\"") },
	{ "session list iqn.a --json", CALL("ListSessions", "\"target\":\"iqn.a\"") },
	{ "session list --names", CALL("ListSessions", "\"members\":[\"id\"]") },
	{ "session show 3", CALL("GetSession", "\"session\":3") },
	{ "session drop 3", CALL("DropSession", "\"session\":3") },
	{ "acknowledge disk1 --portal p",
	  CALL("AcknowledgePersistent", "\"target\":\"disk1\",\"portal\":\"p\"") },
	{ "acknowledge iqn.2026-01.org.example:a --portal p",
	  CALL("AcknowledgePersistent",
	       "\"target\":\"iqn.2026-01.org.example:a\",\"portal\":\"p\"") },
	{ "logout --persistent-only iqn.a --portal p",
	  CALL("RemovePersistent", "\"target\":\"iqn.a\",\"portal\":\"p\"") },
	{ "map show data", CALL("GetMap", "\"map\":\"data\"") },
	{ "map set data --no-path 500ms --failback manual",
	  CALL("SetMap", "\"map\":\"data\",\"no_path\":\"timeout\",\"no_path_timeout_ms\":500,"
			 "\"failback\":\"manual\"") },
	{ "map set data --no-path queue",
	  CALL("SetMap", "\"map\":\"data\",\"no_path\":\"queue\"") },
	{ "map set data --no-path auto", CALL("SetMap", "\"map\":\"data\",\"no_path\":\"auto\"") },
	{ "map rename data db", CALL("RenameMap", "\"map\":\"data\",\"name\":\"db\"") },
	{ "map switch data 2:0", CALL("SwitchMap", "\"map\":\"data\",\"path\":\"2:0\"") },
	{ "map set data --alias=", CALL("SetMapAlias", "\"map\":\"data\"") },
	{ "lun detach --map-only data --force",
	  CALL("RemoveMap", "\"map\":\"data\",\"force\":true") },
	{ "map list --absent", BARE("ListAbsentMaps") },
	{ "--timeout 5s map list --absent --names", BARE("ListAbsentMaps") },
	{ "map accept data 36", CALL("AcceptMap", "\"map\":\"data\",\"wwid\":\"36\"") },
	{ "map purge mpath7", CALL("PurgeMap", "\"map\":\"mpath7\"") },
	{ "map purge mpath7 --force", CALL("PurgeMap", "\"map\":\"mpath7\",\"force\":true") },
	{ "lun attach iqn.a 7 --paths 2 --wait 10s",
	  CALL("AttachLun", "\"target\":\"iqn.a\",\"lun\":7,\"paths\":2,\"wait_ms\":10000") },
	{ "lun attach 3600 --wait 500ms", CALL("AttachLun", "\"wwid\":\"3600\",\"wait_ms\":500") },
	{ "lun detach data --force", CALL("DetachLun", "\"map\":\"data\",\"force\":true") },
	{ "lun detach iqn.a 0 --wait 2min",
	  CALL("DetachLun", "\"target\":\"iqn.a\",\"lun\":0,\"wait_ms\":120000") },
	{ "path list data --session 2 --json",
	  CALL("ListPaths", "\"session\":2,\"map\":\"data\"") },
	{ "path fail 0:1", CALL("FailPath", "\"path\":\"0:1\"") },
	{ "path fail 0:1 1:1", CALL("FailPath", "\"paths\":[\"0:1\",\"1:1\"]") },
	{ "path reinstate 0:1", CALL("ReinstatePath", "\"path\":\"0:1\",\"wait\":true") },
	{ "policy set data failover --preferred 0:1 --primary 0:1 --standby 1:1,2:1",
	  CALL("SetPolicy",
	       "\"paths\":[{\"path\":\"0:1\",\"preferred\":true,\"role\":\"primary\"},"
	       "{\"path\":\"1:1\",\"role\":\"standby\"},{\"path\":\"2:1\",\"role\":\"standby\"}],"
	       "\"map\":\"data\",\"policy\":\"failover\",\"merge\":true") },
	{ "policy set data 5 --weight 0:1=0 --weight 1:1=4294967295",
	  CALL("SetPolicy",
	       "\"paths\":[{\"path\":\"0:1\",\"weight\":0},{\"path\":\"1:1\","
	       "\"weight\":4294967295}],\"map\":\"data\",\"policy\":\"5\",\"merge\":true") },
	{ "policy set data 5 --weight 0:1=1,0:1=2",
	  CALL("SetPolicy", "\"paths\":[{\"path\":\"0:1\",\"weight\":1},{\"path\":\"0:1\","
			    "\"weight\":2}],\"map\":\"data\",\"policy\":\"5\",\"merge\":true") },
	{ "policy set data default", CALL("ResetPolicy", "\"map\":\"data\"") },
	{ "pr verify data --quick", CALL("ListReservations", "\"map\":\"data\"") },
	{ "pr verify --quick --all", CALL("ListReservations", "") },
	{ "node set --cluster-id aa:bb:cc:cc:bb:aa",
	  CALL("SetNodeIds", "\"cluster_id\":\"aa:bb:cc:cc:bb:aa\"") },
	{ "node set --node-id 0x10", CALL("SetNodeIds", "\"node_id\":16") },
	{ "node set --default-name", BARE("ResetNodeName") },
	{ "node set --name iqn.b", CALL("SetNodeName", "\"name\":\"iqn.b\"") },
	{ "node set --no-target-secret", BARE("SetTargetSecret") },
	{ "stats data", CALL("GetStats", "\"map\":\"data\"") },
	{ "scsi --force data cdb 2f000000000000000100",
	  CALL("ScsiCommand", "\"map\":\"data\",\"cdb\":\"2f000000000000000100\","
			      "\"data_in_bytes\":16384,\"force\":true") },
	{ "reload", BARE("Reload") },
	{ "events --past --noun map",
	  "{\"method\":\"org.pathd.Subscribe\",\"parameters\":{\"nouns\":[\"map\"],\"after\":0},"
	  "\"more\":true}" },
};

static void check_call(void **state)
{
	const struct call_row *row = *state;
	struct daemon daemon;
	struct run run;

	/* Some commands confirm a change on standard error. */
	daemon_start(&daemon, "{\"parameters\":{\"unchanged\":\"\"}}\0");
	run = run_line(row->line, daemon.path);
	daemon_stop(&daemon);
	assert_string_equal(daemon.call, row->call);
	assert_int_equal(run.status, STATUS_DONE);
	assert_string_equal(run.errors, "");
	run_free(&run);
}

/* ---- output and exit status ---- */

struct exit_row {
	const char *name;
	const char *line;
	const char *reply;
	int status;
	const char *out;
	const char *errors;
};

#define STATES(first, second)                                                         \
	"{\"parameters\":{\"reservations\":[{\"map\":\"a\",\"state\":\"" first "\"}," \
	"{\"map\":\"b\",\"state\":\"" second "\",\"reason\":\"why\"}]}}\0"

#define SCSI(status, sense, data) \
	"{\"parameters\":{\"status\":" status ",\"sense\":\"" sense "\",\"data\":\"" data "\"}}\0"

#define DAEMON(state, problems)                                \
	"{\"parameters\":{\"state\":\"" state                  \
	"\",\"counts\":{\"maps\":2,\"maps_ok\":1,\"paths\":4," \
	"\"paths_usable\":3},\"problems\":[" problems "]}}\0"
#define NUMBERS " | maps_ok=1;;;0;2 paths_usable=3;;;0;4\n"

#define FAULT(what, reason) "{\"what\":\"" what "\",\"reason\":\"" reason "\",\"hint\":\"h\"}"
#define FAILED(what, reason) "{\"what\":\"" what "\",\"fault\":" FAULT(what, reason) "}"
#define DONE(what, detail) "{\"what\":\"" what "\",\"ok\":true,\"detail\":\"" detail "\"}"
#define RESULTS(results, more) "{\"parameters\":{\"results\":[" results "]" more "}}\0"

static const struct exit_row exit_rows[] = {
	{ "monitoring: ok", "status --check", DAEMON("ok", ""), 0,
	  "pathd ok: 2 maps, 3 of 4 paths usable" NUMBERS, "" },
	{ "monitoring: degraded is 1", "--ascii status --check",
	  DAEMON("degraded", "{\"what\":\"map a\",\"reason\":\"so | so\"},{\"what\":\"b\"}"), 1,
	  "pathd degraded: map a: so / so; 1 more" NUMBERS, "" },
	{ "monitoring: failed is 2", "status --check",
	  DAEMON("failed", "{\"what\":\"map a\",\"reason\":\"gone\"}"), 2,
	  "pathd failed: map a: gone" NUMBERS, "" },
	{ "monitoring: a closed connection is unknown", "status --check", NULL, 3,
	  "pathd unknown: pathd closed the connection\n", "" },
	{ "monitoring: a usage error is unknown", "status --check --fast", NULL, 3,
	  "pathd unknown: --fast: unknown option\n", "" },
	{ "scsi capacity prints blocks and block size", "scsi a capacity",
	  SCSI("0", "", "0000000000001fff00000200"), STATUS_DONE, "8192 blocks of 512 bytes\n",
	  "" },
	{ "scsi cdb prints the data in hexadecimal", "scsi a cdb 120000000400",
	  SCSI("0", "", "0000065b"), STATUS_DONE, "00 00 06 5b\n", "" },
	{ "a reservation conflict", "scsi a cdb 000000000000", SCSI("24", "", ""), STATUS_CONFLICT,
	  "", "pathctl: reservation conflict\n" },
	{ "a busy LUN", "scsi a cdb 000000000000", SCSI("8", "", ""), STATUS_FAILED, "",
	  "pathctl: the LUN is busy\nhint: retry the command\n" },
	{ "joined and off maps succeed", "pr verify --quick --all", STATES("joined", "off"),
	  STATUS_DONE, "", "" },
	{ "a cluster disk without a key fails", "pr verify --quick",
	  STATES("joined", "unregistered"), STATUS_LOST, "b  unregistered (why)\n", "" },
	{ "fenced is worse than unregistered", "pr verify --quick a",
	  STATES("fenced", "unregistered"), STATUS_FENCED, "a  fenced\nb  unregistered (why)\n",
	  "" },
	{ "a state of a newer daemon is unknown", "pr verify --quick", STATES("joined", "dancing"),
	  STATUS_UNKNOWN, "b  dancing (why)\n", "" },
	{ "a node that must reboot has status 3", "pr verify --quick",
	  "{\"parameters\":{\"reboot_reason\":\"r\"}}\0", STATUS_FENCED, "",
	  "pathctl: r\nhint: after the reboot, run `pathctl pr unfence`\n" },
	{ "a node with its ids", "node show",
	  "{\"parameters\":{\"name\":\"iqn.a\",\"cluster_id\":\"aabbccccbbaa\",\"key\":\"\"}}\0",
	  STATUS_DONE,
	  "iqn.a\ncluster ID aabbccccbbaa, node ID not set, reservation key not set (from pathctl node set)\n",
	  "" },
	{ "a node without ids", "node show",
	  "{\"parameters\":{\"name\":\"iqn.a\",\"cluster_id\":\"\",\"key\":\"\"}}\0", STATUS_DONE,
	  "iqn.a\n", "" },
	{ "an error prints a message and a hint", "map show x",
	  "{\"error\":\"org.pathd.NotFound\",\"parameters\":{\"what\":\"x\",\"kind\":\"map\","
	  "\"reason\":\"there is no map x\",\"hint\":\"look\"}}\0",
	  STATUS_FAILED, "", "pathctl: there is no map x\nhint: look\n" },
	{ "the object is printed if the reason does not mention it", "lun detach --map-only x",
	  "{\"error\":\"org.pathd.Busy\",\"parameters\":{\"what\":\"x\",\"reason\":\"in use\","
	  "\"hint\":\"wait\"}}\0",
	  STATUS_FAILED, "", "pathctl: x: in use\nhint: wait\n" },
	{ "an invalid parameter prints the allowed values", "policy set data fastest",
	  "{\"error\":\"org.varlink.service.InvalidParameter\",\"parameters\":{"
	  "\"parameter\":\"policy\",\"reason\":\"fastest is not known\",\"allowed\":\"a, b\"}}\0",
	  STATUS_FAILED, "", "pathctl: policy fastest is not known\nhint: allowed: a, b\n" },
	{ "a method that the daemon does not implement", "status",
	  "{\"error\":\"org.varlink.service.MethodNotFound\",\"parameters\":{}}\0", STATUS_FAILED,
	  "", TOO_OLD },
	{ "a parameter that the daemon does not know", "status",
	  "{\"error\":\"org.varlink.service.InvalidParameter\",\"parameters\":{"
	  "\"parameter\":\"new\",\"reason\":\"is not a known parameter\"}}\0",
	  STATUS_FAILED, "", TOO_OLD },
	{ "--json also prints an error as JSON", "map show x --json",
	  "{\"error\":\"org.pathd.Busy\",\"parameters\":{\"reason\":\"r\"}}\0", STATUS_FAILED,
	  "{\n  \"error\": \"org.pathd.Busy\",\n  \"parameters\": {\n    \"reason\": \"r\"\n  }\n}\n",
	  "pathctl: r\n" },
	{ "the daemon closes the connection", "status", NULL, STATUS_FAILED, "",
	  "pathctl: pathd closed the connection\nhint: run `pathctl doctor` to diagnose the daemon\n" },
	{ "a reply that is not JSON", "status", "hello\0", STATUS_FAILED, "",
	  "pathctl: the reply from pathd is not a valid Varlink message\nhint: run `pathctl doctor` to diagnose the daemon\n" },
	{ "all portals logged in", "login iqn.a",
	  "{\"parameters\":{\"results\":[{\"what\":\"p1\",\"ok\":true,\"detail\":\"session 0\"},"
	  "{\"what\":\"p2\",\"ok\":true}]}}\0",
	  STATUS_DONE, "p1: session 0\np2\n", "" },
	{ "two of three portals fail for the same reason", "login iqn.a",
	  "{\"parameters\":{\"results\":[{\"what\":\"p1\",\"ok\":true,\"detail\":\"session 0\"},"
	  "{\"what\":\"p2\",\"ok\":false,\"fault\":{\"what\":\"p2\",\"reason\":\"refused\","
	  "\"hint\":\"h\",\"code\":111}},{\"what\":\"p3\",\"ok\":false,\"fault\":{\"what\":\"p3\","
	  "\"reason\":\"p3 is gone\",\"hint\":\"h\",\"code\":111}}],\"fault\":{\"what\":\"iqn.a\","
	  "\"reason\":\"refused\",\"hint\":\"h\",\"code\":111}}}\0",
	  STATUS_FAILED, "p1: session 0\n",
	  "pathctl: p2: refused\nhint: h\npathctl: p3 is gone\n" },
	{ "portals with the same error share one message", "login iqn.a",
	  RESULTS(FAILED("p1", "no login at p1: denied") "," FAILED("p2", "no login at p2: busy") "," FAILED(
			  "p3", "no login at p3: denied") "," FAILED("p3", "no login at p3: denied"),
		  ""),
	  STATUS_FAILED, "",
	  "pathctl: no login at p1, p3: denied\nhint: h\npathctl: no login at p2: busy\n" },
	{ "a shared reason without a name follows the names", "rescan",
	  RESULTS(FAILED("p1", "not logged in") "," FAILED("p2", "not logged in"), ""),
	  STATUS_FAILED, "", "pathctl: p1, p2: not logged in\nhint: h\n" },
	{ "the subject of a sentence does not become a list", "rescan",
	  RESULTS(FAILED("p1", "p1 is gone") "," FAILED("p2", "p2 is gone"), ""), STATUS_FAILED, "",
	  "pathctl: p1 is gone\nhint: h\npathctl: p2 is gone\n" },
	{ "a login to which no portal responds has one error", "login iqn.a",
	  RESULTS(DONE("p1", "no login at p1: no link to p1: timeout") "," DONE(
			  "p2", "no login at p2: no link to p2: timeout"),
		  ",\"fault\":" FAULT("iqn.a", "no login at p1: no link to p1: timeout")),
	  STATUS_FAILED, "", "pathctl: no login at p1, p2: no link: timeout\nhint: h\n" },
	{ "a discovery that failed as a whole", "portal add p",
	  "{\"parameters\":{\"targets\":[],\"fault\":{\"what\":\"p\",\"reason\":\"p refused\","
	  "\"hint\":\"h\",\"code\":111}}}\0",
	  STATUS_FAILED, "", "pathctl: p refused\nhint: h\n" },
	{ "a command that had nothing to do", "map rename a b",
	  "{\"parameters\":{\"unchanged\":\"the map is so already\"}}\0", STATUS_DONE,
	  "nothing changed: the map is so already\n", "" },
	{ "a watchdog gets no status 3 unless the daemon requires a reboot",
	  "pr verify --quick --all",
	  "{\"parameters\":{\"reboot_reason\":\"\",\"reservations\":[{\"map\":\"a\",\"state\":\"fenced\"}]}}\0",
	  STATUS_LOST, "a  fenced\n", "" },
	{ "names only", "map list --names",
	  "{\"parameters\":{\"maps\":[{\"name\":\"a\"},{\"name\":\"b\"}]}}\0", STATUS_DONE,
	  "a\nb\n", "" },
	{ "chosen columns", "map list -o state,map",
	  "{\"parameters\":{\"maps\":[{\"name\":\"a\",\"state\":\"ok\"}]}}\0", STATUS_DONE,
	  "STATE  MAP\nok     a\n", "" },
	{ "auth and scan of a persistent login have separate columns",
	  "persistent list -o auth,scan",
	  "{\"parameters\":{\"records\":[{\"auth\":\"chap\",\"scan\":\"manual\"}]}}\0", STATUS_DONE,
	  "AUTH  SCAN\nchap  manual\n", "" },
	{ "--output prints the name of a session state", "session list -o state",
	  "{\"parameters\":{\"sessions\":[{\"state\":\"reconnecting\"}]}}\0", STATUS_DONE,
	  "STATE\nreconnecting\n", "" },
	{ "--output prints the name of a path state", "path list -o state",
	  "{\"parameters\":{\"paths\":[{\"state\":\"awaiting-key\"}]}}\0", STATUS_DONE,
	  "STATE\nawaiting-key\n", "" },
	{ "--json prints the name of a state", "events --past --json",
	  "{\"parameters\":{\"event\":{\"to\":\"reconnecting\"}},\"continues\":true}\0"
	  "{\"parameters\":{},\"continues\":true}\0",
	  STATUS_DONE, "{\"to\":\"reconnecting\"}\n", "" },
	{ "--past prints the stored events and exits", "events --past --json",
	  "{\"parameters\":{\"event\":{\"sequence\":1}},\"continues\":true}\0"
	  "{\"parameters\":{},\"continues\":true}\0"
	  "{\"parameters\":{\"event\":{\"sequence\":2}},\"continues\":true}\0",
	  STATUS_DONE, "{\"sequence\":1}\n", "" },
	{ "events are printed until the daemon exits", "events --json",
	  "{\"parameters\":{},\"continues\":true}\0"
	  "{\"parameters\":{\"event\":{\"sequence\":2}},\"continues\":true}\0",
	  STATUS_FAILED, "{\"sequence\":2}\n",
	  "pathctl: pathd closed the connection\nhint: run `pathctl doctor` to diagnose the daemon\n" },
	{ "a slow subscriber", "events",
	  "{\"error\":\"org.pathd.SlowSubscriber\",\"parameters\":{\"what\":\"subscription\","
	  "\"reason\":\"too slow\",\"hint\":\"h\"}}\0",
	  STATUS_FAILED, "", "pathctl: subscription: too slow\nhint: h\n" },
};

static void check_exit(void **state)
{
	const struct exit_row *row = *state;
	struct daemon daemon;
	struct run run;

	daemon_start(&daemon, row->reply);
	run = run_line(row->line, daemon.path);
	daemon_stop(&daemon);
	assert_int_equal(run.status, row->status);
	assert_string_equal(run.errors, row->errors);
	assert_string_equal(run.out, row->out);
	run_free(&run);
}

static void no_daemon_is_status_3(void **state)
{
	struct run run = run_line("status", "/tmp/pathctl-test-nobody/pathd.sock");

	assert_int_equal(run.status, STATUS_NO_DAEMON);
	assert_non_null(strstr(run.errors, "cannot connect to pathd at /tmp/pathctl-test-nobody"));
	assert_non_null(strstr(run.errors, "hint: start pathd"));
	run_free(&run);
	/* For the pr subcommands, exit status 3 means that the node is fenced. */
	run = run_line("pr verify --quick", "/tmp/pathctl-test-nobody/pathd.sock");
	assert_int_equal(run.status, STATUS_UNKNOWN);
	run_free(&run);
}

static void unresponsive_daemon_times_out(void **state)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	char dir[] = "/tmp/pathctl-test-XXXXXX";
	struct run run;
	int listener;

	assert_non_null(mkdtemp(dir));
	snprintf(address.sun_path, sizeof(address.sun_path), "%s/s", dir);
	listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(listener, 1), 0);
	run = run_line("status --timeout 1s", address.sun_path);
	assert_int_equal(run.status, STATUS_FAILED);
	assert_non_null(strstr(run.errors, "did not reply within 1 s"));
	run_free(&run);
	run = run_line("pr fence 2 --all --timeout 1s", address.sun_path);
	assert_int_equal(run.status, STATUS_UNKNOWN);
	run_free(&run);
	close(listener);
	unlink(address.sun_path);
	rmdir(dir);
}

/* ---- terminals ---- */

/* Runs pathctl on a terminal with 60 columns and stores the first @lines lines in @output. */
static void run_on_terminal(const char *const *words, int count, int lines, char *output)
{
	const struct winsize window = { .ws_row = 25, .ws_col = 60 };
	int terminal;
	int fd;
	FILE *out;

	assert_int_equal(openpty(&terminal, &fd, NULL, NULL, &window), 0);
	out = fdopen(fd, "w");
	assert_int_equal(pathctl_main(count, words, out, stderr), STATUS_DONE);
	/* The output can arrive in pieces. */
	while (lines > 0) {
		assert_int_equal(read(terminal, output, 1), 1);
		lines -= *output++ == '\n';
	}
	*output = '\0';
	fclose(out);
	close(terminal);
}

static void terminal_width_and_no_color_are_honoured(void **state)
{
	static const char reply[] = "{\"parameters\":{\"maps\":[{\"name\":\"a\",\"state\":\"ok\"},"
				    "{\"name\":\"b\",\"state\":\"failing\"}]}}\0";
	static const char *const no_color[] = { "", "1" };
	char output[4096];

	setenv("TERM", "xterm", 1);
	for (size_t i = 0; i < ARRAY_SIZE(no_color); i++) {
		struct daemon daemon;

		daemon_start(&daemon, reply);
		setenv("NO_COLOR", no_color[i], 1);
		run_on_terminal((const char *const[]){ "pathctl", "map", "list", "--socket",
						       daemon.path },
				5, 3, output);
		daemon_stop(&daemon);
		assert_non_null(strstr(output, "MAP  DEVICE  STATE    SIZE  PATHS"));
		assert_null(strstr(output, "WWID"));
		if (i == 0)
			assert_non_null(strstr(output, "\x1b[31mb "));
		else
			assert_non_null(strstr(output, "\nb "));
	}
	unsetenv("NO_COLOR");
}

/* ---- secrets ---- */

static void write_file(const char *path, const char *text, mode_t mode)
{
	FILE *file = fopen(path, "w");

	fputs(text, file);
	fclose(file);
	chmod(path, mode);
}

static void secrets_are_read_from_files(void **state)
{
	char line[256];
	struct daemon daemon;
	struct run run;
	char one[80];
	char two[80];

	daemon_start(&daemon, "{\"parameters\":{}}\0");
	snprintf(one, sizeof(one), "%s/one", daemon.dir);
	snprintf(two, sizeof(two), "%s/two", daemon.dir);
	write_file(one, "initiator-sec\n", 0600);
	write_file(two, "target-secret", 0640);
	snprintf(line, sizeof(line),
		 "login iqn.a --user u --secret-file %s --target-user t --target-secret-file %s",
		 one, two);
	run = run_line(line, daemon.path);
	unlink(one);
	unlink(two);
	daemon_stop(&daemon);
	assert_int_equal(run.status, STATUS_DONE);
	assert_string_equal(daemon.call,
			    CALL("Login",
				 "\"options\":{\"secret\":\"initiator-sec\",\"user\":\"u\","
				 "\"auth\":\"mutual_chap\",\"target_secret\":\"target-secret\","
				 "\"target_user\":\"t\"},\"target\":\"iqn.a\",\"amend\":true"));
	run_free(&run);
}

int main(void)
{
	const struct CMUnitTest single[] = {
		cmocka_unit_test(no_daemon_is_status_3),
		cmocka_unit_test(unresponsive_daemon_times_out),
		cmocka_unit_test(terminal_width_and_no_color_are_honoured),
		cmocka_unit_test(secrets_are_read_from_files),
	};
	struct CMUnitTest tests[ARRAY_SIZE(call_rows) + ARRAY_SIZE(exit_rows)] = { 0 };
	int failed = cmocka_run_group_tests_name("pathctl", single, NULL, NULL);

	for (size_t i = 0; i < ARRAY_SIZE(call_rows); i++) {
		tests[i].name = call_rows[i].line;
		tests[i].test_func = check_call;
		tests[i].initial_state = (void *)&call_rows[i];
	}
	for (size_t i = 0; i < ARRAY_SIZE(exit_rows); i++) {
		struct CMUnitTest *test = &tests[ARRAY_SIZE(call_rows) + i];

		test->name = exit_rows[i].name;
		test->test_func = check_exit;
		test->initial_state = (void *)&exit_rows[i];
	}
	failed += cmocka_run_group_tests_name("pathctl tables", tests, NULL, NULL);
	return failed;
}
