/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "adm.h"
#include "portal.h"

struct record;

/**
 * adm_discover - run a SendTargets discovery, print the targets, and update the node records as
 * selected by -o.
 * @source: the RECORD_SENDTARGETS record, which provides the credentials
 */
enum adm_status adm_discover(const struct adm *adm, const struct record *source,
			     const struct adm_portal *portal);
