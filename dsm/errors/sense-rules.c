/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parses and matches configured sense rules. Their actions are rows of the table in rules.c. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/array.h"

#include "pathd/dsm-verdict.h"

#define HEX "[0-9a-fA-F]"

static const char *const remedy_names[] = {
	[DSM_REMEDY_RETRY] = "retry",
	[DSM_REMEDY_FAIL_PATH] = "fail-path",
	[DSM_REMEDY_STANDBY] = "standby",
};

/* Returns the number of characters that were consumed, or 0 if the rule is invalid. */
static int parse_rule(const char *text, struct dsm_sense_rule *rule)
{
	char key[3], asc[3], ascq[3], name[16];
	int length = 0;

	if (sscanf(text, " %2" HEX "/%2" HEX "/%2" HEX "%*[ \t]%15[a-z-] %n", key, asc, ascq, name,
		   &length) < 4)
		return 0;
	rule->key = (uint8_t)strtoul(key, NULL, 16);
	rule->asc = (uint8_t)strtoul(asc, NULL, 16);
	rule->ascq = (uint8_t)strtoul(ascq, NULL, 16);
	for (size_t i = DSM_REMEDY_RETRY; i < ARRAY_SIZE(remedy_names); i++)
		if (strcasecmp(name, remedy_names[i]) == 0)
			rule->remedy = (uint8_t)i;
	return rule->key <= 0xf && rule->remedy != DSM_REMEDY_NONE ? length : 0;
}

/* A write drain takes a medium error as evidence that its read was executed. */
static bool is_protected(const struct dsm_sense_rule *rule)
{
	const enum dsm_action action = dsm_classify_sense(rule->key, rule->asc, rule->ascq)->action;

	return rule->key == SCSI_KEY_UNIT_ATTENTION || rule->key == SCSI_KEY_MEDIUM_ERROR ||
	       action == DSM_ACTION_OK || action == DSM_ACTION_LUN_GONE ||
	       action == DSM_ACTION_PG_REFRESH;
}

int dsm_sense_rules_parse(const char *text, struct dsm_sense_rules *out, struct fault *fault)
{
	memset(out, 0, sizeof(*out));
	for (struct dsm_sense_rule *rule = out->all; *text; rule++) {
		int length;

		if (rule == out->all + DSM_SENSE_RULES_MAX)
			return fault_set(fault, -EINVAL, "must have at most %d rules",
					 DSM_SENSE_RULES_MAX);
		length = parse_rule(text, rule);
		if (length == 0 || (text[length] && text[length] != ','))
			return fault_set(fault, -EINVAL,
					 "each rule must be KEY/ASC/ASCQ in hexadecimal, and then "
					 "retry, fail-path or standby; separate rules with commas");
		if (is_protected(rule))
			return fault_set(
				fault, -EINVAL,
				"%x/%02x/%02x cannot have a rule, because it reports success, "
				"a medium error, a unit attention, an ALUA state or a missing LUN",
				rule->key, rule->asc, rule->ascq);
		text += length + (text[length] == ',');
	}
	return 0;
}

enum dsm_remedy dsm_sense_remedy(const struct dsm_sense_rules *rules,
				 const struct scsi_sense *sense)
{
	if (!sense->valid || sense->deferred)
		return DSM_REMEDY_NONE;
	for (size_t i = 0; i < DSM_SENSE_RULES_MAX; i++) {
		const struct dsm_sense_rule *rule = &rules->all[i];

		if (rule->key == sense->key && rule->asc == sense->asc && rule->ascq == sense->ascq)
			return rule->remedy;
	}
	return DSM_REMEDY_NONE;
}
