/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "interface.h"

const char interface_text[] = {
#embed "../../include/org.pathd.varlink" suffix(, '\0')
};
