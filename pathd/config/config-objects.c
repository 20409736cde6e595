/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config-objects.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "pathd/isns.h"
#include "pathd/scsi-cdb.h"
#include "host/interface.h"
#include "option.h"
#include "map-settings.h"
#include "syntax.h"

static const struct {
	const char *prefix;
	enum config_object_kind kind;
} sections[] = {
	{ "portal ", CONFIG_OBJECT_PORTAL }, { "isns ", CONFIG_OBJECT_ISNS },
	{ "login ", CONFIG_OBJECT_LOGIN },   { "map ", CONFIG_OBJECT_MAP },
	{ "lun ", CONFIG_OBJECT_LUN },       { "ipsec ", CONFIG_OBJECT_IPSEC },
};

const char *config_object_kind_name(enum config_object_kind kind)
{
	switch (kind) {
	case CONFIG_OBJECT_PORTAL:
		return "portal";
	case CONFIG_OBJECT_ISNS:
		return "isns";
	case CONFIG_OBJECT_IPSEC:
		return "ipsec";
	case CONFIG_OBJECT_LOGIN:
		return "login";
	case CONFIG_OBJECT_MAP:
		return "map";
	case CONFIG_OBJECT_LUN:
		return "lun";
	}
	return "";
}

bool config_object_is_section(const char *section)
{
	for (size_t i = 0; i < ARRAY_SIZE(sections); i++)
		if (strncmp(section, sections[i].prefix, strlen(sections[i].prefix)) == 0)
			return true;
	return false;
}

bool config_object_is_login(const char *section)
{
	for (size_t i = 0; i < ARRAY_SIZE(sections); i++)
		if (strncmp(section, sections[i].prefix, strlen(sections[i].prefix)) == 0)
			return sections[i].kind == CONFIG_OBJECT_PORTAL ||
			       sections[i].kind == CONFIG_OBJECT_LOGIN;
	return false;
}

/* ---- the list ---- */

const struct config_object *config_objects_find(const struct config_objects *config_objects,
						enum config_object_kind kind, const char *name)
{
	for (size_t i = 0; config_objects && i < config_objects->count; i++)
		if (config_objects->all[i].kind == kind &&
		    strcmp(config_objects->all[i].name, name) == 0)
			return &config_objects->all[i];
	return NULL;
}

const struct config_object *config_object_next(const struct config *config,
					       enum config_object_kind kind,
					       const struct config_object *after)
{
	const struct config_objects *objects = config->config_objects;

	if (!objects)
		return NULL;
	for (size_t i = after ? (size_t)(after - objects->all) + 1 : 0; i < objects->count; i++)
		if (objects->all[i].kind == kind)
			return &objects->all[i];
	return NULL;
}

static void format_lun_name(const char *target, uint32_t lun, char name[CONFIG_OBJECT_NAME_SIZE])
{
	snprintf(name, CONFIG_OBJECT_NAME_SIZE, "%s %u", target, lun);
}

const struct config_object *config_objects_find_lun(const struct config_objects *config_objects,
						    const char *target, uint32_t lun)
{
	char name[CONFIG_OBJECT_NAME_SIZE];

	format_lun_name(target, lun, name);
	return config_objects_find(config_objects, CONFIG_OBJECT_LUN, name);
}

bool config_objects_has_map_name(const struct config_objects *config_objects, const char *name)
{
	for (size_t i = 0; i < config_objects->count; i++)
		if (strcmp(config_objects->all[i].map.name, name) == 0)
			return true;
	return false;
}

static void clear(struct config_object *declared)
{
	free(declared->login.portals);
	free(declared->login.from);
	free(declared->map.paths);
}

void config_objects_keep_only(struct config_objects *config_objects, enum config_object_kind kind)
{
	size_t kept = 0;

	for (size_t i = 0; i < config_objects->count; i++)
		if (config_objects->all[i].kind == kind)
			config_objects->all[kept++] = config_objects->all[i];
		else
			clear(&config_objects->all[i]);
	config_objects->count = kept;
}

