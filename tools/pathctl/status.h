/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

struct json_object;
struct screen;

/** status_print - print a GetStatus reply. */
void status_print(const struct screen *screen, struct json_object *reply);
