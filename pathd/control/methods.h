/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The method tables, one per object type. To add a type, add a source file and list its table in
 * methods.c.
 */
#pragma once

#include "call.h"

extern const struct method methods_portal[];
extern const struct method methods_ipsec[];
extern const struct method methods_isns[];
extern const struct method methods_target[];
extern const struct method methods_session[];
extern const struct method methods_persistent[];
extern const struct method methods_map[];
extern const struct method methods_path[];
extern const struct method methods_lun[];
extern const struct method methods_policy[];
extern const struct method methods_node[];
extern const struct method methods_status[];
extern const struct method methods_stats[];
extern const struct method methods_events[];
extern const struct method methods_reservation[];
extern const struct method methods_scsi[];
extern const struct method methods_binding[];
