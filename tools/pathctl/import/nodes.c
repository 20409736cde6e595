/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Converts the logins that open-iscsi has now, or will make at the next boot, to sections of
 * pathd.conf. After the adoption, pathd-changeover replaces the [login] sections with stored logins.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "host/host-name.h"

#include "pathd/iscsi-chap.h"
#include "pathd/iscsi-name.h"

#include "import.h"
#include "machine.h"
#include "node-options.h"
#include "node-interfaces.h"
#include "plan.h"
#include "write.h"
#include "lib/open-iscsi/record.h"
#include "lib/open-iscsi/settings.h"
#include "running.h"

/* ---- this host ---- */

/*
 * Returns the value of the first line with @key. The file is always in /etc, regardless of where
 * the records are.
 */
static char *read_initiator(const char *root, const char *key)
{
	cleanup(freep) char *path = plan_format("%s" HOST_NAME_FILE, root);
	char value[HOST_NAME_VALUE_SIZE] = "";

	host_name_file_value(path, key, value);
	return plan_format("%s", value);
}

static void import_initiator_value(struct plan *plan, const char *root, const char *key,
				   const char *option)
{
	cleanup(freep) char *value = read_initiator(root, key);
	cleanup(freep) char *what = plan_format("%s=%s", key, value);
	struct fault fault = { 0 };

	if (!value[0])
		return;
	if (plan_set(plan, "initiator", option, value, &fault) == 0) {
		plan_report(plan, PLAN_IMPORTED, what, "[initiator] %s = %s", option, value);
		return;
	}
	plan->lacks_login |= strcmp(option, "name") ==
			     0; /* the targets would reject another name */
	plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", fault.text);
}

/* ---- credentials ---- */

/** The keys under which a record stores its credentials. */
struct auth_keys {
	const char *user, *password, *user_in, *password_in;
};

static const struct auth_keys node_auth = {
	"node.session.auth.username",
	"node.session.auth.password",
	"node.session.auth.username_in",
	"node.session.auth.password_in",
};

static const struct auth_keys discovery_auth = {
	"discovery.sendtargets.auth.username",
	"discovery.sendtargets.auth.password",
	"discovery.sendtargets.auth.username_in",
	"discovery.sendtargets.auth.password_in",
};

/* Allows a secret whose length pathd would otherwise reject. The option applies to all secrets. */
static void allow_length(struct plan *plan, const char *what, const char *secret)
{
	if (strlen(secret) >= ISCSI_CHAP_SECRET_MIN)
		return;
	plan_set(plan, "chap", "allow-short-secret", "yes", NULL);
	plan_report(plan, PLAN_IMPORTED, what,
		    "[chap] allow-short-secret = yes, because the secret is shorter than 12 bytes");
}

static int set_direction(struct plan *plan, const char *section, bool target, const char *name,
			 const char *user, const char *secret, struct fault *fault)
{
	cleanup(freep) char *file = plan_format("%s.%s", name, target ? "target-secret" : "secret");

	if (user[0] && plan_set(plan, section, target ? "target-user" : "user", user, fault) < 0)
		return fault->code;
	return plan_set_secret(plan, section, target ? "target-secret-file" : "secret-file", file,
			       secret, fault);
}

static void import_mutual_chap(struct plan *plan, const struct record *record,
			       const struct auth_keys *keys, const char *section, const char *name)
{
	cleanup(freep) char *what = plan_format("%s: mutual CHAP", name);
	const struct plan_item item = { .what = what, .section = section };
	const char *secret = record_get(record, keys->password_in);
	struct fault fault = { 0 };

	if (strcmp(secret, record_get(record, keys->password)) == 0) {
		plan_report(plan, PLAN_NOT_IMPORTED, what,
			    "both directions use the same secret, which cannot authenticate the "
			    "target");
		return;
	}
	if (set_direction(plan, section, true, name, record_get(record, keys->user_in), secret,
			  &fault) < 0) {
		plan->lacks_login |= keys == &node_auth;
		plan_report_item(plan, PLAN_NOT_IMPORTED, &item, "%s", fault.text);
		return;
	}
	plan_report_item(plan, PLAN_IMPORTED, &item, "[%s] target-secret-file", section);
	allow_length(plan, what, secret);
}

