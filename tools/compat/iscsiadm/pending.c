/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "pending.h"

#include <errno.h>
#include <fcntl.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "daemon-call.h"
#include "lib/json.h"
#include "lib/open-iscsi/record.h"

static const char *pending_path(const struct adm *adm, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/pathd.pending", adm->directory);
	return path;
}

static int send_call(struct json_object *entry, struct fault *fault)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };

	adm_call_begin(&call, text_of(entry, "method"),
		       json_object_get(member_of(entry, "parameters")));
	if (adm_call_end(&call, ADM_QUERY_TIMEOUT_MS) == 0 && member_of(call.reply, "fault"))
		adm_fault_read(member_of(call.reply, "fault"), &call.fault);
	*fault = call.fault;
	return fault->code;
}

/* The entry can contain CHAP secrets. The leading newline ends a line that a crash truncated. */
static int append(const char *path, struct json_object *entry, struct fault *fault)
{
	cleanup(closep) const int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0 || dprintf(fd, "\n%s", json_object_to_json_string(entry)) < 0 || fsync(fd) < 0)
		return fault_set(fault, -errno, "cannot write %s: %m", path);
	*fault = (struct fault){ 0 };
	return 0;
}

int adm_pending_call(const struct adm *adm, const char *method, struct json_object *parameters,
		     struct fault *fault)
{
	cleanup(json_putp) struct json_object *entry = json_object_new_object();
	char path[PATH_MAX];

	json_add_text(entry, "method", method);
	json_object_object_add(entry, "parameters", parameters);
	if (access(pending_path(adm, path), F_OK) == 0 ||
	    (send_call(entry, fault) < 0 && adm_daemon_is_unavailable(fault)))
		append(path, entry, fault);
	return fault->code;
}

/* Sending a call again is harmless, so the file stays complete until all of them are sent. */
bool adm_pending_send(const struct adm *adm)
{
	cleanup(fclosep) FILE *file = NULL;
	cleanup(freep) char *line = NULL;
	cleanup(closep) int lock = -1;
	char path[PATH_MAX];
	size_t size = 0;

	if (access(pending_path(adm, path), W_OK) < 0)
		return true;
	lock = record_lock(adm->directory, NULL);
	if (lock < 0)
		return false;
	file = fopen(path, "re");
	while (file && getline(&line, &size, file) > 0) {
		cleanup(json_putp) struct json_object *entry = json_tokener_parse(line);
		struct fault fault = { 0 };

		if (entry)
			send_call(entry, &fault);
		if (adm_daemon_is_unavailable(&fault))
			return false;
		if (fault.code < 0 && fault.code != -ENOENT)
			adm_error(adm, ADM_DONE,
				  "warning: cannot apply an earlier change of a node record: %s",
				  fault.text);
	}
	if (file)
		unlink(path);
	return true;
}
