/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * `pathctl check target`: tests how well a target works with pathd, through the daemon's API. Each
 * check is a function that calls conclude(). Its result names are stable, unlike its text.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/dsm-lun.h"
#include "pathd/dsm-quirks.h"
#include "pathd/iscsi-name.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-reserve.h"
#include "pathd/scsi-sense.h"

#include "pathctl/cli/command.h"

struct context;
struct json_object;
struct scratch;
struct trial;

#define CHECK_DATA_BYTES 16384 /* the limit of ScsiCommand, and more than a jumbo frame */
#define CHECK_ERROR_SIZE 400

/** In ascending order of severity. */
enum verdict { VERDICT_OK, VERDICT_SKIPPED, VERDICT_NOTE, VERDICT_WARNING, VERDICT_PROBLEM };

/** Calls fail after the deadline. */
struct check_limit {
	uint64_t deadline_ms; /* monotonic */
	uint32_t call_timeout_ms;
	bool ends_at_signal;
};

struct target_check {
	struct context *context;
	struct trial *trial;          /* NULL: the host's daemon is used */
	struct scratch *scratch;      /* NULL unless the LUN may be modified */
	struct json_object *sessions; /* array of Session: the target's come first; not empty */
	struct json_object *paths;    /* array of Path: those of the LUN under test; may be empty */
	struct dsm_lun lun;           /* as far as the earlier checks have read it */
	struct json_object *entry;    /* the running check's entry in the report */
	enum verdict worst;
	struct check_limit limit;
	int call_error;               /* the negative errno of the last API call, or 0 */
	char error[CHECK_ERROR_SIZE]; /* why the last call or command has failed */

	/* For private daemons. */
	struct json_object *login; /* the parameters of Login */
	char initiator[ISCSI_NAME_SIZE];
	const char *second_initiator; /* for the node that is fenced */
};

/** A SCSI command and its response. The caller fills in the first five fields. */
struct check_command {
	const char *socket; /* see check_call_at() */
	uint8_t cdb[SCSI_CDB_SIZE];
	unsigned int cdb_bytes;
	size_t in_bytes;
	size_t out_bytes;
	uint8_t data[CHECK_DATA_BYTES];
	size_t length; /* bytes received */
	int status;    /* enum scsi_status; -1 without a response */
	struct scsi_sense sense;
};

/* verdict.c */

const char *verdict_name(enum verdict verdict);
/** Record the verdict of the running check, in place of any earlier one. @hint may be NULL. */
void conclude(struct target_check *check, enum verdict verdict, const char *result,
	      const char *hint, const char *format, ...) __attribute__((format(printf, 5, 6)));
/** Conclude that the check could not be completed, because of check->error. */
void conclude_error(struct target_check *check, const char *action);

/* calls.c */

/** Return the time of CLOCK_MONOTONIC. */
uint64_t check_now_ms(void);
/** Return whether a blocked signal is pending. */
bool check_is_interrupted(void);
/** Give the following calls @total_ms together, and @call_ms each. */
void check_limit_time(struct target_check *check, uint32_t total_ms, uint32_t call_ms);
/**
 * Give the following calls @total_ms together, and @call_ms each. They continue if the check is
 * interrupted.
 */
