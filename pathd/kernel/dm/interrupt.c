/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "interrupt.h"

#include <signal.h>

/* This keeps a signal from reaching a thread that has exited or begun another job. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static void on_signal(int number)
{
}

void dm_interrupt_allow(struct dm_interrupt *interrupt)
{
	pthread_mutex_lock(&lock);
	*interrupt = (struct dm_interrupt){ DM_INTERRUPT_ALLOWED, pthread_self() };
	pthread_mutex_unlock(&lock);
}

bool dm_interrupt_forbid(struct dm_interrupt *interrupt)
{
	bool was_sent;

	pthread_mutex_lock(&lock);
	was_sent = interrupt->state == DM_INTERRUPT_SENT;
	interrupt->state = DM_INTERRUPT_FORBIDDEN;
	pthread_mutex_unlock(&lock);
	return was_sent;
}

void dm_interrupt_send(struct dm_interrupt *interrupt)
{
	pthread_mutex_lock(&lock);
	if (interrupt->state != DM_INTERRUPT_FORBIDDEN) {
		/* With SA_RESTART, newer kernels would repeat the ioctl. */
		sigaction(SIGRTMIN, &(struct sigaction){ .sa_handler = on_signal }, NULL);
		pthread_kill(interrupt->thread, SIGRTMIN);
		interrupt->state = DM_INTERRUPT_SENT;
	}
	pthread_mutex_unlock(&lock);
}
