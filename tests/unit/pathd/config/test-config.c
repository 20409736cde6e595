/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for configuration parsing: accepted input, and the error messages for invalid input. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "config/config.h"
#include "store/store.h"
#include "config/config-objects.h"

#define PRODUCT(vendor_id, product_id) \
	(&(struct dsm_product){ .vendor = vendor_id, .product = product_id })

#define LIST                                                                                     \
	"this looks like a list; write each pattern on a separate line, or write ? for a space " \
	"or comma that is part of the name"

struct row {
	const char *name;
	const char *text;
	const char *error; /* NULL: accepted */
};

static const struct row rows[] = {
	{ "an empty file", "", NULL },
	{ "comments", "# one\n; two\n\n[session]\n# three\npath-timeout = 100ms ; four\n", NULL },
	{ "no newline at the end", "[session]\npath-timeout = 100ms", NULL },
	{ "DOS line endings", "[session]\r\npath-timeout = 100ms\r\n", NULL },
	{ "a section after white space and byte order marks",
	  "\f\xef\xbb\xbf\xef\xbb\xbf [device \"IET/*\"]\nretry-count = 7\n", NULL },
	{ "a byte order mark", "\xef\xbb\xbf[session]\npath-timeout = 100ms\n", NULL },

	{ "a regular expression without ~ is rejected", "[claim]\nexclude = ACME/.*\n",
	  "exclude=ACME/.*: use only the wildcards * and ?, or start a regular expression with ~, test.conf:2" },
	{ "a WWID with 0x is rejected", "[claim]\nexclude = wwid:0x600a\n",
	  "exclude=wwid:0x600a: write the WWID as `pathctl map show` does, with 3 before an NAA, test.conf:2" },
	{ "a transport in a device header is rejected", "[device \"iscsi:A/*\"]\n",
	  "[device \"iscsi:A/*\"]: must be [device \"VENDOR/PRODUCT\"], test.conf:1" },
	{ "a list with commas is rejected", "[claim]\nexclude = IET/*, LIO-ORG/*\n",
	  "exclude=IET/*, LIO-ORG/*: " LIST ", test.conf:2" },
	{ "a list with spaces is rejected", "[claim]\nexclude = DGC/RAID HP/MSA\n",
	  "exclude=DGC/RAID HP/MSA: " LIST ", test.conf:2" },
	{ "a list of WWIDs is rejected", "[claim]\nexclude = wwid:3600a 3600b\n",
	  "exclude=wwid:3600a 3600b: " LIST ", test.conf:2" },
	{ "a list of devices is rejected", "[device \"A/*, B/*\"]\n",
	  "[device \"A/*, B/*\"]: " LIST ", test.conf:1" },
	{ "a list in quotes is rejected", "[claim]\nexclude = \"A/*\" \"B/*\"\n",
	  "exclude=\"A/*\" \"B/*\": text after the closing quote, test.conf:2" },
	{ "quotes around a part are rejected", "[claim]\nexclude = wwid:\"3600a\"\n",
	  "exclude=wwid:\"3600a\": a pattern must be ASCII, and quotes must enclose all of it, test.conf:2" },
	{ "typographic quotes are rejected", "[claim]\nexclude = \u201cA/*\u201d\n",
	  "exclude=\u201cA/*\u201d: a pattern must be ASCII, and quotes must enclose all of it, test.conf:2" },
	{ "a single quote is rejected", "[claim]\nexclude = \"A/*\n",
	  "exclude=\"A/*: the closing quote is missing, or follows a comment that starts with ;, test.conf:2" },
	{ "an unknown transport is rejected", "[claim]\nexclude = fcp:A/*\n",
	  "exclude=fcp:A/*: unknown transport fcp; valid transports: iscsi, fc, sas, virtio, usb, ata, scsi, test.conf:2" },
	{ "text after a header is rejected", "[claim] exclude = A/*\n",
	  "text after the section header; put it on a new line, or start a comment with #, test.conf:1" },
	{ "an invalid name prefix is rejected", "[map]\nname-prefix = san/\n",
	  "name-prefix=san/: must be at most 31 characters from a-z A-Z 0-9 . _ - that do not start with a dot, test.conf:2" },
	{ "an IPv6 address in a header", "[ipsec [2001:db8::1]] # see [portal]\n", NULL },
	{ "a character class in a vendor", "[claim]\nexclude = ~^[[:upper:]]/*\n", NULL },

	{ "a selector with the argument count of multipath.conf is rejected",
	  "[map]\npath-selector = service-time 0\n",
	  "path-selector=service-time 0: must be NAME [ARGUMENT...] without quotes or an argument count, at most 45 bytes, or empty, test.conf:2" },
	{ "several sense rules",
	  "[map]\nsense = 9/80/1 retry,0B/c1/01 fail-path , 2/04/80 standby\n", NULL },
	{ "a sense rule with a unit attention is rejected", "[map]\nsense = 6/2a/05 retry\n",
	  "sense=6/2a/05 retry: 6/2a/05 cannot have a rule, because it reports success, a medium error, a unit attention, an ALUA state or a missing LUN, test.conf:2" },
	{ "a sense rule with a missing LUN is rejected", "[map]\nsense = 5/25/00 retry\n",
	  "sense=5/25/00 retry: 5/25/00 cannot have a rule, because it reports success, a medium error, a unit attention, an ALUA state or a missing LUN, test.conf:2" },
	{ "a sense rule with a medium error is rejected", "[map]\nsense = 3/11/00 retry\n",
	  "sense=3/11/00 retry: 3/11/00 cannot have a rule, because it reports success, a medium error, a unit attention, an ALUA state or a missing LUN, test.conf:2" },
	{ "a sense rule with success is rejected", "[map]\nsense = 3/11/00 ok\n",
	  "sense=3/11/00 ok: each rule must be KEY/ASC/ASCQ in hexadecimal, and then retry, fail-path or standby; separate rules with commas, test.conf:2" },
	{ "a sense rule with an invalid key is rejected", "[map]\nsense = 10/11/00 retry\n",
	  "sense=10/11/00 retry: each rule must be KEY/ASC/ASCQ in hexadecimal, and then retry, fail-path or standby; separate rules with commas, test.conf:2" },

	{ "minimum path-timeout is accepted", "[session]\npath-timeout = 100ms\n", NULL },
	{ "path-timeout below the minimum is rejected", "[session]\npath-timeout = 99ms\n",
	  "path-timeout=99ms: must be 100ms to 10min, test.conf:2" },
	{ "highest", "[session]\npath-timeout = 10min\n", NULL },
	{ "path-timeout above the maximum is rejected", "\n[session]\n\npath-timeout = 600001ms\n",
	  "path-timeout=600001ms: must be 100ms to 10min, test.conf:4" },
	{ "a number that overflows is rejected",
	  "[session]\npath-timeout = 99999999999999999999ms\n",
	  "path-timeout=99999999999999999999ms: must be 100ms to 10min, as a whole number with us, ms, s, min, h or d, test.conf:2" },
	{ "a negative number", "[session]\npath-timeout = -1\n",
	  "path-timeout=-1: must be 100ms to 10min, as a whole number with us, ms, s, min, h or d, test.conf:2" },
	{ "a size is rejected as a duration", "[session]\npath-timeout = 1KiB\n",
	  "path-timeout=1KiB: must be 100ms to 10min, as a whole number with us, ms, s, min, h or d, test.conf:2" },
	{ "a duration without a unit is rejected", "[session]\npath-timeout = 2000\n",
	  "path-timeout=2000: must be 100ms to 10min, as a whole number with us, ms, s, min, h or d, test.conf:2" },
	{ "no value", "[session]\npath-timeout =\n",
	  "path-timeout=: must be 100ms to 10min, as a whole number with us, ms, s, min, h or d, test.conf:2" },
	{ "maximum marginal-failures is accepted", "[map]\nmarginal-failures = 16\n", NULL },
	{ "marginal-failures above the maximum is rejected", "[map]\nmarginal-failures = 17\n",
	  "marginal-failures=17: must be 0 to 16, test.conf:2" },
	{ "verify-interval 0 is accepted", "[map]\nverify-interval = 0\n", NULL },

	{ "yes", "[session]\nlun-reset = yes\n", NULL },
	{ "true is rejected as a boolean", "[session]\nlun-reset = true\n",
	  "lun-reset=true: must be yes or no, test.conf:2" },
	{ "the error lists the keywords and the range", "[map]\nverify-timeout = 1h\n",
	  "verify-timeout=1h: must be auto or 1s to 10min, test.conf:2" },
	{ "a valid keyword is accepted", "[session]\ndata-digest = prefer-crc32c\n", NULL },
	{ "an invalid keyword is rejected", "[session]\ndata-digest = crc32\n",
	  "data-digest=crc32: must be none, crc32c, prefer-crc32c, prefer-none or auto, test.conf:2" },
	{ "a list of keywords is accepted", "[chap]\nalgorithms = sha3-256, md5\n", NULL },
	{ "a list with an invalid keyword is rejected", "[chap]\nalgorithms = md5 md4\n",
	  "algorithms=md5 md4: must be a comma-separated list of md5, sha1, sha256, "
	  "sha3-256, test.conf:2" },
	{ "an octal mode is accepted", "[nbd]\nsocket-mode = 0666\n", NULL },
	{ "a mode without owner access is rejected", "[nbd]\nsocket-mode = 0066\n",
	  "socket-mode=0066: must be auto or octal, 0600 to 0777, test.conf:2" },
	{ "a mode with the digit 8 is rejected", "[nbd]\nsocket-mode = 0680\n",
	  "socket-mode=0680: must be auto or octal, 0600 to 0777, test.conf:2" },
	{ "an absolute path", "[daemon]\nrun-dir = /run/other\n", NULL },
	{ "a relative path", "[daemon]\nrun-dir = run\n",
	  "run-dir=run: must be an absolute path of at most 107 bytes, test.conf:2" },
	{ "an empty required path is rejected", "[daemon]\nrun-dir =\n",
	  "run-dir=: must be an absolute path of at most 107 bytes, test.conf:2" },
	{ "an empty optional path is accepted", "[chap]\ntarget-secret-file =\n", NULL },
	{ "a valid initiator name is accepted",
	  "[initiator]\nname = iqn.2026-01.org.example:Host\n", NULL },
	{ "an invalid initiator name is rejected", "[initiator]\nname = 1host\n",
	  "name=1host: an iSCSI name must begin with a letter, as iqn. does, test.conf:2" },
	{ "a policy", "[map]\npolicy = least-blocks\n", NULL },
	{ "a policy by Microsoft's number", "[map]\npolicy = 4\n", NULL },
	{ "an unknown policy is rejected", "[map]\npolicy = fastest\n",
	  "policy=fastest: must be default, failover, round-robin, round-robin-subset, "
	  "least-queue-depth, weighted-paths, least-blocks, least-delay, test.conf:2" },
	{ "no-path-timeout auto is accepted", "[map]\nno-path-timeout = auto\n", NULL },
	{ "no-path-timeout 0 is rejected", "[map]\nno-path-timeout = 0\n",
	  "no-path-timeout=0: must be auto or 1ms to 24h, test.conf:2" },
	{ "a claim pattern", "[claim]\ninclude = IET/*\nexclude = iscsi:LIO-ORG/ram*\n", NULL },
	{ "a pattern without a product", "[claim]\ninclude = IET\n",
	  "include=IET: must be [TRANSPORT:]VENDOR/PRODUCT or wwid:WWID, with * and ? or as ~REGEX, "
	  "test.conf:2" },

	{ "a valid cluster ID is accepted", "[reservation]\ncluster-id = AA:bb:cc:cc:bb:aa\n",
	  NULL },
	{ "an empty cluster ID is accepted", "[reservation]\ncluster-id =\n", NULL },
	{ "54: a short cluster ID is rejected", "[reservation]\ncluster-id = aabbccccbba\n",
	  "cluster-id=aabbccccbba: must be 12 hexadecimal digits, not all 0, or empty, test.conf:2" },
	{ "54: an all-zero cluster ID is rejected", "[reservation]\ncluster-id = 000000000000\n",
	  "cluster-id=000000000000: must be 12 hexadecimal digits, not all 0, or empty, test.conf:2" },
	{ "the maximum node ID is accepted", "[reservation]\nnode-id = 65535\n", NULL },
	{ "an empty node ID is accepted", "[reservation]\nnode-id =\n", NULL },
	{ "54: node ID 0 is rejected", "[reservation]\nnode-id = 0\n",
	  "node-id=0: must be 1 to 65535 or empty, test.conf:2" },
	{ "54: a node ID above the maximum is rejected", "[reservation]\nnode-id = 65536\n",
	  "node-id=65536: must be 1 to 65535 or empty, test.conf:2" },
	{ "a single-nexus reservation type is rejected", "[reservation]\ntype = write-exclusive\n",
	  "type=write-exclusive: must be auto, write-exclusive-registrants, "
	  "exclusive-access-registrants, write-exclusive-all-registrants or "
	  "exclusive-access-all-registrants, test.conf:2" },
	{ "minimum check-interval is accepted", "[reservation]\ncheck-interval = 1s\n", NULL },
	{ "check-interval below the minimum is rejected", "[reservation]\ncheck-interval = 999ms\n",
	  "check-interval=999ms: must be 1s to 1min, test.conf:2" },

	{ "an unknown section", "[sesion]\n",
	  "[sesion]: unknown section; valid sections: daemon, initiator, session, chap, map, "
	  "device \"VENDOR/PRODUCT\", claim, reservation, nbd, portal ADDRESS, isns ADDRESS, ipsec ADDRESS, "
	  "login TARGET, map WWID, lun TARGET LUN, "
	  "test.conf:1" },
	{ "a section without its bracket", "[session\n",
	  "section without a closing bracket, test.conf:1" },
	{ "a misspelled option gets a suggestion", "[session]\npath-timeot = 1\n",
	  "path-timeot: unknown option in [session]; did you mean path-timeout, test.conf:2" },
	{ "an unknown option without a similar name points to --help-config",
	  "[session]\ncolour = 1\n",
	  "colour: unknown option in [session]; pathd --help-config lists all options, test.conf:2" },
	{ "an option of another section", "[session]\npolicy = failover\n",
	  "policy: unknown option in [session]; pathd --help-config lists all options, test.conf:2" },
	{ "an option before any section", "path-timeout = 100ms\n",
	  "path-timeout: option before the first section, test.conf:1" },
	{ "a line that is neither section nor option is rejected", "[session]\nhello\n",
	  "line is neither [section] nor option = value, test.conf:2" },
	{ "an indented option is not a continuation line",
	  "[session]\npath-timeout = 100ms\n  nop-interval = 99ms\n",
	  "nop-interval=99ms: must be 100ms to 10min, test.conf:3" },
	{ "control characters are replaced in the error", "[session]\n\033[2J = 1\n",
	  "?[2j: unknown option in [session]; pathd --help-config lists all options, test.conf:2" },
	{ "only the first error is reported",
	  "[session]\nnop-interval = 99ms\npath-timeout = 99ms\n",
	  "nop-interval=99ms: must be 100ms to 10min, test.conf:2" },

	{ "a device", "[device \"IET/VIRTUAL-DISK\"]\nretry-count = 30\n", NULL },
	{ "a device's value out of range", "[device \"IET/*\"]\nretry-count = 31\n",
	  "retry-count=31: must be auto or 1 to 30, test.conf:2" },
	{ "a device's unknown option", "[device \"IET/*\"]\nretry-cont = 1\n",
	  "retry-cont: unknown option in [device IET/*]; did you mean retry-count, test.conf:2" },
	{ "a device with an invalid regular expression", "[device \"~(A/*\"]\n",
	  "[device \"~(A/*\"]: the regular expression is invalid or too complex, test.conf:1" },
	{ "a device with nested repetitions", "[device \"A/~(a{99}){99}\"]\n",
	  "[device \"A/~(a{99}){99}\"]: the regular expression is invalid or too complex, test.conf:1" },
	{ "a device without a product", "[device \"IET\"]\n",
	  "[device \"IET\"]: must be [device \"VENDOR/PRODUCT\"], test.conf:1" },
	{ "an empty revision is rejected", "[device A/B]\nrevision =\n",
	  "revision=: must be a pattern of 1 to 63 bytes, with * and ? or as ~REGEX, test.conf:2" },

	{ "portal, login and map sections are accepted",
	  "[portal 192.0.2.10]\nuser = joe\nsecret-file = /etc/pathd/joe\n"
	  "[login iqn.2026-01.org.example:vol0]\nportal = 192.0.2.10\nportal = [2001:db8::1]:3261\n"
	  "sessions = 2\nheader-digest = crc32c\npath-timeout = 3s\n"
	  "[map 360014051234]\nname = data\npolicy = failover\nno-path = queue\nuse = yes\n",
	  NULL },
	{ "a duplicate portal in another notation is rejected",
	  "[portal 192.0.2.10]\n[portal 192.0.2.10:3260]\n",
	  "[portal 192.0.2.10:3260]: already declared in test.conf:1, test.conf:2" },
	{ "a duplicate iSNS server in another notation is rejected",
	  "[isns [::1]]\n[isns [::1]:3205]\n",
	  "[isns [::1]:3205]: already declared in test.conf:1, test.conf:2" },
	{ "an iSNS server has no options", "[isns a]\nuser = joe\n",
	  "user: [isns a:3205] has no options, test.conf:2" },
	{ "a portal with an invalid port is rejected", "[portal 192.0.2.10:99999]\n",
	  "[portal 192.0.2.10:99999]: the port must be 1 to 65535, test.conf:1" },
	{ "a login with an invalid target name is rejected", "[login 0vol]\n",
	  "[login 0vol]: an iSCSI name must begin with a letter, as iqn. does, test.conf:1" },
	{ "a login with an invalid digest is rejected",
	  "[login iqn.2026-01.org.example:a]\ndata-digest = md5\n",
	  "data-digest=md5: must be none, prefer-none, prefer-crc32c, crc32c, test.conf:2" },
	{ "a login with time2wait out of range is rejected",
	  "[login iqn.2026-01.org.example:a]\ntime2wait = 3601s\n",
	  "time2wait=3601s: must be 0 to 1h in steps of 1s, test.conf:2" },
	{ "an inline secret is rejected", "[login iqn.2026-01.org.example:a]\nsecret = abc\n",
	  "secret: unknown option in [login iqn.2026-01.org.example:a]; valid options: portal, sessions, from, user, "
	  "secret-file, one-way, target-user, target-secret-file, and the login options in "
	  "pathd.conf(5), test.conf:2" },
	{ "an invalid IPv4 address is rejected", "[portal 192.0.2.300]\n",
	  "[portal 192.0.2.300]: 192.0.2.300 is not an IPv4 address, test.conf:1" },
	{ "a user without a secret", "[login iqn.2026-01.org.example:a]\nuser = joe\n",
	  "[login iqn.2026-01.org.example:a]: the CHAP options require secret-file, which is missing, test.conf:1" },
	{ "an invalid interface name is rejected",
	  "[login iqn.2026-01.org.example:a]\nfrom = eth0/1\n",
	  "from: 'eth0/1' is neither an interface name (1 to 63 bytes) nor an IP address, test.conf:2" },
	{ "one-way with target-secret-file is rejected",
	  "[login iqn.2026-01.org.example:a]\nsecret-file = /a\none-way = yes\ntarget-secret-file = /b\n",
	  "[login iqn.2026-01.org.example:a]: one-way: cannot be combined with target-secret-file, which requires mutual CHAP, "
	  "test.conf:1" },
	{ "a map with an unknown policy is rejected", "[map 36]\npolicy = fastest\n",
	  "policy=fastest: must be default, failover, round-robin, round-robin-subset, "
	  "least-queue-depth, weighted-paths, least-blocks, least-delay, test.conf:2" },
	{ "a global option in a section for one map is rejected", "[map 36]\nread-only = yes\n",
	  "read-only: unknown option in [map 36]; see [map WWID] in pathd.conf(5), test.conf:2" },
	{ "a map section can make a cluster disk", "[map 36]\nreservation = yes\n", NULL },
	{ "a lun section without a LUN is rejected", "[lun iqn.2026-01.org.example:a]\nname = a\n",
	  "[lun iqn.2026-01.org.example:a]: the section name must be a target name and a LUN from 0 to 16383, test.conf:1" },
	{ "a LUN out of range is rejected", "[lun iqn.2026-01.org.example:a 16384]\n",
	  "[lun iqn.2026-01.org.example:a 16384]: the section name must be a target name and a LUN from 0 to 16383, test.conf:1" },
	{ "a lun section accepts only name", "[lun iqn.2026-01.org.example:a 1]\nuse = no\n",
	  "use: unknown option in [lun iqn.2026-01.org.example:a 1]; the only valid option is name, test.conf:2" },
	{ "the same name for a map and a LUN is rejected",
	  "[map 36]\nname = a\n[lun iqn.2026-01.org.example:a 1]\nname = a\n",
	  "[lun iqn.2026-01.org.example:a 1]: name=a: already assigned to another map in test.conf:1, test.conf:3" },
	{ "the same name for two maps is rejected", "[map 36]\nname = a\n[map 37]\nname = a\n",
	  "[map 37]: name=a: already assigned to another map in test.conf:1, test.conf:3" },

	{ "first-burst as large as max-burst", "[session]\nfirst-burst = 4KiB\nmax-burst = 4KiB\n",
	  NULL },
	{ "first-burst larger than max-burst", "[session]\nfirst-burst = 4097B\nmax-burst = 4KiB\n",
	  "first-burst=4097B: must be at most max-burst, which is 4KiB" },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	cleanup(config_freep) struct config *config = NULL;
	struct fault fault = { 0 };
	const int result = config_load_text("test.conf", row->text, &config, &fault);

	assert_string_equal(fault.text, row->error ? row->error : "");
	assert_int_equal(result, row->error ? -EINVAL : 0);
	assert_true(!config == (result < 0));
}

