/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lookup of the fields of reply objects in the interface definition, org.pathd.varlink. */
#pragma once

#include <stddef.h>

/**
 * fields_have - whether a Varlink type has a scalar field, which can be shown in a table cell.
 * @type: for example "Map"
 * @path: for example "state" or "stats.ios"; @length bytes, not necessarily NUL-terminated
 */
bool fields_have(const char *type, const char *path, size_t length);
