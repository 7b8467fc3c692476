#include "tests/sim/queue/agenda.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "cluster/machine/control.h"
#include "tests/sim/sim.h"

#define DEAD_SPARE 8U /* dead slips that an agenda may keep besides one for each live slip */

const struct agenda_slip *agenda_slip(const struct check_job *job)
{
	return job->slip.entry != 0 && job->slip.failures >= job->marked ? &job->slip : NULL;
}

bool agenda_is_failure(enum service_cause cause)
{
	return cause == SERVICE_CAUSE_FAILURE || cause == SERVICE_CAUSE_RETRY || cause == SERVICE_CAUSE_FAIL;
}

bool agenda_is_near(uint64_t a_ns, uint64_t b_ns)
{
	return MAX(a_ns, b_ns) - MIN(a_ns, b_ns) <= AGENDA_ROUNDING_NS;
}

bool agenda_is_woken(const struct check_reader *reader, const struct agenda_slip *slip)
{
	return agenda_is_failure(slip->cause) && slip->at < reader->woken;
}

/* How far the slip's time may move. Only the leader in whose term a wait began moves it, when its clock steps. */
static uint64_t leeway_ns(const struct sim *sim, const struct agenda_slip *slip)
{
	const uint64_t term = sim->check.entries[slip->entry].term;
	const struct shifts_range range = shifts_since(sim, 0, term, term);
	return (uint64_t)(range.high_ns - range.low_ns) + AGENDA_ROUNDING_NS;
}

bool agenda_is_shortened(const struct sim *sim, const struct agenda_slip *slip, uint64_t time_ns)
{
	return time_ns + leeway_ns(sim, slip) < slip->time_ns;
}

bool agenda_is_lengthened(const struct sim *sim, const struct agenda_slip *slip, uint64_t time_ns)
{
	return time_ns > slip->time_ns + leeway_ns(sim, slip);
}

uint64_t agenda_behind_ns(const struct sim *sim, const struct agenda_slip *slip)
{
	struct shifts_range clocks = shifts_since(sim, slip->since_us, 0, UINT64_MAX);
	/* A failed mark passes an entry's timestamp on to its slip, and the majority may have overruled that clock. */
	for (const struct check_entry *entry = &sim->check.entries[slip->entry - 1];
	     agenda_is_failure(slip->cause) && entry > sim->check.entries && entry->seen_us >= slip->since_us; entry--)
		if (agenda_is_near(entry->time_ns, slip->from_ns))
			clocks.high_ns = MAX(clocks.high_ns,
			                     (int64_t)(entry->time_ns - shifts_true_ns(entry->seen_us)));
	return (uint64_t)(clocks.high_ns - clocks.low_ns);
}

bool agenda_may_be_woken(const struct check_reader *reader, const struct check_job *job)
{
	const uint64_t us = job->slip.since_us;
	return job->wakes.done_us > us || (reader->wakes.done_us > us && agenda_is_failure(job->slip.cause));
}

/* Counts the slips below an offset of the agenda that count for open jobs. Gives the last of these jobs. */
static uint64_t count_live(const struct sim *sim, const struct check_reader *reader, uint64_t end, uint64_t *job)
{
	uint64_t count = 0;
	for (uint64_t offset = check_first_open(sim, reader); offset < reader->job_count; offset++) {
		const struct agenda_slip *slip = agenda_slip(&reader->jobs[offset]);
		if (slip == NULL || slip->at >= end || reader->jobs[offset].acknowledged)
			continue;
		count++;
		*job = offset;
	}
	return count;
}

/* ---- Slips ---- */

static const char *why_groundless(const struct check_job *job, const struct check_record *record,
                                  const struct agenda_slip *slip)
{
	if (slip->failures > job->failed)
		return "counts an attempt in which no worker has failed";
	if (slip->failures < job->slip.failures)
		return "counts its attempts backwards";
	if (slip->cause == SERVICE_CAUSE_FAIL && !job->given_up)
		return "says `fail`, which no worker has said";
	if (slip->cause == SERVICE_CAUSE_RELEASE && !job->released)
		return "says `release`, which no worker has said";
	if ((slip->cause == SERVICE_CAUSE_DUE || slip->cause == SERVICE_CAUSE_DUE_AT) && !times_may_be_due(record))
		return "has a due time, and the record has none";
	return NULL;
}

static bool is_copy(const struct agenda_slip *slip, const struct agenda_slip *last)
{
	return slip->cause == last->cause && agenda_is_near(slip->time_ns, last->time_ns);
}

