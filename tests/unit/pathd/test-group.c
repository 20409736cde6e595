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

#include "state/group.h"
#include "state/pool.h"

#define SOON_MS 60000 /* only bounds a broken lookup */

static pthread_mutex_t service = PTHREAD_MUTEX_INITIALIZER; /* lookups hang while it is held */

/* Replaces the C library's function. */
int getgrnam_r(const char *name, struct group *group, char *text, size_t size,
	       struct group **found)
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

struct world {
	sd_event *event;
	struct pool *pool;
	int told;
	int code;
	uint32_t gid;
};

static int set_up(void **state)
{
	static struct world world;

	world = (struct world){ 0 };
	*state = &world;
	return sd_event_new(&world.event) < 0 ? -1
					      : pool_new(world.event, 1, false, &world.pool, NULL);
}

static int tear_down(void **state)
{
	struct world *world = *state;

	pool_free(world->pool, SOON_MS);
	sd_event_unref(world->event);
	return 0;
}

static void on_found(void *owner, const char *name, int code, uint32_t gid)
{
	struct world *world = owner;

	assert_string_equal(name, "staff");
	world->told++;
	world->code = code;
	world->gid = gid;
}

static void a_group_is_known_at_once(void **state)
{
	struct world *world = *state;
	uint32_t gid = 0;

	assert_int_equal(group_find(world->pool, "staff", SOON_MS, &gid, on_found, world), 0);
	assert_int_equal(gid, 7);
	while (pool_pending(world->pool) > 0)
		sd_event_run(world->event, 10000);
	assert_int_equal(world->told, 0);
}

static void many_members_are_no_hindrance(void **state)
{
	struct world *world = *state;
	uint32_t gid = 0;

	assert_int_equal(group_find(world->pool, "crowd", SOON_MS, &gid, on_found, world), 0);
	assert_int_equal(gid, 7);
}

static void one_that_nobody_knows_is_told(void **state)
{
	struct world *world = *state;
	uint32_t gid = 0;

	assert_int_equal(group_find(world->pool, "nobody-knows", SOON_MS, &gid, on_found, world),
			 -ENOENT);
}

static void who_hangs_answers_later(void **state)
{
	struct world *world = *state;
	uint32_t gid = 0;

	pthread_mutex_lock(&service);
	assert_int_equal(group_find(world->pool, "staff", 10, &gid, on_found, world), -EINPROGRESS);
	pthread_mutex_unlock(&service);
	for (int i = 0; i < 6000 && world->told == 0; i++)
		sd_event_run(world->event, 10000);
	assert_int_equal(world->told, 1);
	assert_int_equal(world->code, 0);
	assert_int_equal(world->gid, 7);
}

#define WITH_POOL(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	static const struct CMUnitTest tests[] = {
		WITH_POOL(a_group_is_known_at_once),
		WITH_POOL(many_members_are_no_hindrance),
		WITH_POOL(one_that_nobody_knows_is_told),
		WITH_POOL(who_hangs_answers_later),
	};

	return cmocka_run_group_tests_name("group", tests, NULL, NULL);
}
