/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the import of open-iscsi and multipath-tools configuration, using fake root directories. */
#include <errno.h>
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "lib/json.h"
#include "lib/open-iscsi/record.h"
#include "lib/open-iscsi/settings.h"
#include "pathctl/import/decisions.h"
#include "pathctl/import/effective.h"
#include "pathctl/import/import.h"
#include "pathctl/import/plan.h"
#include "pathctl/import/reconvert.h"
#include "pathctl/import/write.h"

#include "config/config.h"

#define TARGET "iqn.2026-01.org.example:vol0"
#define LOGIN "\n[login " TARGET "]\n"
#define WWID "360014051234567890abcdef012345678"

static int make_root(void **state)
{
	char *root = strdup("/tmp/import-test-XXXXXX");

	*state = mkdtemp(root);
	return *state ? 0 : -1;
}

static int remove_root(void **state)
{
	char command[128];

	snprintf(command, sizeof(command), "rm -rf %s", (char *)*state);
	free(*state);
	return system(command);
}

static void put_file(const char *root, const char *name, const char *text)
{
	char path[512];
	FILE *file;

	for (const char *slash = strchr(name, '/'); slash; slash = strchr(slash + 1, '/')) {
		snprintf(path, sizeof(path), "%s/%.*s", root, (int)(slash - name), name);
		mkdir(path, 0755);
	}
	snprintf(path, sizeof(path), "%s/%s", root, name);
	file = fopen(path, "we");
	assert_non_null(file);
	fputs(text, file);
	fclose(file);
}

/* Creates the directory @target too. Both are relative to @root. */
static void put_link(const char *root, const char *name, const char *target)
{
	char command[1024];

	snprintf(command, sizeof(command), "cd %s && mkdir -p %s $(dirname %s) && ln -s $PWD/%s %s",
		 root, target, name, target, name);
	assert_int_equal(system(command), 0);
}

static void put_node(const char *root, const char *address, const char *lines)
{
	char name[256], text[1024];

	snprintf(name, sizeof(name), "etc/iscsi/nodes/" TARGET "/%s,3260,1/default", address);
	snprintf(text, sizeof(text),
		 "node.name = " TARGET "\nnode.startup = automatic\n%snode.conn[0].address = %s\n",
		 lines, address);
	put_file(root, name, text);
}

/* Runs the import, asserts that the daemon accepts the resulting file, and returns its text. */
static char *import_dump(const char *root, const char *dump, struct plan *plan)
{
	struct config *config = NULL;
	struct fault fault = { 0 };
	char *text;

	import_nodes(plan, root);
	import_maps(plan, root, &(struct effective_dump){ (char *)dump, dump != NULL });
	text = plan_text(plan);
	assert_non_null(text);
	if (config_load_text("00-import.conf", text, &config, &fault) < 0)
		fail_msg("%s in:\n%s", fault.text, text);
	config_free(config);
	return text;
}

static char *import(const char *root, struct plan *plan)
{
	return import_dump(root, NULL, plan);
}

static void assert_reported(const struct plan *plan, enum plan_outcome verdict, const char *what,
			    const char *how)
{
	for (size_t i = 0; i < plan->line_count; i++)
		if (plan->lines[i].outcome == verdict && strstr(plan->lines[i].what, what) &&
		    strstr(plan->lines[i].how, how))
			return;
	for (size_t i = 0; i < plan->line_count; i++)
		print_error("%u: %s: %s\n", plan->lines[i].outcome, plan->lines[i].what,
			    plan->lines[i].how);
	fail_msg("missing from the report: outcome %u: %s: %s", verdict, what, how);
}

/* ---- single options ---- */

struct row {
	const char *given;
	enum plan_outcome verdict;
	const char *wanted; /* substring of the file (PLAN_IMPORTED) or of the explanation */
};

static const struct row node_rows[] = {
	{ "node.session.cmds_max = 256", PLAN_IMPORTED, "queue-depth = 241" },
	{ "node.session.cmds_max = 128", PLAN_CHANGED, "up to 241, instead of 113" },
	{ "node.session.queue_depth = 64", PLAN_IMPORTED, "lun-queue-depth = 64" },
	{ "node.session.cmds_max = 4096", PLAN_IMPORTED, "queue-depth = 4081" },
	{ "node.session.cmds_max = 4097", PLAN_NOT_IMPORTED, "supports 1 to 4096" },
	{ "node.session.nr_sessions = 2", PLAN_IMPORTED, "sessions = 2" },
	{ "node.session.iscsi.DefaultTime2Wait = 5", PLAN_IMPORTED, "time2wait = 5s" },
	{ "node.session.iscsi.DefaultTime2Retain = 5", PLAN_IMPORTED, "time2retain = 5s" },
	{ "node.conn[0].iscsi.HeaderDigest = None,CRC32C", PLAN_IMPORTED,
	  "header-digest = prefer-none" },
	{ "node.conn[0].iscsi.DataDigest = CRC32C,None", PLAN_IMPORTED,
	  "data-digest = prefer-crc32c" },
	{ "node.conn[0].timeo.noop_out_timeout = 10", PLAN_IMPORTED, "nop-timeout = 15s" },
	{ "node.conn[0].timeo.noop_out_timeout = 0", PLAN_IMPORTED, "nop-timeout = 45s" },
	{ "node.conn[0].timeo.noop_out_timeout = 11", PLAN_IMPORTED, "path-timeout = 7s" },
	{ "node.conn[0].timeo.noop_out_timeout = 2", PLAN_IMPORTED, "path-timeout = 1s" },
	{ "node.conn[0].timeo.noop_out_interval = 10", PLAN_IMPORTED, "nop-interval = 10s" },
	{ "node.conn[0].timeo.noop_out_interval = 0", PLAN_NOT_IMPORTED, "supports 1 to 600" },
	{ "node.conn[0].timeo.login_timeout = 10", PLAN_IMPORTED, "login-timeout = 10s" },
	{ "node.conn[0].timeo.login_timeout = 601", PLAN_NOT_IMPORTED, "supports 1 to 600" },
	{ "node.session.err_timeo.abort_timeout = 20", PLAN_IMPORTED, "abort-timeout = 20s" },
	{ "node.conn[0].timeo.logout_timeout = 1", PLAN_NOT_IMPORTED, "logout-drain" },
	{ "node.session.iscsi.InitialR2T = Yes", PLAN_IMPORTED, "initial-r2t = yes" },
	{ "node.session.iscsi.ImmediateData = No", PLAN_IMPORTED, "immediate-data = no" },
	{ "node.session.iscsi.MaxOutstandingR2T = 4", PLAN_IMPORTED, "max-outstanding-r2t = 4" },
	{ "node.session.iscsi.MaxBurstLength = 65536", PLAN_IMPORTED, "max-burst = 64KiB" },
	{ "node.session.iscsi.FirstBurstLength = 65536", PLAN_IMPORTED, "first-burst = 64KiB" },
	{ "node.session.timeo.replacement_timeout = 5", PLAN_IMPORTED, "recovery-timeout = 5s" },
	{ "node.session.reopen_max = 3", PLAN_NOT_IMPORTED, "until the login succeeds" },
	{ "node.session.iscsi.ERL = 2", PLAN_NOT_NEEDED, "does not implement" },
	{ "node.session.scan = manual", PLAN_IMPORTED, "scan = manual" },
	{ "node.startup = manual\nnode.conn[0].startup = automatic", PLAN_IMPORTED, LOGIN },
	{ "node.session.auth.username = joe\nnode.session.auth.password = secretsecret",
	  PLAN_IMPORTED, "allow-none = yes" },
	{ "node.session.auth.username = joe\nnode.session.auth.password = secretsecret\n"
	  "node.session.auth.chap_algs = SHA3-256,SHA256",
	  PLAN_NOT_IMPORTED, "algorithms in [chap]" },
	{ "iface.transport_name = iser", PLAN_IMPORTED, "adapter = iser" },
	{ "iface.transport_name = be2iscsi", PLAN_NOT_IMPORTED,
	  "only the transports tcp and iser" },
	{ "iface.initiatorname = iqn.2026-01.org.example:b", PLAN_NOT_IMPORTED, "initiator name" },
};

