/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A host's default initiator name: open-iscsi's name if it has one, otherwise a new unique name. */
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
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

static const char *full_name(const struct hostent *entry, const char *host)
{
	const size_t length = strlen(host);
	const char *name = entry->h_name;

	for (char **alias = entry->h_aliases; name; name = *alias++)
		if (strncasecmp(name, host, length) == 0 && name[length] == '.')
			return name;
	return NULL;
}

/* Qualify a short host name from /etc/hosts. DNS is not used, because it may not respond. */
static void add_domain(char host[ISCSI_HOST_SIZE])
{
	const struct hostent *entry;
	const char *name = NULL;

	sethostent(0);
	while (!name && (entry = gethostent()))
		name = full_name(entry, host);
	if (name)
		snprintf(host, ISCSI_HOST_SIZE, "%s", name);
	endhostent();
}

int host_name_generate(char out[ISCSI_NAME_SIZE], struct fault *fault)
{
	const time_t now = time(NULL);
	char host[ISCSI_HOST_SIZE] = "";
	uint64_t random;
	struct tm day;

	gethostname(host, sizeof(host) - 1);
	if (!strchr(host, '.'))
		add_domain(host);
	gmtime_r(&now, &day);
	if (iscsi_name_of_host(host, (unsigned int)day.tm_year + 1900, (unsigned int)day.tm_mon + 1,
			       out, NULL) == 0)
		return 0;
	if (getrandom(&random, sizeof(random), 0) != sizeof(random))
		return fault_set(fault, -errno, "cannot generate a random initiator name: %s",
				 strerror(errno));
	iscsi_name_local(random, out);
	return 0;
}
