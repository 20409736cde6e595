# SPDX-License-Identifier: LGPL-2.1-or-later
# Draws the I/O rate of each path over time, for quickstart.
# Each input line has a time in ms and the I/O counter of each path. The variable "paths" lists the names of
# the paths, and "steps" pairs of a letter and the time at which to mark it.
BEGIN {
	columns = 64
	levels = split("▁ ▂ ▃ ▄ ▅ ▆ ▇ █", bar, " ")
	path_count = split(paths, name, " ")
}
NF == path_count + 1 {
	time[++samples] = $1
	for (path = 1; path <= path_count; path++)
		counter[samples, path] = $(path + 1)
}

# The counter of a path at any time, interpolated between two samples.
function counter_at(path, ms,    i, part) {
	for (i = 2; i < samples && time[i] < ms; i++)
		;
	part = (ms - time[i - 1]) / (time[i] - time[i - 1])
	return counter[i - 1, path] + part * (counter[i, path] - counter[i - 1, path])
}

END {
	if (samples < 2)
		exit 1
	column_ms = (time[samples] - time[1]) / columns
	for (path = 1; path <= path_count; path++) {
		for (column = 0; column < columns; column++) {
			from = time[1] + column * column_ms
			ios[path, column] = counter_at(path, from + column_ms) - counter_at(path, from)
			if (ios[path, column] > most)
				most = ios[path, column]
		}
	}
	for (i = split(steps, step, " "); i > 0; i -= 2)
		mark[int((step[i] - time[1]) / column_ms)] = step[i - 1]

	printf "%10s", ""
	for (column = 0; column < columns; column++)
		printf "%s", (column in mark) ? mark[column] : " "
	for (path = 1; path <= path_count; path++) {
		printf "\npath %-5s", name[path]
		for (column = 0; column < columns; column++)
			printf "%s", (ios[path, column] > 0) ? bar[1 + int((levels - 0.001) * ios[path, column] / most)] : "·"
	}
	printf "\n%10s%.0f s from left to right; · no I/O, █ %.0f I/Os per second\n", "",
		columns * column_ms / 1000, most * 1000 / column_ms
}
