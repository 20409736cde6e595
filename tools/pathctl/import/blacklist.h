/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts the multipath.conf blacklist to `exclude` in [claim] and `use = no` in [map WWID]. */
#pragma once

struct conf;
struct plan;

void import_blacklist(struct plan *plan, const struct conf *conf, const char *root);
