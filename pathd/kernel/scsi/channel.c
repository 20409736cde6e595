/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Send the commands for one SCSI device through its sg node. Worker jobs open the node and write
 * the commands (sg-send.c). The event loop reads the responses, which never blocks. Idle
 * descriptors are closed after a delay, and the number of open descriptors is limited.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"

#include "disks-private.h"
#include "sg-send.h"

#define IDLE_US 5000000
#define STATE_FRESH_US 20000 /* trust a "running" state this long, for command bursts */

struct sg_channel {
	struct disks *disks;
	struct sdev *sdev; /* NULL if the device is gone; the channel is freed after its job */
	struct list node;  /* in disks->channels or ->parked */
	int fd;            /* -1 if not open */
	sd_event_source *source;
	struct list waiting;
	struct list sent;
	size_t sent_count;
	size_t abandoned; /* sent commands that have already timed out */
	uint64_t used_us;
	uint64_t running_us;     /* when the device was last seen running */
	struct sg_send_job *job; /* the job in flight, or NULL */
	bool parked;
	bool broken; /* the descriptor is unusable */
};

static void send_waiting(struct sg_channel *channel);

static uint64_t now_us(struct disks *disks)
{
	uint64_t now = 0;

	sd_event_now(disks->event, CLOCK_MONOTONIC, &now);
	return now;
}

static void close_descriptor(struct sg_channel *channel)
{
	channel->source = sd_event_source_disable_unref(channel->source);
	if (channel->fd < 0)
		return;
	close(channel->fd);
	channel->fd = -1;
	channel->disks->open_channels--;
}

static void free_channel(struct sg_channel *channel)
{
	close_descriptor(channel);
	list_remove(&channel->node);
	free(channel);
}

/* Complete all sent commands as LOST, because their responses can no longer arrive. */
static void fail_sent_calls(struct sg_channel *channel)
{
	struct list sent;

	list_init(&sent);
	list_splice(&sent, &channel->sent);
	channel->sent_count = 0;
	channel->abandoned = 0;
	while (!list_empty(&sent))
		disk_call_end(list_first(&sent, struct disk_call, node), PLANE_OUTCOME_LOST);
}

static void break_channel(struct sg_channel *channel)
{
	channel->broken = true;
	channel->source = sd_event_source_disable_unref(channel->source);
	if (!channel->job) {
		close_descriptor(channel);
		channel->broken = false;
	}
	fail_sent_calls(channel);
}

/* A command got no response from the target. Reread the device state, which may show why. */
static void refresh_state(struct sg_channel *channel)
{
	channel->running_us = 0;
	sdev_refresh(channel->disks, channel->sdev);
}

/*
 * Return true if a REPORT LUNS was sent to this device instead of LUN 0, and the target rejected it
 * because this LUN no longer exists either (ASC 25h).
 */
static bool rejects_report_luns(const struct sdev *sdev, const struct disk_call *call,
				const struct plane_result *result)
{
	struct scsi_sense sense;

	return sdev && call->command && call->report_id != 0 && sdev->disk.lun != call->copy.lun &&
	       result->outcome == PLANE_OUTCOME_RESPONSE &&
	       result->status == SCSI_CHECK_CONDITION &&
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
	struct plane_result result;

	sg_command_decode(&call->header, call->sense, &result);
	if (!call->command)
		channel->abandoned--;
	channel->sent_count--;
	if (call->is_read_retry && result.outcome == PLANE_OUTCOME_RESPONSE && result.status == 0)
		result = (struct plane_result){ .outcome = PLANE_OUTCOME_LOST };
	if (channel->sdev && result.outcome != PLANE_OUTCOME_RESPONSE)
		refresh_state(channel);
	else if (result.outcome == PLANE_OUTCOME_RESPONSE)
		channel->running_us = now_us(channel->disks);
	if (rejects_report_luns(channel->sdev, call, &result))
		retry_on_other_lun(channel->sdev, call);
	else
		disk_call_finish(call, &result);
}

/* Read one response. Returns false if no further response is expected. */
static bool read_response(struct sg_channel *channel)
{
	struct sg_io_hdr header = { .interface_id = 'S' };
	struct disk_call *call;

	if (read(channel->fd, &header, sizeof(header)) < 0) {
		if (errno != EAGAIN && errno != EINTR)
			break_channel(channel);
		return false;
	}
	call = header.usr_ptr;
	call->header = header;
	if (call->stage == CALL_SENT)
		on_response(channel, call);
	else
		call->responded = true;
	/*
	 * Avoid a second read() after a single response. A running job may have sent more commands.
	 */
	return channel->sent_count > 0 || channel->job;
}

static int on_readable(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	struct sg_channel *channel = userdata;

	channel->used_us = now_us(channel->disks);
	/* The completion callbacks may do anything except free the channel. */
	for (unsigned int i = 0; i < SG_SENT_MAX && read_response(channel); i++)
		;
	if (channel->source && (events & (EPOLLHUP | EPOLLERR)))
		break_channel(channel);
	send_waiting(channel);
	return 0;
}

