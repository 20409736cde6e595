/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "login-internal.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/trace.h"
#include "pathd/cause.h"
#include "host/interface.h"
#include "host/neighbour.h"
#include "util/shortage.h"
#include "util/timer.h"

#define ISER_CONNECT_MIN_MS 3000U /* the kernel resolves the address and the route first */
#define ISER_CONNECT_USUAL_MS 1000U
/*
 * Each abandoned iSER login blocks LIO's portal for 15 s. With a timeout that is not much longer, the
 * retries would block it indefinitely.
 */
#define ISER_LOGIN_MIN_MS 35000U

void login_plan_wipe(struct login_plan *plan)
{
	secret_wipe(&plan->secret);
	secret_wipe(&plan->target_secret);
}

static void close_link(struct login_driver *driver)
{
	struct login_link *link = &driver->link;

	login_pdus_stop(driver);
	resolve_cancel(take(link->resolve));
	ipsec_wait_stop(&link->keys);
	link->ipsec_pinned_ms = 0;
	link->io = sd_event_source_disable_unref(link->io);
	if (link->fd >= 0)
		close(link->fd);
	link->fd = -1;
}

static void free_driver(struct login_driver *driver)
{
	close_link(driver);
	sd_event_source_disable_unref(driver->timer);
	iscsi_login_free(driver->login);
	secret_memory_free(driver, sizeof(*driver));
}

bool login_driver_is_connected(const struct login_driver *driver)
{
	if (!driver)
		return false;
	return driver->phase == LOGIN_PHASE_LOGGING_IN ||
	       (driver->phase == LOGIN_PHASE_ENDED && driver->tcp_connected);
}

bool login_driver_may_abandon(const struct login_driver *driver)
{
	return !driver->plan.offer.rdma ||
	       (!login_driver_is_connected(driver) &&
		loop_now_ms(driver->event) >= driver->began_ms + ISER_CONNECT_USUAL_MS);
}

void login_driver_cancel(struct login_driver *driver)
{
	if (driver)
		free_driver(driver);
}

static void begin_hop(struct login_driver *driver);

/*
 * Returns true if the login has failed at a list of CHAP algorithms that includes MD5, without a
 * rejection of that list. NetBSD's target, for example, closes the connection. A timeout leaves no
 * time for another connection.
 */
static bool md5_alone_may_help(const struct login_driver *driver, enum iscsi_login_retry retry)
{
	const struct login_plan *plan = &driver->plan;

	return driver->phase == LOGIN_PHASE_LOGGING_IN && retry != ISCSI_LOGIN_RETRY_AUTH &&
	       driver->fault.code != -ETIMEDOUT && iscsi_login_awaits_algorithm(driver->login) &&
	       plan->algorithm_count > 1 &&
	       memchr(plan->algorithms, ISCSI_CHAP_MD5, plan->algorithm_count);
}

/* The timer delivers the callback, because it must not run inside login_driver_start(). */
void login_end(struct login_driver *driver, enum iscsi_login_retry retry)
{
	assert(driver->fault.code < 0);
	login_log(driver, "failed", driver->fault.text);
	close_link(driver);
	if (md5_alone_may_help(driver, retry)) {
		driver->list_fault = driver->fault;
		driver->fault = (struct fault){ 0 };
		driver->retry = retry;
		driver->plan.algorithms[0] = ISCSI_CHAP_MD5;
		driver->plan.algorithm_count = 1;
		begin_hop(driver);
		return;
	}
	/* If the target rejects MD5, the first error stands, and the next login offers the list. */
	if (retry == ISCSI_LOGIN_RETRY_AUTH && driver->list_fault.code < 0)
		driver->fault = driver->list_fault;
	else
		driver->retry = retry;
	driver->phase = LOGIN_PHASE_ENDED;
	timer_set(driver->timer, 0);
}

void login_arm_timer(struct login_driver *driver)
{
	uint64_t at_ms = driver->deadline_ms;

	if (driver->phase == LOGIN_PHASE_ENDED)
		return;
	if (driver->phase == LOGIN_PHASE_RESOLVING || driver->phase == LOGIN_PHASE_CONNECTING)
		at_ms = MIN_OF(at_ms, driver->link.step_deadline_ms);
	if (driver->phase == LOGIN_PHASE_LOGGING_IN)
		at_ms = MIN_OF(at_ms, iscsi_login_deadline_ms(driver->login));
	timer_set(driver->timer, at_ms);
}

