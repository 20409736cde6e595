/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Lets User-Mode Linux 6.1 run on a CPU with AMX. Load it with LD_PRELOAD.
 *
 * The guest kernel saves only the start of a process's XSAVE area, up to the AVX-512 registers. The
 * host rejects PTRACE_SETREGSET with less than the whole area, so this library pads it with zeros.
 * That loses nothing, because a guest's process cannot get the permission to use AMX.
 */
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/types.h>
#include <sys/uio.h>

#define XSAVE_BYTES_MAX 16384 /* AMX needs 11008 */

static typeof(ptrace) *real_ptrace;

__attribute__((constructor)) static void set_up(void)
{
	real_ptrace = dlsym(RTLD_NEXT, "ptrace");
}

/* The host shortens the length to that of its XSAVE area. The guest kernel has only one thread. */
static long set_padded(pid_t pid, const struct iovec *saved)
{
	static char area[XSAVE_BYTES_MAX];

	memcpy(area, saved->iov_base, saved->iov_len);
	return real_ptrace(PTRACE_SETREGSET, pid, (void *)NT_X86_XSTATE,
			   &(struct iovec){ area, sizeof(area) });
}

long ptrace(enum __ptrace_request request, ...)
{
	va_list arguments;
	void *address, *data;
	pid_t pid;

	va_start(arguments, request);
	pid = va_arg(arguments, pid_t);
	address = va_arg(arguments, void *);
	data = va_arg(arguments, void *);
	va_end(arguments);
	if (request == PTRACE_SETREGSET && address == (void *)NT_X86_XSTATE)
		return set_padded(pid, data);
	return real_ptrace(request, pid, address, data);
}
