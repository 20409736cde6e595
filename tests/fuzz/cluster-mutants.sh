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
	cc -O2 -w -D_GNU_SOURCE -Iinclude -Idsm -Idsm/pr/caller-key -Itools -Itools/lib -Itests -c "$1" -o "$2"
}
for source in tools/lib/cluster{,-fence,-lun,-operation}.c dsm/pr/{*,caller-key/*}.c dsm/scsi/cdb.c \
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
operation=tools/lib/cluster-operation.c

mutant "a fence ignores the maps that its node has not joined" $fence \
	'operation_run_on_other_maps(&operation, check_peers_are_absent) < 0' 'false'
mutant "a fence looks only for the victim's key on those maps" $fence \
	'if (peer == 0)' 'if (peer == 0 || (lun->operation->victim_key && !lun_lists_key(lun, lun->operation->victim_key)))'
mutant "a fence has no first pass" $fence \
	'operation_run(&operation, check_can_fence) < 0' 'false' \
	'const bool was_reserved =' 'if (check_can_fence(lun) < 0) return -1; const bool was_reserved ='
mutant "a fence ignores foreign keys" $fence \
	'lun_check_exclusive(lun) < 0' 'false'
mutant "a fence ignores unlisted keys" $fence \
	'return check_keys_are_listed(lun);' 'return 0;'
mutant "a fence accepts an unknown victim" $fence \
	'check_victim_exists(&operation, node) < 0' 'false'
mutant "luns= is ignored" $operation \
	'select_shared(operation, &node, call->shared[i]) < 0' 'false' \
	'operation->call->shared_count > 0' 'false'
mutant "a node registers although its host name has another ID" $operation \
	'operation->host_id != 0 &&' 'false &&'
mutant "calls of one node overlap" $operation \
	'out->lock = cluster_daemon_lock(call->socket, fault);' 'out->lock = 0;'
mutant "each node visits the LUNs in its own order" $operation \
	'qsort(node->maps, node->map_count, sizeof(*node->maps), compare_lun_ids);' ''
mutant "a fence does not reserve" $fence \
	'if (lun_reserve(lun) < 0)' 'if (false)'
mutant "a fence does not verify" $fence \
	'operation_run(&operation, verify_fence) < 0' 'false'
mutant "a fence resets LIO" $fence \
	'return lun_flush(lun);' 'return lun_reset(lun);'
mutant "a fence does not wait for LIO" $fence \
	'cluster_sleep(SLOW_WRITES_MS);' ''
mutant "a fence does not reset a LUN that cannot abort" $fence \
	'if (result == -EOPNOTSUPP)' 'if (result == -EOPNOTSUPP && (lun->is_aborted = !lun->map.checks_at_execution, true))'
mutant "a fence does not reset a LUN on which the victim has no key" $fence \
	'if (!lun_may_have_key(lun, lun->operation->victim_key))' 'if (!lun_may_have_key(lun, lun->operation->victim_key) && (lun->is_aborted = true))'
mutant "a join waits for a fenced node" $lun \
	'&& !is_fenced(operation, key)' ''
mutant "an unfence keeps a LUN that was removed" $join \
	'operation_run(&operation, leave_if_retired) < 0' 'false'
mutant "an unfence leaves an omitted LUN that other nodes use" $join \
	'|| lun_find_peer(lun) != 0 ||' '||'
mutant "an unfence leaves an omitted LUN that has lost its keys" $join \
	'lun->keys.generation == 0' 'false'
mutant "a join switches APTPL off" $lun \
	'(forces || capabilities.aptpl_active)' 'forces'
mutant "the test of a path switches APTPL off" dsm/pr/caller-key/next.c \
	'caller->config.keeps_aptpl &&' 'false &&'
mutant "a node that has lost its key need not reboot" $disk \
	'(disk->had_key && !has_key)' 'false'
mutant "a fenced node keeps its other cluster disks" $disk \
	'if (must_reboot ||' 'if ('
mutant "a node that cannot prove its key counts as joined" $disk \
	'!has_declined_key(caller)' 'true'
mutant "a join does not check that its node is a member" $join \
	'check_still_member(&operation) < 0' 'false'
mutant "a first join ignores the LUN's users" $join \
	'/* A node that has never had a key' 'return 0; /*'
mutant "a member registers again" $join \
	'if (lun->map.state != DSM_DISK_JOINED)' ''
mutant "an unfence does not reserve" $join \
	'->fault->code : lun_reserve(lun);' '->fault->code : 0;'
exit $failed
