/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

struct json_object;
struct screen;

/** event_print - print one event as a line of text. */
void event_print(const struct screen *screen, struct json_object *event);
