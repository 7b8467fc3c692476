#include "cluster/machine/dedup.h"

#include "base/chain/chain.h"
#include "base/pool/ceiling.h"
#include "cluster/machine/control.h"
#include "cluster/machine/results.h"
#include "cluster/mutant.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define BUCKETS (DEDUP_SIZE_MAX / 512)
#define MALLOC_OVERHEAD ((size_t)16)

struct dedup_session {
	uint64_t id, key;
	uint64_t used;         /* no result has a later entry. It never falls along dedup->sessions */
	uint64_t grace_end_ms; /* of its opening; 0 if this member has not seen that */
	uint64_t floor;        /* results below this sequence may have been dropped before a truncation */
	struct machine_result *results;
	uint32_t count, capacity;
	struct dedup_session *next, **place; /* in its bucket */
	TAILQ_ENTRY(dedup_session) link;
};

/* ---- Sessions ---- */

static size_t size_of(const struct dedup_session *session)
{
	return sizeof *session + session->capacity * sizeof *session->results + 2 * MALLOC_OVERHEAD;
}

static struct dedup_session *find(const struct dedup *dedup, uint64_t id)
{
	struct dedup_session *session = dedup->buckets != NULL ? dedup->buckets[id % BUCKETS] : NULL;
	while (session != NULL && session->id != id)
		session = session->next;
	return session;
}

/* Adds a session without results. NULL without memory. */
static struct dedup_session *add(struct dedup *dedup, uint64_t id, uint64_t key)
{
	if (dedup->buckets == NULL)
		dedup->buckets = calloc(BUCKETS, sizeof(struct dedup_session *));
	struct dedup_session *session = dedup->buckets != NULL ? malloc(sizeof *session) : NULL;
	if (session == NULL)
		return NULL;
	*session = (struct dedup_session){.id = id, .key = key, .used = dedup->entry};
	CHAIN_JOIN(dedup->buckets[id % BUCKETS], session, next, place);
	TAILQ_INSERT_TAIL(&dedup->sessions, session, link);
	dedup->size += size_of(session);
	return session;
}

static void forget(struct dedup *dedup, struct dedup_session *session)
{
	dedup->size -= size_of(session);
	CHAIN_LEAVE(session, next, place);
	TAILQ_REMOVE(&dedup->sessions, session, link);
	free(session->results);
	free(session);
}

/* Forgets the least recently used sessions until the others take at most `size` bytes. */
static void shrink(struct dedup *dedup, size_t size)
{
	for (struct dedup_session *session = TAILQ_FIRST(&dedup->sessions), *next; dedup->size > size; session = next) {
		next = TAILQ_NEXT(session, link);
		forget(dedup, session);
	}
}

/* Makes room for `count` results. False without memory. */
static bool reserve(struct dedup *dedup, struct dedup_session *session, uint32_t count)
{
	if (count <= session->capacity)
		return true;
	const uint32_t capacity = MIN(MAX(count, 2 * session->capacity), MACHINE_RESULTS_MAX);
	struct machine_result *results = realloc(session->results, capacity * sizeof *results);
	if (results == NULL)
		return false;
	dedup->size += (capacity - session->capacity) * sizeof *results;
	session->results = results;
	session->capacity = capacity;
	return true;
}

void dedup_init(struct dedup *dedup)
{
	*dedup = (struct dedup){.size_max = ceiling_part(DEDUP_SIZE_MAX, CEILING_CACHE_PARTS)};
	TAILQ_INIT(&dedup->sessions);
}

void dedup_clear(struct dedup *dedup)
{
	shrink(dedup, 0);
	assert(TAILQ_EMPTY(&dedup->sessions));
	free(dedup->buckets);
	dedup->buckets = NULL;
	dedup->entry = 0;
}

/* ---- Following the log ---- */

static void copy_session(struct dedup *dedup, const struct machine_session *from)
{
	struct dedup_session *session = add(dedup, from->id, from->key);
	if (session == NULL || from->count == 0)
		return;
	if (!reserve(dedup, session, from->count)) {
		forget(dedup, session);
		return;
	}
	memcpy(session->results, from->results, from->count * sizeof *from->results);
	session->count = from->count;
}

static void start_from(struct dedup *dedup, const struct machine *machine)
{
	dedup_clear(dedup);
	dedup->entry = machine->entry;
	for (size_t i = 0; i < machine->session_count && !MUTANT(DEDUP_STARTS_EMPTY); i++)
		if (machine->sessions[i]->key != 0)
			copy_session(dedup, machine->sessions[i]);
}

