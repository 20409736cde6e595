/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Units and the ways to them: nexuses, paths, maps, reservations. What their files call of each other,
 * and what others call of them, file by file. They call nothing of sessions/. All of it belongs to the
 * loop thread.
 */
#pragma once

#include "manager/internal.h"

/* absent.c */
/** Its state has changed. */
void nexus_follow_absence(struct nexus *nexus);
/** It is not waited for any more. */
void nexus_absence_end(struct nexus *nexus);
/** Paths that the map lacks because their sessions have not been in since the daemon's start. */
size_t map_count_absent(const struct map *map);
/** May the unit come with a session whose units are not known yet? */
bool map_record_is_awaited(const struct manager *manager, const struct map_record *record);
/** Which of its sessions are not in. */
void map_fill_loss(const struct map *map, struct manager_loss *loss);
/** The same of a map that is not there, as far as that is why. */
void map_record_fill_loss(const struct manager *manager, const struct map_record *record,
			  struct manager_loss *loss);

/* gather.c */
/** A unit waits for its turn: many are looked at. */
void gather_begin(struct manager *manager);
/** Shall this map not be published yet? It is touched when it shall. */
bool gather_holds(struct map *map);
void gather_check(struct manager *manager);

/* no-path.c */
struct map_no_path {
	enum plane_no_path action;
	uint32_t timeout_ms; /* valid with PLANE_NO_PATH_TIMEOUT */
};
/** As set for the map, else by @config, the options of its product. */
struct map_no_path no_path_of(const struct manager *manager, const struct config_map *config,
			      const struct map_record *record);
/** When I/O that is held now begins to fail; 0: none is held, or for ever. */
uint64_t no_path_until_us(const struct map *map);
/**
 * After a reload: where it shortens the wait of I/O that waits already, the new time begins now. The file
 * that said otherwise may be missing by mistake.
 */
void no_path_spare(struct map *map);
/** Tell the plane, for a map that was there before the daemon and is not published. */
void no_path_expect(struct manager *manager, const struct map_record *record);

/* unit-record.c */
int unit_records_load(struct manager *manager, const struct store_image *image, struct fault *fault);
void unit_records_free(struct manager *manager);
/** NULL: nobody has attached or detached a unit there. */
struct unit_record *unit_record_find(struct manager *manager, const char *target, uint32_t lun);
/** In memory; @is_stored: it is on disk, or on its way there. Returns 0 or -ENOMEM. */
int unit_record_set(struct manager *manager, const struct store_unit *stored, bool is_stored);
/** The map of a unit is forgotten: so is that the unit was detached. */
void unit_records_forget(struct manager *manager, const struct map_record *map);
/** Also on disk. */
void unit_record_drop(struct manager *manager, struct unit_record *record);
/** Shall the LUN that its target lists have a path? */
bool unit_is_wanted(const struct nexus *nexus, uint64_t lun);
/** The unit said who it is: may the path stay? One that was detached may not, another one in its place may. */
bool unit_may_stay(const struct path *path);
/** Its unit is the one that is meant there, where only the LUN was named. */
void unit_record_learn(const struct path *path);
/** The target has said that its LUNs may lead to other units: so may those of detached ones. */
void units_suspect(const struct nexus *nexus);
/** Its target has no unit at this detached LUN: who comes there next may be another one. */
void unit_record_miss(struct unit_record *record);
/** The same of those that a list of its LUNs does not have. */
void units_suspect_missing(const struct nexus *nexus, const uint64_t *luns, size_t count);
/** Paths to those that are wanted there, whether the target lists them or not. */
void units_find_wanted(struct nexus *nexus);
/** The session ends for good: with the last one to its target ends what somebody had the kernel scan for. */
void units_leave(const struct nexus *nexus);
/** From now on only wanted units have paths there, or all; those that have one are wanted. */
void nexus_want_only(struct nexus *nexus, bool only_wanted);

/* unit-attach.c, unit-detach.c */
void unit_attaches_free(struct manager *manager);
void unit_detaches_free(struct manager *manager);
/** Its unit is being detached, and has no map any more: nobody may open a new one. */
bool unit_is_leaving(const struct path *path);

