/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The Varlink interface descriptions as text. */
#pragma once

/** The content of include/org.pathd.varlink, embedded at build time. */
extern const char interface_text[];

/** org.varlink.service with the members that we add to InvalidParameter. */
extern const char interface_service_text[];
