/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * PERSISTENT RESERVE IN and OUT: command blocks, parameter lists, and what comes back. Decoders
 * check every length against what really came; targets do send garbage here. Nothing allocates or
 * blocks.
 * Source: SPC-4, "PERSISTENT RESERVE IN command", "PERSISTENT RESERVE OUT command", "TransportID
 * identifiers".
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pathd/scsi-cdb.h"

/** Service actions of PERSISTENT RESERVE IN. */
enum scsi_pr_in {
	SCSI_PR_READ_KEYS = 0x00,
	SCSI_PR_READ_RESERVATION = 0x01,
	SCSI_PR_REPORT_CAPABILITIES = 0x02,
	SCSI_PR_READ_FULL_STATUS = 0x03,
};

/** Service actions of PERSISTENT RESERVE OUT that pathd sends. */
enum scsi_pr_out {
	SCSI_PR_REGISTER = 0x00,
	SCSI_PR_RESERVE = 0x01,
	SCSI_PR_RELEASE = 0x02,
	SCSI_PR_CLEAR = 0x03,
	SCSI_PR_PREEMPT = 0x04,
	SCSI_PR_PREEMPT_AND_ABORT = 0x05,
	SCSI_PR_REGISTER_AND_IGNORE = 0x06,
};

/** Reservation types. 0, 2 and 4 are obsolete; 0 stands for "none" here. */
enum scsi_pr_type {
	SCSI_PR_TYPE_NONE = 0,
	SCSI_PR_WRITE_EXCLUSIVE = 1,
	SCSI_PR_EXCLUSIVE_ACCESS = 3,
	SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS = 5,
	SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS = 6,
	SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS = 7,
	SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS = 8,
};

/** Every registered nexus holds the reservation. */
static inline bool scsi_pr_type_all_hold(enum scsi_pr_type type)
{
	return type == SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS ||
	       type == SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS;
}

/** Every registered nexus may read and write: what several paths at once need. */
static inline bool scsi_pr_type_shared(enum scsi_pr_type type)
{
	return type >= SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
}

/** "write-exclusive-registrants", … as commands and pathd.conf take it; "none"; never NULL. */
const char *scsi_pr_type_name(enum scsi_pr_type type);
/** By name, by number, or by the short names WE, EA, WERO, EARO, WEAR, EAAR; -EINVAL: no such. */
int scsi_pr_type_parse(const char *text, enum scsi_pr_type *type);

/** @allocation_bytes >= 8. Returns the length of the block, as all of scsi-cdb.h. */
unsigned int scsi_cdb_pr_in(uint8_t cdb[SCSI_CDB_SIZE], enum scsi_pr_in action,
			    uint16_t allocation_bytes);
/** Scope LU; @type matters for RESERVE, RELEASE and the PREEMPTs. */
unsigned int scsi_cdb_pr_out(uint8_t cdb[SCSI_CDB_SIZE], enum scsi_pr_out action,
			     enum scsi_pr_type type, uint32_t parameter_bytes);

#define SCSI_PR_OUT_BYTES 24
#define SCSI_PR_IN_MAX 8192 /* most we ask for: 1023 keys; targets cap there */

struct scsi_pr_parameters {
	uint64_t key;         /* RESERVATION KEY: our present one; 0: not registered */
	uint64_t service_key; /* SERVICE ACTION RESERVATION KEY: new one, or the victim's */
	bool all_target_ports;
	bool aptpl;           /* keep over power loss */
};

/** scsi_pr_parameters_encode - the basic parameter list of PERSISTENT RESERVE OUT; cannot fail. */
void scsi_pr_parameters_encode(uint8_t out[SCSI_PR_OUT_BYTES],
			       const struct scsi_pr_parameters *parameters);

/** READ KEYS. ->count keys begin at data + 8; see scsi_pr_key_at(). */
struct scsi_pr_keys {
	uint32_t generation;
	uint32_t total; /* registrations the unit has */
	uint32_t count; /* that came; less than total: ask again with more room */
};
/** 0, or -EPROTO: shorter than its header. */
int scsi_pr_keys_decode(const uint8_t *data, size_t length, struct scsi_pr_keys *out);
static inline uint64_t scsi_pr_key_at(const uint8_t *data, uint32_t index)
{
	return get_be64(data + 8 + 8 * (size_t)index);
}

struct scsi_pr_reservation {
	uint32_t generation;
	enum scsi_pr_type type; /* NONE: there is no reservation */
	uint64_t key;           /* of the holder; 0 for the types that all registrants hold */
};
/** 0, or -EPROTO. A scope other than the logical unit, or an unknown type, is -EPROTO too. */
int scsi_pr_reservation_decode(const uint8_t *data, size_t length, struct scsi_pr_reservation *out);

struct scsi_pr_capabilities {
	bool type_mask_valid;
	uint16_t types; /* bit N: type N can be reserved; valid if type_mask_valid */
	bool aptpl_capable;
	bool aptpl_active;
	bool all_target_ports;
	bool specify_initiator_ports;
	bool compatible_reservation_handling; /* RESERVE(6) by a registrant is GOOD, no effect */
};
int scsi_pr_capabilities_decode(const uint8_t *data, size_t length,
				struct scsi_pr_capabilities *out);

#define SCSI_PR_INITIATOR_SIZE 256

/** One registration of READ FULL STATUS. */
struct scsi_pr_registration {
	uint64_t key;
	bool holder;
	enum scsi_pr_type type; /* valid if holder */
	bool all_target_ports;
	uint16_t relative_port;  /* valid unless all_target_ports */
	uint8_t protocol;        /* 5: iSCSI */
	char initiator[SCSI_PR_INITIATOR_SIZE]; /* iSCSI node name; else the port's id in hex */
	bool has_isid;           /* iSCSI format 01b */
	uint8_t isid[6];
};

/**
 * scsi_pr_status_next - the registration at *@offset, which moves behind it.
 * @offset: 0 at first
 *
 * Returns 1 and *out, 0 at the end, -EPROTO when the rest cannot be read.
 */
int scsi_pr_status_next(const uint8_t *data, size_t length, size_t *offset,
			struct scsi_pr_registration *out);