void config_objects_free(struct config_objects *config_objects)
{
	for (size_t i = 0; i < config_objects->count; i++)
		clear(&config_objects->all[i]);
	free(config_objects->all);
	*config_objects = (struct config_objects){ 0 };
}

/* ---- names ---- */

static int parse_portal_name(const char *text, bool isns, char out[CONFIG_OBJECT_NAME_SIZE],
			     struct fault *fault)
{
	char name[ISCSI_ADDRESS_TEXT_SIZE];
	struct iscsi_address address;

	if ((isns ? isns_address_parse : iscsi_address_parse)(text, &address, fault) < 0 ||
	    iscsi_address_check(&address, fault) < 0)
		return fault->code;
	if (address.has_tag)
		return fault_set(fault, -EINVAL,
				 "a discovery portal must not have a portal group tag");
	iscsi_address_format(&address, false, name);
	if (strlen(name) >= CONFIG_OBJECT_NAME_SIZE)
		return fault_set(fault, -EINVAL, "the address is too long");
	strcpy(out, name);
	return 0;
}

static int parse_lun_name(const char *text, char out[CONFIG_OBJECT_NAME_SIZE], struct fault *fault)
{
	const size_t length = strcspn(text, " \t");
	const char *digits = text + length + strspn(text + length, " \t");
	const unsigned long lun = strtoul(digits, NULL, 10);
	char spelling[CONFIG_OBJECT_NAME_SIZE], target[ISCSI_NAME_SIZE];

	if (!*digits || digits[strspn(digits, "0123456789")] || lun > SCSI_LUN_NUMBER_MAX)
		return fault_set(fault, -EINVAL,
				 "the section name must be a target name and a LUN from 0 to %d",
				 SCSI_LUN_NUMBER_MAX);
	snprintf(spelling, sizeof(spelling), "%.*s", (int)length, text);
	if (iscsi_name_normalize(spelling, target, fault) < 0)
		return fault->code;
	format_lun_name(target, (uint32_t)lun, out);
	return 0;
}

int config_parse_ipsec_address(const char *text, struct iscsi_address *out, struct fault *fault)
{
	struct in6_addr ip;

	if (iscsi_address_parse(text, out, fault) < 0 || iscsi_address_check(out, fault) < 0)
		return -EINVAL;
	if (inet_pton(AF_INET, out->host, &ip) != 1 &&
	    (inet_pton(AF_INET6, out->host, &ip) != 1 || IN6_IS_ADDR_V4MAPPED(&ip) ||
	     IN6_IS_ADDR_LINKLOCAL(&ip)))
		return fault_set(fault, -EINVAL,
				 "%.100s: IPsec requires an IPv4 or IPv6 address; host names, "
				 "link-local and IPv4-mapped addresses are not supported",
				 text);
	out->has_tag = false;
	return 0;
}

static int parse_name(struct config_object *declared, const char *text, struct fault *fault)
{
	char target[ISCSI_NAME_SIZE];
	struct iscsi_address address;

	switch (declared->kind) {
	case CONFIG_OBJECT_IPSEC:
		if (config_parse_ipsec_address(text, &address, fault) < 0)
			return fault->code;
		return parse_portal_name(text, false, declared->name, fault);
	case CONFIG_OBJECT_PORTAL:
	case CONFIG_OBJECT_ISNS:
		return parse_portal_name(text, declared->kind == CONFIG_OBJECT_ISNS, declared->name,
					 fault);
	case CONFIG_OBJECT_LOGIN:
		if (iscsi_name_normalize(text, target, fault) < 0)
			return fault->code;
		memcpy(declared->name, target, strlen(target) + 1);
		snprintf(declared->login.spelling, sizeof(declared->login.spelling), "%s", text);
		return 0;
	case CONFIG_OBJECT_LUN:
		return parse_lun_name(text, declared->name, fault);
	case CONFIG_OBJECT_MAP:
		if (strlen(text) >= STORE_WWID_SIZE || text[strcspn(text, " \t\"")])
			return fault_set(fault, -EINVAL,
					 "the section name must be a WWID, as shown by `pathctl "
					 "map show`");
		strcpy(declared->name, text);
		if (syntax_wwid_is_hexadecimal(text))
			syntax_lower(declared->name);
		return 0;
	}
	return 0;
}