static const struct row conf_rows[] = {
	{ "defaults {\nreservation_key 0x1:aptpl\n}", PLAN_IMPORTED,
	  "reservation-key = 0x1:aptpl\n" },
	{ "defaults {\nfind_multipaths greedy\n}", PLAN_IMPORTED, "find-multipaths = no\n" },
	{ "defaults {\nfind_multipaths smart\n}", PLAN_IMPORTED, "find-multipaths = yes\n" },
	{ "defaults {\nfind_multipaths strict\n}", PLAN_IMPORTED, "find-multipaths = strict\n" },
	{ "defaults {\nuser_friendly_names no\n}", PLAN_IMPORTED, "name-prefix = \n" },
	{ "defaults {\nuser_friendly_names yes\nalias_prefix san\n}", PLAN_IMPORTED,
	  "name-prefix = san\n" },
	{ "defaults {\npath_selector \"round-robin 0\"\n}", PLAN_IMPORTED,
	  "policy = round-robin\n" },
	{ "defaults {\npath_selector \"service-time 0\"\n}", PLAN_IMPORTED,
	  "policy = least-blocks\n" },
	{ "defaults {\npath_grouping_policy multibus\n}", PLAN_IMPORTED,
	  "policy = least-blocks\n" },
	{ "defaults {\npath_grouping_policy failover\npath_selector \"round-robin 0\"\n}",
	  PLAN_IMPORTED, "policy = failover\n" },
	{ "defaults {\nno_path_retry fail\n}", PLAN_IMPORTED, "no-path-timeout = 15s\n" },
	{ "defaults {\nno_path_retry 0\n}", PLAN_IMPORTED, "no-path-timeout = 15s\n" },
	{ "defaults {\nno_path_retry queue\n}", PLAN_IMPORTED, "no-path = queue\n" },
	{ "defaults {\nfeatures \"2 pg_init_retries 50\"\n}", PLAN_NOT_NEEDED, "retries" },
	{ "defaults {\nno_path_retry 12\n}", PLAN_IMPORTED, "no-path-timeout = 75s\n" },
	{ "defaults {\nno_path_retry 12\npolling_interval 10\n}", PLAN_IMPORTED,
	  "no-path-timeout = 135s\n" },
	{ "defaults {\nfeatures \"1 queue_if_no_path\"\n}", PLAN_IMPORTED, "no-path = queue\n" },
	{ "defaults {\nfeatures \"1 queue_if_no_path\"\nno_path_retry fail\n}", PLAN_IMPORTED,
	  "no-path-timeout = 15s\n" },
	{ "defaults {\nskip_kpartx yes\n}", PLAN_IMPORTED, "partitions = no\n" },
	{ "multipaths {\nmultipath {\nwwid 3600a\nskip_kpartx yes\n}\n}", PLAN_IMPORTED,
	  "[map 3600a]\npartitions = no\n" },
	{ "devices {\ndevice {\nvendor A\nproduct B\nmax_sectors_kb 512\n}\n}", PLAN_IMPORTED,
	  "max-transfer = 512KiB" },
	{ "defaults {\nmax_sectors_kb 8192\n}", PLAN_NOT_IMPORTED, "4MiB" },
	{ "multipaths {\nmultipath {\nwwid 3600a\nuid 54321\n}\n}", PLAN_NOT_IMPORTED,
	  "owner and mode" },
	{ "defaults {\nprio_args exclusive_pref_bit\n}", PLAN_IMPORTED,
	  "quirks = exclusive-preferred\n" },
	{ "defaults {\npath_grouping_policy multibus\n"
	  "path_selector \"historical-service-time 2 900 2\"\n}",
	  PLAN_IMPORTED, "path-selector = historical-service-time 900 2\n" },
	{ "defaults {\nfailback 30\n}", PLAN_IMPORTED,
	  "failback = immediate\nfailback-delay = 30s\n" },
	{ "defaults {\nfailback 30\n}\nmultipaths {\nmultipath {\nwwid 3600a\nfailback immediate\n}\n}",
	  PLAN_IMPORTED, "[map 3600a]\nfailback = immediate\nfailback-delay = 0\n" },
	{ "defaults {\nfailback followover\n}", PLAN_NOT_IMPORTED, "using immediate" },
	{ "defaults {\nchecker_timeout 15\n}", PLAN_IMPORTED, "verify-timeout = 15s\n" },
	{ "defaults {\npath_checker directio\n}", PLAN_IMPORTED, "verify-with = read\n" },
	{ "defaults {\nno_path_retry fail\n}\noverrides {\nno_path_retry queue\n}", PLAN_IMPORTED,
	  "no-path = queue\n" },
	{ "devices {\ndevice {\nvendor \"NETAPP\"\nproduct \"^LUN$\"\nfailback manual\n}\n}",
	  PLAN_IMPORTED, "[device \"*NETAPP*/LUN\"]\nfailback = manual\n" },
	{ "devices {\ndevice {\nvendor \"(A|B)\"\nproduct \"MSA [12]0 .*\"\nfailback manual\n}\n}",
	  PLAN_IMPORTED, "[device \"~(A|B)/~MSA [12]0 .*\"]\nfailback = manual\n" },
	{ "devices {\ndevice {\nvendor A\nfailback manual\n}\n}", PLAN_NOT_IMPORTED,
	  "no vendor or no product" },
	{ "devices {\ndevice {\nvendor A\nproduct \"(B\"\n}\n}", PLAN_NOT_IMPORTED, "is invalid" },
	{ "devices {\ndevice {\nvendor A\nproduct B\nproduct_blacklist C\n}\n}", PLAN_IMPORTED,
	  "exclude = *A*/*C*\n" },
	{ "defaults {\nno_path_retry 2\nfast_io_fail_tmo 15\n}", PLAN_IMPORTED,
	  "no-path-timeout = 35s\n" },
	{ "defaults {\nfast_io_fail_tmo off\n}", PLAN_IMPORTED, "no-path-timeout = 130s\n" },
	{ "overrides {\nprotocol {\ntype scsi:iscsi\nfast_io_fail_tmo 9\n}\nfast_io_fail_tmo 7\n}",
	  PLAN_IMPORTED, "no-path-timeout = 19s\n" },
	{ "defaults {\nfast_io_fail_tmo 0\n}", PLAN_IMPORTED, "fast-io-fail-tmo = off\n" },
	{ "defaults {\nfast_io_fail_tmo 15\n}", PLAN_IMPORTED, "fast-io-fail-tmo = 15s\n" },
	{ "defaults {\nfast_io_fail_tmo off\n}", PLAN_IMPORTED, "fast-io-fail-tmo = off\n" },
	{ "defaults {\ndev_loss_tmo 90\n}", PLAN_IMPORTED, "dev-loss-tmo = 90s\n" },
	{ "devices {\ndevice {\nvendor A\nproduct B\ndev_loss_tmo infinity\n}\n}", PLAN_IMPORTED,
	  "dev-loss-tmo = 2147483647s\n" },
	{ "defaults {\nno_path_retry 20000\n}", PLAN_NOT_IMPORTED, "one day" },
	{ "defaults {\nno_path_retry often\n}", PLAN_NOT_IMPORTED, "not valid" },
	{ "defaults {\nverbosity 3\n}", PLAN_CHANGED, "15 minutes" },
	{ "defaults {\nverbosity 3\n}", PLAN_NOT_IMPORTED, "they are not known" },
	{ "defaults {\npolling_interval 2\n}", PLAN_IMPORTED,
	  "recovery-interval = 2s\nverify-interval = 8s\n" },
	{ "defaults {\nhardware_handler \"1 rdac\"\n}", PLAN_NOT_IMPORTED, "device handler" },
	{ "defaults {\nhardware_handler \"1 alua\"\n}", PLAN_NOT_NEEDED, "device handler" },
	{ "defaults {\nprio rdac\n}", PLAN_NOT_IMPORTED, "ALUA" },
	{ "defaults {\npath_checker rdac\n}", PLAN_NOT_IMPORTED, "TEST UNIT READY" },
	{ "defaults {\npath_grouping_policy group_by_serial\n}", PLAN_NOT_IMPORTED,
	  "one controller" },
	{ "defaults {\npath_grouping_policy group_by_serial\n}", PLAN_IMPORTED,
	  "policy = failover\n" },
	{ "defaults {\nno_such_option 1\n}", PLAN_NOT_IMPORTED, "does not know" },
	{ "default {\nno_path_retry queue\n}", PLAN_NOT_IMPORTED, "does not know this section" },
	{ "no_path_retry queue\n", PLAN_NOT_IMPORTED, "not in a valid section" },
	{ "defaults { no_path_retry queue }", PLAN_NOT_IMPORTED, "end of the line" },
	{ "blacklist {\nproperty ID_X\n}", PLAN_NOT_IMPORTED, "udev properties" },
	{ "blacklist {\ndevnode ^sda$\n}", PLAN_NOT_IMPORTED, "later LUNs" },
	{ "blacklist {\ndevnode \"^(ram|loop)\"\n}", PLAN_NOT_NEEDED, "matches no SCSI disk" },
	{ "multipaths {\nmultipath {\nwwid " WWID "\nalias data\n}\n}", PLAN_IMPORTED,
	  "[map " WWID "]\nname = data\n" },
	{ "multipaths {\nmultipath {\nwwid " WWID "\nalias \"my data\"\n}\n}", PLAN_NOT_IMPORTED,
	  "letters, digits" },
	{ "multipaths {\nmultipath {\nwwid 3600a\nalias a\n}\nmultipath {\nwwid 3600b\nalias "
	  "a\n}\n}",
	  PLAN_NOT_IMPORTED, "another map" },
	{ "multipaths {\nmultipath {\nwwid 3600a\nalias a\n}\nmultipath {\nwwid 3600a\nfailback "
	  "manual\n}\n}",
	  PLAN_IMPORTED, "[map 3600a]\nname = a\nfailback = manual\n" },
	{ "blacklist {\ndevice {\nvendor HP\nproduct \"G3 FC/iSCSI\"\n}\n}", PLAN_IMPORTED,
	  "exclude = *HP*/~G3 FC/iSCSI\n" },
	{ "devices {\ndevice {\nvendor A\nproduct \"L\xdcN\"\nfailback manual\n}\n}",
	  PLAN_NOT_IMPORTED, "invalid" },
	{ "blacklist {\nwwid 3600A\n}", PLAN_IMPORTED, "exclude = wwid:~3600A\n" },
	{ "devices {\ndevice {\nvendor A\nproduct \"B 9|C\"\nfailback manual\n}\n"
	  "device {\nvendor A\nproduct B\nno_path_retry queue\n}\n}",
	  PLAN_CHANGED, "only one of the two devices" },
	{ "blacklist {\nwwid \"3600 a]\"\n}", PLAN_IMPORTED, "exclude = wwid:~3600 a]\n" },
	{ "blacklist {\nwwid \"3600 ;a\"\n}", PLAN_NOT_IMPORTED, "do not fit" },
	{ "blacklist {\nwwid " WWID "\n}", PLAN_IMPORTED, "[map " WWID "]\nuse = no\n" },
	{ "blacklist {\nwwid " WWID "\n}\nblacklist_exceptions {\nwwid " WWID "\n}",
	  PLAN_NOT_NEEDED, "overridden by blacklist_exceptions" },
	{ "blacklist {\nwwid \".*\"\n}", PLAN_IMPORTED, "exclude = wwid:*\n" },
	{ "blacklist {\ndevnode \"^sd\"\n}", PLAN_IMPORTED, "transports = none\n" },
	{ "blacklist {\nprotocol \"scsi:iscsi\"\n}", PLAN_IMPORTED, "exclude = iscsi:*/*\n" },
	{ "blacklist {\nprotocol \"scsi:fcp\"\n}", PLAN_IMPORTED, "exclude = fc:*/*\n" },
	{ "blacklist {\nprotocol \".*\"\n}", PLAN_IMPORTED, "exclude = iscsi:*/*\n" },
	{ "blacklist {\nprotocol \".*\"\n}\nblacklist_exceptions {\nprotocol \"scsi:(fcp|iscsi)\"\n}",
	  PLAN_IMPORTED, "[claim]\nexclude = sas:*/*\n" },
	{ "blacklist {\nprotocol \"scsi:unspec\"\n}", PLAN_NOT_IMPORTED, "exclude = TRANSPORT" },
	{ "blacklist {\nprotocol nvme\n}", PLAN_NOT_NEEDED, "matches no protocol" },
	{ "blacklist {\ndevice {\nvendor HP\nproduct \"A.C\" # tail\n}\n}", PLAN_IMPORTED,
	  "exclude = *HP*/*A?C*\n" },
	{ "blacklist {\nwwid " WWID "\n}\nblacklist_exceptions {\nwwid ^36001405\n}",
	  PLAN_NOT_NEEDED, "overridden by blacklist_exceptions" },
	{ "blacklist {\ndevice {\nvendor \"!LIO\"\n}\n}", PLAN_IMPORTED, "exclude = !~LIO/*\n" },
	{ "blacklist {\ndevnode \"^sd[a-z\"\n}", PLAN_NOT_IMPORTED,
	  "invalid regular expression (Unmatched [" },
	{ "blacklist {\nwwid \"(36\"\n}", PLAN_NOT_IMPORTED, "invalid regular expression (" },
	{ "blacklist {\ndevice {\nvendor HP\nproduct \"!(A\"\n}\n}", PLAN_NOT_IMPORTED,
	  "invalid regular expression (" },
	{ "blacklist_exceptions {\nwwid \"*36\"\n}", PLAN_NOT_IMPORTED,
	  "invalid regular expression (" },
	{ "blacklist_exceptions {\ndevice {\nvendor \"(A\"\n}\n}", PLAN_NOT_IMPORTED,
	  "invalid regular expression (" },
	{ "blacklist {\ndevnode \"*\"\n}", PLAN_IMPORTED, "transports = none\n" },
	{ "blacklist {\nno_path_retry 5\n}", PLAN_NOT_IMPORTED, "does not know this keyword" },
	{ "defaults{\nno_path_retry 12#a minute\n}", PLAN_IMPORTED, "no-path-timeout = 75s\n" },
	{ "defaults\n{\nuser_friendly_names 1\n}", PLAN_IMPORTED, "name-prefix = mpath\n" },
	{ "multipaths\n{\nmultipath\n{\nwwid 3600a\nalias a\n}\nmultipath{\nwwid 3600b\nalias b\n}\n}",
	  PLAN_IMPORTED, "[map 3600a]\nname = a\n\n[map 3600b]\nname = b\n" },
	{ "multipaths {\nmultipath {\nwwid 3600a\nalias a\nfailback manual\n}\n"
	  "multipath {\nwwid 3600a\nalias b\n}\n}",
	  PLAN_IMPORTED, "[map 3600a]\nname = b\nfailback = manual\n" },
	{ "devices {\ndevice {\nvendor A\nproduct B\nno_path_retry fail\n}\n"
	  "device {\nvendor A\nproduct B\nno_path_retry queue\n}\n}",
	  PLAN_IMPORTED, "no-path = queue\n" },
};

