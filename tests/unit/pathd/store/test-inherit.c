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
#include "store/inherit.h"
#include "store/store.h"

#define HOST "iqn.2026-01.org.example:host"
#define TARGET "iqn.2026-01.org.example:root"
#define BOOT "this boot"

struct instance {
	char path[40];
	struct store *store;
	struct secret_key *key;
	uint32_t host_random;
};

struct fixture {
	struct instance early, successor;
	struct store_image image; /* the successor's state after inherit() */
};

static void open_instance(struct instance *instance, uint32_t host_random)
{
	strcpy(instance->path, "/tmp/pathd-test-inherit-XXXXXX");
	assert_non_null(mkdtemp(instance->path));
	assert_int_equal(store_open(instance->path, &instance->store, NULL), 0);
	assert_int_equal(secret_key_open(instance->path, &instance->key, &(struct fault){ 0 }), 0);
	instance->host_random = host_random;
}

static void close_instance(struct instance *instance)
{
	char command[64];

	store_close(instance->store);
	secret_key_free(instance->key);
	snprintf(command, sizeof(command), "rm -rf %s", instance->path);
	assert_int_equal(system(command), 0);
}

static void set_initiator_name(struct instance *instance, const char *name)
{
	struct store_change put = { .op = STORE_UPDATE, .table = &store_node_settings };

	strcpy(put.node.name, name);
	assert_int_equal(store_apply(instance->store, &put, 1, NULL), 0);
}

static int set_up(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));

	open_instance(&fixture->early, 0xea);
	open_instance(&fixture->successor, 0x11);
	set_initiator_name(&fixture->early, HOST);
	*state = fixture;
	return 0;
}

static int tear_down(void **state)
{
	cleanup(freep) struct fixture *fixture = *state;

	store_image_free(&fixture->image);
	close_instance(&fixture->early);
	close_instance(&fixture->successor);
	return 0;
}

/* A NULL @secret means no CHAP. An empty @boot makes the login persistent. */
static void add_login(struct instance *instance, uint16_t slot, const char *host,
		      const char *secret, const char *boot)
{
	struct store_change puts[] = {
		{ .op = STORE_PUT,
		  .table = &store_logins,
		  .login = { .initiator_name = HOST, .target_name = TARGET, .slot = slot } },
		{ .op = STORE_PUT,
		  .table = &store_isids,
		  .isid = { HOST, TARGET, slot, iscsi_isid_make(instance->host_random, slot) } },
	};
	struct store_login *login = &puts[0].login;
	struct fault fault = { 0 };
	struct secret plain;

	login->id = store_next_login_id(instance->store);
	strcpy(login->boot, boot);
	assert_int_equal(iscsi_address_parse(host, &login->address, &fault), 0);
	if (secret) {
		login->options.has_auth = true;
		login->options.credentials.auth = STORE_AUTH_CHAP;
		assert_int_equal(secret_parse(secret, strlen(secret), 0, &plain, &fault), 0);
		assert_int_equal(secret_seal(instance->key, &plain,
					     &login->options.credentials.secret, &fault),
				 0);
	}
	assert_int_equal(store_apply(instance->store, puts, 2, NULL), 0);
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
			   &(struct inherit_side){ fixture->successor.store,
						   fixture->successor.key },
			   BOOT, &fault) < 0)
		fail_msg("%s", fault.text);
	store_image_free(&fixture->image);
	assert_int_equal(store_load(fixture->successor.store, &fixture->image, NULL), 0);
	text[0] = '\0';
	for (size_t i = 0; i < image->login_count; i++) {
		const struct store_login *login = &image->logins[i];
		const uint8_t *isid = (const uint8_t[6]){ 0 };
		struct secret secret;

		for (size_t j = 0; j < image->isid_count; j++)
			if (image->isids[j].slot == login->slot)
				isid = image->isids[j].isid.bytes;
		assert_int_equal(secret_unseal(fixture->successor.key,
					       &login->options.credentials.secret, &secret, &fault),
				 0);
		length += (size_t)snprintf(text + length, sizeof(text) - length,
					   "%u %s %s %.*s %02x/%u; ", login->slot,
					   login->address.host,
					   login->is_previous ? "former"
					   : *login->boot     ? login->boot
							      : "persistent",
					   secret.length, secret.bytes, isid[3], isid[5]);
	}
	return text;
}

