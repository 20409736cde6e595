/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "xfrm.h"

#include <errno.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "util/shortage.h"

#define REPLY_BYTES 32768 /* the kernel sends no larger part of a dump */
#define TEMPORARY_SPI 255 /* reserved by RFC 4303, 2.1, so no negotiated state has it */

/*
 * A new policy replaces an existing one with the same selector, whatever their priorities, and the
 * old one is not restored when the new one is removed. To keep the drop policy's selector unique,
 * it sets the user field. IKE daemons do not set that field, and the kernel ignores it when
 * matching packets.
 */
#define DROP_POLICY_USER 0x70617468

static const struct xfrm_lifetime_cfg unlimited_lifetime = {
	.soft_byte_limit = XFRM_INF,
	.hard_byte_limit = XFRM_INF,
	.soft_packet_limit = XFRM_INF,
	.hard_packet_limit = XFRM_INF,
};

/** One policy from a dump. */
struct policy {
	struct xfrm_userpolicy_info info;
	bool partial; /* restricted to a packet mark, an interface or a local port */
	struct xfrm_templates templates;
};

typedef void (*policy_fn)(void *owner, const struct policy *policy);
typedef void (*message_fn)(void *owner, const struct nlmsghdr *message);

static int set_error(struct fault *fault, int code, const char *what)
{
	return fault_set_cause(fault, CAUSE_IPSEC_UNAVAILABLE, code, "cannot %s: %s", what,
			       strerror(-code));
}

static xfrm_address_t host_of(const union resolve_address *address)
{
	xfrm_address_t host = { 0 };

	if (address->any.sa_family == AF_INET6)
		memcpy(host.a6, &address->in6.sin6_addr, sizeof(host.a6));
	else
		host.a4 = address->in.sin_addr.s_addr;
	return host;
}

static uint16_t port_of(const union resolve_address *address)
{
	return address->any.sa_family == AF_INET6 ? address->in6.sin6_port : address->in.sin_port;
}

/* ---- netlink ---- */

static void decode_templates(const struct rtattr *attribute, struct xfrm_templates *out)
{
	out->count = RTA_PAYLOAD(attribute) / sizeof(out->all[0]);
	if (out->count > XFRM_TEMPLATES_MAX)
		out->count = 0;
	memcpy(out->all, RTA_DATA(attribute), out->count * sizeof(out->all[0]));
}

static void decode_policy(const struct nlmsghdr *message, struct policy *out)
{
	const struct rtattr *attribute =
		(const void *)((const char *)message + NLMSG_SPACE(sizeof(out->info)));
	int left = (int)NLMSG_PAYLOAD(message, sizeof(out->info));
	uint32_t word;

	memset(out, 0, sizeof(*out));
	memcpy(&out->info, NLMSG_DATA(message), sizeof(out->info));
	out->partial = out->info.sel.ifindex != 0 ||
		       (out->info.dir == XFRM_POLICY_OUT ? out->info.sel.sport_mask
							 : out->info.sel.dport_mask) != 0;
	for (; RTA_OK(attribute, left); attribute = RTA_NEXT(attribute, left)) {
		if (attribute->rta_type == XFRMA_TMPL && out->info.action == XFRM_POLICY_ALLOW)
			decode_templates(attribute, &out->templates);
		if ((attribute->rta_type != XFRMA_MARK && attribute->rta_type != XFRMA_IF_ID) ||
		    RTA_PAYLOAD(attribute) < sizeof(word))
			continue;
		memcpy(&word, RTA_DATA(attribute), sizeof(word));
		out->partial |= word != 0;
	}
}

/* A dump of the states contains their keys. */
static void reply_freep(struct nlmsghdr **reply)
{
	if (*reply)
		explicit_bzero(*reply, REPLY_BYTES);
	free(*reply);
}

/*
 * Read replies up to NLMSG_ERROR or NLMSG_DONE. Both begin with the result, which is returned as 0
 * or a negative errno.
 */
static int receive(int fd, message_fn visit, void *owner)
{
	cleanup(reply_freep) struct nlmsghdr *reply = malloc(REPLY_BYTES);

	while (reply) {
		ssize_t left = recv(fd, reply, REPLY_BYTES, 0);

		if (left < 0 && errno != EINTR)
			return -errno;
		for (struct nlmsghdr *message = reply; left > 0 && NLMSG_OK(message, (size_t)left);
		     message = NLMSG_NEXT(message, left)) {
			if (message->nlmsg_type == NLMSG_ERROR || message->nlmsg_type == NLMSG_DONE)
				return *(const int *)NLMSG_DATA(message);
			if (visit)
				visit(owner, message);
		}
	}
	return -ENOMEM;
}