static void check_row(const char *root, const struct row *row)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = import(root, &plan);

	if (row->verdict != PLAN_IMPORTED)
		assert_reported(&plan, row->verdict, "", row->wanted);
	else if (!strstr(text, row->wanted))
		fail_msg("%s: missing '%s' in:\n%s", row->given, row->wanted, text);
}

static void node_options_are_converted(void **state)
{
	for (size_t i = 0; i < ARRAY_SIZE(node_rows); i++) {
		char line[256];

		snprintf(line, sizeof(line), "%s\n", node_rows[i].given);
		put_node(*state, "192.0.2.10", line);
		check_row(*state, &node_rows[i]);
	}
}

static void fast_io_fail_tmo_of_queueing_maps_is_only_reported_as_imported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, "etc/multipath.conf",
		 "defaults {\nfast_io_fail_tmo 7\nno_path_retry queue\n}");
	free(import(*state, &plan));
	assert_reported(&plan, PLAN_IMPORTED, "fast_io_fail_tmo 7", "fast-io-fail-tmo = 7s");
	for (size_t i = 0; i < plan.line_count; i++)
		assert_int_not_equal(plan.lines[i].outcome, PLAN_NOT_NEEDED);
}

static void multipath_conf_options_are_converted(void **state)
{
	for (size_t i = 0; i < ARRAY_SIZE(conf_rows); i++) {
		put_file(*state, "etc/multipath.conf", conf_rows[i].given);
		check_row(*state, &conf_rows[i]);
	}
}

/* ---- complete configurations ---- */

static void default_of_multipathd_limits_the_queueing_unless_pathd_has_a_setting(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 }, with_own = { 0 };

	put_file(*state, "etc/multipath.conf", "defaults {\nverbosity 3\n}");
	free(import(*state, &plan));
	assert_true(plan_has(&plan, "map", "no-path", "timeout"));
	put_file(*state, "etc/pathd/pathd.conf", "[map]\nno-path = queue\n");
	free(import(*state, &with_own));
	assert_null(plan_get(&with_own, "map", "no-path"));
}

static void keys_of_single_maps_are_converted(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, "etc/multipath.conf",
		 "defaults {\nreservation_key file\n}\n"
		 "multipaths {\nmultipath {\nwwid 3600b\nreservation_key 0x7\n}\n}");
	put_file(*state, "etc/multipath/prkeys",
		 "# prkey wwid\n0X0000000000000abc 3600a\n0x0000000000000001 3600b\n"
		 "#x0000000000000002 3600c\n");
	free(import(*state, &plan));
	assert_string_equal(plan_get(&plan, "map 3600a", "reservation-key"), "0xabc:aptpl");
	assert_string_equal(plan_get(&plan, "map 3600b", "reservation-key"), "0x7");
	assert_null(plan_get(&plan, "map 3600c", "reservation-key"));
	assert_null(plan_get(&plan, "map", "reservation-key"));
}

static void portals_of_one_target_become_one_login(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = NULL;

	put_file(*state, "etc/iscsi/initiatorname.iscsi",
		 "## InitiatorName=iqn.old\nInitiatorName=iqn.2026-01.org.example:host1\n");
	put_file(*state, "etc/iscsi/send_targets/192.0.2.10,3260/st_config",
		 "discovery.sendtargets.address = 192.0.2.10\n");
	put_node(*state, "192.0.2.10", "");
	put_node(*state, "2001:db8::5", "node.session.scan = auto\n");
	text = import(*state, &plan);
	assert_non_null(strstr(text, "\n[initiator]\nname = iqn.2026-01.org.example:host1\n"));
	assert_non_null(strstr(text, "\n[portal 192.0.2.10:3260]\n"));
	assert_non_null(
		strstr(text, LOGIN "portal = 192.0.2.10:3260\nportal = [2001:db8::5]:3260\n"));
}

/*
 * Creates a node record for the portal 192.0.2.<host> and the iface san<iface_number>. If @sid is
 * not 0, also creates a kernel session with that ID.
 */
static void put_bound(const char *root, int host, int iface_number, int sid)
{
	char name[256], text[512];

	snprintf(name, sizeof(name), "etc/iscsi/nodes/" TARGET "/192.0.2.%d,3260,1/san%d", host,
		 iface_number);
	snprintf(text, sizeof(text),
		 "node.name = " TARGET "\nnode.startup = automatic\niface.iscsi_ifacename = san%d\n"
		 "iface.net_ifacename = ens%d\nnode.conn[0].address = 192.0.2.%d\n",
		 iface_number, iface_number, host);
	put_file(root, name, text);
	if (sid == 0)
		return;
	snprintf(name, sizeof(name), "sys/class/iscsi_session/session%d/targetname", sid);
	put_file(root, name, TARGET "\n");
	snprintf(name, sizeof(name), "sys/class/iscsi_session/session%d/ifacename", sid);
	snprintf(text, sizeof(text), "san%d\n", iface_number);
	put_file(root, name, text);
	snprintf(name, sizeof(name), "sys/class/iscsi_connection/connection%d:0/persistent_port",
		 sid);
	put_file(root, name, "3260\n");
	snprintf(name, sizeof(name), "sys/class/iscsi_connection/connection%d:0/persistent_address",
		 sid);
	snprintf(text, sizeof(text), "192.0.2.%d\n", host);
	put_file(root, name, text);
}

static void two_interfaces_to_one_portal_are_imported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = NULL;

	put_bound(*state, 10, 1, 0);
	put_bound(*state, 10, 2, 0);
	text = import(*state, &plan);
	assert_non_null(strstr(text, LOGIN "portal = 192.0.2.10:3260\nfrom = ens1\nfrom = ens2\n"));
	assert_reported(&plan, PLAN_IMPORTED, "via san2", "from = ens2");
}

static bool import_binds_interfaces(const char *root)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = import(root, &plan);

	return strstr(text, "\nfrom = ") != NULL;
}

static void interfaces_are_bound_only_if_each_reaches_every_portal(void **state)
{
	put_bound(*state, 10, 1, 1);
	assert_false(import_binds_interfaces(*state));
	put_bound(*state, 11, 2, 2);
	assert_false(import_binds_interfaces(*state));
	put_bound(*state, 10, 2, 0); /* discovery creates these on two subnets */
	put_bound(*state, 11, 1, 0);
	assert_false(import_binds_interfaces(*state));
	put_bound(*state, 10, 2, 3);
	put_bound(*state, 11, 1, 4);
	assert_true(import_binds_interfaces(*state));
}

static void inexpressible_interface_bindings_are_reported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_bound(*state, 10, 1, 0);
	put_bound(*state, 10, 2, 0);
	put_bound(*state, 11, 1, 0);
	free(import(*state, &plan));
	assert_reported(&plan, PLAN_IMPORTED, "192.0.2.10:3260 via san1", "routing table");
	assert_reported(&plan, PLAN_NOT_IMPORTED, "via san2", "--from");
}

static void secrets_are_written_to_separate_files(void **state)
{
	const char *secret_prefix = PLAN_SECRETS "/" TARGET;
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = NULL;
	char path[512];
	struct stat status;

	put_node(*state, "192.0.2.10",
		 "node.session.auth.username = joe\nnode.session.auth.password = 0xsecretsecret\n"
		 "node.session.auth.username_in = array\nnode.session.auth.password_in = short\n");
	text = import(*state, &plan);
	assert_non_null(
		strstr(text, "\nuser = joe\nsecret-file = " PLAN_SECRETS "/" TARGET ".secret\n"));
	assert_non_null(strstr(text, "\nallow-short-secret = yes\n"));
	assert_null(strstr(text, "secretsecret"));
	assert_null(strstr(text, "= short"));
	for (size_t i = 0; i < plan.line_count; i++)
		assert_null(strstr(plan.lines[i].how, "secretsecret"));
	assert_int_equal(plan.secret_count, 2);
	/* the literal text, hex-encoded */
	assert_string_equal(plan.secrets[0].text, "0x3078736563726574736563726574");
	put_file(*state, "etc/pathd/pathd.conf", "");
	for (int i = 0; i < 2; i++) /* writing is idempotent */
		assert_int_equal(import_write(&plan, *state, NULL), 0);
	snprintf(path, sizeof(path), "%s%s.target-secret", (char *)*state, secret_prefix);
	assert_int_equal(stat(path, &status), 0);
	assert_int_equal(status.st_mode & 0777, 0600);
	assert_int_equal(status.st_size, strlen("short"));
}

