/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <inttypes.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "context.h"
#include "fields.h"
#include "lib/json.h"
#include "list.h"
#include "table.h"
#include "lib/text.h"
#include "wrap.h"

#define CHOSEN_MAX 32 /* maximum number of columns in --output */
#define SEPARATOR "  "
#define NOTE_WIDTH_MIN 24u    /* about four words on each line */
#define WRAPPED_WIDTH_MIN 12u /* a table that needs less is wider than the terminal instead */

/* Derived from the "state" of a row. On a terminal, the worst rows are shown first. */
enum health { HEALTH_OK, HEALTH_DEGRADED, HEALTH_FAILED };

/* The columns to show, in order. Do not copy this struct: ->columns may point into ->fields. */
struct choice {
	const struct column *columns[CHOSEN_MAX];
	size_t widths[CHOSEN_MAX];      /* for fit(); 0: the column is omitted */
	size_t word_widths[CHOSEN_MAX]; /* for fit(): of the longest word, or of the heading */
	size_t count;
	struct field {
		struct column column;
		char heading[40];
		char member[40];
	} fields[CHOSEN_MAX]; /* JSON fields for which the table defines no column */
};

/* Aborts if an allocation failed, which is acceptable for a command that only prints a list. */
static void *check_alloc(void *memory)
{
	if (!memory)
		abort();
	return memory;
}

/* ---- column selection ---- */

/* The name that --output uses: the heading in lower case, with '-' instead of spaces. */
static void format_name(const struct column *column, char *out, size_t size)
{
	snprintf(out, size, "%s", column->heading);
	for (char *c = out; *c; c++)
		*c = *c == ' ' ? '-' : *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
}

static bool name_equals(const char *text, const char *name, size_t length)
{
	return strlen(text) == length && memcmp(text, name, length) == 0;
}

static const struct column *find_column(const struct table *table, const char *name, size_t length)
{
	char text[32];

	for (const struct column *column = table->columns; column->heading; column++) {
		format_name(column, text, sizeof(text));
		if (name_equals(text, name, length))
			return column;
	}
	return NULL;
}

static char heading_letter(char c)
{
	if (c == '_' || c == '.')
		return ' ';
	return c >= 'a' && c <= 'z' ? (char)(c - 'a' + 'A') : c;
}

/* Builds a column in @field for the JSON field @name. Returns NULL if there is no such field. */
static const struct column *find_field(const struct table *table, const char *name, size_t length,
				       struct field *field)
{
	if (!table->type || length >= sizeof(field->member) ||
	    !fields_have(table->type, name, length))
		return NULL;
	snprintf(field->member, sizeof(field->member), "%.*s", (int)length, name);
	for (size_t i = 0; i <= length; i++)
		field->heading[i] = heading_letter(field->member[i]);
	field->column = (struct column){ .heading = field->heading, .member = field->member };
	return &field->column;
}

/* Selects the columns in the comma-separated @names. Returns the first rejected name, or NULL. */
static const char *choose(const struct table *table, const char *names, struct choice *choice)
{
	for (;; names++) {
		const size_t length = strcspn(names, ",");
		const struct column *column = find_column(table, names, length);

		if (choice->count == ARRAY_SIZE(choice->columns))
			return names;
		if (!column)
			column = find_field(table, names, length, &choice->fields[choice->count]);
		if (!column)
			return names;
		choice->columns[choice->count++] = column;
		names += length;
		if (!*names)
			return NULL;
	}
}

/* The JSON form of an unknown column. Shell completion reads the column names from it. */
static void report_column_error(struct context *context, const struct table *table)
{
	struct json_object *error = check_alloc(json_object_new_object());
	struct json_object *parameters = check_alloc(json_object_new_object());
	struct json_object *allowed = check_alloc(json_object_new_array());

	for (const struct column *column = table->columns; column->heading; column++) {
		char name[32];

		format_name(column, name, sizeof(name));
		json_object_array_add(allowed, json_object_new_string(name));
	}
	json_add_text(parameters, "what", "--output");
	json_object_object_add(parameters, "allowed", allowed);
	json_add_text(error, "error", "org.pathd.InvalidValue");
	json_object_object_add(error, "parameters", parameters);
	report_json(context, error);
	json_object_put(error);
}

