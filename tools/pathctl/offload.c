/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "offload.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "host/adapter-flash.h"

#include "lib/json.h"
#include "lib/open-iscsi/original.h"
#include "lib/open-iscsi/record.h"
#include "pathctl/import/machine.h"

/* Exit statuses of iscsiadm(8). */
#define SESSION_EXISTS 15
#define NO_OBJECTS_FOUND 21

#define NODE(node, portal)                                                           \
	WORDS("-m", "node", "-T", record_get(node, "node.name"), "-p", portal, "-I", \
	      record_get(node, "iface.iscsi_ifacename"))
#define SET_STARTUP(value) WORDS("-o", "update", "-n", "node.startup", "-v", value)

/* ---- results of iscsiadm ---- */

static const char *hint_for(int status)
{
	if (status == ORIGINAL_NOT_INSTALLED)
		return "install open-iscsi; offload HBAs and iscsid's sessions need it";
	if (status == NO_OBJECTS_FOUND)
		return "check the adapter with `pathctl adapter list`, and create its node records with "
		       "`iscsiadm -m discovery -t st -p ADDRESS -I IFACE`";
	return "check the node record, and the log of iscsid (`journalctl -u iscsid`)";
}

/* Fills in a Result of the API from the outcome of original_run(). */
static void set_outcome(struct json_object *result, const char *detail, int status,
			const struct fault *fault)
{
	struct json_object *error;

	json_object_object_add(result, "ok", json_object_new_boolean(status == 0));
	json_object_object_del(result, "fault");
	if (status == 0) {
		json_add_text(result, "detail", detail);
		return;
	}
	error = json_object_new_object();
	json_add_text(error, "what", text_of(result, "what"));
	json_add_text(error, "reason", fault->text);
	json_add_text(error, "hint", hint_for(status));
	json_add_number(error, "code", -fault->code);
	json_object_object_add(result, "fault", error);
}

/* ---- logins ---- */

struct login {
	const struct arguments *arguments;
	const char *target;
	const char *adapter; /* NULL: any */
	const char *portal;  /* NULL: any */
	struct json_object *results;
};

/* @is_record: @object selects node records. The HBA restores a flash entry automatically. */
static void log_in(const struct login *login, const char *const *object, bool is_record)
{
	const bool later = arguments_flag(login->arguments, "persistent-only");
	struct json_object *result = json_object_new_object();
	struct fault fault = { 0 };
	int status = 0;

	json_add_text(result, "what", login->portal ?: login->target);
	json_object_array_add(login->results, result);
	if (is_record && (later || arguments_flag(login->arguments, "persistent")))
		status = original_run(object, SET_STARTUP("automatic"), &fault);
	if (status == 0 && !later)
		status = original_run(object, is_record ? WORDS("--login") : WORDS("-o", "login"),
				      &fault);
	if (status == SESSION_EXISTS)
		set_outcome(result, "already logged in", 0, NULL);
	else
		set_outcome(result, later ? "stored for the next boot" : "logged in with iscsiadm",
			    status, &fault);
}

static bool is_at(const struct iscsi_address *address, const char *portal)
{
	struct iscsi_address wanted;

	return iscsi_address_parse(portal, &wanted, NULL) == 0 && wanted.port == address->port &&
	       strcmp(wanted.host, address->host) == 0;
}

static void log_in_to_flash_entry(void *owner, const struct flash_target *flash)
{
	const struct login *login = owner;
	char host[16], entry[12];

	snprintf(host, sizeof(host), "host%u", flash->host);
	snprintf(entry, sizeof(entry), "%u", flash->entry);
	if (strcasecmp(flash->name, login->target) == 0 &&
	    strcmp(login->adapter ?: host, host) == 0 &&
	    (!login->portal || is_at(&flash->address, login->portal)))
		log_in(login,
		       WORDS("-m", "host", "-H", &host[strlen("host")], "-C", "flashnode", "-x",
			     entry),
		       false);
}

/* open-iscsi identifies the port of an HBA by its MAC address. It must not log in over TCP. */
static bool uses_adapter(const struct record *node, const char *adapter)
{
	const struct file_text mac = file_line("/sys/class/iscsi_host/%s/hwaddress", adapter ?: "");

	if (strcmp(record_get(node, "iface.transport_name"), "tcp") == 0)
		return false;
	return !adapter || strcmp(record_get(node, "iface.iscsi_ifacename"), adapter) == 0 ||
	       (*mac.text && strcasecmp(record_get(node, "iface.hwaddress"), mac.text) == 0);
}

/* Returns whether @login selects @node, whose portal is written to @portal. */
static bool selects(const struct login *login, const struct record *node,
		    char portal[ISCSI_ADDRESS_TEXT_SIZE])
{
	struct iscsi_address address = {
		.port = (uint16_t)strtoul(record_get(node, "node.conn[0].port"), NULL, 10),
	};

	snprintf(address.host, sizeof(address.host), "%s",
		 record_get(node, "node.conn[0].address"));
	iscsi_address_format(&address, false, portal);
	return strcasecmp(record_get(node, "node.name"), login->target) == 0 &&
	       uses_adapter(node, login->adapter) &&
	       (!login->portal || is_at(&address, login->portal));
}

static void log_in_to_node(struct login login, const struct record *node)
{
	char portal[ISCSI_ADDRESS_TEXT_SIZE];

	if (!selects(&login, node, portal))
		return;
	login.portal = portal;
	log_in(&login, NODE(node, portal), true);
}

