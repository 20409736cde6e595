/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Runs open-iscsi's own iscsiadm, which is the only program that can send requests to iscsid. */
#pragma once

#include <stdint.h>

#include "base/fault.h"

#define ORIGINAL_NOT_INSTALLED 127 /* the exit status of a shell for a missing program */

#define WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })

/**
 * original_run - run iscsiadm with the arguments in @object and @action, and wait for it.
 *
 * Returns its exit status or a negative errno. Unless that is 0, @fault has the error output.
 */
int original_run(const char *const *object, const char *const *action, struct fault *fault);

/**
 * original_log_out - log out the kernel session @sid through iscsid. Blocks.
 *
 * Returns the exit status of iscsiadm or a negative errno. Unless that is 0, @fault has the error
 * output.
 */
int original_log_out(int64_t sid, struct fault *fault);
