/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Event generator for the random runs of test-reservation-model.c. In every run daemons crash,
 * paths fail and recover, and administrators issue requests. Each run adds up to two rarer kinds of
 * events.
 */
#pragma once

#include "reservation-fixture.h"

/** Choose the rare event kinds for this run. Call it after fixture_start(), with ->choose() set. */
void model_prepare(struct fixture *fixture);
/** Generate the next event. */
void model_next_event(struct fixture *fixture);
/**
 * Return the names of the chosen kinds in static storage: "", or "second cluster, late commands".
 */
const char *model_kinds(void);
