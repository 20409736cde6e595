/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Internal interfaces of the reservation test fixture. */
#pragma once

#include "reservation-fixture.h"

/* reservation-fixture.c */
/** Return the completion time for an operation that starts now: mostly after a few ms. */
uint64_t rig_choose_due_ms(struct rig *rig);
void rig_feed(struct rig *rig, struct rig_node *node, struct dsm_reservation_event *event);

/* reservation-wire.c: transport between the nodes and the LUN */
void rig_send(struct rig *rig, struct rig_node *node);
/** Fail the command outstanding on @nexus (0: on any nexus) as lost, with an unknown outcome. */
void rig_lose_command(struct rig *rig, struct rig_node *node, uint32_t nexus);
void rig_on_command(struct rig *rig, struct rig_node *node);
void rig_on_late_command(struct rig *rig, struct rig_late_command *straggler);
void rig_on_write(struct rig *rig, struct rig_node *node, struct rig_write *write);

/* reservation-oracle.c: invariant checks */
void rig_report_violation(struct rig *rig, const struct rig_node *node, const char *what);
/** Reread the I/O permissions. They may change only if @told: DSM_RESERVATION_DO_GATE was set. */
void rig_check_io_permission(struct rig *rig, struct rig_node *node, bool told);
void rig_check_state(struct rig *rig, struct rig_node *node);
void rig_check_done(struct rig *rig, struct rig_node *node);
void rig_check_write(struct rig *rig, struct rig_node *node, const struct rig_path *path);

/* reservation-oracle.c: bookkeeping for the invariant checks */
void rig_note_event(struct rig_node *node, const struct dsm_reservation_event *event);
void rig_note_response(const struct rig *rig, struct rig_node *node);
void rig_note_request(const struct rig *rig, struct rig_node *node);
void rig_note_power_loss(struct rig_node *node);
void rig_note_crash(const struct rig *rig, struct rig_node *node);
void rig_note_restart(struct rig_node *node, bool rebooted);

/** Number of registrations of each node, and of initiators outside the fixture. */
struct rig_key_counts {
	size_t nodes[RIG_NODES_MAX];
	size_t strangers;
	bool reserved;
};
struct rig_key_counts rig_count(const struct rig *rig);
void rig_note_late_command(struct rig *rig, struct rig_node *node, uint32_t nexus,
			   const struct rig_key_counts *before);
void rig_check_removed_keys(struct rig *rig, const struct rig_node *by,
			    const struct rig_key_counts *before);
