/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The probe steps: each step's command, the handling of its response, and its successor. */
#include <errno.h>
#include <string.h>

#include "base/array.h"

#include "pathd/scsi-vpd.h"

#include "steps.h"

#define VPD_BYTES 252
#define MODE_6_BYTES 192
#define MODE_10_BYTES 252
#define RTPG_BYTES 1024
#define PORT_GROUPS_MAX 64 /* pathd's limit; LIO and arrays have only a few */
#define CACHING_PAGE 0x08
#define ALL_PAGES 0x3f

static const char *const names[] = {
	[DSM_PROBE_STEP_DRAIN] = "TEST UNIT READY",
	[DSM_PROBE_STEP_INQUIRY] = "INQUIRY",
	[DSM_PROBE_STEP_VPD_00] = "INQUIRY, VPD page 00h",
	[DSM_PROBE_STEP_VPD_83] = "INQUIRY, VPD page 83h",
	[DSM_PROBE_STEP_VPD_80] = "INQUIRY, VPD page 80h",
	[DSM_PROBE_STEP_VPD_B0] = "INQUIRY, VPD page B0h",
	[DSM_PROBE_STEP_VPD_B1] = "INQUIRY, VPD page B1h",
	[DSM_PROBE_STEP_VPD_B2] = "INQUIRY, VPD page B2h",
	[DSM_PROBE_STEP_CAPACITY_16] = "READ CAPACITY (16)",
	[DSM_PROBE_STEP_CAPACITY_10] = "READ CAPACITY (10)",
	[DSM_PROBE_STEP_MODE_SENSE] = "MODE SENSE (6)",
	[DSM_PROBE_STEP_MODE_SENSE_10] = "MODE SENSE (10)",
	[DSM_PROBE_STEP_RTPG_EXTENDED] = "REPORT TARGET PORT GROUPS, extended",
	[DSM_PROBE_STEP_RTPG] = "REPORT TARGET PORT GROUPS",
	[DSM_PROBE_STEP_READY] = "final TEST UNIT READY",
	[DSM_PROBE_STEP_FLUSH] = "SYNCHRONIZE CACHE",
	[DSM_PROBE_STEP_START] = "START STOP UNIT",
	[DSM_PROBE_STEP_END] = "end",
};

const char *dsm_probe_step_name(enum dsm_probe_step step)
{
	return names[step];
}

/* The VPD page of each step that reads one. */
static const struct {
	uint8_t code;
	uint32_t flag; /* in the result of scsi_vpd_00_decode() */
} pages[] = {
	[DSM_PROBE_STEP_VPD_00] = { 0x00, 0 },
	[DSM_PROBE_STEP_VPD_83] = { 0x83, SCSI_VPD_83 },
	[DSM_PROBE_STEP_VPD_80] = { 0x80, SCSI_VPD_80 },
	[DSM_PROBE_STEP_VPD_B0] = { 0xb0, SCSI_VPD_B0 },
	[DSM_PROBE_STEP_VPD_B1] = { 0xb1, SCSI_VPD_B1 },
	[DSM_PROBE_STEP_VPD_B2] = { 0xb2, SCSI_VPD_B2 },
};

