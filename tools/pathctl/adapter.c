/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * `pathctl adapter`: lists the initiators of this host, which are pathd itself and iSCSI offload
 * HBAs. The data comes from sysfs, not from the daemon.
 */
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "pathctl/cli/context.h"
#include "host/files.h"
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

static void add_attribute(struct json_object *row, const char *member, const char *host,
			  const char *attribute)
{
	const struct file_text line = file_line("%s/%s", host, attribute);

	if (*line.text)
		json_add_text(row, member, line.text);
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

static void add_host(struct json_object *rows, const char *root, const char *host)
{
	const struct file_text driver = file_line("%s/sys/class/scsi_host/%s/proc_name", root,
						  basename(host));
	struct json_object *row;

	/* Skip the kernel's software initiators, which create one SCSI host per session. */
	if (!*driver.text || strcmp(driver.text, "iscsi_tcp") == 0 ||
	    strcmp(driver.text, "iscsi_iser") == 0)
		return;
	row = add_row(rows, basename(host), "offload", driver.text);
	add_attribute(row, "link", host, "port_state");
	add_attribute(row, "address", host, "ipaddress");
	add_attribute(row, "mac", host, "hwaddress");
	add_attribute(row, "initiator", host, "initiatorname");
}

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	const char *root = arguments_value(arguments, "root") ?: "";
	const enum status status = table_choose(context, arguments, &adapter_table);
	struct json_object *reply;
	struct json_object *rows;

	if (status != STATUS_DONE)
		return status;
	reply = json_object_new_object();
	rows = json_object_new_array();
	json_object_object_add(reply, adapter_table.list, rows);
	add_row(rows, "sw0", "software", "pathd");
	if (file_exists("%s/sys/class/iscsi_transport/iser", root))
		add_row(rows, "iser", "rdma", "ib_iser");
	files_each(host, files_find("%s/sys/class/iscsi_host/host*", root))
		add_host(rows, root, host);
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
