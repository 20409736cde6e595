#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Removes each step of the arbiter design from a copy of dsm/pr, and checks that the cluster model checker notices.
# Usage: cluster-mutants.sh [PATTERN]
set -u
cd "$(dirname "$0")/../.." || exit 1
pattern=${1:-} schedules=40000 failed=0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

compile() { # SOURCE OBJECT [OPTION]
	cc -O2 -w -D_GNU_SOURCE -Iinclude -Idsm "${@:3}" -c "$1" -o "$2"
}
for source in dsm/pr/{cluster/*,lun/*,key,wire*}.c dsm/scsi/cdb.c tests/unit/dsm/{cluster-*,test-cluster-model,sim-*}.c; do
	compile "$source" "$work/$(basename "$source" .c).o" || exit 1
done

mutant() { # NAME FILE TEXT REPLACEMENT
	local name="the model detects: $1" source objects=() object
	[[ $1 == *$pattern* ]] || return
	source=$(<"dsm/pr/$2.c")
	for object in "$work"/*.o; do
		[ "$object" = "$work/${2##*/}.o" ] || objects+=("$object")
	done
	printf '%s\n' "${source/"$3"/"$4"}" >"$work/mutant.c"
	if [[ $source != *"$3"* ]] || ! compile "$work/mutant.c" "$work/mutant.obj" "-Idsm/pr/${2%/*}" ||
		! cc -o "$work/model" "$work/mutant.obj" "${objects[@]}"; then
		echo "not ok $name: the change no longer applies to dsm/pr/$2.c"
		failed=1
	elif "$work/model" $schedules 0 | sed -n 's/^seed/# seed/p' | grep .; then
		echo "ok $name"
	else
		echo "not ok $name: $schedules schedules passed"
		failed=1
	fi
}

mutant "a fence does not start on the arbiter" cluster/commands \
	'FENCE] = ARBITER_FIRST | ARBITER_LAST |' 'FENCE] ='
mutant "the loser of a race continues" cluster/commands \
	'(command->failed && !continues_after_failure(command))' 'false'
mutant "a fence does not read the arbiter again" cluster/commands \
	'FENCE] = ARBITER_FIRST | ARBITER_LAST |' 'FENCE] = ARBITER_FIRST |'
mutant "a fence skips LUNs that have not appeared yet" cluster/commands \
	'!lun->pr && !has(command, FENCES)' '!lun->pr'
mutant "a fence skips LUNs that the node has left" lun/fence \
	'pr->cur_request.as_new = true;' 'reservation_request_finish(pr, 0, "skipped");'
mutant "a fence leaves a skipped optional LUN open" cluster/commands \
	'view.may_open && is_op' 'false && is_op'
mutant "a fence ignores unreachable gateways" lun/fence \
	'!certain && !reservation_gateways_verified(pr)' 'false'
mutant "gateways are assumed to share their keys" lun/compare-paths \
	'if (a == b || reads_every_path(pr))' 'return true; if (false)'
mutant "a fence trusts an arbiter that may hide keys" lun/fence \
	'!request->params.never_hidden' 'false'
mutant "a join readmits a fenced node" cluster/commands \
	'is_op(command, DSM_RESERVATION_JOIN) && has_lost_key(view)' 'false'
mutant "an unfence does not wait for held I/O to fail" cluster/commands \
	'cluster->fenced_ms + DSM_CLUSTER_FENCED_MS' '0'
mutant "a node does not leave the arbiter last" cluster/commands \
	'!force && uses_other_luns(cluster)' 'false'
mutant "a member needs its database to recover and to fence" lun/member \
	'return !reservation_has_arbiter(pr) && record->intent' 'return true || record->intent'
mutant "a node joins the arbiter without its database" lun/member \
	'&& !has_joined' '&& false'
mutant "a non-member registers" lun/member \
	'return (is_nonmember(pr) ||' 'return (false ||'
mutant "a node registers again without reading the arbiter" lun/intent-new \
	'pr->granted != DSM_NEED_ADMIT' 'false'
mutant "a fenced node keeps its other LUNs" cluster/cluster \
	'config->membership = cluster->membership;' 'config->membership = DSM_MEMBERSHIP_MEMBER;'
mutant "a LUN is opened without a new read of the arbiter" cluster/cluster \
	'lun->needed_read = arbiter.reads + 1;' 'lun->needed_read = 1;'
mutant "a LUN is opened although a non-member has a key" cluster/cluster \
	'if (keys->registered)' 'if (keys->registered && keys->need == DSM_NEED_NOTHING)'
mutant "a LUN stays open after losing all paths" lun/reservation \
	'!has_other_path(pr, path->id) && !inherits_open(pr, path)' 'false'
