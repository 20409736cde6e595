/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Daemon replies for the multipath tests: a map with two path groups, a map without a dm device,
 * and a path whose map is still being created.
 */
#pragma once

#include <string.h>

#include "unit/tools/fake-pathd.h"

#define WWID "36001405aa00000000000000000000001"
#define OTHER_WWID "36001405aa00000000000000000000002"

/* JSON with single quotes, which multipath_fixture_add() converts to double quotes. */
static const struct fake_reply multipath_fixture[] = {
	{ "ListMaps",
	  "{'parameters':{'maps':["
	  "{'name':'data','alias':'','wwid':'" WWID "','device':'dm-3','vendor':'EXAMPLE',"
	  "'product':'DISK','revision':'1.0','serial':'abc','state':'ok','size_bytes':10737418240,"
	  "'alua':true,'policy':'round-robin','failback':'immediate','no_path':'queue','paths':3,"
	  "'paths_usable':3},"
	  "{'name':'" OTHER_WWID "','alias':'','wwid':'" OTHER_WWID "','device':'',"
	  "'vendor':'EXAMPLE','product':'DISK','revision':'1.0','serial':'','state':'failing',"
	  "'size_bytes':1610612736,'read_only':true,'policy':'least-blocks','failback':'manual',"
	  "'no_path':'timeout','no_path_timeout_ms':60000,'paths':1,'paths_usable':0},"
	  "{'name':'removed','wwid':'36001405aa00000000000000000000003','device':'','state':'new',"
	  "'paths':1}]}}" },
	{ "ListPaths",
	  "{'parameters':{'paths':["
	  "{'name':'1:1','device':'sdb','session':1,'lun':1,'map':'data','state':'up','usable':true,"
	  "'in_use':true,'group':0,'alua':true,'access':'optimized','failures':0,"
	  "'target':'iqn.2026-01.org.example:vol0'},"
	  "{'name':'2:1','device':'sdc','session':2,'lun':1,'map':'data','state':'up','usable':true,"
	  "'in_use':true,'group':0,'alua':true,'access':'optimized','failures':0},"
	  "{'name':'3:1','device':'sdd','session':3,'lun':1,'map':'data','state':'up',"
	  "'usable':true,'group':1,'alua':true,'access':'non_optimized','failures':2},"
	  "{'name':'1:2','device':'','session':1,'lun':2,'map':'" OTHER_WWID "','state':'down',"
	  "'failures':1},"
	  "{'name':'1:3','device':'sde','session':1,'lun':3,'map':'removed','state':'checking'}]}}" },
	{ "ListSessions",
	  "{'parameters':{'sessions':["
	  "{'id':1,'transport':'iscsi','state':'up','local':'192.0.2.1:40001','device':'host7',"
	  "'target':'iqn.2026-01.org.example:vol0'},"
	  "{'id':2,'transport':'iscsi','state':'up','local':'192.0.2.2:40001'},"
	  "{'id':3,'transport':'iscsi','state':'up','local':'[2001:db8::1]:40001'}]}}" },
	{ "GetStatus",
	  "{'parameters':{'find_multipaths':'no','name_prefix':'','counts':{'sessions_probing':0},"
	  "'path_states':{'up':2,'marginal':1,'standby':0,'down':1,'unmapped':1}}}" },
	{ "GetVersion", "{'parameters':{'plane':'kernel'}}" },
};

/** multipath_fixture_add - append these replies after the first @count entries of @replies. */
static inline void multipath_fixture_add(struct fake_reply *replies, size_t count)
{
	static char texts[5][2048];

	for (size_t i = 0; i < 5; i++) {
		strcpy(texts[i], multipath_fixture[i].reply);
		for (char *quote = texts[i]; (quote = strchr(quote, '\''));)
			*quote = '"';
		replies[count + i] = (struct fake_reply){ multipath_fixture[i].call, texts[i] };
	}
}
