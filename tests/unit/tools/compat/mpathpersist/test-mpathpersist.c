/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests pathd-mpathpersist as lvmpersist and fence_mpath call it: its daemon calls, and the output
 * that their patterns must match.
 */
#include <dirent.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"

#include "lib/client.h"
#include "unit/tools/fake-pathd.h"
#include "compat/mpathpersist/persist.h"
#include "compat/mpathpersist/print.h"

#define OWN "aabbccccbbaa0001"
#define CONFLICT \
	"persistent reserve out: scsi status: Reservation Conflict\nPR out: command failed\n"
#define SCSI(rest)                                                      \
	{                                                               \
		"ScsiCommand", "{\"parameters\":{\"status\":" rest "}}" \
	}
#define SENSE(key, code) SCSI("2,\"sense\":\"7000" key "000000000a00000000" code "00000000\"")
#define DATA(bytes) SCSI("0,\"data\":\"" bytes "\"")
#define REFUSED(code)                                                                                      \
	{                                                                                                  \
		"ScsiCommand",                                                                             \
			"{\"error\":\"org.pathd.Failed\",\"parameters\":{\"reason\":\"no\",\"code\":" code \
			"}}"                                                                               \
	}
#define SENT(cdb, keys) "\"cdb\":\"" cdb "00000000001800\",\"data_out\":\"" keys
#define NO_KEY "0000000000000000"
#define FAILED "PR out: command failed\n"

struct row {
	const char *name;
	const char *line;
	struct fake_reply replies[FAKE_REPLIES_MAX];
	enum persist_status status;
	const char *out;
	const char *calls; /* substring of the daemon calls; "": no call is made */
};

