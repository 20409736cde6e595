/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The debug log of a login. Source of the offsets: RFC 7143, 11.12 and 11.13. */
#include "login-internal.h"

#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "pathd/iscsi-pdu.h"
#include "util/log.h"

#define PAIR_MAX 320   /* longer key=value pairs are truncated */
#define LINE_BYTES 400 /* a longer list of pairs continues in the next line */
#define FLAG_TRANSIT 0x80
#define FLAG_CONTINUE 0x40
#define STATUS_AT 36

void login_log(const struct login_driver *driver, const char *what, const char *detail)
{
	char portal[ISCSI_ADDRESS_TEXT_SIZE], isid[ISCSI_ISID_TEXT_SIZE];

	log_debug("login %s ISID %s: %s: %s", iscsi_address_format(&driver->address, false, portal),
		  iscsi_isid_format(&driver->plan.isid, isid), what, detail);
}

/* A challenge and its response allow a dictionary attack on the secret, so no CHAP value is shown. */
static size_t format_pair(const char *pair, size_t length, char *out)
{
	char *chap;
	char *value;

	snprintf(out, PAIR_MAX, " %.*s", (int)length, pair);
	chap = strcasestr(out, "CHAP_");
	value = chap ? strchr(chap, '=') : NULL;
	if (value)
		strcpy(value, "=(hidden)");
	else if (!strchr(out, '='))
		strcpy(out, " (malformed)");
	return strlen(out);
}

void login_log_pdu(void *owner, const uint8_t *bhs, const char *text, size_t length)
{
	const bool is_response = (bhs[0] & 0x3f) == ISCSI_OPCODE_LOGIN_RESPONSE;
	const char *what = is_response ? "received" : "sent";
	char line[LINE_BYTES + PAIR_MAX + sizeof("=(hidden)")];
	size_t used;

	if (!log_is_enabled(LOG_LEVEL_DEBUG))
		return;
	used = (size_t)sprintf(line, "T=%d C=%d CSG=%d NSG=%d", !!(bhs[1] & FLAG_TRANSIT),
			       !!(bhs[1] & FLAG_CONTINUE), bhs[1] >> 2 & 3, bhs[1] & 3);
	if (is_response)
		used += (size_t)sprintf(line + used, " status=0x%04x", get_be16(bhs + STATUS_AT));
	for (size_t at = 0, size; at < length && !(bhs[1] & FLAG_CONTINUE); at += size + 1) {
		size = strnlen(text + at, length - at);
		if (size == 0)
			continue;
		if (used > LINE_BYTES) {
			login_log(owner, what, line);
			used = (size_t)sprintf(line, "...");
		}
		used += format_pair(text + at, size, line + used);
	}
	login_log(owner, what, line);
}
