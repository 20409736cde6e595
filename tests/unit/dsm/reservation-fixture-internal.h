/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Internal interfaces of the reservation test fixture. */
#pragma once

#include "reservation-fixture.h"

/* reservation-fixture.c */
/** Return the completion time for an operation that starts now: mostly after a few ms. */
uint64_t fixture_choose_due_ms(struct fixture *fixture);
void fixture_feed(struct fixture *fixture, struct fixture_node *node,
		  struct dsm_reservation_event *event);

/* reservation-wire.c: transport between the nodes and the LUN */
void fixture_send(struct fixture *fixture, struct fixture_node *node);
/** Fail the command outstanding on @nexus (0: on any nexus) as lost, with an unknown outcome. */
void fixture_lose_command(struct fixture *fixture, struct fixture_node *node, uint32_t nexus);
void fixture_on_command(struct fixture *fixture, struct fixture_node *node);
void fixture_on_late_command(struct fixture *fixture, struct fixture_late_command *straggler);
void fixture_on_write(struct fixture *fixture, struct fixture_node *node,
		      struct fixture_write *write);

/* reservation-oracle.c: invariant checks */
void fixture_report_violation(struct fixture *fixture, const struct fixture_node *node,
			      const char *what);
/** Reread the I/O permissions. They may change only if @reported: DSM_RESERVATION_DO_UPDATE_IO was set. */
void fixture_check_io_permission(struct fixture *fixture, struct fixture_node *node, bool reported);
void fixture_check_state(struct fixture *fixture, struct fixture_node *node);
void fixture_check_done(struct fixture *fixture, struct fixture_node *node);
void fixture_check_write(struct fixture *fixture, struct fixture_node *node,
			 const struct fixture_path *path);

/* reservation-oracle.c: bookkeeping for the invariant checks */
void fixture_note_event(struct fixture_node *node, const struct dsm_reservation_event *event);
void fixture_note_response(const struct fixture *fixture, struct fixture_node *node);
void fixture_note_request(const struct fixture *fixture, struct fixture_node *node);
void fixture_note_power_loss(struct fixture_node *node);
void fixture_note_crash(const struct fixture *fixture, struct fixture_node *node);
void fixture_note_restart(struct fixture_node *node, bool rebooted);

/** Number of registrations of each node, and of initiators outside the fixture. */
struct fixture_key_counts {
	size_t nodes[FIXTURE_NODES_MAX];
	size_t foreign_count;
	bool reserved;
};
struct fixture_key_counts fixture_count(const struct fixture *fixture);
void fixture_note_late_command(struct fixture *fixture, struct fixture_node *node, uint32_t nexus,
			       const struct fixture_key_counts *before);
void fixture_check_removed_keys(struct fixture *fixture, const struct fixture_node *by,
				const struct fixture_key_counts *before);