int config_objects_add(struct config_objects *config_objects, const char *section, const char *file,
		       unsigned int line, struct fault *fault)
{
	const struct config_object *other;
	struct config_object *grown;
	struct config_object *declared;
	size_t i = 0;

	if (config_objects->count == CONFIG_OBJECTS_MAX)
		return fault_set(fault, -EINVAL,
				 "more than %d [portal], [isns], [login], [lun] and [map WWID] "
				 "sections in total",
				 CONFIG_OBJECTS_MAX);
	grown = reallocarray(config_objects->all, config_objects->count + 1, sizeof(*grown));
	if (!grown)
		return fault_set(fault, -ENOMEM, "out of memory");
	config_objects->all = grown;
	while (strncmp(section, sections[i].prefix, strlen(sections[i].prefix)) != 0)
		i++;
	declared = &config_objects->all[config_objects->count];
	*declared = (struct config_object){ .kind = sections[i].kind, .line = line };
	snprintf(declared->file, sizeof(declared->file), "%.*s", CONFIG_OBJECT_FILE_SIZE - 1, file);
	if (declared->kind == CONFIG_OBJECT_MAP)
		declared->map.config.no_path = CONFIG_NO_PATH_DEFAULT;
	section += strlen(sections[i].prefix);
	if (parse_name(declared, section, fault) < 0)
		return fault_prefix(fault, "[%s %.60s]", config_object_kind_name(declared->kind),
				    section);
	other = config_objects_find(config_objects, declared->kind, declared->name);
	if (other)
		return fault_set(fault, -EEXIST, "[%s %s]: already declared in %s:%u",
				 config_object_kind_name(declared->kind), declared->name,
				 other->file, other->line);
	config_objects->count++;
	return 0;
}

/* ---- options of portals and logins ---- */

static void list_words(const struct login_option *option, char *text, size_t size)
{
	size_t length = 0;

	for (uint32_t i = option->min; i <= option->max && length < size; i++)
		length += (size_t)snprintf(text + length, size - length, "%s%s",
					   i > option->min ? ", " : "", option->words[i]);
}

static int set_value(struct login_values *values, const struct login_option *option,
		     const char *text, struct fault *fault)
{
	char allowed[128];

	if (option->words) {
		for (uint32_t i = option->min; i <= option->max; i++)
			if (strcasecmp(option->words[i], text) == 0) {
				login_set(values, option->number, i);
				return 0;
			}
		list_words(option, allowed, sizeof(allowed));
	} else {
		uint64_t number;

		if (quantity_parse(text, login_option_range(option), &number)) {
			login_set(values, option->number, (uint32_t)number);
			return 0;
		}
		snprintf(allowed, sizeof(allowed), "%s",
			 quantity_expected(text, login_option_range(option)).text);
	}
	return fault_set(fault, -EINVAL, "%s=%.60s: must be %s", option->option, text, allowed);
}

static int set_text(const char *key, const char *value, char *field, size_t size,
		    struct fault *fault)
{
	if (strlen(value) >= size)
		return fault_set(fault, -EINVAL, "%s=%.60s: must be text of at most %zu bytes", key,
				 value, size - 1);
	strcpy(field, value);
	return 0;
}

static int add_portal(struct config_object_login *login, const char *value, struct fault *fault)
{
	struct iscsi_address *grown;
	struct iscsi_address address;

	if (iscsi_address_parse(value, &address, fault) < 0 ||
	    iscsi_address_check(&address, fault) < 0)
		return fault_prefix(fault, "portal=%.60s", value);
	grown = reallocarray(login->portals, login->portal_count + 1, sizeof(*grown));
	if (!grown)
		return fault_set(fault, -ENOMEM, "out of memory");
	login->portals = grown;
	grown[login->portal_count++] = address;
	return 0;
}