/* open-iscsi authenticates whenever a user name is set, regardless of authmethod. */
static void import_chap(struct plan *plan, const struct record *record,
			const struct auth_keys *keys, const char *section, const char *name)
{
	cleanup(freep) char *what = plan_format("%s: CHAP", name);
	const struct plan_item item = { .what = what, .section = section };
	const char *user = record_get(record, keys->user);
	const char *secret = record_get(record, keys->password);
	struct fault fault = { 0 };

	if (!user[0] || !secret[0])
		return;
	if (set_direction(plan, section, false, name, user, secret, &fault) < 0) {
		plan->lacks_login |= keys == &node_auth;
		plan_report_item(plan, PLAN_NOT_IMPORTED, &item, "%s", fault.text);
		return;
	}
	plan_report_item(plan, PLAN_IMPORTED, &item, "[%s] user and secret-file", section);
	allow_length(plan, what, secret);
	if (record_get(record, keys->password_in)[0]) {
		import_mutual_chap(plan, record, keys, section, name);
	} else if (keys == &node_auth) {
		/*
		 * Credentials from iscsid.conf are copied to all records, so it is unknown which
		 * targets require them.
		 */
		plan_set(plan, "chap", "allow-none", "yes", NULL);
		plan_report(plan, PLAN_IMPORTED, "login to targets that do not require CHAP",
			    "[chap] allow-none = yes");
	}
}

/* ---- discovery portals ---- */

/* "192.0.2.1:3260" or "[2001:db8::1]:3260" */
static char *format_portal(const char *address, const char *port)
{
	return plan_format(strchr(address, ':') ? "[%s]:%s" : "%s:%s", address, port);
}

/* Checks that the daemon would accept @portal. */
static int check_portal(const char *portal, struct fault *fault)
{
	struct iscsi_address address;

	if (iscsi_address_parse(portal, &address, fault) < 0)
		return -EINVAL;
	return iscsi_address_check(&address, fault);
}

static void import_discovery_portal(struct plan *plan, const struct record *record)
{
	cleanup(freep) char *portal =
		format_portal(record_get(record, "discovery.sendtargets.address"),
			      record_get(record, "discovery.sendtargets.port"));
	cleanup(freep) char *section = plan_format("portal %s", portal);
	cleanup(freep) char *what = plan_format("discovery at %s", portal);
	cleanup(freep) char *name = plan_format("portal-%s", portal);
	const struct plan_item item = { .what = what, .section = section };
	struct fault fault = { 0 };

	if (check_portal(portal, &fault) < 0 || plan_set(plan, section, "", "", &fault) < 0) {
		plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", fault.text);
		return;
	}
	plan_report_item(plan, PLAN_IMPORTED, &item, "[%s]", section);
	if (strcmp(record_get(record, "discovery.sendtargets.use_discoveryd"), "Yes") == 0)
		plan_report(
			plan, PLAN_NOT_IMPORTED, what,
			"use_discoveryd: pathd does not log in to new targets "
			"automatically; after each change, run `pathctl login --all %s --persistent`",
			portal);
	import_chap(plan, record, &discovery_auth, section, name);
}

/* ---- targets ---- */

static bool uses_transport(const struct record *record, const char *name)
{
	return strcmp(record_get(record, "iface.transport_name"), name) == 0;
}

static bool uses_hba(const struct record *record)
{
	return !uses_transport(record, "tcp") && !uses_transport(record, "iser");
}

/* A [login] section has one adapter for all its portals. */
static bool has_other_adapter(const struct plan *plan, const char *section,
			      const struct record *record)
{
	return plan_get(plan, section, "portal") &&
	       plan_has(plan, section, "adapter", "iser") != uses_transport(record, "iser");
}

/*
 * Returns why pathd cannot import this record, or NULL if it can. @host is the host's initiator
 * name.
 */
static const char *unsupported_reason(const struct record *record, const char *host)
{
	const char *own = record_get(record, "iface.initiatorname");

	if (uses_hba(record))
		return "pathd supports only the transports tcp and iser";
	if (own[0] && strcasecmp(own, host) != 0)
		return "logins in pathd.conf always use the host's initiator name; to use another "
		       "name, see pathd-iscsiadm(8)";
	return NULL;
}

/* open-iscsi logs in at boot if either startup option is not manual. */
static bool starts_at_boot(const struct record *record)
{
	return strcmp(record_get(record, "node.startup"), "manual") != 0 ||
	       strcmp(record_get(record, "node.conn[0].startup"), "manual") != 0;
}

