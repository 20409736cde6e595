/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Send commands through sg. A channel is one open descriptor with one batch of commands, and exists
 * until they have completed, so no batch waits for another one's descriptor. A worker job opens the
 * node and writes the commands (sg-send.c). The event loop reads the responses, which never blocks.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"
#include "util/memory.h"
#include "util/timer.h"

#include "disks-private.h"
#include "sg-send.h"

#define STATE_FRESH_US 20000 /* trust a "running" state this long, for command bursts */

struct sg_channel {
	struct sg_send_job send; /* a worker owns it until on_sent() */
	struct disks *disks;
	struct sdev *sdev;       /* NULL if the device is gone */
	struct list node;        /* in disks->channels */
	struct list in_sdev;     /* in sdev->channels */
	struct list calls;       /* the commands that have not completed */
	sd_event_source *source; /* NULL until on_sent() */
};

static void free_channel(struct sg_channel *channel)
{
	sd_event_source_disable_unref(channel->source);
	closep(&channel->send.fd);
	disk_calls_free(&channel->calls);
	list_remove(&channel->node);
	list_remove(&channel->in_sdev);
	free(channel);
}

/* Free the channel. Its remaining commands are LOST, because their responses can no longer arrive. */
static void end_channel(struct sg_channel *channel)
{
	list_remove(&channel->in_sdev);
	while (!list_empty(&channel->calls))
		disk_call_end(list_first(&channel->calls, struct disk_call, node),
			      PLANE_OUTCOME_LOST);
	free_channel(channel);
}

/* ---- responses ---- */

/*
 * Return true if a REPORT LUNS was sent to this device instead of LUN 0, and the target rejected it
 * because this LUN no longer exists either (ASC 25h).
 */
static bool rejects_report_luns(const struct sdev *sdev, const struct disk_call *call,
				const struct plane_result *result)
{
	const bool was_redirected = sdev && call->report_id != 0 &&
				    sdev->disk.lun != call->copy.lun;
	const bool has_sense = result->outcome == PLANE_OUTCOME_RESPONSE &&
			       result->status == SCSI_CHECK_CONDITION;
	struct scsi_sense sense;

	return call->command && was_redirected && has_sense &&
	       scsi_sense_decode(result->sense, result->sense_length, &sense) && sense.asc == 0x25;
}

static void retry_on_other_lun(struct sdev *sdev, struct disk_call *call)
{
	sdev->rejected_report_id = call->report_id;
	list_remove(&call->node);
	call->stage = CALL_WAITING;
	scan_for(call->disks, sdev->port, call);
}

static void on_response(struct sg_channel *channel, struct disk_call *call)
{
	struct sdev *sdev = channel->sdev;
	struct plane_result result;

	sg_command_decode(&call->header, call->sense, &result);
	if (call->is_read_retry && result.outcome == PLANE_OUTCOME_RESPONSE && result.status == 0)
		result = (struct plane_result){ .outcome = PLANE_OUTCOME_LOST };
	/* The kernel's own measurement has the resolution of its clock tick. */
	if (channel->send.routine)
		result.took_us =
			call->took_us ?: MAX_OF(call->header.duration, SG_RESPONSE_WAIT_MS) * 1000;
	if (sdev && result.outcome == PLANE_OUTCOME_RESPONSE) {
		sdev->running_us = loop_now_us(channel->disks->event);
	} else if (sdev) { /* the device's state may show why the target has not responded */
		sdev->running_us = 0;
		sdev_refresh(channel->disks, sdev);
	}
	if (rejects_report_luns(channel->sdev, call, &result))
		retry_on_other_lun(channel->sdev, call);
	else
		disk_call_finish(call, &result);
}

/* Read the responses that have arrived. Returns true if further ones can be expected. */
static bool read_responses(struct sg_channel *channel)
{
	while (!list_empty(&channel->calls)) {
		struct sg_io_hdr header = { .interface_id = 'S' };
		struct disk_call *call;

		if (read(channel->send.fd, &header, sizeof(header)) < 0)
			return errno == EAGAIN || errno == EINTR;
		call = header.usr_ptr;
		call->header = header;
		on_response(channel, call);
	}
	return false;
}

/* sg reports the removal of its device as a hangup. */
static int on_readable(sd_event_source *source, int fd, uint32_t events, void *channel)
{
	if (!read_responses(channel) || (events & (EPOLLHUP | EPOLLERR)))
		end_channel(channel);
	return 0;
}

static void on_sent(struct pool_job *job)
{
	struct sg_channel *channel = container_of(job, struct sg_channel, send.job);
	const struct sg_send_job *send = &channel->send;

	if (job->cancelled) {
		free_channel(channel);
		return;
	}
	if (channel->sdev && !send->known_running)
		sdev_set_state(channel->disks, channel->sdev, send->state);
	for (size_t i = 0; i < send->count; i++) {
		if (send->calls[i]->error != 0)
			disk_call_end(send->calls[i], PLANE_OUTCOME_NOT_SENT);
		else if (send->calls[i]->took_us != 0)
			on_response(channel, send->calls[i]);
		else
			disk_call_set_sent(send->calls[i]);
	}
	if (list_empty(&channel->calls) ||
	    sd_event_add_io(channel->disks->event, &channel->source, send->fd, EPOLLIN, on_readable,
			    channel) < 0)
		end_channel(channel);
}

/* ---- sending ---- */

