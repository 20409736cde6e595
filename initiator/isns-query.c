/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * An iSNS query: registers this node and fetches the targets, one request at a time.
 *
 * It fetches the target names first and then the portals of each target, because isnsd fails if a
 * response exceeds 8 KiB, which 30 targets with their portals do. If even the names exceed that, it
 * iterates over the nodes with DevGetNext.
 */
#include <errno.h>
#include <strings.h>

#include "base/bytes.h"
#include "base/cleanup.h"
#include "base/fault.h"

#include "pathd/iscsi-discovery.h"

#include "isns-list.h"

#define PROTOCOL_ISCSI 2
#define NODE_TARGET 1
#define NODE_INITIATOR 2
#define SCN_OF_TARGETS 0x5c /* added, removed, updated; targets and self only. RFC 4171, 6.4.4 */

/* The request that is outstanding. */
enum step {
	STEP_SELF, /* check whether this node is registered */
	STEP_MOVE, /* remove this node from an entity that another initiator created for it */
	STEP_REGISTER,
	STEP_NOTIFY,
	STEP_NAMES,
	STEP_GET_NEXT,
	/* check that the last node still exists: its removal also ends the iteration */
	STEP_CHECK_LAST_NODE,
	STEP_GROUPS,
	STEP_PORTALS, /* for a target without portal groups */
	STEP_DEREGISTER,
};

struct isns_query {
	struct isns_query_config config;
	struct isns_wire wire;
	enum step step;
	uint16_t function; /* of the outstanding request */
	uint16_t transaction;
	char last_node[256]; /* the last node that DevGetNext returned */
	size_t node_count;
	struct isns_list list;
	size_t name_at; /* offset in list.names of the target being queried */
	struct isns_query_summary summary;
	struct iscsi_discovery *found;
};

struct response {
	uint32_t status;
	struct isns_attributes keys; /* empty unless the status is good */
	struct isns_attributes operating;
};

static const char *current_target(const struct isns_query *query)
{
	return (const char *)query->list.names.bytes + query->name_at;
}

/* ---- requests ---- */

static struct isns_wire *begin(struct isns_query *query, enum step step, uint16_t function)
{
	query->step = step;
	query->function = function;
	isns_encode_begin(&query->wire, function,
			  function == ISNS_DEV_ATTR_REG ? ISNS_FLAG_REPLACE : 0,
			  ++query->transaction);
	isns_encode_text(&query->wire, ISNS_TAG_NAME, query->config.name);
	return &query->wire;
}

/* Append the delimiter and the attributes to request. @tags is terminated by ISNS_TAG_DELIMITER. */
static int request_attributes(struct isns_wire *wire, const uint32_t *tags)
{
	isns_encode_text(wire, ISNS_TAG_DELIMITER, NULL);
	while (*tags != ISNS_TAG_DELIMITER)
		isns_encode_text(wire, *tags++, NULL);
	return ISNS_QUERY_SEND;
}

#define TAGS(...) ((const uint32_t[]){ __VA_ARGS__, ISNS_TAG_DELIMITER })

static int query_node(struct isns_query *query, enum step step, const char *name,
		      const uint32_t *tags)
{
	isns_encode_text(begin(query, step, ISNS_DEV_ATTR_QRY), ISNS_TAG_NAME, name);
	return request_attributes(&query->wire, tags);
}

static int deregister(struct isns_query *query, enum step step, uint32_t tag)
{
	isns_encode_text(begin(query, step, ISNS_DEV_DEREG), ISNS_TAG_DELIMITER, NULL);
	isns_encode_text(&query->wire, tag, query->config.name);
	return ISNS_QUERY_SEND;
}

/* Always register the whole entity, because Microsoft's server refuses to replace a part of one. */
static int register_node(struct isns_query *query)
{
	const struct isns_query_config *config = &query->config;
	struct isns_wire *wire = begin(query, STEP_REGISTER, ISNS_DEV_ATTR_REG);

	isns_encode_text(wire, ISNS_TAG_ENTITY, config->name);
	isns_encode_text(wire, ISNS_TAG_DELIMITER, NULL);
	isns_encode_text(wire, ISNS_TAG_ENTITY, config->name);
	isns_encode_number(wire, ISNS_TAG_PROTOCOL, PROTOCOL_ISCSI);
	if (config->port != 0) {
		isns_encode_bytes(wire, ISNS_TAG_ADDRESS, config->address, sizeof(config->address));
		isns_encode_number(wire, ISNS_TAG_PORT, config->port);
		isns_encode_number(wire, ISNS_TAG_SCN_PORT, config->port);
	}
	isns_encode_text(wire, ISNS_TAG_NAME, config->name);
	isns_encode_number(wire, ISNS_TAG_NODE_TYPE, NODE_INITIATOR);
	return ISNS_QUERY_SEND;
}

static int query_names(struct isns_query *query)
{
	isns_encode_number(begin(query, STEP_NAMES, ISNS_DEV_ATTR_QRY), ISNS_TAG_NODE_TYPE,
			   NODE_TARGET);
	return request_attributes(&query->wire, TAGS(ISNS_TAG_NAME));
}

