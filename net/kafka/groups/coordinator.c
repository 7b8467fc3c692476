#include "net/kafka/groups/coordinator.h"

#include "service/readers/rosters.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Life cycle ---- */

static bool has_members(void *arg, const char *name)
{
	const struct coordinator *coordinator = arg;
	return group_find(&coordinator->table, name) != NULL;
}

/* Reloads the table if the leadership has changed. Returns whether this member is the coordinator. */
static bool follow_term(struct kafka *kafka)
{
	struct group_table *table = &kafka->coordinator->table;
	struct service_state state;
	service_state(kafka->service, &state);
	const uint64_t term = listener_leads(kafka) && !listener_stopping(kafka) ? state.term : 0;
	/* A stopping listener keeps its groups, so that their readers stay held until the next coordinator takes
	 * over. */
	if (term != table->term && !listener_stopping(kafka)) {
		group_clear(table);
		table->term = term;
		coordinator_load(kafka);
	}
	return term != 0;
}

static bool create(struct kafka *kafka)
{
	struct service_state state;
	kafka->coordinator = calloc(1, sizeof *kafka->coordinator);
	if (kafka->coordinator == NULL)
		return false;
	/* A sole member may keep its term across a restart, so member ids also include the start time. */
	service_state(kafka->service, &state);
	kafka->coordinator->table.serial = state.start_ns;
	kafka->coordinator->table.answer = membership_answer;
	group_table_init(&kafka->coordinator->table);
	service_coordinate(kafka->service, has_members, kafka->coordinator);
	return true;
}

void coordinator_note_claim(const struct request *request, struct group_claim claim)
{
	struct connection_member *const member = &request->connection->member;
	static_assert(sizeof member->id == GROUP_TEXT_SIZE, "it holds any member's id");
	snprintf(member->name, sizeof member->name, "%s", claim.name);
	snprintf(member->id, sizeof member->id, "%s", claim.member);
	member->generation = claim.generation;
}

/* Counts a request that waits for the cluster as its member's heartbeat. */
static void hear_waiting(struct kafka *kafka, uint64_t now_ms)
{
	for (const struct connection *one = kafka->connections; one != NULL; one = one->next) {
		const struct api *const api = one->state == CONNECTION_OPEN && one->first != NULL ? one->first->api
		                                                                                  : NULL;
		const struct group_claim claim = {one->member.name, one->member.id, one->member.generation};
		if (api == &offsets_commit_api || api == &offsets_fetch_api || api == &membership_sync_api)
			group_heartbeat(&kafka->coordinator->table, claim, now_ms);
	}
}

bool coordinator_tick(struct kafka *kafka)
{
	const uint64_t now_ms = listener_now(kafka);
	struct service_roster roster;
	if (kafka->coordinator == NULL && (!service_roster(kafka->service, 0, &roster) || !create(kafka)))
		return false;
	struct coordinator *coordinator = kafka->coordinator;
	if (follow_term(kafka) && now_ms >= coordinator->tick_ms) {
		coordinator->tick_ms = now_ms + COORDINATOR_TICK_MS;
		hear_waiting(kafka, now_ms);
		group_tick(&coordinator->table, now_ms);
		coordinator_save(kafka);
	}
	return coordinator->table.count > 0;
}

void coordinator_finish(struct kafka *kafka)
{
	if (kafka->coordinator == NULL)
		return;
	assert(kafka->coordinator->waits == NULL);
	service_coordinate(kafka->service, NULL, NULL);
	coordinator_detach(kafka->coordinator);
	group_clear(&kafka->coordinator->table);
	free(kafka->coordinator);
	kafka->coordinator = NULL;
}

/* ---- Checks ---- */

int16_t coordinator_code(int status)
{
	switch (-status) {
	case 0:
		return KAFKA_OK;
	case EACCES:
	case EKEYREJECTED:
	case EPERM:
		return KAFKA_GROUP_AUTHORIZATION_FAILED;
	case EAGAIN:
	case ENOMEM:
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	case EHOSTUNREACH:
	case ESHUTDOWN:
	case ETIMEDOUT:
	case ECONNABORTED:
		return KAFKA_NOT_COORDINATOR;
	default:
		return KAFKA_UNKNOWN_SERVER_ERROR;
	}
}