static struct config *load(const char *text)
{
	struct config *config = NULL;
	struct fault fault = { 0 };

	if (config_load_text("test.conf", text, &config, &fault) < 0)
		fail_msg("%s", fault.text);
	return config;
}

static void empty_file_gives_defaults(void **state)
{
	cleanup(config_freep) struct config *config = load("");
	const struct iscsi_offer *offer = &config->session.offer;

	assert_int_equal(config->daemon.plane, CONFIG_PLANE_AUTO);
	assert_string_equal(config->daemon.run_dir, "/run/pathd");
	assert_string_equal(config->daemon.control_group, "pathd");
	assert_false(config->daemon.unprivileged_status);
	assert_int_equal(config->session.timers.path_timeout_ms, 1000);
	assert_int_equal(config->session.reinstate_timeout_ms, 5000);
	assert_int_equal(config->session.reconnect_min_ms, 50);
	assert_int_equal(offer->header_digest, ISCSI_DIGEST_OFFER_NONE_CRC32C);
	assert_int_equal(offer->max_outstanding_r2t, 1);
	assert_true(offer->immediate_data && !offer->initial_r2t);
	assert_int_equal(config->chap.algorithms, 1 << 5 | 1 << 6 | 1 << 7 | 1 << 8);
	assert_int_equal(config->chap.exceptions, 0);
	assert_null(config->map.policy);
	assert_int_equal(config->map.no_path, CONFIG_NO_PATH_DEFAULT);
	assert_int_equal(config->nbd.socket_mode, 0);
}

