/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

/** The text of include/org.pathd.varlink, embedded at build time. */
extern const char interface_text[];