static int add_from(struct config_object_login *login, const char *value, struct fault *fault)
{
	char(*grown)[PLANE_INTERFACE_SIZE];

	if (strcasecmp(value, "all") == 0)
		value = "all";
	else if (interface_check(value, fault) < 0)
		return fault_prefix(fault, "from");
	if (login->from_count == CONFIG_OBJECT_FROM_MAX)
		return fault_set(fault, -EINVAL, "from=%s: more than %d interfaces", value,
				 CONFIG_OBJECT_FROM_MAX);
	grown = reallocarray(login->from, login->from_count + 1, sizeof(*grown));
	if (!grown)
		return fault_set(fault, -ENOMEM, "out of memory");
	login->from = grown;
	return set_text("from", value, grown[login->from_count++], PLANE_INTERFACE_SIZE, fault);
}

static int set_flag(const char *key, const char *value, bool *out, struct fault *fault)
{
	if (!option_parse_bool(value, out))
		return fault_set(fault, -EINVAL, "%s=%.60s: must be yes or no", key, value);
	return 0;
}

static int unknown_option(const struct config_object *declared, const char *key,
			  struct fault *fault)
{
	return fault_set(fault, -EINVAL,
			 "%s: unknown option in [%s %.60s]; valid options: %sfrom, user, "
			 "secret-file, one-way, target-user, target-secret-file, and the "
			 "login options in pathd.conf(5)",
			 key, config_object_kind_name(declared->kind), declared->name,
			 declared->kind == CONFIG_OBJECT_LOGIN ? "portal, sessions, " : "login, ");
}

static int set_login(struct config_object *declared, const char *key, const char *value,
		     struct fault *fault)
{
	static const struct login_option sessions = { .option = "sessions", .min = 1, .max = 1024 };
	struct config_object_login *login = &declared->login;
	const bool absolute = value[0] == '/';
	struct login_values count = { 0 };

	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++)
		if (strcmp(login_option_table[i].option, key) == 0)
			return set_value(&login->values, &login_option_table[i], value, fault);
	if (strcmp(key, "user") == 0)
		return set_text(key, value, login->user, sizeof(login->user), fault);
	if (strcmp(key, "target-user") == 0)
		return set_text(key, value, login->target_user, sizeof(login->target_user), fault);
	if ((strcmp(key, "secret-file") == 0 || strcmp(key, "target-secret-file") == 0) &&
	    !absolute)
		return fault_set(fault, -EINVAL, "%s=%.60s: must be an absolute path", key, value);
	if (strcmp(key, "secret-file") == 0)
		return set_text(key, value, login->secret_file, sizeof(login->secret_file), fault);
	if (strcmp(key, "target-secret-file") == 0)
		return set_text(key, value, login->target_secret_file,
				sizeof(login->target_secret_file), fault);
	if (strcmp(key, "one-way") == 0)
		return set_flag(key, value, &login->one_way, fault);
	if (declared->kind == CONFIG_OBJECT_LOGIN && strcmp(key, "portal") == 0)
		return add_portal(login, value, fault);
	if (declared->kind == CONFIG_OBJECT_PORTAL && strcmp(key, "login") == 0) {
		if (strcasecmp(value, "all") != 0 && strcasecmp(value, "none") != 0)
			return fault_set(fault, -EINVAL, "login=%.60s: must be all or none", value);
		login->all_targets = strcasecmp(value, "all") == 0;
		return 0;
	}
	if (strcmp(key, "from") == 0)
		return add_from(login, value, fault);
	if (declared->kind == CONFIG_OBJECT_LOGIN && strcmp(key, sessions.option) == 0) {
		if (set_value(&count, &sessions, value, fault) < 0)
			return fault->code;
		login->sessions = count.values[0];
		return 0;
	}
	return unknown_option(declared, key, fault);
}

