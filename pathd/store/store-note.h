/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Copies of database records in the run state. The text is derived from the columns of the table,
 * which must have no secrets or options.
 */
#pragma once

#include "util/run-state.h"

struct store_table;

void store_note_set(struct run_state *state, struct run_key key, const struct store_table *table,
		    const void *record);

/**
 * Updates @record from its note. A column that the note lacks, as after an upgrade, keeps its value.
 * Returns false, and changes nothing, if the note is missing or invalid.
 */
bool store_note_get(struct run_state *state, struct run_key key, const struct store_table *table,
		    void *record);
