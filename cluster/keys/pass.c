#include "cluster/state.h"

#include "base/observe/observe.h"
#include "base/state/state.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

static const uint32_t moves[PASS_STATES] = {
	[PASS_IDLE] = STATE(PASS_STARTING),
	[PASS_STARTING] = STATE(PASS_SCANNING) | STATE(PASS_IDLE),
	[PASS_SCANNING] = STATE(PASS_COPYING) | STATE(PASS_IDLE),
	[PASS_COPYING] = STATE(PASS_PROPOSING) | STATE(PASS_IDLE),
	[PASS_PROPOSING] = STATE(PASS_COPYING) | STATE(PASS_SCANNING) | STATE(PASS_IDLE),
};

/* The offset at which the pass stops reading its current source, the log or its kept copies, in its current state. */
static uint64_t source_end(const struct pass *pass)
{
	if (pass->state == PASS_STARTING)
		return pass->copies.next_offset;
	if (pass->at.source != pass->log.id)
		return pass->turn;
	return pass->state == PASS_SCANNING ? pass->horizon : pass->cut;
}

/* Asserts nothing about the original offsets in copied records, since those come from the disk. */
static void assert_invariants(const struct pass *pass)
{
	const enum pass_state state = pass->state;
	assert((pass->newest.slots == NULL) == (state == PASS_IDLE || state == PASS_STARTING));
	assert(pass->frame == NULL || state == PASS_PROPOSING);
	if (state == PASS_IDLE)
		return;
	const struct service_log *const source = pass->at.source == pass->log.id ? &pass->log : &pass->copies;
	assert(!pass->reading);
	assert(pass->forgotten <= pass->log.first_offset);
	assert(pass->log.first_offset <= pass->cut && pass->cut <= pass->horizon);
	assert(source->first_offset <= pass->at.offset && pass->at.offset <= source_end(pass));
	assert(pass->at.number == pass->read_count || MUTANT(PASS_SKIPS_DAMAGE));
	if (state == PASS_SCANNING)
		assert(pass->newest.key_count == 0 && pass->newest.end == UINT64_MAX);
	if (state == PASS_COPYING || state == PASS_PROPOSING)
		assert(pass->round.number <= pass->at.number && pass->at.number <= pass->newest.end);
}

static void move(struct cluster *cluster, enum pass_state state)
{
	struct pass *const pass = &cluster->keys.pass;
	STATE_MOVE(moves, pass->state, state);
	assert_invariants(pass);
	cluster->host->wake_soon(cluster->host);
}

bool pass_may_run(const struct cluster *cluster)
{
	return cluster->failure == 0 && !cluster->stopping && cluster_ready(cluster) && !cluster->machine.logs.lost &&
	       !cluster->logs.served.lost;
}

bool pass_has(const struct cluster *cluster, uint32_t log)
{
	for (const struct pass *paused = cluster->keys.paused; paused != NULL; paused = paused->next)
		if (paused->log.id == log)
			return true;
	return cluster->keys.pass.state != PASS_IDLE && cluster->keys.pass.log.id == log;
}

uint64_t pass_limit(const struct cluster *cluster, uint32_t log)
{
	return MUTANT(PASS_IGNORES_KEEP) ? UINT64_MAX : readers_kept(&cluster->machine.logs.readers, log);
}

/* ---- Beginning and ending ---- */

static void read_from(struct pass *pass, const struct service_log *source)
{
	const uint64_t number = source == &pass->log ? pass->turn - pass->copies.first_offset : 0;
	pass->at = (struct pass_place){source->id, source->first_offset, source->stream_begin, number};
}

void pass_begin(struct cluster *cluster, const struct catalog_row *row, uint64_t cut)
{
	struct pass *const pass = &cluster->keys.pass;
	const struct service_log *const log = &row->log;
	const struct catalog_row *const companion = kept_companion(&cluster->logs.served, row);
	const bool whole = companion->kept.turn <= companion->log.first_offset;
	const uint64_t size = log->kept_size + log->stream_end - log->stream_begin;
	if (pass->reading)
		return;
	*pass = (struct pass){.term = cluster->term,
	                      .log = *log,
	                      .copies = companion->log,
	                      .cut = cut,
	                      .horizon = plan_horizon(row, cut),
	                      .turn = whole ? companion->log.next_offset : companion->kept.turn,
	                      .whole = whole,
	                      .distinct = whole && row->plan.distinct_end == companion->log.next_offset,
	                      .expiring = whole && log->expire_keys,
	                      .start = companion->kept.start,
	                      .excess = log->retain_bytes > 0 && size > log->retain_bytes ? size - log->retain_bytes
	                                                                                  : 0,
	                      .slice_ms = cluster_now(cluster) + PASS_SLICE_MS,
	                      .begun_ms = cluster_now(cluster)};
	/* If an earlier pass was interrupted, read its last copy first, to learn how far it got. */
	pass->at.source = pass->copies.id;
	pass->at.offset = pass->turn < pass->copies.next_offset ? pass->copies.next_offset - 1 : pass->turn;
	move(cluster, PASS_STARTING);
}