/* Register for SCNs. This precedes the query for the names, so that no change is missed. */
static int register_for_scn(struct isns_query *query)
{
	query->summary.registered = true;
	if (query->config.port == 0) {
		strcpy(query->summary.register_error,
		       "cannot open a port for state change notifications");
		return query_names(query);
	}
	isns_encode_text(begin(query, STEP_NOTIFY, ISNS_SCN_REG), ISNS_TAG_NAME,
			 query->config.name);
	isns_encode_text(&query->wire, ISNS_TAG_DELIMITER, NULL);
	isns_encode_number(&query->wire, ISNS_TAG_SCN_BITMAP, SCN_OF_TARGETS);
	return ISNS_QUERY_SEND;
}

static int get_next_node(struct isns_query *query)
{
	isns_encode_text(begin(query, STEP_GET_NEXT, ISNS_DEV_GET_NEXT), ISNS_TAG_NAME,
			 query->node_count > 0 ? query->last_node : NULL);
	return request_attributes(&query->wire, TAGS(ISNS_TAG_NODE_TYPE));
}

static int query_portal_groups(struct isns_query *query, struct fault *fault)
{
	int code;

	if (query->name_at < query->list.names.length)
		return query_node(query, STEP_GROUPS, current_target(query),
				  TAGS(ISNS_TAG_GROUP_NAME, ISNS_TAG_GROUP_ADDRESS,
				       ISNS_TAG_GROUP_PORT, ISNS_TAG_GROUP_TAG));
	query->summary.fingerprint = isns_list_fingerprint(&query->list);
	code = isns_list_finish(&query->list, &query->found, fault);
	return code < 0 ? code : ISNS_QUERY_FINISH;
}

/* ---- responses ---- */

static int status_error(const struct isns_query *query, uint32_t status, struct fault *fault)
{
	const bool access_denied = status == ISNS_STATUS_SOURCE_UNKNOWN ||
				   status == ISNS_STATUS_UNAUTHORIZED;
	char text[64];

	return fault_set(fault,
			 access_denied                   ? -EACCES
			 : status == ISNS_STATUS_VERSION ? -EPROTONOSUPPORT
							 : -EREMOTEIO,
			 "iSNS server returned %s%s%s", isns_status_format(status, text),
			 query->summary.register_error[0] ? "; " : "",
			 query->summary.register_error);
}

static bool is_valid_result(const struct response *response)
{
	return response->status == ISNS_STATUS_GOOD ||
	       response->status == ISNS_STATUS_NO_SUCH_ENTRY;
}

static void read_period(struct isns_query *query, const struct response *response)
{
	struct isns_attribute period;

	if (isns_attribute_find(response->operating, ISNS_TAG_PERIOD, &period))
		query->summary.period_s = get_be32(period.value);
}

static int on_self(struct isns_query *query, const struct response *response)
{
	struct isns_attribute attribute;

	query->summary.was_unknown = !isns_attribute_find(response->operating, ISNS_TAG_NAME,
							  &attribute);
	read_period(query, response);
	if (query->summary.was_unknown)
		return register_node(query);
	if (isns_attribute_find(response->operating, ISNS_TAG_ENTITY, &attribute) &&
	    strcasecmp((const char *)attribute.value, query->config.name) != 0)
		return deregister(query, STEP_MOVE, ISNS_TAG_NAME);
	return query->config.registered ? register_for_scn(query) : register_node(query);
}

/* Continue even if the registration was rejected, because the server may still allow queries. */
static int on_registered(struct isns_query *query, const struct response *response)
{
	char text[64];

	if (response->status != ISNS_STATUS_GOOD) {
		snprintf(query->summary.register_error, sizeof(query->summary.register_error),
			 "the server rejected the %s: %s",
			 query->step == STEP_NOTIFY ? "registration for state change notifications"
						    : "registration of this node",
			 isns_status_format(response->status, text));
		return query_names(query);
	}
	if (query->step == STEP_NOTIFY) {
		query->summary.scn_registered = true;
		return query_names(query);
	}
	read_period(query, response);
	return register_for_scn(query);
}

static int on_names(struct isns_query *query, struct response *response, struct fault *fault)
{
	struct isns_attribute attribute;
	int code = 0;

	if (response->status == ISNS_STATUS_INTERNAL_ERROR)
		return get_next_node(query);
	if (!is_valid_result(response))
		return status_error(query, response->status, fault);
	while (code == 0 && isns_attribute_next(&response->operating, &attribute))
		if (attribute.tag == ISNS_TAG_NAME && attribute.length > 0)
			code = isns_list_add_name(&query->list, (const char *)attribute.value,
						  fault);
	return code < 0 ? code : query_portal_groups(query, fault);
}

static int on_next_node(struct isns_query *query, const struct response *response,
			struct fault *fault)
{
	struct isns_attribute name;
	struct isns_attribute type;
	int code = 0;