static void empty_file_gives_reservation_defaults(void **state)
{
	cleanup(config_freep) struct config *config = load("");
	const struct config_reservation *reservation = &config->reservation;

	assert_true(reservation->cluster_id == 0 && reservation->node_id == 0);
	assert_int_equal(reservation->ids_from, CONFIG_IDS_STATIC);
	assert_int_equal(reservation->type, SCSI_PR_TYPE_NONE);
	assert_int_equal(reservation->aptpl, CONFIG_APTPL_AUTO);
	assert_int_equal(reservation->check_interval_ms, 4000);
	assert_int_equal(config->map.reservation, CONFIG_RESERVATION_AUTO);
}

static void reservation_options_are_parsed(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[reservation]\ncluster-id = aa-bb-cc-cc-bb-aa\nnode-id = 0xff\n"
		"ids-from = corosync\n"
		"[device \"IET/*\"]\nreservation = no\n");
	const struct config_reservation *reservation = &config->reservation;

	assert_true(reservation->cluster_id == 0xaabbccccbbaa);
	assert_int_equal(reservation->node_id, 255);
	assert_int_equal(reservation->ids_from, CONFIG_IDS_COROSYNC);
	assert_false(
		config_map_for(config, PRODUCT("IET", "VIRTUAL-DISK"), &(struct config_map){ 0 })
			->reservation);
	assert_true(config_map_for(config, PRODUCT("LIO-ORG", "disk0"), &(struct config_map){ 0 })
			    ->reservation);
}

