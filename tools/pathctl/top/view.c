/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "base/array.h"
#include "base/utf8.h"

#include "lib/json.h"
#include "lib/text.h"
#include "pathctl/cli/context.h"
#include "share.h"
#include "terminal.h"
#include "view.h"

#define TEXT_SIZE 1024
#define VALUES_FORMAT " %5s %5s %5s %7s %6s %4s %6s%s%s"
#define VALUES_WIDTH 58U /* including the narrowest column for the state */
#define DETAILS_SIZE 256
#define DETAILS_WIDTH_MAX 60U /* a longer mount point is cut off */
#define ESCAPE 033
#define DELETE 0177
#define LABEL_WIDTH_MIN 10
#define REASON_INDENT 4

/* Parameters of SGR. The text always shows what a colour shows. */
#define STYLE_PLAIN ""
#define STYLE_BOLD "1"
#define STYLE_BAR "7"
#define STYLE_SHARE "32"
#define STYLE_DETAILS "36"
static const char *const health_styles[] = {
	[TOP_HEALTHY] = STYLE_PLAIN,
	[TOP_DEGRADED] = "33",
	[TOP_FAILED] = "31",
};

static const struct {
	const char *name;
	const char *heading;
	const char *member; /* of Path, for top_sample_group() */
} views[TOP_BY_COUNT] = {
	[TOP_BY_MAP] = { "map", "MAP/PATH", NULL },
	[TOP_BY_SESSION] = { "session", "TARGET/SESSION", "target" },
	[TOP_BY_INTERFACE] = { "interface", "INTERFACE/SESSION", "interface" },
};

/* Counts lines, and prints those from ->first to before ->end. With ->end 0, it only counts. */
struct area {
	const struct screen *screen;
	size_t width;
	size_t top; /* the line of the screen at which the area starts, from 0 */
	size_t first;
	size_t end;
	size_t count;
	bool is_plain; /* print ordinary lines, without escape sequences */
};

/* ---- lines ---- */

/* Returns the length in bytes of the first @width characters. */
static size_t prefix_length(const char *text, size_t width)
{
	size_t length = 0;

	for (; text[length] && width > 0; width--)
		length += MAX_OF(utf8_printable(text + length), 1U);
	return length;
}

__attribute__((format(printf, 3, 4))) static void put_line(struct area *area, const char *style,
							   const char *format, ...)
{
	const bool is_bar = strcmp(style, STYLE_BAR) == 0;
	const size_t index = area->count++;
	FILE *out = area->screen->out;
	char text[TEXT_SIZE];
	va_list arguments;

	if (index < area->first || index >= area->end)
		return;
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	text[prefix_length(text, area->width)] = '\0';
	if (area->is_plain) {
		print_safe(out, text, area->screen->utf8);
		fputc('\n', out);
		return;
	}
	fprintf(out, "\033[%zuH\033[%sm", area->top + index - area->first + 1,
		area->screen->colour || is_bar ? style : STYLE_PLAIN);
	print_safe(out, text, area->screen->utf8);
	if (is_bar)
		fprintf(out, "%*s", (int)(area->width - text_width(text)), "");
	/* In a full line, the cursor stays on the last character, which EL would erase. */
	fputs(is_bar || text_width(text) == area->width ? "\033[m" : "\033[m\033[K", out);
}

/* Colours @text, which the last line has at @column. That line must be on the screen. */
static void highlight(const struct area *area, size_t column, const char *style, const char *text)
{
	FILE *out = area->screen->out;

	if (area->is_plain || !area->screen->colour || column + text_width(text) > area->width)
		return;
	fprintf(out, "\033[%zu;%zuH\033[%sm", area->top + area->count - area->first, column + 1,
		style);
	print_safe(out, text, area->screen->utf8);
	fputs("\033[m", out);
}

/* Wraps @text at spaces. @first_indent applies to the first line and @indent to the others. */
static void put_wrapped(struct area *area, const char *style, size_t first_indent, size_t indent,
			const char *text)
{
	for (size_t margin = first_indent; *text; margin = indent) {
		size_t length = prefix_length(text, MAX_OF(area->width, margin + 1) - margin);
		const char *space = text[length] ? memrchr(text, ' ', length + 1) : NULL;

		if (space && space > text)
			length = (size_t)(space - text);
		put_line(area, style, "%*s%.*s", (int)margin, "", (int)length, text);
		text += length + strspn(text + length, " ");
	}
}