unsigned coordinator_action(const struct request *request)
{
	const struct api *api = request->api;
	const bool shows = api == &coordinator_find_api || api == &offsets_fetch_api || api == &group_admin_list_api ||
	                   api == &group_admin_describe_api;
	return shows ? GATE_SEE_READERS : GATE_READERS;
}

static int16_t check_right(struct request *request)
{
	return coordinator_code(gate_check(&request->connection->caller, coordinator_action(request), NULL));
}

int16_t coordinator_check(struct request *request)
{
	const int16_t code = check_right(request);
	if (code != KAFKA_OK)
		return code;
	if (request->kafka->coordinator == NULL && !create(request->kafka))
		return KAFKA_COORDINATOR_NOT_AVAILABLE;
	return follow_term(request->kafka) ? KAFKA_OK : KAFKA_NOT_COORDINATOR;
}

int16_t coordinator_check_group(struct request *request, const char *id, char name[SERVICE_LOG_NAME_SIZE])
{
	if (!group_name_encode(id, name))
		return KAFKA_INVALID_GROUP_ID;
	return coordinator_check(request);
}

int16_t coordinator_confirmed(struct request *request)
{
	if (!follow_term(request->kafka))
		return KAFKA_NOT_COORDINATOR;
	return request->confirmed ? KAFKA_OK : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

const char *coordinator_client(const struct request *request, char host[64])
{
	const char *address = request->connection->caller.address, *port = strrchr(address, ':');
	snprintf(host, 64, "/%.*s", port != NULL ? (int)(port - address) : 0, address);
	return request->client_id != NULL ? request->client_id : "";
}

/* ---- FindCoordinator ---- */

enum { OF_GROUP, OF_TRANSACTION };

#define ASKED(F, A, m)                                                                                                 \
	F(m, STRING, key, 0)                                                                                           \
	F(m, INT8, kind, 1)
SCHEMA(asked, ASKED);

#define ANSWER(F, A, m)                                                                                                \
	F(m, INT32, throttle_ms, 1)                                                                                    \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, message, 1, .nullable = true)                                                                     \
	F(m, INT32, id, 0)                                                                                             \
	F(m, STRING, host, 0)                                                                                          \
	F(m, INT32, port, 0)
SCHEMA(answer, ANSWER);

static struct answer refusal(int16_t code, const char *message)
{
	return (struct answer){.error = code, .message = message, .id = -1, .port = -1};
}

static struct answer find(struct request *request)
{
	const struct asked *asked = request->asked;
	char name[SERVICE_LOG_NAME_SIZE];
	struct service_state state;
	struct broker broker;
	/* librdkafka gives up only on this code and on TRANSACTIONAL_ID_AUTHORIZATION_FAILED, for which Java's client
	 * hides the message. */
	if (asked->kind == OF_TRANSACTION) {
		const char *reason =
			"clog does not support transactions; remove transactional.id from the producer's settings";
		conn_tell(request->connection, NULL, reason);
		return refusal(KAFKA_CLUSTER_AUTHORIZATION_FAILED, reason);
	}
	if (asked->kind != OF_GROUP)
		return refusal(KAFKA_INVALID_REQUEST,
		               "unsupported coordinator type: only group coordinators are supported");
	if (!group_name_encode(asked->key, name))
		return refusal(KAFKA_INVALID_GROUP_ID,
		               "invalid group ID: empty or too long (at most 255 bytes after percent-encoding)");
	const int16_t code = check_right(request);
	if (code == KAFKA_GROUP_AUTHORIZATION_FAILED)
		return refusal(code, request->connection->caller.refusal);
	service_state(request->kafka->service, &state);
	if (code != KAFKA_OK || !metadata_broker(request, state.leader, &broker))
		return refusal(
			KAFKA_COORDINATOR_NOT_AVAILABLE,
			"no coordinator is available: the cluster has no leader, or --kafka is not set on the leader");
	return (struct answer){.id = broker.id, .host = broker.host, .port = broker.port};
}

static void start(struct request *request)
{
	*(struct answer *)request->answer = find(request);
	request_respond(request);
}

const struct api coordinator_find_api = {"FindCoordinator", 10, 0, 3, 3, &asked_schema, &answer_schema, 0, start};
