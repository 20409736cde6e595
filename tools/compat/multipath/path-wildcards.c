/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The format wildcards for paths, and the helpers that all wildcard tables share. */
#include <inttypes.h>
#include <json-c/json.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "lib/json.h"
#include "view.h"
#include "wildcards.h"
#include "wildcards-internal.h"

#define UNKNOWN "[undef]"

/* ---- helpers for all tables ---- */

void multipath_put(char *field, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(field, MULTIPATH_FIELD_SIZE, format, arguments);
	va_end(arguments);
}

void multipath_copy(char *field, const char *text)
{
	*(char *)mempcpy(field, text, strnlen(text, MULTIPATH_FIELD_SIZE - 1)) = '\0';
}

void multipath_put_size(char *field, int64_t bytes)
{
	const char *unit = "KMGTP";
	double size = (double)bytes / 1024;

	while (size >= 1024 && unit[1]) {
		size /= 1024;
		unit++;
	}
	multipath_put(field, "%.*f%c", size < 10, size, *unit);
}

void multipath_put_file(char *field, const struct multipath_view *view, const char *disk,
			const char *file, const char *fallback)
{
	char text[MULTIPATH_FIELD_SIZE];

	multipath_disk_text(view, disk, file, text, sizeof(text));
	multipath_copy(field, *text ? text : fallback);
}

void multipath_field(const struct multipath_wildcard *wildcard, const struct multipath_item *item,
		     char field[MULTIPATH_FIELD_SIZE])
{
	*field = '\0';
	if (wildcard->write)
		wildcard->write(item, field);
	else
		multipath_copy(field, text_of(item->path ? item->path->path : item->map->map,
					      wildcard->member));
}

int64_t multipath_group_of(const struct multipath_path *path)
{
	return has(path->path, "group") ? number_of(path->path, "group") : -1;
}

int multipath_priority(const struct multipath_path *path)
{
	static const struct {
		const char *access;
		int priority;
	} rows[] = { { "optimized", 50 }, { "non_optimized", 10 }, { "standby", 1 } };
	const char *access = text_of(path->path, "access");

	if (!flag_of(path->path, "alua"))
		return 1;
	/* Like the alua prioritizer, ignore the preferred bit of an optimized port. */
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (strcmp(access, rows[i].access) == 0)
			return rows[i].priority +
			       (i > 0 && flag_of(path->path, "target_preferred") ? 80 : 0);
	return 0;
}

/* ---- addresses and names of a path ---- */

static const char *disk(const struct multipath_item *item)
{
	return text_of(item->path->path, "device");
}

static struct json_object *lu(const struct multipath_item *item)
{
	return item->map ? item->map->map : NULL;
}

static bool is_iscsi(const struct multipath_item *item)
{
	return strcmp(text_of(item->path->session, "transport"), "iscsi") == 0 ||
	       *text_of(item->path->session, "portal"); /* iSER or an offload HBA */
}

static void write_wwid(const struct multipath_item *item, char *field)
{
	multipath_copy(field, text_of(lu(item) ?: item->path->path, "wwid"));
}

static void write_address(const struct multipath_item *item, char *field)
{
	multipath_disk_address(item->path->view, disk(item), field, MULTIPATH_FIELD_SIZE);
	if (!*field)
		multipath_copy(field, "#:#:#:#");
}

static void write_disk(const struct multipath_item *item, char *field)
{
	multipath_copy(field, *disk(item) ? disk(item) : "-");
}

static void write_dev_t(const struct multipath_item *item, char *field)
{
	multipath_put_file(field, item->path->view, disk(item), "dev", "#:#");
}

/* The kernel's LUN includes the address method, and has its 16-bit levels in reverse order. */
static void write_lun(const struct multipath_item *item, char *field)
{
	char address[64];
	const char *last;
	uint64_t lun = (uint64_t)number_of(item->path->path, "lun");

	multipath_disk_address(item->path->view, disk(item), address, sizeof(address));
	last = strrchr(address, ':');
	if (last)
		lun = strtoull(last + 1, NULL, 10);
	multipath_put(field, "0x%016" PRIx64, (lun & 0xffff) << 48 | (lun & 0xffff0000) << 16);
}

static void write_target_port_group(const struct multipath_item *item, char *field)
{
	multipath_copy(field, UNKNOWN);
	if (has(item->path->path, "target_port_group"))
		multipath_put(field, "0x%04x",
			      (unsigned int)number_of(item->path->path, "target_port_group"));
}

static void write_map(const struct multipath_item *item, char *field)
{
	multipath_copy(field, item->map ? text_of(lu(item), "name") : "[orphan]");
}

static void write_protocol(const struct multipath_item *item, char *field)
{
	const char *transport = is_iscsi(item) ? "iscsi"
					       : text_of(item->path->session, "transport");

	multipath_put(field, "scsi:%s",
		      strcmp(transport, "fc") == 0 ? "fcp"
		      : *transport                 ? transport
						   : "unspec");
}

/* For iSCSI, the host adapter is the local address without the port. */
static void write_adapter(const struct multipath_item *item, char *field)
{
	char *port;

	multipath_copy(field, text_of(item->path->session, "local"));
	port = strrchr(field, ':');
	if (port)
		*port = '\0';
	if (!*field)
		multipath_copy(field, UNKNOWN);
}

static void write_target_node(const struct multipath_item *item, char *field)
{
	multipath_copy(field, is_iscsi(item) ? text_of(item->path->path, "target") : UNKNOWN);
}

