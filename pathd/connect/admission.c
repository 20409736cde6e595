/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "admission.h"

#include <assert.h>
#include <stddef.h>

void admission_init(struct admission *admission, unsigned int limit, unsigned int target_limit)
{
	*admission = (struct admission){ .limit = limit, .target_limit = target_limit };
	list_init(&admission->urgent);
	list_init(&admission->waiting);
}

void admission_request_init(struct admission_request *request, unsigned int *target_running,
			    void (*granted)(struct admission_request *request))
{
	*request = (struct admission_request){
		.target_running = target_running,
		.granted = granted,
	};
	list_init(&request->node);
}

static bool is_within_limits(const struct admission *admission,
			     const struct admission_request *request)
{
	const bool has_few = admission->portal_running[request->portal_hash] <
			     ADMISSION_LOGINS_PER_PORTAL;

	return admission->running < admission->limit - (has_few ? 0 : admission->limit / 4) &&
	       (!request->target_running || *request->target_running < admission->target_limit);
}

static struct admission_request *next_grantable(const struct admission *admission,
						const struct list *queue)
{
	struct admission_request *request;

	list_for_each(request, queue, node)
		if (is_within_limits(admission, request))
			return request;
	return NULL;
}

/* granted() may acquire or release requests, so the search restarts after each grant. */
static void grant_requests(struct admission *admission)
{
	struct admission_request *request;

	if (admission->granting)
		return;
	admission->granting = true;
	while (admission->running < admission->limit) {
		request = next_grantable(admission, &admission->urgent);
		if (!request)
			request = next_grantable(admission, &admission->waiting);
		if (!request)
			break;
		list_remove(&request->node);
		request->state = ADMISSION_GRANTED;
		admission->running++;
		admission->portal_running[request->portal_hash]++;
		if (request->target_running)
			(*request->target_running)++;
		request->granted(request);
	}
	admission->granting = false;
}

void admission_acquire(struct admission *admission, struct admission_request *request, bool urgent)
{
	assert(request->state == ADMISSION_IDLE);
	request->state = ADMISSION_WAITING;
	list_append(urgent ? &admission->urgent : &admission->waiting, &request->node);
	grant_requests(admission);
}

void admission_release(struct admission *admission, struct admission_request *request)
{
	switch (request->state) {
	case ADMISSION_IDLE:
		return;
	case ADMISSION_WAITING:
		list_remove(&request->node);
		break;
	case ADMISSION_GRANTED:
		assert(admission->running > 0);
		admission->running--;
		admission->portal_running[request->portal_hash]--;
		if (request->target_running)
			(*request->target_running)--;
		break;
	}
	request->state = ADMISSION_IDLE;
	grant_requests(admission);
}
