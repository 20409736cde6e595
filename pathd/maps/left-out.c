/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * LUNs that a target reports but that get no path: controllers, enclosures, management LUNs, and
 * numbers without a logical unit. pathd logs each one once and counts them. After each REPORT LUNS,
 * it sends one INQUIRY to each of them to check whether it has become a disk.
 */
#include "left-out.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/log.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-vpd.h"
#include "task.h"

#define SHOWN_MAX 4 /* our limit: LUNs listed in the one-line summary */

struct left_unit {
	struct list node; /* in nexus->left_out.units */
	uint64_t lun;
	bool listed;       /* by the last REPORT LUNS */
	struct task *look; /* the running INQUIRY, or NULL */
	char why[96];
};

static struct left_unit *find(const struct nexus *nexus, uint64_t lun)
{
	struct left_unit *unit;

	list_for_each(unit, &nexus->left_out.units, node)
		if (unit->lun == lun)
			return unit;
	return NULL;
}

static void free_unit(struct nexus *nexus, struct left_unit *unit)
{
	if (unit->look) {
		task_orphan(unit->look);
		nexus->left_out.looks--;
	}
	list_remove(&unit->node);
	free(unit);
}

static void tell(const struct nexus *nexus, enum manager_event_level level, const char *text)
{
	char name[16];

	snprintf(name, sizeof(name), "%u", nexus->id);
	events_tell(nexus->manager->events, EVENT_LUN_UNSUPPORTED,
		    &(struct event_subject){ level, "session", name, NULL, NULL }, "%s", text);
}

/* ---- adding and removing ---- */

/*
 * Common cases are logged only at debug level: most targets have a controller or nothing at LUN 0,
 * most hosts have local drives, and a LUN that is being unmapped stays listed briefly.
 */
static void tell_unit(const struct nexus *nexus, const struct left_unit *unit, bool manages, bool gone)
{
	uint32_t number = 0;
	char text[200];

	scsi_lun_number(unit->lun, &number);
	snprintf(text, sizeof(text), "LUN %u is left out: %s%s", number, unit->why,
		 manages ? "; management-units = yes in [claim] takes it" : "");
	if (nexus->kind == NEXUS_ISCSI && !gone && (number != 0 || manages))
		tell(nexus, MANAGER_EVENT_INFO, text);
	else
		log_line(LOG_LEVEL_DEBUG, "session %u: %s", nexus->id, text);
}

void left_out_add(struct nexus *nexus, uint64_t lun, const struct dsm_product *product,
		  const struct fault *fault)
{
	const bool manages = dsm_product_manages(product);
	struct left_unit *unit = find(nexus, lun);
	char why[sizeof(unit->why)];

	if (manages)
		snprintf(why, sizeof(why), "%s %s, for managing the array", product->vendor,
			 product->product);
	else if (product->device_type != 0)
		snprintf(why, sizeof(why), "%s", dsm_device_type_name(product->device_type));
	else
		snprintf(why, sizeof(why), "%.*s", (int)sizeof(why) - 1, fault->text);
	if (!unit) {
		unit = calloc(1, sizeof(*unit));
		if (!unit)
			return; /* the LUN is probed again after the next scan */
		unit->lun = lun;
		unit->listed = true;
		list_append(&nexus->left_out.units, &unit->node);
	}
	if (strcmp(unit->why, why) == 0)
		return;
	memcpy(unit->why, why, sizeof(why));
	tell_unit(nexus, unit, manages, fault->code == -ENODEV);
}

void left_out_remove(struct nexus *nexus, uint64_t lun)
{
	struct left_unit *unit = find(nexus, lun);

	if (unit)
		free_unit(nexus, unit);
}

/* ---- rechecking the device type ---- */

static bool is_disk(const struct nexus *nexus, const struct task *task,
		    const struct plane_result *result)
{
	struct scsi_inquiry inquiry;

	return result->outcome == PLANE_OUTCOME_ANSWERED && result->status == SCSI_GOOD &&
	       scsi_inquiry_decode(task->room->data, result->transferred, &inquiry) == 0 &&
	       inquiry.qualifier == 0 && inquiry.product.device_type == 0 &&
	       (nexus->manager->setup.config->claim.management_units ||
		!dsm_product_manages(&inquiry.product));
}