static void describe_local(int fd, char text[LOGIN_LOCAL_SIZE])
{
	union resolve_address local = { 0 };
	socklen_t length = sizeof(local);
	char host[NI_MAXHOST];
	char port[NI_MAXSERV];
	const char *format;

	text[0] = '\0';
	if (getsockname(fd, &local.any, &length) < 0 ||
	    getnameinfo(&local.any, length, host, sizeof(host), port, sizeof(port),
			NI_NUMERICHOST | NI_NUMERICSERV) != 0)
		return;
	format = local.any.sa_family == AF_INET6 ? "[%.46s]:%.5s" : "%.46s:%.5s";
	snprintf(text, LOGIN_LOCAL_SIZE, format, host, port);
}

static const union resolve_address *current_address(const struct login_driver *driver)
{
	return &driver->link.addresses[driver->link.address_next - 1];
}

/* Caches the address at which a named host has sent a Login Response. */
static void cache_host_address(struct login_driver *driver)
{
	const struct login_link *link = &driver->link;

	if (link->has_host_name && driver->plan.hosts)
		known_hosts_put(driver->plan.hosts, driver->address.host,
				&link->addresses[link->address_next - 1]);
}

/*
 * Returns true if the error means that no host responded. A refused connection is a response.
 * -ENOENT means that the host name does not exist.
 */
static bool is_no_response(int code)
{
	return code == -ETIMEDOUT || code == -EHOSTUNREACH || code == -ENETUNREACH ||
	       code == -ENOENT;
}

static void report(struct login_driver *driver)
{
	struct login_result result = {
		.fd = -1,
		.retry = driver->retry,
		.address = driver->address,
		.redirected = driver->redirects.count > 1,
		.ipsec = driver->link.ipsec_pinned_ms != 0,
		.md5_fallback = driver->list_fault.code < 0,
		.moved = driver->moved,
		.moved_to = driver->moved_to,
	};
	const login_done_fn done = driver->done;
	void *owner = driver->owner;

	TRACE_6(login_end, &driver->plan.target_name[0], &driver->address.host[0],
		driver->address.port, driver->began_ms, -driver->fault.code,
		&driver->fault.text[0]);
	if (driver->link.address_next > 0)
		result.peer = *current_address(driver);
	if (driver->fault.code < 0) {
		result.fault = &driver->fault;
		result.no_response = !driver->tcp_connected && is_no_response(driver->fault.code);
		result.connected = driver->tcp_connected;
		if (driver->slow && driver->fault.code == -ETIMEDOUT)
			driver->fault.cause = CAUSE_TARGET_UNRESPONSIVE;
	} else {
		cache_host_address(driver);
		if (driver->plan.offer.rdma) {
			interface_to(&result.peer, result.interface);
		} else {
			describe_local(driver->link.fd, result.local);
			interface_of(driver->link.fd, result.interface);
		}
		result.negotiated = iscsi_login_negotiated(driver->login);
		driver->link.io = sd_event_source_disable_unref(driver->link.io);
		result.fd = driver->link.fd;
		driver->link.fd = -1;
	}
	done(owner, &result);
	free_driver(driver);
}

void login_finish(struct login_driver *driver)
{
	driver->phase = LOGIN_PHASE_ENDED;
	sd_event_source_set_enabled(driver->link.io, SD_EVENT_OFF);
	report(driver);
}

void login_fail(struct login_driver *driver, int error, const char *what)
{
	const bool rdma = driver->plan.offer.rdma;
	char where[ISCSI_ADDRESS_TEXT_SIZE];

	iscsi_address_format(&driver->address, false, where);
	fault_set(&driver->fault, -error, "%s %s%s: %s%s", what, where, rdma ? " over iSER" : "",
		  strerror(error),
		  rdma ? "; check that the portal offers iSER and that an RDMA device leads there"
		       : "");
	login_end(driver, ISCSI_LOGIN_RETRY_SOON);
}

void login_on_closed(struct login_driver *driver, int error)
{
	char where[ISCSI_ADDRESS_TEXT_SIZE];

	/* The detection abandons a login, which is harmful over iSER; see needs_security_stage(). */
	if (!driver->plan.may_detect_chap || driver->plan.secret.length > 0 ||
	    driver->plan.offer.rdma) {
		login_fail(driver, error, "lost the connection during login to");
		return;
	}
	if (driver->detects_chap) {
		fault_set_cause(&driver->fault, CAUSE_LOGIN_UNAUTHENTICATED, -error,
				"%s closed the connection during the login twice; the target "
				"probably requires CHAP authentication, but no secret is set",
				iscsi_address_format(&driver->address, false, where));
		login_end(driver, ISCSI_LOGIN_RETRY_SOON);
		return;
	}
	driver->detects_chap = true;
	close_link(driver);
	begin_hop(driver);
}

