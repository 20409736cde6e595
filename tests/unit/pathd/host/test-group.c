/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the lookup of configured user groups, including a name service that hangs. */
#include <errno.h>
#include <grp.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <systemd/sd-event.h>

#include <cmocka.h>

#include "host/group.h"
#include "util/pool.h"

#define TIMEOUT_MS 60000 /* only bounds a broken lookup */

static pthread_mutex_t service = PTHREAD_MUTEX_INITIALIZER; /* lookups hang while it is held */

/* Replaces the C library's function. */
int getgrnam_r(const char *name, struct group *group, char *text, size_t size, struct group **found)
{
	pthread_mutex_lock(&service);
	pthread_mutex_unlock(&service);
	*found = NULL;
	if (strcmp(name, "crowd") == 0 && size < 100000)
		return ERANGE;
	if (strcmp(name, "nobody-knows") == 0)
		return 0;
	*group = (struct group){ .gr_gid = 7 };
	*found = group;
	return 0;
}

struct fixture {
	sd_event *event;
	struct pool *pool;
	int callbacks;
	int code;
	uint32_t gid;
};

static int set_up(void **state)
{
	static struct fixture fixture;

	fixture = (struct fixture){ 0 };
	*state = &fixture;
	return sd_event_new(&fixture.event) < 0
		       ? -1
		       : pool_new(fixture.event, 1, 0, &fixture.pool, NULL);
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;

	pool_free(fixture->pool, TIMEOUT_MS);
	sd_event_unref(fixture->event);
	return 0;
}

static void on_found(void *owner, const char *name, int code, uint32_t gid)
{
	struct fixture *fixture = owner;

	assert_string_equal(name, "staff");
	fixture->callbacks++;
	fixture->code = code;
	fixture->gid = gid;
}

static void fast_lookup_returns_without_callback(void **state)
{
	struct fixture *fixture = *state;
	uint32_t gid = 0;

	assert_int_equal(group_find(fixture->pool, "staff", TIMEOUT_MS, &gid, on_found, fixture),
			 0);
	assert_int_equal(gid, 7);
	while (pool_pending(fixture->pool) > 0)
		sd_event_run(fixture->event, 10000);
	assert_int_equal(fixture->callbacks, 0);
}

static void large_group_is_found(void **state)
{
	struct fixture *fixture = *state;
	uint32_t gid = 0;

	assert_int_equal(group_find(fixture->pool, "crowd", TIMEOUT_MS, &gid, on_found, fixture),
			 0);
	assert_int_equal(gid, 7);
}

static void unknown_group_returns_enoent(void **state)
{
	struct fixture *fixture = *state;
	uint32_t gid = 0;

	assert_int_equal(group_find(fixture->pool, "nobody-knows", TIMEOUT_MS, &gid, on_found,
				    fixture),
			 -ENOENT);
}

static void slow_lookup_completes_by_callback(void **state)
{
	struct fixture *fixture = *state;
	uint32_t gid = 0;

	pthread_mutex_lock(&service);
	assert_int_equal(group_find(fixture->pool, "staff", 10, &gid, on_found, fixture),
			 -EINPROGRESS);
	pthread_mutex_unlock(&service);
	for (int i = 0; i < 6000 && fixture->callbacks == 0; i++)
		sd_event_run(fixture->event, 10000);
	assert_int_equal(fixture->callbacks, 1);
	assert_int_equal(fixture->code, 0);
	assert_int_equal(fixture->gid, 7);
}

#define WITH_POOL(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	static const struct CMUnitTest tests[] = {
		WITH_POOL(fast_lookup_returns_without_callback),
		WITH_POOL(large_group_is_found),
		WITH_POOL(unknown_group_returns_enoent),
		WITH_POOL(slow_lookup_completes_by_callback),
	};

	return cmocka_run_group_tests_name("group", tests, NULL, NULL);
}
