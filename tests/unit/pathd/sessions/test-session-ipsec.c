/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of which sessions an IPsec setting applies to. The fake XFRM layer reports that every
 * portal is encrypted by a policy that pathd did not create.
 */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-checks.h"
#include "commands/ipsec-commands.h"
#include "util/pool.h"
#include "host/xfrm.h"

/* ---- fake host/xfrm.c ---- */

static unsigned int pins;

int xfrm_set_drop_policy(const union resolve_address *portal, bool wanted, struct fault *fault)
{
	return 0;
}

int xfrm_find(const union resolve_address *source, const union resolve_address *portal,
	      struct xfrm_protection *out, struct fault *fault)
{
	*out = (struct xfrm_protection){ .encrypts = true };
	return 0;
}

int xfrm_own_sources(const union resolve_address *portal, struct xfrm_sources *out,
		     struct fault *fault)
{
	return -ENOSYS;
}

int xfrm_remove_own(const union resolve_address *portal, struct fault *fault)
{
	return -ENOSYS;
}

void xfrm_cancel_acquires(const union resolve_address *portal, uint64_t until_s)
{
}

int xfrm_pin(int fd, int family, const struct xfrm_protection *protection, struct fault *fault)
{
	pins++;
	return 0;
}

/* ---- tests ---- */

static int add(struct fixture *fixture, unsigned int portal, bool force)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };
	char name[32];

	if (manager_ipsec_add(fixture->manager, fixture_portal_name(fixture, portal, name), NULL,
			      force, &reply, &fault) < 0)
		return fault.code;
	fixture_wait(fixture, &result);
	return result.code;
}

/*
 * Restart the daemon so that it finds an iscsid session that logged in to portal 0 and is connected
 * to portal @reached.
 */
static void restart_with_session_at(struct fixture *fixture, unsigned int reached)
{
	const struct fixture_portal *requested = &fixture->portals[0];

	fixture->kernel.found[0].found = (struct plane_found){
		.key = 77,
		.kind = PLANE_FOUND_ISCSI,
		.transport = "iscsi",
		.running = true,
		.names = {
			.target_name = FIXTURE_TARGET,
			.address = { .host = "127.0.0.1", .port = requested->port, .has_tag = true, .tag = requested->tag },
		},
		.peer_address = "127.0.0.1",
		.peer_port = fixture->portals[reached].port,
		.negotiated = { .isid = { { 0x00, 0x02, 0x3d, 0, 0, 77 } } },
	};
	fixture->kernel.found_count = 1;
	fixture->config->daemon.adopt = CONFIG_ADOPT_ALL;
	pins = 0;
	fixture_restart(fixture);
}

static bool is_adopted(struct fixture *fixture)
{
	return fixture->kernel.adoption_ends == 1;
}

static void set_long_login_timeout(struct fixture *fixture)
{
	fixture->config->session.login_timeout_ms = 60000;
}

static struct fixture *start(void **state)
{
	*state = fixture_new_kernel(set_long_login_timeout);
	fixture_run(*state, is_adopted);
	return *state;
}

static bool is_up_with_ipsec(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 1 &&
	       strcmp(fixture_session_field(fixture, 1, "ipsec"), "true") == 0;
}

static void adopted_iscsid_session_reconnects_with_ipsec(void **state)
{
	struct fixture *fixture = start(state);

	assert_int_equal(add(fixture, 0, false), 0);
	restart_with_session_at(fixture, 0);
	fixture_run(fixture, is_up_with_ipsec);
	assert_int_not_equal(pins, 0);
}

static void adopted_redirected_session_reconnects_with_ipsec(void **state)
{
	struct fixture *fixture = start(state);

	fixture->portals[0].behavior = FIXTURE_MOVED;
	assert_int_equal(add(fixture, 1, false), 0);
	restart_with_session_at(fixture, 1);
	fixture_run(fixture, is_up_with_ipsec);
	assert_int_not_equal(pins, 0);
}

static void ipsec_add_detects_session_redirected_to_portal(void **state)
{
	struct fixture *fixture = start(state);

	fixture->portals[0].behavior = FIXTURE_MOVED;
	restart_with_session_at(fixture, 1);
	fixture_run(fixture, is_adopted);
	assert_int_equal(add(fixture, 1, false), -EBUSY);
	assert_int_equal(add(fixture, 1, true), 0);
	fixture_run(fixture, is_up_with_ipsec);
}

static pthread_mutex_t name_server = PTHREAD_MUTEX_INITIALIZER;

static void run_hanging_lookup(struct pool_job *job)
{
	pthread_mutex_lock(&name_server);
	pthread_mutex_unlock(&name_server);
}

static void on_lookup_done(struct pool_job *job)
{
}

/* The fixture's pool has a single thread for name lookups. */
static void hanging_name_lookup_does_not_block_ipsec_login(void **state)
{
	static struct pool_job job = { .run = run_hanging_lookup,
				       .done = on_lookup_done,
				       .queue = POOL_QUEUE_ANY };
	struct fixture *fixture = start(state);

	fixture->portals_listed = 1;
	pthread_mutex_lock(&name_server);
	pool_submit(fixture->pool, &job);
	assert_int_equal(add(fixture, 0, false), 0);
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, is_up_with_ipsec);
	pthread_mutex_unlock(&name_server);
}

static void discovery_adds_no_plain_portal_to_an_encrypted_login(void **state)
{
	struct fixture *fixture = *state = fixture_new();
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture->portals_listed = 1;
	assert_int_equal(add(fixture, 0, false), 0);
	fixture_log_in(fixture, NULL);
	fixture->portals_listed = 3;
	reply = fixture_reply(&result);
	assert_int_equal(manager_portal_refresh(fixture->manager, NULL, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(status_of(fixture).sessions, 1);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_teardown(function, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(adopted_iscsid_session_reconnects_with_ipsec),
		TEST(adopted_redirected_session_reconnects_with_ipsec),
		TEST(ipsec_add_detects_session_redirected_to_portal),
		TEST(hanging_name_lookup_does_not_block_ipsec_login),
		TEST(discovery_adds_no_plain_portal_to_an_encrypted_login),
	};

	return cmocka_run_group_tests_name("manager ipsec", tests, NULL, NULL);
}