static void differing_portal_credentials_are_reported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = NULL;

	put_node(*state, "192.0.2.10",
		 "node.session.auth.username = joe\nnode.session.auth.password = secretsecret\n");
	put_node(*state, "192.0.2.11",
		 "node.session.auth.username = joe\nnode.session.auth.password = othersecret1\n");
	text = import(*state, &plan);
	assert_reported(&plan, PLAN_NOT_IMPORTED, TARGET ": CHAP", "differs");
	assert_true(plan.lacks_login);
}

static void manual_node_is_imported_only_if_logged_in(void **state)
{
	const char *manual = "node.startup = manual\n";
	cleanup(plan_free) struct plan before = { 0 };
	cleanup(plan_free) struct plan after = { 0 };
	cleanup(freep) char *text = NULL;

	put_node(*state, "192.0.2.10", manual);
	free(import(*state, &before));
	assert_reported(&before, PLAN_NOT_NEEDED, TARGET, "no session and no automatic startup");
	put_file(*state, "sys/class/iscsi_session/session3/targetname", TARGET "\n");
	put_file(*state, "sys/class/iscsi_connection/connection3:0/persistent_address",
		 "192.0.2.10\n");
	put_file(*state, "sys/class/iscsi_connection/connection3:0/persistent_port", "3260\n");
	text = import(*state, &after);
	assert_non_null(strstr(text, LOGIN));
	assert_string_equal(after.logins, TARGET " 192.0.2.10:3260 manual\n");
	plan_free(&after);
	after.skips_manual = true;
	free(import(*state, &after));
	assert_int_equal(plan_count_sections(&after, "login "), 0);
}

static void mount_that_requires_a_masked_unit_is_reported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, "etc/fstab",
		 "# /dev/sda /a ext4 x-systemd.requires=iscsid.service 0 0\n"
		 "/dev/sdb /b ext4 _netdev,x-systemd.requires=iscsid.service 0 0\n"
		 "/dev/sdc /c ext4 _netdev,x-systemd.after=iscsid.service 0 0\n");
	free(import(*state, &plan));
	assert_reported(&plan, PLAN_NOT_IMPORTED, "/etc/fstab:2", "pathd.service");
	assert_false(plan_mentions(&plan, "/etc/fstab:1"));
	assert_false(plan_mentions(&plan, "/etc/fstab:3"));
}

static void assert_has(const char *root, const char *part, bool wanted)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = import(root, &plan);

	if ((strstr(text, part) != NULL) != wanted)
		fail_msg("%s '%s' in:\n%s", wanted ? "missing" : "unexpected", part, text);
}

static void put_session(const char *root, const char *iface, const char *secret)
{
	put_file(root, "sys/class/iscsi_connection/connection3:0/persistent_address",
		 "192.0.2.10\n");
	put_file(root, "sys/class/iscsi_connection/connection3:0/persistent_port", "3260\n");
	put_file(root, "sys/class/iscsi_session/session3/targetname", TARGET "\n");
	put_file(root, "sys/class/iscsi_session/session3/tpgt", "2\n");
	put_file(root, "sys/class/iscsi_session/session3/ifacename", iface);
	put_file(root, "sys/class/iscsi_session/session3/username", "joe\n");
	put_file(root, "sys/class/iscsi_session/session3/password", secret);
	put_file(root, "sys/class/iscsi_session/session3/password_in", "(null)\n");
}

/* Asserts that the login is imported completely, with @secret as its only secret. */
static void assert_login_imported(const char *root, const char *secret)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = import(root, &plan);

	assert_non_null(strstr(text, LOGIN "portal = 192.0.2.10:3260\nuser = joe\n"));
	assert_int_equal(plan.secret_count, 1);
	assert_string_equal(plan.secrets[0].text, secret);
	for (size_t i = 0; i < plan.line_count; i++)
		assert_int_not_equal(plan.lines[i].outcome, PLAN_NOT_IMPORTED);
}

static void chap_option_of_an_earlier_import_is_kept(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, "etc/pathd/conf.d/00-import.conf", "\n[chap]\nallow-none = yes\n");
	import_keep_chap_options(&plan, *state);
	assert_string_equal(plan_get(&plan, "chap", "allow-none"), "yes");
}

static void running_session_supplies_missing_login_and_secret(void **state)
{
	const char *mark = "sys/class/iscsi_host/host3/initiatorname";

	put_link(*state, "sys/class/iscsi_session/session3", "sys/devices/host3/session3");
	put_session(*state, "default\n", "a #secret= b\n");
	put_file(*state, mark, "pathd:400001370000:0:0001\n");
	assert_has(*state, LOGIN, false);
	put_file(*state, mark, "(null)\n");
	assert_login_imported(*state, "a #secret= b");
	put_node(*state, "192.0.2.10", "");
	assert_login_imported(*state, "a #secret= b");
}

static void assert_startup(const char *root, const char *line)
{
	cleanup(plan_free) struct plan plan = { 0 };

	free(import(root, &plan));
	assert_string_equal(plan.logins, line);
}

static void session_from_an_initramfs_becomes_persistent(void **state)
{
	put_session(*state, "default\n", "secretsecret\n");
	assert_startup(*state, TARGET " 192.0.2.10:3260 automatic\n");
	put_node(*state, "192.0.2.10", "node.startup = manual\n");
	assert_startup(*state, TARGET " 192.0.2.10:3260 manual\n");
	put_file(*state, "sys/firmware/ibft/target0/target-name", TARGET "\n");
	assert_startup(*state, TARGET " 192.0.2.10:3260 automatic\n");
}

static void put_node_variant(const char *root, int tag, const char *iface, const char *startup,
			     const char *secret)
{
	char name[256], text[512];

	snprintf(name, sizeof(name), "etc/iscsi/nodes/" TARGET "/192.0.2.10,3260,%d/%s", tag,
		 iface);
	snprintf(text, sizeof(text),
		 "node.name = " TARGET
		 "\nnode.tpgt = %d\nnode.startup = %s\niface.iscsi_ifacename = %s\n"
		 "node.session.auth.username = joe\nnode.session.auth.password = %s\n"
		 "node.conn[0].address = 192.0.2.10\n",
		 tag, startup, iface, secret);
	put_file(root, name, text);
}

static void record_of_running_session_takes_precedence(void **state)
{
	put_session(*state, "san1\n", "(null)\n");
	put_node_variant(*state, 1, "san1", "manual", "of-another-tag");
	put_node_variant(*state, 2, "default", "manual", "of-another-way");
	put_node_variant(*state, 2, "san1", "manual", "the-right-one");
	assert_login_imported(*state, "the-right-one");
	put_node_variant(*state, 1, "san1", "automatic", "");
	assert_login_imported(*state, "the-right-one");
}

static void initiator_name_is_parsed_like_open_iscsi(void **state)
{
	put_file(*state, "etc/iscsi/initiatorname.iscsi",
		 " InitiatorName = iqn.2026-01.org.example:a\r\nInitiatorName=iqn.2026-01.org.example:b\n"
		 "InitiatorAlias=my host\n");
	assert_has(*state, "name = iqn.2026-01.org.example:a\nalias = my host\n", true);
	put_node(*state, "192.0.2.10", "iface.initiatorname = iqn.2026-01.org.example:a\n");
	assert_has(*state, LOGIN, true);
}

static void a_link_local_portal_keeps_its_interface(void **state)
{
	put_file(*state, "sys/class/net/bond0/address", "52:54:00:00:00:0a\n");
	put_file(*state, "sys/class/net/ens1.7/address", "52:54:00:00:00:0a\n");
	put_file(*state, "sys/class/net/ens1/device", "");
	put_file(*state, "sys/class/net/ens1/address", "52:54:00:00:00:0a\n");
	put_node(*state, "fe80::1", "iface.hwaddress = 52:54:00:00:00:0A\n");
	assert_has(*state, "portal = [fe80::1]:3260\nfrom = ens1\n", true);
}

static void records_are_found_in_var_lib_iscsi(void **state)
{
	put_file(*state, "etc/iscsi/ifaces/iface.example", "# an example\n");
	put_file(*state, "etc/iscsi/nodes/.empty", "");
	put_file(*state, "var/lib/iscsi/nodes/" TARGET "/192.0.2.10,3260",
		 "node.name = " TARGET
		 "\nnode.startup = onboot\nnode.conn[0].address = 192.0.2.10\n");
	assert_has(*state, LOGIN, true);
}

static void open_iscsi_in_initramfs_is_reported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, "etc/iscsi/iscsi.initramfs", "ISCSI_AUTO=true\n");
	free(import(*state, &plan));
	assert_reported(&plan, PLAN_NOT_IMPORTED, "iscsi.initramfs", "keep open-iscsi");
}

static void put_map(const char *root, const char *name)
{
	put_file(root, "sys/block/dm-0/dm/uuid", "mpath-" WWID "\n");
	put_file(root, "sys/block/dm-0/dm/name", name);
}

static void binding_is_imported_only_if_map_uses_it(void **state)
{
	put_file(*state, "etc/multipath/bindings", "mpatha " WWID "\n");
	put_file(*state, "etc/multipath/wwids", "/" WWID "/\n");
	assert_has(*state, "name-prefix = \n", true);
	assert_has(*state, "mpatha", false);
	put_file(*state, "etc/multipath.conf", "defaults {\nconfig_dir /etc/mine\n}");
	put_file(*state, "etc/mine/a.conf",
		 "devices {\ndevice {\nvendor A\nuser_friendly_names yes\n}\n}");
	assert_has(*state, "name = mpatha\n", true);
	put_map(*state, "mpatha\n");
	assert_has(*state, "name = mpatha\n", true);
	put_map(*state, WWID "\n");
	assert_has(*state, "mpatha", false);
}