static void log_in_at(struct login *login, const char *portal, const struct record_list *nodes)
{
	const size_t before = json_object_array_length(login->results);
	struct json_object *result;
	struct fault fault;

	login->portal = portal;
	flash_visit_targets("", log_in_to_flash_entry, login);
	if (json_object_array_length(login->results) == before)
		for (size_t i = 0; i < nodes->count; i++)
			log_in_to_node(*login, nodes->records[i]);
	if (json_object_array_length(login->results) > before)
		return;
	result = json_object_new_object();
	json_add_text(result, "what", portal ?: login->target);
	fault_set(&fault, -ENOENT,
		  "cannot log in through %.64s: open-iscsi has no such node record",
		  login->adapter ?: "an HBA");
	set_outcome(result, NULL, NO_OBJECTS_FOUND, &fault);
	json_object_array_add(login->results, result);
}

/* Returns the first option of the login that pathctl does not pass on, or NULL. */
static const char *find_unsupported_option(const struct arguments *arguments)
{
	for (const struct option_spec *spec = arguments->verb->options; spec->name; spec++)
		if (arguments_flag(arguments, spec->name) && strcmp(spec->name, "adapter") != 0 &&
		    strcmp(spec->name, "portal") != 0 && !strstr(spec->name, "persistent"))
			return spec->name;
	return NULL;
}

enum status offload_log_in(struct context *context, const struct arguments *arguments)
{
	cleanup(json_putp) struct json_object *reply = json_object_new_object();
	cleanup(record_list_free) struct record_list nodes = { 0 };
	cleanup(freep) char *directory = record_directory("");
	const char *unsupported = find_unsupported_option(arguments);
	struct login login = { arguments, arguments_word(arguments, 0),
			       arguments_value(arguments, "adapter"), NULL,
			       json_object_new_array() };
	struct fault fault = { .text = "out of memory" };

	json_object_object_add(reply, "results", login.results);
	/* A secret would be visible in the command line of iscsiadm. */
	if (unsupported)
		return usage_error(context,
				   "set it in the node record; see `-o update` in iscsiadm(8)",
				   "cannot use --%s for a login through an HBA", unsupported);
	if (!directory || record_list_read(directory, RECORD_NODE, &nodes, &fault) < 0)
		return report_error(context, "run the command as root",
				    "cannot read the node records of open-iscsi: %s", fault.text);
	for (size_t i = 0; i < arguments->option_count; i++)
		if (strcmp(arguments->options[i].spec->name, "portal") == 0)
			log_in_at(&login, arguments->options[i].value, &nodes);
	if (!login.portal)
		log_in_at(&login, NULL, &nodes);
	return report_results(context, reply, "results", NULL);
}

/* ---- logouts ---- */

enum status offload_delete_persistent(struct context *context, const char *target,
				      const char *portal)
{
	const struct login login = { .target = target,
				     .portal = portal,
				     .results = json_object_new_array() };
	cleanup(json_putp) struct json_object *reply = json_object_new_object();
	cleanup(record_list_free) struct record_list nodes = { 0 };
	cleanup(freep) char *directory = record_directory("");

	json_object_object_add(reply, "results", login.results);
	/* Only root can read the records, but others can administer pathd's own logins. */
	if (!directory || record_list_read(directory, RECORD_NODE, &nodes, NULL) < 0)
		return STATUS_DONE;
	for (size_t i = 0; i < nodes.count; i++) {
		const struct record *node = nodes.records[i];
		char name[ISCSI_ADDRESS_TEXT_SIZE];
		struct json_object *result;
		struct fault fault = { 0 };

		if (!selects(&login, node, name) ||
		    strcmp(record_get(node, "node.startup"), "automatic") != 0)
			continue;
		result = json_object_new_object();
		json_add_text(result, "what", name);
		json_object_array_add(login.results, result);
		set_outcome(result, "node.startup of open-iscsi set to manual",
			    original_run(NODE(node, name), SET_STARTUP("manual"), &fault), &fault);
	}
	return report_results(context, reply, "results", NULL);
}

static void log_out(struct json_object *result, struct json_object *session)
{
	struct fault fault = { 0 };
	const int status = original_log_out(number_of(session, "sid"), &fault);

	set_outcome(result, "logged out with iscsiadm", status, &fault);
}

static bool needs_iscsiadm(struct json_object *outcome)
{
	return strcmp(text_of(member_of(outcome, "fault"), "cause"), "adapter-login") == 0;
}

void offload_log_out(struct context *context, struct json_object *reply)
{
	cleanup(json_putp) struct json_object *list = NULL;

	for (size_t i = 0; i < length_of(reply, "results"); i++) {
		struct json_object *result = element_of(reply, "results", i);

		if (!needs_iscsiadm(result))
			continue;
		if (!list && call_method(context, "ListSessions", NULL, &list) != STATUS_DONE)
			return;
		for (size_t j = 0; j < length_of(list, "sessions"); j++) {
			struct json_object *session = element_of(list, "sessions", j);

			if (number_of(session, "id") == number_of(result, "session") &&
			    has(session, "sid"))
				log_out(result, session);
		}
	}
	if (list && needs_iscsiadm(reply))
		json_object_object_del(reply, "fault");
}