/* unit-disks.c: what others do to disks of the kernel's sessions */
/** Where only wanted units have paths: whose disk is there is wanted, whose disk was deleted no more. */
void units_follow_disks(struct nexus *nexus);
/** Where all have: one whose map was removed and whose disk was deleted stays away until a disk is back, */
void units_follow_removed(struct nexus *nexus);
/** or until this, for a rescan or a login. */
void units_forget_deleted(const struct nexus *nexus);
/** The plane's execute; where only wanted units have paths it makes no disk for a list, nor one that was deleted. */
void unit_execute(struct manager *manager, struct plane_command *command);
/** Has the kernel any disk of it, or need none be there to ask for a list of LUNs? */
bool units_can_be_listed(const struct nexus *nexus);
/** The disk of a LUN that has no path ends, unless somebody holds it. */
void unit_end_disk(struct nexus *nexus, uint64_t lun);
/** Disks that are there though their units were detached: of a daemon that died, or of a scan. */
void units_end_unwanted(struct nexus *nexus);
/** Where only wanted units have paths a disk is a wish, so there they end only once: when it first settles. */
void units_end_left_over(struct nexus *nexus);
/** A question was answered: the disk that was made for it alone ends. @lun: NULL: of any */
void units_end_looked_at(struct nexus *nexus, const uint64_t *lun);

/* ended-units.c */
/** The unit that was here is over; @replaced: another one answers. Its path is gone already. */
void unit_ended(struct nexus *nexus, uint64_t lun, bool replaced);
/** Is what the plane has of it to end? */
bool unit_is_ending(const struct nexus *nexus, uint64_t lun);
void units_end(struct manager *manager);
void units_free(struct manager *manager);

/* nexus.c */
/** In the lists, not attached; @nexus is zeroed but its names. @wanted_id: 0: any. -ENOSPC: too many. */
int nexus_init(struct manager *manager, struct nexus *nexus, enum nexus_kind kind, uint32_t wanted_id,
	       struct fault *fault);
/** Its paths and tasks end; out of the lists. */
void nexus_clear(struct nexus *nexus);
struct nexus *nexus_by_id(struct manager *manager, uint32_t id);
/** Somebody may want @id: who takes any gets it only when no other is left. */
void nexus_promise_id(struct manager *manager, uint32_t id);
/** It was there before: maps stay as they are until it has settled, or is given up for now. */
void nexus_await(struct nexus *nexus);
/** Nothing when it is not awaited. */
void nexus_await_no_more(struct nexus *nexus);
#define NEXUS_SUMMARY_SIZE 96
/** Its paths in a few words. */
void nexus_summarize(const struct nexus *nexus, char text[NEXUS_SUMMARY_SIZE]);
/** The nexus is there: probe what is known of it, list its units. */
void nexus_bring_up(struct nexus *nexus);
/** It is gone: so are its paths, and what runs on it. */
void nexus_take_down(struct nexus *nexus);
/** List its units in @pause_ms, or sooner where that was asked for before. */
void nexus_scan_later(struct nexus *nexus, uint32_t pause_ms);
/** The same after scan-interval: not each target tells that it has new units. */
void nexus_scan_in_time(struct nexus *nexus);
/** Does a command that names sessions mean this one? */
bool nexus_selected(const struct nexus *nexus, const struct manager_which *which);
/** The errors of such commands: -ENOENT; -EOPNOTSUPP, and why. */
int nexus_none(struct fault *fault);
int nexus_not_ours(const struct nexus *nexus, struct fault *fault);
void nexus_set_state(struct nexus *nexus, enum manager_session_state state, const char *why);
/** Has the bring-up ended? Then the state and the waiting commands follow. */
void nexus_settle(struct nexus *nexus);

/* doubt.c */
/** The plane sends nothing more to the units of this session's target. */
void doubt_begin(struct nexus *nexus, uint64_t doubts);
/** Its unit said that it is the same after all doubts up to this one, and so many inquiries had begun. */
void path_trust(struct path *path, uint64_t doubts, uint64_t inquiries);
/** At the end of a turn: ask all units who they are. */
void doubts_ask(struct manager *manager);
/**
 * Ask a unit that hears when LUNs change. A REPORT LUNS ends that word for all units, so each comes
 * after this.
 */
void doubt_hear(struct nexus *nexus);
/**
 * Ask all units soon. What one says while it is asked who it is mostly repeats what is known; but from
 * SPC-4 on targets tell a change once, to whichever unit, and that may have been it.
 */
void doubt_ask_again(struct nexus *nexus);
/** The same again and again while the nexus is up. */
void doubt_listen(struct nexus *nexus);