/* Build the CDB and return its length. @bytes receives the data-in length. */
static unsigned int build(enum dsm_probe_step step, uint8_t *cdb, uint32_t *bytes)
{
	switch (step) {
	case DSM_PROBE_STEP_INQUIRY:
		*bytes = SCSI_INQUIRY_BYTES;
		return scsi_cdb_inquiry(cdb, SCSI_INQUIRY_BYTES);
	case DSM_PROBE_STEP_VPD_00:
	case DSM_PROBE_STEP_VPD_83:
	case DSM_PROBE_STEP_VPD_80:
	case DSM_PROBE_STEP_VPD_B0:
	case DSM_PROBE_STEP_VPD_B1:
	case DSM_PROBE_STEP_VPD_B2:
		*bytes = step == DSM_PROBE_STEP_VPD_83 ? DSM_PROBE_PAGE_83_MAX : VPD_BYTES;
		return scsi_cdb_inquiry_vpd(cdb, pages[step].code, (uint16_t)*bytes);
	case DSM_PROBE_STEP_CAPACITY_16:
		*bytes = 32;
		return scsi_cdb_read_capacity_16(cdb, 32);
	case DSM_PROBE_STEP_CAPACITY_10:
		*bytes = 8;
		return scsi_cdb_read_capacity_10(cdb);
	case DSM_PROBE_STEP_MODE_SENSE:
		*bytes = MODE_6_BYTES;
		return scsi_cdb_mode_sense_6(cdb, CACHING_PAGE, MODE_6_BYTES);
	case DSM_PROBE_STEP_MODE_SENSE_10:
		*bytes = MODE_10_BYTES;
		return scsi_cdb_mode_sense_10(cdb, ALL_PAGES, MODE_10_BYTES);
	case DSM_PROBE_STEP_RTPG_EXTENDED:
	case DSM_PROBE_STEP_RTPG:
		*bytes = RTPG_BYTES;
		return scsi_cdb_report_target_port_groups(cdb, RTPG_BYTES,
							  step == DSM_PROBE_STEP_RTPG_EXTENDED);
	case DSM_PROBE_STEP_FLUSH:
		return scsi_cdb_synchronize_cache_10(cdb, 0, 1);
	case DSM_PROBE_STEP_START:
		return scsi_cdb_start_stop(cdb, true);
	case DSM_PROBE_STEP_DRAIN:
	case DSM_PROBE_STEP_READY:
	case DSM_PROBE_STEP_END:
		break;
	}
	return scsi_cdb_test_unit_ready(cdb);
}

void probe_step_build(enum dsm_probe_step step, struct dsm_probe_command *command)
{
	command->data_in_length = 0;
	command->cdb_length = (uint8_t)build(step, command->cdb, &command->data_in_length);
}

static int accept_inquiry(struct dsm_probe *probe, const uint8_t *data, size_t length,
			  struct fault *fault)
{
	struct scsi_inquiry inquiry;

	if (scsi_inquiry_decode(data, length, &inquiry) < 0)
		return fault_set(fault, -EPROTO, "INQUIRY: invalid response of %zu bytes", length);
	if (inquiry.qualifier != 0)
		return fault_set(fault, -ENODEV,
				 "INQUIRY: no logical unit at this LUN (peripheral qualifier %u)",
				 inquiry.qualifier);
	probe->lun.product = inquiry.product;
	if (inquiry.product.device_type != 0)
		return fault_set(fault, -ENOTSUP, "INQUIRY: device type %02xh is not a disk",
				 inquiry.product.device_type);
	if (dsm_product_is_management(&inquiry.product) && !probe->config.management_luns)
		return fault_set(fault, -ENOTSUP,
				 "INQUIRY: %s is an array management LUN, not a disk",
				 inquiry.product.product);
	return PROBE_STEP_ACCEPTED;
}

static int accept_capacity(struct dsm_probe *probe, const uint8_t *data, size_t length,
			   struct fault *fault)
{
	struct dsm_lun *lun = &probe->lun;
	const bool sixteen = probe->step == DSM_PROBE_STEP_CAPACITY_16;
	const int result = sixteen ? scsi_capacity_16_decode(data, length, &lun->geometry,
							     &lun->limits)
				   : scsi_capacity_10_decode(data, length, &lun->geometry);

	if (result == 0)
		return PROBE_STEP_ACCEPTED;
	if (result == -EPROTO && sixteen)
		return PROBE_STEP_SKIPPED;
	if (result == -EPROTO)
		return fault_set(fault, -EPROTO, "%s: invalid response of %zu bytes",
				 names[probe->step], length);
	if (result == -EOVERFLOW) /* the error of READ CAPACITY (16) may be temporary */
		return fault_set(fault, -EAGAIN,
				 "READ CAPACITY (16) has failed, and the LUN is too large for %s",
				 names[probe->step]);
	return fault_set(
		fault, -ENOTSUP,
		"%s: the block size must be a power of 2 from 512 to 65536 bytes, and the capacity less than 8 EiB",
		names[probe->step]);
}

static int accept_mode(struct dsm_probe *probe, const uint8_t *data, size_t length)
{
	struct scsi_mode mode;
	const int result = probe->step == DSM_PROBE_STEP_MODE_SENSE
				   ? scsi_mode_6_decode(data, length, &mode)
				   : scsi_mode_10_decode(data, length, &mode);

	if (result < 0)
		return PROBE_STEP_SKIPPED;
	probe->lun.read_only = mode.write_protected;
	probe->lun.limits.fua = mode.fua;
	if (mode.has_cache)
		probe->lun.limits.write_cache = mode.write_cache;
	probe->lun.limits.write_cache_reported = mode.has_cache && mode.write_cache;
	return PROBE_STEP_ACCEPTED;
}