static void write_target_port(const struct multipath_item *item, char *field)
{
	multipath_copy(field, is_iscsi(item) ? UNKNOWN : text_of(item->path->path, "target"));
}

static void write_unknown(const struct multipath_item *item, char *field)
{
	multipath_copy(field, UNKNOWN);
}

static void write_foreign(const struct multipath_item *item, char *field)
{
	multipath_copy(field, "--");
}

/* ---- properties of the LUN ---- */

static const char *text_or_placeholder(const struct multipath_item *item, const char *member)
{
	const char *text = text_of(lu(item), member);

	return *text ? text : "##";
}

static void write_product(const struct multipath_item *item, char *field)
{
	multipath_put(field, "%s,%s,%s", text_or_placeholder(item, "vendor"),
		      text_or_placeholder(item, "product"), text_or_placeholder(item, "revision"));
}

static void write_size(const struct multipath_item *item, char *field)
{
	multipath_put_size(field, number_of(lu(item), "size_bytes"));
}

static void write_serial(const struct multipath_item *item, char *field)
{
	multipath_copy(field, text_of(lu(item), "serial"));
}

static void write_max_sectors(const struct multipath_item *item, char *field)
{
	multipath_put_file(field, item->path->view, disk(item), "queue/max_sectors_kb", "n/a");
}

/* ---- state of a path ---- */

static void write_state(const struct multipath_item *item, char *field)
{
	multipath_copy(field, !item->map                            ? "undef"
			      : flag_of(item->path->path, "usable") ? "active"
								    : "failed");
}

static void write_device_state(const struct multipath_item *item, char *field)
{
	char state[32];

	multipath_disk_text(item->path->view, disk(item), "device/state", state, sizeof(state));
	multipath_copy(field, !item->map                 ? "unknown"
			      : strstr(state, "offline") ? "offline"
							 : "running");
}

const char *multipath_checker_word(const char *state)
{
	static const struct {
		const char *state;
		const char *word;
	} rows[] = {
		{ "up", "ready" },      { "marginal", "ready" },      { "standby", "ghost" },
		{ "failed", "faulty" }, { "admin-failed", "faulty" }, { "down", "faulty" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (strcmp(state, rows[i].state) == 0)
			return rows[i].word;
	return "undef";
}

static void write_checker_state(const struct multipath_item *item, char *field)
{
	multipath_copy(field,
		       multipath_checker_word(item->map ? text_of(item->path->path, "state") : ""));
}

static void write_checker(const struct multipath_item *item, char *field)
{
	multipath_copy(field, "tur");
}

/* pathd checks paths as needed, not on a fixed schedule that could be shown here. */
static void write_next_check(const struct multipath_item *item, char *field)
{
	multipath_copy(field, item->map ? ".......... 0/0" : "orphan");
}

static void write_priority(const struct multipath_item *item, char *field)
{
	multipath_put(field, "%d", multipath_priority(item->path));
}

static void write_marginal(const struct multipath_item *item, char *field)
{
	const bool is_marginal = strcmp(text_of(item->path->path, "state"), "marginal") == 0;

	multipath_copy(field, is_marginal ? "marginal" : "normal");
}

static void write_init_state(const struct multipath_item *item, char *field)
{
	multipath_copy(field,
		       strcmp(text_of(item->path->path, "state"), "checking") == 0 ? "new" : "ok");
}

const struct multipath_wildcard multipath_path_wildcards[] = {
	{ 'w', "uuid", .write = write_wwid },
	{ 'i', "hcil", .write = write_address, .needs = NEEDS_PATH_STATES },
	{ 'd', "dev", .write = write_disk, .needs = NEEDS_PATH_STATES },
	{ 'D', "dev_t", .write = write_dev_t, .needs = NEEDS_PATH_STATES },
	{ 't', "dm_st", .write = write_state, .needs = NEEDS_PATH_STATES },
	{ 'o', "dev_st", .write = write_device_state, .needs = NEEDS_PATH_STATES },
	{ 'T', "chk_st", .write = write_checker_state, .needs = NEEDS_PATH_STATES },
	{ 's', "vend/prod/rev", .write = write_product },
	{ 'c', "checker", .write = write_checker, .needs = NEEDS_PATH_STATES },
	{ 'C', "next_check", .write = write_next_check, .needs = NEEDS_PATH_STATES },
	{ 'p', "pri", .write = write_priority, .needs = NEEDS_PATH_STATES },
	{ 'S', "size", .write = write_size },
	{ 'z', "serial", .write = write_serial },
	{ 'M', "marginal_st", .write = write_marginal, .needs = NEEDS_PATH_STATES },
	{ 'm', "multipath", .write = write_map, .needs = NEEDS_PATH_STATES },
	{ 'N', "host WWNN", .write = write_unknown },
	{ 'n', "target WWNN", .write = write_target_node },
	{ 'R', "host WWPN", .write = write_unknown },
	{ 'r', "target WWPN", .write = write_target_port },
	{ 'a', "host adapter", .write = write_adapter },
	{ 'G', "foreign", .write = write_foreign },
	{ 'g', "vpd page data", .write = write_unknown },
	{ '0', "failures", .member = "failures" },
	{ 'P', "protocol", .write = write_protocol },
	{ 'I', "init_st", .write = write_init_state },
	{ 'L', "LUN hex", .write = write_lun },
	{ 'A', "TPG", .write = write_target_port_group },
	{ 'k', "max_sectors_kb", .write = write_max_sectors },
	{ 0 },
};