void login_follow_redirect(struct login_driver *driver)
{
	const struct iscsi_login_redirect *redirect = iscsi_login_redirect(driver->login);

	if (iscsi_redirects_follow(&driver->redirects, redirect, &driver->fault) < 0) {
		login_end(driver, ISCSI_LOGIN_RETRY_LATER);
		return;
	}
	cache_host_address(driver);
	driver->address = redirect->address;
	driver->had_temporary_redirect |= !redirect->permanent;
	if (!driver->had_temporary_redirect) {
		driver->moved = true;
		driver->moved_to = redirect->address;
	}
	close_link(driver);
	begin_hop(driver);
}

static void fill_auth(struct login_driver *driver, struct iscsi_auth *auth)
{
	const struct login_plan *plan = &driver->plan;

	auth->methods = driver->redirects.auth_methods;
	auth->exceptions = plan->auth_exceptions;
	if (plan->secret.length > 0)
		auth->outgoing = (struct iscsi_chap_credential){
			.user = plan->user[0] ? plan->user : plan->initiator_name,
			.secret = plan->secret.bytes,
			.secret_length = plan->secret.length,
		};
	if (plan->target_secret.length > 0)
		auth->incoming = (struct iscsi_chap_credential){
			.user = plan->target_user[0] ? plan->target_user : NULL,
			.secret = plan->target_secret.bytes,
			.secret_length = plan->target_secret.length,
		};
	memcpy(auth->algorithms, plan->algorithms, sizeof(auth->algorithms));
	auth->algorithm_count = plan->algorithm_count;
}

/*
 * A login to a target may reinstate a session; see iscsi_login_config.security_stage. Over iSER, a
 * second request is harmful on LIO. If it comes quickly, LIO can corrupt its response. If it never
 * comes, Linux 6.1 accepts no further login to that portal group.
 */
static bool needs_security_stage(const struct login_driver *driver)
{
	return driver->detects_chap || (*driver->plan.target_name && !driver->plan.offer.rdma);
}

static void begin_login(struct login_driver *driver)
{
	const struct login_plan *plan = &driver->plan;
	const uint64_t now_ms = loop_now_ms(driver->event);
	struct iscsi_login_config config = {
		.initiator_name = plan->initiator_name,
		.initiator_alias = plan->initiator_alias[0] ? plan->initiator_alias : NULL,
		.target_name = plan->target_name[0] ? plan->target_name : NULL,
		.isid = plan->isid,
		.cmd_sn = 1,
		.security_stage = needs_security_stage(driver),
		.detects_chap = driver->detects_chap,
		.offer = plan->offer,
		.response_timeout_ms = plan->login_timeout_ms,
		.login_timeout_ms = plan->login_timeout_ms,
		.observe = login_log_pdu,
		.owner = driver,
	};

	fill_auth(driver, &config.auth);
	if (config.auth.incoming.secret &&
	    getrandom(config.auth.random, sizeof(config.auth.random), GRND_NONBLOCK) !=
		    (ssize_t)sizeof(config.auth.random)) {
		fault_set(&driver->fault, -EAGAIN,
			  "cannot generate the CHAP challenge: the kernel's random number generator "
			  "is not ready");
		login_end(driver, ISCSI_LOGIN_RETRY_SOON);
		return;
	}
	if (iscsi_login_start(driver->login, &config, now_ms, &driver->fault) < 0) {
		login_end(driver, ISCSI_LOGIN_RETRY_NEVER);
		return;
	}
	driver->phase = LOGIN_PHASE_LOGGING_IN;
	driver->tcp_connected = true;
	/* Abandoning a slow login would only add another one to the target's queue. */
	driver->deadline_ms = driver->began_ms + plan->login_timeout_ms;
	login_pdus_start(driver);
}

static void connect_next(struct login_driver *driver);

static void report_connect_to_ipsec(struct login_driver *driver, bool responded)
{
	struct ipsec_portal *portal = ipsec_find(driver->plan.manager, current_address(driver));

	if (portal && driver->link.ipsec_pinned_ms != 0)
		ipsec_on_connect(portal, responded, driver->link.ipsec_pinned_ms);
}