enum status table_choose(struct context *context, const struct arguments *arguments,
			 const struct table *table)
{
	const char *names = arguments_value(arguments, "output");
	struct choice choice = { 0 };
	char allowed[400] = "allowed:";
	const char *wrong;

	context->screen.columns = names;
	wrong = names ? choose(table, names, &choice) : NULL;
	if (!wrong)
		return STATUS_DONE;
	if (context->json)
		report_column_error(context, table);
	for (const struct column *column = table->columns; column->heading; column++) {
		char name[32];

		format_name(column, name, sizeof(name));
		snprintf(allowed + strlen(allowed), sizeof(allowed) - strlen(allowed), "%s %s",
			 column == table->columns ? "" : ",", name);
	}
	if (choice.count == ARRAY_SIZE(choice.columns))
		return usage_error(context, NULL, "--output: more than %d columns", CHOSEN_MAX);
	return usage_error(context, allowed, "--output: unknown column or JSON field '%.*s'",
			   (int)strcspn(wrong, ","), wrong);
}

static void choose_for(const struct table *table, const struct screen *screen,
		       struct choice *choice)
{
	if (screen->columns && !choose(table, screen->columns, choice))
		return;
	for (const struct column *column = table->columns; column->heading; column++)
		choice->columns[choice->count++] = column;
}

void table_request_members(const struct table *table, const struct screen *screen,
			   struct json_object *parameters)
{
	struct choice choice = { 0 };

	choose_for(table, screen, &choice);
	json_add_words(parameters, "members", table->other_members);
	for (size_t i = 0; i < choice.count; i++)
		json_add_words(parameters, "members", choice.columns[i]->member);
}

/* ---- cells ---- */

static struct json_object *value_of(const struct cell *cell)
{
	const char *dot = strchr(cell->member, '.');
	char outer[32] = "";

	if (!dot)
		return member_of(cell->row, cell->member);
	strncat(outer, cell->member, MIN_OF((size_t)(dot - cell->member), sizeof(outer) - 1));
	return member_of(member_of(cell->row, outer), dot + 1);
}

void cell_number(struct cell *cell)
{
	struct json_object *value = value_of(cell);

	if (value)
		snprintf(cell->text, sizeof(cell->text), "%" PRId64, json_object_get_int64(value));
}

void cell_length(struct cell *cell)
{
	snprintf(cell->text, sizeof(cell->text), "%zu", length_of(cell->row, cell->member));
}

void cell_bytes(struct cell *cell)
{
	if (value_of(cell))
		format_bytes(json_object_get_int64(value_of(cell)), cell->text, sizeof(cell->text));
}

void cell_list(struct cell *cell)
{
	for (size_t i = 0; i < length_of(cell->row, cell->member); i++)
		snprintf(cell->text + strlen(cell->text), sizeof(cell->text) - strlen(cell->text),
			 "%s%s", i > 0 ? "," : "",
			 json_object_get_string(element_of(cell->row, cell->member, i)));
}

void cell_ago(struct cell *cell)
{
	format_ago(cell->screen, json_object_get_int64(value_of(cell)), cell->text,
		   sizeof(cell->text));
}

void cell_yes(struct cell *cell)
{
	snprintf(cell->text, sizeof(cell->text), "%s",
		 json_object_get_boolean(value_of(cell)) ? "yes" : "no");
}

static bool is_number(const struct column *column)
{
	return column->format == cell_number || column->format == cell_length;
}

/* Removes leading, trailing and repeated spaces, because two spaces separate columns. */
static void squeeze(char *text)
{
	char *out = text;

	for (const char *in = text; *in; in++)
		if (*in != ' ' || (out != text && in[1] != ' ' && in[1] != '\0'))
			*out++ = *in;
	*out = '\0';
}

/* Returns a new string that is safe to print. */
static char *format_cell(const struct column *column, const struct screen *screen,
			 struct json_object *row)
{
	struct cell cell; /* clearing all of its text would cost more than filling it */

	cell.screen = screen;
	cell.row = row;
	cell.member = column->member;
	*cell.text = '\0';
	if (column->format)
		column->format(&cell);
	else
		strncat(cell.text, json_object_get_string(value_of(&cell)) ?: "",
			sizeof(cell.text) - 1);
	squeeze(cell.text);
	text_make_safe(cell.text, screen->utf8);
	return check_alloc(strdup(*cell.text ? cell.text : "-"));
}

/* ---- rows ---- */

bool is_among(const char *words, const char *word)
{
	const size_t length = strlen(word);

	while (words && *words) {
		const size_t next = strcspn(words, " ");

		if (next == length && memcmp(words, word, length) == 0)
			return true;
		words += next + (words[next] == ' ');
	}
	return false;
}

static enum health health_of(const struct table *table, struct json_object *row)
{
	const char *state = text_of(row, "state");

	if (is_among(table->failed, state))
		return HEALTH_FAILED;
	return is_among(table->degraded, state) ? HEALTH_DEGRADED : HEALTH_OK;
}

