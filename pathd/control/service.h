/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The org.varlink.service interface, which describes the daemon and its interfaces. Any client that
 * can connect may call it.
 */
#pragma once

struct call;
struct varlink_call;

/** service_handle - handle a method of org.varlink.service and finish the call. */
void service_handle(struct call *call, const struct varlink_call *request);