static void fill(struct area *area)
{
	while (area->count < area->end)
		put_line(area, STYLE_PLAIN, "%s", "");
}

/* ---- numbers ---- */

struct number {
	char text[24];
};

/* At most four characters, such as 9999, 12k or 3M. A negative value is not measured. */
static struct number format_count(double value)
{
	const char *prefix = " kMGTPE";
	struct number number;

	if (value < 0)
		return (struct number){ "-" };
	while (value >= (*prefix == ' ' ? 9999.5 : 999.5) && prefix[1]) {
		value /= 1000;
		prefix++;
	}
	snprintf(number.text, sizeof(number.text), "%.0f%.*s", value, *prefix != ' ', prefix);
	return number;
}

/* At most five characters, such as 0, 512B, 4.0K or 1023M. */
static struct number format_throughput(double bytes)
{
	const char *suffix = "BKMGTPE";
	struct number number = { "0" };

	for (; bytes >= 1023.5 && suffix[1]; suffix++)
		bytes /= 1024;
	if (bytes > 0)
		snprintf(number.text, sizeof(number.text), "%.*f%c", *suffix != 'B' && bytes < 9.95,
			 bytes, *suffix);
	return number;
}

static struct number format_latency(const struct top_row *row)
{
	const double ms = (double)top_latency_us(row) / 1000;
	struct number number = { "-" };

	if (row->stalled_ms > 0)
		snprintf(number.text, sizeof(number.text), ">%llds",
			 (long long)row->stalled_ms / 1000);
	else if (row->io.ios > 0 && ms >= 9999.5)
		snprintf(number.text, sizeof(number.text), "%.0fs", ms / 1000);
	else if (row->io.ios > 0)
		snprintf(number.text, sizeof(number.text), "%.*fms", (ms < 9.995) + (ms < 99.95),
			 ms);
	return number;
}

/* ---- the list ---- */

static void format_map_label(const struct top_row *map, char *out, size_t size)
{
	snprintf(out, size, "%s", *map->name ? map->name : "(no map)");
}

/* The rows of the selected view, and the layout of their columns. */
struct labels {
	enum top_by by;
	const struct top_row *rows;
	size_t count;
	size_t width;
	size_t details;        /* number of path_details that are shown */
	size_t details_column; /* where they start, if the path has a portal */
	size_t state_width;
	bool is_wide; /* top_volume_details() has a column instead of a separate line */
};

/* For each view; NULL: none. */
static const char *const path_details[][2] = { { "device", "interface" },
					       { "interface" },
					       { NULL } };

static void format_name_and_portal(const struct top_row *path, char *out, size_t size)
{
	const char *portal = text_of(path->object, "portal");
	const char *port = strrchr(portal, ':');
	const size_t length = port && strcmp(port, ":3260") == 0 ? (size_t)(port - portal)
								 : strlen(portal);

	snprintf(out, size, " %s%s%.*s", path->name, *portal ? " " : "", (int)length, portal);
}

static size_t widest_name_and_portal(const struct top_sample *sample)
{
	size_t width = 0;
	char text[128];

	for (size_t i = 0; i < sample->path_count; i++) {
		format_name_and_portal(&sample->paths[i], text, sizeof(text));
		width = MAX_OF(width, strlen(text));
	}
	return width;
}

static void format_path_label(const struct top_row *path, const struct labels *labels, char *out,
			      size_t size)
{
	const char *portal = text_of(path->object, "portal");

	format_name_and_portal(path, out, size);
	/* On other transports than iSCSI, only the disk identifies the path. */
	for (size_t i = 0;
	     i < MAX_OF(labels->details, (size_t) !*portal) && path_details[labels->by][i]; i++) {
		const char *detail = text_of(path->object, path_details[labels->by][i]);
		const size_t used = strlen(out);
		const size_t padding = *portal ? MAX_OF(labels->details_column, used) - used : 0;

		if (*detail)
			snprintf(out + used, size - used, "%*s %s", (int)padding, "", detail);
	}
}

