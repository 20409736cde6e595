/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "isns-list.h"

#include <arpa/inet.h>
#include <errno.h>
#include <strings.h>

#include "base/bytes.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "base/fnv.h"

#include "pathd/iscsi-text.h"

#include "discovery-internal.h"

#define PORT_UDP 0x10000 /* RFC 4171, 6.3.2 */

/* The attributes of one portal that have been read so far. */
struct portal_attributes {
	bool matches_target;    /* false: a portal group of another node of the entity */
	const uint8_t *address; /* NULL: none yet */
	uint32_t port;
};

void isns_list_clear(struct isns_list *list)
{
	free(list->names.bytes);
	free(list->text.bytes);
	*list = (struct isns_list){ 0 };
}

void isns_list_drop(struct isns_list *list, const char *name, const char *why)
{
	char shown[ISCSI_TEXT_SHOWN_SIZE];

	if (list->dropped++ > 0)
		return;
	iscsi_text_sanitize(name, strlen(name), shown);
	snprintf(list->first_dropped, sizeof(list->first_dropped), "'%s': %.100s", shown, why);
}

int isns_list_add_name(struct isns_list *list, const char *name, struct fault *fault)
{
	char folded[ISCSI_NAME_SIZE];
	struct fault why = { 0 };

	if (list->count++ == ISNS_TARGETS_MAX)
		return fault_set(fault, -EFBIG, "the iSNS server lists more than %d targets",
				 ISNS_TARGETS_MAX);
	if (iscsi_name_normalize(name, folded, &why) == 0)
		return isns_buffer_add(&list->names, name, strlen(name) + 1, fault);
	isns_list_drop(list, name, why.text);
	return 0;
}

static int add_key(struct isns_list *list, const char *key, const char *value, struct fault *fault)
{
	char pair[32 + ISCSI_ADDRESS_TEXT_SIZE];
	const size_t length = (size_t)snprintf(pair, sizeof(pair), "%s=%s", key, value) + 1;

	if (length > ISCSI_DISCOVERY_TEXT_MAX - list->text.length)
		return fault_set(fault, -EFBIG,
				 "the iSNS server's target list is larger than %u bytes",
				 ISCSI_DISCOVERY_TEXT_MAX);
	return isns_buffer_add(&list->text, pair, length, fault);
}

/*
 * Convert a portal to an address. Returns false if it is not a usable TCP address. The RFC encodes
 * IPv4 as ::ffff:a.b.c.d, but isnsadm registers ::a.b.c.d, so accept both.
 */
static bool read_address(const struct portal_attributes *portal, struct iscsi_address *out)
{
	static const uint8_t zeros[16];
	const uint8_t *bytes = portal->address;
	bool ipv4;

	if (!bytes || portal->port & PORT_UDP || (uint16_t)portal->port == 0)
		return false;
	ipv4 = memcmp(bytes, zeros, 10) == 0 &&
	       (get_be16(bytes + 10) == 0xffff || (get_be16(bytes + 10) == 0 && bytes[12] != 0));
	if (ipv4 ? get_be32(bytes + 12) == 0 : memcmp(bytes, zeros, 16) == 0)
		return false;
	inet_ntop(ipv4 ? AF_INET : AF_INET6, ipv4 ? bytes + 12 : bytes, out->host,
		  sizeof(out->host));
	out->port = (uint16_t)portal->port;
	return true;
}

/* Add one portal of a target. *count is the number of portals that the target has so far. */
static int add_portal(struct isns_list *list, const char *name,
		      const struct portal_attributes *portal, uint32_t tag, size_t *count,
		      struct fault *fault)
{
	struct iscsi_address address = { .has_tag = true, .tag = (uint16_t)tag };
	char text[ISCSI_ADDRESS_TEXT_SIZE];
	int code = 0;

	if (!read_address(portal, &address))
		return 0;
	if (*count == ISNS_PORTALS_MAX)
		return 0;
	if ((*count)++ == 0)
		code = add_key(list, "TargetName", name, fault);
	if (code < 0)
		return code;
	return add_key(list, "TargetAddress", iscsi_address_format(&address, true, text), fault);
}

int isns_list_add_portals(struct isns_list *list, const char *name,
			  struct isns_attributes attributes, bool grouped, struct fault *fault)
{
	const uint32_t last_tag = grouped ? ISNS_TAG_GROUP_TAG : ISNS_TAG_PORT;
	struct portal_attributes portal = { .matches_target = true };
	struct isns_attribute attribute;
	size_t count = 0;
	bool listed = false;
	int code = 0;

	while (code == 0 && isns_attribute_next(&attributes, &attribute)) {
		const bool given = attribute.length > 0;

		if (attribute.tag == ISNS_TAG_GROUP_NAME && grouped)
			portal.matches_target = given && strcasecmp((const char *)attribute.value,
								    name) == 0;
		if (attribute.tag == (grouped ? ISNS_TAG_GROUP_ADDRESS : ISNS_TAG_ADDRESS))
			portal.address = given ? attribute.value : NULL;
		if (attribute.tag == (grouped ? ISNS_TAG_GROUP_PORT : ISNS_TAG_PORT))
			portal.port = given ? get_be32(attribute.value) : 0;
		if (attribute.tag != last_tag || !portal.matches_target)
			continue;
		listed = true;
		/*
		 * A portal group with a NULL tag means that the portal gives no access to the
		 * target. RFC 4171, 6.5.4.
		 */
		if (given)
			code = add_portal(list, name, &portal,
					  grouped ? get_be32(attribute.value) : 1, &count, fault);
		portal.address = NULL;
	}
	if (listed && count == 0)
		isns_list_drop(list, name, "no portal with a group tag, an address and a TCP port");
	return code < 0 ? code : listed;
}

uint64_t isns_list_fingerprint(const struct isns_list *list)
{
	return fnv64(FNV64_BASIS, list->text.bytes, list->text.length) + list->dropped;
}

int isns_list_finish(struct isns_list *list, struct iscsi_discovery **out, struct fault *fault)
{
	cleanup(iscsi_discovery_freep) struct iscsi_discovery *found = iscsi_discovery_new();
	int code;

	if (!found)
		return fault_set(fault, -ENOMEM, "cannot store the target list: out of memory");
	found->text = (char *)list->text.bytes;
	found->text_length = list->text.length;
	list->text = (struct isns_buffer){ 0 };
	code = discovery_list_read(&found->list, found->text, found->text_length, fault);
	if (code < 0)
		return code;
	found->complete = true;
	found->list.summary.dropped = list->dropped;
	memcpy(found->list.summary.first_dropped, list->first_dropped, sizeof(list->first_dropped));
	*out = take(found);
	return 0;
}