/* scsi-port.c */
/** One that the plane has; gone again when it has no units. Returns NULL when it cannot be. */
struct scsi_port *scsi_port_new(struct manager *manager, const struct plane_found *found);
void scsi_port_free(struct scsi_port *port);
/** Its units as the plane lists them. May free it. */
void scsi_port_list(struct scsi_port *port);
/** It has no units any more; frees it. The plane tells it again when it has units again. */
void scsi_port_end(struct scsi_port *port, const char *why);
struct scsi_port *scsi_port_find(struct manager *manager, const char *name);

/* task.c: SCSI commands to units */
#define PROBES_PER_NEXUS 8 /* our limit: a target's command window is small at first */
#define CHECKS_PER_NEXUS 32 /* our limit: their questions fit into a command window of 128, */
#define CHECKS_PER_SLOW_NEXUS 8 /* and these into one of 32 */
void task_scan(struct nexus *nexus);
void task_probe(struct path *path);
void task_check(struct path *path);
void task_port_groups(struct map *map);
/** The owner is gone; the task ends by itself without telling it. */
void task_orphan(struct task *task);
void tasks_free(struct manager *manager);

/* path.c */
struct path *path_new(struct nexus *nexus, uint64_t lun, struct fault *fault);
void path_free(struct path *path);
struct path *path_find(struct manager *manager, uint32_t path_id);
/** NULL: none. */
struct path *path_at(struct nexus *nexus, uint64_t lun);
/** A unit that has no path yet: make one and bring it up. */
void path_found(struct nexus *nexus, uint64_t lun);
/** Feed the state machine and do what it asks. The path may be freed: true while it lives. */
bool path_event(struct path *path, struct dsm_path_event *event);
/** The bring-up ended; @events: mask of dsm_event_flag seen on the way. */
void path_on_probe(struct path *path, uint32_t number, const struct dsm_unit *unit, uint32_t events,
		   const struct fault *fault);
/** @rule: NULL: GOOD. @other_unit: it did not say that it is the path's. */
void path_on_check(struct path *path, uint32_t number, const struct dsm_rule *rule,
		   bool other_unit);
/** Check it now, if it is in service. */
void path_ask(struct path *path);
/** Its timers follow another configuration. */
void path_retime(struct path *path);
void path_on_scan(struct nexus *nexus, const uint64_t *luns, size_t count);
/** An I/O or a check of ours ended so, and the path is kept or not as the rule says. */
bool path_on_rule(struct path *path, uint32_t number, const struct dsm_rule *rule, bool failed);
void path_name(const struct path *path, char text[32]);
enum manager_path_state path_state(const struct path *path);
enum policy_access path_access(const struct path *path);
void path_note(struct path *path, const char *text);
void path_start_probes(struct nexus *nexus);

/** A standby port, or a reservation, may keep it from us at first. */
static inline bool path_knows_size(const struct path *path)
{
	return path->dsm.unit.geometry.capacity_blocks != 0;
}

/** Like dsm_path_in_service(), but false for a mismatched path. */
static inline bool path_in_service(const struct path *path)
{
	return dsm_path_in_service(&path->dsm) && path->attributes.mismatch == PATH_MISMATCH_NONE;
}

/** Verified and let in by the map's reservation, in an active port group: takes reads and writes. */
bool path_carries_io(const struct path *path);

/* reservation.c: nothing of it does anything to a map that is not protected */
/** Ought maps with these options to be protected? */
bool reservation_wanted(const struct manager *manager, const struct config_map *config,
			const struct map_record *record);
/** Protect the map or not, as configured; tell the machine which paths are there. */
void reservation_follow(struct map *map);
void reservation_free(struct reservation *reservation);
/** The path leaves its map. */
void reservation_forget_path(struct path *path);
/** Something that a command met may be about keys. */
void reservation_on_rule(struct path *path, uint32_t number, const struct dsm_rule *rule);
/** The same, met while a path was brought up. */
void reservation_suspect(struct map *map);
/** Ought the map to be protected, and cannot: no key, or the unit has no reservations? */
const char *reservation_missing(const struct map *map);
/** A conflict was met, and the keys are being looked at. */
bool reservation_checks(const struct map *map);
/** Paths are being registered. */
bool reservation_joins(const struct map *map);
/** Did another node take this one's keys away? @reservation: NULL: no. */
bool reservation_is_fenced(const struct reservation *reservation);
/** Why @map's reservation keeps this node out, and in which state that is; NULL: it does not. */
const char *reservation_obstacle(const struct map *map, enum dsm_reservation_state *state);
void reservation_fill_table(const struct map *map, struct map_table *table);
/** Not yet known of some map whether its paths may be used. */
bool reservations_pending(const struct manager *manager);

