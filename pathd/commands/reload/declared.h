/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What the configuration files declare for a portal, a target or a stored login. Changes nothing. */
#pragma once

#include "commands/login-interfaces.h"
#include "config/config-objects.h"

/** A declared portal or login in the form that a command uses. */
struct declared_options {
	struct manager_login_options options;
	const char *from[LOGIN_INTERFACES_MAX];
	char file[STORE_FILE_SIZE];
	struct secret secret; /* in clear text until declared_options_wipe() */
	struct secret target_secret;
};

/**
 * declared_options_read - convert the options of @section.
 * @for_login: if @section is a portal, return those of a login to one of its targets
 *
 * Returns 0, or a negative errno in @fault if a secret cannot be decrypted.
 */
int declared_options_read(const struct manager *manager, const struct config_object *section,
			  bool for_login, struct declared_options *out, struct fault *fault);
void declared_options_wipe(struct declared_options *declared);

/**
 * declared_options_match - return whether @current matches @declared.
 * @target, @address: of a login, which also inherits options; NULL for a portal
 */
bool declared_options_match(struct manager *manager, const struct declared_options *declared,
			    const struct target *target, const struct iscsi_address *address,
			    const struct store_options *current);

/** Returns the portal or iSNS server at the address of @section, or NULL. */
struct portal *declared_portal(struct manager *manager, const struct config_object *section);

/** Returns the [login] section of @target, or a [portal] section with `login = all`, or NULL. */
const struct config_object *declared_section(const struct target *target);

/** Returns whether a section still declares the stored login @record, whatever its options are. */
bool declared_has_record(const struct login_record *record);

/** Returns false if a line was skipped or a secret file is unreadable. Only a start allows that. */
bool declared_is_complete(const struct manager *manager);
/** Returns the section of @portal, or NULL. */
const struct config_object *declared_portal_section(const struct portal *portal);
/** Returns whether a file has added @portal, and no file declares it any more. */
bool declared_portal_is_surplus(const struct portal *portal);
/** Returns whether @record follows a discovery, and only surplus portals list its address. */
bool declared_loses_address(const struct login_record *record);
/**
 * declared_by_import - return whether `pathctl import` has written @file.
 *
 * The import deletes its sections, restarts pathd, and takes their objects over by command. So only a
 * reload removes these objects.
 */
bool declared_by_import(const char *file);
