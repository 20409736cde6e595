/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "daemon-call.h"
#include "host/interface.h"
#include "iface.h"
#include "lib/json.h"
#include "lib/open-iscsi/record.h"

/* Returns the value of @key. Some callers write "default" to mean that it is not set. */
static const char *iface_value(const struct record *record, const char *key)
{
	const char *value = record_get(record, key);

	return strcmp(value, "default") == 0 ? "" : value;
}

/*
 * A record may specify the host's own initiator name. Its sessions are then treated like any other,
 * and follow changes of that name.
 */
static bool is_host_initiator(const char *initiator)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };

	adm_call_begin(&call, "GetNode", NULL);
	return adm_call_end(&call, ADM_QUERY_TIMEOUT_MS) == 0 &&
	       strcasecmp(text_of(call.reply, "name"), initiator) == 0;
}

int adm_iface_binding(const struct record *record, struct adm_binding *binding, struct fault *fault)
{
	const char *transport = record_get(record, "iface.transport_name");
	const char *device = iface_value(record, "iface.net_ifacename");
	const char *address = iface_value(record, "iface.ipaddress");
	const char *hardware = iface_value(record, "iface.hwaddress");
	const char *initiator = iface_value(record, "iface.initiatorname");

	binding->iser = strcmp(transport, "iser") == 0;
	if (*transport && !binding->iser && strcmp(transport, "tcp") != 0)
		return fault_set(fault, -EINVAL,
				 "iface.transport_name = %s: pathd supports only tcp and iser",
				 transport);
	snprintf(binding->initiator, sizeof(binding->initiator), "%.255s",
		 *initiator && !is_host_initiator(initiator) ? initiator : "");
	snprintf(binding->interface, sizeof(binding->interface), "%.63s",
		 binding->iser ? ""
		 : *device     ? device
			       : address);
	/* iscsid does not bind an iSER session either. */
	if (binding->iser || *binding->interface || !*hardware ||
	    interface_find_mac("", hardware, binding->interface))
		return 0;
	return fault_set(fault, -EINVAL,
			 "iface.hwaddress = %s: no network interface has this address", hardware);
}

struct record *adm_iface_builtin(const char *name)
{
	cleanup(record_freep) struct record *iface = NULL;
	const bool is_iser = strcmp(name, "iser") == 0;

	if (!is_iser && strcmp(name, ADM_DEFAULT_IFACE) != 0)
		return NULL;
	iface = record_new(RECORD_IFACE);
	if (!iface || record_set(iface, "iface.iscsi_ifacename", name, NULL) < 0 ||
	    record_set(iface, "iface.transport_name", is_iser ? "iser" : "tcp", NULL) < 0)
		return NULL;
	return take(iface);
}

/*
 * Returns the iface record @name, which is owned by @list (read here) or by *made (a built-in
 * iface). Returns NULL with @fault set on failure.
 */
static const struct record *find(const struct adm *adm, const char *name, struct record_list *list,
				 struct record **made, struct fault *fault)
{
	if (record_list_read(adm->directory, RECORD_IFACE, list, fault) < 0)
		return NULL;
	for (size_t i = 0; i < list->count; i++)
		if (strcmp(record_get(list->records[i], "iface.iscsi_ifacename"), name) == 0)
			return list->records[i];
	*made = adm_iface_builtin(name);
	if (!*made)
		fault_set(fault, -ENOENT, "Could not read iface info for %s.", name);
	return *made;
}

int adm_iface_binding_by_name(const struct adm *adm, const char *name, struct adm_binding *binding,
			      struct fault *fault)
{
	cleanup(record_list_free) struct record_list list = { 0 };
	cleanup(record_freep) struct record *made = NULL;
	const struct record *record = find(adm, name, &list, &made, fault);

	return record ? adm_iface_binding(record, binding, fault) : fault->code;
}

int adm_iface_copy(const struct adm *adm, const char *name, struct record *node,
		   struct fault *fault)
{
	static const char *const keys[] = { "iface.iscsi_ifacename", "iface.net_ifacename",
					    "iface.ipaddress",       "iface.hwaddress",
					    "iface.transport_name",  "iface.initiatorname" };
	cleanup(record_list_free) struct record_list list = { 0 };
	cleanup(record_freep) struct record *made = NULL;
	const struct record *record = find(adm, name, &list, &made, fault);

	if (!record)
		return fault->code;
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (record_set(node, keys[i], record_get(record, keys[i]), fault) < 0)
			return fault->code;
	return 0;
}

static bool uses_interface(const struct record *iface, const char *interface)
{
	const char *device = iface_value(iface, "iface.net_ifacename");
	const char *address = iface_value(iface, "iface.ipaddress");

	if (!*interface)
		return !*device && !*address;
	return strcmp(device, interface) == 0 || strcmp(address, interface) == 0;
}

const char *adm_session_transport(struct json_object *session)
{
	return strcmp(text_of(session, "adapter"), "iser") == 0 ? "iser" : "tcp";
}

void adm_iface_name(const struct adm *adm, struct json_object *session, char name[65])
{
	const char *interface = text_of(session, "from");
	const char *initiator = text_of(session, "initiator_override");
	cleanup(record_list_free) struct record_list list = { 0 };

	strcpy(name,
	       strcmp(adm_session_transport(session), "iser") == 0 ? "iser" : ADM_DEFAULT_IFACE);
	if ((!*interface && !*initiator) ||
	    record_list_read(adm->directory, RECORD_IFACE, &list, NULL) < 0)
		return;
	for (size_t i = 0; i < list.count; i++)
		if (uses_interface(list.records[i], interface) &&
		    (!*initiator || strcasecmp(iface_value(list.records[i], "iface.initiatorname"),
					       initiator) == 0))
			snprintf(name, 65, "%.64s",
				 record_get(list.records[i], "iface.iscsi_ifacename"));
}
