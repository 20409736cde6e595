/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Makes the manager revalidate the WWIDs when a target reports that its LUN numbers may refer to
 * different logical units.
 *
 * I/O continues in the meantime. The kernel retries a command immediately after a unit attention
 * and notifies pathd only later. Pausing I/O would also mean failing and reinstating every path of
 * every map whenever a volume is added. That would cost a healthy host more than the few
 * milliseconds of protection are worth.
 */
#include "kernel.h"

#include "manager/timer.h"
#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"

/*
 * Our limit on how often a target is revalidated. Each LUN that is queried reports the same unit
 * attention again, and the kernel forwards each of them with a delay.
 */
#define CALM_MS 2000

static bool share_doubts(const struct kernel_session *a, const struct kernel_session *b)
{
	return a == b || (a->target != 0 && a->target == b->target);
}

static void begin(struct plane *plane, struct kernel_session *heard)
{
	const uint64_t now_ms = loop_now_ms(sd_event_source_get_event(plane->soon));
	struct kernel_session *session;

	if (now_ms < heard->calm_ms) {
		heard->doubt_due = true;
		timer_set_earlier(plane->calm, heard->calm_ms);
		return;
	}
	list_for_each(session, &plane->session_list, node) {
		if (!share_doubts(heard, session))
			continue;
		session->calm_ms = now_ms + CALM_MS;
		session->doubt_due = false;
	}
	plane->events->session_doubted(plane->owner, heard->session_id, ++plane->doubts);
}

/*
 * Ignore unit attentions from a LUN that is still being initialized, because they predate its use.
 * LUN 0 is an exception, because it is polled for LUN changes.
 */
static bool is_news(struct plane *plane, const struct kernel_session *session, uint64_t lun)
{
	const struct kernel_path *path = NULL;

	while ((path = kernel_path_of_unit(plane, session->session_id, lun, path)))
		if (path->usable)
			return true;
	return lun == 0;
}

void kernel_doubt_hear(struct plane *plane, struct kernel_session *session, uint64_t lun,
		       uint8_t asc, uint8_t ascq)
{
	const struct dsm_rule *rule = dsm_classify_sense(SCSI_KEY_UNIT_ATTENTION, asc, ascq);

	if ((rule->events & DSM_EVENTS_DOUBT) && is_news(plane, session, lun))
		begin(plane, session);
}

void kernel_session_doubt(struct plane *plane, uint32_t session_id)
{
	struct kernel_session *session = kernel_session_find(plane, session_id);

	if (!session)
		return;
	session->doubt_due = true;
	kernel_soon(plane);
}

void kernel_doubts_begin(struct plane *plane)
{
	struct kernel_session *session;

	list_for_each(session, &plane->session_list, node) {
		if (!session->doubt_due)
			continue;
		session->doubt_due = false;
		begin(plane, session);
	}
}

int kernel_doubt_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	kernel_doubts_begin(owner);
	return 0;
}
