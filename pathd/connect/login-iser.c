/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The steps of a login that differ for iSER; see plane_host_ops.login_connect(). */
#include "login-internal.h"

#include <sys/socket.h>

#include "core/internal.h"

int login_iser_check(const struct login_plan *plan, struct fault *fault)
{
	if (!plane_traits(plan->manager)->has_iser)
		return fault_set(fault, -EOPNOTSUPP, "iSER needs the kernel data plane");
	if (*plan->from)
		return fault_set(
			fault, -EINVAL,
			"iSER cannot be bound to interface %s; select the interface with a route",
			plan->from);
	if (*plan->target_name && (plan->offer.header_digest == ISCSI_DIGEST_OFFER_CRC32C ||
				   plan->offer.data_digest == ISCSI_DIGEST_OFFER_CRC32C))
		return fault_set(fault, -EINVAL,
				 "iSER has no digests; set header-digest and data-digest to none");
	return 0;
}

int login_iser_connect(struct login_driver *driver, const union resolve_address *address)
{
	const struct login_plan *plan = &driver->plan;
	struct manager *manager = plan->manager;
	const struct plane_connection connection = {
		.peer = &address->any,
		.session_id = plan->carrier.ops ? &plan->carrier.session_id : NULL,
		.discovery = !*plan->target_name,
		.slots = plan->carrier.ops ? plan->slots : 1,
		.lun_slots = plan->lun_slots,
	};
	int fd;

	if (ipsec_find(manager, address))
		return fault_set(
			&driver->fault, -EINVAL,
			"the portal requires IPsec, which cannot protect iSER; use the adapter sw0");
	fd = manager->setup.plane_ops->host->login_connect(manager->plane, &connection,
							   &driver->fault);
	if (fd < 0)
		return fd;
	driver->link.fd = fd;
	driver->link.via_plane = plan->carrier.ops != NULL;
	return 0;
}

int login_iser_result(const struct login_driver *driver)
{
	int error;

	return recv(driver->link.fd, &error, sizeof(error), 0) == sizeof(error) ? error
										: ECONNRESET;
}
