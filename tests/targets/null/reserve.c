/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Persistent reservations: the registered key of each I_T nexus, and access checks. Source: SPC-4,
 * 5.12 and 6.15 f.
 */
#include <stdlib.h>

#include "target.h"

#define RESERVATION_CONFLICT 0x18
#define ILLEGAL_REQUEST 0x05
#define KEYS_MAX 256 /* our limit */

enum service_out {
	REGISTER,
	RESERVE,
	RELEASE,
	CLEAR,
	PREEMPT,
	PREEMPT_AND_ABORT,
	REGISTER_AND_IGNORE
};
enum service_in { READ_KEYS, READ_RESERVATION, REPORT_CAPABILITIES };

/** An I_T nexus: an initiator port and a target portal group. It persists across connections. */
struct nexus {
	char initiator_name[224];
	uint8_t isid[6];
	uint16_t tpgt;
	uint32_t target_index;
};

struct registration {
	struct nexus nexus;
	uint64_t key;
};

struct reservations {
	uint32_t generation;
	uint8_t type;    /* reservation type; 0: no reservation */
	uint32_t holder; /* index into registrations; unused for all-registrants types */
	uint32_t count;
	struct registration registrations[KEYS_MAX];
};

static struct nexus nexus_of(const struct connection *connection)
{
	struct nexus nexus = { .tpgt = connection->listener->tpgt,
			       .target_index = connection->target_index };

	memcpy(nexus.initiator_name, connection->initiator_name, sizeof(nexus.initiator_name));
	memcpy(nexus.isid, connection->isid, sizeof(nexus.isid));
	return nexus;
}

static bool same_nexus(const struct nexus *a, const struct nexus *b)
{
	return !strcmp(a->initiator_name, b->initiator_name) && !memcmp(a->isid, b->isid, 6) &&
	       a->tpgt == b->tpgt && a->target_index == b->target_index;
}

static struct registration *find(struct reservations *all, const struct connection *connection)
{
	const struct nexus nexus = nexus_of(connection);

	for (uint32_t i = 0; i < all->count; i++)
		if (same_nexus(&all->registrations[i].nexus, &nexus))
			return &all->registrations[i];
	return NULL;
}

static bool is_all_registrants(uint8_t type)
{
	return type == 7 || type == 8;
}

static bool holds(const struct reservations *all, const struct registration *registration)
{
	return all->type && registration &&
	       (is_all_registrants(all->type) || &all->registrations[all->holder] == registration);
}

bool reserve_allows_access(const struct lun *lun, const struct connection *connection, bool changes)
{
	struct reservations *all = lun->reservations;
	const struct registration *own;

	/* The Write Exclusive types (1, 5 and 7) allow reads from any initiator. */
	if (!all || !all->type || (!changes && all->type & 1 && all->type != 3))
		return true;
	own = find(all, connection);
	return all->type >= 5 ? own != NULL : holds(all, own);
}

/* ---- PERSISTENT RESERVE OUT ---- */

static void remove_registration(struct reservations *all, uint32_t index)
{
	if (all->type && (is_all_registrants(all->type) ? all->count == 1 : all->holder == index))
		all->type = 0;
	all->count--;
	memmove(&all->registrations[index], &all->registrations[index + 1],
		(all->count - index) * sizeof(all->registrations[0]));
	if (all->holder > index)
		all->holder--;
}

static uint8_t set_key(struct reservations *all, const struct connection *connection,
		       struct registration *own, uint64_t key)
{
	all->generation++;
	if (own && key)
		own->key = key;
	else if (own)
		remove_registration(all, (uint32_t)(own - all->registrations));
	else if (key && all->count == KEYS_MAX)
		return RESERVATION_CONFLICT;
	else if (key)
		all->registrations[all->count++] = (struct registration){ nexus_of(connection),
									  key };
	return 0;
}

static uint8_t reserve(struct reservations *all, const struct registration *own, uint8_t type)
{
	if (all->type)
		return all->type == type && holds(all, own) ? 0 : RESERVATION_CONFLICT;
	all->type = type;
	all->holder = (uint32_t)(own - all->registrations);
	return 0;
}

