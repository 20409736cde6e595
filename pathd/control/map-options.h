/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parameters that several map methods share. */
#pragma once

#include "pathd/policy.h"

struct call;

/**
 * failback_read - read the parameter `failback`. If it is missing, returns false and leaves
 * @failback unchanged.
 */
bool failback_read(const struct call *call, enum policy_failback *failback);
