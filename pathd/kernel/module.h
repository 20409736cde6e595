/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

struct fault;

/**
 * module_load - load a kernel module and its dependencies with modprobe. Blocks.
 *
 * Returns 0, also if the module is already loaded or built in, or a negative errno in @fault.
 */
int module_load(const char *name, struct fault *fault);