/* For a slip that has as many attempts as the job's last one. now_ns is the time of its entry. */
static const char *why_wrong_successor(struct sim *sim, const struct check_reader *reader, const struct check_job *job,
                                       const struct agenda_slip *slip, uint64_t now_ns)
{
	const struct agenda_slip *last = &job->slip;
	const bool releases = slip->cause == SERVICE_CAUSE_RELEASE && job->released;
	const bool woken = agenda_may_be_woken(reader, job);
	const bool judged = last->reason[0] == '\0' || releases || shares_judge(sim, SHARE_REASON, excuses_blind(sim));
	if (strcmp(slip->reason, last->reason) != 0 && !releases && (slip->reason[0] != '\0' || judged))
		return "changes its reason";
	/* A leader whose clock is behind gives a repeated release an earlier time of day. */
	const uint64_t behind_ns = releases ? agenda_behind_ns(sim, last) : 0;
	if (!woken && agenda_is_shortened(sim, last, slip->time_ns + behind_ns))
		return "shortens its wait, and nobody has woken it";
	if (!woken && !releases && slip->cause != last->cause)
		return "changes its cause";
	if (sim->counts.faults[FAULT_CLOCK] > 0) /* the leader's jobs may go by the majority's clock */
		now_ns = MAX(now_ns, times_leader_ns(sim, last->since_us));
	if (releases || slip->time_ns <= (woken ? now_ns + AGENDA_ROUNDING_NS : 0))
		return NULL;
	/* A job without attempts left waits for no pause, but for its dead letter. So a wake leaves it as it is. */
	const bool spent = reader->delivery.attempts != 0 && slip->failures >= reader->delivery.attempts;
	if (agenda_is_woken(reader, last) && !spent)
		return excuses_set_back(sim, last->entry) ? NULL : "undoes a wake";
	return agenda_is_lengthened(sim, last, slip->time_ns) ? "lengthens its wait" : NULL;
}

static void take_slip(struct sim *sim, uint32_t id, uint64_t offset, const struct agenda_slip *slip, uint64_t now_ns)
{
	struct check_reader *reader = &sim->check.readers[id];
	struct check_job *job = check_job(reader, offset);
	const bool succeeds = job->slip.entry != 0 && slip->failures == job->slip.failures;
	world_trace(&sim->world,
	            "  slip %" PRIu64 " for record %" PRIu64 " of reader %u: %u failures, cause %d, in %" PRId64 " ms",
	            slip->at, offset, id, slip->failures, (int)slip->cause,
	            (int64_t)(slip->time_ns - now_ns) / 1000000);
	if (job->acknowledged || offset < check_first_open(sim, reader))
		return;
	const char *why = why_groundless(job, &sim->check.logs[reader->log].records[offset], slip);
	if (why == NULL && succeeds)
		why = why_wrong_successor(sim, reader, job, slip, now_ns);
	if (why != NULL)
		world_break(&sim->world, "a slip for record %" PRIu64 " of reader %u %s", offset, id, why);
	sim->counts.events[succeeds && is_copy(slip, &job->slip) ? SIM_SLIP_COPIED : SIM_SLIP]++;
	if (slip->failures > job->failures)
		check_count_failure(sim, reader, job, slip->failures);
	/* The slip of a due time may be committed only after a wake, and after the attempt that followed has failed. */
	const bool due = slip->cause == SERVICE_CAUSE_DUE || slip->cause == SERVICE_CAUSE_DUE_AT;
	const uint64_t since_us = succeeds ? job->slip.since_us : due && slip->failures == 0 ? 0 : job->failed_at.us;
	job->slip = *slip;
	job->slip.since_us = since_us;
	job->changed = sim->check.last;
}

bool agenda_take_item(struct sim *sim, const struct log_frame *frame, uint32_t item)
{
	const struct log_run *run = check_run(frame, item);
	if (run == NULL || run->log >= sim->check.log_count || sim->check.logs[run->log].agenda_of == 0)
		return false;
	struct check_log *agenda = &sim->check.logs[run->log];
	struct service_slip found;
	const void *data;
	uint32_t size;
	log_frame_item(frame, item, &data, &size);
	sim->check.next_serial++;
	sim->check.stream_size += size;
	sim->check.last_sent_us = 0;
	if (agenda->removed != 0 || !service_slip_decode(&found, data, size) ||
	    found.offset >= agenda->owner->next_offset || found.reason_size >= AGENDA_REASON_SIZE) {
		world_break(&sim->world, "the agenda of reader %u gets a record that is no slip of its jobs",
		            agenda->agenda_of);
		return true;
	}
	struct agenda_slip slip = {.entry = sim->check.last,
	                           .at = agenda->next_offset,
	                           .from_ns = found.since_ns,
	                           .time_ns = found.since_ns + found.pause_ns,
	                           .failures = found.failures,
	                           .cause = found.cause};
	memcpy(slip.reason, found.reason, found.reason_size);
	check_add_record(sim, agenda, frame, item, (struct check_record){.append = CHECK_NO_APPEND});
	take_slip(sim, agenda->agenda_of, found.offset, &slip, log_frame_header(frame)->time_ns);
	return true;
}

/* ---- Commands ---- */

static void trim(struct sim *sim, struct check_reader *reader, uint64_t end)
{
	const uint32_t id = reader->agenda->agenda_of;
	uint64_t job = 0;
	if (check_reader_exists(sim, id) && count_live(sim, reader, end, &job) > 0)
		world_break(&sim->world, "record %" PRIu64 " of reader %u loses its last slip", job, id);
	reader->agenda->first_offset = MAX(reader->agenda->first_offset, end);
}