static void import_does_not_rename_an_existing_map(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, "etc/multipath.conf",
		 "multipaths {\nmultipath {\nwwid " WWID "\nalias new\n}\n}\n");
	put_map(*state, "new\n");
	assert_has(*state, "name = new\n", true);
	put_map(*state, "old\n");
	free(import(*state, &plan));
	assert_null(plan_get(&plan, "map " WWID, "name"));
	assert_reported(&plan, PLAN_NOT_IMPORTED, "alias", "--edited");
}

static void flush_on_last_del_is_not_imported_for_iscsid(void **state)
{
	cleanup(plan_free) struct plan plan = { .keeps_iscsid = true };

	put_file(*state, "etc/multipath.conf", "defaults {\nflush_on_last_del yes\n}\n");
	free(import(*state, &plan));
	assert_reported(&plan, PLAN_NOT_IMPORTED, "flush_on_last_del", "iscsid");
}

static void initiator_name_keeps_the_spelling_that_is_in_use(void **state)
{
	static const char *const earlier[] = { "",
					       "[initiator]\nname = iqn.2026-01.org.example:DB\n" };

	put_file(*state, "etc/iscsi/initiatorname.iscsi",
		 "InitiatorName=iqn.2026-01.org.example:DB\n");
	for (size_t i = 0; i < ARRAY_SIZE(earlier); i++) {
		cleanup(plan_free) struct plan plan = { 0 };
		cleanup(freep) char *text = NULL;

		put_file(*state, "etc/pathd/conf.d/00-import.conf", earlier[i]);
		text = import(*state, &plan);
		assert_int_equal(strstr(text, "spelling = iqn.2026-01.org.example:DB\n") != NULL,
				 i == 0);
	}
}

static void wwid_in_capitals_stays_without_effect(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = NULL;

	put_file(*state, "etc/multipath.conf",
		 "multipaths {\nmultipath {\nwwid 3600A\nalias data\n}\n}\n"
		 "blacklist {\nwwid 360014051234567890ABCDEF012345678\n}\n");
	text = import(*state, &plan);
	assert_null(strstr(text, "3600"));
	assert_reported(&plan, PLAN_NOT_IMPORTED, "alias data", "capital letters");
	assert_reported(&plan, PLAN_NOT_IMPORTED, "ABCDEF", "capital letters");
}

static void file_beyond_the_limit_of_sections_is_not_written(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	struct fault fault = { 0 };

	for (unsigned int i = 0; i <= 4096; i++) {
		cleanup(freep) char *section = plan_format("map 3600%u", i);

		assert_int_equal(plan_set(&plan, section, "use", "no", NULL), 0);
	}
	assert_int_equal(import_write(&plan, *state, &fault), -E2BIG);
	assert_non_null(strstr(fault.text, "4097 sections"));
}

static void aliases_and_bindings_become_map_names(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = NULL;

	put_file(*state, "etc/multipath/bindings",
		 "# Multipath bindings\nmpatha " WWID "\nmpathb 3600a\n");
	put_file(*state, "etc/multipath.conf", "defaults {\n\tuser_friendly_names yes\n}\n");
	put_file(*state, "etc/multipath/conf.d/a.conf",
		 "multipaths {\n multipath {\n  wwid " WWID "\n  alias \"data\"\n }\n}\n");
	text = import(*state, &plan);
	assert_non_null(strstr(text, "[map " WWID "]\nname = data\n"));
	assert_non_null(strstr(text, "[map 3600a]\nname = mpathb\n"));
	assert_reported(&plan, PLAN_NOT_NEEDED, "mpatha", "alias");
}

static void put_disk(void **state)
{
	const char *disk = "sys/devices/platform/host3/session1/target3:0:0/3:0:0:0/block/sdb";
	char path[512], link[512];

	snprintf(path, sizeof(path), "%s/device/wwid", disk);
	put_file(*state, path, "naa.60014051234567890abcdef012345678\n");
	put_file(*state, "sys/block/sda/device/wwid", "naa.5000\n");
	snprintf(link, sizeof(link), "%s/sys/block/sdb", (char *)*state);
	snprintf(path, sizeof(path), "%s/%s", (char *)*state, disk);
	assert_int_equal(symlink(path, link), 0);
	put_file(*state, "sys/block/sdb/device/vendor", "LIO-ORG \n");
}

static void the_old_binding_of_a_plain_disk_declares_no_map(void **state)
{
	cleanup(plan_free) struct plan removed = { 0 }, listed = { 0 };
	cleanup(freep) char *without_map = NULL, *with_map = NULL;

	put_disk(state);
	put_file(*state, "etc/multipath.conf", "defaults {\n\tuser_friendly_names yes\n}\n");
	put_file(*state, "etc/multipath/bindings", "mpatha " WWID "\n");
	put_file(*state, "etc/multipath/wwids", "#" WWID "/\n");
	without_map = import(*state, &removed);
	assert_null(strstr(without_map, "[map "));
	assert_reported(&removed, PLAN_NOT_NEEDED, "mpatha", "no map");

	put_file(*state, "etc/multipath/wwids", "/" WWID "/\n");
	with_map = import(*state, &listed);
	assert_non_null(strstr(with_map, "[map " WWID "]\nname = mpatha\n"));
}

static struct config *import_config(const char *root, const char *dump, struct plan *plan)
{
	cleanup(freep) char *text = import_dump(root, dump, plan);
	const struct config_file files[] = {
		{ .name = "conf.d/00-built-in.conf",
		  .text = plan->products,
		  .length = strlen(plan->products ?: "") },
		{ .name = "conf.d/00-import.conf", .text = text, .length = strlen(text) },
	};
	struct config *config = NULL;

	assert_int_equal(config_load_files(files, 2, &config, NULL), 0);
	assert_int_equal(config_check(config, NULL), 0);
	return config;
}

/* Returns whether pathd excludes the LUN of put_disk(). */
static bool is_excluded(const char *root)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(config_freep) struct config *config = import_config(root, NULL, &plan);

	return plan_has(&plan, "map " WWID, "use", "no") ||
	       config_claims(config, "LIO-ORG", "disk", "iscsi", WWID) == CONFIG_CLAIM_NO;
}

static void blacklist_exceptions_keep_maps_enabled(void **state)
{
	static const struct {
		const char *listed, *excepted;
		bool excluded;
	} rows[] = {
		{ "devnode ^sd", "devnode ^sdb$", false },
		{ "devnode ^sd", "wwid " WWID, true },
		{ "wwid .*", "wwid " WWID, false },
		{ "wwid .*", "wwid 3600a", true },
		{ "device {\nvendor .*\nproduct .*\n}", "device {\nvendor ^LIO-ORG$\n}", false },
		{ "device {\nvendor .*\nproduct .*\n}", "device {\nvendor NETAPP\n}", true },
	};
	char text[256];

	put_disk(state);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		snprintf(text, sizeof(text), "blacklist {\n%s\n}\nblacklist_exceptions {\n%s\n}\n",
			 rows[i].listed, rows[i].excepted);
		put_file(*state, "etc/multipath.conf", text);
		assert_int_equal(is_excluded(*state), rows[i].excluded);
	}
	put_map(*state, "data\n");
	put_file(*state, "etc/multipath.conf", "blacklist {\ndevnode ^sdb\n}");
	assert_has(*state, "use = no", false);
}

static void blacklist_rule_does_not_remove_an_existing_map(void **state)
{
	static const char *const entries[] = { "devnode ^sd", "wwid .*", "protocol scsi:iscsi",
					       "device {\nvendor LIO\n}" };

	put_disk(state);
	put_file(*state, "sys/block/sdb/holders/dm-0/dm/uuid", "mpath-" WWID "\n");
	for (size_t i = 0; i < ARRAY_SIZE(entries); i++) {
		cleanup(freep) char *text = plan_format("blacklist {\n%s\n}\n", entries[i]);

		put_file(*state, "etc/multipath.conf", text);
		assert_false(is_excluded(*state));
	}
}

/* ---- effective settings ---- */

/* The output of `multipathd show config`, with additional lines in the two sections. */
#define DUMP(defaults, devices)                                                                  \
	"defaults {\nfast_io_fail_tmo 5\nfind_multipaths on\nqueue_without_daemon no\n" defaults \
	"}\nblacklist {\n\tdevice {\nvendor UNCLOSED\n}\ndevices {\n" DEVICE(                    \
		"NETAPP", "LUN", "no_path_retry queue\nfailback manual\n")                       \
		DEVICE("(LIO-ORG|SUSE)", ".*", "no_path_retry 12\nprio rdac\n") devices "}\n"
#define DEVICE(vendor, product, lines) \
	"\tdevice {\nvendor \"" vendor "\"\nproduct \"" product "\"\n" lines "}\n"

static void assert_no_path(const struct config *config, const char *vendor, const char *product,
			   uint32_t timeout_ms)
{
	struct dsm_product ids = { 0 };
	const struct config_map *map;
	struct config_map buffer;

	snprintf(ids.vendor, sizeof(ids.vendor), "%s", vendor);
	snprintf(ids.product, sizeof(ids.product), "%s", product);
	map = config_map_for(config, &ids, &buffer);
	assert_int_equal(map->no_path, timeout_ms ? PLANE_NO_PATH_TIMEOUT : PLANE_NO_PATH_QUEUE);
	if (timeout_ms)
		assert_int_equal(map->no_path_timeout_ms, timeout_ms);
}

static void built_in_devices_override_defaults_and_are_saved(void **state)
{
	const char *dumps[] = { DUMP("no_path_retry fail\n", ""), NULL };

	put_file(*state, "etc/multipath.conf",
		 "defaults {\nno_path_retry 0\n}\ndevices {\n" DEVICE("NETAPP", "LUN",
								      "failback manual\n") "}");
	for (size_t i = 0; i < ARRAY_SIZE(dumps); i++) {
		cleanup(plan_free) struct plan plan = { 0 };
		cleanup(config_freep) struct config *config = import_config(*state, dumps[i],
									    &plan);

		assert_no_path(config, "NETAPP", "LUN C-Mode", 0);
		assert_no_path(config, "SUSE", "disk", 75000);
		assert_no_path(config, "IET", "disk", 15000);
		assert_int_equal(config->claim.find_multipaths, CONFIG_FIND_YES);
		assert_reported(&plan, PLAN_IMPORTED, "multipath.conf:2", "no-path-timeout = 15s");
		assert_reported(&plan, PLAN_CHANGED, "queue_without_daemon", "");
		assert_int_equal(import_write(&plan, *state, NULL), 0);
	}
}