static int accept_port_groups(struct dsm_probe *probe, const uint8_t *data, size_t length)
{
	struct scsi_port_group groups[PORT_GROUPS_MAX];
	uint32_t transition_ms;
	const int count = scsi_rtpg_decode(data, length, groups, ARRAY_SIZE(groups),
					   &transition_ms);

	if (count <= 0)
		return PROBE_STEP_SKIPPED;
	scsi_rtpg_apply(groups, (size_t)count, transition_ms, &probe->lun.port);
	return PROBE_STEP_ACCEPTED;
}

static int accept_page_83(struct dsm_probe *probe, const uint8_t *data, size_t length)
{
	if (scsi_vpd_83_port_decode(data, length, &probe->lun.port) < 0)
		return PROBE_STEP_SKIPPED;
	probe->page_83_length = (uint16_t)MIN_OF(length, sizeof(probe->page_83));
	memcpy(probe->page_83, data, probe->page_83_length);
	return PROBE_STEP_ACCEPTED;
}

/* An invalid VPD page changes nothing, and the next step does not depend on it. */
int probe_step_accept(struct dsm_probe *probe, const uint8_t *data, size_t length,
		      struct fault *fault)
{
	if (length > probe->command.data_in_length)
		length = probe->command.data_in_length;
	switch (probe->step) {
	case DSM_PROBE_STEP_INQUIRY:
		return accept_inquiry(probe, data, length, fault);
	case DSM_PROBE_STEP_VPD_00:
		scsi_vpd_00_decode(data, length, &probe->pages);
		break;
	case DSM_PROBE_STEP_VPD_83:
		return accept_page_83(probe, data, length);
	case DSM_PROBE_STEP_VPD_80:
		dsm_identity_decode(probe->page_83, probe->page_83_length, data, length,
				    probe->lun.product.vendor, probe->lun.product.product,
				    &probe->lun.identity);
		break;
	case DSM_PROBE_STEP_VPD_B0:
		scsi_vpd_b0_decode(data, length, &probe->lun.limits);
		break;
	case DSM_PROBE_STEP_VPD_B1:
		scsi_vpd_b1_decode(data, length, &probe->lun.limits);
		break;
	case DSM_PROBE_STEP_VPD_B2:
		scsi_vpd_b2_decode(data, length, &probe->lun.limits);
		break;
	case DSM_PROBE_STEP_CAPACITY_16:
	case DSM_PROBE_STEP_CAPACITY_10:
		return accept_capacity(probe, data, length, fault);
	case DSM_PROBE_STEP_MODE_SENSE:
	case DSM_PROBE_STEP_MODE_SENSE_10:
		return accept_mode(probe, data, length);
	case DSM_PROBE_STEP_RTPG_EXTENDED:
	case DSM_PROBE_STEP_RTPG:
		return accept_port_groups(probe, data, length);
	case DSM_PROBE_STEP_READY: /* success overrides a state from earlier sense data */
		probe_set_sensed_state(probe, DSM_ALUA_OPTIMIZED);
		break;
	case DSM_PROBE_STEP_FLUSH:
	case DSM_PROBE_STEP_DRAIN:
	case DSM_PROBE_STEP_START:
	case DSM_PROBE_STEP_END:
		break;
	}
	return PROBE_STEP_ACCEPTED;
}

/* If page 00h is unavailable, still try the two identification pages. */
static uint32_t pages_to_read(const struct dsm_probe *probe)
{
	const uint32_t identity = SCSI_VPD_83 | SCSI_VPD_80;

	if (!probe->pages)
		return identity;
	return probe->config.without_limits ? probe->pages & identity : probe->pages;
}

static enum dsm_probe_step next_page(const struct dsm_probe *probe, enum dsm_probe_step after)
{
	for (enum dsm_probe_step step = after + 1; step < ARRAY_SIZE(pages); step++)
		if (pages_to_read(probe) & pages[step].flag)
			return step;
	return DSM_PROBE_STEP_CAPACITY_16;
}

static enum dsm_probe_step after_mode(const struct dsm_probe *probe)
{
	if (probe->lun.product.tpgs != 0 && probe->lun.port.has_group)
		return DSM_PROBE_STEP_RTPG_EXTENDED;
	return DSM_PROBE_STEP_READY;
}