/* scsi.c */
/** The plane is closed. */
void scsi_passes_free(struct manager *manager);
/** Is a question of somebody on its way, for which the kernel may have made this disk? */
bool scsi_looks_at(const struct nexus *nexus, uint64_t lun);

/* map-place.c */
/** Put a probed path into its map, made if there is none; the path may stay without. */
void map_place_path(struct path *path);
/** The map ends: nobody is taken for its unit any more. */
void map_end_refusals(const struct map *map);
/** Its session has logged in anew: the path leaves its map if that was with less than before. */
void map_doubt_path(struct path *path);
/** It has ended, and its unit is not to be used: its paths look for another place. */
void map_disband(struct map *map);
void map_place_again(struct manager *manager);
/** Those that wait for the map. */
void map_place_waiting(const struct map *map);
/** In no map, and why; @hint: static, what can be done. */
void map_refuse_path(struct path *path, const char *why, const char *hint);
/** Removes a path from its map, and lets map_choose_lun() decide on it again. */
void map_evict_path(struct path *path);

/* map-lun.c */
enum lun_choice {
	LUN_USE,
	LUN_SKIP,   /* it is a duplicate and was reported, or other LUNs must be probed first */
	LUN_VERIFY, /* it is a duplicate that may join if mark_begin() finds the same logical unit */
};
extern const char duplicate_lun_hint[];
/**
 * Decides whether the LUN number of @path may be used for its map. @map: NULL if there is none yet.
 * Unless the result is LUN_USE, the path is added to its nexus's list of skipped paths.
 */
enum lun_choice map_choose_lun(struct map *map, const struct config_map *config, struct path *path);
/** Stores the LUN numbers that the map's paths use, if they have changed. */
void map_store_luns(struct map *map);
/** Returns whether the target and LUN of @path show that it leads to the map's logical unit. */
bool map_knows_lun(const struct map *map, const struct path *path);
/** Returns whether a skipped path waits for @member, a path in a map, to report its WWID again. */
bool map_has_unconfirmed_duplicate(const struct path *member);
/** Adds an entry in memory only. Returns NULL if out of memory. */
struct store_map_lun *map_record_add_lun(struct map_record *record, const struct store_map_lun *lun);
/** Places the skipped paths again. Call when a probe or scan has finished. */
void nexus_place_skipped(struct nexus *nexus);
/** Allows renumbering again for maps whose duplicate LUNs are gone. Call when all LUNs are probed. */
void nexus_clear_duplicates(struct nexus *nexus);

/* map-mark.c */
/**
 * The path shows the map's unit, but its target is new there: does it lead to the same one? The path waits,
 * and is placed again when that is known.
 */
void mark_begin(struct map *map, struct path *path);
extern const char mark_hint[]; /* what can be done where it does not */
/** Nothing when there is none. */
void mark_end(struct path *path);

/* map-storage.c */
/** The identity as every node sees it: without a number of its target. */
void map_record_shown(const struct map_record *record, char wwid[STORE_WWID_SIZE]);
/** Make it known by what its unit shows, where its WWID is more than that. */
void map_record_list_shown(struct manager *manager, struct map_record *record);
void map_record_unlist_shown(struct manager *manager, struct map_record *record);
/** Its target; of ports without a lasting name, the transport. */
const char *nexus_storage(const struct nexus *nexus);
/** Are units that look the same on both one, though others in the world may look so, too? */
bool nexus_same_storage(const struct nexus *nexus, const struct nexus *other);
bool map_is_of_storage(const struct map *map, const struct nexus *nexus);
/** What is kept of the map that the path's unit had before. NULL: it had none. */
struct map_record *map_record_for(struct manager *manager, const struct path *path);
/** The WWID of a new map: the unit's, or where that is taken, with a number behind it. */
int map_identity_new(struct manager *manager, const struct path *path, char wwid[STORE_WWID_SIZE],
		     struct fault *fault);
/**
 * Does @identity mean this unit on every host? Of units that show the same one, each host has another
 * one without a number.
 */
bool map_record_is_meant(const struct manager *manager, const struct map_record *record,
			 const char *identity);
/** An order of units that is the same on all hosts, as strcmp(). */
int map_compare_units(const struct map *map, const struct map *other);

/* map-trust.c */
/** May the path's target show the unit? @map: of the record; NULL: none is there. -EACCES: see @fault. */
int map_record_admits(const struct map_record *record, const struct map *map,
		      const struct config_map *config, const struct path *path,
		      struct fault *fault);