static void on_connected(struct login_driver *driver)
{
	socklen_t length = sizeof(int);
	int error = 0;

	if (driver->plan.offer.rdma)
		error = login_iser_result(driver);
	else if (getsockopt(driver->link.fd, SOL_SOCKET, SO_ERROR, &error, &length) < 0)
		error = errno;
	report_connect_to_ipsec(driver, error == 0 || error == ECONNREFUSED);
	if (error == 0) {
		begin_login(driver);
		return;
	}
	if (driver->link.address_next < driver->link.address_count)
		connect_next(driver);
	else
		login_fail(driver, error, "cannot connect to");
}

static int on_io(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct login_driver *driver = owner;

	switch (driver->phase) {
	case LOGIN_PHASE_CONNECTING:
		on_connected(driver);
		break;
	case LOGIN_PHASE_LOGGING_IN:
		login_pdus_transfer(driver);
		break;
	case LOGIN_PHASE_RESOLVING:
	case LOGIN_PHASE_KEYING:
	case LOGIN_PHASE_ENDED:
		break;
	}
	return 0;
}

/* The zone of a link-local address determines the interface. */
static const char *outgoing_interface(const struct login_driver *driver)
{
	const char *zone = strchr(driver->address.host, '%');

	return zone ? zone + 1 : driver->plan.from;
}

/* Returns 0 or a positive errno. */
static int await_connect(struct login_driver *driver, uint32_t events)
{
	const int result = sd_event_add_io(driver->event, &driver->link.io, driver->link.fd, events,
					   on_io, driver);

	return result < 0 ? -result : 0;
}

/*
 * Starts a non-blocking connect. Returns 0 or a positive errno. If ->fault is set as well, other
 * addresses are not worth trying. @protection may be NULL.
 */