static int set_ipsec(struct config_object *declared, const char *key, const char *value,
		     struct fault *fault)
{
	if (strcmp(key, "key-file") != 0)
		return fault_set(
			fault, -EINVAL,
			"%s: unknown option in [ipsec %.60s]; the only valid option is key-file",
			key, declared->name);
	if (value[0] != '/')
		return fault_set(fault, -EINVAL, "%s=%.60s: must be an absolute path", key, value);
	return set_text(key, value, declared->login.secret_file,
			sizeof(declared->login.secret_file), fault);
}

/* ---- options of maps ---- */

/* Options of [map] that are inherited unless the section sets them. Each has a bit in config_object_map.overrides. */
static const char *const override_keys[] = {
	"verify-interval",  "recovery-interval", "retry-count",     "retry-interval",
	"reservation",      "partitions",        "no-path-timeout", "max-transfer",
	"fast-io-fail-tmo", "failback-delay",
};

void config_object_apply_overrides(const struct config_object_map *map, struct config_map *config)
{
	for (size_t i = 0; i < ARRAY_SIZE(override_keys); i++) {
		const struct option *option = option_find("map", override_keys[i]);
		const size_t at = option->offset - offsetof(struct config, map);

		if (map->overrides >> i & 1)
			memcpy((char *)config + at, (const char *)&map->config + at, option->size);
	}
}

const struct config_object_path *config_object_find_path(const struct config_object_map *map,
							 const struct iscsi_address *portal)
{
	for (size_t i = 0; i < map->path_count; i++)
		if (iscsi_address_equal(&map->paths[i].portal, portal))
			return &map->paths[i];
	return NULL;
}

bool config_object_same_settings(const struct config_object_map *a,
				 const struct config_object_map *b)
{
	static const struct config_object_map none = { .config.no_path = CONFIG_NO_PATH_DEFAULT };

	a = a ?: &none;
	b = b ?: &none;
	if (a->excluded != b->excluded || a->required != b->required ||
	    a->specified != b->specified || a->overrides != b->overrides ||
	    a->path_count != b->path_count)
		return false;
	for (size_t i = 0; i < a->path_count; i++) {
		const struct config_object_path *own = &a->paths[i];
		const struct config_object_path *other = config_object_find_path(b, &own->portal);

		if (!other || own->role != other->role || own->preferred != other->preferred ||
		    own->weight != other->weight)
			return false;
	}
	for (const struct option *option = option_first_of_map();
	     option < option_table + option_count && strcmp(option->section, "map") == 0;
	     option++) {
		const size_t at = option->offset - offsetof(struct config, map);

		if (memcmp((const char *)&a->config + at, (const char *)&b->config + at,
			   option->size) != 0)
			return false;
	}
	return true;
}

/* Handles `preferred`, `primary` and `standby`, which name a portal, and `weight = PORTAL=N`. */
static int set_path(struct config_object_map *map, const char *key, const char *value,
		    struct fault *fault)
{
	static const struct login_option weight = { .option = "weight",
						    .max = POLICY_WEIGHT_NEVER };
	const bool is_weight = strcmp(key, "weight") == 0;
	const size_t length = is_weight ? strcspn(value, "=") : strlen(value);
	const struct config_object_path *known;
	struct config_object_path path = { 0 };
	struct login_values number = { 0 };
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	size_t index;

