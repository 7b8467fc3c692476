/* Packs the records of several partitions into the batches of one answer.
 *
 * A consumer has one Fetch in flight, so it and the member would each idle while the other works. Therefore, after
 * sending an answer that leaves records behind, the member prefetches the next one (*ahead*). The next Fetch is checked
 * like any other, and then adopts the prefetched batches that begin at its offsets. */
#ifndef CLOG_NET_KAFKA_RECORDS_GATHER_H
#define CLOG_NET_KAFKA_RECORDS_GATHER_H

#include "net/kafka/records/batch.h"
#include "service/cursor.h"

struct connection;

#define GATHER_AHEAD_MS 1000U /* how long prefetched batches wait for their Fetch */

struct gather_part {
	/* Set by the caller. A part that is all zero gets nothing. */
	uint32_t log;
	bool append_time;     /* the log's flag of that name */
	uint64_t offset, end; /* the range of offsets to read */
	size_t size_max;      /* the most bytes for this part; its first record may exceed it */
	/* The result. */
	size_t begin;         /* the position of its batches in the packer */
	uint32_t size;        /* the size of its batches; 0 if it has none */
	uint64_t next_offset; /* the offset after its last batch */
	int status;           /* the error that left this part without records, or 0 */
};

struct gather {
	/* Set by the caller, who zeroes the rest. */
	struct connection *connection;
	struct gather_part *parts;
	uint32_t count;
	size_t size_max; /* the most bytes for all parts; the first record may exceed it */
	void (*done)(void *arg);
	void *arg;
	/* The result. The caller frees the packer's data. */
	struct batch_packer packer;
	size_t size;          /* bytes in the parts' batches; the packer may also hold unused ones */
	bool urgent;          /* answer now: there is an error, or more records than fit */
	bool short_of_memory; /* the memory budget refused a read */
	bool paused;          /* the gather had to wait for a read */
	/* Private. */
	uint32_t turn, visited; /* the index of the first part to visit, and the number of parts done */
	bool begun;             /* the cursor is set up for the current part */
	bool starved;           /* a part got no records because a limit was hit; later parts start no reads */
	struct service_cursor cursor;
};

/* Gathers the records, and calls `done` now or later. The gather and its parts must stay in place until then. */
void gather_start(struct gather *gather);

/* Call when a finished gather becomes an answer. Plans a prefetch if records remain and memory is plentiful. */
void gather_plan_ahead(const struct gather *last);
/* Starts a planned prefetch once the connection has sent its answers, and drops one that no Fetch has used in time. The
 * connection must not be freed while its `ahead` is set. */
void gather_look_ahead(struct connection *connection);

#endif