static bool is_needed(const struct plan *plan, const struct node_binding *binding)
{
	return (binding->in_use && !plan->skips_manual) || starts_at_boot(binding->record);
}

/*
 * An initramfs logs in regardless of the node record. pathd adopts that session at every boot, and
 * then needs stored credentials to reconnect it.
 */
static void mark_boot_login(const char *root, struct record *record)
{
	static const char *const files[] = { "/etc/iscsi/iscsi.initramfs", "/proc/cmdline",
					     "/sys/firmware/ibft/target0/target-name",
					     "/sys/firmware/ibft/target1/target-name" };

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		cleanup(freep) char *text = machine_text(root, files[i]);

		if (text && strstr(text, record_get(record, "node.name")))
			record_set(record, "node.startup", "onboot", NULL);
	}
}

static void note_startup(struct plan *plan, const struct record *record, const char *portal)
{
	const char *target = record_get(record, "node.name");
	cleanup(freep) char *what = plan_format("startup of %s at %s", target, portal);
	cleanup(freep) char *section = plan_format("login %s", target);
	cleanup(freep) char *earlier = plan->logins;
	const struct plan_item item = { .what = what, .section = section };

	plan->logins = plan_format("%s%s %s %s\n", earlier ?: "", target, portal,
				   starts_at_boot(record) ? "automatic" : "manual");
	plan_report_item(plan, PLAN_IMPORTED, &item, "[%s] %s", section,
			 starts_at_boot(record) ? "is persistent" : "lasts until the next boot");
}

/* A discovery record has no interface, but a portal in a VRF is reachable only through one. */
static void bind_discovery(struct plan *plan, const char *portal, const char *binding)
{
	cleanup(freep) char *section = plan_format("portal %s", portal);

	if (*binding && plan_get(plan, section, ""))
		plan_set(plan, section, "from", binding, NULL);
}

/* @bound is the result of node_bindings_are_full_mesh(). */
static void report_imported_login(struct plan *plan, const char *what, const char *section,
				  const char *portal, const char *binding, bool bound)
{
	const bool keeps_binding = bound && plan_add(plan, section, "from", binding, NULL) == 0;
	const struct plan_item item = { .what = what,
					.section = section,
					.is_notable = binding[0] && !keeps_binding };

	if (keeps_binding)
		plan_report_item(plan, PLAN_IMPORTED, &item, "[%s] portal = %s, from = %s", section,
				 portal, binding);
	else
		plan_report_item(plan, PLAN_IMPORTED, &item, "[%s] portal = %s%s", section, portal,
				 binding[0] ? ", interface chosen by the routing table" : "");
}

/*
 * @duplicate means that an earlier record has the same portal and interface, with a different tag.
 */
static void import_node(struct plan *plan, const struct node_binding *binding, const char *host,
			bool bound, bool duplicate)
{
	const struct record *record = binding->record;
	const char *target = record_get(record, "node.name");
	const char *iface = record_get(record, "iface.iscsi_ifacename");
	const char *reason = unsupported_reason(record, host);
	const bool default_iface = strcmp(iface, "default") == 0;
	cleanup(freep) char *portal = format_portal(record_get(record, "node.conn[0].address"),
						    record_get(record, "node.conn[0].port"));
	cleanup(freep) char *section = plan_format("login %s", target);
	cleanup(freep) char *what = plan_format("%s at %s%s%s", target, portal,
						default_iface ? "" : " via ",
						default_iface ? "" : iface);
	char name[ISCSI_NAME_SIZE];
	struct fault fault = { 0 };

	if (!is_needed(plan, binding)) {
		plan_report(plan, PLAN_NOT_NEEDED, what,
			    "%s and no automatic startup; to log in later, run `pathctl "
			    "target add %s %s` and `pathctl login %s`%s",
			    binding->in_use ? "a session that stays with iscsid," : "no session",
			    target, portal, target,
			    *record_get(record, "node.session.auth.password")
				    ? " with --user and --secret-file"
				    : "");
		return;
	}
	if (!reason &&
	    (iscsi_name_normalize(target, name, &fault) < 0 || check_portal(portal, &fault) < 0))
		reason = fault.text;
	if (!reason && has_other_adapter(plan, section, record))
		reason =
			"the target has both TCP and iSER logins; remove one kind, and add it again with "
			"`pathctl login --adapter` after the import";
	if (!reason && !bound && !duplicate && plan_has(plan, section, "portal", portal)) {
		plan_report(plan, PLAN_NOT_IMPORTED, what,
			    "pathd.conf cannot express this target's interface bindings, so this "
			    "portal gets only one session; for more, run `pathctl login %s "
			    "--portal %s --persistent` with one --from per interface",
			    target, portal);
		note_startup(plan, record, portal);
		import_chap(plan, record, &node_auth, section, target);
		return;
	}
	if (!reason && plan_add(plan, section, "portal", portal, &fault) < 0)
		reason = fault.text;
	if (reason) {
		plan->lacks_login = true;
		plan->needs_iscsid |= uses_hba(record);
		plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", reason);
		return;
	}
	bind_discovery(plan, portal, node_binding_name(record));
	report_imported_login(plan, what, section, portal, node_binding_name(record), bound);
	note_startup(plan, record, portal);
	plan_set(plan, "daemon", "adopt", "all", NULL); /* keep its running session */
	import_chap(plan, record, &node_auth, section, target);
	import_node_options(plan, record, section, binding->disk_timeout_s);
}

