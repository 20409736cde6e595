/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for the hash table, and for the index of LUNs by designator and serial number. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "maps/identity/lun-index.h"
#include "util/hash.h"

#define OBJECTS 5000

struct object {
	struct hash_node node;
	uint64_t number;
};

static struct object *find(const struct hash *hash, uint64_t number)
{
	struct hash_node *node = hash_first(hash, hash_number(number));

	for (; node; node = hash_next(node)) {
		struct object *object = container_of(node, struct object, node);

		if (object->number == number)
			return object;
	}
	return NULL;
}

static void lookup_finds_inserted_but_not_removed_entries(void **state)
{
	struct object *objects = calloc(OBJECTS, sizeof(*objects));
	struct hash hash;

	hash_init(&hash);
	for (size_t i = 0; i < OBJECTS; i++) {
		objects[i].number = i;
		hash_put(&hash, &objects[i].node, hash_number(i));
	}
	for (size_t i = 0; i < OBJECTS; i += 3)
		hash_remove(&hash, &objects[i].node);
	for (size_t i = 0; i < OBJECTS; i++)
		assert_ptr_equal(find(&hash, i), i % 3 == 0 ? NULL : &objects[i]);
	assert_true(hash.bucket_count >= OBJECTS / 4); /* the table has grown */
	hash_clear(&hash);
	assert_null(find(&hash, 1));
	free(objects);
}

static void equal_keys_are_all_found(void **state)
{
	struct object objects[3] = { 0 };
	struct hash_node *node;
	struct hash hash;
	size_t count = 0;

	hash_init(&hash);
	for (size_t i = 0; i < ARRAY_SIZE(objects); i++)
		hash_put(&hash, &objects[i].node, hash_text("same"));
	for (node = hash_first(&hash, hash_text("same")); node; node = hash_next(node))
		count++;
	assert_int_equal(count, ARRAY_SIZE(objects));
	assert_null(hash_first(&hash, hash_text("other")));
	hash_clear(&hash);
}

static struct dsm_identity identity_of(uint8_t designator, const char *serial)
{
	struct dsm_identity identity = {
		.count = 1,
		.designators = { { .type = DSM_DESIGNATOR_NAA, .length = 8 } },
	};

	memset(identity.bytes, designator, 8);
	strcpy(identity.serial, serial);
	return identity;
}

static size_t count_found(const struct hash *index, const struct dsm_identity *identity,
			  const void *owner)
{
	struct lun_index_iter walk = { .index = index, .identity = identity };
	const void *found;
	size_t count = 0;

	while ((found = lun_index_next(&walk)))
		count += found == owner;
	return count;
}

static void lun_is_found_by_designator_and_by_serial(void **state)
{
	const struct dsm_identity one = identity_of(1, "ONE");
	const struct dsm_identity two = identity_of(2, "TWO");
	const struct dsm_identity half = identity_of(1, "TWO");
	const struct dsm_identity none = identity_of(3, "");
	struct lun_index_keys *keys[2] = { NULL };
	struct hash index;
	int owners[2];

	hash_init(&index);
	lun_index_put(&index, &keys[0], &one, &owners[0]);
	lun_index_put(&index, &keys[1], &two, &owners[1]);
	assert_int_equal(count_found(&index, &one, &owners[0]), 2);
	assert_int_equal(count_found(&index, &one, &owners[1]), 0);
	assert_int_equal(count_found(&index, &half, &owners[0]), 1);
	assert_int_equal(count_found(&index, &half, &owners[1]), 1);
	assert_int_equal(count_found(&index, &none, &owners[0]), 0);
	lun_index_remove(&index, &keys[0]);
	lun_index_remove(&index, &keys[0]);
	assert_int_equal(count_found(&index, &one, &owners[0]), 0);
	lun_index_remove(&index, &keys[1]);
	assert_int_equal(index.count, 0);
	hash_clear(&index);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(lookup_finds_inserted_but_not_removed_entries),
		cmocka_unit_test(equal_keys_are_all_found),
		cmocka_unit_test(lun_is_found_by_designator_and_by_serial),
	};

	return cmocka_run_group_tests_name("hash", tests, NULL, NULL);
}
