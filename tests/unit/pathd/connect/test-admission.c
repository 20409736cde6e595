/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for login throttling: the global and per-target limits on concurrent logins. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "connect/admission.h"

#define REQUESTS 8

static unsigned int grants[REQUESTS];
static unsigned int grant_count;

struct numbered {
	struct admission_request request;
	unsigned int number;
};

static void on_granted(struct admission_request *request)
{
	grants[grant_count++] = container_of(request, struct numbered, request)->number;
}

static void prepare(struct numbered *requests, unsigned int *target)
{
	grant_count = 0;
	for (unsigned int i = 0; i < REQUESTS; i++) {
		requests[i].number = i;
		admission_request_init(&requests[i].request, target, on_granted);
	}
}

static void concurrent_logins_are_limited(void **state)
{
	struct numbered requests[REQUESTS];
	struct admission admission;

	admission_init(&admission, 3, 8);
	prepare(requests, NULL);
	for (unsigned int i = 0; i < 5; i++)
		admission_acquire(&admission, &requests[i].request, false);
	assert_int_equal(grant_count, 3);
	admission_release(&admission, &requests[1].request);
	assert_int_equal(grant_count, 4);
	assert_int_equal(grants[3], 3); /* first come, first served */
}

static void target_limit_does_not_block_other_logins(void **state)
{
	struct numbered busy[REQUESTS];
	struct numbered other;
	struct admission admission;
	unsigned int running = 0;

	admission_init(&admission, 8, 2);
	prepare(busy, &running);
	for (unsigned int i = 0; i < 4; i++)
		admission_acquire(&admission, &busy[i].request, false);
	assert_int_equal(grant_count, 2);
	assert_int_equal(running, 2);
	other.number = 7;
	admission_request_init(&other.request, NULL, on_granted);
	admission_acquire(&admission, &other.request, false);
	assert_int_equal(grant_count, 3);
	assert_int_equal(grants[2], 7);
}

static void dead_portal_does_not_block_logins_to_other_portals(void **state)
{
	struct numbered dead[REQUESTS], other[REQUESTS];
	struct admission admission;

	admission_init(&admission, REQUESTS, REQUESTS);
	prepare(dead, NULL);
	prepare(other, NULL);
	for (unsigned int i = 0; i < REQUESTS; i++)
		admission_acquire(&admission, &dead[i].request, false);
	other[0].request.portal_hash = 1;
	admission_acquire(&admission, &other[0].request, false);
	assert_int_equal(other[0].request.state, ADMISSION_GRANTED);
	admission_release(&admission, &other[0].request);
	assert_int_equal(admission.portal_running[1], 0);
	assert_int_equal(admission.running, REQUESTS * 3 / 4);
}

static void urgent_request_skips_the_queue(void **state)
{
	struct numbered requests[REQUESTS];
	struct admission admission;

	admission_init(&admission, 1, 8);
	prepare(requests, NULL);
	admission_acquire(&admission, &requests[0].request, false);
	admission_acquire(&admission, &requests[1].request, false);
	admission_acquire(&admission, &requests[2].request, true);
	admission_release(&admission, &requests[0].request);
	assert_int_equal(grants[1], 2);
}

static void cancelled_request_is_never_granted(void **state)
{
	struct numbered requests[REQUESTS];
	struct admission admission;

	admission_init(&admission, 1, 8);
	prepare(requests, NULL);
	for (unsigned int i = 0; i < 3; i++)
		admission_acquire(&admission, &requests[i].request, false);
	admission_release(&admission, &requests[1].request);
	admission_release(&admission, &requests[1].request); /* releasing it again has no effect */
	admission_release(&admission, &requests[0].request);
	assert_int_equal(grant_count, 2);
	assert_int_equal(grants[1], 2);
	admission_release(&admission, &requests[2].request);
	assert_int_equal(admission.running, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(concurrent_logins_are_limited),
		cmocka_unit_test(target_limit_does_not_block_other_logins),
		cmocka_unit_test(dead_portal_does_not_block_logins_to_other_portals),
		cmocka_unit_test(urgent_request_skips_the_queue),
		cmocka_unit_test(cancelled_request_is_never_granted),
	};

	return cmocka_run_group_tests_name("admission", tests, NULL, NULL);
}
