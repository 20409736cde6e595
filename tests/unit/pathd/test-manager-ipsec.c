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

#include "manager-fixture-checks.h"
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

int xfrm_pin(int fd, int family, const struct xfrm_protection *protection, struct fault *fault)
{
	pins++;
	return 0;
}

/* ---- tests ---- */

static int add(struct rig *rig, unsigned int portal, bool force)
{
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };
	char name[32];

	if (manager_ipsec_add(rig->manager, rig_portal_name(rig, portal, name), NULL, force, &reply,
			      &fault) < 0)
		return fault.code;
	rig_wait(rig, &answer);
	return answer.code;
}

/*
 * Restart the daemon so that it finds an iscsid session that logged in to portal 0 and is connected
 * to portal @reached.
 */
static void restart_with_session_at(struct rig *rig, unsigned int reached)
{
	const struct rig_portal *asked = &rig->portals[0];

	rig->kernel.found[0].found = (struct plane_found){
		.key = 77,
		.kind = PLANE_FOUND_ISCSI,
		.transport = "iscsi",
		.running = true,
		.names = {
			.target_name = RIG_TARGET,
			.address = { .host = "127.0.0.1", .port = asked->port, .has_tag = true, .tag = asked->tag },
		},
		.reached = "127.0.0.1",
		.reached_port = rig->portals[reached].port,
		.negotiated = { .isid = { { 0x00, 0x02, 0x3d, 0, 0, 77 } } },
	};
	rig->kernel.found_count = 1;
	rig->config->daemon.adopt = CONFIG_ADOPT_ALL;
	pins = 0;
	rig_restart(rig);
}

static bool is_adopted(struct rig *rig)
{
	return rig->kernel.adoption_ends == 1;
}

static void set_long_login_timeout(struct rig *rig)
{
	rig->config->session.login_timeout_ms = 60000;
}

static struct rig *start(void **state)
{
	*state = rig_new_kernel(set_long_login_timeout);
	rig_run(*state, is_adopted);
	return *state;
}

static bool is_up_with_ipsec(struct rig *rig)
{
	return status_of(rig).sessions_up == 1 &&
	       strcmp(rig_session_field(rig, 1, "ipsec"), "true") == 0;
}

static void adopted_iscsid_session_reconnects_with_ipsec(void **state)
{
	struct rig *rig = start(state);

	assert_int_equal(add(rig, 0, false), 0);
	restart_with_session_at(rig, 0);
	rig_run(rig, is_up_with_ipsec);
	assert_int_not_equal(pins, 0);
}

static void adopted_redirected_session_reconnects_with_ipsec(void **state)
{
	struct rig *rig = start(state);

	rig->portals[0].behavior = RIG_MOVED;
	assert_int_equal(add(rig, 1, false), 0);
	restart_with_session_at(rig, 1);
	rig_run(rig, is_up_with_ipsec);
	assert_int_not_equal(pins, 0);
}

static void ipsec_add_detects_session_redirected_to_portal(void **state)
{
	struct rig *rig = start(state);

	rig->portals[0].behavior = RIG_MOVED;
	restart_with_session_at(rig, 1);
	rig_run(rig, is_adopted);
	assert_int_equal(add(rig, 1, false), -EBUSY);
	assert_int_equal(add(rig, 1, true), 0);
	rig_run(rig, is_up_with_ipsec);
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

/* The rig's pool has a single thread for name lookups. */
static void hanging_name_lookup_does_not_block_ipsec_login(void **state)
{
	static struct pool_job job = { .run = run_hanging_lookup,
				       .done = on_lookup_done,
				       .lane = POOL_QUEUE_ANY };
	struct rig *rig = start(state);

	rig->portals_listed = 1;
	pthread_mutex_lock(&name_server);
	pool_submit(rig->pool, &job);
	assert_int_equal(add(rig, 0, false), 0);
	rig_log_in(rig, NULL);
	rig_run(rig, is_up_with_ipsec);
	pthread_mutex_unlock(&name_server);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_teardown(function, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(adopted_iscsid_session_reconnects_with_ipsec),
		TEST(adopted_redirected_session_reconnects_with_ipsec),
		TEST(ipsec_add_detects_session_redirected_to_portal),
		TEST(hanging_name_lookup_does_not_block_ipsec_login),
	};

	return cmocka_run_group_tests_name("manager ipsec", tests, NULL, NULL);
}
