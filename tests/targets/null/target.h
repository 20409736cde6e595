/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The null target: a minimal iSCSI target with one thread and one epoll instance. For each ready
 * connection it reads the available requests, processes them, and sends all responses with one
 * vectored write, so that the initiator is the bottleneck in benchmarks.
 */
#pragma once

#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/uio.h>

#include "wire.h"

#define LISTENERS_MAX 64
#define STAGING_BYTES (512u << 10) /* receive buffer for one recv() */
#define HEADER_MAX (BHS_BYTES + 255 * 4 + 4)
#define TEXT_MAX (64u << 10)   /* limit for a login or text request, including continuations */
#define DATA_IN_MAX (1u << 20) /* limit for one Data-In PDU; the initiator may set a lower one */
#define WRITES_MAX 4096        /* incomplete writes per connection */

enum pattern { PATTERN_CONSTANT, PATTERN_OFFSET };

/** Digest negotiation: never use CRC32C, follow the initiator's preference, or require CRC32C. */
enum digest_mode { DIGEST_NONE, DIGEST_ACCEPT, DIGEST_REQUIRE };

/** Command-line options. They do not change after startup. */
struct options {
	const char *listen[LISTENERS_MAX]; /* ADDRESS:PORT, port 0 = any */
	size_t listen_count;
	const char *target_name;
	uint32_t targets; /* if more than one, they are named NAME:0 .. NAME:N-1 */
	uint32_t luns;    /* LUNs per target; all targets share them unless ->distinct */
	bool distinct;    /* each target has separate logical units */
	uint64_t size_bytes;
	uint32_t block_bytes; /* 512 or 4096 */
	const char *serial;
	bool memory; /* store written data in memory */
	bool read_only;
	bool has_mute;
	uint64_t mute_block; /* I/O that starts at this block never completes */
	bool unit_attention; /* 29h/00h on the first command of each nexus to LUN 0..63 */
	bool tpgt_per_portal;
	bool die_with_parent;
	/* skip the ExpStatSN check: libiscsi 1.19 acknowledges the StatSN of an R2T */
	bool lenient;
	enum pattern pattern;
	enum digest_mode header_digest, data_digest;
	bool immediate_data, initial_r2t;
	uint32_t max_recv, first_burst, max_burst, max_r2t, window;
	uint32_t first_stat_sn; /* any value is valid, but libiscsi 1.19 fails above 2^31 */
};

struct listener {
	int fd;
	struct sockaddr_in address;
	uint16_t tpgt;
};

/** Data and reservations of one logical unit. */
struct lun {
	uint8_t *data;                     /* size_bytes long; NULL: writes are discarded */
	struct reservations *reservations; /* NULL until the first PERSISTENT RESERVE OUT */
};

/** Responses that are queued for sending; see output.c. */
struct output {
	uint8_t *arena; /* headers and small data; never reallocated */
	size_t used;
	struct iovec *iov;
	size_t count;
};

struct counters {
	uint64_t commands, reads, writes, passes, sends, violations;
};

struct target {
	struct options options;
	struct listener listeners[LISTENERS_MAX];
	size_t listener_count;
	struct connection *connections; /* linked list of all connections */
	unsigned int connection_count;
	struct lun *luns;
	uint8_t *pattern; /* DATA_IN_MAX bytes of the constant pattern */
	uint8_t *staging;
	struct output output;
	struct counters counters;
	uint16_t last_tsih;
	int epoll_fd;
	bool stop;
};

/** Parameters negotiated at login. */
struct parameters {
	uint32_t initiator_max_recv, first_burst, max_burst, max_r2t;
	bool header_digest, data_digest, immediate_data, initial_r2t;
};

/** A write whose data has not been received completely. */
struct write_task {
	bool used;
	bool unsolicited; /* unsolicited Data-Out (TTT ffffffffh) is expected */
	uint32_t itt;
	uint64_t lun;
	uint64_t offset;    /* byte offset in the LUN */
	uint32_t length;    /* bytes the command writes */
	uint32_t received;  /* bytes received, in order */
	uint32_t requested; /* bytes requested by R2T or sent unsolicited */
	uint32_t r2t_sn, r2t_outstanding;
	uint32_t data_sn;       /* next DataSN in the current burst */
	uint32_t expected_data; /* Expected Data Transfer Length, for the residual */
	uint32_t burst_end;     /* end offset of the current burst */
	uint8_t cdb[16];
	uint8_t *parameters; /* parameter list, such as for UNMAP; NULL for block data */
};

/** Text of a login or text exchange, which may span several PDUs. */
struct text {
	char *in;
	size_t in_bytes;
	char *out;
	size_t out_bytes, out_sent;
};

/** The PDU that is being received. */
struct arrival {
	bool active;
	uint8_t header[HEADER_MAX];
	size_t header_bytes; /* header bytes received so far */
	uint32_t data_left;  /* remaining bytes of data, padding and digest */
	uint32_t data_bytes, seen;
	uint32_t crc;
	uint8_t crc_wire[4];
	uint8_t *sink; /* destination of the data; NULL: discard it */
	bool has_task;
	uint32_t task; /* index into ->writes; valid if has_task */
};