static size_t widest_path_label(const struct top_sample *sample, const struct labels *labels)
{
	size_t width = 0;
	char label[256];

	for (size_t i = 0; i < sample->path_count; i++) {
		format_path_label(&sample->paths[i], labels, label, sizeof(label));
		width = MAX_OF(width, text_width(label));
	}
	return width;
}

/* Gives the @spare width to the details of the volumes if they fit, and the rest to the bars. */
static void use_spare_width(struct labels *labels, size_t spare)
{
	char details[DETAILS_SIZE];
	size_t needed = 0;

	for (size_t i = 0; labels->by == TOP_BY_MAP && i < labels->count; i++) {
		top_volume_details(&labels->rows[i], details, sizeof(details));
		needed = MAX_OF(needed, 2 + text_width(details));
	}
	needed = MIN_OF(needed, DETAILS_WIDTH_MAX);
	labels->is_wide = needed > 0 && needed <= spare;
	if (labels->is_wide)
		spare -= needed;
	labels->state_width = MIN_OF(TOP_STATE_WIDTH_MIN + spare, TOP_STATE_WIDTH_MAX);
}

static struct labels choose_labels(struct top_sample *sample, const struct top_view *view)
{
	const size_t most = MAX_OF((size_t)view->width, VALUES_WIDTH + LABEL_WIDTH_MIN) -
			    VALUES_WIDTH;
	struct labels labels = { view->by, sample->maps, sample->map_count,
				 .details = ARRAY_SIZE(*path_details),
				 .details_column = widest_name_and_portal(sample) };

	if (view->by != TOP_BY_MAP) {
		top_sample_group(sample, views[view->by].member);
		labels.rows = sample->groups;
		labels.count = sample->group_count;
	}
	while ((labels.width = widest_path_label(sample, &labels)) > most && labels.details > 0)
		labels.details--;
	for (size_t i = 0; i < labels.count; i++)
		labels.width = MAX_OF(labels.width, text_width(labels.rows[i].name));
	labels.width = MAX_OF(labels.width, 80U - VALUES_WIDTH);
	labels.width = MIN_OF(labels.width, most);
	use_spare_width(&labels, most - labels.width);
	return labels;
}

/* Pads @label to @width. Names often differ only at their ends, so a long one loses its middle. */
static void fit_label(const char *label, size_t width, char *out, size_t size)
{
	const size_t length = text_width(label);
	const size_t head = (width - 1) / 2;

	if (length <= width)
		snprintf(out, size, "%s%*s", label, (int)(width - length), "");
	else
		snprintf(out, size, "%.*s~%s", (int)prefix_length(label, head), label,
			 label + prefix_length(label, length - (width - 1 - head)));
}

/* @parent: NULL for a map, target or interface */
static void put_row(struct area *area, const struct top_sample *sample, const struct top_row *row,
		    const struct top_row *parent, const struct labels *labels)
{
	const struct number none = { "-" };
	struct number iops = none, read = none, written = none;
	char label[256], fitted[TEXT_SIZE / 2], details[DETAILS_SIZE] = "";
	const bool is_map = !parent;
	struct top_state_cell state;

	if (area->count < area->first || area->count >= area->end) {
		area->count++;
		return;
	}
	if (is_map)
		format_map_label(row, label, sizeof(label));
	else
		format_path_label(row, labels, label, sizeof(label));
	fit_label(label, labels->width, fitted, sizeof(fitted));
	state = top_state_cell(row, parent, !is_map && labels->by == TOP_BY_MAP,
			       labels->state_width, area->screen->utf8);
	if (is_map && labels->is_wide)
		top_volume_details(row, details, sizeof(details));
	if (row->measured) {
		iops = format_count(top_rate(sample, row->io.ios));
		read = format_throughput(top_rate(sample, row->io.bytes_read));
		written = format_throughput(top_rate(sample, row->io.bytes_written));
	}
	put_line(area,
		 is_map && row->health == TOP_HEALTHY ? STYLE_BOLD : health_styles[row->health],
		 "%s %s" VALUES_FORMAT, fitted, state.text, iops.text, read.text, written.text,
		 format_latency(row).text, format_count((double)row->inflight).text,
		 is_map && labels->by == TOP_BY_MAP ? format_count((double)row->held).text : "",
		 format_count((double)row->errors).text, *details ? "  " : "", details);
	if (state.has_bar && row->health == TOP_HEALTHY)
		highlight(area, labels->width + 1, STYLE_SHARE, state.text);
}

