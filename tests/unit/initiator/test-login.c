/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The login phase against scripted targets, conforming and malicious, in virtual time. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "pathd/cause.h"

#include "login-peer.h"

#define SECURITY 0
#define OPERATIONAL 1
#define FULL 3
#define SECRET(string) (const uint8_t *)(string), sizeof(string) - 1

#define CHOOSE_CHAP STAY(SECURITY, TEXT_OF("AuthMethod=CHAP"))
#define CHALLENGE STAY(SECURITY, TEXT_OF("CHAP_A=5\0CHAP_I=1\0CHAP_C=0x0102030405060708"))

static struct iscsi_login_config plain(void)
{
	return (struct iscsi_login_config){
		.initiator_name = "iqn.2026-01.org.example:test",
		.target_name = "iqn.2001-04.com.example:disk1",
		.isid = iscsi_isid_make(0x123456, 7),
		.cid = 3,
		.cmd_sn = 500,
		.offer = iscsi_offer_default(),
		.response_timeout_ms = 5000,
		.login_timeout_ms = 15000,
	};
}

static struct iscsi_login_config with_chap(void)
{
	struct iscsi_login_config config = plain();

	config.auth.methods = ISCSI_AUTH_CHAP;
	config.auth.outgoing = (struct iscsi_chap_credential){ "alice", SECRET("secretsecret1") };
	return config;
}

static struct iscsi_login_config md5_only(void)
{
	struct iscsi_login_config config = with_chap();

	config.auth.algorithms[config.auth.algorithm_count++] = ISCSI_CHAP_MD5;
	return config;
}

static struct iscsi_login_config optional_chap(void)
{
	struct iscsi_login_config config = with_chap();

	config.auth.methods = ISCSI_AUTH_CHAP | ISCSI_AUTH_NONE;
	return config;
}

/* The initiator's challenge has identifier 0x9f and the bytes a0 a1 …, 16 of them for MD5. */
static struct iscsi_login_config mutual(void)
{
	struct iscsi_login_config config = with_chap();

	config.auth.incoming = (struct iscsi_chap_credential){ NULL, SECRET("targetsecret2") };
	for (size_t i = 0; i < sizeof(config.auth.random); i++)
		config.auth.random[i] = (uint8_t)(0x9f + i);
	return config;
}

static struct iscsi_login_config discovery(void)
{
	struct iscsi_login_config config = plain();

	config.target_name = NULL;
	return config;
}

static struct iscsi_login_config with_security_stage(void)
{
	struct iscsi_login_config config = plain();

	config.security_stage = true;
	return config;
}

static struct iscsi_login_config detecting_chap(void)
{
	struct iscsi_login_config config = with_security_stage();

	config.detects_chap = true;
	return config;
}

static struct iscsi_login_config digests(void)
{
	struct iscsi_login_config config = plain();

	config.offer.header_digest = ISCSI_DIGEST_OFFER_CRC32C;
	config.offer.data_digest = ISCSI_DIGEST_OFFER_CRC32C_NONE;
	return config;
}

static struct iscsi_login_config digests_after_security_stage(void)
{
	struct iscsi_login_config config = digests();

	config.security_stage = true;
	return config;
}

static struct iscsi_login_config iser(void)
{
	struct iscsi_login_config config = plain();

	config.offer.rdma = true;
	return config;
}

static struct iscsi_login_config second_connection(void)
{
	struct iscsi_login_config config = plain();

	config.tsih = 0x77;
	return config;
}

