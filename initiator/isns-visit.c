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
	STEP_SELF,     /* check whether this node is registered */
	STEP_MOVE,     /* remove this node from an entity that another initiator created for it */
	STEP_REGISTER,
	STEP_NOTIFY,
	STEP_NAMES,
	STEP_WALK,
	/* check that the last node still exists: its removal also ends the iteration */
	STEP_WALKED,
	STEP_GROUPS,
	STEP_PORTALS,  /* for a target without portal groups */
	STEP_LEAVE,
};

struct isns_visit {
	struct isns_visit_config config;
	struct isns_wire wire;
	enum step step;
	uint16_t function; /* of the outstanding request */
	uint16_t transaction;
	char walked[256]; /* the last node that DevGetNext returned */
	size_t walked_count;
	struct isns_list list;
	size_t name_at; /* offset in list.names of the target being queried */
	struct isns_visit_summary summary;
	struct iscsi_discovery *found;
};

struct answer {
	uint32_t status;
	struct isns_attributes keys; /* empty unless the status is good */
	struct isns_attributes operating;
};

static const char *asked_target(const struct isns_visit *visit)
{
	return (const char *)visit->list.names.bytes + visit->name_at;
}

/* ---- requests ---- */

static struct isns_wire *begin(struct isns_visit *visit, enum step step, uint16_t function)
{
	visit->step = step;
	visit->function = function;
	isns_encode_begin(&visit->wire, function, function == ISNS_DEV_ATTR_REG ? ISNS_FLAG_REPLACE : 0,
			  ++visit->transaction);
	isns_encode_text(&visit->wire, ISNS_TAG_NAME, visit->config.name);
	return &visit->wire;
}

/* Append the delimiter and the attributes to request. @tags is terminated by ISNS_TAG_DELIMITER. */
static int ask_for(struct isns_wire *wire, const uint32_t *tags)
{
	isns_encode_text(wire, ISNS_TAG_DELIMITER, NULL);
	while (*tags != ISNS_TAG_DELIMITER)
		isns_encode_text(wire, *tags++, NULL);
	return ISNS_VISIT_ASK;
}

#define TAGS(...) ((const uint32_t[]){ __VA_ARGS__, ISNS_TAG_DELIMITER })

static int ask_node(struct isns_visit *visit, enum step step, const char *name, const uint32_t *tags)
{
	isns_encode_text(begin(visit, step, ISNS_DEV_ATTR_QRY), ISNS_TAG_NAME, name);
	return ask_for(&visit->wire, tags);
}

static int deregister(struct isns_visit *visit, enum step step, uint32_t tag)
{
	isns_encode_text(begin(visit, step, ISNS_DEV_DEREG), ISNS_TAG_DELIMITER, NULL);
	isns_encode_text(&visit->wire, tag, visit->config.name);
	return ISNS_VISIT_ASK;
}

/* Always register the whole entity, because Microsoft's server refuses to replace a part of one. */
static int register_node(struct isns_visit *visit)
{
	const struct isns_visit_config *config = &visit->config;
	struct isns_wire *wire = begin(visit, STEP_REGISTER, ISNS_DEV_ATTR_REG);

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
	return ISNS_VISIT_ASK;
}

static int ask_names(struct isns_visit *visit)
{
	isns_encode_number(begin(visit, STEP_NAMES, ISNS_DEV_ATTR_QRY), ISNS_TAG_NODE_TYPE, NODE_TARGET);
	return ask_for(&visit->wire, TAGS(ISNS_TAG_NAME));
}

/* Register for SCNs. This precedes the query for the names, so that no change is missed. */
static int ask_for_news(struct isns_visit *visit)
{
	visit->summary.registered = true;
	if (visit->config.port == 0) {
		strcpy(visit->summary.refusal, "no port could be opened to hear of changes");
		return ask_names(visit);
	}
	isns_encode_text(begin(visit, STEP_NOTIFY, ISNS_SCN_REG), ISNS_TAG_NAME, visit->config.name);
	isns_encode_text(&visit->wire, ISNS_TAG_DELIMITER, NULL);
	isns_encode_number(&visit->wire, ISNS_TAG_SCN_BITMAP, SCN_OF_TARGETS);
	return ISNS_VISIT_ASK;
}

static int walk(struct isns_visit *visit)
{
	isns_encode_text(begin(visit, STEP_WALK, ISNS_DEV_GET_NEXT), ISNS_TAG_NAME,
			 visit->walked_count > 0 ? visit->walked : NULL);
	return ask_for(&visit->wire, TAGS(ISNS_TAG_NODE_TYPE));
}