static bool path_matches(const struct top_row *path, const struct top_view *view)
{
	static const char *const members[] = { "portal", "interface", "device" };

	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		if (strcasestr(text_of(path->object, members[i]), view->filter))
			return true;
	return strcasestr(path->name, view->filter) || strcasestr(path->state, view->filter);
}

static bool has_matching_path(const struct top_row *map, const struct top_view *view)
{
	for (size_t i = 0; i < map->path_count; i++)
		if (path_matches(&map->paths[i], view))
			return true;
	return false;
}

/* A map that matches the filter keeps all of its paths, and a matching path keeps its map. */
static void put_map(struct area *area, const struct top_view *view, const struct top_sample *sample,
		    const struct labels *labels, const struct top_row *map)
{
	char details[DETAILS_SIZE], reason[512];
	bool matches;

	top_volume_details(map, details, sizeof(details));
	matches = strcasestr(map->name, view->filter) || strcasestr(map->state, view->filter) ||
		  strcasestr(details, view->filter);
	if (!matches && !has_matching_path(map, view))
		return;
	put_row(area, sample, map, NULL, labels);
	if (*details && !labels->is_wide && !view->maps_only)
		put_line(area, STYLE_DETAILS, " %s", details);
	for (size_t i = 0; i < map->path_count; i++) {
		const struct top_row *path = &map->paths[i];
		const bool is_hidden = view->maps_only && path->health == TOP_HEALTHY;

		if (is_hidden || !(matches || path_matches(path, view)))
			continue;
		put_row(area, sample, path, map, labels);
		if (path->explained || view->by != TOP_BY_MAP)
			continue;
		top_path_reason(path, reason, sizeof(reason));
		put_wrapped(area, health_styles[path->health], REASON_INDENT, REASON_INDENT,
			    reason);
	}
}

static void put_list(struct area *area, const struct top_view *view,
		     const struct top_sample *sample, const struct labels *labels)
{
	if (sample->map_count == 0)
		put_wrapped(
			area, STYLE_PLAIN, 0, 0,
			"No maps. Run `pathctl portal add ADDRESS`, then `pathctl login TARGET`.");
	for (size_t i = 0; i < labels->count; i++)
		put_map(area, view, sample, labels, &labels->rows[i]);
	if (area->count == 0 && *view->filter)
		put_line(area, STYLE_PLAIN, "Nothing matches the filter. Press Esc to clear it.");
}

/* ---- the summary and the problems ---- */

static void put_summary(struct area *area, const struct top_sample *sample)
{
	struct json_object *counts = member_of(sample->status, "counts");
	const char *state = text_of(sample->status, "state");
	const struct top_io *io = &sample->total.io;
	char time[48], rates[100] = "", disks[64] = "";

	format_time((int64_t)area->screen->now_us, time, sizeof(time));
	put_line(area,
		 strcmp(state, "ok") == 0
			 ? STYLE_BOLD
			 : health_styles[strcmp(state, "failed") == 0 ? TOP_FAILED : TOP_DEGRADED],
		 "%.8s  pathd: %s, %s data plane", strchr(time, ' ') + 1, state,
		 text_of(sample->status, "plane"));
	if (sample->total.measured)
		snprintf(rates, sizeof(rates), "  IOPS %s  read %s/s  write %s/s",
			 format_count(top_rate(sample, io->ios)).text,
			 format_throughput(top_rate(sample, io->bytes_read)).text,
			 format_throughput(top_rate(sample, io->bytes_written)).text);
	if (number_of(counts, "disks") > 0)
		snprintf(disks, sizeof(disks), "  disks %" PRId64 "/%" PRId64 " ok",
			 number_of(counts, "disks_ok"), number_of(counts, "disks"));
	put_line(area, STYLE_PLAIN,
		 "maps %" PRId64 "/%" PRId64 " ok%s  paths %" PRId64 "/%" PRId64 " usable%s",
		 number_of(counts, "maps_ok"), number_of(counts, "maps"), disks,
		 number_of(counts, "paths_usable"), number_of(counts, "paths"), rates);
}