static void running_multipathd_takes_precedence_over_its_files(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(config_freep) struct config *config = NULL;

	put_file(*state, "etc/multipath.conf",
		 "defaults {\nno_path_retry queue\nfind_multipaths strict\n}");
	config = import_config(*state, DUMP("no_path_retry 1\n", ""), &plan);
	assert_no_path(config, "IET", "disk", 20000);
	assert_int_equal(config->claim.find_multipaths, CONFIG_FIND_YES);
	assert_reported(&plan, PLAN_NOT_IMPORTED, "no_path_retry queue", "the value 1");
}

static void matching_device_blocks_are_combined(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(config_freep) struct config *config =
		import_config(*state,
			      DUMP("", DEVICE("^NETAPP", "LUN C.*", "no_path_retry 2\n")
					       DEVICE(".*", ".*", "fast_io_fail_tmo 20\n")),
			      &plan);

	assert_no_path(config, "NETAPP", "LUN C-Mode", 40000);
	assert_int_equal(config_map_for(config,
					&(struct dsm_product){ .vendor = "NETAPP",
							       .product = "LUN C-Mode" },
					&(struct config_map){ 0 })
				 ->failback,
			 POLICY_FAILBACK_MANUAL);
	assert_no_path(config, "NETAPP", "LUN", 0);
	assert_no_path(config, "SUSE", "disk", 90000);
	assert_no_path(config, "IET", "disk", 30000);
}

static void existing_product_gets_all_blocks_that_overlap(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(config_freep) struct config *config = NULL;

	put_disk(state);
	put_file(*state, "sys/block/sdb/device/model", "disk   \n");
	config = import_config(*state, DUMP("", DEVICE("IET|LIO", "disk", "fast_io_fail_tmo 20\n")),
			       &plan);
	assert_no_path(config, "LIO-ORG", "disk", 90000);
	assert_reported(&plan, PLAN_NOT_IMPORTED, "prio rdac", "");
}

static void built_in_devices_of_other_products_are_in_their_own_file(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(config_freep) struct config *config = NULL;

	put_disk(state);
	put_file(*state, "sys/block/sdb/device/model", "disk\n");
	put_file(*state, "etc/multipath.conf",
		 "devices {\n" DEVICE("PURE", "Flash", "no_path_retry 1\n") "}");
	config = import_config(*state, DUMP("", DEVICE("PURE", "Flash", "no_path_retry 1\n")),
			       &plan);
	assert_no_path(config, "LIO-ORG", "later disk", 75000);
	assert_no_path(config, "PURE", "Flash", 20000);
	assert_no_path(config, "NETAPP", "LUN", 0);
	for (size_t i = 0; i < plan.setting_count; i++)
		assert_null(strstr(plan.settings[i].section, "NETAPP"));
}

static void existing_map_takes_the_recovery_timeout_of_its_session(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *link = plan_format("%s/sys/block/dm-0/slaves/sdb", (char *)*state);

	put_disk(state);
	put_map(*state, "data\n");
	put_file(*state, "sys/block/dm-0/slaves/.folder", "");
	assert_int_equal(symlink("../../sdb", link), 0);
	put_file(*state, "sys/class/iscsi_session/session1/recovery_tmo", "30\n");
	free(import_dump(*state, DUMP("", ""), &plan));
	assert_true(plan_has(&plan, "map " WWID, "no-path-timeout", "100s"));
	assert_true(plan_has(&plan, "map " WWID, "fast-io-fail-tmo", "30s"));
}

static void timers_of_an_iscsid_session_replace_those_of_its_record(void **state)
{
	put_node(*state, "192.0.2.10", "");
	put_session(*state, "default\n", "(null)\n");
	put_file(*state, "sys/class/iscsi_connection/connection3:0/recv_tmo", "9\n");
	put_file(*state, "sys/class/iscsi_session/session3/recovery_tmo", "30\n");
	assert_has(*state, "nop-interval", false);
	put_file(*state, "proc/7/comm", "iscsid\n");
	assert_has(*state, "nop-interval = 9s\n", true);
	assert_has(*state, "nop-timeout = 14s\n", true);
	assert_has(*state, "recovery-timeout", false);
	put_file(*state,
		 "sys/class/iscsi_session/session3/device/target3:0:0/3:0:0:0/block/sdb/dev", "");
	assert_has(*state, "recovery-timeout = 30s\n", true);
	put_file(*state, "sys/class/iscsi_connection/connection3:0/recv_tmo", "0\n");
	put_file(*state, "sys/class/iscsi_session/session3/device/target3:0:0/3:0:0:0/timeout",
		 "120\n");
	assert_has(*state, "nop-timeout = 135s\n", true);
}

static void disabled_ping_timeout_is_only_reported_as_imported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_node(*state, "192.0.2.10", "node.conn[0].timeo.noop_out_timeout = 0\n");
	free(import(*state, &plan));
	assert_reported(&plan, PLAN_IMPORTED, "noop_out_timeout", "nop-timeout");
	for (size_t i = 0; i < plan.line_count; i++)
		if (strstr(plan.lines[i].what, "noop_out_timeout"))
			assert_int_equal(plan.lines[i].outcome, PLAN_IMPORTED);
}

static void long_nop_timers_apply_to_later_logins(void **state)
{
	put_node(*state, "192.0.2.10", "");
	assert_has(*state, "nop-timeout", false);
	put_file(*state, "etc/iscsi/iscsid.conf", "node.conn[0].timeo.noop_out_timeout = 20\n");
	assert_has(*state, "[session]\nnop-timeout = 25s\n", true);
	put_node(*state, "192.0.2.11",
		 "node.startup = manual\nnode.conn[0].timeo.noop_out_interval = 30\n");
	assert_has(*state, "[session]\nnop-timeout = 35s\n", true);
}

/* Also checks the import's copy of pathd's defaults. */
static void every_changed_session_default_is_reported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(record_freep) struct record *record = record_new(RECORD_NODE);
	struct config_option_info info;
	struct setting setting;

	put_node(*state, "192.0.2.10", "");
	free(import(*state, &plan));
	for (size_t position = 0; setting_next(record, &position, &setting);)
		for (size_t i = 0; setting.effect == SETTING_OPTION && config_option_at(i, &info);
		     i++)
			if (strcmp(info.key, setting.option->option) == 0 &&
			    strcmp(info.default_value, setting.text) != 0)
				assert_reported(&plan, PLAN_CHANGED, setting.key,
						info.default_value);
	assert_reported(&plan, PLAN_CHANGED, "node.session.err_timeo.lu_reset_timeout", "");
}

static void blacklisted_devnode_is_excluded_by_wwid(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = NULL;

	put_disk(state);
	put_file(*state, "etc/multipath.conf", "blacklist {\ndevnode \"^sd[a-z]$\"\n}");
	text = import(*state, &plan);
	assert_non_null(strstr(text, "[map " WWID "]\nuse = no\n"));
	assert_null(strstr(text, "no-path-timeout"));
}

static void blacklisted_non_iscsi_lun_with_two_paths_is_excluded(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_disk(state);
	put_file(*state, "sys/block/sdc/device/wwid", "naa.5000\n");
	put_file(*state, "etc/multipath.conf", "blacklist {\ndevnode \"^sd[a-z]$\"\n}");
	assert_has(*state, "[map 35000]\nuse = no\n", true);
	put_file(*state, "sys/block/sdb/device/wwid", "t10.LIO-ORG one\n");
	free(import(*state, &plan));
	assert_reported(&plan, PLAN_NOT_IMPORTED, "devnode", "sdb has no numeric WWID");
	put_file(*state, "sys/block/sdb/holders/dm-0/dm/uuid", "mpath-1LIO-ORG_one\n");
	plan_free(&plan);
	free(import(*state, &plan));
	for (size_t i = 0; i < plan.line_count; i++)
		assert_null(strstr(plan.lines[i].how, "no numeric WWID"));
}

/* Creates a disk of a session, with one file in its sysfs directory. */
static void put_session_disk(const char *root, int sid, const char *name, const char *file,
			     const char *text)
{
	char link[200], dir[100], path[200];

	snprintf(dir, sizeof(dir), "sys/class/block/%s", name);
	snprintf(link, sizeof(link),
		 "sys/class/iscsi_session/session%d/device/target3:0:0/3:0:0:%d/block/%s", sid,
		 name[2], name);
	put_link(root, link, dir);
	snprintf(path, sizeof(path), "%s/%s", dir, file);
	put_file(root, path, text);
}

static bool is_reported(const struct plan *plan, const char *disk)
{
	for (size_t i = 0; i < plan->line_count; i++)
		if (plan->lines[i].outcome == PLAN_NOT_IMPORTED &&
		    strstr(plan->lines[i].what, disk))
			return true;
	return false;
}

static void used_plain_disks_are_reported_if_their_session_can_have_maps(void **state)
{
	cleanup(plan_free) struct plan plan = { .keeps_iscsid = true }, takeover = { 0 };

	/* LVM, a path, an unused disk, and a second disk of a btrfs file system. */
	put_session_disk(*state, 1, "sdb", "holders/dm-1/dm/uuid", "LVM-abc\n");
	put_session_disk(*state, 1, "sdc", "holders/dm-0/dm/uuid", "mpath-" WWID "\n");
	put_session_disk(*state, 1, "sdd", "dev", "8:48\n");
	put_session_disk(*state, 1, "sde", "dev", "8:64\n");
	put_file(*state, "sys/fs/btrfs/1234/devices/sde/dev", "8:64\n");
	/* A path of a map that pathd has created alongside multipathd. */
	put_session_disk(*state, 1, "sdi", "holders/dm-2/dm/uuid", "pathd-3600b\n");
	/* A mounted partition, and an unused disk that gets the session's first map. */
	put_session_disk(*state, 2, "sdf", "sdf1/dev", "8:81\n");
	put_link(*state, "sys/class/block/sdf1", "sys/class/block/sdf/sdf1");
	put_session_disk(*state, 2, "sdg", "dev", "8:96\n");
	/* A mounted disk that has its session to itself. */
	put_session_disk(*state, 3, "sdh", "dev", "8:112\n");
	put_file(*state, "proc/self/mountinfo",
		 "30 1 8:81 / /a rw - ext4 /dev/sdf1 rw\n31 1 8:112 / /b rw - ext4 /dev/sdh rw\n");
	free(import(*state, &plan));
	assert_true(is_reported(&plan, "sdb"));
	assert_false(is_reported(&plan, "sdc"));
	assert_false(is_reported(&plan, "sdd"));
	assert_true(is_reported(&plan, "sde"));
	assert_true(is_reported(&plan, "sdf"));
	assert_false(is_reported(&plan, "sdg"));
	assert_false(is_reported(&plan, "sdh"));
	assert_false(is_reported(&plan, "sdi"));
	free(import(*state, &takeover)); /* on pathd's sessions, such a disk delays no map */
	assert_false(is_reported(&takeover, "sdb"));
}