/** Must it be seen first that the path's target has the same unit? */
bool map_record_doubts(const struct map_record *record, const struct config_map *config,
		       const struct path *path);
/** A target has shown the map's unit: kept for ever. */
void map_remember_target(struct map *map, struct nexus *nexus);
/** Has this target shown the map's unit? */
bool map_record_knows(const struct map_record *record, const char *target_name);

/* refusal.c */
/**
 * In the status until refusal_end(). @refusal: the owner's; @hint: static, what can be done
 * @event: identifies the condition; must not be EVENT_OF_STATE
 */
void refusal_keep(struct manager *manager, struct refusal **refusal, enum event event,
		  const char *noun, const char *name, const char *reason, const char *hint);
/** What it is about has another name; NULL: nothing. */
void refusal_rename(struct refusal *refusal, const char *noun, const char *name);
/** Nothing when there is none. */
void refusal_end(struct refusal **refusal);

/* map-complaints.c */
/** A command to its unit has ended so. */
void map_hear_complaint(struct map *map, const struct dsm_rule *rule);
/** The map has another name. */
void map_rename_complaints(struct map *map);
void map_end_complaints(struct map *map);

/* map.c */
/** A map of the unit that the path shows, which has none. NULL: see @fault. */
struct map *map_new(const struct path *path, struct fault *fault);
/** Units grow under one path first: ask the others again, then try this one again. */
void map_ask_again(struct map *map);
void map_remove_path(struct path *path);
/** One that was removed by command is published again. */
void map_show(struct map *map);
void map_touch(struct map *map); /* its table must be looked at again */
/** Which is not touched any more; NULL: there is none. */
struct map *maps_next_touched(struct manager *manager);
/**
 * Its table, and all that follows from what has happened. May free it. @may_open: it may be made, where the
 * plane does not have it yet. Publishing may touch maps again (a marginal path comes in): bounded by their
 * changes of state.
 */
void map_reconcile(struct map *map, bool may_open);
struct map *map_by_id(struct manager *manager, uint32_t map_id);
/** One of its paths; NULL: it has no such path. */
struct path *map_path(const struct map *map, uint32_t path_id);
/** Does one of its paths lead to this target? */
bool map_has_target(const struct map *map, const char *target_name);
/** What the kernel calls it, in @name; "" while it has none. */
const char *map_device(const struct map *map, char name[32]);
struct map *map_find(struct manager *manager, const char *name);
void map_free(struct map *map);
void map_note(struct map *map, const char *text);
size_t map_usable(const struct map *map, const struct path *but);
/** Paths to controllers that are there, but do not own the unit. */
size_t map_disowned(const struct map *map);
void map_read_config(struct map *map);
/** What config_map says about paths. */
void path_config_from(const struct config_map *config, struct dsm_path_config *out);
/** Counts the paths for which path_in_service() is true, in constant time. */
size_t map_in_service(const struct map *map);

/* map-attributes.c */
/** Recomputes the map's size, write protection and limits, and which of its paths are mismatched. */
void map_update_attributes(struct map *map);
/** Call when @path has joined its map. */
void map_attributes_on_join(struct path *path);
/**
 * Call after each successful probe of a path that is in a map.
 * @changed: its size or write protection differs from the previous probe
 * @was_verified: the previous probe was on the same connection, and through an active port
 */
void map_attributes_on_probe(struct path *path, bool changed, bool was_verified);
/** Probes a mismatched path after each path check: targets need not send a unit attention. */
void map_attributes_on_check(struct path *path);

/* map-commands.c */
/** No path is left, and no user as far as is known. The map may be freed. */
void map_retire(struct map *map);
/** Out of the plane, for a logout that waits for it; map_show() brings it back. */
void map_leave(struct map *map);
/** The plane was asked to end it: it refuses, or has done it. */
void map_on_kept(struct map *map, struct fault *fault); /* @fault gets the map's name */
/** As manager_map_rename(), whatever a file says. */
int map_rename(struct map *map, const char *name, const struct manager_reply *reply, struct fault *fault);
void map_on_gone(struct map *map);
/** The plane cannot make it as published. */
void map_on_trouble(struct map *map, const struct fault *fault);
/** Somebody uses its unit beside it; ->code 0: no more. */
void map_on_shared(struct map *map, const struct fault *fault);

