/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts the credentials in a record to the Varlink type LoginOptions. */
#pragma once

struct json_object;
struct record;

/**
 * adm_auth_add - add the CHAP credentials of @record to @options, if it has any.
 * @keys: the prefix of .username and the related keys, for example "node.session.auth"
 */
void adm_auth_add(struct json_object *options, const struct record *record, const char *keys);