/* The configuration file, commands and replies use the same name for each reservation type. */
static void reservation_type_names_are_accepted(void **state)
{
	for (enum scsi_pr_type type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	     type <= SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS; type++) {
		cleanup(config_freep) struct config *config = NULL;
		char text[80];

		snprintf(text, sizeof(text), "[reservation]\ntype = %s\n", scsi_pr_type_name(type));
		config = load(text);
		assert_int_equal(config->reservation.type, type);
	}
}

static void options_are_parsed(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[initiator]\nname = IQN.2026-01.org.example:Host\n"
		"[session]\nheader-digest = crc32c\n"
		"[chap]\nalgorithms = sha3-256, md5\nallow-short-secret = yes\n"
		"[map]\npolicy = 4\nno-path = queue\nfailback = manual\n"
		"[nbd]\nsocket-mode = 0600\n");

	assert_string_equal(config->initiator.name, "iqn.2026-01.org.example:host");
	assert_int_equal(config->session.offer.header_digest, ISCSI_DIGEST_OFFER_CRC32C);
	assert_int_equal(config->chap.algorithms, 1 << 5 | 1 << 8);
	assert_int_equal(config->chap.exceptions, ISCSI_CHAP_ALLOW_SHORT_SECRET);
	assert_ptr_equal(config->map.policy, policy_find("least-queue-depth"));
	assert_int_equal(config->map.no_path, PLANE_NO_PATH_QUEUE);
	assert_int_equal(config->map.failback, POLICY_FAILBACK_MANUAL);
	assert_int_equal(config->nbd.socket_mode, 0600);
}

