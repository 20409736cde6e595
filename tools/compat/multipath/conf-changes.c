/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "conf-changes.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"

#include "lib/call.h"
#include "lib/json.h"

#define FILE_NAME "/etc/multipath.conf"
#define COMMAND "pathctl import --edited " FILE_NAME
#define TIMEOUT_MS 30000

int conf_apply_edit(const char *socket, struct fault *fault)
{
	struct json_object *parameters = json_object_new_object();
	cleanup(json_putp) struct json_object *state = NULL;
	char reason[FAULT_TEXT_MAX] = "pathctl has failed";
	FILE *output;

	json_add_text(parameters, "path", FILE_NAME);
	if (pathd_call(socket, "CheckOldFile", parameters, TIMEOUT_MS, &state, fault) < 0)
		return fault->code;
	if (!flag_of(state, "edited"))
		return 0;
	output = popen("PATH=$PATH:/usr/bin:/usr/sbin " COMMAND " 2>&1", "re");
	if (output && fgets(reason, sizeof(reason), output))
		while (getc(output) != EOF)
			continue;
	if (output && pclose(output) == 0)
		return 0;
	reason[strcspn(reason, "\n")] = '\0';
	return fault_set(fault, -EINVAL, "%.240s; for details, run `" COMMAND "`", reason);
}
