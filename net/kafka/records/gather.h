/* Packs the records of several partitions into the batches of one answer.
 *
 * A consumer has one Fetch in flight, so it and the member would take turns. Therefore, once an answer that leaves
 * records behind has gone out, the next one is gathered *ahead*, while the consumer works on the last. The next Fetch
 * is judged like any other, and then adopts those of the batches that begin at its offsets. */
#ifndef CLOG_NET_KAFKA_RECORDS_GATHER_H
#define CLOG_NET_KAFKA_RECORDS_GATHER_H

#include "net/kafka/records/batch.h"
#include "service/cursor.h"

struct connection;

#define GATHER_AHEAD_MS 1000U /* for which batches wait for their Fetch */

struct gather_part {
	/* Set by the caller. A part that is all zero gets nothing. */
	uint32_t log;
	bool append_time;     /* its log's flag */
	uint64_t offset, end; /* of the records that are wanted */
	size_t size_max;      /* its first record may exceed this */
	/* The result. */
	size_t begin;         /* of its batches in the packer */
	uint32_t size;        /* of these; 0: it has none */
	uint64_t next_offset; /* after them */
	int status;           /* the error that has left it without records, or 0 */
};

struct gather {
	/* Set by the caller, who zeroes the rest. */
	struct connection *connection;
	struct gather_part *parts;
	uint32_t count;
	size_t size_max; /* of all batches; the first record may exceed it */
	void (*done)(void *arg);
	void *arg;
	/* The result. The caller frees the packer's data. */
	struct batch_packer packer;
	size_t size;          /* of the batches. The packer may hold others, too */
	bool urgent;          /* there is an error, or more than fits: waiting would not help */
	bool short_of_memory; /* a part has got nothing for lack of memory */
	bool paused;          /* it has waited for a read */
	/* Private. */
	uint32_t turn, visited; /* it begins at the former */
	bool begun;             /* the current part */
	bool starved;           /* a part has got nothing for lack of room: nor will later ones */
	struct service_cursor cursor;
};

/* Calls done, now or later. The gather and its parts stay in place until then. */
void gather_start(struct gather *gather);

/* A gather that is done becomes an answer. Plans the next one, if records remain and memory is plentiful. */
void gather_plan_ahead(const struct gather *last);
/* Starts what is planned once the connection has sent its answers, and drops what no Fetch has come for. The
 * connection must not be freed while its `ahead` is set. */
void gather_look_ahead(struct connection *connection);

#endif