static void put_problems(struct area *area, struct json_object *status, size_t count,
			 bool with_hints)
{
	char text[TEXT_SIZE];

	for (size_t i = 0; i < count; i++) {
		struct json_object *problem = element_of(status, "problems", i);

		snprintf(text, sizeof(text), "! %s: %s", text_of(problem, "what"),
			 text_of(problem, "reason"));
		put_wrapped(area, health_styles[TOP_DEGRADED], 0, 2, text);
		if (with_hints)
			put_wrapped(area, STYLE_PLAIN, 2, 2, text_of(problem, "impact"));
		snprintf(text, sizeof(text), "hint: %s", text_of(problem, "hint"));
		if (with_hints && *text_of(problem, "hint"))
			put_wrapped(area, STYLE_PLAIN, 2, 2, text);
	}
	if (count < length_of(status, "problems"))
		put_line(area, STYLE_PLAIN, "  There are more problems; run `pathctl status`.");
}

/* Omits the impacts and hints, and then the last problems, until the rest fits into @lines. */
static void put_fitting_problems(struct area *area, struct json_object *status, size_t lines)
{
	size_t count = length_of(status, "problems");
	bool with_hints = true;

	while (count > 0) {
		struct area trial = { .screen = area->screen, .width = area->width };

		put_problems(&trial, status, count, with_hints);
		if (trial.count <= lines)
			break;
		count -= !with_hints;
		with_hints = false;
	}
	put_problems(area, status, count, with_hints);
}

/* ---- the screen ---- */

static struct area whole_screen(const struct top_view *view, const struct screen *screen)
{
	return (struct area){ .screen = screen, .width = view->width, .end = view->height - 1 };
}

static void put_footer(const struct top_view *view, const struct screen *screen, const char *text)
{
	struct area area = {
		.screen = screen, .width = view->width, .top = view->height - 1, .end = 1
	};

	put_line(&area, STYLE_BAR, "%s", text);
}

static void put_headings(struct area *area, const struct labels *labels)
{
	put_line(area, STYLE_BAR, "%-*s %-*s" VALUES_FORMAT, (int)labels->width,
		 views[labels->by].heading, (int)labels->state_width, "STATE, SHARE", "IOPS",
		 "READ", "WRITE", "LATENCY", "FLIGHT", "HELD", "ERRORS", "  ",
		 labels->is_wide ? "DETAILS" : "");
}

void top_view_print(const struct screen *screen, struct top_sample *sample)
{
	const struct top_view view = { .width = screen->width };
	const struct labels labels = choose_labels(sample, &view);
	struct area area = {
		.screen = screen, .width = view.width, .end = SIZE_MAX, .is_plain = true
	};

	put_summary(&area, sample);
	put_problems(&area, sample->status, length_of(sample->status, "problems"), false);
	put_headings(&area, &labels);
	put_list(&area, &view, sample, &labels);
	fputc('\n', screen->out);
}

void top_view_draw(struct top_view *view, const struct screen *screen, struct top_sample *sample)
{
	const struct labels labels = choose_labels(sample, view);
	struct area head = whole_screen(view, screen);
	struct area list = { .screen = screen, .width = view->width };
	char footer[256], position[64] = "";

	top_sample_sort(sample, view->sort, view->reverse);
	put_summary(&head, sample);
	put_fitting_problems(&head, sample->status, view->height / 3);
	put_headings(&head, &labels);
	view->page = head.end - MIN_OF(head.count, head.end);

	put_list(&list, view, sample, &labels);
	view->first = list.count > view->page ? MIN_OF(view->first, list.count - view->page) : 0;
	if (list.count > view->page)
		snprintf(position, sizeof(position), "  lines %zu-%zu/%zu", view->first + 1,
			 view->first + view->page, list.count);
	list.top = head.count;
	list.first = view->first;
	list.end = view->first + view->page;
	list.count = 0;
	put_list(&list, view, sample, &labels);
	fill(&list);

	if (view->edits_filter)
		snprintf(footer, sizeof(footer), "Filter: %s_  Enter keeps it, Esc clears it",
			 view->filter);
	else
		snprintf(footer, sizeof(footer), "q quit  ? keys  /%s  v by %s  sorted by %s%s%s%s",
			 *view->filter ? view->filter : " filter", views[view->by].name,
			 top_sort_names[view->sort], view->reverse ? ", reversed" : "",
			 view->maps_only ? "  brief" : "", position);
	put_footer(view, screen, footer);
}