static void end_look(struct task *task, const struct plane_result *result)
{
	struct nexus *nexus = task->nexus;
	const uint64_t lun = task->command.lun;
	const bool found = is_disk(nexus, task, result);
	struct left_unit *unit = find(nexus, lun);

	unit->look = NULL;
	nexus->left_out.looks--;
	task_free(task);
	if (found && !path_at(nexus, lun))
		path_found(nexus, lun);
	nexus_settle(nexus);
}

static const struct task_ops look_ops = { .data_bytes = SCSI_INQUIRY_BYTES, .step = end_look };

bool left_out_look(struct nexus *nexus, uint64_t lun)
{
	struct left_unit *unit = find(nexus, lun);
	uint8_t cdb[SCSI_CDB_SIZE];
	struct task *task;

	if (!unit)
		return false;
	unit->listed = true;
	task = unit->look ? NULL : task_new(nexus, &look_ops);
	if (!task)
		return true;
	unit->look = task;
	nexus->left_out.looks++;
	task_execute(task, lun, cdb, (uint8_t)scsi_cdb_inquiry(cdb, SCSI_INQUIRY_BYTES),
		     SCSI_INQUIRY_BYTES, CHECK_TIMEOUT_MS);
	return true;
}

/* ---- processing a LUN list ---- */

void left_out_begin(struct nexus *nexus)
{
	struct left_unit *unit;

	list_for_each(unit, &nexus->left_out.units, node)
		unit->listed = false;
}

void left_out_end(struct nexus *nexus)
{
	struct left_unit *unit, *after;

	list_for_each_safe(unit, after, &nexus->left_out.units, node)
		if (!unit->listed)
			free_unit(nexus, unit);
}

void left_out_count(struct nexus *nexus, uint32_t beyond, uint32_t unknown)
{
	struct left_out *left = &nexus->left_out;
	char text[160];

	if (beyond > 0 && left->beyond == 0) {
		snprintf(text, sizeof(text), "%u LUNs are left out: a session has %u at most",
			 beyond, DSM_SCAN_LUNS_MAX);
		tell(nexus, MANAGER_EVENT_WARNING, text);
	}
	if (unknown > 0 && left->unknown == 0) {
		snprintf(text, sizeof(text),
			 "%u LUNs are left out: they are addressed in a way that pathd does not know",
			 unknown);
		tell(nexus, MANAGER_EVENT_WARNING, text);
	}
	left->beyond = beyond;
	left->unknown = unknown;
}

void left_out_stop(struct nexus *nexus)
{
	struct left_unit *unit;

	list_for_each(unit, &nexus->left_out.units, node)
		if (unit->look)
			task_orphan(take(unit->look));
	nexus->left_out.looks = 0;
}

void left_out_free(struct nexus *nexus)
{
	struct left_unit *unit, *after;

	list_for_each_safe(unit, after, &nexus->left_out.units, node)
		free_unit(nexus, unit);
}

/* ---- human-readable summary ---- */

__attribute__((format(printf, 3, 4))) static void add(char *text, size_t size, const char *format,
						      ...)
{
	const size_t length = strlen(text);
	va_list arguments;

	if (length + 3 > size)
		return;
	if (length > 0)
		memcpy(text + length, "; ", 3);
	va_start(arguments, format);
	vsnprintf(text + strlen(text), size - strlen(text), format, arguments);
	va_end(arguments);
}

void left_out_text(const struct nexus *nexus, char *text, size_t size)
{
	const struct left_out *left = &nexus->left_out;
	const struct left_unit *unit;
	uint32_t number = 0;
	size_t count = 0;

	text[0] = '\0';
	list_for_each(unit, &left->units, node) {
		scsi_lun_number(unit->lun, &number);
		if (count++ < SHOWN_MAX)
			add(text, size, "LUN %u: %s", number, unit->why);
	}
	if (count > SHOWN_MAX)
		add(text, size, "%zu more that are no disks", count - SHOWN_MAX);
	if (left->unwanted > 0)
		add(text, size, "%u not attached", left->unwanted);
	if (left->beyond > 0)
		add(text, size, "%u beyond the first %u", left->beyond, DSM_SCAN_LUNS_MAX);
	if (left->unknown > 0)
		add(text, size, "%u addressed in an unknown way", left->unknown);
}