static const struct row {
	const char *name;
	struct iscsi_login_config (*config)(void);
	struct peer_reply replies[PEER_REPLIES_MAX];
	int result;
	const char *reason;
	unsigned int detail; /* failure: enum iscsi_login_retry; success: mask of deviations */
} rows[] = {
	/* ---- stages ---- */
	{ "login completes in one exchange",
	  plain,
	  { MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "login without CHAP passes through the security stage",
	  with_security_stage,
	  { MOVE(SECURITY, OPERATIONAL, TEXT_OF("AuthMethod=None")),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "the security stage may span several exchanges",
	  with_security_stage,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=None")), MOVE(SECURITY, OPERATIONAL, NO_TEXT),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "AuthMethod=None may be repeated",
	  with_security_stage,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=None")),
	    MOVE(SECURITY, OPERATIONAL, TEXT_OF("AuthMethod=None")),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "CHAP is refused when None was offered",
	  with_security_stage,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=CHAP")) },
	  -EACCES,
	  "requires CHAP",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "CHAP detection fails the login if the target selects CHAP",
	  detecting_chap,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=CHAP")) },
	  -EACCES,
	  "requires CHAP",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "CHAP detection completes the login if the target selects None",
	  detecting_chap,
	  { MOVE(SECURITY, OPERATIONAL, TEXT_OF("AuthMethod=None")),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "skipping the security stage is tolerated without CHAP",
	  with_security_stage,
	  { MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_LOGIN_ECHO },
	{ "AuthMethod=NotUnderstood is accepted without CHAP",
	  with_security_stage,
	  { MOVE(SECURITY, OPERATIONAL, TEXT_OF("AuthMethod=NotUnderstood")),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "skipping the security stage is refused with CHAP",
	  with_chap,
	  { MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  -EPROTO,
	  "without a transit request",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "leaving the security stage with the challenge is refused",
	  with_chap,
	  { CHOOSE_CHAP, MOVE(OPERATIONAL, FULL, TEXT_OF("CHAP_A=5\0CHAP_I=1\0CHAP_C=0x01")) },
	  -EPROTO,
	  "without a transit request",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "mutual: a jump to the full-feature phase does not skip the target's response",
	  mutual,
	  { CHOOSE_CHAP, CHALLENGE, MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  -EACCES,
	  "did not authenticate itself",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "skipping the operational stage is refused if a digest is required",
	  digests_after_security_stage,
	  { MOVE(SECURITY, FULL, NO_TEXT) },
	  -EPROTO,
	  "required digests",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "the target may respond to T=1 with T=0 several times",
	  plain,
	  { STAY(OPERATIONAL, TEXT_OF("MaxRecvDataSegmentLength=8192")), STAY(OPERATIONAL, NO_TEXT),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "a response with a different current stage is tolerated",
	  plain,
	  { MOVE(SECURITY, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_LOGIN_ECHO },
	{ "a transition to an earlier stage is refused",
	  plain,
	  { MOVE(OPERATIONAL, SECURITY, NO_TEXT) },
	  -EPROTO,
	  "stage 1 to 0",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a transition to the current stage is refused",
	  plain,
	  { MOVE(OPERATIONAL, OPERATIONAL, NO_TEXT) },
	  -EPROTO,
	  "stage 1 to 1",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "an unrequested stage transition is refused",
	  with_chap,
	  { MOVE(SECURITY, OPERATIONAL, TEXT_OF("AuthMethod=CHAP")) },
	  -EPROTO,
	  "without a transit request",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "skipping the operational stage is accepted",
	  with_chap,
	  { CHOOSE_CHAP, CHALLENGE, MOVE(SECURITY, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "a reserved stage is refused",
	  plain,
	  { STAY(2, NO_TEXT) },
	  -EPROTO,
	  "stage",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "T overrides C",
	  plain,
	  { { .flags = 0xc7, .text = "A=b", .size = 4 } },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "a response with a different ITT is tolerated",
	  plain,
	  { { .flags = 0x87, .text = "", .damage = 19 } },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_LOGIN_ECHO },
	{ "a response with a different ISID is tolerated",
	  plain,
	  { { .flags = 0x87, .text = "", .damage = 13 } },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_LOGIN_ECHO },
	{ "another version is refused",
	  plain,
	  { { .flags = 0x87, .text = "", .damage = 3 } },
	  -EPROTO,
	  "version",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a connection joins its session",
	  second_connection,
	  { MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "a response with a different TSIH is refused",
	  second_connection,
	  { { .flags = 0x87, .text = "", .damage = 15 } },
	  -EPROTO,
	  "(TSIH) 0x0088",
	  ISCSI_LOGIN_RETRY_LATER },

	/* ---- text ---- */
	{ "a text may span PDUs",
	  plain,
	  { MORE(OPERATIONAL, PART("MaxBurst", 8)), MORE(OPERATIONAL, PART("Length=6", 8)),
	    MOVE(OPERATIONAL, FULL, TEXT_OF("5536")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "a duplicate key is tolerated",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("ImmediateData=Yes\0ImmediateData=Yes")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_REPEATED_KEY },
	{ "a duplicate unknown key is tolerated",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("X-a=1\0X-b=1\0X-a=2")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_REPEATED_KEY },
	{ "a duplicate TargetAlias is tolerated",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("TargetAlias=a\0TargetAlias=b")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_REPEATED_KEY },
	{ "a duplicate parameter with another value is tolerated",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("ImmediateData=Yes\0ImmediateData=No")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_REPEATED_KEY },
	{ "a duplicate authentication key with another value is refused",
	  optional_chap,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=CHAP\0AuthMethod=None")) },
	  -EPROTO,
	  "AuthMethod twice",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a duplicate key cannot raise the error recovery level",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("ErrorRecoveryLevel=0\0ErrorRecoveryLevel=1")) },
	  -EPROTO,
	  "ErrorRecoveryLevel=1",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "repeating a result in a later response is tolerated",
	  plain,
	  { STAY(OPERATIONAL, TEXT_OF("ImmediateData=No")),
	    MOVE(OPERATIONAL, FULL, TEXT_OF("ImmediateData=No")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_REPEATED_KEY },
	{ "changing a result in a later response is tolerated",
	  plain,
	  { STAY(OPERATIONAL, TEXT_OF("ImmediateData=Yes")),
	    MOVE(OPERATIONAL, FULL, TEXT_OF("ImmediateData=No")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_REPEATED_KEY },
	{ "declaring a length again is legal",
	  plain,
	  { STAY(OPERATIONAL, TEXT_OF("MaxRecvDataSegmentLength=512")),
	    MOVE(OPERATIONAL, FULL, TEXT_OF("MaxRecvDataSegmentLength=1024")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "an initiator's key is tolerated",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("InitiatorName=iqn.2001-04.com.example:x")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_MISPLACED_KEY },
	{ "a response to the initiator's declaration is accepted",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("SessionType=NotUnderstood")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "a security key in the operational stage is tolerated",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("AuthMethod=CHAP")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_MISPLACED_KEY },
	{ "an operational key in the security stage is tolerated",
	  with_security_stage,
	  { MOVE(SECURITY, OPERATIONAL, TEXT_OF("AuthMethod=None\0ErrorRecoveryLevel=0")),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_MISPLACED_KEY },
	{ "a higher error recovery level in the security stage is refused",
	  with_security_stage,
	  { MOVE(SECURITY, OPERATIONAL, TEXT_OF("ErrorRecoveryLevel=2")) },
	  -EPROTO,
	  "ErrorRecoveryLevel=2",
	  ISCSI_LOGIN_RETRY_LATER },

	/* ---- negotiation ---- */
	{ "a result above the offered value is tolerated",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("MaxBurstLength=1048577")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_KEY_RESULT },
	{ "a higher error recovery level is refused",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("ErrorRecoveryLevel=2")) },
	  -EPROTO,
	  "ErrorRecoveryLevel=2",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a value out of range is tolerated",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("MaxBurstLength=511")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_KEY_RESULT },
	{ "a segment length below 512 is refused",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("MaxRecvDataSegmentLength=511")) },
	  -EPROTO,
	  "511",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "an iSER segment length below 512 is refused",
	  iser,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("TargetRecvDataSegmentLength=511")) },
	  -EPROTO,
	  "511",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a segment length below 512 is tolerated in a discovery",
	  discovery,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("MaxRecvDataSegmentLength=0")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  ISCSI_DEVIATION_KEY_RESULT },
	{ "an invalid error recovery level is refused",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("ErrorRecoveryLevel=x")) },
	  -EPROTO,
	  "ErrorRecoveryLevel=x",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "an invalid digest is refused",
	  plain,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("DataDigest=MD5")) },
	  -EPROTO,
	  "DataDigest=MD5",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a digest not offered is refused",
	  discovery,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("HeaderDigest=CRC32C")) },
	  -EPROTO,
	  "not offered",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "an iSER login fails if the target declines iSER",
	  iser,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("RDMAExtensions=No")) },
	  -EPROTO,
	  "did not accept iSER",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "None is refused if a digest is required",
	  digests,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("HeaderDigest=None")) },
	  -EPROTO,
	  "not offered",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a missing digest key is refused if a digest is required",
	  digests,
	  { MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  -EPROTO,
	  "required digests",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "Reject is refused if a digest is required",
	  digests,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("HeaderDigest=Reject")) },
	  -EPROTO,
	  "required digests",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a required digest is accepted",
	  digests,
	  { MOVE(OPERATIONAL, FULL, TEXT_OF("HeaderDigest=CRC32C\0DataDigest=None")) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },

	/* ---- authentication ---- */
	{ "one-way CHAP succeeds",
	  with_chap,
	  { CHOOSE_CHAP, CHALLENGE, MOVE(SECURITY, OPERATIONAL, NO_TEXT),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "empty responses between CHAP steps are accepted",
	  with_chap,
	  { STAY(SECURITY, TEXT_OF("TargetPortalGroupTag=1")), CHOOSE_CHAP, STAY(SECURITY, NO_TEXT),
	    CHALLENGE, STAY(SECURITY, NO_TEXT), MOVE(SECURITY, OPERATIONAL, NO_TEXT),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "None is accepted if CHAP is optional",
	  optional_chap,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=None")), MOVE(SECURITY, OPERATIONAL, NO_TEXT),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "CHAP is selected from a list of methods",
	  with_chap,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=None,CHAP")), CHALLENGE,
	    MOVE(SECURITY, OPERATIONAL, NO_TEXT), MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "None is refused if CHAP is required",
	  with_chap,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=None")) },
	  -EACCES,
	  "CHAP is required",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "a method not offered is refused",
	  with_chap,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=KRB5")) },
	  -EACCES,
	  "KRB5",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "a rejected method is refused",
	  with_chap,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=Reject")) },
	  -EACCES,
	  "Reject",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "a list that begins with the only offered algorithm is accepted",
	  md5_only,
	  { CHOOSE_CHAP, STAY(SECURITY, TEXT_OF("CHAP_A=5,7\0CHAP_I=1\0CHAP_C=0x01")),
	    MOVE(SECURITY, OPERATIONAL, NO_TEXT), MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "an algorithm not offered is refused",
	  with_chap,
	  { CHOOSE_CHAP, STAY(SECURITY, TEXT_OF("CHAP_A=7\0CHAP_I=1\0CHAP_C=0x01")) },
	  -EACCES,
	  "not offered",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "CHAP_A=Reject triggers a retry with other algorithms",
	  with_chap,
	  { CHOOSE_CHAP, STAY(SECURITY, TEXT_OF("CHAP_A=Reject")) },
	  -EACCES,
	  "none of",
	  ISCSI_LOGIN_RETRY_AUTH },
	{ "status 0201 after CHAP_A triggers a retry with other algorithms",
	  with_chap,
	  { CHOOSE_CHAP, REFUSE(0x0201, NO_TEXT) },
	  -EACCES,
	  "0x0201",
	  ISCSI_LOGIN_RETRY_AUTH },
	{ "status 0200 after CHAP_A triggers a retry with other algorithms",
	  with_chap,
	  { CHOOSE_CHAP, REFUSE(0x0200, NO_TEXT) },
	  -ECONNREFUSED,
	  "0x0200",
	  ISCSI_LOGIN_RETRY_AUTH },
	{ "status 0201 after CHAP_R is an authentication failure",
	  with_chap,
	  { CHOOSE_CHAP, CHALLENGE, REFUSE(0x0201, NO_TEXT) },
	  -EACCES,
	  "authentication failed",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "a challenge out of order is refused",
	  with_chap,
	  { STAY(SECURITY, TEXT_OF("AuthMethod=CHAP\0CHAP_A=5\0CHAP_I=1\0CHAP_C=0x01")) },
	  -EPROTO,
	  "out of order",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a second challenge is refused",
	  with_chap,
	  { CHOOSE_CHAP, CHALLENGE, CHALLENGE },
	  -EPROTO,
	  "out of order",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a second method is refused",
	  with_chap,
	  { CHOOSE_CHAP, CHOOSE_CHAP },
	  -EPROTO,
	  "out of order",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a challenge without CHAP_C is refused",
	  with_chap,
	  { CHOOSE_CHAP, STAY(SECURITY, TEXT_OF("CHAP_A=5\0CHAP_I=1")) },
	  -EPROTO,
	  "CHAP_C",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a reflected challenge is refused",
	  mutual,
	  { CHOOSE_CHAP, STAY(SECURITY, TEXT_OF("CHAP_A=5\0CHAP_I=1\0"
						"CHAP_C=0xa0a1a2a3a4a5a6a7a8a9aaabacadaeaf")) },
	  -EACCES,
	  "reflected",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "mutual: a target that does not authenticate itself is refused",
	  mutual,
	  { CHOOSE_CHAP, CHALLENGE, MOVE(SECURITY, OPERATIONAL, NO_TEXT) },
	  -EACCES,
	  "did not authenticate itself",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "mutual: a response without a name is refused",
	  mutual,
	  { CHOOSE_CHAP, CHALLENGE, MOVE(SECURITY, OPERATIONAL, TEXT_OF("CHAP_R=0x00")) },
	  -EACCES,
	  "CHAP_N",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "mutual: a wrong response is refused",
	  mutual,
	  { CHOOSE_CHAP, CHALLENGE,
	    MOVE(SECURITY, OPERATIONAL,
		 TEXT_OF("CHAP_N=t\0CHAP_R=0x000102030405060708090a0b0c0d0e0f")) },
	  -EACCES,
	  "wrong",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "mutual: a response computed with the initiator's secret is refused",
	  mutual,
	  { CHOOSE_CHAP, CHALLENGE,
	    MOVE(SECURITY, OPERATIONAL,
		 TEXT_OF("CHAP_N=t\0CHAP_R=0xb7ea4d2fb058f89d7df8e3dd5755d04b")) },
	  -EACCES,
	  "reflection",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "mutual: the correct response is accepted",
	  mutual,
	  { CHOOSE_CHAP, CHALLENGE,
	    MOVE(SECURITY, OPERATIONAL,
		 TEXT_OF("CHAP_N=t\0CHAP_R=0x876fab129f20551bd3d61e053dc5d8c8")),
	    MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "mutual: the correct response may precede the T bit",
	  mutual,
	  { CHOOSE_CHAP, CHALLENGE,
	    STAY(SECURITY, TEXT_OF("CHAP_N=t\0CHAP_R=0x876fab129f20551bd3d61e053dc5d8c8")),
	    MOVE(SECURITY, OPERATIONAL, NO_TEXT), MOVE(OPERATIONAL, FULL, NO_TEXT) },
	  ISCSI_LOGIN_FINISH,
	  NULL,
	  0 },
	{ "a CHAP response without a challenge is refused",
	  with_chap,
	  { CHOOSE_CHAP, CHALLENGE, MOVE(SECURITY, OPERATIONAL, TEXT_OF("CHAP_N=t\0CHAP_R=0x00")) },
	  -EPROTO,
	  "without being challenged",
	  ISCSI_LOGIN_RETRY_LATER },

	/* ---- status classes ---- */
	{ "status 0202",
	  plain,
	  { REFUSE(0x0202, NO_TEXT) },
	  -EACCES,
	  "not authorized",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "status 0203",
	  plain,
	  { REFUSE(0x0203, NO_TEXT) },
	  -ENOENT,
	  "no such target",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "status 0206",
	  plain,
	  { REFUSE(0x0206, NO_TEXT) },
	  -ECONNREFUSED,
	  "too many",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "status 0208",
	  second_connection,
	  { REFUSE(0x0208, NO_TEXT) },
	  -ESTALE,
	  "cannot include",
	  ISCSI_LOGIN_RETRY_SOON },
	{ "status 020a",
	  second_connection,
	  { REFUSE(0x020a, NO_TEXT) },
	  -ESTALE,
	  "does not exist",
	  ISCSI_LOGIN_RETRY_SOON },
	{ "status 02ff",
	  plain,
	  { REFUSE(0x02ff, NO_TEXT) },
	  -ECONNREFUSED,
	  "unknown status",
	  ISCSI_LOGIN_RETRY_NEVER },
	{ "status 0301",
	  plain,
	  { REFUSE(0x0301, NO_TEXT) },
	  -EREMOTEIO,
	  "unavailable",
	  ISCSI_LOGIN_RETRY_SOON },
	{ "status 03ff",
	  plain,
	  { REFUSE(0x03ff, NO_TEXT) },
	  -EREMOTEIO,
	  "unknown status",
	  ISCSI_LOGIN_RETRY_SOON },
	{ "the ISID of a login rejection is not checked",
	  plain,
	  { { .status = 0x0203, .text = "", .damage = 9 } },
	  -ENOENT,
	  NULL,
	  ISCSI_LOGIN_RETRY_LATER },

	/* ---- redirects ---- */
	{ "a redirect",
	  plain,
	  { REFUSE(0x0101, TEXT_OF("TargetAddress=10.0.0.9:3261,2")) },
	  ISCSI_LOGIN_REDIRECT,
	  NULL,
	  0 },
	{ "a redirect with an invalid tag and no final NUL is followed",
	  plain,
	  { REFUSE(0x0101, PART("TargetAddress=10.0.0.9,", 23)) },
	  ISCSI_LOGIN_REDIRECT,
	  NULL,
	  0 },
	{ "a redirect without an address is refused",
	  plain,
	  { REFUSE(0x0102, NO_TEXT) },
	  -EPROTO,
	  "without a TargetAddress",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "a redirect to an invalid address is refused",
	  plain,
	  { REFUSE(0x0101, TEXT_OF("TargetAddress=10.0.0.9:0")) },
	  -EPROTO,
	  "invalid address",
	  ISCSI_LOGIN_RETRY_LATER },
	{ "an unknown redirect is refused",
	  plain,
	  { REFUSE(0x0103, TEXT_OF("TargetAddress=10.0.0.9")) },
	  -ECONNREFUSED,
	  "unknown status",
	  ISCSI_LOGIN_RETRY_NEVER },
};

/* Run each case with whole PDUs, with 13-byte chunks, and byte by byte. */
static void check_row(void **state)
{
	static const size_t pieces[] = { 100000, 13, 1 };
	const struct row *row = *state;

	for (size_t i = 0; i < ARRAY_SIZE(pieces); i++) {
		cleanup(iscsi_login_freep) struct iscsi_login *login = iscsi_login_new();
		const struct iscsi_login_config config = row->config();
		struct peer peer = { .piece = pieces[i] };
		struct fault fault = { 0 };
		const int result = peer_run(&peer, login, &config, row->replies, &fault);

		if (result != row->result)
			fail_msg("result %d after %zu requests: %s", result, peer.count,
				 fault.text);
		assert_int_equal(iscsi_login_want(login), 0);
		if (row->reason && !strstr(fault.text, row->reason))
			fail_msg("reason: %s", fault.text);
		if (result == ISCSI_LOGIN_FINISH) {
			const struct iscsi_negotiated *negotiated = iscsi_login_negotiated(login);

			assert_int_equal(negotiated->deviations, row->detail);
			assert_true(negotiated->parameters.max_burst_length <=
				    config.offer.max_burst_length);
		}
		if (result < 0) {
			assert_int_equal(fault.code, result);
			assert_int_equal(iscsi_login_retry(login), row->detail);
			assert_int_equal(iscsi_login_state(login), ISCSI_LOGIN_STATE_FAILED);
		}
	}
}

/* ---- request contents ---- */

struct session {
	struct iscsi_login *login;
	struct peer peer;
	struct fault fault;
};

static int set_up(void **state)
{
	static struct session session;

	session = (struct session){ .login = iscsi_login_new(), .peer = { .piece = 100000 } };
	*state = &session;
	return session.login ? 0 : -1;
}

static int tear_down(void **state)
{
	struct session *session = *state;

	iscsi_login_free(session->login);
	return 0;
}

static int run(struct session *session, const struct iscsi_login_config *config,
	       const struct peer_reply *replies)
{
	session->peer.count = 0;
	return peer_run(&session->peer, session->login, config, replies, &session->fault);
}

static void first_request_has_all_fields_and_keys(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	const struct peer_request *request = &session->peer.requests[0];

	run(session, &config, (struct peer_reply[PEER_REPLIES_MAX]){ { 0 } });
	assert_int_equal(session->peer.count, 1);
	assert_int_equal(request->bhs[0], 0x43); /* immediate */
	assert_int_equal(request->bhs[1], 0x87); /* T, stage 1 to 3 */
	assert_int_equal(get_be16(request->bhs + 2), 0);
	assert_memory_equal(request->bhs + 8, config.isid.bytes, 6);
	assert_int_equal(get_be16(request->bhs + 14), 0);
	assert_int_equal(get_be16(request->bhs + 20), 3);
	assert_int_equal(get_be32(request->bhs + 24), 500);
	assert_string_equal(peer_value(request, "InitiatorName"), config.initiator_name);
	assert_string_equal(peer_value(request, "TargetName"), config.target_name);
	assert_string_equal(peer_value(request, "SessionType"), "Normal");
	assert_string_equal(peer_value(request, "HeaderDigest"), "None,CRC32C");
	assert_string_equal(peer_value(request, "MaxRecvDataSegmentLength"), "262144");
	assert_string_equal(peer_value(request, "MaxBurstLength"), "1048576");
	assert_string_equal(peer_value(request, "FirstBurstLength"), "262144");
	assert_string_equal(peer_value(request, "InitialR2T"), "No");
	assert_string_equal(peer_value(request, "ImmediateData"), "Yes");
	assert_string_equal(peer_value(request, "MaxOutstandingR2T"), "8");
	assert_string_equal(peer_value(request, "MaxConnections"), "1");
	assert_string_equal(peer_value(request, "DefaultTime2Wait"), "0");
	assert_string_equal(peer_value(request, "DefaultTime2Retain"), "0");
	assert_string_equal(peer_value(request, "ErrorRecoveryLevel"), "0");
	assert_string_equal(peer_value(request, "DataPDUInOrder"), "Yes");
	assert_string_equal(peer_value(request, "DataSequenceInOrder"), "Yes");
	assert_null(peer_value(request, "AuthMethod"));
	assert_null(peer_value(request, "InitiatorAlias"));
	assert_null(peer_value(request, "X#NodeArchitecture"));
}

static void discovery_login_omits_irrelevant_keys(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = discovery();
	const struct peer_request *request = &session->peer.requests[0];

	run(session, &config, (struct peer_reply[PEER_REPLIES_MAX]){ { 0 } });
	assert_string_equal(peer_value(request, "SessionType"), "Discovery");
	assert_null(peer_value(request, "TargetName"));
	assert_string_equal(peer_value(request, "HeaderDigest"), "None");
	assert_string_equal(peer_value(request, "DataDigest"), "None");
	assert_null(peer_value(request, "MaxBurstLength"));
	assert_null(peer_value(request, "InitialR2T"));
}

static void r2t_offer_is_limited_to_what_a_session_supports(void **state)
{
	struct session *session = *state;
	struct iscsi_login_config config = plain();

	config.offer.max_outstanding_r2t = 257;
	run(session, &config, (struct peer_reply[PEER_REPLIES_MAX]){ { 0 } });
	assert_string_equal(peer_value(&session->peer.requests[0], "MaxOutstandingR2T"), "256");
}

static void added_connection_offers_no_session_keys(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = second_connection();
	const struct peer_request *request = &session->peer.requests[0];

	run(session, &config, (struct peer_reply[PEER_REPLIES_MAX]){ { 0 } });
	assert_int_equal(get_be16(request->bhs + 14), 0x77);
	assert_string_equal(peer_value(request, "HeaderDigest"), "None,CRC32C");
	assert_null(peer_value(request, "MaxBurstLength"));
	assert_null(peer_value(request, "ErrorRecoveryLevel"));
}

static void security_stage_precedes_operational_keys(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = optional_chap();
	const struct peer_reply replies[PEER_REPLIES_MAX] = { CHOOSE_CHAP, CHALLENGE,
							      MOVE(SECURITY, OPERATIONAL, NO_TEXT),
							      MOVE(OPERATIONAL, FULL, NO_TEXT) };
	const struct peer_request *requests = session->peer.requests;

	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);
	assert_int_equal(requests[0].bhs[1], 0x00);
	assert_string_equal(peer_value(&requests[0], "AuthMethod"), "CHAP,None");
	assert_null(peer_value(&requests[0], "MaxBurstLength"));
	assert_string_equal(peer_value(&requests[1], "CHAP_A"), "8,6,5");
	assert_int_equal(requests[2].bhs[1], 0x81);
	assert_string_equal(peer_value(&requests[2], "CHAP_N"), "alice");
	assert_int_equal(requests[3].bhs[1], 0x87);
	assert_string_equal(peer_value(&requests[3], "MaxBurstLength"), "1048576");
	/* ExpStatSN follows what the target sent. */
	assert_int_equal(get_be32(requests[0].bhs + 28), 0);
	assert_int_equal(get_be32(requests[1].bhs + 28), 102);
	assert_int_equal(get_be32(requests[3].bhs + 28), 104);
	assert_int_equal(iscsi_login_negotiated(session->login)->chap_algorithm, 5);
	assert_false(iscsi_login_negotiated(session->login)->mutual);
}

static void keys_proposed_by_target_get_responses(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	const struct peer_reply replies[PEER_REPLIES_MAX] = {
		STAY(OPERATIONAL,
		     TEXT_OF("X-vendor=1\0IFMarker=No\0TaskReporting=FastAbort,RFC3720\0"
			     "iSCSIProtocolLevel=2\0X-other=Irrelevant")),
		STAY(OPERATIONAL, TEXT_OF("MaxBurstLength=8192")),
		MOVE(OPERATIONAL, FULL, NO_TEXT),
	};
	const struct peer_request *response = &session->peer.requests[1];

	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);
	assert_string_equal(peer_value(response, "X-vendor"), "NotUnderstood");
	assert_string_equal(peer_value(response, "IFMarker"), "Reject");
	assert_string_equal(peer_value(response, "TaskReporting"), "RFC3720");
	assert_string_equal(peer_value(response, "iSCSIProtocolLevel"), "1");
	assert_null(peer_value(response, "X-other"));
	assert_int_equal(session->peer.requests[2].size, 0);
}

static void session_keys_are_irrelevant_to_discovery(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = discovery();
	const struct peer_reply replies[PEER_REPLIES_MAX] = {
		STAY(OPERATIONAL, TEXT_OF("MaxBurstLength=8192\0TaskReporting=FastAbort")),
		MOVE(OPERATIONAL, FULL, NO_TEXT),
	};

	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);
	assert_string_equal(peer_value(&session->peer.requests[1], "MaxBurstLength"), "Irrelevant");
	assert_string_equal(peer_value(&session->peer.requests[1], "TaskReporting"), "Irrelevant");
}

/* ---- negotiated results ---- */

static void negotiated_parameters_are_reported(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	const struct peer_reply replies[PEER_REPLIES_MAX] = {
		STAY(OPERATIONAL, TEXT_OF("TargetAlias=Disk \xc3\xa9\xff\0TargetPortalGroupTag=5\0"
					  "HeaderDigest=CRC32C\0DataDigest=None\0"
					  "MaxRecvDataSegmentLength=65536\0InitialR2T=No")),
		MOVE(OPERATIONAL, FULL,
		     TEXT_OF("ImmediateData=No\0MaxBurstLength=32768\0"
			     "FirstBurstLength=65536\0DefaultTime2Wait=3\0"
			     "DefaultTime2Retain=0\0MaxOutstandingR2T=4\0"
			     "MaxConnections=1\0ErrorRecoveryLevel=0")),
	};

	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);

	const struct iscsi_negotiated *result = iscsi_login_negotiated(session->login);
	const struct iscsi_parameters *parameters = &result->parameters;

	assert_true(parameters->header_digest);
	assert_false(parameters->data_digest);
	assert_false(parameters->initial_r2t);
	assert_false(parameters->immediate_data);
	assert_true(parameters->data_pdu_in_order);
	assert_true(parameters->data_sequence_in_order);
	assert_int_equal(parameters->max_recv_data_segment_length, 262144);
	assert_int_equal(parameters->max_send_data_segment_length, 65536);
	assert_int_equal(parameters->max_burst_length, 32768);
	assert_int_equal(parameters->first_burst_length, 32768); /* limited to MaxBurstLength */
	assert_int_equal(parameters->max_outstanding_r2t, 4);
	assert_int_equal(parameters->max_connections, 1);
	assert_int_equal(parameters->time2wait_s, 3);
	assert_int_equal(parameters->time2retain_s, 0);
	assert_int_equal(parameters->error_recovery_level, 0);
	assert_int_equal(result->numbers.cmd_sn, 500);
	assert_int_equal(result->numbers.exp_stat_sn, 103);
	assert_int_equal(result->numbers.exp_cmd_sn, 500);
	assert_int_equal(result->numbers.max_cmd_sn, 531);
	assert_int_equal(result->tsih, 0x1234);
	assert_int_equal(result->cid, 3);
	assert_true(iscsi_isid_equal(&result->isid, &config.isid));
	assert_true(result->has_portal_group);
	assert_int_equal(result->portal_group, 5);
	assert_int_equal(result->chap_algorithm, 0);
	assert_string_equal(result->target_alias, "Disk \xc3\xa9?");
}

/* Log in with one response, and return the result. */
static const struct iscsi_negotiated *negotiate(struct session *session, struct peer_reply reply)
{
	const struct iscsi_login_config config = plain();

	assert_int_equal(run(session, &config, (struct peer_reply[PEER_REPLIES_MAX]){ reply }),
			 ISCSI_LOGIN_FINISH);
	return iscsi_login_negotiated(session->login);
}

#define NEGOTIATE(text) negotiate(*state, (struct peer_reply)MOVE(OPERATIONAL, FULL, TEXT_OF(text)))

static void invalid_values_get_safe_substitutes(void **state)
{
	const struct iscsi_parameters *result;

	result = &NEGOTIATE("MaxRecvDataSegmentLength=268435456\0MaxBurstLength=268435456\0"
			    "FirstBurstLength=99999999999999999999\0MaxOutstandingR2T=0")
			  ->parameters;
	assert_int_equal(result->max_send_data_segment_length, 16777215);
	assert_int_equal(result->max_burst_length, 1048576);
	assert_int_equal(result->first_burst_length, 262144);
	assert_int_equal(result->max_outstanding_r2t, 1);
	assert_true(result->immediate_data);
	result = &NEGOTIATE("ImmediateData=1\0InitialR2T=0\0MaxBurstLength=")->parameters;
	assert_false(result->immediate_data);
	assert_true(result->initial_r2t);
	assert_int_equal(result->max_burst_length, 512);
	result = &NEGOTIATE("MaxRecvDataSegmentLength=Irrelevant")->parameters;
	assert_int_equal(result->max_send_data_segment_length, 8192);
	assert_false(NEGOTIATE("TargetPortalGroupTag=65536")->has_portal_group);
}

static void first_burst_below_512_disables_unsolicited_data(void **state)
{
	const struct iscsi_parameters *result;

	result = &NEGOTIATE("ImmediateData=Yes\0InitialR2T=No\0FirstBurstLength=511")->parameters;
	assert_false(result->immediate_data);
	assert_true(result->initial_r2t);
	result = &NEGOTIATE("ImmediateData=Yes\0InitialR2T=No\0FirstBurstLength=512")->parameters;
	assert_true(result->immediate_data);
	assert_false(result->initial_r2t);
}

static void result_satisfies_all_values_of_a_repeated_key(void **state)
{
	const struct iscsi_parameters *result;

	result = &NEGOTIATE("MaxBurstLength=4096\0MaxBurstLength=8192\0"
			    "ImmediateData=Yes\0ImmediateData=No")
			  ->parameters;
	assert_int_equal(result->max_burst_length, 4096);
	assert_false(result->immediate_data);
}

static void parameter_in_security_stage_takes_effect(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = with_security_stage();
	const struct peer_reply replies[PEER_REPLIES_MAX] = {
		MOVE(SECURITY, OPERATIONAL, TEXT_OF("MaxBurstLength=4096")),
		MOVE(OPERATIONAL, FULL, NO_TEXT),
	};

	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);
	assert_int_equal(iscsi_login_negotiated(session->login)->parameters.max_burst_length, 4096);
}

static void last_pair_needs_no_nul(void **state)
{
	const struct peer_reply reply = MOVE(OPERATIONAL, FULL, PART("MaxBurstLength=65536", 20));

	NEGOTIATE("MaxBurstLength=655360"); /* leaves a digit after the shorter text */
	assert_int_equal(negotiate(*state, reply)->parameters.max_burst_length, 65536);
}

static void alias_is_truncated_and_cleaned(void **state)
{
	char text[400] = "TargetAlias=\x1b\n";
	const struct peer_reply reply = MOVE(OPERATIONAL, FULL, PART(text, sizeof(text)));
	const char *alias;

	memset(text + strlen(text), 'a', 300);
	alias = negotiate(*state, reply)->target_alias;
	assert_memory_equal(alias, "??a", 3);
	assert_int_equal(strlen(alias), ISCSI_ALIAS_SIZE - 1);
}

static void iser_negotiates_both_segment_lengths(void **state)
{
	struct session *session = *state;
	struct iscsi_login_config config = iser();
	const struct peer_reply replies[PEER_REPLIES_MAX] = {
		MOVE(OPERATIONAL, FULL,
		     TEXT_OF("RDMAExtensions=Yes\0TargetRecvDataSegmentLength=65536\0"
			     "InitiatorRecvDataSegmentLength=16384"))
	};
	const struct iscsi_parameters *parameters;

	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);
	parameters = &iscsi_login_negotiated(session->login)->parameters;
	assert_true(parameters->rdma);
	assert_int_equal(parameters->max_send_data_segment_length, 8192);
	assert_int_equal(parameters->max_recv_data_segment_length, 16384);
}

static void unnegotiated_keys_use_defaults(void **state)
{
	struct session *session = *state;
	struct iscsi_login_config config = plain();
	const struct peer_reply replies[PEER_REPLIES_MAX] = {
		MOVE(OPERATIONAL, FULL, TEXT_OF("MaxOutstandingR2T=Irrelevant\0InitialR2T=Reject"))
	};

	config.offer.immediate_data = false;
	config.offer.first_burst_length = 4096;
	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);

	const struct iscsi_parameters *parameters =
		&iscsi_login_negotiated(session->login)->parameters;

	assert_true(parameters->initial_r2t);
	assert_false(parameters->immediate_data); /* AND: the initiator's No decides */
	assert_int_equal(parameters->max_send_data_segment_length, 8192);
	assert_int_equal(parameters->max_burst_length, 262144);
	assert_int_equal(parameters->first_burst_length, 4096);
	assert_int_equal(parameters->max_outstanding_r2t, 1);
	assert_int_equal(parameters->time2wait_s, 2);
	assert_int_equal(parameters->time2retain_s, 0);
	assert_false(iscsi_login_negotiated(session->login)->has_portal_group);
}

/* ---- limits ---- */

static void endless_login_stops_at_request_limit(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	struct peer_reply stay[PEER_REPLIES_MAX];
	struct peer_reply more[PEER_REPLIES_MAX];

	for (size_t i = 0; i < PEER_REPLIES_MAX; i++) {
		stay[i] = (struct peer_reply)STAY(OPERATIONAL, NO_TEXT);
		more[i] = (struct peer_reply)MORE(OPERATIONAL, NO_TEXT);
	}
	assert_int_equal(run(session, &config, stay), -ELOOP);
	assert_int_equal(session->peer.count, ISCSI_LOGIN_REQUESTS_MAX);
	assert_int_equal(iscsi_login_retry(session->login), ISCSI_LOGIN_RETRY_LATER);
	assert_int_equal(run(session, &config, more), -ELOOP);
	assert_int_equal(session->peer.count, ISCSI_LOGIN_REQUESTS_MAX);
	/* A login that finishes with the 16th request succeeds. */
	stay[15] = (struct peer_reply)MOVE(OPERATIONAL, FULL, NO_TEXT);
	assert_int_equal(run(session, &config, stay), ISCSI_LOGIN_FINISH);
}

static char long_text[3][PEER_TEXT_MAX];

/* Write @count unknown keys with distinct names, each 60 bytes long including the '='. */
static size_t write_keys(char *text, size_t first, size_t count)
{
	size_t length = 0;

	for (size_t i = 0; i < count; i++)
		length += (size_t)sprintf(text + length, "X-%057zu=", first + i) + 1;
	return length;
}

static void text_of_16384_bytes_is_the_limit(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	struct peer_reply replies[PEER_REPLIES_MAX] = {
		MORE(OPERATIONAL, PART(long_text[0], PEER_TEXT_MAX)),
		MORE(OPERATIONAL, PART(long_text[1], PEER_TEXT_MAX)),
		MOVE(OPERATIONAL, FULL, NO_TEXT),
	};

	memset(long_text, 0, sizeof(long_text));
	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);
	replies[2] = (struct peer_reply)MOVE(OPERATIONAL, FULL, PART(long_text[2], 1));
	assert_int_equal(run(session, &config, replies), -EPROTO);
	assert_non_null(strstr(session->fault.text, "16384"));
}

static void long_request_text_is_split_with_c_bit(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	struct peer_reply replies[PEER_REPLIES_MAX] = {
		{ .flags = 0x40 | OPERATIONAL << 2, .text = long_text[0] },
		{ .flags = OPERATIONAL << 2, .text = long_text[1] },
		STAY(OPERATIONAL, NO_TEXT),
		MOVE(OPERATIONAL, FULL, NO_TEXT),
	};
	const struct peer_request *requests = session->peer.requests;

	replies[0].size = write_keys(long_text[0], 0, 64);
	replies[1].size = write_keys(long_text[1], 64, 64);
	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);
	assert_int_equal(session->peer.count, 4);
	assert_int_equal(requests[1].size, 0); /* empty request for the continuation */
	assert_int_equal(requests[2].size, ISCSI_LOGIN_DATA_MAX);
	assert_int_equal(requests[2].bhs[1], 0x44); /* C, not T */
	assert_int_equal(requests[2].size + requests[3].size, 128 * (59 + 1 + 13 + 1));
	assert_int_equal(requests[3].bhs[1], 0x87);

	/* The target sends keys before the initiator's text is complete. */
	replies[2] = (struct peer_reply)STAY(OPERATIONAL, TEXT_OF("X-more=1"));
	assert_int_equal(run(session, &config, replies), -EPROTO);
	assert_non_null(strstr(session->fault.text, "partial Login Request"));
	replies[2] = (struct peer_reply)MOVE(OPERATIONAL, FULL, NO_TEXT);
	assert_int_equal(run(session, &config, replies), -EPROTO);
	replies[1].size = write_keys(long_text[1], 64, 65);
	assert_int_equal(run(session, &config, replies), -EPROTO);
	assert_non_null(strstr(session->fault.text, "128 unknown"));
}

static void unknown_key_limit_includes_rejected_keys(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	struct peer_reply replies[PEER_REPLIES_MAX] = {
		MOVE(OPERATIONAL, FULL, PART(long_text[0], 0)),
	};
	size_t *size = &replies[0].size;

	for (int i = 0; i < 128; i++)
		*size += (size_t)sprintf(long_text[0] + *size, "X-%d=Reject", i) + 1;
	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_FINISH);
	*size += (size_t)sprintf(long_text[0] + *size, "X-128=Reject") + 1;
	assert_int_equal(run(session, &config, replies), -EPROTO);
	assert_non_null(strstr(session->fault.text, "128 unknown"));
}

static void a_data_segment_has_at_most_8192_bytes(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	uint8_t header[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_LOGIN_RESPONSE, 0x87 };

	for (uint32_t over = 0; over < 2; over++) {
		iscsi_login_start(session->login, &config, 0, &session->fault);
		peer_take(&session->peer, session->login);
		put_be24(header + 5, ISCSI_LOGIN_DATA_MAX + over);
		assert_int_equal(iscsi_login_receive(session->login, header, sizeof(header), 0,
						     &session->fault),
				 over ? -EPROTO : 0);
		assert_int_equal(iscsi_login_want(session->login), over ? 0 : ISCSI_LOGIN_DATA_MAX);
	}
}

static void non_login_pdu_is_rejected(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	uint8_t header[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_NOP_IN, 0x80 };

	/* The header alone must be rejected, or the data would be parsed as text. */
	put_be24(header + 5, 4);
	iscsi_login_start(session->login, &config, 0, &session->fault);
	peer_take(&session->peer, session->login);
	assert_int_equal(iscsi_login_receive(session->login, header, sizeof(header), 0,
					     &session->fault),
			 -EPROTO);
	assert_non_null(strstr(session->fault.text, "NOP-In"));
}

static void final_tsih_0_is_tolerated(void **state)
{
	struct session *session = *state;
	struct iscsi_login_config config = plain();
	uint8_t header[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_LOGIN_RESPONSE, 0x87 };

	iscsi_login_start(session->login, &config, 0, &session->fault);
	peer_take(&session->peer, session->login);
	memcpy(header + 8, config.isid.bytes, 6);
	memcpy(header + 16, session->peer.requests[0].bhs + 16, 4);
	assert_int_equal(iscsi_login_receive(session->login, header, sizeof(header), 0,
					     &session->fault),
			 ISCSI_LOGIN_FINISH);
	assert_int_equal(iscsi_login_negotiated(session->login)->deviations, ISCSI_DEVIATION_TSIH);
}

static void ahs_is_skipped(void **state)
{
	struct session *session = *state;
	struct iscsi_login_config config = plain();
	uint8_t pdu[ISCSI_BHS_BYTES + 8] = { ISCSI_OPCODE_LOGIN_RESPONSE, 0x87, 0, 0, 2 };

	iscsi_login_start(session->login, &config, 0, &session->fault);
	peer_take(&session->peer, session->login);
	memcpy(pdu + 8, config.isid.bytes, 6);
	pdu[15] = 1;
	memcpy(pdu + 16, session->peer.requests[0].bhs + 16, 4);
	assert_int_equal(iscsi_login_receive(session->login, pdu, ISCSI_BHS_BYTES, 0, NULL),
			 ISCSI_LOGIN_WAIT);
	assert_int_equal(iscsi_login_want(session->login), 8);
	assert_int_equal(iscsi_login_receive(session->login, pdu + ISCSI_BHS_BYTES, 8, 0, NULL),
			 ISCSI_LOGIN_FINISH);
}

/* ---- timeouts ---- */

static void missing_response_times_out(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();

	iscsi_login_start(session->login, &config, 1000, &session->fault);
	assert_int_equal(iscsi_login_want(session->login), 0); /* the request must be sent first */
	assert_int_equal(iscsi_login_deadline_ms(session->login), 6000);
	peer_take(&session->peer, session->login);
	assert_int_equal(iscsi_login_want(session->login), ISCSI_BHS_BYTES);
	assert_int_equal(iscsi_login_tick(session->login, 5999, &session->fault), ISCSI_LOGIN_WAIT);
	assert_int_equal(iscsi_login_tick(session->login, 6000, &session->fault), -ETIMEDOUT);
	assert_int_equal(iscsi_login_retry(session->login), ISCSI_LOGIN_RETRY_SOON);
	assert_int_equal(iscsi_login_tick(session->login, 7000, &session->fault), ISCSI_LOGIN_WAIT);
	assert_int_equal(iscsi_login_deadline_ms(session->login), UINT64_MAX);
}

static void partial_response_does_not_extend_deadline(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	const uint8_t byte = ISCSI_OPCODE_LOGIN_RESPONSE;

	iscsi_login_start(session->login, &config, 1000, &session->fault);
	peer_take(&session->peer, session->login);
	assert_int_equal(iscsi_login_receive(session->login, &byte, 1, 5000, NULL),
			 ISCSI_LOGIN_WAIT);
	assert_int_equal(iscsi_login_deadline_ms(session->login), 6000);
	assert_int_equal(iscsi_login_receive(session->login, &byte, 1, 6000, &session->fault),
			 -ETIMEDOUT);
}

static void login_timeout_limits_whole_login(void **state)
{
	struct session *session = *state;
	const struct iscsi_login_config config = plain();
	const struct peer_reply stay = STAY(OPERATIONAL, NO_TEXT);

	iscsi_login_start(session->login, &config, 1000, &session->fault);
	for (uint64_t now_ms = 5000; now_ms <= 13000; now_ms += 4000) {
		peer_take(&session->peer, session->login);
		assert_int_equal(peer_reply(&session->peer, session->login, &stay, now_ms, NULL),
				 ISCSI_LOGIN_SEND);
	}
	assert_int_equal(iscsi_login_deadline_ms(session->login), 16000);
	assert_int_equal(iscsi_login_tick(session->login, 15999, NULL), ISCSI_LOGIN_WAIT);
	assert_int_equal(iscsi_login_tick(session->login, 16000, &session->fault), -ETIMEDOUT);
	assert_non_null(strstr(session->fault.text, "15000"));
}

/* ---- configurations ---- */

static void invalid_configuration_returns_einval(void **state)
{
	struct session *session = *state;
	struct iscsi_login_config configs[11];

	for (size_t i = 0; i < ARRAY_SIZE(configs); i++)
		configs[i] = with_chap();
	configs[0].initiator_name = "host 1";
	configs[1].target_name = "disk 1";
	configs[2].initiator_alias = "a\nb";
	configs[3].auth.outgoing.secret_length = 11;
	configs[4].offer.max_recv_data_segment_length = 511;
	configs[5].offer.max_burst_length = 1 << 24;
	configs[6].offer.first_burst_length = configs[6].offer.max_burst_length + 1;
	configs[7].offer.max_outstanding_r2t = 0;
	configs[8].offer.time2wait_s = 3601;
	configs[9].response_timeout_ms = 0;
	configs[10].login_timeout_ms = 600001;
	for (size_t i = 0; i < ARRAY_SIZE(configs); i++) {
		const uint8_t *bytes;
		size_t length;

		if (iscsi_login_start(session->login, &configs[i], 0, &session->fault) != -EINVAL)
			fail_msg("invalid configuration %zu was accepted", i);
		assert_null(strstr(session->fault.text, "secretsecret"));
		iscsi_login_output(session->login, &bytes, &length);
		assert_int_equal(length, 0);
	}
	configs[0] = with_chap();
	configs[0].offer.first_burst_length = configs[0].offer.max_burst_length;
	assert_int_equal(iscsi_login_start(session->login, &configs[0], 0, NULL), ISCSI_LOGIN_SEND);
}

static void every_status_has_a_description(void **state)
{
	const char *unknown = iscsi_login_status_text(0xffff);

	(void)state;
	for (uint16_t status = 0x0200; status <= 0x020b; status++)
		assert_string_not_equal(iscsi_login_status_text(status), unknown);
	for (uint16_t status = 0x0300; status <= 0x0302; status++)
		assert_string_not_equal(iscsi_login_status_text(status), unknown);
	assert_string_equal(iscsi_login_status_text(0x020c), unknown);
}

/* Statuses that need different fixes have different causes, even if the errno is the same. */
static void each_login_status_maps_to_a_cause(void **state)
{
	static const struct {
		uint16_t status;
		enum cause cause;
	} refusals[] = {
		{ 0x0200, CAUSE_LOGIN_REFUSED },      { 0x0201, CAUSE_LOGIN_UNAUTHENTICATED },
		{ 0x0202, CAUSE_LOGIN_NOT_ALLOWED },  { 0x0203, CAUSE_LOGIN_NOT_FOUND },
		{ 0x0204, CAUSE_LOGIN_REMOVED },      { 0x0205, CAUSE_LOGIN_VERSION },
		{ 0x0206, CAUSE_LOGIN_TOO_MANY },     { 0x0207, CAUSE_LOGIN_PARAMETER },
		{ 0x0208, CAUSE_LOGIN_NO_SESSION },   { 0x0209, CAUSE_LOGIN_PARAMETER },
		{ 0x020a, CAUSE_LOGIN_NO_SESSION },   { 0x020b, CAUSE_LOGIN_PARAMETER },
		{ 0x020c, CAUSE_LOGIN_REFUSED },      { 0x0300, CAUSE_LOGIN_TARGET_ERROR },
		{ 0x0301, CAUSE_LOGIN_UNAVAILABLE },  { 0x0302, CAUSE_LOGIN_NO_RESOURCES },
		{ 0x0303, CAUSE_LOGIN_TARGET_ERROR },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
		cleanup(iscsi_login_freep) struct iscsi_login *login = iscsi_login_new();
		const struct peer_reply replies[PEER_REPLIES_MAX] = { REFUSE(refusals[i].status,
									     NO_TEXT) };
		const struct iscsi_login_config config = plain();
		struct peer peer = { .piece = 100000 };
		struct fault fault = { 0 };

		assert_true(peer_run(&peer, login, &config, replies, &fault) < 0);
		assert_int_equal(fault.cause, refusals[i].cause);
	}
}

/* ---- redirects ---- */

static void redirect_reports_address_and_flags(void **state)
{
	struct session *session = *state;
	struct iscsi_login_config config = plain();
	struct peer_reply replies[PEER_REPLIES_MAX] = {
		REFUSE(0x0101, TEXT_OF("TargetAddress=[fd00::9]:3261,2"))
	};
	const struct iscsi_login_redirect *redirect;

	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_REDIRECT);
	redirect = iscsi_login_redirect(session->login);
	assert_string_equal(redirect->address.host, "fd00::9");
	assert_int_equal(redirect->address.port, 3261);
	assert_false(redirect->permanent);
	assert_false(redirect->authenticated);

	replies[0] = (struct peer_reply)CHOOSE_CHAP;
	replies[1] = (struct peer_reply)CHALLENGE;
	replies[2] = (struct peer_reply)REFUSE(0x0102, TEXT_OF("TargetAddress=10.0.0.9"));
	config = with_chap();
	assert_int_equal(run(session, &config, replies), ISCSI_LOGIN_REDIRECT);
	redirect = iscsi_login_redirect(session->login);
	assert_int_equal(redirect->address.port, 3260);
	assert_true(redirect->permanent);
	assert_true(redirect->authenticated);
}

