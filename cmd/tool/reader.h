/* reader: records one after the other, in their order, read in ranges or else singly, several at a time. */
#ifndef CLOG_CMD_TOOL_READER_H
#define CLOG_CMD_TOOL_READER_H

#include "base/buffer/buffer.h"
#include "service/cursor.h"

#include <stdint.h>
#include <uv.h>

struct clog_error;
struct remote;

#define READER_WINDOW 32u              /* records asked for at once from a server without ranges */
#define READER_RANGE_SIZE (256u << 10) /* bytes of a range */
#define READER_MANY 1024u              /* with so many records to catch up, several reads are under way */
#define READER_AGAIN_MS 500u           /* after which who follows asks again when that failed */
#define READER_END UINT64_MAX          /* as the end: there is none, and records to come are waited for */

/* In the caller's memory. */
struct reader {
	/* Set by the caller. */
	uint64_t offset; /* of the first record; then of the next one to be given */
	uint64_t end;    /* the one after the last, or READER_END */
	/* Called for each record, whose bytes are borrowed for the call. CLOG_OK, or a status that ends it. */
	int (*give)(struct reader *reader, const struct service_read *read);
	/* Called after some were given, before more is waited for. CLOG_OK, or a status that ends it. */
	int (*pause)(struct reader *reader);
	/* If not NULL, it may get many records at once instead of give: their bytes as in the stream. */
	int (*give_joined)(struct reader *reader, const void *data, size_t size);
	void *arg;
	struct clog_error *err;
	/* Private. */
	struct remote *remote;
	struct buffer joined; /* for give_joined */
	struct service_watch watch;
	uv_prepare_t waiting; /* the loop is about to wait */
	uv_timer_t again;
	struct service_cursor cursors[READER_WINDOW]; /* the first alone; without ranges a ring, with a record each */
	uint64_t ring_offset;                         /* where the ring began */
	uint64_t asked;                               /* offset of the next to ask for */
	int status;                                   /* of the exit */
	bool given;      /* some, since the last pause */
	bool stopping;   /* nothing more is asked for, nor given */
	bool failed;     /* likewise, until it begins again */
	bool over;       /* and nothing is under way */
	bool complained; /* of a server that cannot be reached */
};

/* Gives the records from offset to end, and returns CLOG_OK, or a status with a sentence. A record that is not there (yet, or
 * any more) ends it; but not who follows (READER_END): that one waits, is told on stderr of what was trimmed before it was
 * read, and of servers that cannot be reached, and goes on until a call gives a status, the server does not permit it, a
 * record is damaged, the log is removed, or the cluster is replaced. */
int reader_run(struct reader *reader, struct remote *remote);

#endif