/* A LUN without a caching page may still have a cache, but a flush that it rejects fails fsync(). */
static bool needs_flush_test(const struct dsm_probe *probe)
{
	const struct dsm_lun *lun = &probe->lun;

	return probe->config.tests_flush && lun->limits.write_cache &&
	       !lun->limits.write_cache_reported && !lun->read_only;
}

enum dsm_probe_step probe_step_after(const struct dsm_probe *probe, enum dsm_probe_step step,
				     bool taken)
{
	switch (step) {
	case DSM_PROBE_STEP_DRAIN:
		return DSM_PROBE_STEP_INQUIRY;
	case DSM_PROBE_STEP_INQUIRY:
		return DSM_PROBE_STEP_VPD_00;
	case DSM_PROBE_STEP_VPD_00:
	case DSM_PROBE_STEP_VPD_83:
	case DSM_PROBE_STEP_VPD_80:
	case DSM_PROBE_STEP_VPD_B0:
	case DSM_PROBE_STEP_VPD_B1:
	case DSM_PROBE_STEP_VPD_B2:
		return next_page(probe, step);
	case DSM_PROBE_STEP_CAPACITY_16:
		return taken ? DSM_PROBE_STEP_MODE_SENSE : DSM_PROBE_STEP_CAPACITY_10;
	case DSM_PROBE_STEP_CAPACITY_10:
		return DSM_PROBE_STEP_MODE_SENSE;
	case DSM_PROBE_STEP_MODE_SENSE:
		return taken ? after_mode(probe) : DSM_PROBE_STEP_MODE_SENSE_10;
	case DSM_PROBE_STEP_MODE_SENSE_10:
		return after_mode(probe);
	case DSM_PROBE_STEP_RTPG_EXTENDED:
		return taken ? DSM_PROBE_STEP_READY : DSM_PROBE_STEP_RTPG;
	case DSM_PROBE_STEP_RTPG:
		return DSM_PROBE_STEP_READY;
	case DSM_PROBE_STEP_START:
		return DSM_PROBE_STEP_DRAIN;
	case DSM_PROBE_STEP_READY:
		return taken && needs_flush_test(probe) ? DSM_PROBE_STEP_FLUSH : DSM_PROBE_STEP_END;
	case DSM_PROBE_STEP_FLUSH:
	case DSM_PROBE_STEP_END:
		break;
	}
	return DSM_PROBE_STEP_END;
}

enum dsm_probe_step probe_step_predict(const struct dsm_probe *probe, enum dsm_probe_step step)
{
	/*
	 * The steps after page 00h depend on its content. RTPG depends on page 83h, but is
	 * predictable, because a LUN with TPGS has a port group.
	 */
	if (step == DSM_PROBE_STEP_VPD_00 && probe->step <= step)
		return DSM_PROBE_STEP_END;
	if (step == DSM_PROBE_STEP_READY) /* the next step depends on MODE SENSE */
		return DSM_PROBE_STEP_END;
	if (step == DSM_PROBE_STEP_MODE_SENSE && probe->lun.product.tpgs != 0)
		return DSM_PROBE_STEP_RTPG_EXTENDED;
	return probe_step_after(probe, step, true);
}

void probe_set_sensed_state(struct dsm_probe *probe, enum dsm_alua_state state)
{
	if (!probe->lun.port.alua)
		probe->lun.port.state = state;
}

void probe_finish(struct dsm_probe *probe)
{
	struct dsm_lun *lun = &probe->lun;
	struct dsm_limits *limits = &lun->limits;

	if (!lun->identity.wwid[0]) /* no page 80h: use page 83h alone */
		dsm_identity_decode(probe->page_83, probe->page_83_length, NULL, 0,
				    lun->product.vendor, lun->product.product, &lun->identity);
	/* Before page B2h existed, LBPME and a limit in page B0h implied UNMAP support. */
	if (!(probe->pages & SCSI_VPD_B2))
		limits->unmap = limits->provisioned && limits->max_unmap_blocks;
	limits->unmap = limits->unmap && limits->max_unmap_blocks;
	if (!limits->unmap)
		limits->max_unmap_blocks = 0;
	else if (limits->max_unmap_descriptors == 0)
		limits->max_unmap_descriptors = 1;
}