static struct iscsi_login_redirect hop(uint16_t port, bool authenticated)
{
	return (struct iscsi_login_redirect){ .address = { .host = "h", .port = port },
					      .authenticated = authenticated };
}

static void more_than_eight_redirects_return_eloop(void **state)
{
	const struct iscsi_address first = { .host = "h", .port = 100 };
	struct iscsi_redirects redirects;
	struct iscsi_login_redirect to;

	(void)state;
	iscsi_redirects_start(&redirects, &first, 0);
	assert_int_equal(redirects.auth_methods, ISCSI_AUTH_NONE);
	for (uint16_t i = 1; i <= ISCSI_REDIRECTS_MAX; i++) {
		to = hop((uint16_t)(100 + i), false);
		assert_int_equal(iscsi_redirects_follow(&redirects, &to, NULL), 0);
	}
	to = hop(200, false);
	assert_int_equal(iscsi_redirects_follow(&redirects, &to, NULL), -ELOOP);
}

static void redirect_loop_is_detected(void **state)
{
	const struct iscsi_address first = { .host = "h", .port = 100 };
	struct iscsi_redirects redirects;
	struct iscsi_login_redirect to = hop(101, false);
	struct fault fault = { 0 };

	(void)state;
	iscsi_redirects_start(&redirects, &first, 0);
	assert_int_equal(iscsi_redirects_follow(&redirects, &to, NULL), 0);
	to = hop(100, false);
	assert_int_equal(iscsi_redirects_follow(&redirects, &to, &fault), -ELOOP);
	assert_non_null(strstr(fault.text, "redirect loop"));
}

