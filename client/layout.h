/* layout: a batch of appends, laid out as the message that it is sent as. The numbers that it is sent under may change,
 * and come last. */
#ifndef CLOG_CLIENT_LAYOUT_H
#define CLOG_CLIENT_LAYOUT_H

#include "client/private.h"

/* Bytes of the session, its key, two locks, the sequence, the expected offset and by_key, with their tags. */
#define LAYOUT_NUMBERS_SIZE (4U * (2U + 8U) + 2U * (2U + 10U) + 3U)

/* Bytes of an id, its scope and its caller, with their tags. */
#define LAYOUT_ID_SIZE(id) (2U * (2U + 2U) + (id)->text.size + strlen((id)->principal) + 2U + 4U)

/* Appends share a batch only if their contents are alike, so that none gets the refusal of another: an older cluster
 * refuses attributes, and a compacted log refuses records without a key. */
enum content {
	CONTENT_PLAIN,      /* no record has attributes */
	CONTENT_ATTRIBUTED, /* some have, but not all have a key */
	CONTENT_KEYED,
	CONTENT_DUE, /* some have a due time, which the log's retention may refuse: such an append stays alone */
};

struct batch {
	struct task task;   /* first */
	struct batch *next; /* in waiting, or under way */
	unsigned char *body;
	size_t size, capacity; /* of the head and the values; the numbers come behind */
	size_t stream_size; /* bytes that its records take in the log's stream */
	uint32_t count;     /* records */
	enum content content;
	bool has_id;   /* it is one append with an id, which needs no session and waits for no other batch */
	bool repeated; /* as in service_append */
	bool by_key; /* as in service_target */
	uint64_t locks[SERVICE_APPEND_LOCKS]; /* likewise */
	uint32_t log;
	uint64_t expected;
	uint64_t session, session_key, sequence, ordinal; /* 0: it was never sent */
	const struct service_patience *patience; /* that all its appends have, or NULL */
	struct service_append *first, **last;
	struct batch *before, *after; /* its unanswered neighbours in a chain, or NULL */
	bool was_chained;             /* its last try had a chain's condition instead of `expected` */
	bool has_ended;               /* its task has, and the outcome waits for the answer of `before` */
	int status;
	uint64_t first_offset;
	uint64_t sent_ms;
	uint64_t flight_size; /* bytes under way at sent_ms, with its own */
};

/* Makes room for so many more bytes of fields, which the next three functions add. -ENOMEM. */
int layout_reserve(struct batch *batch, size_t size);
void layout_add_log(struct batch *batch, const struct service_log *log);
void layout_add_id(struct batch *batch, const struct service_id *id);
void layout_add_records(struct batch *batch, const struct service_batch *records);
/* Completes the body of a batch's task, before each try. */
void layout_prepare(struct task *task);
bool layout_is_fenced(const uint64_t locks[SERVICE_APPEND_LOCKS]);

#endif