static void adopt_descriptor(struct sg_channel *channel, const struct sg_send_job *job)
{
	struct disks *disks = channel->disks;

	if (!job->opens)
		return;
	if (job->fd < 0) {
		disks->open_channels--;
		return;
	}
	channel->fd = job->fd;
	if (sd_event_add_io(disks->event, &channel->source, job->fd, EPOLLIN, on_readable,
			    channel) < 0)
		channel->broken = true;
}

/* Take over a command from the job that has finished sending it. */
static void collect_sent_call(struct sg_channel *channel, struct disk_call *call)
{
	call->stage = CALL_SENT;
	if (call->error != 0) {
		disk_call_end(call, PLANE_OUTCOME_NOT_SENT);
		return;
	}
	list_append(&channel->sent, &call->node);
	channel->sent_count++;
	channel->abandoned += !call->command;
	if (call->responded)
		on_response(channel, call);
	else if (call->command) /* the wait for a worker was pathd's own delay */
		disk_call_restart_timeout(call);
}

static void on_sent(struct pool_job *pool_job)
{
	cleanup(freep) struct sg_send_job *job = container_of(pool_job, struct sg_send_job, job);
	struct sg_channel *channel = job->channel;

	channel->job = NULL;
	adopt_descriptor(channel, job);
	if (pool_job->cancelled) {
		for (size_t i = 0; i < job->count; i++)
			disk_call_free(job->calls[i]);
		return;
	}
	if (!job->known_running && job->state == DISK_RUNNING)
		channel->running_us = now_us(channel->disks);
	if (channel->sdev && !job->known_running)
		sdev_set_state(channel->disks, channel->sdev, job->state);
	for (size_t i = 0; i < job->count; i++)
		collect_sent_call(channel, job->calls[i]);
	if (!channel->sdev) {
		fail_sent_calls(channel);
		free_channel(channel);
		return;
	}
	if (channel->broken)
		break_channel(channel);
	send_waiting(channel);
}

/*
 * Return true if another descriptor may be opened. At the limit, close the least recently used idle
 * one.
 */
static bool may_open(struct disks *disks)
{
	struct sg_channel *channel;

	if (disks->open_channels < DISKS_CHANNELS_MAX)
		return true;
	list_for_each(channel, &disks->channels, node)
		if (channel->fd >= 0 && !channel->job && list_empty(&channel->sent) &&
		    list_empty(&channel->waiting)) {
			close_descriptor(channel);
			return true;
		}
	return false;
}

static struct sg_send_job *new_job(struct sg_channel *channel)
{
	struct sg_send_job *job = calloc(1, sizeof(*job));

	if (!job)
		return NULL;
	job->job.run = sg_send_run;
	job->job.done = on_sent;
	job->channel = channel;
	job->address = sdev_address(channel->sdev);
	job->sg_minor = channel->sdev->sg_minor;
	job->iscsi = channel->sdev->port->iscsi;
	job->fd = channel->fd;
	job->opens = channel->fd < 0;
	channel->disks->open_channels += job->opens;
	job->state = channel->sdev->disk.state;
	job->known_running = job->state == DISK_RUNNING &&
			     now_us(channel->disks) < channel->running_us + STATE_FRESH_US;
	memcpy(job->run_dir, channel->disks->run_dir, sizeof(job->run_dir));
	return job;
}

static void park(struct sg_channel *channel, bool parked)
{
	struct disks *disks = channel->disks;

	list_remove(&channel->node);
	list_append(parked ? &disks->parked : &disks->channels, &channel->node);
	channel->parked = parked;
}

/* A channel has become idle, so a channel that is waiting for a descriptor may get one. */
static void unpark(struct disks *disks)
{
	while (!list_empty(&disks->parked) && may_open(disks)) {
		struct sg_channel *channel = list_first(&disks->parked, struct sg_channel, node);

		park(channel, false);
		if (!list_empty(&channel->waiting)) {
			send_waiting(channel);
			break;
		}
	}
}

static bool has_no_side_effects(const struct sg_send_job *job)
{
	for (size_t i = 0; i < job->count; i++)
		if (job->calls[i]->copy.cdb[0] != SCSI_TEST_UNIT_READY &&
		    job->calls[i]->copy.cdb[0] != SCSI_INQUIRY)
			return false;
	return true;
}

static void send_waiting(struct sg_channel *channel)
{
	struct disks *disks = channel->disks;
	struct sg_send_job *job;

	if (channel->job || !channel->sdev)
		return;
	if (list_empty(&channel->waiting)) {
		if (channel->sent_count == 0)
			unpark(disks);
		return;
	}
	if (channel->sent_count >= SG_SENT_MAX)
		return;
	if (channel->fd < 0 && !may_open(disks)) {
		if (!channel->parked)
			park(channel, true);
		return;
	}
	park(channel, false);
	job = new_job(channel);
	while (job && !list_empty(&channel->waiting) &&
	       channel->sent_count + job->count < SG_SENT_MAX) {
		struct disk_call *call = list_first(&channel->waiting, struct disk_call, node);

		list_remove(&call->node);
		call->stage = CALL_SENDING;
		call->channel = channel;
		sg_command_encode(&call->copy, call->copy.data, call->sense, call, &call->header);
		job->calls[job->count++] = call;
	}
	if (!job)
		return; /* out of memory; the commands will time out */
	/* Skip the state check for a path check, which can safely wait if the device is blocked. */
	job->check = job->opens && has_no_side_effects(job);
	job->known_running |= job->check && job->state == DISK_RUNNING;
	channel->job = job;
	channel->used_us = now_us(disks);
	port_submit(disks, channel->sdev->port, PORT_QUEUE_SEND, &job->job);
}

