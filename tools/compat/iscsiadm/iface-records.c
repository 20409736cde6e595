/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `iscsiadm -m iface`. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "iface.h"
#include "login.h"
#include "node.h"
#include "session.h"

static const char *display_value(const struct record *iface, const char *key)
{
	const char *value = record_get(iface, key);

	return *value ? value : "<empty>";
}

static bool is_builtin(const char *name)
{
	return strcmp(name, ADM_DEFAULT_IFACE) == 0 || strcmp(name, "iser") == 0;
}

static void print_line(const struct adm *adm, const struct record *iface)
{
	fprintf(adm->out, "%s %s,%s,%s,%s,%s\n", record_get(iface, "iface.iscsi_ifacename"),
		display_value(iface, "iface.transport_name"),
		display_value(iface, "iface.hwaddress"), display_value(iface, "iface.ipaddress"),
		display_value(iface, "iface.net_ifacename"),
		display_value(iface, "iface.initiatorname"));
}

static void print_nodes(const struct adm *adm, const char *name, const struct record_list *nodes)
{
	const char *target = "";

	fprintf(adm->out, "Iface: %s\n", name);
	for (size_t i = 0; i < nodes->count; i++) {
		const struct record *node = nodes->records[i];
		struct adm_portal portal;
		char text[ADM_ADDRESS_SIZE + 16];

		if (strcmp(record_get(node, "iface.iscsi_ifacename"), name) != 0)
			continue;
		if (strcmp(record_get(node, "node.name"), target) != 0)
			fprintf(adm->out, "\tTarget: %s\n", record_get(node, "node.name"));
		target = record_get(node, "node.name");
		adm_node_portal(node, &portal);
		fprintf(adm->out, "\t\tPortal: %s,%d\n", adm_portal_format(&portal, text),
			portal.tag);
	}
}

