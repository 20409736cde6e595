#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Removes each safeguard of joins and fences from a copy of the code, and checks that the cluster model notices.
# Usage: cluster-mutants.sh [PATTERN]
set -u
cd "$(dirname "$0")/../.." || exit 1
pattern=${1:-} schedules=40000 failed=0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

compile() { # SOURCE OBJECT
	cc -O2 -w -D_GNU_SOURCE -Iinclude -Idsm -Itools -Itools/lib -Itests -c "$1" -o "$2"
}
for source in tools/lib/cluster{,-fence,-lun}.c dsm/pr/{*,caller-key/*}.c dsm/scsi/cdb.c \
	tests/unit/tools/lib/{cluster-model-*,test-cluster-model}.c tests/unit/dsm/pr/sim-*.c; do
	compile "$source" "$work/${source##*/}.o" || exit 1
done

# A model that always fails would seem to detect every mutant.
cc -o "$work/model" "$work"/*.o || exit 1
if ! "$work/model" $schedules >"$work/baseline"; then
	echo "not ok the unchanged code passes: $(tail -n 1 "$work/baseline")"
	exit 1
fi
echo "ok the unchanged code passes"

mutant() { # NAME FILE TEXT REPLACEMENT [TEXT REPLACEMENT]
	local name="the model detects: $1" source objects=() object
	[[ $1 == *$pattern* ]] || return
	source=$(<"$2")
	for object in "$work"/*.o; do
		[ "$object" = "$work/${2##*/}.o" ] || objects+=("$object")
	done
	[[ $source == *"${5:-}"* ]] || source='' # fails below
	[ $# = 4 ] || source=${source/"$5"/"$6"}
	printf '%s\n' "${source/"$3"/"$4"}" >"$work/mutant.c"
	if [[ $source != *"$3"* ]] || ! compile "$work/mutant.c" "$work/mutant.obj" ||
		! cc -o "$work/model" "$work/mutant.obj" "${objects[@]}"; then
		echo "not ok $name: the change no longer applies to $2"
		failed=1
	elif "$work/model" $schedules | sed -n 's/^not ok 1 - /# /p' | grep .; then
		echo "ok $name"
	else
		echo "not ok $name: $schedules schedules found no violation"
		failed=1
	fi
}

fence=tools/lib/cluster-fence.c lun=tools/lib/cluster-lun.c join=tools/lib/cluster.c disk=dsm/pr/cluster-disk.c

mutant "a fence ignores the maps that its node has not joined" $fence \
	'operation_run_on_other_maps(&operation, check_victim_is_absent) < 0' 'false'
mutant "a fence has no first pass" $fence \
	'operation_run(&operation, check_can_fence) < 0' 'false' \
	'if (lun_reserve(lun) < 0)' 'if (check_can_fence(lun) < 0 || lun_reserve(lun) < 0)'
mutant "a fence ignores foreign keys" $fence \
	'return lun_check_exclusive(lun);' 'return 0;'
mutant "each node visits the LUNs in its own order" $lun \
	'qsort(node->maps, node->map_count, sizeof(*node->maps), compare_lun_ids);' ''
mutant "a fence does not reserve" $fence \
	'if (lun_reserve(lun) < 0)' 'if (false)'
mutant "a fence does not verify" $fence \
	'if (check_can_fence(lun) < 0)' 'return lun->map.checks_at_execution ? lun_flush(lun) : 0; if (false)'
mutant "a fence does not flush LIO's writes" $fence \
	'lun_flush(lun)' '0'
mutant "a fence does not reset a LUN that cannot abort" $fence \
	'lun_reset(lun)' '0'
mutant "a node that has lost its key need not reboot" $disk \
	'(disk->had_key && !has_key)' 'false'
mutant "a fenced node keeps its other cluster disks" $disk \
	'if (must_reboot ||' 'if ('
mutant "a node that cannot prove its key counts as joined" $disk \
	'!has_declined_key(caller)' 'true'
mutant "a join does not check that its node is a member" $join \
	'operation_check_listed(&operation) < 0 || check_still_member(&operation) < 0' 'false'
mutant "a first join ignores the LUN's users" $join \
	'result = check_unused_if_reserved(lun);' 'result = 0;'
mutant "a member registers again" $join \
	'if (lun->map.state != DSM_DISK_JOINED)' ''
mutant "an unfence does not reserve" $join \
	'->fault->code : lun_reserve(lun);' '->fault->code : 0;'
exit $failed
