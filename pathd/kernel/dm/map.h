/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Inside the maps: one object for each published map, which compares what is wanted with what
 * the kernel was last seen to have, sends messages for what messages can do, and has the executor
 * load what they cannot. All of it belongs to the loop thread.
 */
#pragma once

#include <systemd/sd-event.h>

#include "base/list.h"
#include "kernel/maps.h"

#include "job.h"
#include "lane.h"
#include "no-path.h"

#define DM_MAPS_BUCKETS 1024

/** A path as published, and what the kernel did with it. */
struct dm_map_path {
	struct dm_maps_path published;
	bool failed;    /* by the kernel; until it is admitted anew */
	bool withdrawn; /* by dm_maps_fail_devices(); until it is published as usable */
	bool tell;      /* path_failed() is due */
	uint64_t fail_count;
	struct block_stats stats;
};

/** What was published; of a map that was only found, what is expected of it. */
struct dm_map_wish {
	char *name; /* NULL: not published yet */
	uint64_t size_sectors;
	bool read_only;
	const struct policy_ops *policy;
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms;
	struct dm_map_path *paths;
	size_t path_count;
	dev_t *others; /* disks of the unit that are no paths */
	size_t other_count;
	bool shared;
	bool holds_io;
};

/** What the kernel has, as last seen, and as messages changed it since. */
struct dm_map_kernel {
	struct device device;
	struct dm_table *table; /* NULL: no map, or a table that cannot be read */
	uint64_t making_ms; /* since then we make the device; 0: it was there before */
	uint32_t users;
	struct fault shared; /* who uses the unit beside the map; ->code 0: nobody */
	bool locked;         /* it was there before; dm_maps_hold() decides */
	bool given_up;       /* its sessions were ended before it was published */
	char found_name[DM_NAME_MAX]; /* when it was found; "": it was made by us */
	bool listed; /* when all devices were listed last */
	struct block_stats stats;
	uint64_t stats_at_ms;
};

/** What is under way. */
struct dm_map_work {
	struct job *job;      /* of the executor; NULL: none */
	struct dm_table *loading; /* what that brings to the kernel; or NULL */
	sd_event_source *timer;
	uint32_t messages;    /* sent */
	uint32_t answers;     /* to them */
	uint32_t switched_to; /* the group last asked for; 0: none since the last change */
	uint64_t first_ms;    /* the table is to be changed since then; 0: it is not */
	uint64_t last_ms;     /* last published */
	uint64_t retry_ms;    /* not loaded before */
	unsigned int failures;
	bool urgent;          /* nothing more is waited for */
	bool stale;           /* its status must be read, */
	bool reread;          /* its table too, */
	bool tell_users;      /* and its users be told */
	bool want_stats;
	bool want_others;     /* who uses the unit beside the map? */
};

/** While it has no path. */
struct dm_map_outage {
	bool starved;
	bool expired;
	uint64_t since_ms;
	struct no_path_alarm *alarm;
};

/** dm_maps_remove(). */
struct dm_map_removal {
	bool wanted;
	bool force;
	bool superseded; /* there is a new map of this identity */
	uint64_t retry_ms;   /* not tried before */
	uint64_t give_up_ms; /* open until then: in use */
};

/** What the owner will be told. */
struct dm_map_news {
	struct list node; /* in maps->news, or by itself */
	bool paths;       /* some path's ->tell */
	bool starved;
	bool expired;
	bool users;
	bool loaded;
	bool shared;
	bool kept;
	bool removed;
	bool vanished;
	struct fault trouble; /* ->code 0: none */
	struct fault why_kept;
	char told[FAULT_TEXT_MAX]; /* trouble that was told last; "" when it is over */
};

struct dm_map {
	struct list node;      /* in maps->all */
	struct list by_handle; /* in maps->by_handle[] */
	struct list by_id;     /* in maps->by_id[]; by itself while it is not published */
	struct list by_uuid;   /* in maps->by_uuid[] */
	struct list by_device; /* in maps->by_device[]; by itself while the kernel has none */
	struct dm_maps *maps;
	uint32_t handle; /* ours, never used again: what threads call it */
	uint32_t map_id; /* the owner's; valid when published */
	char uuid[DM_UUID_MAX];
	struct dm_map_wish wish;
	struct dm_map_kernel kernel;
	struct dm_map_work work;
	struct dm_map_outage outage;
	struct dm_map_removal removal;
	struct dm_map_news news;
};

