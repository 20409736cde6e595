/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Enables the buffer checks of libc. meson.build includes this file before every source file,
 * because only the preprocessor knows the final optimization level, and whether the distribution
 * or its compiler has already chosen a level. The checks need optimization, and they would hide
 * calls from the sanitizers and the static analyzer.
 */
#pragma once

#if defined(__OPTIMIZE__) && !defined(_FORTIFY_SOURCE) && !defined(PATHD_SANITIZED) && \
	!defined(__SANITIZE_ADDRESS__) && !defined(__clang_analyzer__)
#define _FORTIFY_SOURCE 2
#endif
