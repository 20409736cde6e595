/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Login without authentication, negotiation of the operational keys, and SendTargets. */
#include <arpa/inet.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "target.h"

/* RFC 7143, 11.13.5: class and detail. */
enum login_status {
	LOGIN_OK = 0x0000,
	LOGIN_INITIATOR_ERROR = 0x0200,
	LOGIN_NOT_FOUND = 0x0203,
	LOGIN_MISSING_PARAMETER = 0x0207,
	LOGIN_NO_SUCH_SESSION = 0x020a,
};

static void append_key(struct text *text, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Append one NUL-terminated key=value pair to the response text. */
static void append_key(struct text *text, const char *format, ...)
{
	char line[512];
	va_list arguments;
	int bytes;

	va_start(arguments, format);
	bytes = vsnprintf(line, sizeof(line), format, arguments) + 1;
	va_end(arguments);
	text->out = realloc(text->out, text->out_bytes + (size_t)bytes);
	if (!text->out)
		abort();
	memcpy(text->out + text->out_bytes, line, (size_t)bytes);
	text->out_bytes += (size_t)bytes;
}

static const char *value_of(const struct text *text, const char *key)
{
	const size_t bytes = strlen(key);

	for (size_t at = 0; at < text->in_bytes; at += strlen(text->in + at) + 1)
		if (!strncmp(text->in + at, key, bytes) && text->in[at + bytes] == '=')
			return text->in + at + bytes + 1;
	return NULL;
}

static bool listed(const char *list, const char *word)
{
	const size_t bytes = strlen(word);

	for (const char *at = list; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL)
		if (!strncmp(at, word, bytes) && (at[bytes] == ',' || !at[bytes]))
			return true;
	return false;
}

static bool negotiate_digest(struct text *text, const char *key, const char *offer,
			     enum digest_mode mode)
{
	const bool crc = listed(offer, "CRC32C");
	const bool none = listed(offer, "None");
	/*
	 * Select the first value in the initiator's list that the target supports. RFC 7143, 6.2.1.
	 */
	const bool use = crc && mode != DIGEST_NONE &&
			 (mode == DIGEST_REQUIRE || !none || !strncmp(offer, "CRC32C", 6));

	if (use)
		append_key(text, "%s=CRC32C", key);
	else if (none && mode != DIGEST_REQUIRE)
		append_key(text, "%s=None", key);
	else
		append_key(text, "%s=Reject", key);
	return use;
}

static uint32_t negotiate_minimum(struct text *text, const char *key, const char *offer,
				  uint32_t local)
{
	const uint32_t theirs = (uint32_t)strtoul(offer, NULL, 0);
	const uint32_t result = theirs < local ? theirs : local;

	append_key(text, "%s=%u", key, result);
	return result;
}

static bool respond_boolean(struct text *text, const char *key, bool result)
{
	append_key(text, "%s=%s", key, result ? "Yes" : "No");
	return result;
}

/*
 * These keys are declarations, which need no response. identify_session() reads those that matter.
 */
static bool is_declaration(const char *key)
{
	static const char *const declared[] = { "InitiatorName", "InitiatorAlias", "TargetName",
						"SessionType" };

	for (size_t i = 0; i < sizeof(declared) / sizeof(*declared); i++)
		if (!strcmp(key, declared[i]))
			return true;
	return false;
}

static void negotiate_key(const struct options *options, struct connection *connection,
			  const char *key, const char *value)
{
	struct text *text = &connection->text;
	struct parameters *parameters = &connection->parameters;
	const bool yes = !strcmp(value, "Yes");

	if (is_declaration(key))
		return;
	if (!strcmp(key, "AuthMethod"))
		append_key(text, "AuthMethod=%s", listed(value, "None") ? "None" : "Reject");
	else if (!strcmp(key, "HeaderDigest"))
		parameters->header_digest = negotiate_digest(text, key, value,
							     options->header_digest);
	else if (!strcmp(key, "DataDigest"))
		parameters->data_digest = negotiate_digest(text, key, value, options->data_digest);
	else if (!strcmp(key, "MaxRecvDataSegmentLength"))
		parameters->initiator_max_recv = (uint32_t)strtoul(value, NULL, 0);
	else if (!strcmp(key, "MaxBurstLength"))
		parameters->max_burst = negotiate_minimum(text, key, value, options->max_burst);
	else if (!strcmp(key, "FirstBurstLength"))
		parameters->first_burst = negotiate_minimum(text, key, value, options->first_burst);
	else if (!strcmp(key, "MaxOutstandingR2T"))
		parameters->max_r2t = negotiate_minimum(text, key, value, options->max_r2t);
	else if (!strcmp(key, "MaxConnections") || !strcmp(key, "ErrorRecoveryLevel"))
		negotiate_minimum(text, key, value, key[0] == 'M');
	else if (!strcmp(key, "InitialR2T"))
		parameters->initial_r2t = respond_boolean(text, key, yes || options->initial_r2t);
	else if (!strcmp(key, "ImmediateData"))
		parameters->immediate_data = respond_boolean(text, key,
							     yes && options->immediate_data);
	else if (!strcmp(key, "DataPDUInOrder") || !strcmp(key, "DataSequenceInOrder"))
		append_key(text, "%s=Yes", key);
	else if (!strcmp(key, "DefaultTime2Wait"))
		append_key(text, "%s=%lu", key, strtoul(value, NULL, 0));
	else if (!strcmp(key, "DefaultTime2Retain"))
		append_key(text, "%s=0", key);
	else if (!strcmp(key, "IFMarker") || !strcmp(key, "OFMarker"))
		append_key(text, "%s=No", key);
	else
		append_key(text, "%s=NotUnderstood", key);
}

static bool negotiate_keys(struct target *target, struct connection *connection)
{
	struct text *text = &connection->text;
	char *end = text->in + text->in_bytes;

	for (char *at = text->in; at < end;) {
		char *const next = at + strlen(at) + 1;
		char *const equals = strchr(at, '=');

		if (!equals) {
			violation(target, connection, "text without '=': \"%s\"", at);
			return false;
		}
		*equals = '\0';
		negotiate_key(&target->options, connection, at, equals + 1);
		*equals = '=';
		at = next;
	}
	return true;
}

static bool find_target(const struct options *options, const char *name, uint32_t *out_index)
{
	const size_t bytes = strlen(options->target_name);
	char *end;
	unsigned long index;

	*out_index = 0;
	if (options->targets == 1)
		return !strcmp(name, options->target_name);
	if (strncmp(name, options->target_name, bytes) || name[bytes] != ':')
		return false;
	index = strtoul(name + bytes + 1, &end, 10);
	*out_index = (uint32_t)index;
	return end != name + bytes + 1 && !*end && index < options->targets;
}

static enum login_status identify_session(struct target *target, struct connection *connection,
					  const uint8_t *bhs)
{
	const struct text *text = &connection->text;
	const char *initiator = value_of(text, "InitiatorName");
	const char *name = value_of(text, "TargetName");
	const char *type = value_of(text, "SessionType");

	if (!initiator || strlen(initiator) >= sizeof(connection->initiator_name))
		return LOGIN_MISSING_PARAMETER;
	strcpy(connection->initiator_name, initiator);
	memcpy(connection->isid, bhs + 8, 6);
	connection->discovery = type && !strcmp(type, "Discovery");
	if (get16(bhs + 14) != 0)
		return LOGIN_NO_SUCH_SESSION; /* a session has only one connection */
	if (connection->discovery)
		return LOGIN_OK;
	if (!name)
		return LOGIN_MISSING_PARAMETER;
	return find_target(&target->options, name, &connection->target_index) ? LOGIN_OK
									      : LOGIN_NOT_FOUND;
}

/*
 * Close any older session with the same initiator name, ISID, target and portal group. RFC 7143,
 * 6.3.5.
 */
static void reinstate(struct target *target, struct connection *connection)
{
	for (struct connection *old = target->connections; old; old = old->next) {
		if (old == connection || !old->logged_in || old->dead || old->discovery ||
		    memcmp(old->isid, connection->isid, 6) ||
		    old->target_index != connection->target_index ||
		    old->listener->tpgt != connection->listener->tpgt ||
		    strcmp(old->initiator_name, connection->initiator_name))
			continue;
		old->dead = true;
		shutdown(old->fd, SHUT_RDWR);
	}
}

static void logged_in(struct target *target, struct connection *connection)
{
	connection->tsih = ++target->last_tsih ? target->last_tsih : ++target->last_tsih;
	if (!connection->discovery)
		reinstate(target, connection);
	connection->logged_in = true;
	if (target->options.unit_attention)
		connection->unit_attentions = ~0ull;
	if (connection->parameters.first_burst > connection->parameters.max_burst)
		connection->parameters.first_burst = connection->parameters.max_burst;
}

static uint8_t *login_response(struct target *target, struct connection *connection,
			       const uint8_t *request, enum login_status status)
{
	uint8_t *bhs = response(target, connection, LOGIN_RESPONSE, request);

	bhs[AT_FLAGS] = 0;
	memcpy(bhs + 8, connection->isid, 6);
	put16(bhs + 14, connection->tsih);
	put16(bhs + 36, status);
	return bhs;
}

static void reject_login(struct target *target, struct connection *connection,
			 const uint8_t *request, enum login_status status)
{
	uint8_t *bhs = login_response(target, connection, request, status);

	output_data(target, connection, bhs, NULL, 0, true);
	connection->leaving = true;
}

static void declare(struct target *target, struct connection *connection, bool operational)
{
	struct text *text = &connection->text;

	if (!connection->tpgt_declared && !connection->discovery)
		append_key(text, "TargetPortalGroupTag=%u", connection->listener->tpgt);
	connection->tpgt_declared = true;
	if (operational && !connection->max_recv_declared) {
		append_key(text, "MaxRecvDataSegmentLength=%u", target->options.max_recv);
		connection->max_recv_declared = true;
	}
}

/** on_login - process a complete Login Request, whose text is in ->text.in. */
void on_login(struct target *target, struct connection *connection, const uint8_t *bhs)
{
	struct text *text = &connection->text;
	const uint8_t flags = bhs[AT_FLAGS];
	const unsigned int current = flags >> 2 & 3;
	const unsigned int next = flags & 3;
	enum login_status status = LOGIN_OK;
	uint8_t *response_bhs;

	connection->exp_cmd_sn = get32(bhs + AT_CMD_SN);
	if (flags & FLAG_CONTINUE) { /* an empty response requests the rest of the text */
		response_bhs = login_response(target, connection, bhs, LOGIN_OK);
		response_bhs[AT_FLAGS] = (uint8_t)(current << 2);
		return output_data(target, connection, response_bhs, NULL, 0, true);
	}
	if (!connection->tpgt_declared)
		status = identify_session(target, connection, bhs);
	if (current == 2 || current == STAGE_FULL || current < connection->stage ||
	    ((flags & FLAG_FINAL) && (next <= current || next == 2)))
		status = LOGIN_INITIATOR_ERROR;
	if (status != LOGIN_OK)
		return reject_login(target, connection, bhs, status);
	connection->stage = (enum login_stage)current;
	if (!negotiate_keys(target, connection))
		return;
	declare(target, connection, current == STAGE_OPERATIONAL || next == STAGE_FULL);
	if ((flags & FLAG_FINAL) && next == STAGE_FULL)
		logged_in(target, connection);
	response_bhs = login_response(target, connection, bhs, LOGIN_OK);
	response_bhs[AT_FLAGS] = (uint8_t)((flags & FLAG_FINAL) | current << 2 |
					   (flags & FLAG_FINAL ? next : 0));
	output_data(target, connection, response_bhs, text->out, (uint32_t)text->out_bytes, false);
	text->out_bytes = 0;
	text->in_bytes = 0;
	if (flags & FLAG_FINAL)
		connection->stage = (enum login_stage)next;
}

static void list_targets(struct target *target, struct connection *connection, const char *wanted)
{
	const struct options *options = &target->options;

	for (uint32_t i = 0; i < options->targets; i++) {
		char name[300];

		if (options->targets == 1)
			snprintf(name, sizeof(name), "%s", options->target_name);
		else
			snprintf(name, sizeof(name), "%s:%u", options->target_name, i);
		if (strcmp(wanted, "All") && *wanted && strcmp(wanted, name))
			continue;
		append_key(&connection->text, "TargetName=%s", name);
		for (size_t l = 0; l < target->listener_count; l++) {
			const struct listener *listener = &target->listeners[l];

			append_key(&connection->text, "TargetAddress=%s:%u,%u",
				   inet_ntoa(listener->address.sin_addr),
				   ntohs(listener->address.sin_port), listener->tpgt);
		}
	}
}

/** on_text - process a Text Request: start a SendTargets response, or send its next part. */
void on_text(struct target *target, struct connection *connection, const uint8_t *bhs)
{
	struct text *text = &connection->text;
	const char *wanted = value_of(text, "SendTargets");
	const uint32_t max = connection->parameters.initiator_max_recv;
	uint8_t *response_bhs = response(target, connection, TEXT_RESPONSE, bhs);
	size_t part;
	bool more;

	if (get32(bhs + AT_TTT) == UNUSED_TAG) {
		text->out_bytes = text->out_sent = 0;
		if (wanted)
			list_targets(target, connection, wanted);
	}
	part = text->out_bytes - text->out_sent;
	more = part > max;
	part = more ? max : part;
	put32(response_bhs + AT_TTT, more ? 1 : UNUSED_TAG);
	if (more)
		response_bhs[AT_FLAGS] = FLAG_CONTINUE;
	output_data(target, connection, response_bhs, text->out + text->out_sent, (uint32_t)part,
		    false);
	text->out_sent += part;
	text->in_bytes = 0;
	if (!more)
		text->out_bytes = text->out_sent = 0;
}