/* A command without side effects can safely wait in a device that has just been blocked. */
static bool may_skip_state_check(const struct disks *disks, const struct sdev *sdev,
				 const struct plane_command *command)
{
	const bool is_harmless = command->routine || command->cdb[0] == SCSI_TEST_UNIT_READY ||
				 command->cdb[0] == SCSI_INQUIRY;
	const bool is_state_fresh = loop_now_us(disks->event) < sdev->running_us + STATE_FRESH_US;

	return sdev->disk.state == DISK_RUNNING && (is_harmless || is_state_fresh);
}

/* If the last completion of a channel sends another command, the descriptor saves it an open(). */
static int take_unused_descriptor(struct sdev *sdev)
{
	struct sg_channel *channel;

	list_for_each(channel, &sdev->channels, in_sdev)
		if (list_empty(&channel->calls)) {
			const int fd = channel->send.fd;

			channel->source = sd_event_source_disable_unref(channel->source);
			channel->send.fd = -1;
			return fd;
		}
	return -1;
}

/* Moves the device's batch to a new channel. */
static struct sg_channel *new_channel(struct disks *disks, struct sdev *sdev)
{
	struct sg_channel *channel = memory_new(sizeof(*channel));

	channel->disks = disks;
	channel->sdev = sdev;
	channel->send = (struct sg_send_job){
		.job = { .run = sg_send_run,
			 .done = on_sent,
			 .queue = port_queue(sdev->port, PORT_QUEUE_SEND) },
		.address = sdev_address(sdev),
		.sg_minor = sdev->sg_minor,
		.iscsi = sdev->port->iscsi,
		.known_running = true,
		.routine = true,
		.fd = take_unused_descriptor(sdev),
		.state = sdev->disk.state,
	};
	memcpy(channel->send.run_dir, disks->run_dir, sizeof(channel->send.run_dir));
	list_init(&channel->calls);
	list_splice(&channel->calls, &sdev->batch);
	list_append(&disks->channels, &channel->node);
	list_append(&sdev->channels, &channel->in_sdev);
	return channel;
}

static void refuse_batch(struct sdev *sdev)
{
	while (!list_empty(&sdev->batch))
		disk_call_refuse(list_first(&sdev->batch, struct disk_call, node));
}

static void send_batch(struct disks *disks, struct sdev *sdev)
{
	struct sg_channel *channel = new_channel(disks, sdev);
	struct sg_send_job *send;
	struct disk_call *call;
	struct pool *pool;

	send = &channel->send;
	list_for_each(call, &channel->calls, node) {
		sg_command_encode(&call->copy, call->copy.data, call->sense, call, &call->header);
		call->took_us = 0;
		send->calls[send->count++] = call;
		send->routine &= call->copy.routine;
		send->known_running &= may_skip_state_check(disks, sdev, &call->copy);
	}
	pool = send->routine ? disks->routine_pool : disks->worker_pool;
	list_for_each(call, &channel->calls, node)
		disk_call_set_queued(call, CALL_SENDING, pool, send->job.queue);
	pool_submit(pool, &send->job);
}

static bool has_abandoned_call(const struct sdev *sdev)
{
	const struct sg_channel *channel;
	const struct disk_call *call;

	list_for_each(channel, &sdev->channels, in_sdev)
		list_for_each(call, &channel->calls, node)
			if (call->abandoned)
				return true;
	return false;
}

void channel_send(struct disks *disks, struct sdev *sdev, struct disk_call *call)
{
	call->stage = CALL_WAITING;
	/* Commands must not accumulate while the device holds one that has timed out. */
	if (has_abandoned_call(sdev)) {
		if (sdev->disk.state == DISK_RUNNING)
			call->refusal = PLANE_OUTCOME_BLOCKED;
		disk_call_refuse(call);
		return;
	}
	list_append(&sdev->batch, &call->node);
	if (!call->copy.more || list_count(&sdev->batch) == SG_SENT_MAX)
		send_batch(disks, sdev);
}

uint32_t channel_count_sent(const struct sdev *sdev)
{
	const struct sg_channel *channel;
	const struct disk_call *call;
	uint32_t count = 0;

	list_for_each(channel, &sdev->channels, in_sdev)
		list_for_each(call, &channel->calls, node)
			count += call->stage == CALL_SENT;
	return count;
}

static struct disk_call *find_sent_read(const struct disks *disks, const struct disk_port *port)
{
	const struct sg_channel *channel;
	struct disk_call *call;

	list_for_each(channel, &disks->channels, node)
		list_for_each(call, &channel->calls, node) {
			const bool is_read = call->copy.data_length > 0 && !call->copy.data_out;

			if (is_read && call->command && call->stage == CALL_SENT &&
			    memcmp(&call->port, port, sizeof(*port)) == 0)
				return call;
		}
	return NULL;
}

void disks_abandon_reads(struct disks *disks, const struct disk_port *port)
{
	struct disk_call *call;

	while ((call = find_sent_read(disks, port)))
		disk_call_abandon(call, PLANE_OUTCOME_LOST);
}

void channels_detach(struct sdev *sdev)
{
	struct sg_channel *channel;

	refuse_batch(sdev);
	while ((channel = list_pop(&sdev->channels, struct sg_channel, in_sdev)))
		channel->sdev = NULL;
}

/* A channel without an event source is leaked, because a worker is stuck in its job. */
void channels_close(struct disks *disks)
{
	struct sg_channel *channel;

	while ((channel = list_pop(&disks->channels, struct sg_channel, node)))
		if (channel->source)
			free_channel(channel);
}
