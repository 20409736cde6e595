/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <string.h>

#include "base/array.h"

#include "methods.h"
#include "server.h"

static const struct method *const tables[] = {
	methods_portal, methods_target,      methods_session, methods_persistent, methods_map,
	methods_path,   methods_policy,      methods_node,    methods_status,     methods_stats,
	methods_events, methods_reservation, methods_scsi,    methods_lun,        methods_binding,
	methods_isns,   methods_ipsec,
};

const struct method *method_at(size_t index)
{
	for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
		for (const struct method *method = tables[i]; method->name; method++)
			if (index-- == 0)
				return method;
	return NULL;
}

const struct method *method_find(const char *name)
{
	const struct method *method;

	for (size_t i = 0; (method = method_at(i)); i++)
		if (strcmp(method->name, name) == 0)
			return method;
	return NULL;
}
