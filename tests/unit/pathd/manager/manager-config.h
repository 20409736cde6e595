/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Replaces the configuration of the fixture's manager. Include <cmocka.h> first. */
#pragma once

#include "config/config-objects.h"
#include "config/secrets.h"
#include "manager-fixture.h"

/** Returns the configuration in @text, with the fixture's own short timers. */
static inline struct config *parse_config(const struct fixture *fixture, const char *text)
{
	const struct config *before = fixture->config;
	struct fault fault = { 0 };
	struct config *loaded;

	if (config_load_text("storage.conf", text, &loaded, &fault) < 0)
		fail_msg("%s", fault.text);
	if (loaded->config_objects &&
	    config_objects_read_secrets(loaded->config_objects, fixture->key, 0, &fault) < 0)
		fail_msg("%s", fault.text);
	loaded->claim.transports = before->claim.transports;
	loaded->session = before->session;
	return loaded;
}

/** Loads @text as the new configuration. */
static inline void load_config(struct fixture *fixture, const char *text)
{
	struct config *before = fixture->config;

	fixture->config = parse_config(fixture, text);
	manager_reconfigure(fixture->manager, fixture->config);
	config_free(before);
}
