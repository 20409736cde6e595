/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "pathd/iscsi-deviation.h"

const char *iscsi_deviation_text(enum iscsi_deviation deviation)
{
	switch (deviation) {
	case ISCSI_DEVIATION_LOGIN_ECHO:
		return "a Login Response with a different ISID, task tag or stage";
	case ISCSI_DEVIATION_TSIH:
		return "the session handle (TSIH) 0";
	case ISCSI_DEVIATION_REPEATED_KEY:
		return "a login key twice";
	case ISCSI_DEVIATION_MISPLACED_KEY:
		return "a login key in the wrong stage, or one that only initiators may send";
	case ISCSI_DEVIATION_KEY_RESULT:
		return "a login parameter value that is invalid, or that pathd's offer does not allow";
	case ISCSI_DEVIATION_STAT_SN:
		return "a StatSN out of sequence";
	case ISCSI_DEVIATION_DATA_SN:
		return "a DataSN or R2TSN out of sequence";
	case ISCSI_DEVIATION_FINAL_BIT:
		return "a Data-In with status but without the Final bit";
	case ISCSI_DEVIATION_BURST_LENGTH:
		return "an R2T for more than MaxBurstLength";
	case ISCSI_DEVIATION_NOP_IN:
		return "a NOP-In with an unexpected tag";
	case ISCSI_DEVIATION_ASYNC_EVENT:
		return "an Async Message with a reserved event code";
	}
	return "an invalid PDU";
}
