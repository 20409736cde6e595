/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests how the main daemon inherits logins from the early-boot instance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "state/inherit.h"
#include "state/store.h"

#define HOST "iqn.2026-01.org.example:host"
#define TARGET "iqn.2026-01.org.example:root"
#define BOOT "this boot"

struct folder {
	char path[40];
	struct store *store;
	struct secret_key *key;
	uint32_t host_random;
};

struct fixture {
	struct folder early, heir;
	struct store_image image; /* the successor's state after inherit() */
};

static void open_folder(struct folder *folder, uint32_t host_random)
{
	strcpy(folder->path, "/tmp/pathd-test-inherit-XXXXXX");
	assert_non_null(mkdtemp(folder->path));
	assert_int_equal(store_open(folder->path, &folder->store, NULL), 0);
	assert_int_equal(secret_key_open(folder->path, &folder->key, &(struct fault){ 0 }), 0);
	folder->host_random = host_random;
}

static void close_folder(struct folder *folder)
{
	char command[64];

	store_close(folder->store);
	secret_key_free(folder->key);
	snprintf(command, sizeof(command), "rm -rf %s", folder->path);
	assert_int_equal(system(command), 0);
}

static void name_host(struct folder *folder, const char *name)
{
	struct store_change put = { .kind = STORE_PUT_NODE };

	strcpy(put.node.name, name);
	assert_int_equal(store_apply(folder->store, &put, 1, NULL), 0);
}

static int set_up(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));

	open_folder(&fixture->early, 0xea);
	open_folder(&fixture->heir, 0x11);
	name_host(&fixture->early, HOST);
	*state = fixture;
	return 0;
}

static int tear_down(void **state)
{
	cleanup(freep) struct fixture *fixture = *state;

	store_image_free(&fixture->image);
	close_folder(&fixture->early);
	close_folder(&fixture->heir);
	return 0;
}

/* A NULL @secret means no CHAP. An empty @boot makes the login persistent. */
static void add_login(struct folder *folder, uint16_t slot, const char *host, const char *secret, const char *boot)
{
	struct store_change puts[] = {
		{ .kind = STORE_PUT_LOGIN, .login = { .initiator_name = HOST, .target_name = TARGET, .slot = slot } },
		{ .kind = STORE_PUT_ISID, .isid = { HOST, TARGET, slot, iscsi_isid_make(folder->host_random, slot) } },
	};
	struct store_login *login = &puts[0].login;
	struct fault fault = { 0 };
	struct secret plain;

	login->id = store_next_login_id(folder->store);
	strcpy(login->boot, boot);
	assert_int_equal(iscsi_address_parse(host, &login->address, &fault), 0);
	if (secret) {
		login->options.has_auth = true;
		login->options.credentials.auth = STORE_AUTH_CHAP;
		assert_int_equal(secret_parse(secret, strlen(secret), 0, &plain, &fault), 0);
		assert_int_equal(secret_seal(folder->key, &plain, &login->options.credentials.secret, &fault), 0);
	}
	assert_int_equal(store_apply(folder->store, puts, 2, NULL), 0);
}

/*
 * Inherits the logins and returns those of the successor, each as "SLOT HOST KIND SECRET ISID; ".
 * ISID is the last byte of the host's random part, a slash, and the last byte of the qualifier.
 */
static const char *inherit(struct fixture *fixture)
{
	static char text[400];
	const struct store_image *image = &fixture->image;
	struct fault fault = { 0 };
	size_t length = 0;

	if (inherit_logins(&(struct inherit_side){ fixture->early.store, fixture->early.key },
			   &(struct inherit_side){ fixture->heir.store, fixture->heir.key }, BOOT, &fault) < 0)
		fail_msg("%s", fault.text);
	store_image_free(&fixture->image);
	assert_int_equal(store_load(fixture->heir.store, &fixture->image, NULL), 0);
	text[0] = '\0';
	for (size_t i = 0; i < image->login_count; i++) {
		const struct store_login *login = &image->logins[i];
		const uint8_t *isid = (const uint8_t[6]){ 0 };
		struct secret secret;

		for (size_t j = 0; j < image->isid_count; j++)
			if (image->isids[j].slot == login->slot)
				isid = image->isids[j].isid.bytes;
		assert_int_equal(secret_unseal(fixture->heir.key, &login->options.credentials.secret, &secret, &fault), 0);
		length += (size_t)snprintf(text + length, sizeof(text) - length, "%u %s %s %.*s %02x/%u; ", login->slot,
					   login->address.host,
					   login->former ? "former" : *login->boot ? login->boot : "persistent",
					   secret.length, secret.bytes, isid[3], isid[5]);
	}
	return text;
}