/*
 * pathd stores options only for automatic logins. Any other login that `pathctl login` makes later
 * must not resend an unconfirmed write earlier than iscsid would have.
 */
static void import_default_silence(struct plan *plan, const char *root,
				   const struct node_binding *bindings, size_t count)
{
	cleanup(record_freep) struct record *defaults = plan_check_alloc(record_new(RECORD_NODE));
	cleanup(freep) char *path = plan_format("%s/etc/iscsi/iscsid.conf", root);
	const uint32_t disk_timeout_s = count > 0 ? bindings[0].disk_timeout_s : 0;
	struct setting longest = { 0 }, other = { 0 };
	struct fault fault;

	if (record_read_defaults(defaults, path, &fault) < 0)
		plan_report(plan, PLAN_NOT_IMPORTED, path, "%s", fault.text);
	setting_set_silence(defaults, disk_timeout_s, &longest);
	for (size_t i = 0; i < count; i++) {
		setting_set_silence(bindings[i].record, disk_timeout_s, &other);
		if (!starts_at_boot(bindings[i].record) && other.number > longest.number)
			longest = other;
	}
	if (longest.number > SETTING_DEFAULT_SILENCE_S * 1000 &&
	    plan_set(plan, "session", "nop-timeout", longest.text, NULL) == 0)
		plan_report(plan, PLAN_IMPORTED,
			    "the longest NOP timers of iscsid.conf and the manual logins",
			    "[session] nop-timeout = %s", longest.text);
}

/* iscsid ignores these settings for iSER. */
static void unbind_iser(struct record *record)
{
	static const char *const keys[] = { "iface.net_ifacename", "iface.ipaddress",
					    "iface.hwaddress" };

	for (size_t i = 0; i < ARRAY_SIZE(keys) && uses_transport(record, "iser"); i++)
		record_set(record, keys[i], "", NULL);
}

/* A discovery record has no transport. A TCP login would inherit iSER from its portal. */
static void import_discovery_adapters(struct plan *plan, const struct record_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		if (!uses_transport(list->records[i], "iser"))
			return;
	for (size_t i = 0; i < list->count; i++) {
		cleanup(freep) char *portal =
			format_portal(record_get(list->records[i], "node.discovery_address"),
				      record_get(list->records[i], "node.discovery_port"));
		cleanup(freep) char *section = plan_format("portal %s", portal);

		if (plan_get(plan, section, ""))
			plan_set(plan, section, "adapter", "iser", NULL);
	}
}

static void import_node_list(struct plan *plan, const char *root, struct record_list *list)
{
	cleanup(freep) char *host = read_initiator(root, "InitiatorName");
	cleanup(freep) struct node_binding *bindings = running_match(root, list);
	cleanup(freep) struct node_binding *selected =
		plan_check_alloc(calloc(list->count + 1, sizeof(*selected)));
	size_t count = 0;

	for (size_t i = 0; i < list->count; i++) {
		unbind_iser(list->records[i]);
		node_binding_resolve(root, list->records[i]);
		if (bindings[i].in_use)
			mark_boot_login(root, list->records[i]);
		if (!unsupported_reason(bindings[i].record, host) && is_needed(plan, &bindings[i]))
			selected[count++] = bindings[i];
	}
	for (size_t i = 0; i < list->count; i++)
		import_node(plan, &bindings[i], host,
			    node_bindings_are_full_mesh(selected, count,
							record_get(bindings[i].record,
								   "node.name")),
			    node_binding_is_duplicate(selected, count, bindings[i].record));
	import_discovery_adapters(plan, list);
	import_default_silence(plan, root, bindings, list->count);
}

