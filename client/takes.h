/* takes: work queues (service/readers/queue.h) over log.v1.Log/Work. A part of private.h. */
#ifndef CLOG_CLIENT_TAKES_H
#define CLOG_CLIENT_TAKES_H

#include "service/readers/queue.h"

struct client;

/* All zero at first. */
struct takes {
	struct queue *queues;
	size_t queue_count, count;
	void *arrival; /* the WorkResponse whose record a callback is being told of, or NULL */
	uint32_t arrival_log;
	uint64_t close_ms; /* until when a client that closes waits for the servers; 0: it has not begun to */
};

int takes_take(struct service *service, struct service_take *take);
int takes_answer(struct service *service, struct service_take *take, const struct service_word *word);
void takes_working(struct service *service, struct service_take *take);
void takes_end(struct service *service, struct service_take *take, int how);
/* Answers a read with the record that has just come, if it asks for that one. *memory is then for takes_read_end. */
bool takes_read(struct client *client, struct service_read *read, void **memory);
/* NULL is allowed. */
void takes_read_end(void *memory);
/* Starts the calls that are due. */
void takes_turn(struct client *client);
/* Ends the takes whose deadline has passed, and moves calls away from silent servers. */
void takes_tick(struct client *client, uint64_t now_ms);
/* Ends all takes. False while a server has yet to hear of that: call it again later. */
bool takes_close(struct client *client);

#endif