static void logins_last_for_this_boot_with_secret_and_isid(void **state)
{
	static const char both[] = "0 10.0.0.1 this boot secretsecret1 ea/0; 1 10.0.0.2 this boot  ea/1; ";
	struct fixture *fixture = *state;

	add_login(&fixture->early, 0, "10.0.0.1", "secretsecret1", "");
	add_login(&fixture->early, 1, "10.0.0.2", NULL, "");
	assert_string_equal(inherit(fixture), both);
	assert_string_equal(fixture->image.node.name, HOST);
	assert_string_equal(inherit(fixture), both); /* repeated, as after a crash */
}

static void a_host_keeps_its_own_name(void **state)
{
	struct fixture *fixture = *state;

	name_host(&fixture->heir, HOST "2");
	add_login(&fixture->early, 0, "10.0.0.1", NULL, "");
	inherit(fixture);
	assert_string_equal(fixture->image.node.name, HOST "2");
}

static void without_logins_nothing_is_left(void **state)
{
	struct fixture *fixture = *state;

	assert_string_equal(inherit(fixture), "");
	assert_string_equal(fixture->image.node.name, "");
}

static void a_persistent_login_keeps_its_slot_and_gets_the_isid(void **state)
{
	struct fixture *fixture = *state;

	add_login(&fixture->heir, 0, "10.0.0.2", "secretsecret1", "");
	add_login(&fixture->heir, 1, "10.0.0.3", NULL, "");
	add_login(&fixture->early, 0, "10.0.0.1", NULL, "");
	add_login(&fixture->early, 1, "10.0.0.2", "secretsecret1", "");
	assert_string_equal(inherit(fixture), "0 10.0.0.2 persistent secretsecret1 ea/1; "
					      "1 10.0.0.3 persistent  11/1; 2 10.0.0.1 this boot  ea/0; ");
}

static void another_secret_of_the_boot_stays_beside_its_own(void **state)
{
	static const char both[] = "0 10.0.0.1 persistent secretsecret1 ea/0; 0 10.0.0.1 former secretsecret2 ea/0; ";
	struct fixture *fixture = *state;

	add_login(&fixture->heir, 0, "10.0.0.1", "secretsecret1", "");
	add_login(&fixture->early, 0, "10.0.0.1", "secretsecret2", "");
	assert_string_equal(inherit(fixture), both);
	assert_string_equal(inherit(fixture), both);
}

static void who_authenticates_does_not_fall_back_to_less(void **state)
{
	struct fixture *fixture = *state;

	add_login(&fixture->heir, 0, "10.0.0.1", "secretsecret1", "");
	add_login(&fixture->early, 0, "10.0.0.1", NULL, "");
	assert_string_equal(inherit(fixture), "0 10.0.0.1 persistent secretsecret1 ea/0; ");
}

/*
 * The firmware listed the portals in a different order. Logins of the previous boot are removed
 * when the daemon starts.
 */
static void isids_may_change_their_slots(void **state)
{
	struct fixture *fixture = *state;

	fixture->heir.host_random = fixture->early.host_random;
	add_login(&fixture->heir, 0, "10.0.0.1", NULL, "");
	add_login(&fixture->heir, 1, "10.0.0.2", NULL, "before");
	add_login(&fixture->early, 0, "10.0.0.2", NULL, "");
	add_login(&fixture->early, 1, "10.0.0.1", NULL, "");
	assert_string_equal(inherit(fixture), "0 10.0.0.1 persistent  ea/1; 1 10.0.0.2 before  ea/0; "
					      "1 10.0.0.2 this boot  ea/0; ");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(logins_last_for_this_boot_with_secret_and_isid),
		TEST(a_host_keeps_its_own_name),
		TEST(without_logins_nothing_is_left),
		TEST(a_persistent_login_keeps_its_slot_and_gets_the_isid),
		TEST(another_secret_of_the_boot_stays_beside_its_own),
		TEST(who_authenticates_does_not_fall_back_to_less),
		TEST(isids_may_change_their_slots),
	};

	return cmocka_run_group_tests_name("inherit", tests, NULL, NULL);
}