	if (response->status == ISNS_STATUS_NO_SUCH_ENTRY)
		return query->node_count == 0 ? query_portal_groups(query, fault)
					      : query_node(query, STEP_CHECK_LAST_NODE,
							   query->last_node, TAGS(ISNS_TAG_NAME));
	if (response->status != ISNS_STATUS_GOOD)
		return status_error(query, response->status, fault);
	if (!isns_attribute_find(response->keys, ISNS_TAG_NAME, &name) ||
	    strcmp((const char *)name.value, query->last_node) == 0)
		return fault_set(fault, -EPROTO,
				 "the iSNS server's list of nodes does not advance: its DevGetNext "
				 "response contains no new node");
	if (query->node_count++ == ISNS_NODES_MAX)
		return fault_set(fault, -EFBIG, "the iSNS server lists more than %d nodes",
				 ISNS_NODES_MAX);
	memcpy(query->last_node, name.value, name.length);
	if (isns_attribute_find(response->operating, ISNS_TAG_NODE_TYPE, &type) &&
	    get_be32(type.value) & NODE_TARGET)
		code = isns_list_add_name(&query->list, query->last_node, fault);
	return code < 0 ? code : get_next_node(query);
}

static int on_last_node_check(struct isns_query *query, const struct response *response,
			      struct fault *fault)
{
	struct isns_attribute name;

	query->summary.partial = !isns_attribute_find(response->operating, ISNS_TAG_NAME, &name);
	return query_portal_groups(query, fault);
}

static int on_portals(struct isns_query *query, const struct response *response,
		      struct fault *fault)
{
	const char *name = current_target(query);
	const bool grouped = query->step == STEP_GROUPS;
	int listed;

	if (response->status == ISNS_STATUS_INTERNAL_ERROR) {
		query->summary.partial = true;
		isns_list_drop(&query->list, name,
			       "internal server error while listing its portals");
	} else if (!is_valid_result(response)) {
		return status_error(query, response->status, fault);
	} else {
		listed = isns_list_add_portals(&query->list, name, response->operating, grouped,
					       fault);
		if (listed < 0)
			return listed;
		if (!listed && grouped)
			return query_node(query, STEP_PORTALS, name,
					  TAGS(ISNS_TAG_ADDRESS, ISNS_TAG_PORT));
		if (!listed)
			isns_list_drop(&query->list, name, "no portal is registered");
	}
	query->name_at += strlen(name) + 1;
	return query_portal_groups(query, fault);
}

static int on_response(struct isns_query *query, struct response *response, struct fault *fault)
{
	switch (query->step) {
	case STEP_SELF:
		return on_self(query, response);
	case STEP_MOVE:
		return register_node(query);
	case STEP_REGISTER:
	case STEP_NOTIFY:
		return on_registered(query, response);
	case STEP_NAMES:
		return on_names(query, response, fault);
	case STEP_GET_NEXT:
		return on_next_node(query, response, fault);
	case STEP_CHECK_LAST_NODE:
		return on_last_node_check(query, response, fault);
	case STEP_GROUPS:
	case STEP_PORTALS:
		return on_portals(query, response, fault);
	case STEP_DEREGISTER:
		break;
	}
	return ISNS_QUERY_FINISH;
}

int isns_query_receive(struct isns_query *query, const uint8_t *bytes, size_t length,
		       struct fault *fault)
{
	const struct isns_message *message = &query->wire.message;
	struct response response = { 0 };
	int code = isns_wire_receive(&query->wire, bytes, length, fault);

	if (code <= 0)
		return code < 0 ? code : ISNS_QUERY_WAIT;
	if (message->function != (query->function | ISNS_RESPONSE) ||
	    message->transaction != query->transaction)
		return fault_set(fault, -EPROTO,
				 "the iSNS server responded to function %u, transaction %u; "
				 "expected function %u, transaction %u",
				 message->function & ~ISNS_RESPONSE, message->transaction,
				 query->function, query->transaction);
	response.status = get_be32(message->payload.bytes);
	if (response.status == ISNS_STATUS_GOOD &&
	    isns_response_decode(&query->wire, &response.keys, &response.operating, fault) < 0)
		return -EPROTO;
	return on_response(query, &response, fault);
}

/* ---- creation and accessors ---- */

struct isns_query *isns_query_new(const struct isns_query_config *config)
{
	struct isns_query *query = calloc(1, sizeof(*query));

	if (!query)
		return NULL;
	query->config = *config;
	query->wire.limit = ISNS_RESPONSE_BYTES_MAX;
	if (config->deregister)
		deregister(query, STEP_DEREGISTER, ISNS_TAG_ENTITY);
	else
		query_node(query, STEP_SELF, config->name,
			   TAGS(ISNS_TAG_ENTITY, ISNS_TAG_PERIOD, ISNS_TAG_NAME));
	return query;
}

void isns_query_free(struct isns_query *query)
{
	if (!query)
		return;
	free(query->wire.message.payload.bytes);
	isns_list_clear(&query->list);
	iscsi_discovery_free(query->found);
	free(query);
}

struct isns_wire *isns_query_wire(struct isns_query *query)
{
	return &query->wire;
}

const struct isns_query_summary *isns_query_summary(const struct isns_query *query)
{
	return &query->summary;
}

struct iscsi_discovery *isns_query_take_targets(struct isns_query *query)
{
	return take(query->found);
}
