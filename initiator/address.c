/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Parsing and formatting of portal addresses: host[:port][,tag], with IPv6 hosts in brackets. RFC
 * 7143, 13.8.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fault.h"

#include "pathd/iscsi-name.h"

static bool is_host_character(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_';
}

/* '%' introduces the zone, which is an interface name: fe80::1%eth0. */
static bool is_ipv6_character(char c)
{
	return is_host_character(c) || c == ':' || c == '%';
}

static int bad_character(char c, const char *where, struct fault *fault)
{
	if (c > ' ' && c < 0x7f)
		return fault_set(fault, -EINVAL, "'%c' is not allowed in %s", c, where);
	return fault_set(fault, -EINVAL, "%s is not allowed in %s",
			 c == ' ' ? "a space" : "a non-printable character", where);
}

static int read_host(const char *text, size_t length, bool ipv6, char host[ISCSI_HOST_SIZE],
		     struct fault *fault)
{
	bool zone = false; /* the zone keeps its case: enP1p1s0 is not enp1p1s0 */

	if (length == 0)
		return fault_set(fault, -EINVAL, "the address is incomplete: the host is missing");
	if (length >= ISCSI_HOST_SIZE)
		return fault_set(fault, -EINVAL, "the host name is longer than %d bytes",
				 ISCSI_HOST_SIZE - 1);
	for (size_t i = 0; i < length; i++) {
		const char c = text[i];
		const char folded = c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;

		if (!(ipv6 ? is_ipv6_character(folded) : is_host_character(folded)))
			return bad_character(c, ipv6 ? "an IPv6 address" : "a host name", fault);
		host[i] = zone ? c : folded;
		zone |= c == '%';
	}
	host[length] = '\0';
	return 0;
}

static bool read_ipv6(const char *host, struct in6_addr *out)
{
	char bare[ISCSI_HOST_SIZE];

	snprintf(bare, sizeof(bare), "%.*s", (int)strcspn(host, "%"), host);
	return inet_pton(AF_INET6, bare, out) == 1;
}

/* Rewrite an IPv6 address in canonical form, because targets and users spell it in various ways. */
static void canonicalize_ipv6(char host[ISCSI_HOST_SIZE])
{
	char text[INET6_ADDRSTRLEN];
	char zone[ISCSI_HOST_SIZE];
	struct in6_addr numbers;

	if (!read_ipv6(host, &numbers))
		return;
	strcpy(zone, host + strcspn(host, "%"));
	inet_ntop(AF_INET6, &numbers, text, sizeof(text));
	if (strlen(text) + strlen(zone) < ISCSI_HOST_SIZE)
		strcpy(stpcpy(host, text), zone);
}

/* Parse exactly @length decimal digits. */
static int read_number(const char *text, size_t length, const char *what, unsigned int min,
		       uint16_t *out, struct fault *fault)
{
	unsigned int value = 0;

	for (size_t i = 0; i < length && value <= UINT16_MAX; i++) {
		if (text[i] < '0' || text[i] > '9')
			return fault_set(fault, -EINVAL, "the %s must be a number", what);
		value = value * 10 + (unsigned int)(text[i] - '0');
	}
	if (length == 0 || value < min || value > UINT16_MAX)
		return fault_set(fault, -EINVAL, "the %s must be %u to 65535", what, min);
	*out = (uint16_t)value;
	return 0;
}

/* Parse an optional `,tag` suffix and shorten *length to exclude it. */
static int read_tag(const char *text, size_t *length, struct iscsi_address *address,
		    struct fault *fault)
{
	const char *comma = memchr(text, ',', *length);
	size_t before;

	if (!comma)
		return 0;
	before = (size_t)(comma - text);
	address->has_tag = true;
	if (read_number(comma + 1, *length - before - 1, "portal group tag", 0, &address->tag,
			fault) < 0)
		return -EINVAL;
	*length = before;
	return 0;
}