enum login_stage { STAGE_SECURITY = 0, STAGE_OPERATIONAL = 1, STAGE_FULL = 3 };

struct connection {
	struct connection *next, *previous;
	int fd;
	struct listener *listener;
	enum login_stage stage;
	bool discovery, logged_in, dead, leaving;
	bool tpgt_declared, max_recv_declared;
	char initiator_name[224];
	uint8_t isid[6];
	uint16_t tsih;
	uint32_t target_index;
	uint64_t unit_attentions; /* bit mask of LUNs with a pending 29h/00h */
	uint64_t preempted;       /* bit mask of LUNs with a pending 2Ah/05h */
	struct parameters parameters;
	uint32_t stat_sn, exp_cmd_sn;
	struct text text;
	struct arrival arrival;
	struct write_task *writes; /* grows on demand */
	uint32_t write_count, write_hint;
	struct iovec *pending; /* unsent output; receiving pauses until it is sent */
	size_t pending_count, pending_at;
	uint8_t *pending_bytes;
};

/* output.c */
int output_init(struct output *output);
uint8_t *output_header(struct target *target);
void output_data(struct target *target, struct connection *connection, uint8_t *bhs,
		 const void *data, uint32_t bytes, bool stable);
void *output_scratch(struct target *target, size_t bytes);
void output_flush(struct target *target, struct connection *connection);

/* connection.c */
void connection_accept(struct target *target, struct listener *listener);
void connection_on_ready(struct target *target, struct connection *connection, uint32_t events);
void connection_close(struct target *target, struct connection *connection);
void violation(struct target *target, struct connection *connection, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void set_sequence_numbers(struct target *target, struct connection *connection, uint8_t *bhs,
			  bool takes_stat_sn);
uint8_t *response(struct target *target, struct connection *connection, enum opcode opcode,
		  const uint8_t *request);

/* login.c */
void on_login(struct target *target, struct connection *connection, const uint8_t *bhs);
void on_text(struct target *target, struct connection *connection, const uint8_t *bhs);

/* command.c */
void pdu_begin(struct target *target, struct connection *connection);
void pdu_end(struct target *target, struct connection *connection);

/* write.c */
struct write_task *write_begin(struct target *target, struct connection *connection,
			       const uint8_t *bhs);
void write_on_command_data(struct target *target, struct connection *connection);
void write_begin_data_out(struct target *target, struct connection *connection);
void write_on_data_out(struct target *target, struct connection *connection);
void write_drop(struct connection *connection, bool all, uint32_t itt);

/* scsi.c */
struct scsi_reply {
	uint8_t status;
	uint8_t sense[18]; /* valid with CHECK CONDITION */
	uint8_t *data;     /* allocated from the output arena */
	uint32_t bytes;
};

/** The block range that a CDB reads or writes. */
struct scsi_extent {
	bool write;
	uint64_t block;
	uint32_t blocks;
};

/* reserve.c */
/**
 * reserve_allows_access - check whether the reservation, if any, allows this nexus to access the
 * LUN.
 * @changes: the command modifies data
 */
bool reserve_allows_access(const struct lun *lun, const struct connection *connection,
			   bool changes);
/** reserve_out - execute PERSISTENT RESERVE OUT with the parameter list @data. */
void reserve_out(struct target *target, struct connection *connection, uint64_t lun,
		 const uint8_t *cdb, const uint8_t *data, uint32_t bytes, struct scsi_reply *out);
/** reserve_in - execute PERSISTENT RESERVE IN. The caller provides a zeroed buffer in out->data. */
void reserve_in(const struct lun *lun, const uint8_t *cdb, struct scsi_reply *out);

void scsi_sense(struct scsi_reply *out, uint8_t key, uint8_t asc, uint8_t ascq);
struct lun *scsi_find_lun(struct target *target, const struct connection *connection, uint64_t lun);
/** scsi_extent - decode a READ or WRITE CDB of any length. Returns false for other commands. */
bool scsi_extent(const uint8_t *cdb, struct scsi_extent *out);
/**
 * scsi_takes_parameters - check whether @cdb is a supported command whose data-out is a parameter
 * list or pattern, rather than blocks to store.
 */
bool scsi_takes_parameters(const uint8_t *cdb);
/**
 * scsi_precheck - check whether the command may run. If not, fill in @out with the error and return
 * false. Changes no target state.
 */
bool scsi_precheck(struct target *target, const struct connection *connection, uint64_t lun,
		   const uint8_t *cdb, struct scsi_reply *out);
/** scsi_execute - execute a command that has no data-out and does not read blocks. */
void scsi_execute(struct target *target, struct connection *connection, uint64_t lun,
		  const uint8_t *cdb, struct scsi_reply *out);
/** scsi_apply - execute UNMAP or WRITE SAME once its data has arrived. Ignores other commands. */
void scsi_apply(struct target *target, struct lun *lun, const uint8_t *cdb, const uint8_t *data,
		uint32_t bytes);
void send_status(struct target *target, struct connection *connection, const uint8_t *request,
		 const struct scsi_reply *result, uint32_t moved, uint32_t exp_data_sn);
