/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * USDT probes (provider "pathd") for bpftrace and similar tools. A probe costs one nop while it is
 * not traced. Its arguments are always evaluated, so pass only values that are already computed.
 * pathd(8) documents the probes.
 */
#pragma once

#ifndef PATHD_WITHOUT_USDT
#include <sys/sdt.h>
#define TRACE_4(name, a, b, c, d) DTRACE_PROBE4(pathd, name, a, b, c, d)
#define TRACE_6(name, a, b, c, d, e, f) DTRACE_PROBE6(pathd, name, a, b, c, d, e, f)
#else
#define TRACE_4(name, a, b, c, d) ((void)0)
#define TRACE_6(name, a, b, c, d, e, f) ((void)0)
#endif