void pass_finish(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	newest_finish(&pass->newest);
	log_frame_unref(pass->frame);
	pass->frame = NULL;
}

static const struct catalog_row *companion_of(const struct cluster *cluster)
{
	return catalog_known(&cluster->machine.logs, cluster->keys.pass.copies.id);
}

/* Ends the running compaction. status: 0, an error to record in the plan, or a positive verdict to just give up. */
static void end(struct cluster *cluster, int status)
{
	const struct pass *const pass = &cluster->keys.pass;
	pass_finish(cluster);
	move(cluster, PASS_IDLE);
	if (status <= 0 && cluster->failure == 0)
		plan_conclude(cluster, pass->log.id, status, pass->log.first_offset);
	if (status != 0)
		return;
	struct catalog_plan *const plan = &catalog_known(&cluster->logs.served, pass->log.id)->plan;
	plan->distinct_end = pass->whole ? companion_of(cluster)->log.next_offset : 0;
	observe_add(OBSERVE_COMPACTIONS, 1);
	observe_event(OBSERVE_INFO, "log_compacted", OBSERVE_TEXT("log", pass->log.name),
	              OBSERVE_NUMBER("first_offset", pass->log.first_offset), OBSERVE_NUMBER("read", pass->read_count),
	              OBSERVE_NUMBER("kept", pass->copy_count), OBSERVE_NUMBER("scanned", pass->scan_count),
	              OBSERVE_NUMBER("took_ms", cluster_now(cluster) - pass->begun_ms));
}

bool pass_is_intact(const struct cluster *cluster, const struct pass *pass)
{
	const struct catalog_row *const row = catalog_row(&cluster->machine.logs, pass->log.id);
	return pass_may_run(cluster) && cluster->term == pass->term && row != NULL && row->log.compact &&
	       row->log.expire_keys == pass->log.expire_keys && row->log.first_offset == pass->log.first_offset &&
	       row->log.retain_bytes == pass->log.retain_bytes && row->log.retain_ns == pass->log.retain_ns &&
	       row->log.whole_parts == pass->log.whole_parts &&
	       (!row->log.whole_parts || row->log.cap == pass->log.cap);
}

/* ---- Reading ---- */

/* Whether the step has enough copies. On a full disk it must fit into an overflow store, which has a pack's size. */
static bool step_is_full(const struct cluster *cluster)
{
	const struct pass *const pass = &cluster->keys.pass;
	return pass->frame != NULL &&
	       log_frame_size(pass->frame) >= MIN(PASS_STEP_SIZE, reclaim_pack_size(cluster) / 4);
}

static bool has_more_to_read(const struct cluster *cluster)
{
	const struct pass *const pass = &cluster->keys.pass;
	/* A scan reads on past a full table to find newer values, except among kept records whose keys are distinct. */
	const bool looks_ahead = pass->state != PASS_COPYING && (!pass->distinct || pass->at.source == pass->log.id);
	return pass->at.offset < source_end(pass) && (looks_ahead || pass->at.number < pass->newest.end) &&
	       !step_is_full(cluster);
}

static int take_record(struct cluster *cluster, struct service_record *record, const void *value)
{
	struct pass *const pass = &cluster->keys.pass;
	struct kept_origin origin = {record->offset, record->time_ns, 0};
	if (pass->at.source == pass->copies.id && !kept_decode(&record->attributes, &origin))
		return -EIO;
	record->offset = origin.offset;
	record->time_ns = origin.time_ns;
	int rc = 0;
	if (pass->state == PASS_STARTING)
		pass->copied_end = origin.offset + 1;
	else if (pass->state == PASS_SCANNING)
		sieve_note(pass, record);
	else
		rc = sieve_take(cluster, record, value, origin.alone_s);
	const uint64_t next_position = pass->at.position + record->size + record->newline;
	if (pass->state == PASS_COPYING && pass->at.source == pass->log.id &&
	    roundup(pass->at.position, SERVICE_PART_SIZE) < next_position)
		pass->part = pass->at;
	pass->at.number++;
	pass->at.offset++;
	pass->at.position = next_position;
	return rc;
}

