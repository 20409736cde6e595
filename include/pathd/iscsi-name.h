/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Parsing, validation and formatting of iSCSI node names, portal addresses and ISIDs. These
 * functions do not resolve host names, block or allocate.
 * Source: RFC 7143, 4.2.7 (names), 11.12.5 (ISID), 13.8 (TargetAddress); RFC 3722 (case folding).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct fault;

#define ISCSI_NAME_MAX 223 /* bytes without the NUL; RFC 7143, 4.2.7.1 */
#define ISCSI_NAME_SIZE (ISCSI_NAME_MAX + 1)

/**
 * iscsi_name_normalize - convert a node name to lower case and validate it.
 * @text: NUL-terminated name
 * @out: ISCSI_NAME_SIZE bytes; unchanged on failure; may be the same buffer as @text
 *
 * The hex digits of eui. and naa. names keep their case, because targets compare names bytewise.
 * Some hosts and arrays have upper-case letters and '_' in their names, although RFC 3722 forbids
 * this. Send a target its own spelling of its name, and use the normalized name for comparison.
 *
 * Returns 0, or -EINVAL with the reason (empty, too long, bad character, bad format) in @fault.
 */
int iscsi_name_normalize(const char *text, char out[ISCSI_NAME_SIZE], struct fault *fault);

/**
 * iscsi_name_check - check that @text is a canonical node name.
 *
 * A name begins with a letter, which distinguishes it from an address and from the name of a port of
 * another transport. Its type, date and number of hex digits are not checked, as in open-iscsi.
 * The valid characters are a-z, 0-9, '-', '.', '_' and ':'. Bytes >= 0x80 and upper case are rejected,
 * so call iscsi_name_normalize() first. The hex digits of eui. and naa. names may be upper case,
 * because targets send them that way.
 *
 * Returns 0, or -EINVAL with the reason in @fault.
 */
int iscsi_name_check(const char *text, struct fault *fault);

/** Returns whether the canonical name @text begins with iqn., eui. or naa., as RFC 7143 requires. */
bool iscsi_name_has_type(const char *text);

/**
 * iscsi_name_of_host - build an initiator name such as iqn.2026-12.org.pathd:node1:5f3a09c2e41b.
 * @host: any text; the first 64 bytes are used, with '-' for each invalid one
 * @random: the low 48 bits are used, because two hosts can have the same name
 *
 * Source: RFC 7143, 4.2.7.4.
 */
void iscsi_name_of_host(const char *host, uint64_t random, char out[ISCSI_NAME_SIZE]);

#define ISCSI_PORT_DEFAULT 3260
#define ISCSI_HOST_SIZE 256 /* a DNS name (253) or an address text, and the NUL */
/** Buffer size for any formatted address, including brackets, ":port", ",tag" and the NUL. */
#define ISCSI_ADDRESS_TEXT_SIZE (ISCSI_HOST_SIZE + 16)

/** An unresolved portal address. It holds no pointers. Compare it with iscsi_address_equal(). */
struct iscsi_address {
	/*
	 * DNS name, IPv4 address, or IPv6 address without brackets. Lower case except for a zone.
	 */
	char host[ISCSI_HOST_SIZE];
	uint16_t port; /* 1 .. 65535 */
	bool has_tag;  /* a target portal group tag was given */
	uint16_t tag;  /* valid if has_tag */
};

/**
 * iscsi_address_parse - parse `host[:port][,tag]`.
 * @out: unchanged on failure
 *
 * An IPv6 address needs brackets unless it has no port; other hosts may have them. White space is
 * not allowed. A missing or empty port means 3260.
 *
 * Returns 0, or -EINVAL with the reason in @fault.
 */
int iscsi_address_parse(const char *text, struct iscsi_address *out, struct fault *fault);

/**
 * Parse a TargetAddress from a target, `host[:port][,tag]`, and ignore an invalid tag. The default
 * port is 3260. Returns 0, or -EINVAL with the reason in @fault and @out unchanged.
 */
int iscsi_address_parse_reported(const char *text, struct iscsi_address *out, struct fault *fault);

/**
 * iscsi_address_check - reject a host that looks like an IP address but is not a valid one.
 *
 * A host name never ends in a numeric label (RFC 3696, 2), so 10.0.0.300 is a mistyped address. Use
 * this check for new addresses only, so that any stored address can still be removed.
 *
 * Returns 0, or -EINVAL with the reason in @fault.
 */
int iscsi_address_check(const struct iscsi_address *address, struct fault *fault);

/**
 * iscsi_address_format - format an address as `host:port`, with an IPv6 host in brackets.
 * @with_tag: append `,tag` if the address has a tag
 * @text: ISCSI_ADDRESS_TEXT_SIZE bytes
 *
 * Returns @text.
 */
char *iscsi_address_format(const struct iscsi_address *address, bool with_tag,
			   char text[ISCSI_ADDRESS_TEXT_SIZE]);

/** Return true if host and port are equal. The tag is ignored. */
bool iscsi_address_equal(const struct iscsi_address *a, const struct iscsi_address *b);

#define ISCSI_ISID_TEXT_SIZE 13 /* 12 hex digits and the NUL */

/** An initiator session ID in wire format (bytes 8-13 of a Login Request). */
struct iscsi_isid {
	uint8_t bytes[6];
};

/**
 * iscsi_isid_make - build an ISID of format 10b ("random").
 * @random: the low 24 bits become fields B and C; generated once per host and stored, so that ISIDs
 *   never change
 * @qualifier: field D; the slot number that distinguishes the sessions to one target
 */
struct iscsi_isid iscsi_isid_make(uint32_t random, uint16_t qualifier);

/** iscsi_isid_is_open_iscsi - return whether @isid has the prefix that open-iscsi uses. */
static inline bool iscsi_isid_is_open_iscsi(const struct iscsi_isid *isid)
{
	return isid->bytes[0] == 0x00 && isid->bytes[1] == 0x02 && isid->bytes[2] == 0x3d;
}

/** iscsi_isid_format - format an ISID as 12 lower-case hex digits. Returns @text. */
char *iscsi_isid_format(const struct iscsi_isid *isid, char text[ISCSI_ISID_TEXT_SIZE]);

/**
 * iscsi_isid_parse - parse 12 hex digits of either case. The reserved format 11b is rejected.
 *
 * Returns 0, or -EINVAL with the reason in @fault and @out unchanged.
 */
int iscsi_isid_parse(const char *text, struct iscsi_isid *out, struct fault *fault);

/** Return true if all six bytes are equal. */
bool iscsi_isid_equal(const struct iscsi_isid *a, const struct iscsi_isid *b);