	if (is_weight && !value[length])
		return fault_set(fault, -EINVAL, "weight=%.60s: must be PORTAL=N", value);
	if (is_weight && set_value(&number, &weight, value + length + 1, fault) < 0)
		return fault->code;
	snprintf(portal, sizeof(portal), "%.*s", (int)length, value);
	if (iscsi_address_parse(portal, &path.portal, fault) < 0)
		return fault_prefix(fault, "%s=%.60s", key, value);
	known = config_object_find_path(map, &path.portal);
	index = known ? (size_t)(known - map->paths) : map->path_count;
	if (known)
		path = *known;
	if (is_weight)
		path.weight = number.values[0];
	else if (strcmp(key, "preferred") == 0)
		path.preferred = true;
	else
		path.role = *key == 'p' ? POLICY_ROLE_PRIMARY : POLICY_ROLE_STANDBY;
	if (path.preferred && path.role == POLICY_ROLE_STANDBY)
		return fault_set(fault, -EINVAL, "%s=%.60s: a standby path cannot be preferred",
				 key, value);
	for (size_t i = 0; i < map->path_count; i++)
		if (i != index && path.preferred && map->paths[i].preferred)
			return fault_set(fault, -EINVAL,
					 "preferred=%.60s: only one portal can be preferred",
					 value);
	if (!known) {
		struct config_object_path *grown = reallocarray(map->paths, index + 1,
								sizeof(*grown));

		if (!grown)
			return fault_set(fault, -ENOMEM, "out of memory");
		map->paths = grown;
		map->path_count++;
	}
	map->paths[index] = path;
	return 0;
}

static int set_map_option(struct config_object_map *map, const char *key, const char *value,
			  struct fault *fault)
{
	struct config scratch = { .map = map->config };

	if (option_set(option_find("map", key), &scratch, value, fault) < 0)
		return fault->code;
	map->config = scratch.map;
	return 0;
}

static int set_map(struct config_object *declared, const char *key, const char *value,
		   struct fault *fault)
{
	static const struct {
		const char *key;
		enum store_map_field field;
	} keys[] = {
		{ "policy", STORE_MAP_POLICY },
		{ "failback", STORE_MAP_FAILBACK },
		{ "no-path", STORE_MAP_NO_PATH },
		{ "no-path-timeout", STORE_MAP_NO_PATH },
	};
	struct config_object_map *map = &declared->map;
	bool known = strcmp(key, "reservation-key") == 0;
	unsigned int specified = 0, overrides = 0;

	if (strcmp(key, "name") == 0) {
		if (!plane_name_is_valid(value))
			return fault_set(
				fault, -EINVAL,
				"name=%.60s: must be 1 to %zu characters from a-z A-Z 0-9 . "
				"_ - and must not start with a dot",
				value, sizeof(map->name) - 1);
		return set_text(key, value, map->name, sizeof(map->name), fault);
	}
	if (strcmp(key, "use") == 0 || strcmp(key, "required") == 0) {
		bool use = !map->excluded, required = map->required;

		if (set_flag(key, value, *key == 'u' ? &use : &required, fault) < 0)
			return fault->code;
		if (required && !use)
			return fault_set(fault, -EINVAL,
					 "%s=%s: a map with use = no cannot be required", key,
					 value);
		map->excluded = !use;
		map->required = required;
		return 0;
	}
	if (strcmp(key, "preferred") == 0 || strcmp(key, "primary") == 0 ||
	    strcmp(key, "standby") == 0 || strcmp(key, "weight") == 0)
		return set_path(map, key, value, fault);
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (strcmp(keys[i].key, key) == 0) {
			specified |= keys[i].field;
			known = true;
		}
	for (size_t i = 0; i < ARRAY_SIZE(override_keys); i++)
		if (strcmp(override_keys[i], key) == 0) {
			overrides |= 1U << i;
			known = true;
		}
	if (!known)
		return fault_set(fault, -EINVAL,
				 "%s: unknown option in [map %s]; see [map WWID] in pathd.conf(5)",
				 key, declared->name);
	if (set_map_option(map, key, value, fault) < 0)
		return fault->code;
	map->specified |= specified;
	map->overrides |= overrides;
	return 0;
}

int config_objects_set(struct config_objects *config_objects, const char *key, const char *value,
		       struct fault *fault)
{
	struct config_object *declared = &config_objects->all[config_objects->count - 1];

	switch (declared->kind) {
	case CONFIG_OBJECT_PORTAL:
	case CONFIG_OBJECT_LOGIN:
		return set_login(declared, key, value, fault);
	case CONFIG_OBJECT_IPSEC:
		return set_ipsec(declared, key, value, fault);
	case CONFIG_OBJECT_ISNS:
		return fault_set(fault, -EINVAL, "%s: [isns %.60s] has no options", key,
				 declared->name);
	case CONFIG_OBJECT_LUN:
		if (strcmp(key, "name") != 0)
			return fault_set(fault, -EINVAL,
					 "%s: unknown option in [lun %.60s]; the only valid option "
					 "is name",
					 key, declared->name);
		break;
	case CONFIG_OBJECT_MAP:
		break;
	}
	return set_map(declared, key, value, fault);
}

