/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Varlink methods for portals that may only be reached through IPsec. */
#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"
#include "commands/ipsec-commands.h"
#include "config/secrets.h"

#include "methods.h"

static bool read_key(struct call *call, struct secret *out)
{
	char *text = (char *)call_text(call, "key");
	struct fault fault = { 0 };
	int code;

	if (!text)
		return true;
	code = secret_parse(text, strlen(text), ISCSI_CHAP_ALLOW_SHORT_SECRET, out, &fault);
	explicit_bzero(text, strlen(text));
	if (code == 0 && out->length >= SECRET_IPSEC_MIN)
		return true;
	call_invalid_parameter(call, "key", code < 0 ? fault.text : "is too short",
			       "16 to 255 bytes");
	return false;
}

static void on_add(struct call *call)
{
	const char *portal = call_text(call, "portal");
	cleanup(secret_wipe) struct secret key = { 0 };
	struct manager_reply reply;
	struct fault fault = { 0 };

	if (!read_key(call, &key))
		return;
	reply = call_await_parts(call, "portal", portal, "results");
	if (manager_ipsec_add(call_manager(call), portal, key.length > 0 ? &key : NULL,
			      call_flag(call, "force"), &reply, &fault) < 0)
		call_fault(call, "portal", portal, &fault);
}

static void on_remove(struct call *call)
{
	const char *portal = call_text(call, "portal");
	const struct manager_reply reply = call_await(call, "portal", portal);
	struct fault fault = { 0 };

	if (manager_ipsec_remove(call_manager(call), portal, call_flag(call, "force"), &reply,
				 &fault) < 0)
		call_fault(call, "portal", portal, &fault);
}

static void on_list(struct call *call)
{
	call_reply_with(call, "portals", manager_describe_ipsec(call_manager(call)));
}

const struct method methods_ipsec[] = {
	{ .name = "AddIpsec", .handle = on_add },
	{ .name = "RemoveIpsec", .handle = on_remove },
	{ .name = "ListIpsec", .handle = on_list, .read = true },
	{ 0 },
};
