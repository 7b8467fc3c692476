#include "cluster/queue/crews.h"

#include "cluster/queue/ticket.h"

#include <endian.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>

struct crew crews_count(struct cluster *cluster, uint32_t reader)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, reader);
	if (!queue_leads(cluster) || row == NULL || dispatch_inherits(cluster, row))
		return CREW_NOT_KNOWN;
	struct crew crew = {.workers = row->holder != 0 && row->holder != READERS_WORKERS &&
	                               !lease_has_lapsed(cluster, row)};
	const struct queue *queue = queue_find(cluster, reader, NULL);
	if (queue != NULL) {
		crew.in_flight = (int32_t)(queue->counts[TICKET_OUT] + queue->counts[TICKET_ORPHANED]);
		crew.workers += (int32_t)(queue->counts[TICKET_OUT] + queue->counts[TICKET_WAITING]);
	}
	return crew;
}

void crews_answer(struct cluster *cluster, uint64_t origin, uint64_t number, uint32_t log)
{
	const struct readers *readers = &cluster->logs.served.readers;
	const struct readers_row *row;
	struct message_result result = {.number = number};
	struct buffer rows = {0};
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++) {
		const struct crew crew = crews_count(cluster, row->reader.id);
		const uint32_t code[] = {htole32(row->reader.id), htole32((uint32_t)crew.workers),
		                         htole32((uint32_t)crew.in_flight)};
		static_assert(sizeof code == CREWS_ROW_SIZE, "no gaps");
		if ((crew.workers != 0 || crew.in_flight != 0) && buffer_add(&rows, code, sizeof code) != 0)
			result.status = -ENOMEM;
	}
	request_send_result(cluster, origin, &result, rows.data, rows.size);
	buffer_finish(&rows);
}

uint32_t crews_decode(const void *row, struct crew *crew)
{
	uint32_t code[CREWS_ROW_SIZE / sizeof(uint32_t)];
	memcpy(code, row, sizeof code);
	crew->workers = MAX((int32_t)le32toh(code[1]), SERVICE_NOT_KNOWN);
	crew->in_flight = MAX((int32_t)le32toh(code[2]), SERVICE_NOT_KNOWN);
	return le32toh(code[0]);
}