static void no_path_accepts_a_time(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[map]\nno-path = queue\nno-path = 5min\n[device \"A/*\"]\nno-path = 30s\n"
		"[map 360014051234]\nno-path = 1h\n");

	assert_int_equal(config->map.no_path, PLANE_NO_PATH_TIMEOUT);
	assert_int_equal(config->map.no_path_timeout_ms, 300000);
	assert_int_equal(config->devices[0].map.no_path_timeout_ms, 30000);
}

static void short_reconnect_max_also_limits_the_first_delay(void **state)
{
	cleanup(config_freep) struct config *config = load("[session]\nreconnect-max = 20ms\n");

	assert_int_equal(config->session.reconnect_min_ms, 20);
}

static void only_hexadecimal_wwids_are_lowercased(void **state)
{
	cleanup(config_freep) struct config *config =
		load("[map 3600A]\nname = a\n[map 1ATA_Disk]\nname = b\n[map 8b.A]\nname = c\n");

	assert_non_null(config_objects_find(config->config_objects, CONFIG_OBJECT_MAP, "3600a"));
	assert_non_null(
		config_objects_find(config->config_objects, CONFIG_OBJECT_MAP, "1ATA_Disk"));
	assert_non_null(config_objects_find(config->config_objects, CONFIG_OBJECT_MAP, "8b.A"));
}

static void portal_login_and_map_sections_are_parsed(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[portal [2001:DB8::1]:3261]\ntime2wait = 2s\n"
		"[login IQN.2026-01.org.example:a-name-that-is-longer-than-inih-keeps-of-a-section]\n"
		"portal = 192.0.2.10\nsessions = 2\nfrom = eth0\nfrom = all\n"
		"[session]\npath-timeout = 4321ms\n"
		"[map 36]\nname = data\nno-path-timeout = 500ms\nuse = no\n");
	const struct config_object *portal = config_objects_find(config->config_objects,
								 CONFIG_OBJECT_PORTAL,
								 "[2001:db8::1]:3261");
	const struct config_object *login = config_objects_find(
		config->config_objects, CONFIG_OBJECT_LOGIN,
		"iqn.2026-01.org.example:a-name-that-is-longer-than-inih-keeps-of-a-section");
	const struct config_object *map = config_objects_find(config->config_objects,
							      CONFIG_OBJECT_MAP, "36");

	assert_int_equal(config->config_objects->count, 3);
	assert_non_null(portal);
	assert_int_equal(login_value(&portal->login.values, LOGIN_TIME2WAIT, 0), 2);
	assert_non_null(login);
	assert_int_equal(login->login.sessions, 2);
	assert_string_equal(login->login.portals[0].host, "192.0.2.10");
	assert_int_equal(login->login.from_count, 2);
	assert_string_equal(login->login.from[1], "all");
	assert_int_equal(config->session.timers.path_timeout_ms, 4321);
	assert_non_null(map);
	assert_string_equal(map->map.name, "data");
	assert_true(map->map.excluded);
	assert_int_equal(map->map.specified, STORE_MAP_NO_PATH);
	assert_int_equal(map->map.config.no_path_timeout_ms, 500);
	assert_string_equal(map->file, "test.conf");
}

static void device_section_inherits_from_map_section(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"\xef\xbb\xbf\f[device \"IET/*\"]\nretry-count = 7\npolicy = failover\n"
		"[device \"IET/SPECIAL\"]\nretry-count = 8\n"
		"[map]\nmarginal-failures = 3\nretry-count = 2\n");
	const struct config_map *map = config_map_for(config, PRODUCT("IET", "VIRTUAL-DISK"),
						      &(struct config_map){ 0 });

	assert_int_equal(map->plane.retries.count, 7);
	assert_int_equal(map->marginal.failures, 3); /* inherited from the later [map] */
	assert_string_equal(map->policy->name, "failover");
	map = config_map_for(config, PRODUCT("IET", "SPECIAL"),
			     &(struct config_map){
				     0 }); /* only the last matching section applies */
	assert_int_equal(map->plane.retries.count, 8);
	assert_null(map->policy);
	map = config_map_for(config, PRODUCT("LIO-ORG", "disk0"), &(struct config_map){ 0 });
	assert_ptr_equal(map, &config->map);
	assert_int_equal(map->plane.retries.count, 2);
}

#define TEXT(literal) .text = (char *)literal, .length = sizeof(literal) - 1

static void module_is_between_built_in_table_and_administrator(void **state)
{
	const struct config_file files[] = {
		{ "pathd.conf",
		  TEXT("[device A/own]\nretry-count = 3\npolicy = failover\nquirks = key-per-login\n") },
		{ "conf.d/00-built-in.conf",
		  TEXT("[device A/*]\nretry-count = 1\nno-path = queue\n") },
		{ "a.conf",
		  TEXT("[device A/*]\nretry-count = 2\nquirks = no-ordered\npath-selector = s 7 8\n"),
		  .is_module = true },
		{ "b.conf", TEXT("[daemon]\n"), .is_module = true },
	};
	cleanup(config_freep) struct config *config = NULL;
	char quirks[CONFIG_VALUES_SIZE];
	struct config_map map;

	assert_int_equal(config_load_files(files, 4, &config, NULL), 0);
	assert_int_equal(config->skipped_count, 1);
	assert_non_null(strstr(config->skipped[0].text, "only [device] sections, b.conf:1"));
	assert_string_equal(config_map_for(config, PRODUCT("A", "other"), &map)->module, "a.conf");
	assert_int_equal(map.plane.retries.count, 2);
	assert_int_equal(map.no_path, PLANE_NO_PATH_QUEUE);
	assert_string_equal(map.plane.selector, "s 2 7 8");
	config_format_quirks(NULL, config_map_for(config, PRODUCT("A", "own"), &map)->quirks,
			     quirks);
	assert_string_equal(quirks, "no-ordered, key-per-login");
	assert_int_equal(map.plane.retries.count, 3);
	assert_string_equal(map.plane.selector, "");
}

