#include "net/kafka/codes.h"

#include <errno.h>

int16_t codes_of(int status)
{
	switch (-status) {
	case 0:
		return KAFKA_OK;
	case ESTALE:
		return KAFKA_OFFSET_OUT_OF_RANGE;
	case ENOENT:
	case EIDRM:
		return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	case EHOSTUNREACH:
	case ESHUTDOWN:
	case EAGAIN:
	case ENOMEM:
	case ENOKEY: /* see rewind.h */
		return KAFKA_NOT_LEADER_OR_FOLLOWER;
	case ETIMEDOUT:
	case ECONNABORTED:
		return KAFKA_REQUEST_TIMED_OUT;
	case EMSGSIZE:
		return KAFKA_MESSAGE_TOO_LARGE;
	case EACCES:
	case EKEYREJECTED:
		return KAFKA_TOPIC_AUTHORIZATION_FAILED;
	case EEXIST:
		return KAFKA_TOPIC_ALREADY_EXISTS;
	case EPROTONOSUPPORT:
		return KAFKA_UNSUPPORTED_FOR_MESSAGE_FORMAT;
	case EMLINK:
	case EDQUOT:
	case ERANGE:
		return KAFKA_POLICY_VIOLATION;
	case EILSEQ:
		return KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
	case EALREADY:
		return KAFKA_DUPLICATE_SEQUENCE_NUMBER;
	case EKEYREVOKED:
		return KAFKA_INVALID_PRODUCER_EPOCH;
	case ENOSPC:
	case EIO:
	case EBADMSG:
	case EUCLEAN:
		return KAFKA_STORAGE_ERROR;
	case E2BIG:
	case EINVAL:
	case ENODATA:
	case EDOM:
		return KAFKA_INVALID_RECORD;
	default:
		return KAFKA_UNKNOWN_SERVER_ERROR;
	}
}
