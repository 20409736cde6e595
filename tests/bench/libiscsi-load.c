/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Load generator that uses Debian's libiscsi, as a baseline for comparison. It uses the library as
 * QEMU does: one context, iovecs and poll().
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The libiscsi headers must be included after the system headers. */
#include <iscsi/iscsi.h>
#include <iscsi/scsi-lowlevel.h>

#include "load.h"

struct load;

struct slot {
	struct load *load;
	uint8_t *buffer;
	struct scsi_iovec iov;
};

struct load {
	struct load_options options;
	struct load_window window;
	struct iscsi_context *iscsi;
	uint64_t offset_state;
	uint32_t outstanding;
	uint64_t started;
	bool ending;
};

static void start(struct slot *slot);

static void on_done(struct iscsi_context *iscsi, int status, void *command_data, void *private)
{
	struct slot *slot = private;

	if (status != SCSI_STATUS_GOOD) {
		fprintf(stderr, "libiscsi-load: status %d: %s\n", status, iscsi_get_error(iscsi));
		exit(1);
	}
	scsi_free_scsi_task(command_data);
	slot->load->window.ios++;
	slot->load->outstanding--;
	start(slot);
}

static void start(struct slot *slot)
{
	struct load *load = slot->load;
	const struct load_options *options = &load->options;
	const uint32_t bytes = options->block_bytes;
	const uint64_t lba = load_next_offset(options, &load->offset_state) / 512;
	struct scsi_task *task;

	if (load->ending || (options->count && load->started >= options->count))
		return;
	load->started++;
	load->outstanding++;
	slot->iov = (struct scsi_iovec){ slot->buffer, bytes };
	if (options->write) {
		task = iscsi_write16_task(load->iscsi, (int)options->lun, lba, NULL, bytes, 512, 0,
					  0, 0, 0, 0, on_done, slot);
		if (task)
			scsi_task_set_iov_out(task, &slot->iov, 1);
	} else {
		task = iscsi_read16_task(load->iscsi, (int)options->lun, lba, bytes, 512, 0, 0, 0,
					 0, 0, on_done, slot);
		if (task)
			scsi_task_set_iov_in(task, &slot->iov, 1);
	}
	if (!task) {
		fprintf(stderr, "libiscsi-load: %s\n", iscsi_get_error(load->iscsi));
		exit(1);
	}
}

static void run_until(struct load *load, double until_s)
{
	do {
		struct pollfd poll_for = {
			.fd = iscsi_get_fd(load->iscsi),
			.events = (short)iscsi_which_events(load->iscsi),
		};

		if (poll(&poll_for, 1, 1000) < 0 ||
		    iscsi_service(load->iscsi, poll_for.revents) < 0) {
			fprintf(stderr, "libiscsi-load: %s\n", iscsi_get_error(load->iscsi));
			exit(1);
		}
	} while (load->outstanding && (until_s == 0 || load_now_s() < until_s));
}

static void log_in(struct load *load)
{
	load->iscsi = iscsi_create_context("iqn.2026-01.org.example:libiscsi-load");
	iscsi_set_targetname(load->iscsi, load->options.target);
	iscsi_set_session_type(load->iscsi, ISCSI_SESSION_NORMAL);
	iscsi_set_header_digest(load->iscsi, load->options.header_digest
						     ? ISCSI_HEADER_DIGEST_CRC32C
						     : ISCSI_HEADER_DIGEST_NONE);
	if (iscsi_full_connect_sync(load->iscsi, load->options.portals[0],
				    (int)load->options.lun)) {
		fprintf(stderr, "libiscsi-load: %s\n", iscsi_get_error(load->iscsi));
		exit(1);
	}
}

int main(int argc, char **argv)
{
	static struct load load;
	struct load_options *options = &load.options;
	struct slot *slots;

	load_options_read(options, argc, argv);
	if (!options->portal_count) {
		fprintf(stderr, "libiscsi-load: --portal is missing\n");
		return 2;
	}
	log_in(&load);
	slots = calloc(options->depth, sizeof(*slots));
	load_window_open(&load.window, options);
	for (uint32_t i = 0; i < options->depth; i++) {
		slots[i].load = &load;
		slots[i].buffer = aligned_alloc(4096, (options->block_bytes + 4095) & ~4095u);
		memset(slots[i].buffer, 0x5a, options->block_bytes);
		start(&slots[i]);
	}
	if (!options->count) {
		run_until(&load, load_now_s() + options->seconds / 5);
		while (load.window.ios < load_warm_ios(options))
			run_until(&load, load_now_s());
		load_window_open(&load.window, options);
	}
	run_until(&load, options->count ? 0 : load_now_s() + options->seconds);
	load_window_close(&load.window, options);
	load.ending = true;
	if (load.outstanding)
		run_until(&load, 0);
	load_print(&load.window);
	return 0;
}
