/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The Varlink interface descriptions, as text and in parsed form. */
#pragma once

struct control;
struct idl;

/** The content of include/org.pathd.varlink, embedded at build time. */
extern const char interface_text[];

/** org.varlink.service with the members that we add to InvalidParameter. */
extern const char interface_service_text[];

/** Return the parsed description of org.pathd and of org.varlink.service, respectively. */
const struct idl *control_idl(const struct control *control);
const struct idl *control_service_idl(const struct control *control);