static void disk_that_a_process_has_open_is_reported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	char node[512], link[512];

	snprintf(node, sizeof(node), "%s/node", (char *)*state);
	snprintf(link, sizeof(link), "%s/proc/9999999/fd/3", (char *)*state);
	if (mknod(node, S_IFBLK, makedev(8, 64)) < 0)
		skip(); /* needs CAP_MKNOD */
	put_session_disk(*state, 1, "sdd", "dev", "8:48\n");
	put_session_disk(*state, 1, "sde", "dev", "8:64\n");
	put_file(*state, "proc/9999999/fd/0", "");
	assert_int_equal(symlink(node, link), 0);
	free(import(*state, &plan));
	assert_false(is_reported(&plan, "sdd"));
	assert_true(is_reported(&plan, "sde"));
}

static void mounted_disk_stays_plain_or_is_reported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, "sys/class/iscsi_session/session1/targetname",
		 "iqn.2026-01.org.example:a\n");
	put_file(*state, "sys/class/iscsi_session/session2/targetname",
		 "iqn.2026-01.org.example:a\n");
	put_session_disk(*state, 1, "sdb", "dev", "8:16\n");
	put_file(*state, "proc/self/mountinfo", "30 1 8:16 / /a rw - ext4 /dev/sdb rw\n");
	free(import(*state, &plan));
	assert_true(is_reported(&plan, "sdb"));
	put_file(*state, "sys/class/block/sdb/device/wwid", "naa.5000\n");
	assert_has(*state, "[map 35000]\nuse = no\n", true);
	/* In strict mode, the WWID list keeps an unused disk plain. */
	put_file(*state, "proc/self/mountinfo", "");
	put_file(*state, "etc/multipath/wwids", "");
	assert_has(*state, "find-multipaths = strict", true);
	assert_has(*state, "use = no", false);
}

static void default_of_find_multipaths_is_imported(void **state)
{
	put_file(*state, "etc/multipath/wwids", "");
	assert_has(*state, "find-multipaths = strict\n", true);
}

static void non_iscsi_map_enables_all_transports(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = NULL;

	put_file(*state, "sys/block/dm-0/dm/uuid", "mpath-3600a\n");
	put_file(*state, "sys/block/dm-0/dm/name", "mpatha\n");
	put_file(*state, "sys/block/dm-0/slaves/sdc", "");
	text = import(*state, &plan);
	assert_non_null(strstr(text, "[claim]\ntransports = auto\n"));
}

/* pathd fails such a path at once, so its no-path timeout must include fast_io_fail_tmo. */
static void fibre_channel_map_keeps_its_time_until_io_fails(void **state)
{
	static const char disk[] =
		"sys/devices/pci/host2/rport-2:0-1/target2:0:0/2:0:0:1/block/sdc";
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *file = plan_format("%s/dev", disk);
	cleanup(freep) char *path = plan_format("%s/%s", (char *)*state, disk);
	cleanup(freep) char *link = plan_format("%s/sys/block/dm-0/slaves/sdc", (char *)*state);

	put_map(*state, "mpatha\n");
	put_file(*state, "sys/block/dm-0/slaves/.folder", "");
	put_file(*state, file, "");
	assert_int_equal(symlink(path, link), 0);
	free(import_dump(*state, DUMP("no_path_retry 2\n", ""), &plan));
	assert_true(plan_has(&plan, "map", "no-path-timeout", "15s"));
	assert_null(plan_get(&plan, "map " WWID, "no-path-timeout"));
	assert_false(plan.lacks_map);
	/* Otherwise the doctor warns that I/O fails before the next login attempt. */
	put_file(*state, "etc/multipath.conf", "defaults {\nno_path_retry fail\n}");
	assert_has(*state, "reconnect-max = 2s", true);
}

static void limitations_of_non_iscsi_maps_are_reported(void **state)
{
	static const struct {
		const char *disk, *why;
		bool lacks_map;
	} rows[] = {
		{ "ata1/host0/target0:0:0/0:0:0:0/block/sda", "ATA and USB", true },
		{ "nvme/nvme0/nvme0n1", "only SCSI disks", true },
	};
	char path[512], link[512];

	put_map(*state, "mpatha\n");
	put_file(*state, "sys/block/dm-0/slaves/.folder", "");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		cleanup(plan_free) struct plan plan = { 0 };

		snprintf(path, sizeof(path), "sys/devices/pci/%s/dev", rows[i].disk);
		put_file(*state, path, "");
		snprintf(path, sizeof(path), "%s/sys/devices/pci/%s", (char *)*state, rows[i].disk);
		snprintf(link, sizeof(link), "%s/sys/block/dm-0/slaves%s", (char *)*state,
			 strrchr(rows[i].disk, '/'));
		assert_int_equal(symlink(path, link), 0);
		free(import(*state, &plan));
		assert_reported(&plan, PLAN_NOT_IMPORTED, "", rows[i].why);
		assert_int_equal(plan.lacks_map, rows[i].lacks_map);
		unlink(link);
	}
}

static void use_discoveryd_is_reported(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(
		*state, "etc/iscsi/send_targets/192.0.2.10,3260/st_config",
		"discovery.sendtargets.address = 192.0.2.10\ndiscovery.sendtargets.use_discoveryd = Yes\n");
	free(import(*state, &plan));
	assert_reported(&plan, PLAN_NOT_IMPORTED, "discovery at 192.0.2.10", "use_discoveryd");
}

static void empty_root_gives_empty_plan(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *text = import(*state, &plan);

	assert_int_equal(plan.line_count, 0);
	assert_null(strchr(text, '['));
}

/* ---- decisions that must not depend on the wording of the report ---- */

static void reword_report(struct plan *plan)
{
	for (size_t i = 0; i < plan->line_count; i++) {
		free(plan->lines[i].what);
		free(plan->lines[i].how);
		plan->lines[i].what = plan_format("item %zu", i);
		plan->lines[i].how = plan_format("reworded");
	}
}

static size_t count_lines(const struct plan *plan, enum plan_outcome outcome)
{
	size_t count = 0;

	for (size_t i = 0; i < plan->line_count; i++)
		count += plan->lines[i].outcome == outcome;
	return count;
}

static void dropped_sections_take_their_report_lines_along(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_node(*state, "192.0.2.10",
		 "node.session.queue_depth = 64\nnode.session.auth.username = alice\n"
		 "node.session.auth.password = secretsecret\n"
		 "node.session.auth.password_in = targettarget\n");
	put_node(*state, "192.0.2.11", "node.session.queue_depth = 16\n");
	put_file(*state, "etc/iscsi/send_targets/192.0.2.10,3260/st_config",
		 "discovery.type = sendtargets\ndiscovery.sendtargets.address = 192.0.2.10\n"
		 "discovery.sendtargets.port = 3260\n");
	free(import(*state, &plan));
	assert_int_equal(count_lines(&plan, PLAN_NOT_IMPORTED), 1); /* the second queue depth */
	reword_report(&plan);
	plan_report(&plan, PLAN_NOT_NEEDED, "an unrelated line", "see [login TARGET]");
	plan_drop_logins(&plan);
	assert_int_equal(count_lines(&plan, PLAN_NOT_IMPORTED), 0);
	assert_int_equal(count_lines(&plan, PLAN_IMPORTED), 2);
	plan_drop_sections(&plan, "portal ");
	assert_int_equal(count_lines(&plan, PLAN_IMPORTED), 1); /* find-multipaths */
	assert_true(plan_mentions(&plan, "an unrelated line"));
}

/* ---- a new conversion of multipath.conf ---- */

#define ALIAS "multipaths {\nmultipath {\nwwid " WWID "\nalias new\nno_path_retry queue\n}\n}\n"
#define BLACKLIST(wwid) "blacklist {\nwwid " wwid "\n}\n"
#define MAP(members) "{'maps': [{'name': 'data', 'wwid': '" WWID "', " members "}]}"
#define OPEN_MAP MAP("'stats': {'clients': 1}")
#define CLOSED_MAP MAP("'stats': {'clients': 0}")

/* Writes the files of a migration, after which pathd has stored the logins. */
static void migrate(const char *root, const char *dump)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(root, "etc/.folder", "");
	free(import_dump(root, dump, &plan));
	assert_int_equal(import_make_directories(root, NULL), 0);
	assert_int_equal(decisions_write(&plan, root, NULL), 0);
	plan_drop_logins(&plan);
	assert_int_equal(import_write(&plan, root, NULL), 0);
}

/* Replaces @plan and the imported file with the conversion of @conf. @maps: the reply to ListMaps */
static void reconvert(const char *root, const char *conf, const char *maps, struct plan *plan)
{
	cleanup(json_putp) struct json_object *reply = json_tokener_parse(maps);

	plan_free(plan);
	put_file(root, "etc/multipath.conf", conf);
	import_reconvert(plan, root, &(struct effective_dump){ 0 }, reply);
	assert_int_equal(import_write(plan, root, NULL), 0);
}

static void reconversion_skips_unknown_and_invalid_lines(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	reconvert(*state, "stray line\ndefaults {\nghost_delay 5\n}\n" ALIAS, CLOSED_MAP, &plan);
	assert_true(plan_has(&plan, "map " WWID, "name", "new"));
	assert_reported(&plan, PLAN_NOT_IMPORTED, "stray line", "");
	assert_reported(&plan, PLAN_NOT_IMPORTED, "ghost_delay 5", "");
	assert_int_equal(plan.line_count, 2);
	assert_false(plan.waits_for_close);
}

