/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Calls the digest functions of Nettle 3, which take a length, and of Nettle 4, which do not. */
#pragma once

#include <nettle/version.h>

/**
 * Finish the hash or authentication tag in @state with @function, such as sha256_digest.
 * @length must be the full size of the digest, because Nettle 4 cannot truncate it.
 */
#if NETTLE_VERSION_MAJOR >= 4
#define FULL_DIGEST(function, state, length, out) function(state, out)
#else
#define FULL_DIGEST(function, state, length, out) function(state, length, out)
#endif
