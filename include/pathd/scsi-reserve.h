/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * PERSISTENT RESERVE IN and OUT: CDBs, parameter lists and response decoders. The decoders check
 * every length against the data actually received, because targets do send malformed responses.
 * Nothing allocates or blocks.
 * Source: SPC-4, "PERSISTENT RESERVE IN command", "PERSISTENT RESERVE OUT command", "TransportID
 * identifiers".
 */
#pragma once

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

/** Reservation types. 0, 2 and 4 are obsolete; pathd uses 0 for "none". */
enum scsi_pr_type {
	SCSI_PR_TYPE_NONE = 0,
	SCSI_PR_WRITE_EXCLUSIVE = 1,
	SCSI_PR_EXCLUSIVE_ACCESS = 3,
	SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS = 5,
	SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS = 6,
	SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS = 7,
	SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS = 8,
};

/** Whether every registered nexus is a holder of the reservation. */
static inline bool scsi_pr_type_all_hold(enum scsi_pr_type type)
{
	return type == SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS ||
	       type == SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS;
}

/** Return the name used in commands and pathd.conf, or "none"; never NULL. */
const char *scsi_pr_type_name(enum scsi_pr_type type);

/**
 * PERSISTENT RESERVE IN; @allocation_bytes >= 8. Fills all 16 bytes of the CDB, and returns its
 * length.
 */
unsigned int scsi_cdb_pr_in(uint8_t cdb[SCSI_CDB_SIZE], enum scsi_pr_in action,
			    uint16_t allocation_bytes);
/** PERSISTENT RESERVE OUT with LU scope. RESERVE, RELEASE and both PREEMPTs use @type. */
unsigned int scsi_cdb_pr_out(uint8_t cdb[SCSI_CDB_SIZE], enum scsi_pr_out action,
			     enum scsi_pr_type type, uint32_t parameter_bytes);

#define SCSI_PR_OUT_BYTES 24
#define SCSI_PR_IN_MAX 8192 /* allocation length: 1023 keys, which is also targets' limit */

/* Flags in byte 20 of the PERSISTENT RESERVE OUT parameter list. */
#define SCSI_PR_APTPL 0x01
#define SCSI_PR_ALL_TG_PT 0x04
#define SCSI_PR_SPEC_I_PT 0x08

struct scsi_pr_parameters {
	uint64_t key;         /* RESERVATION KEY: the current key; 0: not registered */
	uint64_t service_key; /* SERVICE ACTION RESERVATION KEY: new key, or key to preempt */
	bool all_target_ports;
	bool aptpl; /* persist through power loss */
};

/** scsi_pr_parameters_encode - encode the basic PERSISTENT RESERVE OUT parameter list. */
void scsi_pr_parameters_encode(uint8_t out[SCSI_PR_OUT_BYTES],
			       const struct scsi_pr_parameters *parameters);

/** READ KEYS response. ->count keys start at data + 8; see scsi_pr_key_at(). */
struct scsi_pr_keys {
	uint32_t generation;
	uint32_t total; /* registrations on the LUN */
	uint32_t count; /* keys received; if less than total, retry with a larger buffer */
};
/** Decode READ KEYS. Returns 0, or -EPROTO if the data is shorter than its header. */
int scsi_pr_keys_decode(const uint8_t *data, size_t length, struct scsi_pr_keys *out);
static inline uint64_t scsi_pr_key_at(const uint8_t *data, uint32_t index)
{
	return get_be64(data + 8 + 8 * (size_t)index);
}
/** Return how many registrations of @key the decoded READ KEYS @data lists. */
static inline uint32_t scsi_pr_keys_count(const struct scsi_pr_keys *keys, const uint8_t *data,
					  uint64_t key)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < keys->count; i++)
		count += scsi_pr_key_at(data, i) == key;
	return count;
}

struct scsi_pr_reservation {
	uint32_t generation;
	enum scsi_pr_type type; /* NONE: there is no reservation */
	uint64_t key;           /* the holder's key; 0 for all-registrants types */
};
/** Decode READ RESERVATION. Returns 0, or -EPROTO for short data, non-LU scope or unknown type. */
int scsi_pr_reservation_decode(const uint8_t *data, size_t length, struct scsi_pr_reservation *out);

struct scsi_pr_capabilities {
	bool type_mask_valid;
	uint16_t types; /* bit N: type N is supported; valid if type_mask_valid */
	bool aptpl_capable;
	bool aptpl_active;
	bool all_target_ports;
	bool specify_initiator_ports;
	bool compatible_reservation_handling; /* a registrant's RESERVE(6) is a GOOD no-op */
};
int scsi_pr_capabilities_decode(const uint8_t *data, size_t length,
				struct scsi_pr_capabilities *out);

#define SCSI_PR_INITIATOR_SIZE 256
#define SCSI_PROTOCOL_ISCSI 5

/** One registration of READ FULL STATUS. */
struct scsi_pr_registration {
	uint64_t key;
	bool holder;
	enum scsi_pr_type type; /* valid if holder */
	bool all_target_ports;
	uint16_t relative_port; /* valid unless all_target_ports */
	uint8_t protocol;       /* 5: iSCSI */
	/* iSCSI name; for other protocols the port ID in hex */
	char initiator[SCSI_PR_INITIATOR_SIZE];
	bool has_isid; /* iSCSI format 01b */
	uint8_t isid[6];
};

/**
 * scsi_pr_status_next - decode the registration at *@offset and advance @offset.
 * @offset: 0 for the first call
 *
 * Returns 1 and fills *@out, 0 after the last registration, or -EPROTO if the remaining data is
 * truncated or malformed.
 */
int scsi_pr_status_next(const uint8_t *data, size_t length, size_t *offset,
			struct scsi_pr_registration *out);
