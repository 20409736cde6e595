/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the sessions that an IPsec portal applies to. */
#include "connect/ipsec/ipsec.h"
#include "sessions.h"

bool ipsec_applies_to(const struct ipsec_portal *portal, const struct session *session)
{
	struct iscsi_address reached;

	return ipsec_is_at(portal, &session->identity.address) ||
	       ipsec_is_peer_of(portal, &session->nexus) ||
	       (session->link.redirected &&
		iscsi_address_parse(session->link.address, &reached, NULL) == 0 &&
		ipsec_is_at(portal, &reached));
}

void ipsec_drop_plain(struct manager *manager)
{
	const struct ipsec_portal *portal;
	struct session *session, *after;

	list_for_each(portal, &manager->ipsec->portals, node)
		list_for_each_safe(session, after, &manager->sessions->all, node)
			if (session->nexus.number != 0 && !session->link.ipsec &&
			    ipsec_applies_to(portal, session))
				manager->setup.plane_ops->session_drop(manager->plane,
								       session->nexus.id);
}
