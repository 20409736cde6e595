/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

struct call;

/**
 * call_reply_map - finish the call with a description of a map and its paths.
 * @name: the name, alias or WWID of an existing map
 */
void call_reply_map(struct call *call, const char *name);