/* Returns the number of bytes for the next line of a cell. A long name breaks after punctuation. */
static size_t cell_line_length(const char *text, size_t width)
{
	const size_t limit = (size_t)(wrap_skip(text, width) - text);
	const size_t length = wrap_length(text, width);

	if (length <= limit)
		return length;
	for (size_t i = limit; i > limit / 2; i--)
		if (strchr(":.,-_/", text[i - 1]))
			return i;
	return limit;
}

/* Appends the lines of a row to @lines: a byte with its health, and then each cell with its NUL. */
static void add_row(const struct table *table, const struct screen *screen, struct json_object *row,
		    const struct choice *choice, FILE *lines)
{
	const enum health health = screen->colour ? health_of(table, row) : HEALTH_OK;
	char *texts[CHOSEN_MAX];
	const char *rests[CHOSEN_MAX];

	for (size_t i = 0; i < choice->count; i++)
		rests[i] = texts[i] = format_cell(choice->columns[i], screen, row);
	for (bool has_more = true; has_more;) {
		fputc_unlocked((int)health, lines);
		has_more = false;
		for (size_t i = 0; i < choice->count; i++) {
			const size_t length =
				choice->widths[i] ? cell_line_length(rests[i], choice->widths[i])
						  : strlen(rests[i]);

			fwrite_unlocked(rests[i], 1, length, lines);
			fputc_unlocked('\0', lines);
			rests[i] += length + strspn(rests[i] + length, " ");
			has_more |= *rests[i] != '\0';
		}
	}
	for (size_t i = 0; i < choice->count; i++)
		free(texts[i]);
}

/* With @worst_first, adds the failed rows first, then the degraded ones, then the rest. */
static void add_rows(const struct table *table, const struct screen *screen,
		     struct json_object *reply, bool worst_first, const struct choice *choice,
		     FILE *lines)
{
	const size_t count = length_of(reply, table->list);

	for (int health = worst_first ? HEALTH_FAILED : HEALTH_OK; health >= HEALTH_OK; health--)
		for (size_t i = 0; i < count; i++) {
			struct json_object *row = element_of(reply, table->list, i);

			if (!worst_first || (int)health_of(table, row) == health)
				add_row(table, screen, row, choice, lines);
		}
}

/* ---- fitting the terminal ---- */

static size_t longest_word(char *text)
{
	size_t width = 0;

	for (const char *word; (word = strsep(&text, " "));)
		width = MAX_OF(width, text_width(word));
	return width;
}

static void measure(const struct table *table, const struct screen *screen,
		    struct json_object *reply, bool headings, struct choice *choice)
{
	for (size_t i = 0; i < choice->count; i++) {
		size_t width = headings ? text_width(choice->columns[i]->heading) : 0;
		size_t word_width = width;

		for (size_t row = 0; row < length_of(reply, table->list); row++) {
			cleanup(freep) char *text =
				format_cell(choice->columns[i], screen,
					    element_of(reply, table->list, row));
			const size_t whole = text_width(text);
			const size_t word = longest_word(text);

			width = MAX_OF(width, whole);
			word_width = MAX_OF(word_width, word);
		}
		choice->widths[i] = width;
		choice->word_widths[i] = word_width;
	}
}

/* With @at_least, returns the width without the optional columns, and with the narrowest note. */
static size_t width_of(const struct choice *choice, bool at_least)
{
	size_t total = 0;

	for (size_t i = 0; i < choice->count; i++) {
		const enum column_overflow overflow = choice->columns[i]->overflow;
		size_t width = choice->widths[i];

		if (at_least && overflow == COLUMN_NOTE)
			width = MIN_OF(width, NOTE_WIDTH_MIN);
		if (width > 0 && !(at_least && overflow == COLUMN_OPTIONAL))
			total += width + (total > 0 ? strlen(SEPARATOR) : 0);
	}
	return total;
}

static void omit_columns(struct choice *choice, size_t max_width)
{
	for (size_t i = 0; i < choice->count; i++)
		if (choice->columns[i]->overflow == COLUMN_NOTE &&
		    width_of(choice, true) > max_width)
			choice->widths[i] = 0;
	for (size_t i = choice->count; i-- > 0 && width_of(choice, false) > max_width;)
		if (choice->columns[i]->overflow == COLUMN_OPTIONAL)
			choice->widths[i] = 0;
}

static size_t min_width(const struct choice *choice, size_t i, bool splits_words)
{
	const struct column *column = choice->columns[i];

	if (column->overflow != COLUMN_NOTE && column->overflow != COLUMN_WRAPPED)
		return choice->widths[i];
	if (splits_words)
		return MAX_OF(strlen(column->heading), WRAPPED_WIDTH_MIN);
	return column->overflow == COLUMN_NOTE ? NOTE_WIDTH_MIN : choice->word_widths[i];
}