static const struct row rows[] = {
	{ "the caller's key is passed on with its flags",
	  "-o -I -S 123abc -Z -Y data",
	  { SCSI("0") },
	  PERSIST_DONE,
	  "",
	  "\"cdb\":\"5f060000000000001800\","
	  "\"data_out\":\"00000000000000000000000000123abc0000000005000000\"" },
	{ "a conflict with the caller's key is reported",
	  "-o -R -T1 -K 1 data",
	  { SCSI("24") },
	  PERSIST_CONFLICT,
	  CONFLICT,
	  "5f0101" },
	{ "ILLEGAL REQUEST with the caller's key is reported",
	  "-o -L -T1 -K 1 data",
	  { SCSI("2,\"sense\":\"700005000000000a00000000260400000000\"") },
	  PERSIST_ILLEGAL,
	  FAILED,
	  "5f0201" },
	{ "the keys of a map without a key are read",
	  "-i -k data",
	  { SCSI("0,\"data\":\"00000002000000080000000000000007\"") },
	  PERSIST_DONE,
	  "  PR generation=0x2, \t1 registered reservation key follows:\n    0x7\n",
	  "5e00" },
	{ "LVM registers",
	  "--out --register-ignore --param-sark=0xAABBCCCCBBAA0001 data",
	  { SCSI("0") },
	  PERSIST_DONE,
	  "",
	  SENT("5f0600", NO_KEY OWN) },
	{ "LVM unregisters",
	  "--out --register --param-rk=0x" OWN " data",
	  { SCSI("0") },
	  PERSIST_DONE,
	  "",
	  SENT("5f0000", OWN NO_KEY) },
	{ "LVM preempts a host's key",
	  "--out --preempt-abort --param-sark=0xaabbccccbbaa0002 --param-rk=0x" OWN
	  " --prout-type=7 data",
	  { SCSI("0") },
	  PERSIST_DONE,
	  "",
	  SENT("5f0507", OWN "aabbccccbbaa0002") },
	{ "LVM clears",
	  "--out --clear --param-rk=0x" OWN " data",
	  { SCSI("0") },
	  PERSIST_DONE,
	  "",
	  SENT("5f0300", OWN NO_KEY) },
	{ "fence_mpath reserves",
	  "-o --reserve --prout-type=5 --param-rk=" OWN " -d data",
	  { SCSI("0") },
	  PERSIST_DONE,
	  "",
	  SENT("5f0105", OWN NO_KEY) },
	{ "release",
	  "-oLK " OWN " -T7 data",
	  { SCSI("0") },
	  PERSIST_DONE,
	  "",
	  SENT("5f0207", OWN NO_KEY) },
	{ "a change of a cluster disk is illegal",
	  "-o -G -S " OWN " data",
	  { REFUSED("22") },
	  PERSIST_ILLEGAL,
	  FAILED,
	  "5f00" },
	{ "an unresponsive LUN is not ready",
	  "-o -G -S " OWN " data",
	  { REFUSED("61") },
	  PERSIST_NOT_READY,
	  FAILED,
	  "5f00" },
	{ "a LUN without reservation support is unsupported",
	  "-o -G -S " OWN " data",
	  { SENSE("05", "2000") },
	  PERSIST_UNSUPPORTED,
	  FAILED,
	  "5f00" },
	{ "each registration is printed on one line",
	  "-i -k -d data",
	  { DATA("0000001a00000018" OWN OWN "000000001a2b0003") },
	  PERSIST_DONE,
	  "  PR generation=0x1a, \t3 registered reservation keys follow:\n"
	  "    0xaabbccccbbaa0001\n    0xaabbccccbbaa0001\n    0x1a2b0003\n",
	  "5e00" },
	{ "an empty key list",
	  "--in --read-keys data",
	  { DATA("0000001a00000000") },
	  PERSIST_DONE,
	  "  PR generation=0x1a, \t0 registered reservation key.\n",
	  "5e00" },
	{ "a reservation that one node holds",
	  "-i -r data",
	  { DATA("0000001a00000010" OWN "0000000000050000") },
	  PERSIST_DONE,
	  "  PR generation=0x1a, Reservation follows:\n   Key = 0xaabbccccbbaa0001\n"
	  "  scope = LU_SCOPE, type = Write Exclusive, registrants only\n",
	  "5e01" },
	{ "an all registrants reservation",
	  "-i -r data",
	  { DATA("0000001a00000010" NO_KEY "0000000000070000") },
	  PERSIST_DONE,
	  "  PR generation=0x1a, Reservation follows:\n   Key = 0x0\n"
	  "  scope = LU_SCOPE, type = Write Exclusive, all registrants\n",
	  "5e01" },
	{ "no reservation",
	  "-ir data",
	  { DATA("0000001a00000000") },
	  PERSIST_DONE,
	  "  PR generation=0x1a, there is NO reservation held \n",
	  "5e01" },
	{ "unreadable keys are an error, not an empty list",
	  "-i -k data",
	  { REFUSED("61") },
	  PERSIST_NOT_READY,
	  "",
	  "5e00" },
	{ "a reservation that was not read is not \"none\"",
	  "-i -r data",
	  { SENSE("02", "0400") },
	  PERSIST_NOT_READY,
	  "",
	  "5e01" },
	{ "a file that is not a device", "-i -k /dev/null", { { 0 } }, PERSIST_NO_FILE, "", "" },
	{ "both --in and --out", "-i -o -k data", { { 0 } }, PERSIST_SYNTAX, "", "" },
	{ "no service action", "-i data", { { 0 } }, PERSIST_SYNTAX, "", "" },
	{ "two service actions", "-i -k -r data", { { 0 } }, PERSIST_SYNTAX, "", "" },
	{ "no device", "-i -k", { { 0 } }, PERSIST_SYNTAX, "", "" },
	{ "an invalid key", "-o -G -S key data", { { 0 } }, PERSIST_SYNTAX, "", "" },
	{ "an unknown option", "-i -k --batch-file=x data", { { 0 } }, PERSIST_SYNTAX, "", "" },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct fake_pathd *daemon = fake_pathd_start(row->replies);
	char *line = strdup(row->line);
	char *words[16] = { "mpathpersist" };
	char *text = NULL;
	char *errors_text = NULL;
	size_t length;
	FILE *out = open_memstream(&text, &length);
	FILE *errors = open_memstream(&errors_text, &length);
	char *rest = NULL;
	char *calls;
	int count = 1;
	enum persist_status status;

	for (char *word = strtok_r(line, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
		words[count++] = word;
	status = persist_main(count, words, out, errors);
	fclose(out);
	fclose(errors);
	calls = fake_pathd_stop(daemon);
	assert_string_equal(text, row->out);
	assert_int_equal(status, row->status);
	assert_true(*row->calls ? strstr(calls, row->calls) != NULL : *calls == '\0');
	assert_null(strstr(calls, "as_node"));
	assert_int_equal(*errors_text == '\0', status == PERSIST_DONE);
	free(calls);
	free(errors_text);
	free(text);
	free(line);
}

/* LIO's response to REPORT CAPABILITIES. */
static const uint8_t capabilities[] = { 0x00, 0x08, 0x1d, 0x90, 0xea, 0x01, 0x00, 0x00 };

static void capabilities_and_full_status_are_printed(void **state)
{
	uint8_t status[8 + 24 + 48] = { [3] = 7, [7] = 24 + 48 };
	uint8_t *one = status + 8;
	char *text = NULL;
	size_t length;
	FILE *out = open_memstream(&text, &length);

	put_be64(one, 0xaabbccccbbaa0001);
	one[12] = 0x01; /* holder */
	one[13] = 0x05;
	put_be16(one + 18, 2);
	put_be32(one + 20, 48);
	one[24] = 0x45;
	put_be16(one + 26, 44);
	strcpy((char *)one + 28, "iqn.a,i,0x800000020000");
	assert_int_equal(print_capabilities(out, capabilities, sizeof(capabilities)), 0);
	assert_int_equal(print_full_status(out, status, sizeof(status)), 0);
	assert_int_equal(print_full_status(out, status, 7), -EPROTO);
	fclose(out);
	assert_non_null(strstr(text, "(PTPL_C): 1\n"));
	assert_non_null(strstr(text, "      Write Exclusive, all registrants: 1\n"));
	assert_non_null(strstr(text,
			       "  PR generation=0x7 \n   Key = 0xaabbccccbbaa0001\n"
			       "      All target ports bit clear\n"
			       "      Relative port address: 0x2\n"
			       "      << Reservation holder >>\n"
			       "      scope: LU_SCOPE,  type: Write Exclusive, registrants "
			       "only\n"
			       "   iSCSI world wide unique port id: iqn.a,i,0x800000020000\n"));
	free(text);
}

/* Any existing block device serves as the map's device. */
static void device_number_resolves_to_map(void **state)
{
	DIR *dir = opendir("/sys/dev/block");
	struct dirent *entry = NULL;
	unsigned int numbers[2] = { 0 };
	char link[300];
	char target[256] = "";
	char reply[600];
	struct fake_reply replies[] = { { "ListMaps", reply }, { 0 } };
	char map[MAP_NAME_SIZE] = "";
	struct fault fault = { 0 };
	struct fake_pathd *daemon;

	while (dir && (entry = readdir(dir)) && *entry->d_name == '.')
		;
	if (!entry) {
		if (dir)
			closedir(dir);
		skip();
	}
	assert_int_equal(sscanf(entry->d_name, "%u:%u", &numbers[0], &numbers[1]), 2);
	snprintf(link, sizeof(link), "/sys/dev/block/%s", entry->d_name);
	closedir(dir);
	assert_true(readlink(link, target, sizeof(target) - 1) > 0);
	snprintf(reply, sizeof(reply),
		 "{\"parameters\":{\"maps\":[{\"name\":\"a\",\"device\":\"\"},"
		 "{\"name\":\"b\",\"device\":\"%s\"}]}}",
		 basename(target));
	daemon = fake_pathd_start(replies);
	assert_int_equal(map_of_device(pathd_socket(), makedev(numbers[0], numbers[1]), 5000, map,
				       &fault),
			 0);
	assert_string_equal(map, "b");
	strcpy(reply, "{\"parameters\":{\"maps\":[]}}");
	assert_int_equal(map_of_device(pathd_socket(), makedev(numbers[0], numbers[1]), 5000, map,
				       &fault),
			 -ENODEV);
	assert_int_equal(map_of_device(pathd_socket(), makedev(4095, 1), 5000, map, &fault),
			 -ENODEV);
	free(fake_pathd_stop(daemon));
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 2] = {
		cmocka_unit_test(capabilities_and_full_status_are_printed),
		cmocka_unit_test(device_number_resolves_to_map),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 2].name = rows[i].name;
		tests[i + 2].test_func = check_row;
		tests[i + 2].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("mpathpersist", tests, NULL, NULL);
}