static void claim_follows_include_and_exclude_patterns(void **state)
{
	cleanup(config_freep) struct config *all =
		load("[claim]\ntransports = auto\nexclude = iscsi:IET/Control*\n");
	cleanup(config_freep) struct config *some = load(
		"[claim]\ntransports = auto\ninclude = NONE/*\ninclude =\ninclude = IET/*\ninclude = fc:LIO/*\n"
		"exclude = IET/secret\n");

	assert_int_equal(config_claims(all, "IET", "VIRTUAL-DISK", "iscsi", "3600a"),
			 CONFIG_CLAIM_IF_MULTIPATH);
	assert_int_equal(config_claims(all, "IET", "Controller", "iscsi", "3600a"),
			 CONFIG_CLAIM_NO);
	assert_int_equal(config_claims(all, "IET", "Controller", "fc", "3600a"),
			 CONFIG_CLAIM_IF_MULTIPATH);
	assert_int_equal(config_claims(some, "IET", "VIRTUAL-DISK", "iscsi", "3600a"),
			 CONFIG_CLAIM_IF_MULTIPATH);
	assert_int_equal(config_claims(some, "IET", "VIRTUAL-DISK", "sas", "3600a"),
			 CONFIG_CLAIM_IF_MULTIPATH);
	assert_int_equal(config_claims(some, "IET", "secret", "iscsi", "3600a"), CONFIG_CLAIM_NO);
	assert_int_equal(config_claims(some, "LIO", "disk", "iscsi", "3600a"), CONFIG_CLAIM_NO);
	/* fc is explicit */
	assert_int_equal(config_claims(some, "LIO", "disk", "fc", "3600a"), CONFIG_CLAIM_YES);
	/* The empty "include =" line cleared this pattern. */
	assert_int_equal(config_claims(some, "NONE", "disk", "iscsi", "3600a"), CONFIG_CLAIM_NO);
	/* Local disks are claimed only if a pattern names their transport. */
	assert_int_equal(config_claims(all, "ATA", "disk", "ata", "3600a"), CONFIG_CLAIM_NO);
	assert_int_equal(config_claims(all, "Generic", "reader", "usb", "3600a"), CONFIG_CLAIM_NO);
	assert_true(config_claims_non_iscsi(all));
}

static void device_section_accepts_regular_expressions(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[device \"~^(HP|HPE)$/~MSA [12]0[456]0 (SAN|SAS|FC/iSCSI|iSCSI)\"]\nretry-count = 7\n"
		"[device \"!~^HP/*\"]\nretry-count = 8\n");

	assert_int_equal(config_map_for(config, PRODUCT("HPE", "MSA 2050 SAN"),
					&(struct config_map){ 0 })
				 ->plane.retries.count,
			 7);
	assert_ptr_equal(config_map_for(config, PRODUCT("HPE", "MSA 2070 SAN"),
					&(struct config_map){ 0 }),
			 &config->map);
	assert_int_equal(config_map_for(config, PRODUCT("IET", "disk"), &(struct config_map){ 0 })
				 ->plane.retries.count,
			 8);
}

static void except_cancels_only_exclude_patterns_with_the_same_prefix(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[claim]\nexclude = */*\nexcept = ~^(A|B)$/*\nexclude = fc:*/*\n"
		"exclude = wwid:~^36[[:digit:]]\nexcept = wwid:3600a\n");

	assert_int_equal(config_claims(config, "A", "x", "iscsi", "3600a"),
			 CONFIG_CLAIM_IF_MULTIPATH);
	assert_int_equal(config_claims(config, "B", "x", "iscsi", "2abc"),
			 CONFIG_CLAIM_IF_MULTIPATH);
	assert_int_equal(config_claims(config, "A", "x", "iscsi", "3600b"), CONFIG_CLAIM_NO);
	assert_int_equal(config_claims(config, "A", "x", "fc", "3600a"), CONFIG_CLAIM_NO);
	assert_int_equal(config_claims(config, "C", "x", "iscsi", "3600a"), CONFIG_CLAIM_NO);
}

/* Otherwise a reload would report the pattern as changed. */
static void fail_for_change(void *spelling, const char *option)
{
	fail_msg("%s differs in\n%s", option, (const char *)spelling);
}

static void spellings_give_the_settings_of_the_clean_file(void **state)
{
	static const char *const spellings[] = {
		"\xef\xbb\xbf[claim]\r\nexclude = iscsi:IET/*\r\n[map]\r\nread-only = yes\r\n"
		"name-prefix = san\r\n[device \"A/B C\"]\r\npolicy = failover\r\n[map 3600a]\r\n"
		"no-path = fail\r\n[portal 192.0.2.1]\r\nlogin = all\r\nheader-digest = crc32c",
		"[claim] # [x]\nexclude = iscsi:IET/*\t# a = b\n[map];\nread-only = yes #\n"
		"name-prefix = san # c\n[device \"A/B C\"] # \"d\"\npolicy = failover ; e\n"
		"[map 3600a]#\nno-path = fail # f\n[portal 192.0.2.1]\nlogin = all # g\n"
		"header-digest = crc32c # h\n",
		"[claim]\nexclude = \"iscsi:IET/*\" # a\n[map]\nread-only = 'yes'\n"
		"name-prefix = \"san\"\n[device 'A/B C']\npolicy = \"failover\"\n[map \"3600a\"]\n"
		"no-path = \"fail\"\n[portal \"192.0.2.1\"]\nlogin = 'all'\nheader-digest = 'crc32c'\n",
		"[ claim ]\n\texclude\t=\tiscsi: IET / *\n[map\t]\nread-only=yes\nname-prefix=san \n"
		"[ device\t\"A/B C\" ]\npolicy=failover\n[map   3600a ]\nno-path=fail\n"
		"[ portal\t192.0.2.1 ]\nlogin=all\nheader-digest=crc32c\n",
		"[CLAIM]\nExclude = iSCSI:IET/*\n[Map]\nREAD-ONLY = Yes\nname-prefix = san\n"
		"[Device\"A/B C\"]\nPolicy = Failover\n[MAP 3600A]\nno-path = FAIL\n"
		"[Portal 192.0.2.1]\nLogin = All\nheader-digest = CRC32C\n",
	};
	cleanup(config_freep) struct config *clean = load(spellings[0]);
	const struct config_object *expected = clean->config_objects->all;

	assert_int_equal(config_claims(clean, "IET", "DISK", "iscsi", "3600b"), CONFIG_CLAIM_NO);
	assert_true(clean->map.read_only && expected[1].login.all_targets);
	for (size_t i = 1; i < ARRAY_SIZE(spellings); i++) {
		cleanup(config_freep) struct config *config = load(spellings[i]);
		const struct config_object *objects = config->config_objects->all;

		config_visit_changes(clean, config, fail_for_change, (void *)spellings[i]);
		assert_string_equal(objects[0].name, expected[0].name);
		assert_true(config_object_same_settings(&objects[0].map, &expected[0].map));
		assert_string_equal(objects[1].name, expected[1].name);
		assert_memory_equal(&objects[1].login, &expected[1].login,
				    sizeof(objects[1].login));
	}
}