static int ask_groups(struct isns_visit *visit, struct fault *fault)
{
	int code;

	if (visit->name_at < visit->list.names.length)
		return ask_node(visit, STEP_GROUPS, asked_target(visit),
				TAGS(ISNS_TAG_GROUP_NAME, ISNS_TAG_GROUP_ADDRESS, ISNS_TAG_GROUP_PORT,
				     ISNS_TAG_GROUP_TAG));
	visit->summary.fingerprint = isns_list_fingerprint(&visit->list);
	code = isns_list_finish(&visit->list, &visit->found, fault);
	return code < 0 ? code : ISNS_VISIT_FINISH;
}

/* ---- responses ---- */

static int refused(const struct isns_visit *visit, uint32_t status, struct fault *fault)
{
	const bool of_us = status == ISNS_STATUS_SOURCE_UNKNOWN || status == ISNS_STATUS_UNAUTHORIZED;
	char text[64];

	return fault_set(fault,
			 of_us ? -EACCES : status == ISNS_STATUS_VERSION ? -EPROTONOSUPPORT : -EREMOTEIO,
			 "server answered with %s%s%s", isns_status_format(status, text),
			 visit->summary.refusal[0] ? "; " : "", visit->summary.refusal);
}

static bool is_told(const struct answer *answer)
{
	return answer->status == ISNS_STATUS_GOOD || answer->status == ISNS_STATUS_NO_SUCH_ENTRY;
}

static void read_period(struct isns_visit *visit, const struct answer *answer)
{
	struct isns_attribute period;

	if (isns_attribute_find(answer->operating, ISNS_TAG_PERIOD, &period))
		visit->summary.period_s = get_be32(period.value);
}

static int on_self(struct isns_visit *visit, const struct answer *answer)
{
	struct isns_attribute attribute;

	visit->summary.was_unknown = !isns_attribute_find(answer->operating, ISNS_TAG_NAME, &attribute);
	read_period(visit, answer);
	if (visit->summary.was_unknown)
		return register_node(visit);
	if (isns_attribute_find(answer->operating, ISNS_TAG_ENTITY, &attribute) &&
	    strcasecmp((const char *)attribute.value, visit->config.name) != 0)
		return deregister(visit, STEP_MOVE, ISNS_TAG_NAME);
	return visit->config.registered ? ask_for_news(visit) : register_node(visit);
}

/* Continue even if the registration was rejected, because the server may still allow queries. */
static int on_registered(struct isns_visit *visit, const struct answer *answer)
{
	char text[64];

	if (answer->status != ISNS_STATUS_GOOD) {
		snprintf(visit->summary.refusal, sizeof(visit->summary.refusal), "it does not %s: %s",
			 visit->step == STEP_NOTIFY ? "tell of changes" : "register this node",
			 isns_status_format(answer->status, text));
		return ask_names(visit);
	}
	if (visit->step == STEP_NOTIFY) {
		visit->summary.notified = true;
		return ask_names(visit);
	}
	read_period(visit, answer);
	return ask_for_news(visit);
}

static int on_names(struct isns_visit *visit, struct answer *answer, struct fault *fault)
{
	struct isns_attribute attribute;
	int code = 0;

	if (answer->status == ISNS_STATUS_INTERNAL_ERROR)
		return walk(visit);
	if (!is_told(answer))
		return refused(visit, answer->status, fault);
	while (code == 0 && isns_attribute_next(&answer->operating, &attribute))
		if (attribute.tag == ISNS_TAG_NAME && attribute.length > 0)
			code = isns_list_add_name(&visit->list, (const char *)attribute.value, fault);
	return code < 0 ? code : ask_groups(visit, fault);
}

static int on_walk(struct isns_visit *visit, const struct answer *answer, struct fault *fault)
{
	struct isns_attribute name;
	struct isns_attribute type;
	int code = 0;

	if (answer->status == ISNS_STATUS_NO_SUCH_ENTRY)
		return visit->walked_count == 0 ?
			       ask_groups(visit, fault) :
			       ask_node(visit, STEP_WALKED, visit->walked, TAGS(ISNS_TAG_NAME));
	if (answer->status != ISNS_STATUS_GOOD)
		return refused(visit, answer->status, fault);
	if (!isns_attribute_find(answer->keys, ISNS_TAG_NAME, &name) ||
	    strcmp((const char *)name.value, visit->walked) == 0)
		return fault_set(fault, -EPROTO, "server names no next node, and no end either");
	if (visit->walked_count++ == ISNS_NODES_MAX)
		return fault_set(fault, -EFBIG, "server lists more than %d nodes", ISNS_NODES_MAX);
	memcpy(visit->walked, name.value, name.length);
	if (isns_attribute_find(answer->operating, ISNS_TAG_NODE_TYPE, &type) &&
	    get_be32(type.value) & NODE_TARGET)
		code = isns_list_add_name(&visit->list, visit->walked, fault);
	return code < 0 ? code : walk(visit);
}