/* Send a request. If @visit is not NULL, it is a dump request and @visit gets each entry. */
static int transact(uint16_t type, const void *body, size_t size, message_fn visit, void *owner)
{
	cleanup(closep) int fd =
		SHORTAGE_RETRY(-1, socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_XFRM));
	const struct sockaddr_nl kernel = { .nl_family = AF_NETLINK };
	struct {
		struct nlmsghdr header;
		char body[sizeof(struct xfrm_userspi_info)]; /* the largest request */
	} request = {
		.header.nlmsg_len = NLMSG_LENGTH(size),
		.header.nlmsg_type = type,
		.header.nlmsg_flags = NLM_F_REQUEST | (visit ? NLM_F_DUMP : NLM_F_ACK),
	};

	memcpy(request.body, body, size);
	if (fd < 0 || sendto(fd, &request, request.header.nlmsg_len, 0,
			     (const struct sockaddr *)&kernel, sizeof(kernel)) < 0)
		return -errno;
	return receive(fd, visit, owner);
}

struct policy_visitor {
	policy_fn visit;
	void *owner;
};

static void visit_policy(void *owner, const struct nlmsghdr *message)
{
	const struct policy_visitor *visitor = owner;
	struct policy policy;

	if (message->nlmsg_len < NLMSG_SPACE(sizeof(policy.info)))
		return;
	decode_policy(message, &policy);
	visitor->visit(visitor->owner, &policy);
}

static int visit_policies(policy_fn visit, void *owner, struct fault *fault)
{
	struct policy_visitor visitor = { .visit = visit, .owner = owner };
	const int code = transact(XFRM_MSG_GETPOLICY, "", 0, visit_policy, &visitor);

	return code < 0 ? set_error(fault, code, "read the kernel's IPsec policies") : 0;
}

/* ---- drop policy ---- */

static int set_drop_policy(const union resolve_address *portal, uint8_t direction, bool wanted)
{
	const uint8_t bits = portal->any.sa_family == AF_INET6 ? 128 : 32;
	struct xfrm_userpolicy_info info;
	struct xfrm_userpolicy_id id;
	int code;

	memset(&info, 0, sizeof(info)); /* the kernel also compares the padding */
	info.sel.family = portal->any.sa_family;
	info.sel.proto = IPPROTO_TCP;
	info.sel.user = DROP_POLICY_USER;
	if (direction == XFRM_POLICY_OUT) {
		info.sel.daddr = host_of(portal);
		info.sel.prefixlen_d = bits;
		info.sel.dport = port_of(portal);
		info.sel.dport_mask = UINT16_MAX;
	} else {
		info.sel.saddr = host_of(portal);
		info.sel.prefixlen_s = bits;
		info.sel.sport = port_of(portal);
		info.sel.sport_mask = UINT16_MAX;
	}
	info.lft = unlimited_lifetime;
	info.priority = INT32_MAX;
	info.dir = direction;
	info.action = XFRM_POLICY_BLOCK;
	memset(&id, 0, sizeof(id));
	memcpy(&id.sel, &info.sel, sizeof(id.sel));
	id.dir = direction;
	code = wanted ? transact(XFRM_MSG_NEWPOLICY, &info, sizeof(info), NULL, NULL)
		      : transact(XFRM_MSG_DELPOLICY, &id, sizeof(id), NULL, NULL);
	if (code == 0)
		return 1;
	return code == (wanted ? -EEXIST : -ENOENT) ? 0 : code;
}

int xfrm_set_drop_policy(const union resolve_address *portal, bool wanted, struct fault *fault)
{
	const int out = set_drop_policy(portal, XFRM_POLICY_OUT, wanted);
	const int code = out < 0 ? out : set_drop_policy(portal, XFRM_POLICY_IN, wanted);

	if (code < 0)
		return set_error(fault, code,
				 wanted ? "install the IPsec drop policy for unencrypted traffic"
					: "remove the IPsec policies");
	return out > 0 || code > 0;
}

/* ---- finding the effective policy ---- */

static bool is_within(const union resolve_address *address, const xfrm_address_t *network,
		      unsigned int bits)
{
	const xfrm_address_t host = host_of(address);
	const uint8_t *a = (const uint8_t *)&host;
	const uint8_t *b = (const uint8_t *)network;

	return bits <= 8 * sizeof(host) && memcmp(a, b, bits / 8) == 0 &&
	       (bits % 8 == 0 || (a[bits / 8] ^ b[bits / 8]) >> (8 - bits % 8) == 0);
}

