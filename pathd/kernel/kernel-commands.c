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

static void refuse(struct plane *plane, struct plane_command *command)
{
	append(&plane->last_refused, command);
	kernel_soon(plane);
}

static void send_command(struct plane *plane, const struct kernel_session *session,
			 struct plane_command *command)
{
	if (session->state == KERNEL_SESSION_UP)
		disks_execute(plane->disks, &session->port, command);
	else
		refuse(plane, command);
}

static void note_switch(struct plane *plane, const struct plane_command *command)
{
	struct kernel_path *path = NULL;

	while ((path = kernel_path_of_unit(plane, command->session_id, command->lun, path))) {
		path->switching = true;
		path->switch_admission = path->path.admission;
	}
}

void kernel_execute(struct plane *plane, struct plane_command *command)
{
	struct kernel_session *session = kernel_session_find(plane, command->session_id);

	command->next = NULL;
	if (command->cdb[0] == SCSI_MAINTENANCE_OUT)
		note_switch(plane, command);
	if (!session)
		refuse(plane, command);
	else if (kernel_leave_wait(plane, command))
		return;
	else if (session->state == KERNEL_SESSION_COMING)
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

void kernel_commands_answer(struct plane *plane)
{
	const struct plane_result result = { .outcome = PLANE_OUTCOME_NOT_SENT };
	struct plane_command *command = plane->first_refused;

	plane->first_refused = NULL;
	plane->last_refused = &plane->first_refused;
	while (command) {
		struct plane_command *next = command->next;

		command->next = NULL;
		command->done(command, &result);
		command = next;
	}
}