static void take_range(struct cluster *cluster, int status)
{
	struct pass *const pass = &cluster->keys.pass;
	struct service_record record;
	const void *value;
	for (uint32_t position = 0;
	     status == 0 && has_more_to_read(cluster) && service_read_next(&pass->read, &position, &record, &value);)
		status = take_record(cluster, &record, value);
	if (status == -EIO && MUTANT(PASS_SKIPS_DAMAGE))
		pass->at.offset++;
	else if (status != 0)
		end(cluster, status == -EIO || status == -ENOMEM ? status : VERDICT_IGNORE);
	cluster->host->wake_soon(cluster->host);
}

static void read_done(struct service_read *read, void *arg)
{
	struct cluster *const cluster = arg;
	struct pass *const pass = &cluster->keys.pass;
	pass->reading = false;
	if (pass->state != PASS_IDLE && pass_is_intact(cluster, pass))
		take_range(cluster, read->status);
	service_read_end(&cluster->service, read);
}

static void read_range(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	/* Read nothing beyond the source's end, so that damage there does not stop the pass. */
	const uint64_t size = MIN(KEYS_READ_SIZE, (source_end(pass) - pass->at.offset) * service_range_size(0));
	pass->read = (struct service_read){
		.kind = SERVICE_RANGE, .log = pass->at.source, .offset = pass->at.offset, .size = (uint32_t)size};
	const int rc = reads_own(cluster, &pass->read, read_done, cluster);
	pass->reading = rc == SERVICE_PENDING;
	if (pass->reading)
		return;
	take_range(cluster, rc < 0 ? rc : pass->read.status);
	service_read_end(&cluster->service, &pass->read);
}

static void begin_round(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	pass->round = pass->at;
	pass->noted_end = MAX(pass->copied_end, pass->start);
	move(cluster, PASS_SCANNING);
}

static void begin_first_round(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	const uint64_t count = pass->turn - pass->copies.first_offset + pass->horizon - pass->log.first_offset;
	const int rc = newest_init(&pass->newest, count, cluster->host->random(cluster->host));
	read_from(pass, &pass->copies);
	if (rc == 0)
		begin_round(cluster);
	else
		end(cluster, rc);
}

/* ---- Steps ---- */

static int propose(struct cluster *cluster, const struct control *control)
{
	return propose_own(cluster, control, CONTROL_PASS_SIZE);
}

int pass_drop_copies(struct cluster *cluster, const struct catalog_row *row)
{
	const struct catalog_row *const companion = kept_companion(&cluster->machine.logs, row);
	if (companion == NULL || companion->log.first_offset == companion->log.next_offset)
		return 0;
	return propose(cluster, &(struct control){.type = CONTROL_PASS,
	                                          .log = companion->log.id,
	                                          .offset = companion->log.next_offset,
	                                          .position = companion->log.stream_end,
	                                          .turn = companion->log.next_offset});
}

/* With whole_parts, moves a trim back to a part's start. A filling disk cannot hold a part twice, so it is exempt. */
static struct pass_place spare_part(const struct cluster *cluster, struct pass_place place)
{
	const struct pass *const pass = &cluster->keys.pass;
	if (!pass->log.whole_parts || place.source != pass->log.id || place.offset == pass->cut ||
	    room_is_filling(cluster) || MUTANT(STEP_CUTS_PARTS))
		return place;
	if (pass->part.offset > pass->log.first_offset && pass->part.offset <= place.offset)
		return pass->part;
	return (struct pass_place){.offset = pass->log.first_offset, .position = pass->log.stream_begin};
}

/* Proposes to trim the log that the pass is reading up to `place`, unless that changes nothing. */
static int trim_source(struct cluster *cluster, struct pass_place place)
{
	struct pass *const pass = &cluster->keys.pass;
	const uint64_t first_needed = pass->frame != NULL ? pass->first_copy.offset : pass->at.offset;
	place = spare_part(cluster, place);
	assert(place.offset <= first_needed || MUTANT(PASS_TRIMS_FIRST));
	if (place.offset == catalog_known(&cluster->machine.logs, pass->at.source)->log.first_offset &&
	    pass->turn == companion_of(cluster)->kept.turn)
		return 0;
	const int rc = propose(cluster, &(struct control){.type = CONTROL_PASS,
	                                                  .log = pass->at.source,
	                                                  .offset = place.offset,
	                                                  .position = place.position,
	                                                  .turn = pass->turn,
	                                                  .forgotten = pass->forgotten});
	if (rc == 0 && pass->at.source == pass->log.id) {
		pass->log.first_offset = place.offset;
		pass->log.stream_begin = place.position;
	}
	return rc;
}