static bool is_for_tcp(const struct policy *policy, uint8_t direction, sa_family_t family)
{
	const struct xfrm_selector *selector = &policy->info.sel;

	return policy->info.dir == direction && !policy->partial && selector->family == family &&
	       (selector->proto == 0 || selector->proto == IPPROTO_TCP);
}

static bool matches_inbound(const struct policy *policy, const union resolve_address *portal)
{
	const struct xfrm_selector *selector = &policy->info.sel;

	return is_for_tcp(policy, XFRM_POLICY_IN, portal->any.sa_family) &&
	       ((selector->sport ^ port_of(portal)) & selector->sport_mask) == 0 &&
	       is_within(portal, &selector->saddr, selector->prefixlen_s);
}

static bool matches_outbound(const struct policy *policy, const union resolve_address *portal)
{
	const struct xfrm_selector *selector = &policy->info.sel;

	return is_for_tcp(policy, XFRM_POLICY_OUT, portal->any.sa_family) &&
	       ((selector->dport ^ port_of(portal)) & selector->dport_mask) == 0 &&
	       is_within(portal, &selector->daddr, selector->prefixlen_d);
}

struct search {
	const union resolve_address *source;
	const union resolve_address *portal;
	uint64_t out_priority, in_priority; /* of the best matches so far */
	struct xfrm_protection *best;
	struct xfrm_sources *sources;
};

static void keep_best(void *owner, const struct policy *policy)
{
	const struct xfrm_selector *selector = &policy->info.sel;
	struct search *search = owner;

	if (matches_outbound(policy, search->portal) &&
	    policy->info.priority < search->out_priority &&
	    is_within(search->source, &selector->saddr, selector->prefixlen_s)) {
		search->out_priority = policy->info.priority;
		search->best->out = policy->templates;
		search->best->installed_s = policy->info.curlft.add_time;
	}
	if (matches_inbound(policy, search->portal) &&
	    policy->info.priority < search->in_priority &&
	    is_within(search->source, &selector->daddr, selector->prefixlen_d)) {
		search->in_priority = policy->info.priority;
		search->best->in = policy->templates;
	}
}

static bool needs_esp(const struct xfrm_templates *templates)
{
	for (size_t i = 0; i < templates->count; i++)
		if (templates->all[i].id.proto == IPPROTO_ESP && !templates->all[i].optional)
			return true;
	return false;
}

int xfrm_find(const union resolve_address *source, const union resolve_address *portal,
	      struct xfrm_protection *out, struct fault *fault)
{
	struct search search = {
		.source = source,
		.portal = portal,
		.out_priority = UINT64_MAX,
		.in_priority = UINT64_MAX,
		.best = out,
	};
	int code;

	memset(out, 0, sizeof(*out));
	code = visit_policies(keep_best, &search, fault);
	out->encrypts = needs_esp(&out->out) && needs_esp(&out->in);
	out->own = search.out_priority == XFRM_OWN_PRIORITY;
	return code;
}

static void collect_source(void *owner, const struct policy *policy)
{
	struct search *search = owner;
	union resolve_address source = { .any.sa_family = policy->info.sel.family };

	if (!matches_outbound(policy, search->portal) ||
	    policy->info.priority != XFRM_OWN_PRIORITY ||
	    search->sources->count == XFRM_SOURCES_MAX)
		return;
	if (source.any.sa_family == AF_INET6)
		memcpy(&source.in6.sin6_addr, policy->info.sel.saddr.a6,
		       sizeof(source.in6.sin6_addr));
	else
		source.in.sin_addr.s_addr = policy->info.sel.saddr.a4;
	search->sources->all[search->sources->count++] = source;
}

int xfrm_own_sources(const union resolve_address *portal, struct xfrm_sources *out,
		     struct fault *fault)
{
	struct search search = { .portal = portal, .sources = out };

	out->count = 0;
	return visit_policies(collect_source, &search, fault);
}

/* ---- policies left behind by an IKE daemon ---- */

struct sweep {
	const union resolve_address *portal;
	int code; /* error of the last failed deletion */
};

/* Require an exact host and port match: another program may use our priority for a wider policy. */
static bool is_own(const struct policy *policy, const union resolve_address *portal)
{
	const struct xfrm_selector *selector = &policy->info.sel;
	const unsigned int bits = portal->any.sa_family == AF_INET6 ? 128 : 32;

	if (policy->info.priority != XFRM_OWN_PRIORITY ||
	    selector->family != portal->any.sa_family || selector->proto != IPPROTO_TCP)
		return false;
	if (policy->info.dir == XFRM_POLICY_OUT)
		return selector->prefixlen_d == bits && is_within(portal, &selector->daddr, bits) &&
		       selector->dport == port_of(portal);
	return selector->prefixlen_s == bits && is_within(portal, &selector->saddr, bits) &&
	       selector->sport == port_of(portal);
}

