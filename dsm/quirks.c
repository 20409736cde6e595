/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <string.h>

#include "base/array.h"

#include "pathd/dsm-identity.h"
#include "pathd/dsm-quirks.h"
#include "pathd/dsm-lun.h"

#include "identity/identity.h"

#define VENDOR_SIZE 8 /* in INQUIRY data and T10 designators */
#define QUIRK(name) (1U << DSM_QUIRK_##name)

/* The E-Series of LSI and NetApp, under the names of its resellers. */
#define RDAC(vendor_id, product_id)                                         \
	{                                                                   \
		.name = "rdac", .vendor = vendor_id, .product = product_id, \
		.flags = QUIRK(VENDOR_FAILOVER)                             \
	}

static const struct dsm_quirks families[] = {
	/*
	 * LIO, the Linux kernel's target. It treats some commands of an old session as still
	 * running, which blocks ORDERED commands. Its PREEMPT AND ABORT aborts only commands that
	 * arrived while the preempted node was the holder. Any abort or reset can hang indefinitely
	 * if a crashed node had not sent all the data of a write; no node can log in after that.
	 * It completes TEST UNIT READY without its backend, such as the cluster of a Ceph gateway.
	 * REGISTER returns an error, but succeeds, if the directory for APTPL data is missing.
	 */
	{
		.name = "lio",
		.vendor = "LIO-ORG",
		.wwid = "36001405", /* NAA 6 and LIO's IEEE OUI */
		.flags = QUIRK(NO_ORDERED) | QUIRK(DRAINS_AT_LOGIN) | QUIRK(CHECKS_AT_EXECUTION) |
			 QUIRK(REGISTERS_DESPITE_ERROR) | QUIRK(CHECK_WITH_READ),
	},
	/*
	 * tgt 1.0.85 loses an all-registrants reservation when a holder is preempted, and may
	 * crash.
	 */
	{
		.name = "tgt",
		.vendor = "IET",
		.flags = QUIRK(KEY_PER_LOGIN),
		.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS,
	},
	/*
	 * istgt, with its default vendor ID. The kernel target of FreeBSD reports "FREEBSD". If 0.4
	 * removes or renews a registration, each later one gets the key of its predecessor.
	 */
	{ .name = "istgt",
	  .vendor = "FreeBSD",
	  .flags = QUIRK(PREEMPT_REMOVES_ALL_KEYS) | QUIRK(INHERITS_KEYS) | QUIRK(SHIFTS_KEYS) },
	/*
	 * SCST 3.10 holds the commands of a new session until those of the session that it replaces
	 * have finished. If the new session is closed too, the next one does not wait.
	 * PREEMPT AND ABORT holds a lock that each login needs, and can then wait for that login.
	 */
	{ .name = "scst",
	  .vendor_prefix = "SCST_",
	  .flags = QUIRK(DRAINS_ONCE) | QUIRK(PREEMPT_CAN_HANG) },
	{ .name = "scst",
	  .vendor = "TrueNAS",
	  .flags = QUIRK(DRAINS_ONCE) | QUIRK(PREEMPT_CAN_HANG) },
	/*
	 * SPDK 25.09 ignores task attributes, and a new login does not wait for old commands. It
	 * identifies a registrant by a memory address, which a later session of any host can reuse.
	 */
	{ .name = "spdk",
	  .vendor = "INTEL",
	  .flags = QUIRK(NO_ORDERED) | QUIRK(KEY_PER_LOGIN) | QUIRK(INHERITS_KEYS) },
	/* The remaining entries follow the vendors' settings for Linux, and are untested. */
	{ .name = "3par", .vendor = "3PARdata", .product = "VV", .fast_io_fail_s = 10 },
	{ .name = "infinibox", .vendor = "NFINIDAT", .product = "InfiniBox", .fast_io_fail_s = 15 },
	{ .name = "powerstore", .vendor = "DellEMC", .product = "PowerStore", .fast_io_fail_s = 15 },
	{ .name = "pure",
	  .vendor = "PURE",
	  .product = "FlashArray",
	  .max_transfer_kib = 4096,
	  .fast_io_fail_s = 10 },
	{ .name = "qsan", .vendor = "Qsan", .flags = QUIRK(EXCLUSIVE_PREFERRED) },
	{ .name = "vnx", .vendor = "DGC", .flags = QUIRK(VENDOR_FAILOVER) },
	RDAC("DELL", "MD3"),
	RDAC("IBM", "1726"),
	RDAC("IBM", "1746"),
	RDAC("IBM", "181"),
	RDAC("LENOVO", "DE_Series"),
	RDAC("NETAPP", "INF-01-00"),
	RDAC("LSI", "INF-01-00"),
	RDAC("ENGENIO", "INF-01-00"),
	RDAC("SUN", "LCSM100"),
	{ .management_product = "Universal Xport" }, /* LSI; resold by Dell, IBM, NetApp, Sun, … */
	{ .management_product = "LUNZ" },            /* EMC */
	{ .management_product = "VTrak V-LUN" },     /* Promise */
	{ .management_product = "Vess V-LUN" },
};

