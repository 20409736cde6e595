/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * `pathctl adapter`: lists the initiators of this host, which are pathd itself and iSCSI offload
 * HBAs. The data comes from sysfs, not from the daemon.
 */
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "context.h"
#include "pathctl/doctor/doctor.h"
#include "lib/json.h"
#include "list.h"
#include "table.h"

#define FLASH "/sys/bus/iscsi_flashnode/devices" /* entries in the HBAs' flash memory */

static const struct table adapter_table = {
	.list = "adapters",
	.name = "name",
	.columns = {
		{ "ADAPTER", "name", NULL, COLUMN_REQUIRED },
		{ "KIND", "kind", NULL, COLUMN_REQUIRED },
		{ "DRIVER", "driver", NULL, COLUMN_REQUIRED },
		{ "LINK", "link", NULL, COLUMN_REQUIRED },
		{ "ADDRESS", "address", NULL, COLUMN_REQUIRED },
		{ "MAC", "mac", NULL, COLUMN_OPTIONAL },
		{ "INITIATOR", "initiator", NULL, COLUMN_OPTIONAL },
	},
};

static const struct table target_table = {
	.list = "targets",
	.name = "name",
	.columns = {
		{ "ADAPTER", "adapter", NULL, COLUMN_REQUIRED },
		{ "ENTRY", "entry", cell_number, COLUMN_REQUIRED },
		{ "TARGET", "name", NULL, COLUMN_REQUIRED },
		{ "PORTAL", "portal", NULL, COLUMN_REQUIRED },
		{ "GROUP", "tag", cell_number, COLUMN_OPTIONAL },
	},
};

/* If a driver has no value for an attribute, it fails the read or prints a null pointer. */
static bool has_value(const char *text)
{
	return *text && strcmp(text, "(null)") != 0 && strcmp(text, "<NULL>") != 0;
}

static void add_attribute(const struct doctor *machine, struct json_object *row, const char *member,
			  const char *host, const char *attribute)
{
	char text[256];

	if (machine_read(machine, text, sizeof(text), "%s/%s", host, attribute) && has_value(text))
		json_add_text(row, member, text);
}

static struct json_object *add_row(struct json_object *rows, const char *name, const char *kind,
				   const char *driver)
{
	struct json_object *row = json_object_new_object();

	json_add_text(row, "name", name);
	json_add_text(row, "kind", kind);
	json_add_text(row, "driver", driver);
	json_object_array_add(rows, row);
	return row;
}

static void add_host(struct doctor *machine, const char *host, void *rows)
{
	struct json_object *row;
	char driver[64];

	/* Skip the kernel's software initiators, which create one SCSI host per session. */
	if (!machine_read(machine, driver, sizeof(driver), "/sys/class/scsi_host/%s/proc_name",
			  last_component(host)) ||
	    strcmp(driver, "iscsi_tcp") == 0 || strcmp(driver, "iscsi_iser") == 0)
		return;
	row = add_row(rows, last_component(host), "offload", driver);
	add_attribute(machine, row, "link", host, "port_state");
	add_attribute(machine, row, "address", host, "ipaddress");
	add_attribute(machine, row, "mac", host, "hwaddress");
	add_attribute(machine, row, "initiator", host, "initiatorname");
}

static void add_adapters(struct doctor *machine, struct json_object *rows)
{
	add_row(rows, "sw0", "software", "pathd");
	machine_each(machine, "/sys/class/iscsi_host/host*", add_host, rows);
}

static void add_portal(const struct doctor *machine, struct json_object *row,
		       const char *connection)
{
	const int64_t port = machine_number(machine, 0, "%s/port", connection);
	char address[64];
	char portal[96];

	if (port > 0 &&
	    machine_read(machine, address, sizeof(address), "%s/ipaddress", connection) &&
	    has_value(address)) {
		snprintf(portal, sizeof(portal), strchr(address, ':') ? "[%s]:%u" : "%s:%u",
			 address, (unsigned int)port);
		json_add_text(row, "portal", portal);
	}
}

/*
 * Skips entries without a target name, which are unused or are discovery portals. Never reads
 * secrets.
 */
static void add_entry(struct doctor *machine, const char *session, void *rows)
{
	const int64_t tag = machine_number(machine, -1, "%s/tpgt", session);
	struct json_object *row;
	unsigned int host;
	unsigned int entry;
	char text[256];

	if (sscanf(last_component(session), "flashnode_sess-%u:%u", &host, &entry) != 2 ||
	    !machine_read(machine, text, sizeof(text), "%s/targetname", session) ||
	    !has_value(text))
		return;
	row = json_object_new_object();
	json_object_array_add(rows, row);
	json_add_text(row, "name", text);
	snprintf(text, sizeof(text), "host%u", host);
	json_add_text(row, "adapter", text);
	json_object_object_add(row, "entry", json_object_new_int64(entry));
	snprintf(text, sizeof(text), FLASH "/flashnode_conn-%u:%u:0", host, entry);
	add_portal(machine, row, text);
	if (tag >= 0)
		json_object_object_add(row, "tag", json_object_new_int64(tag));
}

static void add_targets(struct doctor *machine, struct json_object *rows)
{
	machine_each(machine, FLASH "/flashnode_sess-*", add_entry, rows);
}

static enum status list_of(struct context *context, const struct arguments *arguments,
			   const struct table *table,
			   void (*add)(struct doctor *machine, struct json_object *rows))
{
	const char *root = arguments_value(arguments, "root");
	struct doctor machine = { .context = context, .root = root ? root : "" };
	const enum status status = table_choose(context, arguments, table);
	struct json_object *reply;
	struct json_object *rows;

	if (status != STATUS_DONE)
		return status;
	reply = json_object_new_object();
	rows = json_object_new_array();
	json_object_object_add(reply, table->list, rows);
	add(&machine, rows);
	print_list(context, arguments, table, reply);
	json_object_put(reply);
	return STATUS_DONE;
}

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	return list_of(context, arguments, &adapter_table, add_adapters);
}

static enum status run_targets(struct context *context, const struct arguments *arguments)
{
	return list_of(context, arguments, &target_table, add_targets);
}

static const struct option_spec options[] = {
	{ "root", "DIR", "inspect the system whose files are under DIR", false },
	{ "names", NULL, "print only the names, one per line", false },
	TABLE_OPTIONS,
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List the software initiator and iSCSI HBAs",
	  "pathd uses the software initiator sw0 for all logins, and never logs in through an "
	  "HBA. This command does not need the daemon.",
	  options, run_list },
	{ "targets", "", 0, 0, "List the targets stored in HBA flash memory",
	  "The HBA logs in to these targets independently of pathd. To reach one through "
	  "sw0, use `pathctl target add`. This command does not need the daemon.",
	  options, run_targets },
	{ 0 },
};

const struct noun noun_adapter = { "adapter", "Show the iSCSI initiators of this host", verbs };