/* ---- entry point ---- */

static void import_kind(struct plan *plan, const char *root, const char *directory,
			enum record_kind kind)
{
	cleanup(record_list_free) struct record_list list = { 0 };
	struct fault fault = { 0 };

	if (record_list_read(directory, kind, &list, &fault) < 0) {
		plan->lacks_login |= kind == RECORD_NODE;
		plan_report(plan, PLAN_NOT_IMPORTED, directory, "%s", fault.text);
	}
	for (size_t i = 0; i < list.error_count; i++)
		plan_report(plan, PLAN_NOT_IMPORTED, list.errors[i], "cannot be read");
	if (kind == RECORD_NODE)
		import_node_list(plan, root, &list);
	else
		for (size_t i = 0; i < list.count; i++)
			import_discovery_portal(plan, list.records[i]);
}

static void report_isns(struct plan *plan, const char *directory)
{
	files_each(server, files_find("%s/isns/*", directory))
		plan_report(plan, PLAN_NOT_IMPORTED, server,
			    "iSNS servers are not imported; add them with `pathctl isns add`");
}

/* An initramfs that is rebuilt without open-iscsi would not find an iSCSI root file system. */
static void report_boot(struct plan *plan, const char *root)
{
	static const char *const signs[] = { "/etc/iscsi/iscsi.initramfs",
					     "/sys/firmware/ibft/target0" };

	for (size_t i = 0; i < ARRAY_SIZE(signs); i++) {
		cleanup(freep) char *path = plan_format("%s%s", root, signs[i]);

		if (access(path, F_OK) == 0)
			plan_report(plan, PLAN_NOT_IMPORTED, signs[i],
				    "the initramfs is not migrated; if this host boots from "
				    "iSCSI, keep open-iscsi installed or see pathd-boot(7)");
	}
}

/* The import masks iscsid and multipathd, and systemd fails a mount that requires either. */
static void report_fstab(struct plan *plan, const char *root)
{
	static const char *const options[] = { "x-systemd.requires=multipathd.",
					       "x-systemd.requires=iscsid." };
	cleanup(freep) char *text = machine_text(root, "/etc/fstab");
	char *rest = text;

	for (unsigned int number = 1; rest; number++) {
		const char *line = strsep(&rest, "\n");
		cleanup(freep) char *what = plan_format("/etc/fstab:%u", number);

		line += strspn(line, " \t");
		for (size_t i = 0; i < (plan->keeps_iscsid ? 1 : ARRAY_SIZE(options)); i++)
			if (line[0] != '#' && strstr(line, options[i]))
				plan_report(
					plan, PLAN_NOT_IMPORTED, what,
					"the mount requires a service that the import masks, and would "
					"fail at boot; use x-systemd.requires=pathd.service instead");
	}
}

void import_nodes(struct plan *plan, const char *root)
{
	cleanup(freep) char *directory = record_directory(root);
	cleanup(plan_free) struct plan earlier = { 0 };
	size_t host_lines;

	prctl(PR_SET_DUMPABLE, 0); /* the records contain CHAP secrets */
	import_initiator_value(plan, root, "InitiatorName", "name");
	import_read(&earlier, root, IMPORT_FILE);
	plan_keep_spelling(plan, &earlier);
	import_initiator_value(plan, root, "InitiatorAlias", "alias");
	report_fstab(plan, root);
	host_lines = plan->line_count;
	report_boot(plan, root);
	if (directory) {
		import_kind(plan, root, directory, RECORD_SENDTARGETS);
		import_kind(plan, root, directory, RECORD_NODE);
		report_isns(plan, directory);
	}
	if (!plan->keeps_iscsid)
		return;
	/* The logins remain for import_maps(), which derives the timeouts of maps from them. */
	plan_truncate_report(plan, host_lines);
	plan_drop_sections(plan, "portal ");
	plan_drop_sections(plan, "chap");
	plan_drop_sections(plan, "daemon");
}
