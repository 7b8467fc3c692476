#include "cluster/append/spans.h"

#include "cluster/state.h"

#include <stdlib.h>
#include <string.h>

static struct round *find_round(struct cluster *cluster, uint64_t entry)
{
	for (struct round *round = cluster->appends.rounds.all; round < cluster->appends.rounds.all + SPANS_ROUNDS_MAX;
	     round++)
		if (round->scope.context.sampled && round->entry == entry)
			return round;
	return NULL;
}

static bool is_recorded(const struct batch *batch)
{
	for (const struct service_append *append = batch->first; append != NULL; append = append->next)
		if (append->span.context.sampled)
			return true;
	return batch->traced != NULL;
}

void spans_propose(struct cluster *cluster, uint64_t entry, uint64_t now_ns)
{
	const struct batch *batch = BATCH_FIRST(cluster, BATCH_GATHERED);
	while (batch != NULL && !is_recorded(batch))
		batch = batch->next;
	if (batch == NULL)
		return;
	struct round *round = &cluster->appends.rounds.all[cluster->appends.rounds.next++ % SPANS_ROUNDS_MAX];
	*round = (struct round){.scope = trace_under(NULL, now_ns), .entry = entry};
}

void spans_leave(struct cluster *cluster)
{
	cluster->appends.rounds = (struct rounds){0};
}

/* ---- Members ---- */

static const char *name_of(const struct cluster *cluster, uint64_t member)
{
	const struct machine_members *const members = &cluster->machine.members;
	const size_t index = member_index(cluster, member);
	return index < members->count ? members->members[index].name : "";
}

void spans_acknowledge(struct cluster *cluster, uint64_t member, uint64_t before, uint64_t entry)
{
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	for (const struct round *round = cluster->appends.rounds.all;
	     round < cluster->appends.rounds.all + SPANS_ROUNDS_MAX; round++)
		if (round->scope.context.sampled && round->entry > before && round->entry <= entry)
			trace_add(&(struct trace_span){
				.scope = trace_under(&round->scope.context, round->scope.begun_ns),
				.ended_ns = now_ns,
				.kind = TRACE_CLIENT,
				.name = "replicate",
				.attributes = {TRACE_TEXT("clog.member", name_of(cluster, member))}});
}

/* ---- Answers ---- */

static void add_part(const struct trace_context *under, const char *name, uint64_t begun_ns, uint64_t ended_ns)
{
	trace_add(&(struct trace_span){
		.scope = trace_under(under, begun_ns), .ended_ns = ended_ns, .kind = TRACE_INTERNAL, .name = name});
}

/* Adds child spans under `under` for the stages of an append: queue, disk, and forward or commit. */
static void add_parts(const struct batch *batch, const struct trace_context *under, uint64_t begun_ns,
                      struct round *round, int status, uint64_t now_ns)
{
	add_part(under, "queue", begun_ns, batch->proposed_ns != 0 ? batch->proposed_ns : now_ns);
	if (batch->proposed_ns == 0)
		return;
	const bool forwarded = batch->origin == 0 && batch->number != 0 && batch->written_ns == 0;
	if (batch->written_ns != 0)
		add_part(under, "disk", batch->proposed_ns, batch->written_ns);
	trace_add(&(struct trace_span){.scope = forwarded ? trace_relay(under, batch->proposed_ns)
	                                                  : trace_under(under, batch->proposed_ns),
	                               .ended_ns = now_ns,
	                               .kind = forwarded ? TRACE_CLIENT : TRACE_INTERNAL,
	                               .name = forwarded ? "forward" : "commit",
	                               .attributes = {TRACE_NUMBER("clog.entry", batch->entry)},
	                               .links = round != NULL ? &round->scope.context : NULL,
	                               .link_count = round != NULL,
	                               .error = status != 0 ? strerrordesc_np(-status) : NULL});
	if (round == NULL)
		return;
	if (round->link_count < TRACE_LINKS_MAX)
		round->links[round->link_count] = *under;
	round->link_count++;
}

