/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What the users of a link report to it about their commands: that one is submitted, that one waits
 * for a slot, or that a write is unacknowledged.
 */
#include <assert.h>

#include "base/array.h"

#include "link.h"

void link_submit(struct worker *worker, struct link *link, struct link_task *task,
		 struct iscsi_command *command)
{
	int result;

	command->cookie = task;
	task->lun = command->lun;
	link->load.inflight++;
	link->load.inflight_bytes += task->bytes;
	task->queued_bytes = link->load.inflight_bytes;
	link->interrupted_tasks += task->interrupted;
	result = iscsi_session_submit(link->session, command, NULL);
	assert(result == 0); /* the caller checked for a free slot */
	(void)result;
	link_mark_dirty(worker, link);
}

/*
 * Only sending a command can close the window. So if it is closed at two checks with no command
 * outstanding, it was closed all the time in between.
 */
bool link_window_is_closed(const struct link *link)
{
	return link->state == LINK_OPEN && iscsi_session_outstanding(link->session) == 0 &&
	       iscsi_session_available_slots(link->session) == 0;
}

void link_watch_window(struct worker *worker, struct link *link)
{
	if (link->window_closed_ms != 0 || !link_window_is_closed(link))
		return;
	link->window_closed_ms = worker->clock.now_ms;
	link_mark_dirty(worker, link);
}

void link_note_unacked(struct link *link, uint64_t lun)
{
	struct link_unacked_luns *lost = &link->down_info.lost;
	const size_t known = MIN_OF(lost->count, ARRAY_SIZE(lost->luns));

	for (size_t i = 0; i < known; i++)
		if (lost->luns[i] == lun)
			return;
	if (known < ARRAY_SIZE(lost->luns))
		lost->luns[known] = lun;
	lost->count++;
}
