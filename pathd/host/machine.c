/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "machine.h"

#include <errno.h>
#include <nettle/sha2.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <systemd/sd-id128.h>
#include <unistd.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/cleanup.h"
#include "pathd/nettle-digest.h"

#define VALUE_SIZE 128

/*
 * Source: Linux Documentation/ABI/testing/sysfs-firmware-dmi-tables; devicetree specification, 2.3.
 */
static const char *const serials[] = {
	"sys/class/dmi/id/product_uuid",
	"sys/class/dmi/id/product_serial",
	"sys/class/dmi/id/board_serial",
	"sys/firmware/devicetree/base/serial-number",
};

static bool read_value(const char *root, const char *name, char value[VALUE_SIZE])
{
	char path[256];
	cleanup(fclosep) FILE *file = NULL;

	snprintf(path, sizeof(path), "%s/%s", root, name);
	file = fopen(path, "re");
	if (!file || !fgets(value, VALUE_SIZE, file))
		return false;
	value[strcspn(value, "\n")] = '\0';
	return true;
}

/* Reject placeholders that many machines share: "Not Specified", "To be filled by O.E.M.", … */
static bool is_serial(const char *value)
{
	static const char *const defaults[] = {
		"Not ",
		"To ",
		"Default",
		"None",
		"System Serial",
		"03000200-0400-0500-0006",
		"00020003-0004-0005-0006",
		"12345678",
		"0123456789",
	};

	for (size_t i = 0; i < ARRAY_SIZE(defaults); i++)
		if (strncasecmp(value, defaults[i], strlen(defaults[i])) == 0)
			return false;
	return value[strspn(value, "0-. ")] != '\0' && value[strspn(value, "fF-")] != '\0';
}

static void add(struct sha256_ctx *digest, const char *value)
{
	sha256_update(digest, strlen(value) + 1, (const uint8_t *)value);
}

/*
 * The hash includes the host name, because containers see the same serial numbers as their host. It
 * includes the state directory, because several daemons on one host also share the host name.
 */
static void read_host(const char *root, const char *state_dir, char text[MACHINE_TEXT_SIZE])
{
	uint8_t bytes[SHA256_DIGEST_SIZE];
	struct sha256_ctx digest;
	char value[VALUE_SIZE];
	bool known = false;

	sha256_init(&digest);
	add(&digest, "pathd");
	for (size_t i = 0; i < ARRAY_SIZE(serials); i++) {
		if (!read_value(root, serials[i], value) || !is_serial(value))
			continue;
		known = true;
		add(&digest, value);
	}
	if (!known || !read_value(root, "proc/sys/kernel/hostname", value))
		return;
	add(&digest, value);
	add(&digest, state_dir);
	FULL_DIGEST(sha256_digest, &digest, sizeof(bytes), bytes);
	for (size_t i = 0; i < (MACHINE_TEXT_SIZE - 1) / 2; i++)
		snprintf(text + 2 * i, 3, "%02x", bytes[i]);
}

static void read_id(char text[MACHINE_TEXT_SIZE])
{
	static const sd_id128_t pathd = SD_ID128_MAKE(6f, 0c, 5d, 1e, 8b, 7a, 4e, 55, 9d, 21, 3a,
						      70, c4, 1b, e2, 98);
	sd_id128_t machine;

	static_assert(MACHINE_TEXT_SIZE >= SD_ID128_STRING_MAX,
		      "the buffer must hold a machine ID");
	if (sd_id128_get_machine_app_specific(pathd, &machine) >= 0)
		sd_id128_to_string(machine, text);
}

void machine_identify(const char *root, const char *state_dir, struct machine *out)
{
	*out = (struct machine){ 0 };
	if (root[0] == '\0')
		read_id(out->id);
	read_host(root, state_dir, out->host);
}

bool machine_read_boot(char *text, size_t size)
{
	char value[VALUE_SIZE];
	const bool known = read_value("", "proc/sys/kernel/random/boot_id", value);

	snprintf(text, size, "%s", known ? value : "");
	return known;
}

int machine_isid_random(const struct machine *machine, uint32_t *out)
{
	uint8_t random[3];

	if (sscanf(machine->host, "%6x", out) == 1)
		return 0;
	if (getentropy(random, sizeof(random)) < 0)
		return -errno;
	*out = get_be24(random);
	return 0;
}

bool machine_differs(const struct machine *a, const struct machine *b)
{
	const bool same_host = a->host[0] && strcmp(a->host, b->host) == 0;

	return a->id[0] && b->id[0] && strcmp(a->id, b->id) != 0 && !same_host;
}
