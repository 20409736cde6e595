/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <inttypes.h>

#include "base/array.h"

#include "pathd/scsi-reserve.h"

#include "print.h"

static const char *type_text(enum scsi_pr_type type)
{
	switch (type) {
	case SCSI_PR_TYPE_NONE:
		break;
	case SCSI_PR_WRITE_EXCLUSIVE:
		return "Write Exclusive";
	case SCSI_PR_EXCLUSIVE_ACCESS:
		return "Exclusive Access";
	case SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS:
		return "Write Exclusive, registrants only";
	case SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS:
		return "Exclusive Access, registrants only";
	case SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS:
		return "Write Exclusive, all registrants";
	case SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS:
		return "Exclusive Access, all registrants";
	}
	return "obsolete [0]";
}

int print_keys(FILE *out, const uint8_t *data, size_t length)
{
	struct scsi_pr_keys keys;

	if (scsi_pr_keys_decode(data, length, &keys) < 0)
		return -EPROTO;
	fprintf(out, "  PR generation=0x%x, ", keys.generation);
	if (keys.total == 0)
		fputs("\t0 registered reservation key.\n", out);
	else if (keys.total == 1)
		fputs("\t1 registered reservation key follows:\n", out);
	else
		fprintf(out, "\t%u registered reservation keys follow:\n", keys.total);
	for (uint32_t i = 0; i < keys.count; i++)
		fprintf(out, "    0x%" PRIx64 "\n", scsi_pr_key_at(data, i));
	return 0;
}

int print_reservation(FILE *out, const uint8_t *data, size_t length)
{
	struct scsi_pr_reservation held;

	if (scsi_pr_reservation_decode(data, length, &held) < 0)
		return -EPROTO;
	if (held.type == SCSI_PR_TYPE_NONE) {
		fprintf(out, "  PR generation=0x%x, there is NO reservation held \n",
			held.generation);
		return 0;
	}
	fprintf(out, "  PR generation=0x%x, Reservation follows:\n", held.generation);
	fprintf(out, "   Key = 0x%" PRIx64 "\n", held.key);
	fprintf(out, "  scope = LU_SCOPE, type = %s\n", type_text(held.type));
	return 0;
}

int print_capabilities(FILE *out, const uint8_t *data, size_t length)
{
	static const enum scsi_pr_type order[] = {
		SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS,
		SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS,
		SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS,
		SCSI_PR_EXCLUSIVE_ACCESS,
		SCSI_PR_WRITE_EXCLUSIVE,
		SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS,
	};
	struct scsi_pr_capabilities capabilities;

	if (scsi_pr_capabilities_decode(data, length, &capabilities) < 0)
		return -EPROTO;
	fputs("Report capabilities response:\n", out);
	fprintf(out, "  Compatible Reservation Handling(CRH): %d\n",
		capabilities.compatible_reservation_handling);
	fprintf(out, "  Specify Initiator Ports Capable(SIP_C): %d\n",
		capabilities.specify_initiator_ports);
	fprintf(out, "  All Target Ports Capable(ATP_C): %d\n", capabilities.all_target_ports);
	fprintf(out, "  Persist Through Power Loss Capable(PTPL_C): %d\n",
		capabilities.aptpl_capable);
	fprintf(out, "  Type Mask Valid(TMV): %d\n", capabilities.type_mask_valid);
	fprintf(out, "  Allow Commands: %d\n", data[3] >> 4 & 7);
	fprintf(out, "  Persist Through Power Loss Active(PTPL_A): %d\n",
		capabilities.aptpl_active);
	if (!capabilities.type_mask_valid)
		return 0;
	fputs("    Support indicated in Type mask:\n", out);
	for (size_t i = 0; i < ARRAY_SIZE(order); i++)
		fprintf(out, "      %s: %d\n", type_text(order[i]),
			capabilities.types >> order[i] & 1);
	return 0;
}

static void print_initiator(FILE *out, const struct scsi_pr_registration *registration)
{
	switch (registration->protocol) {
	case 0:
		fprintf(out, "   FCP-2 %s\n", registration->initiator);
		break;
	case 5:
		if (!registration->has_isid) {
			fprintf(out, "   iSCSI name: %s\n", registration->initiator);
			break;
		}
		fprintf(out, "   iSCSI world wide unique port id: %s,i,0x",
			registration->initiator);
		for (size_t i = 0; i < sizeof(registration->isid); i++)
			fprintf(out, "%02x", registration->isid[i]);
		fputc('\n', out);
		break;
	case 6:
		fprintf(out, "   SAS %s\n", registration->initiator);
		break;
	default:
		break;
	}
}

int print_full_status(FILE *out, const uint8_t *data, size_t length)
{
	struct scsi_pr_registration registration;
	size_t offset = 0;
	int result;

	if (length < 8)
		return -EPROTO;
	fprintf(out, "  PR generation=0x%x \n", get_be32(data));
	while ((result = scsi_pr_status_next(data, length, &offset, &registration)) > 0) {
		fprintf(out, "   Key = 0x%" PRIx64 "\n", registration.key);
		if (registration.all_target_ports)
			fputs("      All target ports bit set\n", out);
		else
			fprintf(out,
				"      All target ports bit clear\n"
				"      Relative port address: 0x%x\n",
				registration.relative_port);
		if (registration.holder)
			fprintf(out,
				"      << Reservation holder >>\n"
				"      scope: LU_SCOPE,  type: %s\n",
				type_text(registration.type));
		else
			fputs("      not reservation holder\n", out);
		print_initiator(out, &registration);
	}
	return result;
}
