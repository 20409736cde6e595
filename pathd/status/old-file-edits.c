/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "old-file-edits.h"

#include <inttypes.h>
#include <json-c/json.h>
#include <sys/stat.h>

#include "base/whole-file.h"
#include "host/host-name.h"
#include "maps/identity/identity.h"
#include "monitors.h"
#include "pathd/conflict.h"
#include "pathd/wwids-file.h"
#include "problem-list.h"
#include "util/json-members.h"
#include "util/memory.h"
#include "util/pool.h"
#include "util/text-file.h"

#define DIGESTS_FORMAT "%" PRIx64 " %" PRIx64 " %" PRIx64 "\n"

/* Owned by the pool job, whose thread can outlive the manager if the disk hangs. */
struct check {
	struct pool_job job;
	struct list node;        /* in manager->monitors->old_files.checks */
	struct manager *manager; /* NULL: the manager has closed */
	struct config_daemon config;
	char node_name[ISCSI_NAME_SIZE];
	struct {
		enum old_file file;
		bool has_applied;
		uint64_t applied;
		old_file_fn done;
		void *owner;
	} request;
	uint64_t digests[OLD_FILE_COUNT];
	uint64_t version;    /* of request.file; see old_file_version() */
	unsigned int edited; /* a bit for each file */
	uint64_t wwids_changed_ns;
	int store_error;
};

/* ---- in the worker thread ---- */

/* An edit needs no report if another program reads the file, or if the unused file was removed. */
static bool is_in_effect(const struct check *check, enum old_file file)
{
	const bool has_front_ends = check->config.replaces_iscsiadm;
	char name[ISCSI_NAME_SIZE];

	if (file == OLD_MULTIPATH_CONF)
		return check->config.coexist_with_multipathd ||
		       (check->digests[file] == 0 && !has_front_ends);
	if (check->digests[file] == 0 || (!has_front_ends && conflict_find_process("", "iscsid")))
		return true;
	if (file == OLD_ISCSID_CONF)
		return has_front_ends;
	return host_name_read(HOST_NAME_FILE, name, &(struct fault){ 0 }) == 0 &&
	       strcmp(name, check->node_name) == 0;
}

/*
 * Stores the digest of the version that the client has applied. A client must not set the digest of
 * a file with secrets directly, because the reply would show whether it had guessed the contents.
 */
static void apply_request(struct check *check, uint64_t *applied)
{
	const enum old_file file = check->request.file;

	check->version = old_file_version("", file, check->digests[file]);
	if (!check->request.has_applied)
		return;
	if (check->request.applied == check->version)
		*applied = check->digests[file];
	else if (file != OLD_ISCSID_CONF)
		*applied = check->request.applied;
}

static void compare_digests(struct check *check, const char *path)
{
	char before[64], after[64], temporary[CONFIG_PATH_MAX + 32];
	const int length = (int)text_file_line(AT_FDCWD, path, before, sizeof(before));
	uint64_t applied[OLD_FILE_COUNT] = { 0 };
	const bool is_first = length < 0 || sscanf(before, DIGESTS_FORMAT, &applied[0], &applied[1],
						   &applied[2]) != 3;

	if (length < 0 && length != -ENOENT) {
		check->store_error = length;
		return;
	}
	for (enum old_file file = 0; file < OLD_FILE_COUNT; file++) {
		if (old_file_digest("", file, &check->digests[file]) < 0)
			continue;
		if (file == check->request.file)
			apply_request(check, &applied[file]);
		if (is_first || check->digests[file] == applied[file] || is_in_effect(check, file))
			applied[file] = check->digests[file];
		check->edited &= ~(1U << file);
		check->edited |= (unsigned int)(applied[file] != check->digests[file]) << file;
	}
	snprintf(after, sizeof(after), DIGESTS_FORMAT, applied[0], applied[1], applied[2]);
	snprintf(temporary, sizeof(temporary), "%s.new", path);
	if (is_first || strncmp(before, after, strlen(before)) != 0 ||
	    after[strlen(before)] != '\n')
		check->store_error = whole_file_write(AT_FDCWD, temporary, path, after, 0600);
}