static int propose_copies(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	const struct service_log *const copies = &companion_of(cluster)->log;
	const struct log_run run = {copies->id, log_frame_count(pass->frame),
	                            (uint32_t)log_frame_data_size(pass->frame), copies->next_offset,
	                            copies->stream_end};
	const int admitted = propose_must_wait(cluster)
	                             ? VERDICT_WAIT
	                             : room_admit_copy(cluster, log_frame_size(pass->frame) + LOG_RUN_SIZE, true);
	/* Trim first if the start of this pass's copies is not recorded yet, or to free space on a full disk. */
	const bool turns = pass->turn != companion_of(cluster)->kept.turn;
	int rc = turns || admitted == -ENOSPC ? trim_source(cluster, pass->first_copy) : 0;
	if (rc != 0 || admitted != 0)
		return rc != 0 ? rc : admitted;
	rc = log_frame_add_runs(pass->frame, &run, 1);
	if (rc == 0)
		rc = propose_records(cluster, pass->frame);
	observe_add(OBSERVE_COMPACTION_BYTES, rc == 0 ? log_frame_size(pass->frame) : 0);
	log_frame_unref(pass->frame);
	pass->frame = NULL;
	return rc == -ENOSPC ? VERDICT_IGNORE : rc;
}

/* Proposes the step's remaining entries: expiry, copies and trim. After VERDICT_WAIT or -ENOSPC, call it again. */
static int propose_step(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	const struct control expiry = {.type = CONTROL_TRIM_LOG, .log = pass->log.id, .offset = pass->start};
	const bool expires = pass->start > companion_of(cluster)->kept.start;
	/* Give up if a reader that was created or moved back meanwhile needs these records. */
	if (pass->at.source == pass->log.id
	            ? pass->at.offset > MAX(plan_limit(cluster, pass->log.id), pass->log.first_offset)
	            : expires && pass->start > pass_limit(cluster, pass->log.id))
		return VERDICT_IGNORE;
	int rc = expires ? propose(cluster, &expiry) : 0;
	if (rc == 0 && MUTANT(PASS_TRIMS_FIRST))
		rc = trim_source(cluster, pass->at);
	if (rc == 0 && pass->frame != NULL)
		rc = propose_copies(cluster);
	if (rc == 0)
		rc = trim_source(cluster, pass->at);
	return rc;
}

static void conclude_step(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	const int rc = pass->entry > cluster->applied.entry ? VERDICT_WAIT : propose_step(cluster);
	if (rc == -ENOSPC && pass->room_ms == 0)
		pass->room_ms = cluster_now(cluster) + PASS_ROOM_MS;
	if (rc == VERDICT_WAIT || (rc == -ENOSPC && cluster_now(cluster) < pass->room_ms))
		return;
	if (rc != 0 || (pass->at.source == pass->log.id && pass->at.offset == pass->cut)) {
		end(cluster, rc);
		return;
	}
	pass->entry = cluster->machine.entry;
	pass->room_ms = 0;
	if (pass->at.offset == source_end(pass))
		read_from(pass, &pass->log);
	if (pass->at.number < pass->newest.end) {
		move(cluster, PASS_COPYING);
		return;
	}
	newest_next_round(&pass->newest);
	begin_round(cluster);
}

/* ---- Driving ---- */

void pass_turn(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	if (pass->state != PASS_IDLE && !pass_is_intact(cluster, pass))
		end(cluster, VERDICT_IGNORE);
	turns_advance(cluster);
	if (pass->state == PASS_IDLE || pass->reading)
		return;
	if (pass->state == PASS_PROPOSING) {
		conclude_step(cluster);
	} else if (has_more_to_read(cluster)) {
		read_range(cluster);
	} else if (pass->state == PASS_STARTING) {
		begin_first_round(cluster);
	} else if (pass->state == PASS_COPYING) {
		move(cluster, PASS_PROPOSING);
	} else if (pass->at.source == pass->copies.id) {
		read_from(pass, &pass->log);
		cluster->host->wake_soon(cluster->host);
	} else {
		pass->at = pass->round;
		move(cluster, PASS_COPYING);
	}
}

void pass_advance(struct cluster *cluster, bool look)
{
	struct pass *const pass = &cluster->keys.pass;
	const bool applied = pass->entry != 0 && pass->entry <= cluster->applied.entry;
	if (applied)
		pass->entry = 0;
	if (pass->state != PASS_IDLE && (applied || look))
		cluster->host->wake_soon(cluster->host);
}