/* Narrows the widest columns that can be wrapped, until the table fits. */
static void narrow_columns(struct choice *choice, size_t max_width, bool splits_words)
{
	while (width_of(choice, false) > max_width) {
		size_t *widest = NULL;

		for (size_t i = 0; i < choice->count; i++)
			if (choice->widths[i] > min_width(choice, i, splits_words) &&
			    (!widest || choice->widths[i] > *widest))
				widest = &choice->widths[i];
		if (!widest)
			return;
		--*widest;
	}
}

/* Follows the order of enum column_overflow. A column that --output selects is never omitted. */
static void fit(struct choice *choice, size_t max_width, bool may_omit)
{
	size_t kept = 0;

	if (may_omit)
		omit_columns(choice, max_width);
	narrow_columns(choice, max_width, false);
	narrow_columns(choice, max_width, true);
	for (size_t i = 0; i < choice->count; i++) {
		choice->columns[kept] = choice->columns[i];
		choice->widths[kept] = choice->widths[i];
		kept += choice->widths[i] > 0;
	}
	choice->count = kept;
}

/* ---- output ---- */

/* Aligns and prints the @size bytes of @lines, which add_row() describes. No newline follows the last. */
static void print_aligned(FILE *out, const struct choice *choice, const char *lines, size_t size)
{
	static const char *const colours[] = {
		[HEALTH_OK] = "",
		[HEALTH_DEGRADED] = "\033[1;33m",
		[HEALTH_FAILED] = "\033[31m",
	};
	size_t widths[CHOSEN_MAX] = { 0 };

	for (const char *next = lines; next < lines + size;) {
		next++;
		for (size_t i = 0; i < choice->count; i++, next += strlen(next) + 1)
			widths[i] = MAX_OF(widths[i], text_width(next));
	}
	for (const char *next = lines; next < lines + size;) {
		const char *colour = colours[(unsigned char)*next++];
		size_t spaces =
			0; /* they are printed only before a text, so no line ends in them */

		fputs_unlocked(colour, out);
		for (size_t i = 0; i < choice->count; i++, next += strlen(next) + 1) {
			const size_t padding = widths[i] - text_width(next);
			/* Leading spaces would look like an empty first column to a script. */
			const size_t before = is_number(choice->columns[i]) && i > 0 ? padding : 0;

			for (spaces += before; spaces > 0 && *next; spaces--)
				fputc_unlocked(' ', out);
			fputs_unlocked(next, out);
			spaces += padding - before + strlen(SEPARATOR);
		}
		if (*colour)
			fputs_unlocked("\033[0m", out);
		if (next < lines + size)
			fputc_unlocked('\n', out);
	}
}

/* Formats the table as a new string. A @max_width of 0 means no limit. */
static char *render(const struct table *table, const struct screen *screen,
		    struct json_object *reply, bool headings, size_t max_width)
{
	struct choice choice = { 0 };
	cleanup(freep) char *lines = NULL;
	char *text = NULL;
	size_t size, text_size;
	FILE *out = check_alloc(open_memstream(&lines, &size));

	choose_for(table, screen, &choice);
	if (max_width) {
		measure(table, screen, reply, headings, &choice);
		fit(&choice, max_width, !screen->columns);
	}
	if (headings) {
		fputc(HEALTH_OK, out);
		for (size_t i = 0; i < choice.count; i++)
			fprintf(out, "%s%c", choice.columns[i]->heading, '\0');
	}
	add_rows(table, screen, reply, headings && max_width, &choice, out);
	if (fclose(out) != 0)
		abort();
	out = check_alloc(open_memstream(&text, &text_size));
	print_aligned(out, &choice, lines, size);
	if (fclose(out) != 0)
		abort();
	return text;
}

void table_print(const struct table *table, const struct screen *screen, struct json_object *reply)
{
	char *text;

	if (length_of(reply, table->list) == 0) {
		if (table->empty)
			print_line(screen, "%s", table->empty);
		return;
	}
	text = render(table, screen, reply, true, screen->width);
	fprintf(screen->out, "%s\n", text);
	free(text);
}

char *table_rows(const struct table *table, const struct screen *screen, struct json_object *reply,
		 size_t indent)
{
	if (length_of(reply, table->list) == 0)
		return check_alloc(strdup(""));
	return render(table, screen, reply, false,
		      screen->width > indent ? screen->width - indent : 0);
}
