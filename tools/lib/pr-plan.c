/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "client.h"
#include "pr-plan.h"

static int plan_register(const struct pr_out *out, uint64_t own, struct reservation_change *change,
			 struct fault *fault)
{
	const bool wrong = out->key ? out->key != own : !out->service_key;

	if (out->service_key && out->service_key != own)
		return fault_set(fault, -EINVAL,
				 "0x%" PRIx64 " is not this node's key, which is 0x%" PRIx64 "; "
				 "the key is derived from the cluster ID and node ID (see `pathctl "
				 "node show`)",
				 out->service_key, own);
	if (out->action == SCSI_PR_REGISTER && wrong)
		return fault_set(fault, -EBADE,
				 "0x%" PRIx64 " is not this node's reservation key; see "
				 "`pathctl node show`",
				 out->key);
	/*
	 * Never use "unfence" here, or a fenced node could restore its own access by registering.
	 */
	change->action = out->service_key ? "join" : "leave";
	change->ignore_users = !out->service_key; /* SCSI lets the user of a disk unregister */
	return 0;
}

static int plan_reserve(const struct pr_out *out, struct reservation_change *change,
			struct fault *fault)
{
	const enum scsi_pr_type type = (enum scsi_pr_type)out->type;

	if (!scsi_pr_type_shared(type) || type > SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS)
		return fault_set(fault, -EINVAL,
				 "reservation type %u is not supported: must be 5 to 8, "
				 "because the other types allow only one path to write",
				 out->type);
	change->action = "reserve";
	change->type = scsi_pr_type_name(type);
	return 0;
}

static int plan_preempt(const struct pr_out *out, uint64_t own, struct reservation_change *change,
			struct fault *fault)
{
	if (!out->service_key || out->service_key == own)
		return fault_set(fault, -EINVAL,
				 "cannot preempt 0x%" PRIx64 ": it is not the key of another node",
				 out->service_key);
	change->action = out->action == SCSI_PR_PREEMPT ? "preempt" : "fence";
	change->key = out->service_key;
	return 0;
}

int reservation_plan(const struct pr_out *out, uint64_t own, struct reservation_change *change,
		     struct fault *fault)
{
	if (out->action == SCSI_PR_REGISTER || out->action == SCSI_PR_REGISTER_AND_IGNORE)
		return plan_register(out, own, change, fault);
	if (out->key != own)
		return fault_set(fault, -EBADE,
				 "0x%" PRIx64 " is not this node's key, which is 0x%" PRIx64,
				 out->key, own);
	switch (out->action) {
	case SCSI_PR_RESERVE:
		return plan_reserve(out, change, fault);
	case SCSI_PR_RELEASE:
		change->action = "release";
		if (scsi_pr_type_shared((enum scsi_pr_type)out->type))
			change->type = scsi_pr_type_name((enum scsi_pr_type)out->type);
		return 0;
	case SCSI_PR_CLEAR:
		/*
		 * The only purpose of CLEAR is to remove the keys of all nodes, so it implies
		 * force.
		 */
		change->action = "clear";
		change->force = true;
		return 0;
	case SCSI_PR_PREEMPT:
	case SCSI_PR_PREEMPT_AND_ABORT:
		return plan_preempt(out, own, change, fault);
	case SCSI_PR_REGISTER:
	case SCSI_PR_REGISTER_AND_IGNORE:
		break;
	}
	return fault_set(fault, -EINVAL,
			 "PERSISTENT RESERVE OUT service action 0x%02x is not supported",
			 out->action);
}
