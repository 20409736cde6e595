/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/array.h"

#include "options.h"

static const struct option long_options[] = {
	{ "in", no_argument, NULL, 'i' },
	{ "out", no_argument, NULL, 'o' },
	{ "device", required_argument, NULL, 'd' },
	{ "read-keys", no_argument, NULL, 'k' },
	{ "read-reservation", no_argument, NULL, 'r' },
	{ "report-capabilities", no_argument, NULL, 'c' },
	{ "read-full-status", no_argument, NULL, 's' },
	{ "register", no_argument, NULL, 'G' },
	{ "register-ignore", no_argument, NULL, 'I' },
	{ "reserve", no_argument, NULL, 'R' },
	{ "release", no_argument, NULL, 'L' },
	{ "clear", no_argument, NULL, 'C' },
	{ "preempt", no_argument, NULL, 'P' },
	{ "preempt-abort", no_argument, NULL, 'A' },
	{ "param-rk", required_argument, NULL, 'K' },
	{ "param-sark", required_argument, NULL, 'S' },
	{ "prout-type", required_argument, NULL, 'T' },
	{ "param-aptpl", no_argument, NULL, 'Z' },
	{ "param-alltgpt", no_argument, NULL, 'Y' },
	{ "alloc-length", required_argument, NULL, 'l' },
	{ "verbose", required_argument, NULL, 'v' },
	{ "help", no_argument, NULL, 'h' },
	{ 0 },
};

struct service {
	char letter;
	bool out;
	int action;
};

static const struct service services[] = {
	{ 'k', false, SCSI_PR_READ_KEYS },
	{ 'r', false, SCSI_PR_READ_RESERVATION },
	{ 'c', false, SCSI_PR_REPORT_CAPABILITIES },
	{ 's', false, SCSI_PR_READ_FULL_STATUS },
	{ 'G', true, SCSI_PR_REGISTER },
	{ 'I', true, SCSI_PR_REGISTER_AND_IGNORE },
	{ 'R', true, SCSI_PR_RESERVE },
	{ 'L', true, SCSI_PR_RELEASE },
	{ 'C', true, SCSI_PR_CLEAR },
	{ 'P', true, SCSI_PR_PREEMPT },
	{ 'A', true, SCSI_PR_PREEMPT_AND_ABORT },
};

static const struct service *find_service(int letter)
{
	for (size_t i = 0; i < ARRAY_SIZE(services); i++)
		if (services[i].letter == letter)
			return &services[i];
	return NULL;
}

/* Parses a hexadecimal number with optional 0x. Zero is valid here and means "no key". */
static int parse_hex(const char *option, const char *text, uint64_t max, uint64_t *out,
		     struct fault *fault)
{
	char *end;

	errno = 0;
	*out = strtoull(text, &end, 16);
	if (errno != 0 || end == text || *end || *text == '-' || *out > max)
		return fault_set(fault, -EINVAL, "bad argument to '--%s'", option);
	return 0;
}

/* Checks the combination of options after parsing, and sets the service action. */
static int validate(bool in, const struct service *const *chosen, size_t count,
		    struct persist_options *out, struct fault *fault)
{
	if (in == out->out)
		return fault_set(fault, -EINVAL, "choose either '--in' or '--out'");
	if (count != 1 || chosen[0]->out != out->out)
		return fault_set(fault, -EINVAL,
				 "choose one service action for Persistent Reserve %s",
				 in ? "In" : "Out");
	if (!out->device)
		return fault_set(fault, -EINVAL, "No device name given");
	if (in)
		out->read = (enum scsi_pr_in)chosen[0]->action;
	else
		out->change.action = (enum scsi_pr_out)chosen[0]->action;
	return 0;
}

int persist_options_parse(int argc, char **argv, struct persist_options *out, struct fault *fault)
{
	const struct service *chosen[2] = { 0 };
	size_t count = 0;
	uint64_t type = 0;
	bool in = false;
	int letter;

	*out = (struct persist_options){ 0 };
	optind = 0; /* makes glibc reinitialize getopt */
	while ((letter = getopt_long(argc, argv, ":iod:krcsGIRLCPAK:S:T:ZYl:v:h", long_options,
				     NULL)) != -1) {
		const struct service *service = find_service(letter);
		int result = 0;

		if (service) {
			chosen[count > 0] = service;
			count++;
			continue;
		}
		switch (letter) {
		case 'i':
			in = true;
			break;
		case 'o':
			out->out = true;
			break;
		case 'd':
			out->device = optarg;
			break;
		case 'K':
			result = parse_hex("param-rk", optarg, UINT64_MAX, &out->change.key, fault);
			break;
		case 'S':
			result = parse_hex("param-sark", optarg, UINT64_MAX,
					   &out->change.service_key, fault);
			break;
		case 'T':
			result = parse_hex("prout-type", optarg, 15, &type, fault);
			break;
		case 'h':
			out->help = true;
			return 0;
		case 'Z':
			out->aptpl = true;
			break;
		case 'Y':
			out->all_target_ports = true;
			break;
		case 'l':
		case 'v':
			break;
		default:
			return fault_set(fault, -EINVAL, "unrecognised option '%s'",
					 argv[optind - 1]);
		}
		if (result < 0)
			return result;
	}
	out->change.type = (unsigned int)type;
	if (!out->device && optind < argc)
		out->device = argv[optind++];
	if (optind < argc)
		return fault_set(fault, -EINVAL, "Unexpected extra argument: %s", argv[optind]);
	return validate(in, chosen, count, out, fault);
}