void agenda_drop(struct sim *sim, struct check_reader *reader)
{
	if (reader->agenda == NULL)
		return;
	trim(sim, reader, reader->agenda->next_offset);
	reader->agenda->removed = sim->check.last;
	reader->agenda = NULL;
	reader->woken = 0;
}

static void create(struct sim *sim, const struct agendas_change *change)
{
	struct check *check = &sim->check;
	struct check_reader *reader = &check->readers[change->reader];
	if (change->log != check->log_count || check->log_count == CHECK_LOGS_MAX) {
		world_break(&sim->world, "reader %u gets an agenda with a wrong id", change->reader);
		return;
	}
	reader->agenda = &check->logs[check->log_count++];
	reader->agenda->owner = &check->logs[reader->log];
	reader->agenda->agenda_of = change->reader;
	reader->agenda->created = check->last;
}

static void take_change(struct sim *sim, struct agendas_change change)
{
	struct check_reader *reader = &sim->check.readers[change.reader % CHECK_READERS_MAX];
	world_trace(&sim->world,
	            "  agenda %u of reader %u begins at %" PRIu64 ", woken below %" PRIu64 "; %u wait, %u fail",
	            change.log, change.reader, change.offset, change.woken, change.waiting, change.failing);
	if (change.log == 0) {
		sim->counts.events[SIM_AGENDA_REMOVED]++;
		agenda_drop(sim, reader);
		return;
	}
	if (reader->agenda == NULL)
		create(sim, &change);
	if (reader->agenda == NULL)
		return;
	if (reader->agenda - sim->check.logs != change.log ||
	    change.position != check_position(reader->agenda, change.offset))
		world_break(&sim->world, "the agenda of reader %u is to begin at a wrong place", change.reader);
	if (change.woken != reader->woken && (change.woken < reader->woken || reader->wakes.until_us == 0))
		world_break(&sim->world, "the jobs of reader %u are woken unasked, or that is undone", change.reader);
	reader->woken = change.woken;
	sim->counts.events[SIM_AGENDA_TRIMMED] += change.offset > reader->agenda->first_offset;
	trim(sim, reader, change.offset);
}

static void take_slipped(struct sim *sim, struct marks_change change)
{
	struct check_job *job = check_job(&sim->check.readers[change.reader % CHECK_READERS_MAX], change.offset);
	if (job->slip.failures < job->marked && !job->acknowledged)
		world_break(&sim->world,
		            "record %" PRIu64 " of reader %u loses its failed mark, and has no slip for it",
		            change.offset, change.reader);
	sim->counts.events[SIM_SLIPPED] += job->marked != 0;
	job->marked = 0;
}

bool agenda_take_control(struct sim *sim, const struct control *control)
{
	struct agendas_change change;
	for (size_t at = 0; control->type == CONTROL_AGENDAS && at < control->value_size; at += sizeof change) {
		memcpy(&change, (const char *)control->value + at, sizeof change);
		take_change(sim, agendas_swap(change));
	}
	for (size_t i = 0; control->type == CONTROL_SLIPPED && i < marks_change_count(control); i++)
		take_slipped(sim, marks_change_of(control, i));
	return control->type == CONTROL_AGENDAS || control->type == CONTROL_SLIPPED;
}

/* ---- In the end ---- */

uint32_t agenda_put_off(const struct sim *sim, const struct check_reader *reader)
{
	uint32_t count = 0;
	for (uint64_t offset = check_first_open(sim, reader); offset < reader->job_count; offset++) {
		const struct agenda_slip *slip = agenda_slip(&reader->jobs[offset]);
		count += slip != NULL && !reader->jobs[offset].acknowledged && !agenda_is_failure(slip->cause);
	}
	return count;
}

bool agenda_at_limit(const struct sim *sim)
{
	uint64_t all = 0, most = 0;
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++) {
		const struct check_reader *reader = &sim->check.readers[id];
		uint64_t job;
		const uint64_t live = reader->agenda != NULL ? count_live(sim, reader, UINT64_MAX, &job) : 0;
		all += live;
		if (live > most && reader->holder == READERS_WORKERS && reader->paused_us == 0)
			most = live;
	}
	return most > 0 && most + all >= SERVICE_WAITING_MAX;
}

bool agenda_settled(const struct sim *sim, const char **why)
{
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++) {
		const struct check_reader *reader = &sim->check.readers[id];
		uint64_t job;
		if (reader->agenda == NULL)
			continue;
		const uint64_t live = count_live(sim, reader, UINT64_MAX, &job);
		*why = "an agenda keeps too many dead slips";
		if (reader->agenda->next_offset - reader->agenda->first_offset > (live > 0 ? 2 * live + DEAD_SPARE : 0))
			return false;
		/* That takes a minute, so only some lives wait for it. */
		*why = "an empty agenda is not removed";
		if (live == 0 && sim->options.seed / 2 % 8 == 0)
			return false;
	}
	return true;
}