static int start_connect(struct login_driver *driver, const union resolve_address *address,
			 const struct xfrm_protection *protection)
{
	const char *from = outgoing_interface(driver);
	const socklen_t length = address->any.sa_family == AF_INET6 ? sizeof(address->in6)
								    : sizeof(address->in);
	const int on = 1;

	if (driver->plan.offer.rdma)
		return -login_iser_connect(driver, address) ?: await_connect(driver, EPOLLIN);
	driver->link.fd = SHORTAGE_RETRY(-1, socket(address->any.sa_family,
						    SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (driver->link.fd < 0)
		return errno;
	setsockopt(driver->link.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (*from && interface_bind(driver->link.fd, from, &driver->fault) < 0)
		return -driver->fault.code;
	if (protection &&
	    xfrm_pin(driver->link.fd, address->any.sa_family, protection, &driver->fault) < 0)
		return -driver->fault.code;
	driver->link.ipsec_pinned_ms = protection ? loop_now_ms(driver->event) : 0;
	if (connect(driver->link.fd, &address->any, length) < 0 && errno != EINPROGRESS)
		return errno;
	return await_connect(driver, EPOLLOUT);
}

static uint32_t least_connect_ms(const struct login_plan *plan)
{
	return plan->offer.rdma ? ISER_CONNECT_MIN_MS : 0;
}

/*
 * Divides the remaining time evenly among the remaining addresses, up to connect_timeout_ms each.
 */
static uint64_t connect_share_ms(const struct login_driver *driver, uint64_t now_ms, size_t left)
{
	const uint32_t most_ms = MAX_OF(driver->plan.connect_timeout_ms ?: UINT32_MAX,
					least_connect_ms(&driver->plan));
	const uint64_t share_ms = driver->deadline_ms > now_ms
					  ? (driver->deadline_ms - now_ms) / left
					  : 0;

	return MIN_OF(share_ms, (uint64_t)most_ms);
}

/*
 * Returns 0 if the connect is in progress or the login has failed. A positive errno means that the
 * caller should try the next address.
 */
static int connect_current(struct login_driver *driver, const struct xfrm_protection *protection)
{
	struct login_link *link = &driver->link;
	const uint64_t now_ms = loop_now_ms(driver->event);
	const int error = start_connect(driver, current_address(driver), protection);

	if (driver->fault.code < 0) {
		login_end(driver, ISCSI_LOGIN_RETRY_SOON);
		return 0;
	}
	if (error != 0)
		return error;
	driver->phase = LOGIN_PHASE_CONNECTING;
	link->step_deadline_ms = now_ms +
				 connect_share_ms(driver, now_ms,
						  link->address_count - link->address_next + 1);
	login_arm_timer(driver);
	return 0;
}

/*
 * Returns true if another address may be tried. Once one address requires IPsec, only addresses
 * with IPsec qualify.
 */
static bool has_next(struct login_driver *driver)
{
	struct login_link *link = &driver->link;

	for (size_t i = 0; i < link->address_count; i++)
		driver->ipsec_only |= ipsec_find(driver->plan.manager, &link->addresses[i]) != NULL;
	for (size_t i = link->address_next; i < link->address_count; i++)
		if (!driver->ipsec_only || ipsec_find(driver->plan.manager, &link->addresses[i]))
			return true;
	return false;
}

static void on_keys(struct ipsec_wait *wait, const struct xfrm_protection *protection,
		    const struct fault *fault)
{
	struct login_driver *driver = container_of(wait, struct login_driver, link.keys);
	const int error = fault ? -fault->code : connect_current(driver, protection);

	if (error == 0)
		return;
	if (has_next(driver)) {
		connect_next(driver);
	} else if (fault) {
		driver->fault = *fault;
		login_end(driver, ISCSI_LOGIN_RETRY_SOON);
	} else {
		login_fail(driver, error, "cannot connect to");
	}
}

/* Waits for IPsec keys for the current address. */
static void await_keys(struct login_driver *driver, struct ipsec_portal *portal)
{
	struct login_link *link = &driver->link;

	link->addresses[link->address_next - 1] = portal->address; /* not the IPv4-mapped form */
	link->keys.done = on_keys;
	ipsec_wait_start(portal, outgoing_interface(driver), &link->keys);
	driver->phase = LOGIN_PHASE_KEYING;
	login_arm_timer(driver);
}

static void reject_redirect(struct login_driver *driver)
{
	char where[ISCSI_ADDRESS_TEXT_SIZE];

	fault_set_cause(&driver->fault, CAUSE_IPSEC_REDIRECT, -ENOLINK,
			"the portal uses IPsec but redirected the login to %s, which does not",
			iscsi_address_format(&driver->address, false, where));
	login_end(driver, ISCSI_LOGIN_RETRY_LATER);
}

static void connect_next(struct login_driver *driver)
{
	struct login_link *link = &driver->link;
	int error = ETIMEDOUT;

	if (link->address_next == 0 && !has_next(driver)) {
		reject_redirect(driver);
		return;
	}
	while (has_next(driver)) {
		struct ipsec_portal *portal = ipsec_find(driver->plan.manager,
							 &link->addresses[link->address_next++]);

		if (!portal && driver->ipsec_only)
			continue;
		close_link(driver);
		if (portal && !driver->plan.offer.rdma) {
			await_keys(driver, portal);
			return;
		}
		error = connect_current(driver, NULL);
		if (error == 0)
			return;
	}
	login_fail(driver, error, "cannot connect to");
}

/* Connects to the cached address of the host. Returns false if the host was never reached. */
static bool connect_cached(struct login_driver *driver)
{
	struct login_link *link = &driver->link;

	if (!driver->plan.hosts || !known_hosts_get(driver->plan.hosts, driver->address.host,
						    driver->address.port, &link->addresses[0]))
		return false;
	link->address_count = 1;
	/*
	 * The cached address must not bypass the IPsec requirement of another address of the same
	 * host.
	 */
	if (!ipsec_find(driver->plan.manager, &link->addresses[0]) &&
	    ipsec_find_named(driver->plan.manager, &driver->address))
		link->address_count =
			known_hosts_get_resolved(driver->plan.hosts, driver->address.host,
						 driver->address.port, link->addresses);
	link->address_next = 0;
	connect_next(driver);
	return true;
}

static void on_resolved(void *owner, const struct resolve_result *result)
{
	struct login_driver *driver = owner;

	driver->link.resolve = NULL;
	if (result->code < 0 && connect_cached(driver))
		return;
	if (result->code < 0) {
		driver->fault = *result->fault;
		login_end(driver, result->code == -ENOENT ? ISCSI_LOGIN_RETRY_LATER
							  : ISCSI_LOGIN_RETRY_SOON);
		return;
	}
	if (driver->plan.hosts)
		known_hosts_put_resolved(driver->plan.hosts, driver->address.host,
					 result->addresses, result->count);
	memcpy(driver->link.addresses, result->addresses,
	       result->count * sizeof(result->addresses[0]));
	driver->link.address_count = result->count;
	driver->link.address_next = 0;
	connect_next(driver);
}

static void begin_hop(struct login_driver *driver)
{
	struct login_link *link = &driver->link;
	const uint64_t now_ms = loop_now_ms(driver->event);

	link->has_host_name = resolve_numeric(driver->address.host, driver->address.port,
					      &link->addresses[0]) < 0;
	if (!link->has_host_name) {
		link->address_count = 1;
		link->address_next = 0;
		connect_next(driver);
		return;
	}
	if (driver->plan.use_cached_address && connect_cached(driver))
		return;
	driver->phase = LOGIN_PHASE_RESOLVING;
	link->step_deadline_ms = now_ms + (MAX_OF(driver->deadline_ms, now_ms) - now_ms) / 2;
	link->resolve = resolve_start(driver->pool, driver->address.host, driver->address.port,
				      on_resolved, driver);
	if (!link->resolve)
		login_fail(driver, ENOMEM, "cannot resolve");
	else
		login_arm_timer(driver);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct login_driver *driver = owner;
	const uint64_t now_ms = loop_now_ms(driver->event);
	const bool unanswered = driver->phase == LOGIN_PHASE_CONNECTING &&
				now_ms >= driver->link.step_deadline_ms;

	if (driver->phase == LOGIN_PHASE_ENDED) {
		report(driver);
		return 0;
	}
	if (unanswered) {
		neighbour_reset_incomplete(driver->pool, current_address(driver),
					   interface_bound(driver->link.fd));
		report_connect_to_ipsec(driver, false);
	}
	if (driver->phase == LOGIN_PHASE_KEYING && now_ms >= driver->deadline_ms) {
		ipsec_wait_explain(&driver->link.keys, &driver->fault);
		login_end(driver, ISCSI_LOGIN_RETRY_SOON);
		return 0;
	}
	driver->slow = driver->phase == LOGIN_PHASE_LOGGING_IN;
	if (driver->slow && now_ms >= driver->deadline_ms) {
		fault_set(&driver->fault, -ETIMEDOUT,
			  "the target accepted the connection, but did not respond to the login "
			  "within %u ms (login-timeout)",
			  driver->plan.login_timeout_ms);
		login_end(driver, ISCSI_LOGIN_RETRY_SOON);
		return 0;
	}
	if (now_ms >= driver->deadline_ms) {
		login_fail(driver, ETIMEDOUT, "cannot connect to");
		return 0;
	}
	if (driver->phase == LOGIN_PHASE_RESOLVING) {
		if (connect_cached(driver))
			return 0;
		driver->link.step_deadline_ms = driver->deadline_ms;
	}
	if (unanswered)
		connect_next(driver);
	else if (driver->phase == LOGIN_PHASE_LOGGING_IN &&
		 iscsi_login_tick(driver->login, now_ms, &driver->fault) < 0)
		login_end(driver, iscsi_login_retry(driver->login));
	else
		login_arm_timer(driver);
	return 0;
}

int login_driver_start(struct sd_event *event, struct pool *pool, const struct login_plan *plan,
		       login_done_fn done, void *owner, struct login_driver **out,
		       struct fault *fault)
{
	const uint32_t reach_ms = MAX_OF(plan->reach_timeout_ms ?: UINT32_MAX,
					 least_connect_ms(plan));
	/* the plan contains secrets */
	struct login_driver *driver = secret_memory_new(sizeof(*driver));

	if (!driver)
		return fault_set(fault, -ENOMEM, "cannot start the login: out of memory");
	driver->event = event;
	driver->pool = pool;
	driver->plan = *plan;
	driver->done = done;
	driver->owner = owner;
	driver->link.fd = -1;
	driver->address = plan->address;
	driver->began_ms = loop_now_ms(event);
	driver->deadline_ms = driver->began_ms + MIN_OF(reach_ms, plan->login_timeout_ms);
	if (plan->offer.rdma)
		driver->plan.login_timeout_ms = MAX_OF(plan->login_timeout_ms, ISER_LOGIN_MIN_MS);
	driver->login = iscsi_login_new();
	if (!driver->login) {
		free_driver(driver);
		return fault_set(fault, -ENOMEM, "cannot start the login: out of memory");
	}
	driver->timer = timer_new(event, on_timer, driver);
	iscsi_redirects_start(&driver->redirects, &plan->address, plan->auth_methods);
	*out = driver;
	if (plan->offer.rdma && login_iser_check(plan, &driver->fault) < 0)
		login_end(driver, ISCSI_LOGIN_RETRY_NEVER);
	else
		begin_hop(driver);
	return 0;
}
