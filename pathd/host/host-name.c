/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A host's default initiator name: open-iscsi's name if it has one, otherwise a new unique name. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fault.h"

#include "host-name.h"

int host_name_read(const char *path, char out[ISCSI_NAME_SIZE], struct fault *fault)
{
	static const char key[] = "InitiatorName=";
	cleanup(fclosep) FILE *file = fopen(path, "re");
	char line[512];

	if (!file && errno != ENOENT)
		return fault_set(fault, -errno, "%s", strerror(errno));
	while (file && fgets(line, sizeof(line), file))
		if (strncmp(line, key, strlen(key)) == 0) {
			line[strcspn(line, " \t\r\n")] = '\0';
			return iscsi_name_normalize(line + strlen(key), out, fault);
		}
	return fault_set(fault, -ENOENT, "no initiator name in %s", path);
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
