/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A host's default initiator name: open-iscsi's name if it has one, otherwise a new unique name. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fault.h"

#include "host-name.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

int host_name_file_value(const char *path, const char *key, char value[HOST_NAME_VALUE_SIZE])
{
	cleanup(fclosep) FILE *file = fopen(path, "re");
	char line[HOST_NAME_VALUE_SIZE];

	if (!file)
		return -errno;
	while (fgets(line, sizeof(line), file)) {
		const char *text = strchr(line, '=');
		int length;

		if (!text ||
		    strncmp(line + strspn(line, " \t" BYTE_ORDER_MARK), key, strlen(key)) != 0)
			continue;
		text += 1 + strspn(text + 1, " \t");
		/* A name has no spaces, so what follows it is a comment. An alias may have them. */
		length = (int)(strcmp(key, "InitiatorName") == 0 ? strcspn(text, " \t")
								 : strlen(text));
		while (length > 0 && isspace((unsigned char)text[length - 1]))
			length--;
		if (length > 0) {
			snprintf(value, HOST_NAME_VALUE_SIZE, "%.*s", length, text);
			return 0;
		}
	}
	return -ENOENT;
}

int host_name_read(const char *path, char out[ISCSI_NAME_SIZE], struct fault *fault)
{
	char name[HOST_NAME_VALUE_SIZE];
	const int code = host_name_file_value(path, "InitiatorName", name);

	if (code == -ENOENT)
		return fault_set(fault, code, "no initiator name in %s", path);
	if (code < 0)
		return fault_set(fault, code, "%s", strerror(-code));
	if (iscsi_name_normalize(name, out, fault) < 0)
		return -EINVAL;
	strcpy(out, name);
	return 0;
}

int host_name_generate(char out[ISCSI_NAME_SIZE], struct fault *fault)
{
	char host[ISCSI_HOST_SIZE] = "";
	uint64_t random;

	gethostname(host, sizeof(host) - 1);
	if (getrandom(&random, sizeof(random), 0) != sizeof(random))
		return fault_set(fault, -errno, "cannot generate a random initiator name: %s",
				 strerror(errno));
	iscsi_name_of_host(host, random, out);
	return 0;
}