static int on_idle_timer(sd_event_source *source, uint64_t now, void *userdata)
{
	struct disks *disks = userdata;
	struct sg_channel *channel, *after;
	uint64_t next = UINT64_MAX;

	list_for_each_safe(channel, after, &disks->channels, node) {
		if (channel->job || channel->sent_count > 0)
			continue;
		if (channel->used_us + IDLE_US <= now)
			close_descriptor(channel);
		else if (channel->fd >= 0)
			next = MIN_OF(next, channel->used_us + IDLE_US);
		if (channel->fd < 0 && list_empty(&channel->waiting)) {
			channel->sdev->channel = NULL;
			free_channel(channel);
		}
	}
	/*
	 * One run per period is enough while commands are active. Stop the timer if nothing is
	 * open.
	 */
	if (disks->open_channels == 0)
		return 0;
	sd_event_source_set_time(source, MIN_OF(next, now + IDLE_US));
	return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

static void start_idle_timer(struct disks *disks)
{
	int enabled = SD_EVENT_OFF;

	if (!disks->idle_timer)
		sd_event_add_time_relative(disks->event, &disks->idle_timer, CLOCK_MONOTONIC,
					   IDLE_US, 1000000, on_idle_timer, disks);
	else if (sd_event_source_get_enabled(disks->idle_timer, &enabled) == 0 &&
		 enabled == SD_EVENT_OFF) {
		sd_event_source_set_time_relative(disks->idle_timer, IDLE_US);
		sd_event_source_set_enabled(disks->idle_timer, SD_EVENT_ONESHOT);
	}
}

static struct sg_channel *channel_of(struct disks *disks, struct sdev *sdev)
{
	struct sg_channel *channel = sdev->channel;

	if (channel)
		return channel;
	channel = calloc(1, sizeof(*channel));
	if (!channel)
		return NULL;
	channel->disks = disks;
	channel->sdev = sdev;
	channel->fd = -1;
	list_init(&channel->waiting);
	list_init(&channel->sent);
	list_append(&disks->channels, &channel->node);
	sdev->channel = channel;
	return channel;
}

void channel_send(struct disks *disks, struct sdev *sdev, struct disk_call *call)
{
	struct sg_channel *channel = channel_of(disks, sdev);

	/*
	 * Refuse new commands while the device holds one that timed out, so that they do not
	 * accumulate.
	 */
	if (!channel || channel->abandoned > 0) {
		disk_call_refuse(call);
		return;
	}
	list_append(&channel->waiting, &call->node);
	start_idle_timer(disks);
	if (!call->copy.more)
		send_waiting(channel);
}

void channel_abandon(struct disk_call *call)
{
	struct plane_command *command = take(call->command);

	/* If a job still holds the command, it is counted in collect_sent_call() instead. */
	if (call->stage == CALL_SENT && call->channel)
		call->channel->abandoned++;
	command->done(command, &(struct plane_result){ .outcome = PLANE_OUTCOME_TIMEOUT });
}

void channel_detach(struct sg_channel *channel)
{
	struct list waiting;

	channel->sdev = NULL;
	list_init(&waiting);
	list_splice(&waiting, &channel->waiting);
	while (!list_empty(&waiting))
		disk_call_refuse(list_first(&waiting, struct disk_call, node));
	if (channel->job)
		return;
	fail_sent_calls(channel);
	free_channel(channel);
}

static void drop_calls(struct list *calls)
{
	while (!list_empty(calls))
		disk_call_free(list_first(calls, struct disk_call, node));
}

/*
 * A worker is stuck in the channel's job. Leak the channel and the commands that the job is
 * sending.
 */
static void leak_channel(struct sg_channel *channel)
{
	channel->source = sd_event_source_disable_unref(channel->source);
	for (size_t i = 0; i < channel->job->count; i++)
		sd_event_source_disable_unref(channel->job->calls[i]->deadline);
	drop_calls(&channel->sent);
	list_remove(&channel->node);
}

static void close_list(struct list *channels)
{
	while (!list_empty(channels)) {
		struct sg_channel *channel = list_first(channels, struct sg_channel, node);

		if (channel->sdev)
			channel->sdev->channel = NULL;
		drop_calls(&channel->waiting);
		if (channel->job) {
			leak_channel(channel);
			continue;
		}
		close_descriptor(channel);
		drop_calls(&channel->sent);
		free_channel(channel);
	}
}

void channels_close(struct disks *disks)
{
	close_list(&disks->channels);
	close_list(&disks->parked);
	disks->idle_timer = sd_event_source_disable_unref(disks->idle_timer);
}
