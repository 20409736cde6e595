/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Declarations shared by the source files of the manager rig. */
#pragma once

#include <systemd/sd-event.h>

#include "manager-fixture.h"

void rig_portal_open(struct rig *rig, struct rig_portal *portal);
void rig_portal_close(struct rig_portal *portal);

/** Check that the ISID of a login is in the database. If not, set rig->isid_used_early. */
void rig_check_isid(struct rig *rig, const uint8_t isid[6]);

extern const struct plane_ops rig_plane;

/** Set up rig->ops to behave like the kernel data plane. */
void rig_make_kernel_plane(struct rig *rig);

/** Set the rig that the fake data plane uses. Call this before the data plane is opened. */
void rig_plane_set_rig(struct rig *rig);