static void logins_are_inherited_for_this_boot_with_secret_and_isid(void **state)
{
	static const char both[] =
		"0 10.0.0.1 this boot secretsecret1 ea/0; 1 10.0.0.2 this boot  ea/1; ";
	struct fixture *fixture = *state;

	add_login(&fixture->early, 0, "10.0.0.1", "secretsecret1", "");
	add_login(&fixture->early, 1, "10.0.0.2", NULL, "");
	assert_string_equal(inherit(fixture), both);
	assert_string_equal(fixture->image.node.name, HOST);
	assert_string_equal(inherit(fixture), both); /* repeated, as after a crash */
}

static void existing_initiator_name_is_kept(void **state)
{
	struct fixture *fixture = *state;

	set_initiator_name(&fixture->successor, HOST "2");
	add_login(&fixture->early, 0, "10.0.0.1", NULL, "");
	inherit(fixture);
	assert_string_equal(fixture->image.node.name, HOST "2");
}

static void nothing_is_inherited_without_logins(void **state)
{
	struct fixture *fixture = *state;

	assert_string_equal(inherit(fixture), "");
	assert_string_equal(fixture->image.node.name, "");
}

static void persistent_login_keeps_slot_and_inherits_isid(void **state)
{
	struct fixture *fixture = *state;

	add_login(&fixture->successor, 0, "10.0.0.2", "secretsecret1", "");
	add_login(&fixture->successor, 1, "10.0.0.3", NULL, "");
	add_login(&fixture->early, 0, "10.0.0.1", NULL, "");
	add_login(&fixture->early, 1, "10.0.0.2", "secretsecret1", "");
	assert_string_equal(inherit(fixture),
			    "0 10.0.0.2 persistent secretsecret1 ea/1; "
			    "1 10.0.0.3 persistent  11/1; 2 10.0.0.1 this boot  ea/0; ");
}

static void different_boot_secret_is_kept_as_fallback(void **state)
{
	static const char both[] =
		"0 10.0.0.1 persistent secretsecret1 ea/0; 0 10.0.0.1 former secretsecret2 ea/0; ";
	struct fixture *fixture = *state;

	add_login(&fixture->successor, 0, "10.0.0.1", "secretsecret1", "");
	add_login(&fixture->early, 0, "10.0.0.1", "secretsecret2", "");
	assert_string_equal(inherit(fixture), both);
	assert_string_equal(inherit(fixture), both);
}

static void chap_login_gets_no_unauthenticated_fallback(void **state)
{
	struct fixture *fixture = *state;

	add_login(&fixture->successor, 0, "10.0.0.1", "secretsecret1", "");
	add_login(&fixture->early, 0, "10.0.0.1", NULL, "");
	assert_string_equal(inherit(fixture), "0 10.0.0.1 persistent secretsecret1 ea/0; ");
}

/*
 * The firmware listed the portals in a different order. Logins of the previous boot are removed
 * when the daemon starts.
 */
static void isids_follow_portals_when_slots_differ(void **state)
{
	struct fixture *fixture = *state;

	fixture->successor.host_random = fixture->early.host_random;
	add_login(&fixture->successor, 0, "10.0.0.1", NULL, "");
	add_login(&fixture->successor, 1, "10.0.0.2", NULL, "before");
	add_login(&fixture->early, 0, "10.0.0.2", NULL, "");
	add_login(&fixture->early, 1, "10.0.0.1", NULL, "");
	assert_string_equal(inherit(fixture),
			    "0 10.0.0.1 persistent  ea/1; 1 10.0.0.2 before  ea/0; "
			    "1 10.0.0.2 this boot  ea/0; ");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(logins_are_inherited_for_this_boot_with_secret_and_isid),
		TEST(existing_initiator_name_is_kept),
		TEST(nothing_is_inherited_without_logins),
		TEST(persistent_login_keeps_slot_and_inherits_isid),
		TEST(different_boot_secret_is_kept_as_fallback),
		TEST(chap_login_gets_no_unauthenticated_fallback),
		TEST(isids_follow_portals_when_slots_differ),
	};

	return cmocka_run_group_tests_name("inherit", tests, NULL, NULL);
}