static void reconversion_neither_renames_nor_removes_an_open_map(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	reconvert(*state, ALIAS BLACKLIST(WWID), OPEN_MAP, &plan);
	assert_null(plan_get(&plan, "map " WWID, "name"));
	assert_null(plan_get(&plan, "map " WWID, "use"));
	assert_true(plan_has(&plan, "map " WWID, "no-path", "queue"));
	assert_true(plan.waits_for_close);
	reconvert(*state, ALIAS BLACKLIST(WWID), CLOSED_MAP, &plan);
	assert_true(plan_has(&plan, "map " WWID, "use", "no"));
	assert_false(plan.waits_for_close);
}

static void blacklist_of_all_device_names_removes_only_closed_maps(void **state)
{
	static const char all[] = "blacklist {\ndevnode \"^sd[a-z0-9]+\"\n}\n";
	cleanup(plan_free) struct plan plan = { 0 };

	put_disk(state);
	put_file(*state, "sys/block/sdb/holders/dm-0/dm/uuid", "mpath-" WWID "\n");
	reconvert(*state, "blacklist {\ndevnode ^sdb\n}\n", CLOSED_MAP, &plan);
	assert_null(plan_get(&plan, "map " WWID, "use"));
	reconvert(*state, all, OPEN_MAP, &plan);
	assert_null(plan_get(&plan, "map " WWID, "use"));
	assert_true(plan.waits_for_close);
	reconvert(*state, all, CLOSED_MAP, &plan);
	assert_true(plan_has(&plan, "map " WWID, "use", "no"));
	assert_false(plan.waits_for_close);
}

static void commands_and_own_files_take_precedence_over_a_reconversion(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, "etc/pathd/conf.d/own.conf", "[map 36000]\nname = new\n");
	put_file(*state, "etc/pathd/pathd.conf", "[map]\nfailback = immediate\n");
	reconvert(*state, ALIAS "defaults {\nfailback manual\n}\n",
		  MAP("'set_by_command': ['no-path']"), &plan);
	assert_int_equal(plan.setting_count, 0);
	assert_int_equal(plan.line_count, 3);
}

static void reconversion_keeps_the_settings_of_open_iscsi(void **state)
{
	static const char earlier[] = "[initiator]\nname = iqn.2026-01.org.example:host\n"
				      "[session]\nnop-timeout = 45s\n" LOGIN
				      "secret-file = /secret\n"
				      "[claim]\nfind-multipaths = yes\n[map]\nfailback = manual\n";
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, &IMPORT_FILE[1], earlier);
	reconvert(*state, ALIAS, "{}", &plan);
	assert_non_null(plan_get(&plan, "initiator", "name"));
	assert_true(plan_has(&plan, "session", "nop-timeout", "45s"));
	assert_true(plan_has(&plan, "login " TARGET, "secret-file", "/secret"));
	assert_true(plan_has(&plan, "claim", "find-multipaths", "yes"));
	assert_null(plan_get(&plan, "map", "failback"));
}

static void reconversion_keeps_the_timers_that_the_sessions_had(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(freep) char *link = plan_format("%s/sys/block/dm-0/slaves/sdb", (char *)*state);

	put_disk(state);
	put_map(*state, "data\n");
	put_file(*state, "sys/block/dm-0/slaves/.folder", "");
	assert_int_equal(symlink("../../sdb", link), 0);
	put_file(*state, "sys/class/iscsi_session/session1/recovery_tmo", "30\n");
	put_node(*state, "192.0.2.10", "node.conn[0].timeo.noop_out_timeout = 15\n");
	migrate(*state, DUMP("", ""));
	put_file(*state, "sys/class/iscsi_session/session1/recovery_tmo", "6\n");
	put_node(*state, "192.0.2.10", "");
	reconvert(*state, "overrides {\nno_path_retry 2\n}\n", OPEN_MAP, &plan);
	assert_true(plan_has(&plan, "map " WWID, "fast-io-fail-tmo", "30s"));
	assert_true(plan_has(&plan, "map " WWID, "no-path-timeout", "1min")); /* 20 + 30 + 2 * 5 */

	put_file(*state, "sys/block/dm-0/dm/uuid", "");
	reconvert(*state, "", "{}", &plan);
	assert_true(plan_has(&plan, "map " WWID, "fast-io-fail-tmo", "30s"));
	assert_true(plan_has(&plan, "map " WWID, "no-path-timeout", "1min"));

	put_map(*state, "data\n");
	reconvert(*state, "overrides {\nfast_io_fail_tmo 40\n}\n", OPEN_MAP, &plan);
	assert_null(plan_get(&plan, "map " WWID, "fast-io-fail-tmo"));
	assert_true(plan_has(&plan, "map", "fast-io-fail-tmo", "40s"));
}

static void plain_disk_stays_plain_after_a_reconversion_although_it_is_idle(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, "sys/class/iscsi_session/session1/targetname", TARGET "\n");
	put_file(*state, "sys/class/iscsi_session/session2/targetname", TARGET "\n");
	put_session_disk(*state, 1, "sdb", "dev", "8:16\n");
	put_file(*state, "sys/class/block/sdb/device/wwid", "naa.5000\n");
	put_file(*state, "proc/self/mountinfo", "30 1 8:16 / /a rw - ext4 /dev/sdb rw\n");
	migrate(*state, NULL);
	put_file(*state, "proc/self/mountinfo", "");
	reconvert(*state, BLACKLIST(WWID), "{}", &plan);
	reconvert(*state, ALIAS, "{}", &plan);
	assert_true(plan_has(&plan, "map 35000", "use", "no"));
	assert_null(plan_get(&plan, "map " WWID, "use")); /* it was only blacklisted */
}

static void report_of_0_3_0_identifies_the_plain_disks(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	put_file(*state, &IMPORT_FILE[1], "[map 35000]\nuse = no\n[map 37000]\nuse = no\n");
	put_file(
		*state, "etc/pathd/import/report",
		"blacklist: wwid 37000: [map 37000] use = no\n"
		"direct use of sdb: [map 35000] use = no; remove that line to give the LUN a map\n");
	reconvert(*state, ALIAS, "{}", &plan);
	assert_true(plan_has(&plan, "map 35000", "use", "no"));
	assert_null(plan_get(&plan, "map 37000", "use"));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, make_root, remove_root)

static void secrets_are_read_without_core_dumps(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };

	prctl(PR_SET_DUMPABLE, 1);
	import_nodes(&plan, "/nonexistent");
	assert_int_equal(prctl(PR_GET_DUMPABLE), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(secrets_are_read_without_core_dumps),
		TEST(node_options_are_converted),
		TEST(multipath_conf_options_are_converted),
		TEST(fast_io_fail_tmo_of_queueing_maps_is_only_reported_as_imported),
		TEST(default_of_multipathd_limits_the_queueing_unless_pathd_has_a_setting),
		TEST(keys_of_single_maps_are_converted),
		TEST(portals_of_one_target_become_one_login),
		TEST(two_interfaces_to_one_portal_are_imported),
		TEST(interfaces_are_bound_only_if_each_reaches_every_portal),
		TEST(inexpressible_interface_bindings_are_reported),
		TEST(secrets_are_written_to_separate_files),
		TEST(differing_portal_credentials_are_reported),
		TEST(manual_node_is_imported_only_if_logged_in),
		TEST(chap_option_of_an_earlier_import_is_kept),
		TEST(running_session_supplies_missing_login_and_secret),
		TEST(session_from_an_initramfs_becomes_persistent),
		TEST(record_of_running_session_takes_precedence),
		TEST(initiator_name_is_parsed_like_open_iscsi),
		TEST(a_link_local_portal_keeps_its_interface),
		TEST(records_are_found_in_var_lib_iscsi),
		TEST(open_iscsi_in_initramfs_is_reported),
		TEST(mount_that_requires_a_masked_unit_is_reported),
		TEST(binding_is_imported_only_if_map_uses_it),
		TEST(import_does_not_rename_an_existing_map),
		TEST(flush_on_last_del_is_not_imported_for_iscsid),
		TEST(initiator_name_keeps_the_spelling_that_is_in_use),
		TEST(wwid_in_capitals_stays_without_effect),
		TEST(file_beyond_the_limit_of_sections_is_not_written),
		TEST(aliases_and_bindings_become_map_names),
		TEST(the_old_binding_of_a_plain_disk_declares_no_map),
		TEST(blacklist_exceptions_keep_maps_enabled),
		TEST(blacklist_rule_does_not_remove_an_existing_map),
		TEST(built_in_devices_override_defaults_and_are_saved),
		TEST(running_multipathd_takes_precedence_over_its_files),
		TEST(matching_device_blocks_are_combined),
		TEST(existing_product_gets_all_blocks_that_overlap),
		TEST(built_in_devices_of_other_products_are_in_their_own_file),
		TEST(existing_map_takes_the_recovery_timeout_of_its_session),
		TEST(timers_of_an_iscsid_session_replace_those_of_its_record),
		TEST(disabled_ping_timeout_is_only_reported_as_imported),
		TEST(long_nop_timers_apply_to_later_logins),
		TEST(every_changed_session_default_is_reported),
		TEST(blacklisted_devnode_is_excluded_by_wwid),
		TEST(blacklisted_non_iscsi_lun_with_two_paths_is_excluded),
		TEST(disk_that_a_process_has_open_is_reported),
		TEST(mounted_disk_stays_plain_or_is_reported),
		TEST(default_of_find_multipaths_is_imported),
		TEST(used_plain_disks_are_reported_if_their_session_can_have_maps),
		TEST(non_iscsi_map_enables_all_transports),
		TEST(fibre_channel_map_keeps_its_time_until_io_fails),
		TEST(limitations_of_non_iscsi_maps_are_reported),
		TEST(use_discoveryd_is_reported),
		TEST(empty_root_gives_empty_plan),
		TEST(dropped_sections_take_their_report_lines_along),
		TEST(reconversion_skips_unknown_and_invalid_lines),
		TEST(reconversion_neither_renames_nor_removes_an_open_map),
		TEST(blacklist_of_all_device_names_removes_only_closed_maps),
		TEST(commands_and_own_files_take_precedence_over_a_reconversion),
		TEST(reconversion_keeps_the_settings_of_open_iscsi),
		TEST(reconversion_keeps_the_timers_that_the_sessions_had),
		TEST(plain_disk_stays_plain_after_a_reconversion_although_it_is_idle),
		TEST(report_of_0_3_0_identifies_the_plain_disks),
	};

	return cmocka_run_group_tests_name("import", tests, NULL, NULL);
}
