/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "base/array.h"

#include "terminal.h"

/* The alternate screen, no cursor, and no wrapping of lines that wide characters make too long. */
#define ENTER "\033[?1049h\033[?25l\033[?7l"
#define LEAVE "\033[m\033[?7h\033[?25h\033[?1049l"
#define ESCAPE 033
#define SEQUENCE_GAP_MS 50 /* between the bytes of one key */

static const int signals[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGABRT, SIGTSTP, SIGWINCH };
static struct termios original;
static volatile sig_atomic_t must_redraw;

static void set_mode(const struct termios *settings, const char *sequence)
{
	if (tcsetattr(STDIN_FILENO, TCSANOW, settings) == 0 &&
	    write(STDOUT_FILENO, sequence, strlen(sequence)) < 0)
		return; /* terminal_read_key() reports a terminal that is gone */
}

static void enter(void)
{
	struct termios settings = original;

	settings.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	settings.c_cc[VMIN] = 1;
	settings.c_cc[VTIME] = 0;
	set_mode(&settings, ENTER);
}

/* Does the work itself, because the main loop may be waiting for a daemon that hangs. */
static void on_signal(int number)
{
	const int saved_errno = errno;
	struct sigaction handler;

	must_redraw = true;
	if (number == SIGWINCH)
		return;
	set_mode(&original, LEAVE);
	sigaction(number, &(struct sigaction){ .sa_handler = SIG_DFL }, &handler);
	raise(number); /* returns only for SIGTSTP, once the process is resumed */
	sigaction(number, &handler, NULL);
	enter();
	errno = saved_errno;
}

bool terminal_is_usable(void)
{
	const char *name = getenv("TERM");

	return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && name && *name &&
	       strcmp(name, "dumb") != 0;
}

static void set_handlers(void (*handler)(int number))
{
	const struct sigaction action = { .sa_handler = handler,
					  .sa_flags = SA_NODEFER | SA_RESTART };

	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		sigaction(signals[i], &action, NULL);
}

void terminal_open(void)
{
	tcgetattr(STDIN_FILENO, &original);
	set_handlers(on_signal);
	enter();
}

void terminal_close(void)
{
	set_mode(&original, LEAVE);
	set_handlers(SIG_DFL);
}

void terminal_get_size(unsigned int *width, unsigned int *height)
{
	struct winsize size = { 0 };

	ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
	/* A serial line reports no size. */
	*width = size.ws_col > 0 ? size.ws_col : 80;
	*height = size.ws_row > 0 ? size.ws_row : 24;
}

static int read_byte(int timeout_ms)
{
	struct pollfd poller = { .fd = STDIN_FILENO, .events = POLLIN };
	unsigned char byte;

	if (poll(&poller, 1, timeout_ms) <= 0)
		return TERMINAL_TIMEOUT;
	return read(STDIN_FILENO, &byte, 1) == 1 ? byte : TERMINAL_CLOSED;
}

/* Reads the rest of a sequence such as ESC [ A, ESC O A or ESC [ 5 ~. */
static int read_sequence(void)
{
	static const struct {
		int number;
		char final;
		enum terminal_key key;
	} keys[] = {
		{ 0, 'A', TERMINAL_UP },      { 0, 'B', TERMINAL_DOWN },
		{ 5, '~', TERMINAL_PAGE_UP }, { 6, '~', TERMINAL_PAGE_DOWN },
		{ 0, 'H', TERMINAL_HOME },    { 1, '~', TERMINAL_HOME },
		{ 7, '~', TERMINAL_HOME },    { 0, 'F', TERMINAL_END },
		{ 4, '~', TERMINAL_END },     { 8, '~', TERMINAL_END },
	};
	int byte = read_byte(SEQUENCE_GAP_MS);
	int number = 0;

	if (byte != '[' && byte != 'O')
		return ESCAPE;
	while ((byte = read_byte(SEQUENCE_GAP_MS)) >= '0' && byte <= ';')
		number = (number * 10 + byte - '0') % 1000;
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (keys[i].number == number && keys[i].final == byte)
			return (int)keys[i].key;
	return ESCAPE;
}

int terminal_read_key(int timeout_ms)
{
	const int key = must_redraw ? TERMINAL_TIMEOUT : read_byte(timeout_ms);

	if (key == TERMINAL_TIMEOUT && must_redraw) {
		must_redraw = false;
		return TERMINAL_REDRAW;
	}
	return key == ESCAPE ? read_sequence() : key;
}