/* ---- checks after parsing ---- */

static int fail(const struct config_object *declared, struct fault *fault)
{
	struct fault original = *fault;

	return fault_set(fault, original.code, "[%s %s]: %.300s, %s:%u",
			 config_object_kind_name(declared->kind), declared->name, original.text,
			 declared->file, declared->line);
}

int config_object_check_chap(const struct config_object *declared, struct fault *fault)
{
	const struct config_object_login *login = &declared->login;

	if (!login->secret_file[0] &&
	    (login->user[0] || login->target_user[0] || login->target_secret_file[0])) {
		fault_set(fault, -EINVAL, "the CHAP options require secret-file, which is missing");
		return fail(declared, fault);
	}
	if (login->one_way && (login->target_user[0] || login->target_secret_file[0])) {
		fault_set(fault, -EINVAL,
			  "one-way: cannot be combined with %s, which requires mutual CHAP",
			  login->target_user[0] ? "target-user" : "target-secret-file");
		return fail(declared, fault);
	}
	return 0;
}

int config_objects_drop_shared_name(struct config_objects *config_objects, size_t index,
				    struct fault *fault)
{
	struct config_object *first = &config_objects->all[index];
	int code = 0;

	for (size_t i = index + 1; i < config_objects->count && first->map.name[0]; i++) {
		struct config_object *other = &config_objects->all[i];

		if (strcmp(first->map.name, other->map.name) != 0)
			continue;
		fault_set(fault, -EINVAL, "name=%s: already assigned to another map in %s:%u",
			  first->map.name, first->file, first->line);
		code = fail(other, fault);
		other->map.name[0] = '\0';
	}
	if (code < 0)
		first->map.name[0] = '\0';
	return code;
}

static int read_secret(const char *path, const struct secret_key *key, unsigned int exceptions,
		       struct secret_sealed *out, struct fault *fault)
{
	cleanup(secret_wipe) struct secret secret = { 0 };

	if (!*path)
		return 0;
	if (secret_read_file(path, exceptions, &secret, fault) < 0)
		return fault->code;
	return secret_seal(key, &secret, out, fault);
}

static int read_secrets_of(struct config_object *declared, const struct secret_key *key,
			   unsigned int exceptions, struct fault *fault)
{
	struct config_object_login *login = &declared->login;
	const bool has_ipsec_key = declared->kind == CONFIG_OBJECT_IPSEC && *login->secret_file;

	if (has_ipsec_key)
		exceptions = ISCSI_CHAP_ALLOW_SHORT_SECRET;
	if (read_secret(login->secret_file, key, exceptions, &login->secret, fault) < 0)
		return fault->code;
	if (has_ipsec_key && login->secret.length < SECRET_IPSEC_MIN)
		return fault_set(fault, -EINVAL, "the key in %s must have %d to %d bytes",
				 login->secret_file, SECRET_IPSEC_MIN, SECRET_MAX);
	return read_secret(login->target_secret_file, key, exceptions, &login->target_secret,
			   fault);
}

int config_objects_read_secrets(struct config_objects *config_objects, const struct secret_key *key,
				unsigned int exceptions, struct fault *fault)
{
	int first = 0;

	for (size_t i = 0; i < config_objects->count; i++) {
		struct config_object_login *login = &config_objects->all[i].login;
		struct fault own = { 0 };

		if (read_secrets_of(&config_objects->all[i], key, exceptions, &own) == 0)
			continue;
		memset(&login->secret, 0, sizeof(login->secret));
		if (first == 0) {
			*fault = own;
			first = fail(&config_objects->all[i], fault);
		}
	}
	return first;
}
