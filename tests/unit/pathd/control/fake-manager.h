/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A fake manager for the tests of the control server. It has a few fixed objects, and its commands
 * only record their arguments.
 */
#pragma once

#include "reservations/reservations.h"
#include "core/views.h"

struct idl;

struct manager {
	const struct idl *idl;      /* the org.pathd interface */
	struct fault refuse;        /* if code != 0, commands fail with this error */
	char requested[1024];       /* the last command, as text */
	struct manager_reply reply; /* of the last command; done == NULL if none is pending */
	const void *forgotten;
	struct manager_subscription *subscriptions[8];
	size_t portals; /* number of fixed portals to report */
	size_t sessions;
	size_t maps_absent;
	bool kernel_plane;  /* false: the engine data plane */
	bool history_hangs; /* ListIncidents never completes */
	bool scsi_hangs;    /* nor does ScsiCommand */
	size_t history_reads;
	struct manager_node_ids ids;
};

/** fake_part - report the pending command's result for one object. */
void fake_part(struct manager *manager, const char *object, const char *detail,
	       const struct fault *fault);

/** fake_done - complete the pending command. */
void fake_done(struct manager *manager, const struct fault *fault);

/** fake_event - send an event about session 0 to all subscribers. */
void fake_event(struct manager *manager, uint64_t sequence, const char *text);
