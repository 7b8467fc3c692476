/* lanes: reads many logs ahead at once. A *lane* gives the records of one log in order.
 *
 * Each lane has two buffers: the caller takes records from one while the other is filled. All lanes share
 * LANES_MEMORY_SIZE equally, whatever the number of logs and the size of their records. For a record that is larger
 * than its buffer, a lane keeps only the offset, entry and time, and fetches it again when the caller needs it. */
#ifndef CLOG_CMD_SEARCH_LANES_H
#define CLOG_CMD_SEARCH_LANES_H

#include "base/buffer/buffer.h"
#include "cmd/tool/remote.h"

#include <sys/queue.h>

#define LANES_MEMORY_SIZE (96U << 20) /* bytes of all buffers */
#define LANES_READS_MAX 16U           /* reads in flight */

enum lane_result {
	LANE_RECORD,
	LANE_END,    /* there is no further record below `end` */
	LANE_FAILED, /* see `status` */
};

/* How a lane reads. It moves on to the next method when a read meets damage, or a member that is too old. */
enum lane_method { LANE_BLOCKS, LANE_RANGES, LANE_RECORDS };

/* Of the buffer that is filled. */
enum lane_state { LANE_IDLE, LANE_QUEUED, LANE_ASKED, LANE_ANSWERED };

struct lane_buffer {
	char *bytes; /* packed records */
	uint32_t size;
	bool is_stub; /* its only record lacks the value and the attributes */
};

/* Zero it, and set the first fields. */
struct lane {
	struct lanes *lanes;
	uint32_t log;
	bool kept; /* also read the records that compaction has kept */
	/* The offsets to read. The caller sets them before lane_begin, and lane_pop advances `offset`. */
	uint64_t offset, end;
	/* The next record, after lane_peek and lane_load. */
	struct service_record record;
	const void *data;
	int status; /* of the read that has answered: after LANE_FAILED, an error for remote_fail */
	/* Private. */
	struct lane_buffer current, next;
	uint32_t position; /* of the record in `current` */
	uint64_t fetched;  /* the offset after the records in both buffers */
	enum lane_method method;
	enum lane_state state;
	bool wants_whole; /* the read is for lane_load */
	STAILQ_ENTRY(lane) link;
};

struct lanes_read {
	struct service_read read;
	struct clog_error cause;
	struct lane *lane; /* NULL: it is free */
};

struct lanes {
	struct remote *remote;
	size_t count; /* of the lanes that share the memory. The caller sets it while none is reading */
	/* Private. */
	STAILQ_HEAD(, lane) queue; /* lanes that wait for a free read */
	struct lanes_read reads[LANES_READS_MAX];
	struct buffer room; /* for decompressing a block */
};

void lanes_init(struct lanes *lanes, struct remote *remote);
/* Waits for the reads in flight, and starts no others. Call lane_finish for each lane afterwards. */
void lanes_stop(struct lanes *lanes);

/* Starts reading from `offset`. Call it at first, after lane_finish, or after an error of this lane. */
void lane_begin(struct lane *lane);
/* Frees the lane's buffers. */
void lane_finish(struct lane *lane);
/* Whether the next lane_peek returns without waiting. */
bool lane_is_ready(const struct lane *lane);
/* Sets the offset, entry and time of `record`. */
enum lane_result lane_peek(struct lane *lane);
/* After LANE_RECORD: sets `data` and all of `record`, valid until lane_pop. */
enum lane_result lane_load(struct lane *lane);
/* Moves past the record that was loaded. */
void lane_pop(struct lane *lane);

#endif
