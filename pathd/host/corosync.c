/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "corosync.h"

#include <errno.h>
#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "pathd/dsm-reservation.h"

#include "node-names.h"
#include "pathd/nettle-digest.h"

int corosync_ids(const struct corosync_values *values, uint64_t *cluster_id, uint16_t *node_id,
		 struct fault *fault)
{
	const char *name = values->cluster_uuid && *values->cluster_uuid ? values->cluster_uuid
									 : values->cluster_name;
	uint8_t digest[SHA256_DIGEST_SIZE];
	struct sha256_ctx state;

	if (!name || !*name)
		return fault_set(fault, -ENODATA, "the corosync cluster has no name");
	if (values->node_id == 0)
		return fault_set(fault, -ENODATA, "corosync reports no ID for this node");
	if (values->node_id > UINT16_MAX)
		return fault_set(fault, -ERANGE,
				 "corosync node ID %u is out of range (1 to 65535); set "
				 "nodeid in corosync.conf or node-id in pathd.conf",
				 values->node_id);
	sha256_init(&state);
	sha256_update(&state, strlen(name), (const uint8_t *)name);
	FULL_DIGEST(sha256_digest, &state, sizeof(digest), digest);
	/* A cluster ID of 0 means "not set", so use 1 in that unlikely case. */
	*cluster_id = get_be64(digest) >> 16 ?: 1;
	*node_id = (uint16_t)values->node_id;
	return 0;
}

#if HAVE_CMAP

#include <corosync/cmap.h>

static void finalize(const cmap_handle_t *handle)
{
	cmap_finalize(*handle);
}

static uint32_t read_node_id(cmap_handle_t handle)
{
	char name[64];
	uint32_t position;
	uint32_t id = 0;

	if (cmap_get_uint32(handle, "runtime.votequorum.this_node_id", &id) == CS_OK)
		return id;
	/*
	 * Without a quorum provider, look the ID up in the node list. The position is not usable as
	 * an ID, because it changes with the list.
	 */
	if (cmap_get_uint32(handle, "nodelist.local_node_pos", &position) != CS_OK)
		return 0;
	snprintf(name, sizeof(name), "nodelist.node.%u.nodeid", position);
	return cmap_get_uint32(handle, name, &id) == CS_OK ? id : 0;
}

static char *read_text(cmap_handle_t handle, const char *name)
{
	char *text;

	return cmap_get_string(handle, name, &text) == CS_OK ? text : NULL;
}

int corosync_read_ids(uint64_t *cluster_id, uint16_t *node_id, struct fault *fault)
{
	cmap_handle_t opened;
	const cs_error_t error = cmap_initialize(&opened);

	if (error == CS_ERR_LIBRARY || error == CS_ERR_TRY_AGAIN)
		return fault_set(
			fault, -EAGAIN,
			"cannot connect to corosync: it is not running or not ready; see `systemctl status corosync`");
	if (error != CS_OK)
		return fault_set(
			fault, -EAGAIN,
			"cannot connect to corosync: cmap_initialize() has returned cs_error_t %d",
			error);

	cleanup(finalize) const cmap_handle_t handle = opened;
	cleanup(freep) char *uuid = read_text(handle, "totem.cluster_uuid");
	cleanup(freep) char *name = read_text(handle, "totem.cluster_name");

	return corosync_ids(
		&(struct corosync_values){
			.node_id = read_node_id(handle),
			.cluster_uuid = uuid,
			.cluster_name = name,
		},
		cluster_id, node_id, fault);
}

/* @id_key: for example "nodelist.node.0.nodeid" */
static void add_name(cmap_handle_t handle, const char *id_key, uint16_t node, char *names)
{
	const int length = (int)(strrchr(id_key, '.') - id_key);
	cleanup(freep) char *name = NULL;
	char key[CMAP_KEYNAME_MAXLEN + 1];

	snprintf(key, sizeof(key), "%.*s.name", length, id_key);
	if (cmap_get_string(handle, key, &name) == CS_OK)
		node_names_add(names, node, name);
}

void corosync_read_nodes(struct dsm_node_list *out, char *names)
{
	char name[CMAP_KEYNAME_MAXLEN + 1];
	cmap_handle_t opened;
	cmap_iter_handle_t keys;
	cs_error_t error;
	uint32_t id;

	if (cmap_initialize(&opened) != CS_OK)
		return;

	cleanup(finalize) const cmap_handle_t handle = opened;

	if (cmap_iter_init(handle, "nodelist.node.", &keys) != CS_OK)
		return;
	while ((error = cmap_iter_next(handle, keys, name, NULL, NULL)) == CS_OK) {
		if (strcmp(strrchr(name, '.'), ".nodeid") != 0)
			continue;
		if (cmap_get_uint32(handle, name, &id) == CS_OK && id <= UINT16_MAX) {
			dsm_node_list_add(out, (uint16_t)id);
			add_name(handle, name, (uint16_t)id, names);
		} else {
			out->unknown = true;
		}
	}
	out->unknown |= error != CS_ERR_NO_SECTIONS;
}

#else

void corosync_read_nodes(struct dsm_node_list *out, char *names)
{
}

int corosync_read_ids(uint64_t *cluster_id, uint16_t *node_id, struct fault *fault)
{
	return fault_set(fault, -EOPNOTSUPP, "this pathd was built without corosync (libcmap)");
}

#endif