void check_limit_cleanup(struct target_check *check, uint32_t total_ms, uint32_t call_ms);
/** Pause briefly between two polls. Returns false if the time limit has expired. */
bool check_pause(const struct target_check *check);
/** Set check->error. Returns false. */
bool check_fail(struct target_check *check, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** Call @method and consume @parameters. Returns the reply, or NULL and sets check->error. */
struct json_object *check_call(struct target_check *check, const char *method,
			       struct json_object *parameters);
/**
 * Call @method on the daemon at @socket, and consume @parameters. Returns the reply, or NULL and
 * sets check->error.
 * @socket: NULL for the daemon that the check uses
 */
struct json_object *check_call_at(struct target_check *check, const char *socket,
				  const char *method, struct json_object *parameters);
/**
 * Call @method with the map of check_best_path() as the only parameter. Returns the reply, or NULL
 * and sets check->error.
 */
struct json_object *check_call_map(struct target_check *check, const char *method);
/** Return the mask of the quirks that the configuration gives the LUN under test. */
unsigned int check_configured_quirks(struct target_check *check);
/** Return whether the built-in table or the configuration gives the LUN under test @quirk. */
bool check_has_quirk(struct target_check *check, enum dsm_quirk quirk);
/** Return the session @index of check->sessions, or NULL after the last. */
struct json_object *check_session(const struct target_check *check, size_t index);
/** Return the path @index of the LUN under test, or NULL after the last. */
struct json_object *check_path(const struct target_check *check, size_t index);
/** Return new parameters that name the session of a Path. */
struct json_object *session_parameters(struct json_object *path);
/** Return whether two objects have the same text in @member. */
bool have_same(struct json_object *a, struct json_object *b, const char *member);
/** Return whether a Path accepts reads and writes. A standby path is usable, but not active. */
bool path_is_active(struct json_object *path);
/** Return whether a Path still awaits its large test read. */
bool path_is_untested(struct json_object *path);
/** Return whether a Path is active and tested, or in standby. */
bool path_works(struct json_object *path);
/** Return an active path if there is one, otherwise one that is not down, the first, or NULL. */
struct json_object *check_best_path(const struct target_check *check);
/**
 * Send @command through @path, retry it after unit attentions, and add it to the report. Returns
 * whether its status is GOOD; otherwise sets check->error.
 */
bool check_send(struct target_check *check, struct json_object *path,
		struct check_command *command);
/** Return whether the LUN has rejected @command with ILLEGAL REQUEST. */
bool command_is_unsupported(const struct check_command *command);
bool check_read_vpd(struct target_check *check, struct json_object *path, uint8_t page,
		    struct check_command *command);
/** Read as many blocks as fit into @command. check->lun.geometry must be known. */
bool check_read(struct target_check *check, struct json_object *path, uint64_t lba,
		struct check_command *command);
bool check_pr_in(struct target_check *check, enum scsi_pr_in action, struct check_command *command);

/* trial.c */

/**
 * Set check->login and the initiator names. Returns STATUS_DONE, or another status after printing
 * the error.
 */
enum status trial_read_options(struct target_check *check, const struct arguments *arguments);
/**
 * Start a private daemon for the portals in @arguments, set check->trial, and direct the calls to
 * that daemon. Blocks. Returns STATUS_DONE, or another status after printing the error.
 * @only_lun: the LUN to attach; negative: all
 */
enum status trial_start(struct target_check *check, const struct arguments *arguments,
			long long only_lun);
/** Log out, stop the daemon, add its log to @report, and free check->trial. Blocks. */
void trial_stop(struct target_check *check, struct json_object *report);
void check_discovery(struct target_check *check);
void check_connection(struct target_check *check);

/* host-disks.c */

/** Return whether no disk of check->lun is in use; otherwise set check->error. Needs root. */
bool host_disks_are_idle(struct target_check *check);
/**
 * Return whether the block device @name, such as "dm-3", is not in use; otherwise set check->error.
 * Needs root.
 */
bool host_device_is_idle(struct target_check *check, const char *name);

/* sessions.c */
void check_login(struct target_check *check);
void check_portal_groups(struct target_check *check);
void check_large_pdus(struct target_check *check);

/* lun.c */
void check_identity(struct target_check *check);
void check_alua(struct target_check *check);
void check_reservations(struct target_check *check);
void check_thin_provisioning(struct target_check *check);

/* scratch.c: if the first check sets check->scratch, the last one must run. */
void check_scratch_lun(struct target_check *check);
void check_failover(struct target_check *check);
void check_cleanup(struct target_check *check);

/* cluster.c */
void check_registration(struct target_check *check);
void check_fencing(struct target_check *check);

/* drain.c */
void check_write_drain(struct target_check *check);
