/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Routes pathd's own SCSI commands. Each one is sent to its disk, queued until the session's kernel
 * queue runs, or rejected.
 */
#include "kernel.h"

#include "pathd/scsi-cdb.h"

static void append(struct plane_command ***last, struct plane_command *command)
{
	command->next = NULL;
	**last = command;
	*last = &command->next;
}

static void reject(struct plane *plane, struct plane_command *command)
{
	append(&plane->last_rejected, command);
	kernel_schedule_work(plane);
}

static void send_command(struct plane *plane, const struct kernel_session *session,
			 struct plane_command *command)
{
	if (session->state == KERNEL_SESSION_UP && !kernel_session_is_unreachable(session))
		disks_execute(plane->disks, &session->port, command);
	else
		reject(plane, command);
}

static void note_switch(struct plane *plane, const struct plane_command *command)
{
	struct kernel_path *path = NULL;

	while ((path = dm_path_of_lun(plane->kernel_maps, command->session_id, command->lun,
				      path))) {
		path->switching = true;
		path->switch_admission = path->path.reinstate_seq;
	}
}

void kernel_execute(struct plane *plane, struct plane_command *command)
{
	struct kernel_session *session = kernel_session_find(plane, command->session_id);

	command->next = NULL;
	if (command->cdb[0] == SCSI_MAINTENANCE_OUT)
		note_switch(plane, command);
	if (!session)
		reject(plane, command);
	else if (kernel_teardown_defer_command(plane, command))
		return;
	else if (session->state == KERNEL_SESSION_STARTING)
		append(&session->last_waiting, command);
	else
		send_command(plane, session, command);
}

void kernel_commands_release(struct plane *plane, struct kernel_session *session)
{
	struct plane_command *command = session->first_waiting;

	session->first_waiting = NULL;
	session->last_waiting = &session->first_waiting;
	while (command) {
		struct plane_command *next = command->next;

		command->next = NULL;
		send_command(plane, session, command);
		command = next;
	}
}

void kernel_complete_rejected(struct plane *plane)
{
	const struct plane_result result = { .outcome = PLANE_OUTCOME_NOT_SENT };
	struct plane_command *command = plane->first_rejected;

	plane->first_rejected = NULL;
	plane->last_rejected = &plane->first_rejected;
	while (command) {
		struct plane_command *next = command->next;

		command->next = NULL;
		command->done(command, &result);
		command = next;
	}
}