static bool starts_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* A short vendor ID is padded with spaces, or by LIO before Linux 5.0 with a NUL byte. */
static bool designator_has_vendor(const struct dsm_identity *identity,
				  const struct dsm_designator *designator, const char *vendor)
{
	const uint8_t *field = dsm_designator_bytes(identity, designator);
	const size_t length = strlen(vendor);

	return designator->type == DSM_DESIGNATOR_T10 && designator->length >= VENDOR_SIZE &&
	       memcmp(field, vendor, length) == 0 &&
	       (length == VENDOR_SIZE || field[length] == ' ' || field[length] == '\0');
}

static bool matches_family(const struct dsm_quirks *family, const struct dsm_identity *identity,
			   const char *vendor, const char *product)
{
	if (family->product && !starts_with(product, family->product))
		return false;
	if (family->wwid && starts_with(identity->wwid, family->wwid))
		return true;
	if (family->vendor_prefix && starts_with(vendor, family->vendor_prefix))
		return true;
	if (!family->vendor)
		return false;
	for (size_t i = 0; i < identity->count; i++)
		if (designator_has_vendor(identity, &identity->designators[i], family->vendor))
			return true;
	return strcmp(vendor, family->vendor) == 0;
}

static const struct dsm_quirks *find_family(const struct dsm_identity *identity, const char *vendor,
					    const char *product)
{
	static const struct dsm_quirks none;

	for (size_t i = 0; i < ARRAY_SIZE(families); i++)
		if (matches_family(&families[i], identity, vendor, product))
			return &families[i];
	return &none;
}

const struct dsm_quirks *dsm_quirks(const struct dsm_identity *identity, const char *vendor)
{
	return find_family(identity, vendor, "");
}

/*
 * FreeBSD's CTL, which TrueNAS CORE uses, puts the ports of a single controller into target port group
 * 1. The groups from 2 are those of a pair of controllers (ctl_inquiry_evpd_devid() in ctl.c).
 */
static bool is_ctl_pair(const struct dsm_lun *lun)
{
	return lun->port.has_group && (lun->port.group_id == 2 || lun->port.group_id == 3) &&
	       (strcmp(lun->product.vendor, "FREEBSD") == 0 ||
		strcmp(lun->product.vendor, "TrueNAS") == 0);
}

const struct dsm_quirks *dsm_lun_quirks(const struct dsm_lun *lun)
{
	/* The second controller keeps a preempted key, and a restarted one mixes up the hosts' keys. */
	static const struct dsm_quirks ctl_pair = { .name = "ctl-ha",
						    .flags = QUIRK(INHERITS_KEYS) };

	if (is_ctl_pair(lun))
		return &ctl_pair;
	return find_family(&lun->identity, lun->product.vendor, lun->product.product);
}

bool dsm_any_family_has_fast_io_fail(int64_t seconds)
{
	for (size_t i = 0; i < ARRAY_SIZE(families); i++)
		if (seconds > 0 && families[i].fast_io_fail_s == seconds)
			return true;
	return false;
}

bool dsm_product_is_tgt_controller(const struct dsm_product *product)
{
	return strcmp(product->vendor, "IET") == 0 && strcmp(product->product, "Controller") == 0;
}

bool dsm_product_has_verified_drain(const struct dsm_product *product, bool has_tgt_controller)
{
	/* The user-space backend of a TCMU device can still execute a write that LIO has timed out. */
	if (strcmp(product->vendor, "LIO-ORG") == 0)
		return !starts_with(product->product, "TCMU");
	/* The disks of iSCSI Enterprise Target have the same vendor and product IDs as tgt's. */
	if (strcmp(product->vendor, "IET") == 0)
		return has_tgt_controller;
	return starts_with(product->vendor, "SCST_");
}

bool dsm_product_is_management(const struct dsm_product *product)
{
	for (size_t i = 0; i < ARRAY_SIZE(families); i++)
		if (families[i].management_product &&
		    strcmp(product->product, families[i].management_product) == 0)
			return true;
	return false;
}
