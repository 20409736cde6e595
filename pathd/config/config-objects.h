/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Objects declared in configuration files rather than created by commands: the sections [portal
 * ADDRESS], [isns ADDRESS], [ipsec ADDRESS], [login TARGET], [map WWID] and [lun TARGET LUN] of
 * pathd.conf(5). They are parsed together with the other sections; see config.h.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/iscsi-login.h"
#include "pathd/iscsi-name.h"
#include "pathd/login-options.h"
#include "config.h"
#include "secrets.h"

#define CONFIG_OBJECT_NAME_SIZE 256
#define CONFIG_OBJECT_FILE_SIZE 64
#define CONFIG_OBJECTS_MAX 4096   /* our limit */
#define CONFIG_OBJECT_FROM_MAX 16 /* our limit: interfaces per login */

enum config_object_kind {
	CONFIG_OBJECT_PORTAL, /* discover the targets of a portal */
	CONFIG_OBJECT_ISNS,   /* discover targets through an iSNS server */
	CONFIG_OBJECT_IPSEC,  /* require IPsec for a portal; ->login.secret is the key */
	CONFIG_OBJECT_LOGIN,  /* log in to a target */
	CONFIG_OBJECT_MAP,    /* settings for a map */
	CONFIG_OBJECT_LUN,    /* map name for a LUN that first appears at this target and LUN */
};

/** Options of a [portal] or [login] section. */
struct config_object_login {
	char spelling[ISCSI_NAME_SIZE]; /* target name as written in the file */
	struct login_values values;
	char user[ISCSI_CHAP_USER_MAX + 1]; /* "": the initiator name */
	char target_user[ISCSI_CHAP_USER_MAX + 1];
	char secret_file[CONFIG_TEXT_MAX]; /* "": no CHAP */
	char target_secret_file[CONFIG_TEXT_MAX];
	struct secret_sealed secret; /* set by config_objects_read_secrets() */
	struct secret_sealed target_secret;
	bool one_way;      /* do not authenticate the target, whatever the global setting */
	bool all_targets;  /* [portal]: log in to each target that it reports */
	uint32_t sessions; /* per portal; 0 means 1 */
	struct iscsi_address *portals; /* owned; empty: all portals of the target */
	size_t portal_count;
	/* outgoing interfaces, or "all"; owned; empty: follow the routing table */
	char (*from)[PLANE_INTERFACE_SIZE];
	size_t from_count;
};

/** The settings of a map's paths through one portal. */
struct config_object_path {
	struct iscsi_address portal;
	enum policy_role role;
	bool preferred;
	uint32_t weight;
};

/** Options of a [map] section. Unspecified ones keep their global value or that set by command. */
struct config_object_map {
	char name[PLANE_NAME_MAX]; /* "": not specified */
	bool excluded;             /* create no map for this LUN */
	bool required;             /* as with `pathctl require add` */
	unsigned int specified;    /* mask of store_map_field */
	unsigned int overrides;    /* mask of other options; see config_object_apply_overrides() */
	struct config_map config;  /* only the specified members are valid */
	struct config_object_path *paths; /* owned; any entry replaces all settings by commands */
	size_t path_count;
};

struct config_object {
	enum config_object_kind kind;
	char name[CONFIG_OBJECT_NAME_SIZE]; /* ADDRESS:PORT, normalized target name, WWID, or "TARGET LUN" */
	char file[CONFIG_OBJECT_FILE_SIZE]; /* for error messages: "conf.d/storage.conf" */
	unsigned int line;
	struct config_object_login login;
	struct config_object_map map;
};

struct config_objects {
	struct config_object *all;
	size_t count;
};

/** config_parse_ipsec_address - parse a portal that can use IPsec. Returns 0, or -EINVAL in @fault. */
int config_parse_ipsec_address(const char *text, struct iscsi_address *out, struct fault *fault);

/** config_object_is_section - return whether @section (without brackets) declares an object. */
bool config_object_is_section(const char *section);

/** config_object_is_login - return whether @section declares a portal or a login. */
bool config_object_is_login(const char *section);

/**
 * config_objects_add - add the object that @section declares.
 *
 * Returns 0, -EINVAL (invalid name or too many objects), -EEXIST (already declared) or -ENOMEM.
 */
int config_objects_add(struct config_objects *config_objects, const char *section, const char *file,
		       unsigned int line, struct fault *fault);

/** config_objects_set - set an option of the most recently added object, unless it is invalid. */
int config_objects_set(struct config_objects *config_objects, const char *key, const char *value,
		       struct fault *fault);

/** config_object_check_chap - validate the combination of CHAP options. @fault names the file. */
int config_object_check_chap(const struct config_object *declared, struct fault *fault);

/**
 * config_objects_drop_shared_name - return -EINVAL if a later object has the map name of object @index.
 *
 * All these objects then lose the name, because it could otherwise lead to the wrong volume.
 */
int config_objects_drop_shared_name(struct config_objects *config_objects, size_t index,
				    struct fault *fault);

/**
 * config_objects_read_secrets - read and seal the secret files of all objects. Blocks.
 * @exceptions: mask of iscsi_chap_exception
 *
 * Returns 0 or the first error. After an error it still reads the remaining files.
 */
int config_objects_read_secrets(struct config_objects *config_objects, const struct secret_key *key,
				unsigned int exceptions, struct fault *fault);

/** config_objects_find - look up an object by kind and name. NULL: not found, or no objects. */
const struct config_object *config_objects_find(const struct config_objects *config_objects,
						enum config_object_kind kind, const char *name);

/**
 * config_objects_find_lun - look up a [lun TARGET LUN] section. NULL: not found.
 * @target: normalized name
 * @lun: plain LUN number, not SAM-encoded
 */
const struct config_object *config_objects_find_lun(const struct config_objects *config_objects,
						    const char *target, uint32_t lun);

/** config_objects_has_map_name - return whether a [map] or [lun] section assigns @name. */
bool config_objects_has_map_name(const struct config_objects *config_objects, const char *name);

/** config_object_apply_overrides - override the options in @config with those that @map specifies. */
void config_object_apply_overrides(const struct config_object_map *map, struct config_map *config);

/** config_object_same_settings - compare two maps, except for their names. NULL has no settings. */
bool config_object_same_settings(const struct config_object_map *a,
				 const struct config_object_map *b);

/** config_object_find_path - return the settings for the paths through @portal, or NULL. */
const struct config_object_path *config_object_find_path(const struct config_object_map *map,
							 const struct iscsi_address *portal);

/** config_object_has_secrets - return whether @declared needs no secret, or its files were read. */
static inline bool config_object_has_secrets(const struct config_object *declared)
{
	return !declared->login.secret_file[0] || declared->login.secret.length > 0;
}

/** config_object_kind_name - return the first word of the section header, such as "map". */
const char *config_object_kind_name(enum config_object_kind kind);

/** Iterates over the sections of @wanted kind in @config, which need not have any. */
#define config_for_each_object(object, config, wanted)                                      \
	for (const struct config_object *object = config_object_next(config, wanted, NULL); \
	     object; object = config_object_next(config, wanted, object))
const struct config_object *config_object_next(const struct config *config,
					       enum config_object_kind kind,
					       const struct config_object *after);

/** config_objects_keep_only - remove all objects that are not of @kind. */
void config_objects_keep_only(struct config_objects *config_objects, enum config_object_kind kind);

void config_objects_free(struct config_objects *config_objects);