/* Set a REGISTRATIONS PREEMPTED unit attention for LUN @number on the connections of @victim. */
static void notify_preempted(struct target *target, const struct nexus *victim, uint32_t number)
{
	for (struct connection *other = target->connections; other; other = other->next) {
		const struct nexus nexus = nexus_of(other);

		if (number < 64 && same_nexus(&nexus, victim))
			other->preempted |= 1ull << number;
	}
}

/*
 * Remove the registrations with @key (all of them if @key is 0), except that of the calling nexus.
 * If @key identifies the reservation holder, the caller acquires the reservation.
 */
static void preempt(struct target *target, struct reservations *all,
		    const struct connection *connection, uint64_t key, uint8_t type,
		    uint32_t number)
{
	const bool takes = all->type && (is_all_registrants(all->type)
						 ? key == 0
						 : all->registrations[all->holder].key == key);
	const struct nexus self = nexus_of(connection);

	all->generation++;
	for (uint32_t i = all->count; i-- > 0;) {
		const struct registration victim = all->registrations[i];

		if ((key && victim.key != key) || same_nexus(&victim.nexus, &self))
			continue;
		remove_registration(all, i);
		notify_preempted(target, &victim.nexus, number);
	}
	if (takes) {
		all->type = type;
		all->holder = (uint32_t)(find(all, connection) - all->registrations);
	}
}

void reserve_out(struct target *target, struct connection *connection, uint64_t lun,
		 const uint8_t *cdb, const uint8_t *data, uint32_t bytes, struct scsi_reply *out)
{
	struct lun *lu = scsi_find_lun(target, connection, lun);
	const uint8_t action = cdb[1] & 0x1f, type = cdb[2] & 0x0f;
	struct reservations *all;
	struct registration *own;

	if (!lu->reservations)
		lu->reservations = calloc(1, sizeof(*lu->reservations));
	all = lu->reservations;
	if (!all)
		abort();
	if (bytes != 24 || action > REGISTER_AND_IGNORE)
		return scsi_sense(out, ILLEGAL_REQUEST, bytes != 24 ? 0x1a : 0x24, 0x00);
	own = find(all, connection);
	if (action != REGISTER_AND_IGNORE && get64(data) != (own ? own->key : 0)) {
		out->status = RESERVATION_CONFLICT;
		return;
	}
	if (action == REGISTER || action == REGISTER_AND_IGNORE) {
		out->status = set_key(all, connection, own, get64(data + 8));
		return;
	}
	if (!own) {
		out->status = RESERVATION_CONFLICT;
	} else if (action == RESERVE) {
		out->status = reserve(all, own, type);
	} else if (action == RELEASE && holds(all, own)) {
		all->type = 0;
	} else if (action == CLEAR) {
		all->count = all->type = 0;
		all->generation++;
	} else if (action == PREEMPT || action == PREEMPT_AND_ABORT) {
		preempt(target, all, connection, get64(data + 8), type,
			(uint32_t)(lun >> 48 & 0x3fff));
	}
}

/* ---- PERSISTENT RESERVE IN ---- */

void reserve_in(const struct lun *lun, const uint8_t *cdb, struct scsi_reply *out)
{
	static const struct reservations none;
	const struct reservations *all = lun->reservations ? lun->reservations : &none;

	put32(out->data, all->generation);
	out->bytes = 8;
	switch (cdb[1] & 0x1f) {
	case READ_KEYS:
		for (uint32_t i = 0; i < all->count; i++, out->bytes += 8)
			put64(out->data + out->bytes, all->registrations[i].key);
		put32(out->data + 4, out->bytes - 8);
		break;
	case READ_RESERVATION:
		if (!all->type)
			break;
		put32(out->data + 4, 16);
		put64(out->data + 8,
		      is_all_registrants(all->type) ? 0 : all->registrations[all->holder].key);
		out->data[21] = all->type;
		out->bytes = 24;
		break;
	case REPORT_CAPABILITIES:
		put32(out->data, 8 << 16 | 0x80); /* length 8; type mask valid (TMV) */
		put16(out->data + 4, 0xea01);     /* supported types: 7, 6, 5, 3, 1 and 8 */
		break;
	default:
		scsi_sense(out, ILLEGAL_REQUEST, 0x24, 0x00);
	}
}
