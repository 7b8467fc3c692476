/* takes: work queues (service/readers/queue.h) over log.v1.Log/Work. A part of private.h. */
#ifndef CLOG_CLIENT_TAKES_H
#define CLOG_CLIENT_TAKES_H

#include "service/readers/queue.h"

struct client;

/* All zero at first. */
struct takes {
	struct queue *queues;
	struct pool pool;       /* one unit for each job */
	struct pool queue_pool; /* one unit for each queue, charged to the user of its first take */
	void *arrival; /* during a worker's callback: the WorkResponse that carries its record; else NULL */
	uint32_t arrival_log;
	uint64_t close_ms; /* until when a closing client waits for the servers; 0: it is not closing */
};

int takes_take(struct service *service, struct service_take *take);
int takes_answer(struct service *service, struct service_take *take, const struct service_word *word);
void takes_working(struct service *service, struct service_take *take);
void takes_end(struct service *service, struct service_take *take, int how);
/* Answers a read from the job that has just arrived, if it asks for that record. Pass *memory to takes_read_end. */
bool takes_read(struct client *client, struct service_read *read, void **memory);
/* Frees the memory that takes_read has handed over. NULL is allowed. */
void takes_read_end(void *memory);
/* Starts a gRPC Work call for each reader that needs one, once its pause between attempts is over. */
void takes_turn(struct client *client);
/* Ends the takes whose deadline has passed, and moves calls away from silent servers. */
void takes_tick(struct client *client, uint64_t now_ms);
/* Ends all takes (requests for jobs). False while a server has yet to learn of that: call it again later. */
bool takes_close(struct client *client);

#endif
