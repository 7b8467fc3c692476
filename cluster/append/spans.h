/* The spans of appends on their way through a member (docs/reference/tracing.md), made when they are answered from the
 * times that batches note anyway. All but spans_leave are called only while tracing is on. */
#ifndef CLOG_CLUSTER_APPEND_SPANS_H
#define CLOG_CLUSTER_APPEND_SPANS_H

#include "base/trace/trace.h"

#include <stddef.h>
#include <stdint.h>

struct batch;
struct cluster;
struct message_request;

#define SPANS_ROUNDS_MAX 16u /* rounds whose answers are awaited; of older ones the members' spans are lost */

/* An entry with recorded appends in it, on its way to a majority. */
struct round {
	struct trace_scope scope; /* all 0: none */
	uint64_t entry;
	uint64_t written_ns; /* when it was on this member's disk; 0: not yet */
	uint32_t appends;
	uint64_t records;
	struct trace_context links[TRACE_LINKS_MAX]; /* to the spans of the appends */
	bool ended;                                  /* all its appends are answered */
	size_t link_count;                           /* more than there are in links: the rest is not kept */
};
struct rounds {
	struct round all[SPANS_ROUNDS_MAX];
	unsigned next;
};

/* Contexts that came with a batch of another member, under which its appends are recorded there. */
struct spans_origin {
	uint64_t begun_ns; /* when they came */
	size_t count;
	struct trace_context contexts[];
};

/* The batches that are being proposed are in the log now, as that entry. */
void spans_propose(struct cluster *cluster, uint64_t entry, uint64_t now_ns);
/* A member has all up to an entry on its disk; before: what it had when it last said so. */
void spans_acknowledge(struct cluster *cluster, uint64_t member, uint64_t before, uint64_t entry);
/* A batch is answered, with that status. */
void spans_answer(struct cluster *cluster, const struct batch *batch, int status, uint64_t now_ns);
/* All batches of an entry are. */
void spans_end_round(struct cluster *cluster, uint64_t entry, uint64_t now_ns);
/* Another member leads: entries may get other contents. */
void spans_leave(struct cluster *cluster);

/* Puts the contexts of a batch's recorded appends into the request that takes it to the leader. */
void spans_give(const struct batch *batch, struct message_request *request);
/* Takes them from there; NULL: there are none, or there is no memory for them. */
struct spans_origin *spans_take(const struct message_request *request, uint64_t now_ns);

#endif
