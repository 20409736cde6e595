/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the configuration file parser. Every input must either be accepted with all values in
 * range, or be rejected with an error message that contains no control characters.
 */
#include <assert.h>
#include <ctype.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/fault.h"
#include "config/config.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_error_message(const struct fault *fault)
{
	assert(fault->code < 0);
	assert(fault->text[0]);
	for (const char *at = fault->text; *at; at++)
		assert(!iscntrl((unsigned char)*at));
}

static void check_map(const struct config_map *map)
{
	assert(map->failback <= POLICY_FAILBACK_MANUAL);
	assert(map->no_path <= CONFIG_NO_PATH_DEFAULT);
	assert(map->no_path_timeout_ms <= 86400000);
	assert(!map->policy || policy_find(map->policy->name) == map->policy);
	assert(strnlen(map->name_prefix, sizeof(map->name_prefix)) < sizeof(map->name_prefix));
}

static void check_values(const struct config *config)
{
	const struct config_session *session = &config->session;

	assert(config->daemon.run_dir[0] == '/' && config->daemon.state_dir[0] == '/');
	assert(session->timers.path_timeout_ms >= 100 && session->timers.path_timeout_ms <= 600000);
	assert(session->reinstate_timeout_ms <= 600000);
	assert(session->queue_depth >= 1 && session->queue_depth <= 4096);
	assert(session->offer.header_digest <= ISCSI_DIGEST_OFFER_CRC32C);
	assert(session->offer.max_outstanding_r2t >= 1);
	assert(session->offer.first_burst_length <= session->offer.max_burst_length);
	assert(session->reconnect_min_ms <= session->reconnect_max_ms);
	assert(config->chap.algorithms != 0 && (config->chap.algorithms & ~0x1e0U) == 0);
	assert(config->claim.include_count <= PATTERN_LIST_MAX);
	assert(config->claim.exclude_count <= PATTERN_LIST_MAX);
	assert(config->claim.same_array_count <= CONFIG_ARRAYS_MAX);
	config_same_array(config, "iqn.2026-01.org.example:a", "iqn.2026-01.org.example:b");
	assert((config->nbd.socket_mode & ~0777U) == 0);
	check_map(&config->map);
	for (size_t i = 0; i < config->device_count; i++)
		check_map(&config->devices[i].map);
	check_map(
		config_map_for(config,
			       &(struct dsm_product){ .vendor = "IET", .product = "VIRTUAL-DISK" },
			       &(struct config_map){ 0 }));
	config_claims(config, "IET", "VIRTUAL-DISK", "iscsi", "3600a");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct config *config = NULL;
	struct fault fault = { 0 };
	char *text = malloc(size + 1);
	const struct config_file file = { .name = "fuzz.conf", .text = text, .length = size };

	memcpy(text, data, size);
	text[size] = '\0';
	if (config_load_files(&file, 1, &config, &fault) < 0) {
		assert(!config);
		check_error_message(&fault);
	} else {
		assert(fault.code == 0);
		for (size_t i = 0; i < config->skipped_count; i++)
			check_error_message(&config->skipped[i]);
		check_values(config);
		config_free(config);
	}
	free(text);
	return 0;
}
