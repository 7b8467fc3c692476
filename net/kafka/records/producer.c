/* InitProducerId: issues producers' ids, and so knows which producers began under this leader. */
#include "net/kafka/records/records.h"

#include <errno.h>

/* ---- Gaps after a change of the leader ---- */

/* Returns NULL for a lone voter, which has no other leader before it. */
static struct kafka_lead *current_lead(struct kafka *kafka)
{
	struct service_state state;
	service_state(kafka->service, &state);
	if (kafka->lead.term != state.term)
		kafka->lead = (struct kafka_lead){.term = state.term, .first_producer = UINT64_MAX};
	return state.voters > 1 ? &kafka->lead : NULL;
}

/* The error that caused a gap may have come from the last leader: while one thread of librdkafka handles it, another
 * can already send the next batch here. Told of the gap, the library stops for good, or begins a new epoch and may
 * repeat records. So a term's first such gap counts as that error. */
bool producer_expect_gap(struct kafka *kafka, uint64_t producer, uint64_t now_ms)
{
	struct kafka_lead *const lead = current_lead(kafka);
	if (lead == NULL || producer >= lead->first_producer)
		return false;
	if (lead->gaps_end_ms == 0)
		lead->gaps_end_ms = now_ms + PRODUCE_GAP_MS;
	return now_ms < lead->gaps_end_ms;
}

/* ---- InitProducerId ---- */

#define INIT(F, A, m)                                                                                                  \
	F(m, STRING, transaction, 0, .nullable = true)                                                                 \
	F(m, INT32, timeout_ms, 0)                                                                                     \
	F(m, INT64, old_id, 3) /* ignored: every request gets a new id */                                              \
	F(m, INT16, old_epoch, 3)
SCHEMA(init, INIT);

#define PRODUCER(F, A, m)                                                                                              \
	F(m, INT32, throttle_ms, 0)                                                                                    \
	F(m, INT16, error, 0)                                                                                          \
	F(m, INT64, id, 0)                                                                                             \
	F(m, INT16, epoch, 0)
SCHEMA(producer, PRODUCER);

static void answer_producer(struct request *request, int16_t error)
{
	const bool issued = error == KAFKA_OK;
	*(struct producer *)request->answer = (struct producer){0, error, issued ? (int64_t)request->command.id : -1,
	                                                        issued ? 0 : -1};
	request_respond(request);
}

/* Clients retry after COORDINATOR_LOAD_IN_PROGRESS, while Java's client gives up on most other codes. */
static void on_issued(struct service_command *command, void *arg)
{
	struct request *request = arg;
	const char *reason = command->status == -EPROTONOSUPPORT ? request_reason(request) : NULL;
	if (reason != NULL)
		conn_tell(request->connection, NULL, reason);
	struct kafka_lead *const lead = current_lead(request->kafka);
	if (command->status == 0 && lead != NULL && command->id < lead->first_producer)
		lead->first_producer = command->id;
	answer_producer(request, command->status == 0 ? KAFKA_OK : KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
}

static void start_init(struct request *request)
{
	if (((const struct init *)request->asked)->transaction != NULL) {
		answer_producer(request, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
		return;
	}
	/* A producer serves all logs, so the right on any one is enough. */
	int rc = gate_check(&request->connection->caller, AUTH_PRODUCE, NULL);
	request->command.user = gate_user(&request->connection->caller);
	request->command.kind = SERVICE_NEW_PRODUCER;
	if (rc == 0)
		rc = service_command(request->kafka->service, &request->command, on_issued, request);
	if (rc != SERVICE_PENDING)
		answer_producer(request, rc == -EACCES || rc == -EKEYREJECTED ? KAFKA_CLUSTER_AUTHORIZATION_FAILED
		                                                              : KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
}

const struct api producer_api = {"InitProducerId", 22, 0, 4, 2, &init_schema, &producer_schema, 0, start_init};