void top_view_draw_text(const struct top_view *view, const struct screen *screen, const char *text,
			const char *footer)
{
	struct area area = whole_screen(view, screen);
	char line[TEXT_SIZE];

	while (*text) {
		const size_t length = strcspn(text, "\n");

		snprintf(line, sizeof(line), "%.*s", (int)length, text);
		put_wrapped(&area, STYLE_PLAIN, 0, 2, length > 0 ? line : " ");
		text += length + (text[length] == '\n');
	}
	fill(&area);
	put_footer(view, screen, footer);
}

const char top_view_help[] =
	"Keys\n"
	"  v            view by map, by session or by interface\n"
	"  /            type a name, portal, interface, state, policy or mount point\n"
	"               to filter the list; Esc clears the filter\n"
	"  n i t l f e  sort by name, IOPS, throughput, latency, in flight or errors\n"
	"  r            reverse the order; problems always come first\n"
	"  m            hide the paths and sessions that have no problem\n"
	"  Up Down      scroll; also j, k, Page Up, Page Down, Space, Home and End\n"
	"  q            quit\n"
	"\n"
	"Columns\n"
	"  MAP/PATH     a map or plain disk, or a path as SESSION:LUN with its portal\n"
	"  SHARE        the part of the map's reads and writes that a path handles;\n"
	"               a standby path is used only if better paths fail\n"
	"  IOPS         completed reads and writes per second\n"
	"  READ, WRITE  bytes per second\n"
	"  LATENCY      mean time of these reads and writes, for a map with their time\n"
	"               in the queue; in a stall, the age of the oldest request\n"
	"  FLIGHT       requests in flight on paths, without the HELD ones\n"
	"  HELD         requests that wait for a path, or for older writes to finish\n"
	"  ERRORS       errors since the map or path was created\n";

void top_view_on_key(struct top_view *view, int key)
{
	const char *sort = key < TERMINAL_TIMEOUT ? memchr(top_sort_keys, key, TOP_SORT_COUNT)
						  : NULL;

	if (sort)
		view->sort = (enum top_sort)(sort - top_sort_keys);
	view->reverse = key == 'r' ? !view->reverse : view->reverse && !sort;
	view->edits_filter = key == '/';
	if (key == ESCAPE)
		memset(view->filter, 0, sizeof(view->filter));
	view->maps_only ^= key == 'm';
	view->by = (view->by + (key == 'v')) % TOP_BY_COUNT;
	if (sort || key == 'r' || key == 'm' || key == 'v' || key == TERMINAL_HOME)
		view->first = 0;
	else if (key == TERMINAL_END)
		view->first = SIZE_MAX / 2;
	else if (key == TERMINAL_DOWN || key == 'j')
		view->first++;
	else if (key == TERMINAL_UP || key == 'k')
		view->first -= view->first > 0;
	else if (key == TERMINAL_PAGE_DOWN || key == ' ')
		view->first += view->page;
	else if (key == TERMINAL_PAGE_UP)
		view->first -= MIN_OF(view->first, view->page);
}

void top_view_edit_filter(struct top_view *view, int key)
{
	const size_t length = strlen(view->filter);

	if (key == DELETE || key == '\b') {
		view->filter[length - (length > 0)] = '\0';
	} else if (key < ' ' || key >= TERMINAL_TIMEOUT) {
		top_view_on_key(view, key); /* Enter, Esc and the cursor keys end the input */
	} else if (length + 1 < sizeof(view->filter)) {
		view->filter[length] = (char)key;
		view->first = 0;
	}
}