static void number_sign_stays_in_a_word_in_quotes_and_in_a_chap_name(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[initiator]\nalias = \"rack #3\" # a\n[chap]\ndiscovery-secret-file = /a#b\n"
		"discovery-user = \"a\" #b\n");

	assert_string_equal(config->initiator.alias, "rack #3");
	assert_string_equal(config->chap.discovery_secret_file, "/a#b");
	assert_string_equal(config->chap.discovery_user, "\"a\" #b");
}

static void only_a_hexadecimal_wwid_matches_in_any_case(void **state)
{
	cleanup(config_freep) struct config *config =
		load("[claim]\nexclude = wwid:3600A*\nexclude = wwid:1ATA_B\n");

	assert_int_equal(config_claims(config, "A", "B", "iscsi", "3600ab"), CONFIG_CLAIM_NO);
	assert_int_not_equal(config_claims(config, "A", "B", "iscsi", "1ata_b"), CONFIG_CLAIM_NO);
}

static void no_list_of_values_is_cut_off(void **state)
{
	struct config_option_info info;

	for (size_t i = 0; config_option_at(i, &info); i++)
		assert_true(strlen(info.values) < sizeof(info.values) - 1);
}

static void pattern_has_no_bytes_of_previous_pattern(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[claim]\ninclude = scsi_debug:a long vendor/and a long product\nexclude = A/b\n");
	const struct config_pattern wanted = { .vendor = "A", .product = "b", .transport = "*" };

	assert_memory_equal(&config->claim.exclude[0], &wanted, sizeof(wanted));
}

static void claim_follows_transports_option(void **state)
{
	cleanup(config_freep) struct config *usual = load("");
	cleanup(config_freep) struct config *coexisting =
		load("[daemon]\ncoexist-with-multipathd = yes\n");
	cleanup(config_freep) struct config *iscsi = load("[claim]\ntransports = iscsi\n");
	cleanup(config_freep) struct config *named =
		load("[claim]\ntransports = iscsi\ninclude = */*\ninclude = fc:*/*\n");
	cleanup(config_freep) struct config *none =
		load("[claim]\ntransports = none\ninclude = fc:*/*\n");

	assert_int_equal(config_claims(iscsi, "IET", "VIRTUAL-DISK", "iscsi", "3600a"),
			 CONFIG_CLAIM_IF_MULTIPATH);
	assert_int_equal(config_claims(iscsi, "IET", "VIRTUAL-DISK", "fc", "3600a"),
			 CONFIG_CLAIM_NO);
	assert_false(config_claims_non_iscsi(iscsi));
	assert_int_equal(config_claims(usual, "IET", "VIRTUAL-DISK", "fc", "3600a"),
			 CONFIG_CLAIM_IF_MULTIPATH);
	assert_int_equal(config_claims(coexisting, "IET", "VIRTUAL-DISK", "fc", "3600a"),
			 CONFIG_CLAIM_NO);
	assert_false(config_claims_non_iscsi(coexisting));
	assert_int_equal(config_claims(named, "IET", "VIRTUAL-DISK", "iscsi", "3600a"),
			 CONFIG_CLAIM_IF_MULTIPATH);
	assert_int_equal(config_claims(named, "IET", "VIRTUAL-DISK", "fc", "3600a"),
			 CONFIG_CLAIM_YES);
	assert_int_equal(config_claims(named, "IET", "VIRTUAL-DISK", "sas", "3600a"),
			 CONFIG_CLAIM_NO);
	assert_true(config_claims_non_iscsi(named));
	assert_int_equal(config_claims(none, "IET", "VIRTUAL-DISK", "iscsi", "3600a"),
			 CONFIG_CLAIM_NO);
	assert_int_equal(config_claims(none, "IET", "VIRTUAL-DISK", "fc", "3600a"),
			 CONFIG_CLAIM_NO);
	assert_false(config_claims_non_iscsi(none));
}

static void reload_reports_changed_start_only_option(void **state)
{
	cleanup(config_freep) struct config *old = load("");
	cleanup(config_freep) struct config *live = load("[session]\npath-timeout = 100ms\n");
	cleanup(config_freep) struct config *fixed = load("[daemon]\nadopt = all\n");
	cleanup(config_freep) struct config *same = load("[daemon]\nrun-dir = /run/pathd\n");

	assert_null(config_keep_fixed(old, live));
	assert_null(config_keep_fixed(old, same));
	assert_string_equal(config_keep_fixed(old, fixed), "daemon.adopt");
}

static void reload_reports_first_include_of_another_transport(void **state)
{
	cleanup(config_freep) struct config *old = load("[claim]\ntransports = iscsi\n");
	cleanup(config_freep) struct config *new =
		load("[claim]\ntransports = iscsi\ninclude = fc:*/*\n");

	assert_string_equal(config_keep_fixed(old, new), "claim.include");
	assert_null(config_keep_fixed(new, old));
}

/* An administrator who revokes access must be warned that it remains until a restart. */
static void reload_reports_changed_access_options(void **state)
{
	cleanup(config_freep) struct config *open =
		load("[daemon]\nallow-unprivileged-status = yes\n");
	cleanup(config_freep) struct config *closed = load("");
	cleanup(config_freep) struct config *root_only = load("[daemon]\ncontrol-group =\n");

	assert_string_equal(config_keep_fixed(closed, root_only), "daemon.control-group");
	assert_string_equal(config_keep_fixed(open, closed), "daemon.allow-unprivileged-status");
}

/* A reload must not change a start-only option. */
static void reload_keeps_start_only_options(void **state)
{
	cleanup(config_freep) struct config *old = load("[claim]\ntransports = iscsi\n");
	cleanup(config_freep) struct config *new =
		load("[session]\npath-timeout = 100ms\n[reservation]\naptpl = yes\n");

	assert_string_equal(config_keep_fixed(old, new), "claim.transports");
	assert_int_equal(new->claim.transports, CONFIG_TRANSPORTS_ISCSI);
	assert_int_equal(new->session.timers.path_timeout_ms, 100); /* live options do change */
	assert_int_equal(new->reservation.aptpl, CONFIG_APTPL_YES);
}

