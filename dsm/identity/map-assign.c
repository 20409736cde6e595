/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The assignment of paths to maps. */
#include <errno.h>
#include <string.h>

#include "pathd/dsm-group.h"

static int check_fit(const struct dsm_lun *map, const struct dsm_lun *candidate,
		     struct fault *fault)
{
	const uint32_t changes = dsm_lun_compare(map, candidate);

	if (changes & DSM_LUN_BLOCK_SIZE)
		return fault_set(fault, -EMEDIUMTYPE,
				 "the LUN's block size is %u bytes, but the map's is %u",
				 candidate->geometry.block_bytes, map->geometry.block_bytes);
	if ((changes & DSM_LUN_PRODUCT) &&
	    !dsm_identity_same_volume(&map->identity, &candidate->identity))
		return fault_set(fault, -EMEDIUMTYPE,
				 "the LUN's vendor and product are %s %s, but the map's are %s %s",
				 candidate->product.vendor, candidate->product.product,
				 map->product.vendor, map->product.product);
	if (changes & DSM_LUN_CAPACITY)
		return fault_set(fault, -EFBIG, "the LUN has %llu blocks, but the map has %llu",
				 (unsigned long long)candidate->geometry.capacity_blocks,
				 (unsigned long long)map->geometry.capacity_blocks);
	return 0;
}

enum dsm_join dsm_group_join(const struct dsm_lun *map, const struct dsm_lun *candidate,
			     bool allow_weak_id, struct fault *fault)
{
	enum dsm_identity_reason reason;
	char why[FAULT_TEXT_MAX];

	switch (dsm_identity_compare(&map->identity, &candidate->identity, allow_weak_id,
				     &reason)) {
	case DSM_IDENTITY_DIFFERENT:
		return DSM_JOIN_OTHER;
	case DSM_IDENTITY_REFUSED:
		dsm_identity_describe_refusal(&map->identity, &candidate->identity, reason, why,
					      sizeof(why));
		fault_set(fault, -EUCLEAN, "%s", why);
		return DSM_JOIN_REFUSED;
	case DSM_IDENTITY_SAME:
		break;
	}
	return check_fit(map, candidate, fault) < 0 ? DSM_JOIN_REFUSED : DSM_JOIN_MEMBER;
}

enum dsm_join dsm_group_join_other_array(const struct dsm_lun *map, const struct dsm_lun *candidate,
					 struct fault *fault)
{
	struct fault unused;

	if (dsm_identity_worldwide_equal(&map->identity, &candidate->identity))
		return dsm_group_join(map, candidate, false, fault);
	/*
	 * A LUN reports its globally unique ID on every path, so equal serial numbers are chance.
	 */
	if (map->identity.worldwide || candidate->identity.worldwide)
		return DSM_JOIN_OTHER;
	return dsm_group_join(map, candidate, true, &unused) == DSM_JOIN_MEMBER
		       ? DSM_JOIN_DUPLICATE_WWID
		       : DSM_JOIN_OTHER;
}

int dsm_group_check_new_map(const struct dsm_lun *lun, struct fault *fault)
{
	if (lun->identity.wwid[0])
		return 0;
	return fault_set(fault, -ENODATA, "cannot identify the LUN: %s",
			 dsm_identity_weakness_text(lun->identity.weakness));
}
