/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Full-screen use of the terminal on standard input and output. The settings are restored at exit,
 * and also if a signal terminates or suspends the process.
 * Source: ECMA-48, and console_codes(4) for the private modes.
 */
#pragma once

/** Results of terminal_read_key() other than characters. */
enum terminal_key {
	TERMINAL_TIMEOUT = 256,
	TERMINAL_REDRAW, /* the size has changed, or the process was resumed */
	TERMINAL_CLOSED,
	TERMINAL_UP,
	TERMINAL_DOWN,
	TERMINAL_PAGE_UP,
	TERMINAL_PAGE_DOWN,
	TERMINAL_HOME,
	TERMINAL_END,
};

/** terminal_is_usable - return true if both streams are a terminal that can move its cursor. */
bool terminal_is_usable(void);

/** terminal_open - switch to the alternate screen, and read keys without echo. */
void terminal_open(void);
void terminal_close(void);

void terminal_get_size(unsigned int *width, unsigned int *height);

/** terminal_read_key - wait for a key. Returns a character or an enum terminal_key. */
int terminal_read_key(int timeout_ms);