static void write_file(const char *path, const char *text)
{
	FILE *file = fopen(path, "we");

	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	fclose(file);
}

static void dropins_override_main_file_in_name_order(void **state)
{
	char dir[] = "/tmp/pathd-test-XXXXXX";
	char conf[64];
	char dropins[64];
	char file[96];
	struct config *config = NULL;
	struct fault fault = { 0 };

	assert_non_null(mkdtemp(dir));
	snprintf(conf, sizeof(conf), "%s/pathd.conf", dir);
	snprintf(dropins, sizeof(dropins), "%s/conf.d", dir);

	assert_int_equal(config_load(conf, false, dropins, &config, &fault), 0);
	config_free(config);
	config = NULL;
	assert_int_equal(config_load(conf, true, dropins, &config, &fault), -ENOENT);
	assert_null(config);

	write_file(conf, "[session]\npath-timeout = 200ms\nnop-interval = 300ms\n");
	assert_int_equal(mkdir(dropins, 0700), 0);
	snprintf(file, sizeof(file), "%s/20.conf", dropins);
	write_file(file, "[session]\npath-timeout = 400ms\n");
	snprintf(file, sizeof(file), "%s/10.conf", dropins);
	write_file(file, "[session]\npath-timeout = 350ms\nnop-interval = 350ms\n");
	snprintf(file, sizeof(file), "%s/30.conf.bak", dropins);
	write_file(file, "not read");
	assert_int_equal(config_load(conf, true, dropins, &config, &fault), 0);
	assert_int_equal(config->session.timers.path_timeout_ms, 400);
	assert_int_equal(config->session.timers.nop_interval_ms, 350);
	config_free(config);
	config = NULL;

	snprintf(file, sizeof(file), "%s/10.conf", dropins);
	write_file(file, "[session]\n\npath-timeout = 0\n");
	assert_int_equal(config_load(conf, true, dropins, &config, &fault), 0);
	assert_int_equal(config_check(config, &fault), -EINVAL);
	assert_string_equal(fault.text, "path-timeout=0: must be 100ms to 10min, conf.d/10.conf:3");
	config_free(take(config));

	/* An unreadable file may contain a protective line. */
	unlink(file);
	assert_int_equal(symlink("missing", file), 0);
	assert_int_equal(config_load(conf, true, dropins, &config, &fault), -ENOENT);
	assert_null(config);

	unlink(file);
	snprintf(file, sizeof(file), "%s/20.conf", dropins);
	unlink(file);
	snprintf(file, sizeof(file), "%s/30.conf.bak", dropins);
	unlink(file);
	unlink(conf);
	rmdir(dropins);
	rmdir(dir);
}

/* The help text is a valid configuration file that shows the default of every option. */
static void help_text_parses_to_defaults(void **state)
{
	cleanup(config_freep) struct config *from_help = NULL;
	cleanup(config_freep) struct config *none = config_new();
	cleanup(freep) char *text = NULL;
	size_t size = 0;
	FILE *stream = open_memstream(&text, &size);
	struct fault fault = { 0 };

	config_print_help(stream);
	fclose(stream);
	for (char *at = text; *at; at++) /* `#key = value` becomes `key = value` */
		if (at[0] == '\n' && at[1] == '#' && at[2] != ' ')
			at[1] = ' ';
	if (config_load_text("help", text, &from_help, &fault) < 0)
		fail_msg("%s", fault.text);
	assert_false(none->session.timers.sets_disk_timeout);
	none->session.timers.sets_disk_timeout = true; /* the text names command-timeout */
	assert_memory_equal(from_help, none, offsetof(struct config, devices));
}

static void options_of_other_plane_are_listed_as_ignored(void **state)
{
	cleanup(config_freep) struct config *config = load(
		"[map]\ndiscard = no\nretry-count = 7\n"
		"partitions = no\nallow-second-user = yes\nfailback = manual\n");
	char text[100];

	config_ignored_options(config, "kernel", text, sizeof(text));
	assert_string_equal(text, "retry-count, discard");
	config_ignored_options(config, "engine", text, sizeof(text));
	assert_string_equal(text, "partitions, allow-second-user");
	config_ignored_options(config, "kernel", text, 15); /* truncated to fit the buffer */
	assert_string_equal(text, "retry-count, d");
}

int main(void)
{
	static const struct CMUnitTest others[] = {
		cmocka_unit_test(empty_file_gives_defaults),
		cmocka_unit_test(options_are_parsed),
		cmocka_unit_test(empty_file_gives_reservation_defaults),
		cmocka_unit_test(reservation_options_are_parsed),
		cmocka_unit_test(reservation_type_names_are_accepted),
		cmocka_unit_test(no_path_accepts_a_time),
		cmocka_unit_test(short_reconnect_max_also_limits_the_first_delay),
		cmocka_unit_test(only_hexadecimal_wwids_are_lowercased),
		cmocka_unit_test(portal_login_and_map_sections_are_parsed),
		cmocka_unit_test(device_section_inherits_from_map_section),
		cmocka_unit_test(device_section_accepts_regular_expressions),
		cmocka_unit_test(except_cancels_only_exclude_patterns_with_the_same_prefix),
		cmocka_unit_test(claim_follows_include_and_exclude_patterns),
		cmocka_unit_test(claim_follows_transports_option),
		cmocka_unit_test(options_of_other_plane_are_listed_as_ignored),
		cmocka_unit_test(reload_reports_changed_start_only_option),
		cmocka_unit_test(reload_reports_first_include_of_another_transport),
		cmocka_unit_test(reload_reports_changed_access_options),
		cmocka_unit_test(reload_keeps_start_only_options),
		cmocka_unit_test(spellings_give_the_settings_of_the_clean_file),
		cmocka_unit_test(number_sign_stays_in_a_word_in_quotes_and_in_a_chap_name),
		cmocka_unit_test(only_a_hexadecimal_wwid_matches_in_any_case),
		cmocka_unit_test(no_list_of_values_is_cut_off),
		cmocka_unit_test(pattern_has_no_bytes_of_previous_pattern),
		cmocka_unit_test(dropins_override_main_file_in_name_order),
		cmocka_unit_test(module_is_between_built_in_table_and_administrator),
		cmocka_unit_test(help_text_parses_to_defaults),
	};
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("config", tests, NULL, NULL) +
	       cmocka_run_group_tests_name("config loading", others, NULL, NULL);
}
