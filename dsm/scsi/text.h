/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sanitizing of strings from targets, and VPD page header checks. Private to dsm/. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/**
 * Copy a string without leading and trailing spaces, up to the first NUL. Bytes that are not
 * printable ASCII become '?'. The result is truncated to @size - 1 and always terminated.
 */
void dsm_text_copy(char *out, size_t size, const uint8_t *bytes, size_t length);

/** Check the header of VPD page @page, and set *@end to the end of its data, at most @length. */
int scsi_vpd_page(const uint8_t *data, size_t length, uint8_t page, size_t *end);

/** Return whether VPD page 83h, whose data ends at @end, has no designator headers. */
bool scsi_vpd_83_is_scsi_2(const uint8_t *data, size_t end);