struct dm_watch;

struct dm_maps {
	const struct dm_maps_events *events;
	void *owner;
	struct sd_event *event;
	char prefix[16];
	bool held;
	bool closing;
	struct list all;
	uint32_t last_handle;
	struct list by_handle[DM_MAPS_BUCKETS];
	struct list by_id[DM_MAPS_BUCKETS];
	struct list by_uuid[DM_MAPS_BUCKETS];
	struct list by_device[DM_MAPS_BUCKETS];
	struct list news;
	sd_event_source *tell;
	struct pool *executor; /* changes: a disk may keep some waiting */
	struct pool *reader;   /* lists and statuses, which wait for nothing */
	int control_fd;        /* of both */
	struct lane *lane;
	struct no_path *no_path;
	struct dm_watch *watch;
};

/* lookup.c */
struct dm_map *dm_map_by_handle(const struct dm_maps *maps, uint32_t handle);
struct dm_map *dm_map_by_id(const struct dm_maps *maps, uint32_t map_id);
/** The map that is this device. */
struct dm_map *dm_map_by_device(const struct dm_maps *maps, dev_t device);
/** Of several the one that is not being removed. */
struct dm_map *dm_map_by_uuid(const struct dm_maps *maps, const char *uuid);
/** Is a change of an earlier map of the same UUID under way? This one is updated after it. */
bool dm_map_leaving(const struct dm_map *map);
/** One that was found and not published yet; NULL: none. */
struct dm_map *dm_map_found(const struct dm_maps *maps, const char *identity);
/** NULL: no memory. */
struct dm_map *dm_map_new(struct dm_maps *maps, const char *uuid);
/** From now on it is the owner's map of this number. */
void dm_map_number(struct dm_map *map, uint32_t map_id);
/** What the kernel has by now. */
void dm_map_set_device(struct dm_map *map, const struct device *device);
/** It is found no more. */
void dm_map_unlist(struct dm_map *map);
void dm_map_free(struct dm_map *map);

/** "mpath-" or "pathd-" in front: what follows, the WWID; else NULL. */
const char *dm_map_identity(const char *uuid);

/* wish.c */
/** Takes over what is published. 0 or -ENOMEM; then nothing changed. @anew: other devices */
int dm_map_wish_take(struct dm_map *map, const struct dm_maps_config *config, bool *anew);
void dm_map_wish_clear(struct dm_map_wish *wish);
struct dm_map_path *dm_map_wish_path(struct dm_map *map, dev_t device);
/** May it carry I/O as far as is known? */
bool dm_map_path_carries(const struct dm_map_path *path);
/** Without a path, as things are. */
bool dm_map_queues(const struct dm_map *map);
/** Does it belong in the table now? Else it comes when it is found good. */
bool dm_map_has_place(const struct dm_map *map, const struct dm_maps_path *path);
/** NULL: no memory. */
struct dm_table *dm_map_wish_table(const struct dm_map *map);

/* map.c */
/** Something changed: send what can be sent, start or time what must be done. */
void dm_map_update(struct dm_map *map);
/** The same when its time has come. */
void dm_map_on_timer(struct dm_map *map);
uint64_t dm_maps_now_ms(const struct dm_maps *maps);
/** An answer to a message. */
void dm_map_on_message(void *owner, uint32_t handle, const struct dm_message *message, int result);
void dm_map_on_expired(void *owner, uint32_t handle);
/** Read its status as soon as no message is under way. */
void dm_map_look(struct dm_map *map);
/** Of a map that was only found, and whose queueing has ended: its outage begins anew. */
void dm_map_queue_again(struct dm_map *map);

/* map-job.c */
/** Without memory nothing is started: the next update tries again. */
void dm_map_start_apply(struct dm_map *map);
void dm_map_start_status(struct dm_map *map);
void dm_map_start_removal(struct dm_map *map);

/* news.c */
int news_open(struct dm_maps *maps, struct fault *fault);
/** The owner hears of it in the next turn of the loop. */
void news_add(struct dm_map *map);

/* watch.c */
int watch_open(struct dm_maps *maps, struct dm_watch **out, struct fault *fault);
void watch_close(struct dm_watch *watch);
