/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "iscsi-sessions.h"

#include <stdlib.h>
#include <string.h>

/* Gets N from the last component "@prefix N" of @path. The root directory may have such names too. */
static bool find_component(const char *path, const char *prefix, uint32_t *out)
{
	bool found = false;

	for (const char *at = strstr(path, prefix); at; at = strstr(at + 1, prefix)) {
		const char *digits = at + strlen(prefix);
		const size_t length = strspn(digits, "0123456789");

		if (length > 0 && (digits[length] == '/' || digits[length] == '\0')) {
			*out = (uint32_t)strtoul(digits, nullptr, 10);
			found = true;
		}
	}
	return found;
}

uint32_t kernel_session_in_path(const char *path)
{
	uint32_t sid = 0;

	find_component(path, "session", &sid);
	return sid;
}

struct files kernel_sessions_list(const char *root)
{
	return files_list("%s/sys/class/iscsi_session", root);
}

uint32_t kernel_sessions_next(struct files *sessions)
{
	return kernel_session_in_path(files_next(sessions) ?: "");
}

struct file_text kernel_session_read(const char *root, uint32_t sid, const char *name)
{
	return file_line(KERNEL_SESSION_DIR "/%s", root, sid, name);
}

struct file_text kernel_connection_read(const char *root, uint32_t sid, const char *name)
{
	return file_line(KERNEL_CONNECTION_DIR "/%s", root, sid, name);
}

/* The session's directory is a link to …/hostH/sessionS/iscsi_session/sessionS. */
bool kernel_session_host(const char *root, uint32_t sid, uint32_t *host)
{
	return find_component(file_link(KERNEL_SESSION_DIR, root, sid).text, "/host", host);
}

static struct file_text read_host(const char *root, uint32_t sid, const char *class,
				  const char *name)
{
	uint32_t host;

	if (!kernel_session_host(root, sid, &host))
		return (struct file_text){};
	return file_line("%s/sys/class/%s/host%u/%s", root, class, host, name);
}

struct file_text kernel_session_read_host(const char *root, uint32_t sid, const char *name)
{
	return read_host(root, sid, "iscsi_host", name);
}

struct file_text kernel_session_driver(const char *root, uint32_t sid)
{
	const struct file_text driver = read_host(root, sid, "scsi_host", "proc_name");

	if (strcmp(driver.text, "iscsi_tcp") == 0)
		return (struct file_text){ "tcp" };
	if (strcmp(driver.text, "iscsi_iser") == 0)
		return (struct file_text){ "iser" };
	return driver;
}

struct iscsi_address kernel_session_portal(const char *root, uint32_t sid)
{
	const long long tag = file_number(kernel_session_read(root, sid, "tpgt"), -1);
	struct iscsi_address portal = {
		.port = (uint16_t)file_number(kernel_connection_read(root, sid, "persistent_port"),
					      0),
		.has_tag = tag >= 0,
		.tag = tag >= 0 ? (uint16_t)tag : 0,
	};

	FILE_TEXT_COPY(portal.host, kernel_connection_read(root, sid, "persistent_address"));
	return portal;
}

long long kernel_session_creator(const char *root, uint32_t sid)
{
	return file_number(kernel_session_read(root, sid, "creator"), -1);
}

struct file_text kernel_session_mark(const char *root, uint32_t sid)
{
	const struct file_text name = kernel_session_read_host(root, sid, "initiatorname");

	return strncmp(name.text, "pathd:", strlen("pathd:")) == 0 ? name : (struct file_text){};
}

struct files kernel_session_disks(const char *root, uint32_t sid)
{
	return files_find(KERNEL_SESSION_DIR "/device/target*/*/block/sd*", root, sid);
}
