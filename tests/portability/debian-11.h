/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The two functions that RHEL 9 and Ubuntu 22.04 have and Debian 11 lacks. old-libraries.sh includes
 * this in every file, and links debian-11.c.
 */
#pragma once

struct sd_event_source;

const char *strerrordesc_np(int error); /* glibc 2.32 */
int sd_event_source_set_ratelimit(struct sd_event_source *source, __UINT64_TYPE__ interval_us,
				  unsigned int burst); /* systemd 248 */