/* map-device.c */
/** By its name, and with a path that carries I/O. */
bool map_can_be_opened(const struct map *map);
/** The map is new, or has another name: somebody may wait until it can be opened. */
void map_await_device(struct map *map);
/** One of those that count, which has a usable path, and cannot be opened yet; NULL: there is none. */
const struct map *map_without_device(struct manager *manager,
				     bool (*counts)(const void *owner, const struct map *map),
				     const void *owner);
/** Answer commands again in a moment; false: no memory. */
bool map_devices_look_again(struct manager *manager);

/* known.c: maps that are made at boot */
/** Reads their file, and has the plane keep others from their disks. Blocks. */
int known_load(struct manager *manager, struct fault *fault);
void known_free(struct manager *manager);
/** After each change of the map. */
void known_follow(const struct map *map);
/** The unit is not pathd's any more. */
void known_forget(struct manager *manager, const char *wwid);
/** The name of its map; NULL: the unit is not known. "": it has none yet. */
const char *known_name(const struct manager *manager, const char *wwid);
/** This is the early daemon, and the unit is left to the next one. */
bool known_defers(const struct path *path);

/* map-views.c */
/** By command: its paths stay, and bring it back when they are found again. */
bool map_is_removed(const struct map *map);
bool map_has_no_path(const struct map *map);

/* map-wish.c */
/** There is another configuration, */
void map_records_read_wishes(struct manager *manager);
/** or the record is new. */
void map_record_read_wish(struct manager *manager, struct map_record *record);
/** What counts for the map: a file's word before that of commands. */
void map_record_settings(const struct map_record *record, struct store_map *out);
/** A new map has the name that a file gives it, or its first path; false: none does, or another map has it. */
bool map_record_take_name(const struct path *path, struct map_record *record);
/** Does a file say that no map is made of the unit? */
bool map_record_excluded(const struct map_record *record);
/** An earlier daemon left it in the kernel, and this one has not taken it over yet. */
bool map_was_there(const struct manager *manager, const char *wwid);
/**
 * Is there none to be made of the unit that the path shows? One that was there goes on: somebody may have it
 * open, and a reload ends it when it can.
 */
bool map_excludes(const struct path *path);
/** May a command give it this name? -EPERM: a file says another one. */
int map_record_may_name(const struct map_record *record, const char *name, struct fault *fault);
/** May a command set these? @fields: mask of store_map_field. -EPERM: a file says @what they are. */
int map_record_may_set(const struct map_record *record, unsigned int fields, const char *what,
		       struct fault *fault);

/* map-plan.c */
/** As set for the map, else as pathd.conf says. */
enum policy_failback map_failback(const struct map *map);
void map_fill_unit(const struct map *map, struct plane_unit *unit);
void map_plan(struct map *map);
bool map_publish(struct map *map);
bool map_asymmetric(const struct map *map);
void map_choose_policy(struct map *map);

/* reservation-fences.c */
/** In memory only, in the place of the one of the same victim. Returns 0 or -ENOMEM. */
int map_record_add_fence(struct map_record *record, const struct store_fence *stored);
/** The fence that keeps this node out; NULL: none is known. */
const struct store_fence *reservation_suffered(const struct reservation *reservation);

/* map-record.c */
/** The system itself is on it; see state/system-maps.h. */
bool map_record_is_system(const struct manager *manager, const struct map_record *record);
int map_records_load(struct manager *manager, const struct store_image *image,
		     struct fault *fault);
void map_records_free(struct manager *manager);
/** So that a unit can find it. */
void map_record_list(struct manager *manager, struct map_record *record);
/** No unit finds it any more; no map may use it. */
void map_record_unlist(struct manager *manager, struct map_record *record);
void map_record_free(struct map_record *record);
struct map_record *map_record_find(struct manager *manager, const char *wwid);
/** @name: name, alias or WWID */
bool map_record_is_called(const struct map_record *record, const char *name);
/** The one that is called so; NULL: none is. */
struct map_record *map_record_called(struct manager *manager, const char *name);
/** A record for a new unit: name chosen, not yet stored. NULL: see @fault. */
struct map_record *map_record_new(const struct path *path, const struct config_map *config,
				  struct fault *fault);
/** In memory only. NULL: there is none. */
struct store_map_target *map_record_add_target(struct map_record *record,
					       const struct nexus *nexus);
bool map_name_taken(struct manager *manager, const char *name, const struct map_record *but);
/** Another name, alias and settings. */
void map_record_change(struct manager *manager, struct map_record *record,
		       const struct store_map *stored);
const struct store_path *map_record_path(const struct map_record *record,
					 const struct nexus *nexus);
