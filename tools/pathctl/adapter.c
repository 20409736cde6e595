/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * `pathctl adapter`: lists the initiators of this host, which are pathd itself and iSCSI offload
 * HBAs. The data comes from sysfs, not from the daemon.
 */
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "pathctl/cli/context.h"
#include "pathctl/doctor/doctor.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "pathctl/cli/table.h"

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

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	const char *root = arguments_value(arguments, "root");
	struct doctor machine = { .context = context, .root = root ? root : "" };
	const enum status status = table_choose(context, arguments, &adapter_table);
	struct json_object *reply;
	struct json_object *rows;

	if (status != STATUS_DONE)
		return status;
	reply = json_object_new_object();
	rows = json_object_new_array();
	json_object_object_add(reply, adapter_table.list, rows);
	add_row(rows, "sw0", "software", "pathd");
	if (machine_has(&machine, "/sys/class/iscsi_transport/iser"))
		add_row(rows, "iser", "rdma", "ib_iser");
	machine_each(&machine, "/sys/class/iscsi_host/host*", add_host, rows);
	print_list(context, arguments, &adapter_table, reply);
	json_object_put(reply);
	return STATUS_DONE;
}

static const struct option_spec options[] = {
	{ "root", "DIR", "inspect the system whose files are under DIR", false },
	{ "names", NULL, "print only the names, one per line", false },
	TABLE_OPTIONS,
	{ 0 },
};

static const struct verb verbs[] = {
	{ "list", "", 0, 0, "List the software initiator and iSCSI HBAs",
	  "pathd logs in through sw0 (TCP) and iser. For an HBA, `pathctl login` runs iscsiadm. "
	  "This command does not need the daemon.",
	  options, run_list },
	{ 0 },
};

const struct noun noun_adapter = { "adapter", "Show the iSCSI initiators of this host", verbs };