static void redirect_never_downgrades_authentication(void **state)
{
	const struct iscsi_address first = { .host = "h", .port = 100 };
	struct iscsi_redirects redirects;
	struct iscsi_login_redirect to = hop(101, false);

	(void)state;
	iscsi_redirects_start(&redirects, &first, ISCSI_AUTH_CHAP | ISCSI_AUTH_NONE);
	assert_int_equal(iscsi_redirects_follow(&redirects, &to, NULL), 0);
	assert_int_equal(redirects.auth_methods, ISCSI_AUTH_CHAP | ISCSI_AUTH_NONE);
	to = hop(102, true);
	assert_int_equal(iscsi_redirects_follow(&redirects, &to, NULL), 0);
	assert_int_equal(redirects.auth_methods, ISCSI_AUTH_CHAP);
	to = hop(103, false);
	assert_int_equal(iscsi_redirects_follow(&redirects, &to, NULL), 0);
	assert_int_equal(redirects.auth_methods, ISCSI_AUTH_CHAP);
}

#define SESSION_TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	static const struct CMUnitTest single[] = {
		SESSION_TEST(first_request_has_all_fields_and_keys),
		SESSION_TEST(discovery_login_omits_irrelevant_keys),
		SESSION_TEST(r2t_offer_is_limited_to_what_a_session_supports),
		SESSION_TEST(added_connection_offers_no_session_keys),
		SESSION_TEST(security_stage_precedes_operational_keys),
		SESSION_TEST(keys_proposed_by_target_get_responses),
		SESSION_TEST(session_keys_are_irrelevant_to_discovery),
		SESSION_TEST(negotiated_parameters_are_reported),
		SESSION_TEST(unnegotiated_keys_use_defaults),
		SESSION_TEST(invalid_values_get_safe_substitutes),
		SESSION_TEST(first_burst_below_512_disables_unsolicited_data),
		SESSION_TEST(result_satisfies_all_values_of_a_repeated_key),
		SESSION_TEST(parameter_in_security_stage_takes_effect),
		SESSION_TEST(last_pair_needs_no_nul),
		SESSION_TEST(alias_is_truncated_and_cleaned),
		SESSION_TEST(iser_negotiates_both_segment_lengths),
		SESSION_TEST(endless_login_stops_at_request_limit),
		SESSION_TEST(text_of_16384_bytes_is_the_limit),
		SESSION_TEST(long_request_text_is_split_with_c_bit),
		SESSION_TEST(unknown_key_limit_includes_rejected_keys),
		SESSION_TEST(a_data_segment_has_at_most_8192_bytes),
		SESSION_TEST(non_login_pdu_is_rejected),
		SESSION_TEST(final_tsih_0_is_tolerated),
		SESSION_TEST(ahs_is_skipped),
		SESSION_TEST(missing_response_times_out),
		SESSION_TEST(partial_response_does_not_extend_deadline),
		SESSION_TEST(login_timeout_limits_whole_login),
		SESSION_TEST(invalid_configuration_returns_einval),
		SESSION_TEST(redirect_reports_address_and_flags),
		cmocka_unit_test(every_status_has_a_description),
		cmocka_unit_test(each_login_status_maps_to_a_cause),
		cmocka_unit_test(more_than_eight_redirects_return_eloop),
		cmocka_unit_test(redirect_loop_is_detected),
		cmocka_unit_test(redirect_never_downgrades_authentication),
	};
	struct CMUnitTest tests[ARRAY_SIZE(rows) + ARRAY_SIZE(single)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[i] = (struct CMUnitTest){ .name = rows[i].name,
						.test_func = check_row,
						.initial_state = (void *)&rows[i] };
	for (size_t i = 0; i < ARRAY_SIZE(single); i++)
		tests[ARRAY_SIZE(rows) + i] = single[i];
	return cmocka_run_group_tests_name("iscsi login", tests, NULL, NULL);
}
