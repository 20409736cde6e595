/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "reply.h"
#include "call.h"
#include "interface.h"
#include "server.h"
#include "service.h"
#include "varlink-idl.h"

/* Source: https://varlink.org/Service. The members `reason` and `allowed` are pathd extensions. */
const char interface_service_text[] =
	"# The interface that every Varlink service implements.\n"
	"interface org.varlink.service\n"
	"\n"
	"method GetInfo() -> (\n"
	"  vendor: string,\n"
	"  product: string,\n"
	"  version: string,\n"
	"  url: string,\n"
	"  interfaces: []string\n"
	")\n"
	"\n"
	"method GetInterfaceDescription(interface: string) -> (description: string)\n"
	"\n"
	"error InterfaceNotFound (interface: string)\n"
	"error MethodNotFound (method: string)\n"
	"error MethodNotImplemented (method: string)\n"
	"# allowed: the valid values, separated by \", \"; empty when they cannot be listed\n"
	"error InvalidParameter (parameter: string, reason: string, allowed: string)\n"
	"error PermissionDenied ()\n"
	"error ExpectedMore ()\n";

static void get_info(struct call *call)
{
	struct json_object *reply = json_object_new_object();
	struct json_object *interfaces = json_object_new_array();

	put_text(reply, "vendor", "pathd");
	put_text(reply, "product", "pathd");
	put_text(reply, "version", PATHD_VERSION);
	put_text(reply, "url", "");
	json_object_array_add(interfaces, json_object_new_string(SERVICE_INTERFACE));
	json_object_array_add(interfaces, json_object_new_string(CONTROL_INTERFACE));
	put(reply, "interfaces", interfaces);
	call_reply(call, reply);
}

static void get_description(struct call *call)
{
	const char *interface = call_text(call, "interface");
	struct json_object *parameters = json_object_new_object();

	const char *text = strcmp(interface, CONTROL_INTERFACE) == 0   ? interface_text
			   : strcmp(interface, SERVICE_INTERFACE) == 0 ? interface_service_text
								       : NULL;

	if (!text) {
		put_text(parameters, "interface", interface);
		call_service_error(call, "InterfaceNotFound", parameters);
		return;
	}
	/* put_text() would replace the newlines. */
	put(parameters, "description", json_object_new_string(text));
	call_reply(call, parameters);
}

void service_handle(struct call *call, const struct varlink_call *request)
{
	const char *name = varlink_call_name(request);
	const struct idl_method *description = idl_method_find(call_control(call)->service_idl,
							       name);
	struct json_object *parameters;
	struct idl_violation violation;

	if (!description) {
		parameters = json_object_new_object();
		put_text(parameters, "method", request->method);
		call_service_error(call, "MethodNotFound", parameters);
	} else if (idl_check(&description->in, call_parameters(call), &violation) < 0) {
		call_invalid_parameter(call, violation.parameter, violation.reason,
				       violation.allowed);
	} else if (strcmp(name, "GetInfo") == 0) {
		get_info(call);
	} else {
		get_description(call);
	}
}