static void take_control(struct dedup *dedup, const struct log_frame *frame, uint64_t now_ms)
{
	struct control control;
	const void *data;
	uint32_t size;
	log_frame_item(frame, 0, &data, &size);
	if (control_decode(data, size, &control) != 0 || control.type != CONTROL_SESSION || control.session_key == 0)
		return;
	struct dedup_session *session = add(dedup, dedup->entry, control.session_key);
	if (session != NULL)
		session->grace_end_ms = now_ms + DEDUP_GRACE_MS;
}

static void take_row(struct dedup *dedup, const struct results_walk *walk)
{
	struct dedup_session *session = find(dedup, walk->row.session);
	if (session == NULL)
		return;
	/* The machine does not check an evicted session's rows for overlaps. */
	if (!machine_span_ok(walk->row.sequence, walk->row.count) ||
	    !reserve(dedup, session, MIN(session->count + 1, MACHINE_RESULTS_MAX)) ||
	    !results_add(session->results, &session->count, walk, dedup->entry)) {
		forget(dedup, session);
		return;
	}
	if (MUTANT(DEDUP_FORGETS_OLDEST))
		return;
	session->used = dedup->entry;
	TAILQ_REMOVE(&dedup->sessions, session, link);
	TAILQ_INSERT_TAIL(&dedup->sessions, session, link);
}

void dedup_take(struct dedup *dedup, const struct machine *machine, const struct log_frame *frame, uint64_t now_ms)
{
	const struct log_header *header = log_frame_header(frame);
	if (header->entry <= dedup->entry)
		return;
	if (header->entry > dedup->entry + 1 && (dedup->entry == 0 || !MUTANT(DEDUP_SURVIVES_GAP)))
		start_from(dedup, machine);
	dedup->entry = header->entry;
	if (header->type == LOG_CONTROL && header->count == 1)
		take_control(dedup, frame, now_ms);
	for (struct results_walk walk = {0}; header->type == LOG_RECORDS && results_walk_on(&walk, frame);)
		if (!MUTANT(DEDUP_MISSES_ROWS))
			take_row(dedup, &walk);
	shrink(dedup, dedup->size_max);
}

static void cut_results(struct dedup_session *session, uint64_t first)
{
	uint32_t kept = 0;
	/* The array may be full no more, but the results that it has dropped do not come back. */
	if (!MUTANT(DEDUP_NO_FLOOR))
		session->floor = MAX(session->floor, results_floor(session->results, session->count));
	for (uint32_t i = 0; i < session->count; i++)
		if (session->results[i].entry < first || MUTANT(DEDUP_KEEPS_CUT_RESULTS))
			session->results[kept++] = session->results[i];
	session->count = kept;
	session->used = first - 1;
}

void dedup_cut(struct dedup *dedup, uint64_t first)
{
	struct dedup_session *session = TAILQ_LAST(&dedup->sessions, dedup_order), *before;
	for (; session != NULL && session->used >= first; session = before) {
		before = TAILQ_PREV(session, dedup_order, link);
		if (session->id >= first && !MUTANT(DEDUP_KEEPS_CUT_SESSIONS))
			forget(dedup, session);
		else
			cut_results(session, first);
	}
	dedup->entry = MIN(dedup->entry, first - 1);
}

void dedup_elected(struct dedup *dedup, uint64_t now_ms)
{
	if (!MUTANT(DEDUP_IGNORES_ELECTION))
		dedup->grace_end_ms = now_ms + DEDUP_GRACE_MS;
}

/* ---- Answers ---- */

const struct dedup_session *dedup_lookup(const struct dedup *dedup, const struct machine *machine, uint64_t id,
                                         uint64_t key)
{
	/* The machine may have skipped the log's last entries, and only the next one would reveal that. */
	const struct dedup_session *session = dedup->entry == machine->entry ? find(dedup, id) : NULL;
	return session != NULL && (session->key == key || MUTANT(DEDUP_IGNORES_KEY)) ? session : NULL;
}

enum machine_answer dedup_find(const struct dedup *dedup, const struct dedup_session *session, uint64_t sequence,
                               uint32_t count, uint64_t now_ms, struct machine_result *result)
{
	if (session == NULL)
		return MUTANT(DEDUP_MISSING_IS_NEW) ? MACHINE_NEW : MACHINE_ENDED;
	const enum machine_answer answer = results_find(session->results, session->count, sequence, count, result);
	if (answer != MACHINE_NEW)
		return answer;
	if (sequence < session->floor)
		return MACHINE_UNKNOWN;
	const uint64_t end_ms = MAX(dedup->grace_end_ms, MUTANT(DEDUP_IGNORES_OPENING) ? 0 : session->grace_end_ms);
	return now_ms < end_ms || MUTANT(DEDUP_NEVER_EXPIRES) ? MACHINE_NEW : MACHINE_ENDED;
}

const struct machine_result *dedup_previous(const struct dedup_session *session, uint64_t sequence)
{
	return session != NULL ? results_previous(session->results, session->count, sequence) : NULL;
}
