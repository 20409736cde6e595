/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Translates mount points and links in /dev to the devices that the daemon knows. pathctl does this,
 * because the daemon has its own mount namespace.
 */
#pragma once

#include "pathctl/cli/command.h"

struct json_object;

#define VOLUME_NAME_SIZE 160 /* /dev/mapper/ and the longest device-mapper name */
#define VOLUME_WORDS_MAX 2   /* only the first arguments of a subcommand can be volumes */

/**
 * volume_names_resolve - translate the arguments that the help calls MAP, VOLUME or PATH.
 * @words: the positional arguments; a translated one then points into @names
 *
 * Reads only /proc, /sys and /dev, so it works while a file system hangs. Other arguments are left
 * for the daemon. Returns STATUS_DONE, or prints why an argument is not on exactly one volume.
 * A subcommand that takes any number of volumes calls volume_names_list() instead.
 */
enum status volume_names_resolve(struct context *context, const struct arguments *arguments,
				 const char **words,
				 char names[VOLUME_WORDS_MAX][VOLUME_NAME_SIZE]);

/**
 * volume_names_list - return a new JSON array of the volumes below a mount point or a block device.
 *
 * Any other @word is the only element. Returns NULL after printing an error if there is no volume.
 */
struct json_object *volume_names_list(struct context *context, const char *word);

/** volume_names_at - return an element of that array, or NULL after the last one. */
const char *volume_names_at(struct json_object *volumes, size_t index);