/* As leader: adds an "append" span, with its stages, for each traced append of a forwarded batch. */
static void answer_origin(const struct cluster *cluster, const struct batch *batch, struct round *round, int status,
                          uint64_t now_ns)
{
	const struct spans_origin *const origin = batch->traced;
	const uint64_t ended_ns = status == 0 && origin->early_ns != 0 ? origin->early_ns : now_ns;
	for (size_t i = 0; i < origin->count; i++) {
		const struct trace_scope scope = trace_under(&origin->contexts[i], origin->begun_ns);
		add_parts(batch, &scope.context, origin->begun_ns, round, status, ended_ns);
		trace_add(
			&(struct trace_span){.scope = scope,
		                             .ended_ns = ended_ns,
		                             .kind = TRACE_SERVER,
		                             .name = "append",
		                             .attributes = {TRACE_TEXT("clog.member", name_of(cluster, batch->origin))},
		                             .error = status != 0 ? strerrordesc_np(-status) : NULL});
	}
}

void spans_answer(struct cluster *cluster, const struct batch *batch, int status, uint64_t now_ns)
{
	struct round *const round = find_round(cluster, batch->entry);
	if (round != NULL) {
		round->appends += batch->origin != 0 ? 1 : batch->append_count;
		round->records += log_frame_count(batch->frame);
		round->written_ns = batch->written_ns;
	}
	if (batch->traced != NULL)
		answer_origin(cluster, batch, round, status, now_ns);
	for (const struct service_append *append = batch->first; append != NULL; append = append->next)
		if (append->span.context.sampled)
			add_parts(batch, &append->span.context, append->begun_ns, round, status, now_ns);
}

void spans_end_round(struct cluster *cluster, uint64_t entry, uint64_t now_ns)
{
	struct round *const round = find_round(cluster, entry);
	if (round == NULL || round->ended)
		return;
	round->ended = true; /* the slot stays, for the spans of members that lack the entry yet */
	if (round->written_ns != 0)
		add_part(&round->scope.context, "disk", round->scope.begun_ns, round->written_ns);
	trace_add(&(struct trace_span){.scope = round->scope,
	                               .ended_ns = now_ns,
	                               .kind = TRACE_INTERNAL,
	                               .name = "round",
	                               .attributes = {TRACE_NUMBER("clog.entry", entry),
	                                              TRACE_NUMBER("clog.appends", round->appends),
	                                              TRACE_NUMBER("clog.records", round->records)},
	                               .links = round->links,
	                               .link_count = round->link_count});
}

/* ---- To the leader ---- */

void spans_give(const struct batch *batch, struct message_request *request)
{
	unsigned char *to = request->traces;
	for (const struct service_append *append = batch->first;
	     append != NULL && request->traces_size < sizeof request->traces; append = append->next) {
		if (!append->span.context.sampled)
			continue;
		const struct trace_scope relay = trace_relay(&append->span.context, 0);
		memcpy(to, relay.context.trace, TRACE_ID_SIZE);
		memcpy(to + TRACE_ID_SIZE, relay.context.span, TRACE_SPAN_SIZE);
		to += MESSAGE_TRACE_SIZE;
		request->traces_size += MESSAGE_TRACE_SIZE;
	}
}

struct spans_origin *spans_take(const struct message_request *request, uint64_t now_ns)
{
	const size_t count = request->traces_size / MESSAGE_TRACE_SIZE;
	if (count == 0)
		return NULL;
	struct spans_origin *origin = calloc(1, sizeof *origin + count * sizeof origin->contexts[0]);
	if (origin == NULL)
		return NULL;
	origin->begun_ns = now_ns;
	for (; origin->count < count; origin->count++) {
		struct trace_context *const context = &origin->contexts[origin->count];
		const unsigned char *const from = request->traces + origin->count * MESSAGE_TRACE_SIZE;
		memcpy(context->trace, from, TRACE_ID_SIZE);
		memcpy(context->span, from + TRACE_ID_SIZE, TRACE_SPAN_SIZE);
		context->sampled = true;
	}
	return origin;
}