static void run_check(struct pool_job *job)
{
	struct check *check = container_of(job, struct check, job);
	char path[CONFIG_PATH_MAX + 16];
	struct stat wwids;

	snprintf(path, sizeof(path), "%s/old-files", check->config.state_dir);
	compare_digests(check, path);
	if (stat(WWIDS_FILE_DIR "/" WWIDS_FILE_NAME, &wwids) == 0)
		check->wwids_changed_ns = (uint64_t)wwids.st_ctim.tv_sec * 1000000000 +
					  (uint64_t)wwids.st_ctim.tv_nsec;
}

/* ---- in the main loop ---- */

/* Sessions and registrations belong to the initiator name. */
static const char *why_name_must_stay(const struct manager *manager)
{
	const struct map_record *record;
	const struct nexus *nexus;

	list_for_each(record, &manager->maps->records, node)
		if (record->reservation.intent == DSM_RESERVATION_REGISTERED ||
		    record->caller_key.key != 0)
			return "this node has registered reservation keys; unregister them first";
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus->kind == NEXUS_ISCSI && nexus->ever_connected &&
		    !*(*nexus->options)->own_name)
			return "sessions use the current name; log out of them first";
	return NULL;
}

static void reply(const struct check *check)
{
	const enum old_file file = check->request.file;
	struct json_object *out = NULL;
	struct fault fault = { 0 };
	char digest[20];

	if (check->store_error < 0 && check->request.has_applied) {
		fault_set(&fault, check->store_error, "cannot write %.200s/old-files: %s",
			  check->config.state_dir, strerror(-check->store_error));
	} else {
		out = json_object_new_object();
		snprintf(digest, sizeof(digest), "%" PRIx64, check->version);
		put_flag(out, "edited", check->edited >> file & 1);
		put_text(out, "digest", digest);
		put_text_if(out, "refusal",
			    file == OLD_INITIATOR_NAME ? why_name_must_stay(check->manager) : NULL);
	}
	check->request.done(check->request.owner, out, &fault);
}

static void on_checked(struct pool_job *job)
{
	cleanup(freep) struct check *check = container_of(job, struct check, job);
	struct old_files *files = check->manager ? &check->manager->monitors->old_files : NULL;

	if (!files)
		return;
	list_remove(&check->node);
	for (enum old_file file = 0; file < OLD_FILE_COUNT; file++)
		if ((check->edited & ~files->edited) >> file & 1)
			named_event(check->manager, EVENT_OLD_FILE_EDITED, MANAGER_EVENT_NOTICE,
				    "daemon", old_file_paths[file], "the file was edited");
	files->edited = check->edited;
	if (files->wwids_changed_ns != check->wwids_changed_ns)
		wwids_file_read(check->manager);
	files->wwids_changed_ns = check->wwids_changed_ns;
	if (check->request.done)
		reply(check);
}

void old_file_check(struct manager *manager, enum old_file file, const uint64_t *applied,
		    old_file_fn done, void *owner)
{
	struct old_files *files = &manager->monitors->old_files;
	struct check *check = memory_new(sizeof(*check));

	*check = (struct check){
		.job = { .run = run_check, .done = on_checked, .queue = POOL_QUEUE_FILES },
		.manager = manager,
		.config = manager->setup.config->daemon,
		.request = { file, applied != NULL, applied ? *applied : 0, done, owner },
		.edited = files->edited,
	};
	strcpy(check->node_name, manager->node.name);
	list_append(&files->checks, &check->node);
	pool_submit(manager->setup.pool, &check->job);
}

void old_files_poll(struct manager *manager)
{
	if (list_empty(&manager->monitors->old_files.checks))
		old_file_check(manager, 0, NULL, NULL, NULL);
}

void old_files_add_problems(const struct manager *manager, struct problem_list *list)
{
	for (enum old_file file = 0; file < OLD_FILE_COUNT; file++) {
		char hint[160];
		const struct problem_report report = {
			.kind = PROBLEM_CONFIGURATION,
			.object = old_file_paths[file],
			.what = old_file_paths[file],
			.event = EVENT_OLD_FILE_EDITED,
			.hint = hint,
			.code = ESTALE,
			.manual = true,
		};

		if (!(manager->monitors->old_files.edited >> file & 1))
			continue;
		snprintf(
			hint, sizeof(hint),
			"run `pathctl import --edited %s`, which applies the edit or prints why it cannot",
			report.object);
		problem_add(list, &report, "an edit is not in effect, or only in part");
	}
}

void old_files_close(struct manager *manager)
{
	struct check *check;

	while ((check = list_pop(&manager->monitors->old_files.checks, struct check, node)))
		check->manager = NULL;
}
