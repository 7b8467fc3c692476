/* Kafka's error codes, named as in Kafka. docs/reference/errors.md has those with an equivalent in other interfaces,
 * and docs/reference/kafka.md three of consumer groups. These causes exist only in Kafka's protocol.
 *
 * For a batch, which was not appended:
 *
 *   NOT_LEADER_OR_FOLLOWER         this member is not the leader, or the cluster has forgotten the producer
 *   OUT_OF_ORDER_SEQUENCE_NUMBER   an earlier batch is missing. After an error or an election, a code that clients
 *                                  retry comes first, for 5 seconds (PRODUCE_GAP_MS)
 *   DUPLICATE_SEQUENCE_NUMBER      the batch is older than the producer's last five, so it is not appended again
 *   INVALID_PRODUCER_EPOCH         the producer has since used a higher epoch
 *   CORRUPT_MESSAGE                the batch is corrupt
 *   INVALID_RECORD                 one of its records is invalid
 *   INVALID_TIMESTAMP              a time is before 1970 or after 2554
 *
 * For a group:
 *
 *   NOT_COORDINATOR,               the leader has changed or is unknown. A commit in progress may have been stored
 *   COORDINATOR_NOT_AVAILABLE
 *   INVALID_GROUP_ID               the id is empty, or longer than 255 characters as a reader's name
 *   INVALID_COMMIT_OFFSET_SIZE     also if a member is too old for the commit
 *   FENCED_INSTANCE_ID             another process has joined with the same group.instance.id
 *   OFFSET_METADATA_TOO_LARGE,     a limit of groups was exceeded (docs/reference/limits.md)
 *   GROUP_MAX_SIZE_REACHED,
 *   MESSAGE_TOO_LARGE
 *
 * clogd closes the connection if a request is malformed or unauthenticated, or if it refuses a batch with acks=0. A
 * member that is catching up or cannot reach a majority also closes connections, so that clients try another. */
#ifndef CLOG_NET_KAFKA_CODES_H
#define CLOG_NET_KAFKA_CODES_H

#include <stdint.h>

enum kafka_code {
	KAFKA_UNKNOWN_SERVER_ERROR = -1,
	KAFKA_OK = 0,
	KAFKA_OFFSET_OUT_OF_RANGE = 1,
	KAFKA_CORRUPT_MESSAGE = 2,
	KAFKA_UNKNOWN_TOPIC_OR_PARTITION = 3,
	KAFKA_LEADER_NOT_AVAILABLE = 5,
	KAFKA_NOT_LEADER_OR_FOLLOWER = 6,
	KAFKA_REQUEST_TIMED_OUT = 7,
	KAFKA_MESSAGE_TOO_LARGE = 10,
	KAFKA_OFFSET_METADATA_TOO_LARGE = 12,
	KAFKA_COORDINATOR_LOAD_IN_PROGRESS = 14,
	KAFKA_COORDINATOR_NOT_AVAILABLE = 15,
	KAFKA_NOT_COORDINATOR = 16,
	KAFKA_INVALID_TOPIC = 17,
	KAFKA_INVALID_REQUIRED_ACKS = 21,
	KAFKA_ILLEGAL_GENERATION = 22,
	KAFKA_INCONSISTENT_GROUP_PROTOCOL = 23,
	KAFKA_INVALID_GROUP_ID = 24,
	KAFKA_UNKNOWN_MEMBER_ID = 25,
	KAFKA_INVALID_SESSION_TIMEOUT = 26,
	KAFKA_REBALANCE_IN_PROGRESS = 27,
	KAFKA_INVALID_COMMIT_OFFSET_SIZE = 28,
	KAFKA_TOPIC_AUTHORIZATION_FAILED = 29,
	KAFKA_GROUP_AUTHORIZATION_FAILED = 30,
	KAFKA_CLUSTER_AUTHORIZATION_FAILED = 31,
	KAFKA_INVALID_TIMESTAMP = 32,
	KAFKA_UNSUPPORTED_SASL_MECHANISM = 33,
	KAFKA_ILLEGAL_SASL_STATE = 34,
	KAFKA_UNSUPPORTED_VERSION = 35,
	KAFKA_TOPIC_ALREADY_EXISTS = 36,
	KAFKA_INVALID_PARTITIONS = 37,
	KAFKA_INVALID_REPLICATION_FACTOR = 38,
	KAFKA_INVALID_REPLICA_ASSIGNMENT = 39,
	KAFKA_INVALID_CONFIG = 40,
	KAFKA_NOT_CONTROLLER = 41,
	KAFKA_INVALID_REQUEST = 42,
	KAFKA_UNSUPPORTED_FOR_MESSAGE_FORMAT = 43,
	KAFKA_POLICY_VIOLATION = 44,
	KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER = 45,
	KAFKA_DUPLICATE_SEQUENCE_NUMBER = 46,
	KAFKA_INVALID_PRODUCER_EPOCH = 47,
	KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED = 53,
	KAFKA_SECURITY_DISABLED = 54,
	KAFKA_STORAGE_ERROR = 56,
	KAFKA_SASL_AUTHENTICATION_FAILED = 58,
	KAFKA_DELEGATION_TOKEN_AUTH_DISABLED = 61,
	KAFKA_NON_EMPTY_GROUP = 68,
	KAFKA_GROUP_ID_NOT_FOUND = 69,
	KAFKA_FETCH_SESSION_ID_NOT_FOUND = 70,
	KAFKA_UNSUPPORTED_COMPRESSION_TYPE = 76,
	KAFKA_GROUP_MAX_SIZE_REACHED = 81,
	KAFKA_FENCED_INSTANCE_ID = 82,
	KAFKA_NO_REASSIGNMENT_IN_PROGRESS = 85,
	KAFKA_GROUP_SUBSCRIBED_TO_TOPIC = 86,
	KAFKA_INVALID_RECORD = 87,
	KAFKA_UNKNOWN_TOPIC_ID = 100,
	KAFKA_UNSUPPORTED_ENDPOINT_TYPE = 115,
};

/* The code for 0 or a negative errno of the service or the gate, in a request about a topic or partition. */
int16_t codes_of(int status);

#endif
