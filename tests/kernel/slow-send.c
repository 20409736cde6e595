/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * For LD_PRELOAD. While /run/slow exists, a thread loses one second before each SCSI command that it
 * sends through sg, as on a saturated CPU.
 */
#include <scsi/sg.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t write(int fd, const void *data, size_t length)
{
	const struct sg_io_hdr *header = data;

	if (length == sizeof(*header) && header->interface_id == 'S' &&
	    access("/run/slow", F_OK) == 0)
		sleep(1);
	return syscall(SYS_write, fd, data, length);
}
