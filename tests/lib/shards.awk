# SPDX-License-Identifier: LGPL-2.1-or-later
# Divides rows of schedule.awk, longest first, into five shards of about equal duration, and prints the one
# with the number `shard`. Tests that need a further build share a shard, so that the others omit that build.
BEGIN {
	seconds[1] = 900 # the package, LTO and TSan builds
	seconds[2] = 400 # the fuzzers and the unit tests of the suite "model", which tests/run adds to this shard
}
{
	if (/@(package|lto|tsan)/)
		chosen = 1
	else if (/ fuzz\/.*@dev/)
		chosen = 2
	else
		for (i = chosen = 1; i <= 5; i++)
			if (seconds[i] < seconds[chosen])
				chosen = i
	seconds[chosen] += $4
	if (chosen == shard)
		print
}
