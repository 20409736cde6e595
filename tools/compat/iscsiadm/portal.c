/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "portal.h"

/* Converts an IPv6 address to its canonical form: 2001:DB8:0::5 becomes 2001:db8::5. */
static void normalise(char address[ADM_ADDRESS_SIZE])
{
	struct in6_addr bytes;

	if (inet_pton(AF_INET6, address, &bytes) == 1)
		inet_ntop(AF_INET6, &bytes, address, ADM_ADDRESS_SIZE);
}

static bool read_number(const char *text, long min, long max, long *out)
{
	char *end;

	errno = 0;
	*out = strtol(text, &end, 10);
	return errno == 0 && end != text && *end == '\0' && *out >= min && *out <= max;
}

/* Removes the port and any brackets from @host. Returns the port, or NULL if there is none. */
static const char *split_port(char *host)
{
	char *bracket = host[0] == '[' ? strchr(host, ']') : NULL;
	char *colon = bracket ? strchr(bracket, ':') : strchr(host, ':');

	if (!bracket && colon && strchr(colon + 1, ':')) /* IPv6 address without a port */
		return NULL;
	if (colon)
		*colon = '\0';
	if (bracket) {
		*bracket = '\0';
		memmove(host, host + 1, strlen(host));
	}
	return colon ? colon + 1 : NULL;
}

int adm_portal_parse(const char *text, struct adm_portal *out, struct fault *fault)
{
	char host[ADM_ADDRESS_SIZE + 32];
	const char *port;
	char *comma;
	long number = 0;

	if (strlen(text) >= ADM_ADDRESS_SIZE)
		return fault_set(fault, -EINVAL, "portal %.40s… is too long", text);
	strcpy(host, text);
	comma = strchr(host, ',');
	if (comma)
		*comma++ = '\0';
	port = split_port(host);
	*out = (struct adm_portal){ .port = ADM_PORT, .tag = -1, .has_port = port != NULL };
	if (host[0] == '\0' || (port && !read_number(port, 1, UINT16_MAX, &number)))
		return fault_set(fault, -EINVAL, "portal %s: must be ADDRESS or ADDRESS:PORT",
				 text);
	if (port)
		out->port = (uint16_t)number;
	if (comma && read_number(comma, 0, UINT16_MAX, &number))
		out->tag = (int)number;
	snprintf(out->address, sizeof(out->address), "%.*s", (int)sizeof(out->address) - 1, host);
	normalise(out->address);
	return 0;
}

static bool is_address(const char *text)
{
	struct in6_addr bytes;

	return inet_pton(AF_INET, text, &bytes) == 1 || inet_pton(AF_INET6, text, &bytes) == 1;
}

void adm_portal_resolve(struct adm_portal *portal)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	struct addrinfo *found = NULL;
	size_t count = 0;

	if (is_address(portal->address) || getaddrinfo(portal->address, NULL, &hints, &found) != 0)
		return;
	for (const struct addrinfo *each = found; each && count < ADM_ADDRESSES_MAX;
	     each = each->ai_next)
		if (getnameinfo(each->ai_addr, each->ai_addrlen, portal->resolved[count],
				sizeof(portal->resolved[count]), NULL, 0, NI_NUMERICHOST) == 0)
			count++;
	freeaddrinfo(found);
}

/* Other programs' records and some arrays use non-canonical forms such as 2001:db8:0:0:0:0:0:5. */
static bool is_same_address(const char *a, const char *b)
{
	struct in6_addr first, second;

	return strcasecmp(a, b) == 0 ||
	       (inet_pton(AF_INET6, a, &first) == 1 && inet_pton(AF_INET6, b, &second) == 1 &&
		memcmp(&first, &second, sizeof(first)) == 0);
}

bool adm_portal_matches(const struct adm_portal *pattern, const struct adm_portal *portal)
{
	if (pattern->has_port && pattern->port != portal->port)
		return false;
	for (size_t i = 0; i < ADM_ADDRESSES_MAX && pattern->resolved[i][0]; i++)
		if (strcmp(pattern->resolved[i], portal->address) == 0)
			return true;
	return is_same_address(pattern->address, portal->address);
}

char *adm_portal_format(const struct adm_portal *portal, char text[ADM_ADDRESS_SIZE + 16])
{
	const bool v6 = strchr(portal->address, ':') != NULL;

	snprintf(text, ADM_ADDRESS_SIZE + 16, "%s%s%s:%u", v6 ? "[" : "", portal->address,
		 v6 ? "]" : "", portal->port);
	return text;
}