static int on_walked(struct isns_visit *visit, const struct answer *answer, struct fault *fault)
{
	struct isns_attribute name;

	visit->summary.partial = !isns_attribute_find(answer->operating, ISNS_TAG_NAME, &name);
	return ask_groups(visit, fault);
}

static int on_portals(struct isns_visit *visit, const struct answer *answer, struct fault *fault)
{
	const char *name = asked_target(visit);
	const bool grouped = visit->step == STEP_GROUPS;
	int told;

	if (answer->status == ISNS_STATUS_INTERNAL_ERROR) {
		visit->summary.partial = true;
		isns_list_drop(&visit->list, name, "the server fails to tell its portals");
	} else if (!is_told(answer)) {
		return refused(visit, answer->status, fault);
	} else {
		told = isns_list_add_portals(&visit->list, name, answer->operating, grouped, fault);
		if (told < 0)
			return told;
		if (!told && grouped)
			return ask_node(visit, STEP_PORTALS, name, TAGS(ISNS_TAG_ADDRESS, ISNS_TAG_PORT));
		if (!told)
			isns_list_drop(&visit->list, name, "it has no portal");
	}
	visit->name_at += strlen(name) + 1;
	return ask_groups(visit, fault);
}

static int on_answer(struct isns_visit *visit, struct answer *answer, struct fault *fault)
{
	switch (visit->step) {
	case STEP_SELF:
		return on_self(visit, answer);
	case STEP_MOVE:
		return register_node(visit);
	case STEP_REGISTER:
	case STEP_NOTIFY:
		return on_registered(visit, answer);
	case STEP_NAMES:
		return on_names(visit, answer, fault);
	case STEP_WALK:
		return on_walk(visit, answer, fault);
	case STEP_WALKED:
		return on_walked(visit, answer, fault);
	case STEP_GROUPS:
	case STEP_PORTALS:
		return on_portals(visit, answer, fault);
	case STEP_LEAVE:
		break;
	}
	return ISNS_VISIT_FINISH;
}

int isns_visit_receive(struct isns_visit *visit, const uint8_t *bytes, size_t length,
		       struct fault *fault)
{
	const struct isns_message *message = &visit->wire.message;
	struct answer answer = { 0 };
	int code = isns_wire_receive(&visit->wire, bytes, length, fault);

	if (code <= 0)
		return code < 0 ? code : ISNS_VISIT_WAIT;
	if (message->function != (visit->function | ISNS_RESPONSE) ||
	    message->transaction != visit->transaction)
		return fault_set(fault, -EPROTO,
				 "server answered function %u of message %u, not function %u of %u",
				 message->function & ~ISNS_RESPONSE, message->transaction, visit->function,
				 visit->transaction);
	answer.status = get_be32(message->payload.bytes);
	if (answer.status == ISNS_STATUS_GOOD &&
	    isns_response_decode(&visit->wire, &answer.keys, &answer.operating, fault) < 0)
		return -EPROTO;
	return on_answer(visit, &answer, fault);
}

/* ---- creation and accessors ---- */

struct isns_visit *isns_visit_new(const struct isns_visit_config *config)
{
	struct isns_visit *visit = calloc(1, sizeof(*visit));

	if (!visit)
		return NULL;
	visit->config = *config;
	visit->wire.limit = ISNS_ANSWER_MAX;
	if (config->leave)
		deregister(visit, STEP_LEAVE, ISNS_TAG_ENTITY);
	else
		ask_node(visit, STEP_SELF, config->name,
			 TAGS(ISNS_TAG_ENTITY, ISNS_TAG_PERIOD, ISNS_TAG_NAME));
	return visit;
}

void isns_visit_free(struct isns_visit *visit)
{
	if (!visit)
		return;
	free(visit->wire.message.payload.bytes);
	isns_list_clear(&visit->list);
	iscsi_discovery_free(visit->found);
	free(visit);
}

struct isns_wire *isns_visit_wire(struct isns_visit *visit)
{
	return &visit->wire;
}

const struct isns_visit_summary *isns_visit_summary(const struct isns_visit *visit)
{
	return &visit->summary;
}

struct iscsi_discovery *isns_visit_take_targets(struct isns_visit *visit)
{
	return take(visit->found);
}