/* Lists the iface @name, or all ifaces if @name is NULL. */
static enum adm_status list(const struct adm *adm, const struct record_list *ifaces,
			    const char *name)
{
	cleanup(record_list_free) struct record_list nodes = { 0 };
	struct fault fault = { 0 };

	if (adm->options->print > 1)
		return adm_error(adm, ADM_INVALID, "Invalid info level %d. Try 0 - 1.",
				 adm->options->print);
	if (record_list_read(adm->directory, RECORD_NODE, &nodes, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	for (size_t i = 0; i < ifaces->count; i++) {
		const struct record *iface = ifaces->records[i];
		const char *own = record_get(iface, "iface.iscsi_ifacename");

		if (name && strcmp(name, own) != 0)
			continue;
		if (adm->options->print == 1)
			print_nodes(adm, own, &nodes);
		else
			print_line(adm, iface);
	}
	return ADM_DONE;
}

static enum adm_status save(const struct adm *adm, struct record *iface)
{
	struct fault fault = { 0 };

	if (record_save(adm->directory, iface, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	fprintf(adm->out, "%s updated.\n", record_get(iface, "iface.iscsi_ifacename"));
	return ADM_DONE;
}

static bool has_sessions(const struct adm *adm)
{
	cleanup(adm_sessions_free) struct adm_sessions sessions = { 0 };
	cleanup(record_list_free) struct record_list nodes = { 0 };
	struct fault fault = { 0 };

	return record_list_read(adm->directory, RECORD_NODE, &nodes, &fault) == 0 &&
	       adm_nodes_select(adm, &nodes) == ADM_DONE && nodes.count > 0 &&
	       adm_sessions_read(NULL, &sessions, &fault) == 0 &&
	       adm_nodes_are_used(&sessions, &nodes);
}

static enum adm_status create_iface(const struct adm *adm, const char *name)
{
	cleanup(record_freep) struct record *iface = record_new(RECORD_IFACE);
	struct fault fault = { 0 };
	enum adm_status status;

	if (is_builtin(name))
		return adm_error(adm, ADM_INVALID, "Could not create new interface %s.", name);
	/*
	 * The kubelet runs this at every mount. A recreated record would no longer match its
	 * sessions.
	 */
	if (has_sessions(adm))
		return adm_error(adm, ADM_SESSION_EXISTS, "Could not create new interface %s.",
				 name);
	if (!iface || record_set(iface, "iface.iscsi_ifacename", name, &fault) < 0 ||
	    record_set(iface, "iface.transport_name", "tcp", &fault) < 0)
		return adm_error(adm, ADM_NO_MEMORY, "%s", fault.text);
	status = adm_record_update(adm, iface);
	if (status == ADM_DONE)
		status = save(adm, iface);
	if (status == ADM_DONE)
		fprintf(adm->out, "New interface %s added\n", name);
	return status;
}

/* pathd identifies a persistent login by its interface, so the old one must be removed first. */
static int update_node(const struct adm *adm, const char *name, struct record *node,
		       struct fault *fault)
{
	const bool is_persistent = adm_login_is_persistent(node);

	if ((is_persistent && adm_login_unpersist(adm, node, fault) < 0) ||
	    adm_iface_copy(adm, name, node, fault) < 0 ||
	    record_save(adm->directory, node, fault) < 0)
		return fault->code;
	return is_persistent ? adm_login_persist(adm, node, fault) : 0;
}

/* Node records contain a copy of their iface's settings, so update those copies. */
static enum adm_status update_nodes(const struct adm *adm, const char *name)
{
	cleanup(record_list_free) struct record_list nodes = { 0 };
	struct fault fault = { 0 };

	if (record_list_read(adm->directory, RECORD_NODE, &nodes, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	for (size_t i = 0; i < nodes.count; i++) {
		struct record *node = nodes.records[i];

		if (strcmp(record_get(node, "iface.iscsi_ifacename"), name) == 0 &&
		    update_node(adm, name, node, &fault) < 0)
			return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	}
	return ADM_DONE;
}

static enum adm_status update(const struct adm *adm, const char *name, struct record *iface)
{
	const struct adm_options *options = adm->options;
	struct adm_binding binding;
	struct fault fault = { 0 };
	enum adm_status status;

	if (options->setting_count == 0)
		return adm_error(adm, ADM_INVALID, "Update requires name, value, and iface.");
	if (is_builtin(name))
		return adm_error(adm, ADM_INVALID,
				 "iface %s is a special interface and cannot be modified.", name);
	status = adm_record_update(adm, iface);
	/* Report unsupported settings now, instead of failing at every login. */
	if (status == ADM_DONE && adm_iface_binding(iface, &binding, &fault) < 0)
		status = adm_error(adm, adm_status_of(&fault), "%s", fault.text);
	if (status == ADM_DONE)
		status = save(adm, iface);
	return status == ADM_DONE ? update_nodes(adm, name) : status;
}

static enum adm_status unbind(const struct adm *adm, const char *name, const struct record *iface)
{
	cleanup(record_list_free) struct record_list nodes = { 0 };
	struct fault fault = { 0 };
	enum adm_status status = ADM_DONE;

	if (is_builtin(name))
		adm_error(adm, ADM_INVALID,
			  "iface %s is a special interface and cannot be deleted.", name);
	if (is_builtin(name) || !iface)
		return adm_error(adm, ADM_INVALID, "Could not delete iface %s: %s", name,
				 adm_status_text(ADM_INVALID));
	if (record_list_read(adm->directory, RECORD_NODE, &nodes, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	if (adm_nodes_select(adm, &nodes) == ADM_DONE && nodes.count > 0)
		status = adm_nodes_delete(adm, &nodes);
	if (status != ADM_DONE)
		return status;
	if (record_delete(adm->directory, iface, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	fprintf(adm->out, "%s unbound and deleted.\n", name);
	return ADM_DONE;
}

static enum adm_status run_operation(const struct adm *adm, const char *name, struct record *iface)
{
	const unsigned int operations = adm->options->operations;

	if (operations & ADM_NEW)
		return create_iface(adm, name);
	if (operations & ADM_DELETE)
		return unbind(adm, name, iface);
	if (operations & ADM_APPLY)
		return ADM_DONE; /* only relevant to offload HBAs, which have their own address */
	if (!iface)
		return adm_error(adm, ADM_NO_RECORD, "Could not read iface info for %s.", name);
	return operations & ADM_UPDATE ? update(adm, name, iface) : adm_record_print(adm, iface);
}

/* Appends the two built-in ifaces, which are listed last. */
static int add_builtin(const struct adm *adm, struct record_list *ifaces, struct fault *fault)
{
	const char *const names[] = { ADM_DEFAULT_IFACE, "iser" };
	struct record **grown = reallocarray(ifaces->records, ifaces->count + 2,
					     sizeof(struct record *));

	if (!grown)
		return fault_set(fault, -ENOMEM, "cannot list the interfaces: out of memory");
	ifaces->records = grown;
	for (size_t i = 0; i < 2; i++) {
		struct record *iface = adm_iface_builtin(names[i]);

		if (!iface)
			return fault_set(fault, -ENOMEM,
					 "cannot allocate an interface record: out of memory");
		grown[ifaces->count++] = iface;
	}
	return 0;
}

enum adm_status adm_iface(struct adm *adm)
{
	const struct adm_options *options = adm->options;
	const char *name = options->interface_count > 0 ? options->interfaces[0] : NULL;
	cleanup(record_list_free) struct record_list ifaces = { 0 };
	struct record *iface = NULL;
	cleanup(closep) int lock = -1;
	struct fault fault = { 0 };

	if (!name && (options->operations & ~(unsigned int)ADM_SHOW))
		return adm_error(adm,
				 options->operations == ADM_NEW ? ADM_NO_SUCH_SESSION : ADM_INVALID,
				 "No interface passed in.");
	if (options->operations & (ADM_NEW | ADM_UPDATE | ADM_DELETE))
		lock = record_lock(adm->directory, &fault);
	if (fault.code < 0 || record_list_read(adm->directory, RECORD_IFACE, &ifaces, &fault) < 0 ||
	    add_builtin(adm, &ifaces, &fault) < 0)
		return adm_error(adm, ADM_NO_RECORD, "%s", fault.text);
	if (!name || (!(options->operations & ~(unsigned int)ADM_SHOW) && options->print > 0))
		return list(adm, &ifaces, name);
	for (size_t i = 0; i < ifaces.count; i++)
		if (strcmp(record_get(ifaces.records[i], "iface.iscsi_ifacename"), name) == 0)
			iface = ifaces.records[i];
	return run_operation(adm, name, iface);
}
