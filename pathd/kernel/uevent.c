/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "uevent.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/array.h"

struct properties {
	const char *subsystem;
	const char *devtype;
	const char *modalias;
	const char *attention;
	const char *dm_action;
	const char *disk_ro;
	const char *major;
	const char *minor;
	const char *synth_uuid; /* SYNTH_UUID; set only in synthetic uevents */
};

static enum uevent_action parse_action(const char *word, size_t length)
{
	static const struct {
		const char *word;
		enum uevent_action action;
	} words[] = {
		{ "add", UEVENT_ADD },
		{ "remove", UEVENT_REMOVE },
		{ "change", UEVENT_CHANGE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (strlen(words[i].word) == length && memcmp(word, words[i].word, length) == 0)
			return words[i].action;
	return UEVENT_OTHER;
}

static enum uevent_subject parse_subject(const struct properties *properties)
{
	static const struct {
		const char *subsystem;
		const char *devtype;
		enum uevent_subject subject;
	} subjects[] = {
		{ "scsi", "scsi_device", UEVENT_SCSI_DEVICE },
		{ "scsi_host", "", UEVENT_SCSI_HOST },
		{ "scsi_generic", "", UEVENT_SCSI_GENERIC },
		{ "block", "disk", UEVENT_DISK },
	};

	for (size_t i = 0; i < ARRAY_SIZE(subjects); i++)
		if (strcmp(properties->subsystem, subjects[i].subsystem) == 0 &&
		    strcmp(properties->devtype, subjects[i].devtype) == 0)
			return subjects[i].subject;
	return UEVENT_IRRELEVANT;
}

static void read_property(const char *property, struct properties *out)
{
	const struct {
		const char *key;
		const char **value;
	} keys[] = {
		{ "SUBSYSTEM=", &out->subsystem },   { "DEVTYPE=", &out->devtype },
		{ "MODALIAS=", &out->modalias },     { "SDEV_UA=", &out->attention },
		{ "MAJOR=", &out->major },           { "MINOR=", &out->minor },
		{ "SYNTH_UUID=", &out->synth_uuid }, { "DM_ACTION=", &out->dm_action },
		{ "DISK_RO=", &out->disk_ro },
	};

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const size_t length = strlen(keys[i].key);

		if (strncmp(property, keys[i].key, length) == 0)
			*keys[i].value = property + length;
	}
}

static dev_t parse_device(const struct properties *properties)
{
	if (properties->major[0] == '\0' || properties->minor[0] == '\0')
		return 0;
	return makedev((unsigned int)strtoul(properties->major, NULL, 10),
		       (unsigned int)strtoul(properties->minor, NULL, 10));
}

int uevent_decode(const char *bytes, size_t length, struct uevent *out)
{
	struct properties properties = { "", "", "", "", "", "", "", "", "" };
	const char *at, *slash;
	enum uevent_action action;

	if (length == 0 || bytes[length - 1] != '\0')
		return -EBADMSG;
	at = strchr(bytes, '@');
	if (!at || at[1] != '/')
		return -EBADMSG;
	for (const char *next = bytes + strlen(bytes) + 1; next < bytes + length;
	     next += strlen(next) + 1)
		read_property(next, &properties);
	slash = strrchr(at, '/');
	action = parse_action(bytes, (size_t)(at - bytes));
	/* A synthetic "change" is only meant for udev, and pathd itself triggers most of them. */
	if (action == UEVENT_CHANGE && properties.synth_uuid[0])
		action = UEVENT_OTHER;
	*out = (struct uevent){
		.action = action,
		.subject = parse_subject(&properties),
		.path = at + 1,
		.name = slash + 1,
		.attention = properties.attention,
		.dm_action = properties.dm_action,
		.is_disk_type = strcmp(properties.modalias, "scsi:t-0x00") == 0,
		.became_read_only = strcmp(properties.disk_ro, "1") == 0,
		.device = parse_device(&properties),
	};
	return 0;
}