mutant "a member does not register again after its key has vanished" lun/member \
	'if (!is_nonmember(pr) &&' 'if (false &&'
mutant "keys of non-members stay on open LUNs" cluster/cluster \
	$'DSM_NEED_OPEN &&\n\t    nonmembers.to_remove == 0' 'DSM_NEED_OPEN'
mutant "former members are treated as fenced" cluster/cluster \
	'!= DSM_NODE_FORMER' '!= 255'
mutant "a LUN with a former member's key is opened" cluster/cluster \
	'nonmembers.count == 0 &&' ''
mutant "a loss of the arbiter's keys fences the node" cluster/cluster \
	'return DSM_MEMBERSHIP_LOST;' 'return DSM_MEMBERSHIP_FENCED;'
mutant "the first reservation does not wait for the listed nodes" cluster/cluster \
	'config->awaited = &cluster->awaited;' ''
mutant "a fence does not create the first reservation" lun/intent-registered \
	'request->params.op == DSM_RESERVATION_FENCE' 'false'
mutant "a first reservation waits for a node without storage" cluster/roster \
	'state != DSM_NODE_UNKNOWN || !reserved' 'true'
mutant "a fence skips an absent LUN that its victim has used" cluster/commands \
	'!may_be_shared(command, lun)' 'true'
mutant "a node undoes the fence of another tool" lun/next \
	'pr->record.use = DSM_USE_PREEMPTED;' ';'
mutant "a lost key is taken for a preempt" lun/next \
	'return pr->signs & SIGN_PREEMPT' 'return true'
mutant "a node that another tool has fenced starts a fence" cluster/commands \
	'is_preempted_elsewhere(cluster)' 'false'
mutant "a rebooted node ignores a forced fence" lun/duplicate-id \
	'&& may_have_missed_fence(pr)' '&& false'
mutant "the check of a fence ignores hidden keys" cluster/commands \
	'roster_may_have_hidden_node(cluster, command->request.key)' 'false'
mutant "a fence skips a plain LUN that has its victim's key" cluster/commands \
	'!fresh && !has_read_expired(cluster, command)' 'false'
mutant "a fence skips a plain disk that has its victim's key" cluster/commands \
	'const bool found = fresh &&' 'const bool found = plain->mode != DSM_PLAIN_NO_MAP && fresh &&'
mutant "the check of a fence ignores a plain disk" cluster/commands \
	'found && plain->mode == DSM_PLAIN_NO_MAP' 'false'
mutant "a fence ignores an unknown key from outside the cluster" cluster/unknown-keys \
	'return view->foreign_key;' 'return 0;'
mutant "a fence ignores an unknown key with an unlisted ID" cluster/unknown-keys \
	'&& list_exists(nodes)' '&& false'
mutant "the check of a fence ignores an unknown key" cluster/unknown-keys \
	'&& victim == 0' '&& false'
mutant "an unknown key fails the fence of a node that was seen" cluster/unknown-keys \
	'&& !ambiguous' '&& false'
mutant "a node that waits for an unfence withdraws the last keys" lun/member \
	'!must_keep_keys(pr)' 'true'
mutant "the reservation ends with the fence on a LUN that the node has left" lun/intent-unregistered \
	'if (upholds_fence(pr))' 'if (false)'
mutant "a fenced node need not reboot" cluster/reboot \
	'return DSM_REBOOT_FENCED;' ';'
mutant "a node need not reboot after a loss of the arbiter's keys" cluster/reboot \
	'key_is_gone && record->confirmed' 'false'
mutant "a node need not reboot after it has missed a new cluster disk" cluster/reboot \
	'return DSM_REBOOT_DISK_ADDED;' ';'
mutant "a first registration ignores old users" lun/intent-new \
	'if (wait_for_old_users(pr))' 'if (false)'
mutant "an unfence ignores an unreadable plain LUN" cluster/commands \
	'if (unread)' 'if (false)'
mutant "a node need not reboot after it has left with users" cluster/commands \
	'DSM_REBOOT_LEFT_IN_USE' 'DSM_REBOOT_NONE'
mutant "a fence in an earlier boot requires a reboot" cluster/reboot \
	'!is_this_boot(cluster, record)' 'false'
mutant "a returning node revives a retired LUN" cluster/cluster \
	'if (is_returning(cluster, &view))' 'if (false)'
mutant "a fence skips a LUN that seems retired" lun/fence \
	'if (reservation_seems_retired(pr))' 'if (false)'
mutant "a fence skips an unreachable LUN that seems retired" cluster/commands \
	'&& !has(command, FENCES);' '&& !(has(command, FENCES) && lun->reachable);'
mutant "nodes that start together wait for each other" cluster/cluster \
	'arbiter->peer_registrations > 0' 'true'
exit $failed
