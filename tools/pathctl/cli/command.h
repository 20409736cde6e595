/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The pathctl command line, described by tables. A command has the form `pathctl NOUN [VERB]`:
 * struct noun is a group of subcommands, and struct verb is one subcommand with its options. The
 * dispatcher, the help, shell completion and the man page test all read these tables. To add a
 * subcommand, add an entry to the table in its noun's file. To add a noun, list it in help.c.
 */
#pragma once

#include <stddef.h>
#include <stdio.h>

struct context;

/** Exit statuses. */
enum status {
	STATUS_DONE = 0,
	STATUS_FAILED = 1,
	STATUS_USAGE = 2,
	STATUS_NO_DAEMON = 3,

	/*
	 * Statuses of `pathctl pr`. It exits with STATUS_UNKNOWN instead of STATUS_NO_DAEMON, so
	 * that a missing daemon is never mistaken for "fenced" or for success.
	 */
	STATUS_FENCED = 3,  /* this node is fenced */
	STATUS_LOST = 4,    /* lost a fencing race, or this node's keys are gone */
	STATUS_UNKNOWN = 5, /* the state cannot be determined now */
	STATUS_FOREIGN = 6, /* LUN of another cluster, or duplicate node ID */
	STATUS_UNSUPPORTED = 7,
	STATUS_CONFLICT = 8,

	/*
	 * Results of `status --check`. The process exits with the value minus STATUS_CHECK_OK. Any
	 * other result becomes exit status 3 (unknown).
	 */
	STATUS_CHECK_OK = 100,
	STATUS_CHECK_DEGRADED = 101,
	STATUS_CHECK_FAILED = 102,
};

#define OPTIONS_MAX 64 /* per command line */

/** An option of a subcommand. */
struct option_spec {
	const char *name;  /* without the dashes; NULL terminates the list */
	const char *value; /* placeholder in the help, such as FILE; NULL for a flag */
	const char *help;
	bool repeatable; /* may be repeated */
};

struct arguments {
	const struct verb *verb; /* the subcommand being run */
	const char *const *words;
	size_t word_count;
	struct {
		const struct option_spec *spec;
		const char *value;
	} options[OPTIONS_MAX];
	size_t option_count;
};

struct verb {
	const char *name;  /* "" if the noun has no subcommands */
	const char *words; /* positional arguments for the help: "TARGET [PORTAL]" or "" */
	size_t min_args;   /* minimum and maximum number of positional arguments */
	size_t max_args;
	const char *summary;               /* one line, no full stop */
	const char *details;               /* for --help, which wraps it; may be NULL */
	const struct option_spec *options; /* may be NULL */
	enum status (*run)(struct context *context, const struct arguments *arguments);
};

struct noun {
	const char *name;
	const char *summary;
	const struct verb *verbs; /* terminated by an entry with a NULL ->run */
};

extern const struct noun noun_status;
extern const struct noun noun_portal;
extern const struct noun noun_ping;
extern const struct noun noun_ipsec;
extern const struct noun noun_isns;
extern const struct noun noun_adapter;
extern const struct noun noun_target;
extern const struct noun noun_login;
extern const struct noun noun_logout;
extern const struct noun noun_rescan;
extern const struct noun noun_session;
extern const struct noun noun_persistent;
extern const struct noun noun_map;
extern const struct noun noun_lun;
extern const struct noun noun_require;
extern const struct noun noun_wait;
extern const struct noun noun_path;
extern const struct noun noun_policy;
extern const struct noun noun_pr;
extern const struct noun noun_scsi;
extern const struct noun noun_node;
extern const struct noun noun_stats;
extern const struct noun noun_acknowledge;
extern const struct noun noun_top;
extern const struct noun noun_events;
extern const struct noun noun_history;
extern const struct noun noun_reload;
extern const struct noun noun_doctor;
extern const struct noun noun_check;
extern const struct noun noun_what_if;
extern const struct noun noun_import;
extern const struct noun noun_support;

/** Options that every subcommand accepts. */
extern const struct option_spec global_options[];

/** noun_at - return noun number @index in the order of the help, or NULL after the last. */
const struct noun *noun_at(size_t index);

const struct noun *noun_find(const char *name);

/**
 * verb_find - look up the subcommand @name of @noun.
 * @name: NULL selects the unnamed entry of a noun that has no subcommands
 *
 * Returns NULL if there is no match.
 */
const struct verb *verb_find(const struct noun *noun, const char *name);

/** noun_suggest - return the noun that the mistyped @name most resembles, or NULL. */
const struct noun *noun_suggest(const char *name);

/** verb_suggest - return the subcommand of @noun that @name most resembles, or NULL. */
const struct verb *verb_suggest(const struct noun *noun, const char *name);

/* ---- parsed arguments ---- */

/** arguments_word - return positional argument @index, or NULL if there are fewer. */
const char *arguments_word(const struct arguments *arguments, size_t index);

/** arguments_value - return the value of @option, or NULL if it was not given. */
const char *arguments_value(const struct arguments *arguments, const char *option);

bool arguments_flag(const struct arguments *arguments, const char *option);

/**
 * arguments_parse - parse the positional arguments and options that follow the subcommand.
 * @words: space for @count pointers
 *
 * Options may appear anywhere before `--`. Returns STATUS_DONE, or STATUS_USAGE after reporting the
 * reason.
 */
enum status arguments_parse(const struct noun *noun, const struct verb *verb,
			    const char *const *given, size_t count, const char **words,
			    struct arguments *out, struct context *context);

/* ---- help ---- */

/** help_overview - print the common commands and the names of all others, in 24 lines. */
void help_overview(FILE *out);
void help_all(FILE *out);
void help_noun(FILE *out, const struct noun *noun);
void help_verb(FILE *out, const struct noun *noun, const struct verb *verb);

/** help_list - print one line per subcommand with its options, for scripts. */
void help_list(FILE *out);

/**
 * help_complete - print the candidates for the last of @words, for shell completion.
 * @words: the command line up to the cursor, without the program's name
 *
 * Each line has a candidate, and may have a tab and a description after it. The line ":files" means
 * that the word is a file name.
 */
void help_complete(FILE *out, const char *const *words, size_t count);

/** pathctl_main - run pathctl and return its exit status. Called by main() and by the tests. */
int pathctl_main(int argc, const char *const *argv, FILE *out, FILE *errors);
