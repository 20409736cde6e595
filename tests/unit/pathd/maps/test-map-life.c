/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "maps/objects.h"

static void only_listed_map_transitions_are_valid(void **state)
{
	static const struct {
		enum map_life before;
		enum map_life_event event;
		enum map_life after;
	} rows[] = {
		{ MAP_UNPUBLISHED, MAP_ON_PUBLISH, MAP_PUBLISHED },
		{ MAP_UNPUBLISHED, MAP_ON_REMOVE, MAP_REMOVING },
		{ MAP_UNPUBLISHED, MAP_ON_USE_CHANGED, MAP_UNPUBLISHED },
		{ MAP_PUBLISHED, MAP_ON_PUBLISH, MAP_PUBLISHED },
		{ MAP_PUBLISHED, MAP_ON_REMOVE, MAP_REMOVING },
		{ MAP_PUBLISHED, MAP_ON_USE_CHANGED, MAP_PUBLISHED },
		{ MAP_REMOVING, MAP_ON_REMOVED, MAP_UNPUBLISHED },
		{ MAP_REMOVING, MAP_ON_REFUSED, MAP_REMOVAL_REFUSED },
		{ MAP_REMOVING, MAP_ON_USE_CHANGED, MAP_REMOVING },
		{ MAP_REMOVAL_REFUSED, MAP_ON_PUBLISH, MAP_REMOVAL_REFUSED },
		{ MAP_REMOVAL_REFUSED, MAP_ON_REMOVE, MAP_REMOVING },
		{ MAP_REMOVAL_REFUSED, MAP_ON_USE_CHANGED, MAP_PUBLISHED },
	};
	size_t valid = 0;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		assert_int_equal(map_life_next(rows[i].before, rows[i].event), rows[i].after);
	for (enum map_life life = MAP_UNPUBLISHED; life <= MAP_REMOVAL_REFUSED; life++)
		for (enum map_life_event event = 0; event <= MAP_ON_USE_CHANGED; event++)
			valid += map_life_next(life, event) != MAP_LIFE_INVALID;
	assert_int_equal(valid, ARRAY_SIZE(rows));
}

static void holds_and_removal_prevent_publishing(void **state)
{
	static const struct {
		enum map_life life;
		enum map_hold hold;
		bool may_publish;
	} rows[] = {
		{ MAP_UNPUBLISHED, MAP_HOLD_NOT_STORED, false },
		{ MAP_UNPUBLISHED, MAP_HOLD_REMOVED, false },
		{ MAP_UNPUBLISHED, MAP_HOLD_CRASH_RECOVERY, false },
		{ MAP_PUBLISHED, MAP_HOLD_CRASH_RECOVERY, true },
		{ MAP_PUBLISHED, MAP_HOLD_UNACKED_WRITES, true },
		{ MAP_PUBLISHED, MAP_HOLD_REQUEUED_WRITES, true },
		{ MAP_REMOVAL_REFUSED, MAP_HOLD_DETACH, true },
		{ MAP_REMOVING, MAP_HOLD_DETACH, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct map map = { .life = rows[i].life };

		map_set_hold(&map, rows[i].hold, true);
		assert_int_equal(map_may_publish(&map), rows[i].may_publish);
		map_set_hold(&map, rows[i].hold, false);
		assert_int_equal(map_may_publish(&map), map.life != MAP_REMOVING);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_listed_map_transitions_are_valid),
		cmocka_unit_test(holds_and_removal_prevent_publishing),
	};

	return cmocka_run_group_tests_name("map life cycle", tests, NULL, NULL);
}
