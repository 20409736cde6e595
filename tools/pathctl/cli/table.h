/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Table output, driven by a description of the columns and of the JSON member that each one shows.
 *
 * On a terminal, a table is fitted to the terminal width, and failed rows come first, in red. Other
 * output can be parsed by scripts: it has one line per row, in the daemon's order, with at least
 * two spaces between columns and never two consecutive spaces within a cell.
 */
#pragma once

#include <stddef.h>

#include "command.h"

struct context;
struct json_object;
struct screen;

#define COLUMNS_MAX 12

/** What happens to a column if the terminal is too narrow, and in which order. */
enum column_overflow {
	COLUMN_REQUIRED,
	COLUMN_OPTIONAL, /* first, these are omitted, starting with the rightmost */
	COLUMN_NOTE,     /* then, this is wrapped, or omitted if little space remains for it */
	COLUMN_WRAPPED,  /* last, these are wrapped, if possible between words */
};

/** A cell that is being formatted. */
struct cell {
	const struct screen *screen;
	struct json_object *row;
	const char *member; /* the column's ->member */
	char text[1024];    /* initially empty; printed as "-" if it stays empty */
};

struct column {
	const char *heading; /* "IN FLIGHT", which --output calls in-flight */
	const char *member;  /* member of a row; may be nested, as in "stats.inflight" */
	void (*format)(struct cell *cell); /* NULL prints the member unchanged */
	enum column_overflow overflow;
};

struct table {
	const char *list;  /* member of the reply that holds the rows */
	const char *type;  /* Varlink type of the rows; --output also accepts its fields */
	const char *name;  /* member that --names prints; NULL if there is no --names */
	const char *empty; /* printed if there are no rows; may be NULL */
	/*
	 * Space-separated values of a row's "state" that mark it as failed or degraded; may be
	 * NULL.
	 */
	const char *failed;
	const char *degraded;
	/*
	 * If the method has the parameter `members`: the space-separated members that the formatters
	 * read besides those of the columns. Otherwise NULL.
	 */
	const char *other_members;
	struct column columns[COLUMNS_MAX + 1]; /* terminated by a NULL heading */
};

/** The option --output, for every subcommand that calls table_choose() or show_list(). */
#define TABLE_OPTIONS                                                                    \
	{                                                                                \
		"output", "COLUMN,...", "print only these columns or JSON fields", false \
	}

/**
 * table_choose - validate --output and select its columns. Call this before contacting the daemon.
 *
 * Returns STATUS_DONE, also without --output, or STATUS_USAGE after printing the error.
 */
enum status table_choose(struct context *context, const struct arguments *arguments,
			 const struct table *table);

/** table_request_members - limit the reply of a list method to what the table prints. */
void table_request_members(const struct table *table, const struct screen *screen,
			   struct json_object *parameters);

/** table_print - print the headings and the rows of @reply. */
void table_print(const struct table *table, const struct screen *screen, struct json_object *reply);

/**
 * table_rows - format the rows of @reply for a tree: one line each, in order, without headings.
 * @table: has no column that can be wrapped
 * @indent: the number of terminal columns that the tree's branches occupy
 *
 * Returns a string that the caller frees.
 */
char *table_rows(const struct table *table, const struct screen *screen, struct json_object *reply,
		 size_t indent);

/** is_among - return true if @word is in the space-separated list @words, which may be NULL. */
bool is_among(const char *words, const char *word);

/* ---- cell formatters ---- */

void cell_number(struct cell *cell); /* right-aligned */
void cell_length(struct cell *cell); /* length of an array; right-aligned */
void cell_bytes(struct cell *cell);
void cell_list(struct cell *cell); /* an array of strings, separated by commas */
void cell_ago(struct cell *cell);
void cell_yes(struct cell *cell); /* "yes" or "no" */