/* Return the offset of the closing bracket, or of the only colon, or otherwise @length. */
static size_t end_of_host(const char *text, size_t length, bool bracketed)
{
	const char *end = memchr(text, bracketed ? ']' : ':', length);

	if (!bracketed && end && memchr(end + 1, ':', length - (size_t)(end + 1 - text)))
		return length; /* IPv6 without brackets cannot have a port */
	return end ? (size_t)(end - text) : length;
}

int iscsi_address_parse(const char *text, struct iscsi_address *out, struct fault *fault)
{
	struct iscsi_address address = { .port = ISCSI_PORT_DEFAULT };
	size_t length = strnlen(text, 2 * ISCSI_HOST_SIZE);
	const bool bracketed = text[0] == '[';
	size_t end;
	bool ipv6;

	if (read_tag(text, &length, &address, fault) < 0)
		return -EINVAL;
	if (bracketed) {
		text++;
		length--;
	}
	end = end_of_host(text, length, bracketed);
	if (bracketed && end == length)
		return fault_set(fault, -EINVAL, "']' is missing after an IPv6 address");
	ipv6 = memchr(text, ':', end);
	if (read_host(text, end, ipv6, address.host, fault) < 0)
		return -EINVAL;
	if (ipv6)
		canonicalize_ipv6(address.host);
	end += bracketed;
	if (end < length && text[end] != ':')
		return fault_set(fault, -EINVAL, "only ':' and a port may follow ']'");
	if (end + 1 < length &&
	    read_number(text + end + 1, length - end - 1, "port", 1, &address.port, fault) < 0)
		return -EINVAL;
	*out = address;
	return 0;
}

int iscsi_address_parse_reported(const char *text, struct iscsi_address *out, struct fault *fault)
{
	char untagged[2 * ISCSI_HOST_SIZE];

	if (iscsi_address_parse(text, out, NULL) == 0)
		return 0;
	snprintf(untagged, sizeof(untagged), "%.*s", (int)strcspn(text, ","), text);
	return iscsi_address_parse(untagged, out, fault);
}

int iscsi_address_check(const struct iscsi_address *address, struct fault *fault)
{
	const char *host = address->host;
	const char *last = strrchr(host, '.');
	const bool ipv6 = strchr(host, ':');
	struct in6_addr numbers;

	last = last ? last + 1 : host;
	if (!ipv6 && last[strspn(last, "0123456789")])
		return 0;
	if (ipv6 ? read_ipv6(host, &numbers) : inet_pton(AF_INET, host, &numbers) == 1)
		return 0;
	return fault_set(fault, -EINVAL, "%s is not an %s address", host, ipv6 ? "IPv6" : "IPv4");
}

char *iscsi_address_format(const struct iscsi_address *address, bool with_tag,
			   char text[ISCSI_ADDRESS_TEXT_SIZE])
{
	const bool ipv6 = strchr(address->host, ':');
	const int length = snprintf(text, ISCSI_ADDRESS_TEXT_SIZE, "%s%s%s:%u", ipv6 ? "[" : "",
				    address->host, ipv6 ? "]" : "", address->port);

	if (with_tag && address->has_tag)
		snprintf(text + length, ISCSI_ADDRESS_TEXT_SIZE - (size_t)length, ",%u",
			 address->tag);
	return text;
}

bool iscsi_address_equal(const struct iscsi_address *a, const struct iscsi_address *b)
{
	struct in6_addr one;
	struct in6_addr other;

	if (a->port != b->port)
		return false;
	if (strcmp(a->host, b->host) == 0)
		return true;
	/* An IPv6 address stored by an older version may not be in canonical form. */
	return strchr(a->host, ':') && strchr(b->host, ':') &&
	       strcmp(a->host + strcspn(a->host, "%"), b->host + strcspn(b->host, "%")) == 0 &&
	       read_ipv6(a->host, &one) && read_ipv6(b->host, &other) &&
	       memcmp(&one, &other, sizeof(one)) == 0;
}
