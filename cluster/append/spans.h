/* The spans of appends on their way through a member (docs/reference/tracing.md), built at the answer from the times
 * that batches record anyway. All but spans_leave are called only while tracing is on. */
#ifndef CLOG_CLUSTER_APPEND_SPANS_H
#define CLOG_CLUSTER_APPEND_SPANS_H

#include "base/trace/trace.h"

#include <stddef.h>
#include <stdint.h>

struct batch;
struct cluster;
struct message_request;

#define SPANS_ROUNDS_MAX 16u /* traced entries that are remembered; older ones lose their replication spans */

/* The trace of a Raft entry with sampled appends, while it is being replicated. */
struct round {
	struct trace_scope scope; /* the entry's own span; all zeros: this slot is unused */
	uint64_t entry;
	uint64_t written_ns; /* when the entry was synced to this member's disk; 0: not yet */
	uint32_t appends;
	uint64_t records;
	struct trace_context links[TRACE_LINKS_MAX]; /* links to the spans of the appends */
	bool ended;                                  /* all its appends are answered */
	size_t link_count;                           /* may exceed TRACE_LINKS_MAX; further links are dropped */
};
struct rounds {
	struct round all[SPANS_ROUNDS_MAX];
	unsigned next;
};

/* The trace contexts that came with a forwarded batch. The leader's spans for its appends are their children. */
struct spans_origin {
	uint64_t begun_ns; /* when the batch arrived */
	uint64_t early_ns; /* when it got an early result (core/early.h), which ends its spans; 0: it got none */
	size_t count;
	struct trace_context contexts[];
};

/* Starts a span for a newly proposed entry, if any of the gathered batches in it is traced. */
void spans_propose(struct cluster *cluster, uint64_t entry, uint64_t now_ns);
/* Adds a "replicate" span to each traced entry after `before`, up to `entry`, which a member has just synced. */
void spans_acknowledge(struct cluster *cluster, uint64_t member, uint64_t before, uint64_t entry);
/* Adds the spans of a batch's traced appends, when it is answered with that status. */
void spans_answer(struct cluster *cluster, const struct batch *batch, int status, uint64_t now_ns);
/* Ends the span of an entry, once all its batches are answered. */
void spans_end_round(struct cluster *cluster, uint64_t entry, uint64_t now_ns);
/* Forgets all traced entries when the leader changes, since their numbers may be used for other entries. */
void spans_leave(struct cluster *cluster);

/* Puts the trace contexts of a batch's sampled appends into the request that forwards it to the leader. */
void spans_give(const struct batch *batch, struct message_request *request);
/* Copies the trace contexts out of a forwarded request. NULL if it has none, or without memory. */
struct spans_origin *spans_take(const struct message_request *request, uint64_t now_ns);

#endif
