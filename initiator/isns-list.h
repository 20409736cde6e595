/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Collects the targets and portals that an iSNS server reports into a SendTargets-style list. */
#pragma once

#include "isns-wire.h"

/** Initialize it with zeros. */
struct isns_list {
	struct isns_buffer names; /* target names, each NUL-terminated */
	size_t count;
	struct isns_buffer text; /* TargetName and TargetAddress keys */
	size_t dropped;
	char first_dropped[160];
};

void isns_list_clear(struct isns_list *list);

/** Add a target name. An invalid name is skipped. Returns 0, -EFBIG or -ENOMEM. */
int isns_list_add_name(struct isns_list *list, const char *name, struct fault *fault);

/** Count a target as skipped, and record the reason if it is the first. */
void isns_list_drop(struct isns_list *list, const char *name, const char *why);

/**
 * isns_list_add_portals - add the portals of the target @name from a response.
 * @grouped: true if the response lists portal groups; false if it lists portals, which get tag 1
 *
 * Returns 1, 0 if the response lists none for the target, -EFBIG or -ENOMEM.
 */
int isns_list_add_portals(struct isns_list *list, const char *name,
			  struct isns_attributes attributes, bool grouped, struct fault *fault);

uint64_t isns_list_fingerprint(const struct isns_list *list);

/** Move the collected text into a new discovery result, *out. Returns 0, -EFBIG or -ENOMEM. */
int isns_list_finish(struct isns_list *list, struct iscsi_discovery **out, struct fault *fault);
