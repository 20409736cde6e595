/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Declarations shared by the source files of the manager fixture. */
#pragma once

#include <systemd/sd-event.h>

#include "manager-fixture.h"

void fixture_portal_open(struct fixture *fixture, struct fixture_portal *portal);
void fixture_portal_close(struct fixture_portal *portal);

/** Check that the ISID of a login is in the database. If not, set fixture->isid_used_early. */
void fixture_check_isid(struct fixture *fixture, const uint8_t isid[6]);

extern const struct plane_ops fixture_plane;

/** Set up fixture->ops to behave like the kernel data plane. */
void fixture_make_kernel_plane(struct fixture *fixture);

/** Set the fixture that the fake data plane uses. Call this before the data plane is opened. */
void fixture_plane_set_fixture(struct fixture *fixture);