static void remove_if_own(void *owner, const struct policy *policy)
{
	const struct xfrm_userpolicy_id id = { .index = policy->info.index,
					       .dir = policy->info.dir };
	struct sweep *sweep = owner;
	int code;

	if (!is_own(policy, sweep->portal))
		return;
	code = transact(XFRM_MSG_DELPOLICY, &id, sizeof(id), NULL, NULL);
	if (code < 0 && code != -ENOENT)
		sweep->code = code;
}

int xfrm_remove_own(const union resolve_address *portal, struct fault *fault)
{
	struct sweep sweep = { .portal = portal };
	const int code = visit_policies(remove_if_own, &sweep, fault);

	return sweep.code < 0 ? set_error(fault, sweep.code, "remove the IPsec policies") : code;
}

/* ---- unanswered requests for keys ---- */

struct stale_acquires {
	const union resolve_address *portal;
	uint64_t until_s;
};

/* The kernel finds a state only by its SPI, so a larval state needs one before its deletion. */
static void delete_larval_state(const struct xfrm_usersa_info *state)
{
	const struct xfrm_userspi_info spi = { .info = *state,
					       .min = TEMPORARY_SPI,
					       .max = TEMPORARY_SPI };
	const struct xfrm_usersa_id id = {
		.daddr = state->id.daddr,
		.spi = htonl(TEMPORARY_SPI),
		.family = state->family,
		.proto = state->id.proto,
	};

	if (transact(XFRM_MSG_ALLOCSPI, &spi, sizeof(spi), NULL, NULL) == 0)
		transact(XFRM_MSG_DELSA, &id, sizeof(id), NULL, NULL);
}

/* A larval state has no SPI. Its selector describes the packet that has caused the acquire. */
static void delete_if_stale(void *owner, const struct nlmsghdr *message)
{
	const struct stale_acquires *stale = owner;
	const sa_family_t family = stale->portal->any.sa_family;
	struct xfrm_usersa_info state;

	if (message->nlmsg_len < NLMSG_SPACE(sizeof(state)))
		return;
	memcpy(&state, NLMSG_DATA(message), sizeof(state));
	if (state.id.spi == 0 && state.curlft.add_time <= stale->until_s &&
	    state.sel.family == family && state.sel.proto == IPPROTO_TCP &&
	    state.sel.dport == port_of(stale->portal) &&
	    is_within(stale->portal, &state.sel.daddr, family == AF_INET6 ? 128 : 32))
		delete_larval_state(&state);
}

void xfrm_cancel_acquires(const union resolve_address *portal, uint64_t until_s)
{
	struct stale_acquires stale = { .portal = portal, .until_s = until_s };

	transact(XFRM_MSG_GETSA, "", 0, delete_if_stale, &stale);
}

/* ---- per-socket policies ---- */

static int pin(int fd, int family, uint8_t direction, const struct xfrm_templates *templates)
{
	struct {
		struct xfrm_userpolicy_info info;
		struct xfrm_user_tmpl templates[XFRM_TEMPLATES_MAX];
	} policy = {
		.info.sel.family = (uint16_t)family,
		.info.lft = unlimited_lifetime,
		.info.dir = direction,
		.info.action = XFRM_POLICY_ALLOW,
	};
	const size_t size = templates->count * sizeof(policy.templates[0]);

	memcpy(policy.templates, templates->all, size);
	/* a template may name the current SA, but the connection must survive rekeying */
	for (size_t i = 0; i < templates->count; i++)
		policy.templates[i].id.spi = 0;
	return setsockopt(fd, family == AF_INET6 ? IPPROTO_IPV6 : IPPROTO_IP,
			  family == AF_INET6 ? IPV6_XFRM_POLICY : IP_XFRM_POLICY, &policy,
			  (socklen_t)(sizeof(policy.info) + size));
}

int xfrm_pin(int fd, int family, const struct xfrm_protection *protection, struct fault *fault)
{
	assert(protection->encrypts);
	if (pin(fd, family, XFRM_POLICY_OUT, &protection->out) < 0 ||
	    pin(fd, family, XFRM_POLICY_IN, &protection->in) < 0)
		return set_error(fault, -errno, "bind the connection to its IPsec policy");
	return 0;
}
