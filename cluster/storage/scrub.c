#include "cluster/state.h"

#include "base/observe/observe.h"

#include <string.h>

#define NS_A_MS 1000000u

enum { CELL_IDENTITY, CELL_VOTE, CELL_COPY };
static const struct log_scrub_cell cells[SCRUB_CELLS] = {[CELL_IDENTITY] = {"identity"},
                                                         [CELL_VOTE] = {"vote", .busy = true},
                                                         [CELL_COPY] = {IDENTITY_COPY},
                                                         {"birth"},
                                                         {"stamps"}};

void scrub_init(struct log_scrub *scrub, const char *data, bool repairs)
{
	*scrub = (struct log_scrub){
		.repairs = repairs, .folder = data, .cells = cells, .cell_count = data == NULL ? 0 : SCRUB_CELLS};
}

/* Returns time_ms, or the scrub's period if that is shorter. */
static uint64_t at_most(const struct cluster *cluster, uint64_t time_ms)
{
	const uint64_t period_ms = cluster->host->scrub_ms == 0 ? SCRUB_PERIOD_MS : cluster->host->scrub_ms;
	return time_ms < period_ms ? time_ms : period_ms;
}

/* ---- Reporting ---- */

/* Logs an event for each damaged range that the last scrub job has added to the end of the log's list. */
static void tell_damage(struct cluster *cluster)
{
	const struct log_damage *damage;
	const size_t count = log_damage(cluster->log, &damage);
	for (size_t i = cluster->scrub.told_damage; i < count; i++)
		observe_event(OBSERVE_ERROR, "log_damaged", OBSERVE_NUMBER("segment", damage[i].segment),
		              OBSERVE_NUMBER("position", damage[i].position), OBSERVE_NUMBER("size", damage[i].size),
		              OBSERVE_NUMBER("first_entry", damage[i].first_entry),
		              OBSERVE_NUMBER("last_entry", damage[i].last_entry),
		              OBSERVE_NUMBER("first_offset", damage[i].first_offset),
		              OBSERVE_NUMBER("next_offset", damage[i].next_offset));
}

static void tell_last_write(const struct cluster *cluster)
{
	const struct log_last_write write = log_last_write(cluster->log);
	if (write.first_entry == 0)
		return;
	observe_event(OBSERVE_WARNING, "log_end_dropped", OBSERVE_NUMBER("first_entry", write.first_entry),
	              OBSERVE_NUMBER("last_entry", write.last_entry),
	              OBSERVE_NUMBER("first_offset", write.first_offset),
	              OBSERVE_NUMBER("next_offset", write.next_offset),
	              OBSERVE_TEXT("reason", log_end_unsure(cluster->log)
	                                             ? "the last write is damaged, and may have been acknowledged"
	                                             : "the last write is incomplete, as after a crash during it"));
}

static void tell_passed(const struct scrub *scrub)
{
	observe_set(OBSERVE_SCRUB_SECONDS, (int64_t)(scrub->pass.place.passed_ns / NS_A_MS / 1000));
}

void scrub_open(struct cluster *cluster)
{
	struct scrub *scrub = &cluster->scrub;
	struct log_archive_stat archive;
	tell_damage(cluster);
	tell_last_write(cluster);
	log_archive_stat(cluster->log, &archive);
	if (archive.unreadable > 0)
		observe_event(OBSERVE_ERROR, "pack_unreadable", OBSERVE_NUMBER("count", archive.unreadable));
	scrub_init(&scrub->step, cluster->data, true);
	scrub_init(&scrub->retry, cluster->data, true);
	scrub_init(&scrub->pass, cluster->data, true);
	scrub->pass.resumes = true;
	scrub->pass.cells = memcpy(scrub->cells, cells, sizeof cells);
	identity_encode(&cluster->identity, scrub->identity);
	scrub->cells[CELL_IDENTITY].value = scrub->cells[CELL_COPY].value = scrub->identity;
	scrub->cells[CELL_IDENTITY].size = scrub->cells[CELL_COPY].size = sizeof scrub->identity;
	log_scrub_resume(cluster->log, &scrub->pass.place);
	tell_passed(scrub);
	/* If the last pass seems to have ended in the future, this wraps around, and the next pass is due. */
	const uint64_t idle_ms = (cluster->host->time_ns(cluster->host) - scrub->pass.place.ended_ns) / NS_A_MS;
	const uint64_t left_ms = at_most(cluster, UINT64_MAX) - at_most(cluster, idle_ms);
	const bool rests = scrub->pass.place.stage == LOG_SCRUB_DONE && left_ms > SCRUB_DELAY_MS;
	scrub->due_ms = cluster_now(cluster) + (rests ? left_ms : at_most(cluster, SCRUB_DELAY_MS));
	scrub->checkpoint_ms = cluster_now(cluster) + at_most(cluster, SCRUB_DELAY_MS);
}

/* ---- Answers ---- */

static void take_finding(struct cluster *cluster, const struct log_scrub *done)
{
	struct scrub *scrub = &cluster->scrub;
	if (done->finding == LOG_SCRUB_WHOLE)
		return;
	const bool vote = scrub->at.stage == LOG_SCRUB_CELLS && scrub->at.number == CELL_VOTE;
	const bool repaired = vote || (done->finding == LOG_SCRUB_FLAWED && !done->failed);
	if (vote)
		writer_repair_vote(cluster);
	/* Snapshots are checked with every checkpoint, so report a lost one only once. */
	if (scrub->at.stage == LOG_SCRUB_STATES && !repaired && scrub->told_base)
		return;
	scrub->told_base = scrub->told_base || (scrub->at.stage == LOG_SCRUB_STATES && !repaired);
	observe_event(repaired ? OBSERVE_WARNING : OBSERVE_ERROR, repaired ? "file_repaired" : "file_damaged",
	              OBSERVE_TEXT("path", done->path));
	if (scrub->at.stage == LOG_SCRUB_SEGMENTS)
		tell_damage(cluster);
	if (scrub->at.stage == LOG_SCRUB_PACKS)
		refill_doubt(cluster);
}

/* Handles the result of retrying an unreadable file. Returns whether it is still unreadable, and then reports it. */
static bool take_retry(struct cluster *cluster)
{
	struct scrub *scrub = &cluster->scrub;
	struct log_scrub_place next = scrub->at;
	scrub->retry.place = scrub->at;
	scrub->retry.place.number++;
	if (scrub->retry.finding != LOG_SCRUB_DAMAGED || !log_scrub_unreadable(cluster->log, &next) ||
	    next.stage != scrub->at.stage || next.number != scrub->at.number)
		return false;
	tell_damage(cluster);
	observe_event(OBSERVE_ERROR, "file_unreadable", OBSERVE_TEXT("path", scrub->retry.path),
	              OBSERVE_TEXT("advice", "check the disk; if no other member can repair the file, trim the log "
	                                     "past the file's records to free its space (see 'Unreadable files' in "
	                                     "operate/disks.md)"));
	return true;
}

void scrub_look(struct cluster *cluster)
{
	struct scrub *scrub = &cluster->scrub;
	const struct log_scrub *done = scrub->out;
	if (done == NULL)
		return;
	scrub->out = NULL;
	observe_add(OBSERVE_SCRUBBED_BYTES, done->bytes);
	if (done != &scrub->retry || !take_retry(cluster))
		take_finding(cluster, done);
	scrub->told_base = scrub->told_base && log_base_lost(cluster->log);
	if (done != &scrub->pass)
		return;
	uint64_t pause_ms = scrub->hurries ? 0 : SCRUB_PAUSE_MS + done->bytes * 1000 / SCRUB_BYTES_A_SECOND;
	if (done->place.stage == LOG_SCRUB_DONE) {
		pause_ms = at_most(cluster, done->place.incomplete ? SCRUB_AGAIN_MS : UINT64_MAX);
		scrub->hurries = false;
		tell_passed(scrub);
	}
	scrub->due_ms = cluster_now(cluster) + pause_ms;
}

/* ---- Jobs ---- */

static bool has_patience(const struct cluster *cluster)
{
	const uint64_t since_ms = cluster->scrub.unreadable_ms;
	return since_ms == 0 || cluster_now(cluster) < since_ms + LOG_PATIENCE_MS;
}

static bool begin(struct cluster *cluster, struct log_scrub *which)
{
	struct scrub *scrub = &cluster->scrub;
	const struct log_damage *damage;
	struct log_job *job;
	which->patient = has_patience(cluster);
	which->time_ns = cluster->host->time_ns(cluster->host);
	if (log_scrub_begin(cluster->log, which, &job) != 0 || job == NULL)
		return false;
	scrub->out = which;
	scrub->at = which->place;
	scrub->told_damage = log_damage(cluster->log, &damage);
	disk_run_chore(cluster, job);
	return true;
}

bool scrub_segment(struct cluster *cluster, uint64_t entry)
{
	cluster->scrub.step.place = (struct log_scrub_place){.stage = LOG_SCRUB_SEGMENTS, .number = entry};
	return begin(cluster, &cluster->scrub.step);
}

/* Starts writing a checkpoint of the state machine, but only if all entries are applied, so that it is final. A member
 * that is never that idle fills segments fast, and each of those has a snapshot. */
static bool begin_checkpoint(struct cluster *cluster)
{
	struct scrub *scrub = &cluster->scrub;
	const struct machine *machine = &cluster->machine;
	if (machine->entry == scrub->checkpoint_entry || machine->entry != cluster->applied.entry ||
	    machine->entry != log_durable(cluster->log) || cluster->machine_broken)
		return false;
	scrub->step.place = (struct log_scrub_place){.stage = LOG_SCRUB_STATES};
	scrub->step.checkpoint = cluster->machine_code;
	scrub->step.checkpoint_size = (uint32_t)machine_encode(machine, cluster->machine_code);
	const bool begun = begin(cluster, &scrub->step);
	scrub->step.checkpoint_size = 0;
	if (begun) {
		scrub->checkpoint_entry = machine->entry;
		scrub->checkpoint_ms = cluster_now(cluster) + at_most(cluster, SCRUB_CHECKPOINT_MS);
	}
	return begun;
}

static void begin_pass(struct scrub *scrub)
{
	const struct log_scrub_place *last = &scrub->pass.place;
	scrub->pass.place = (struct log_scrub_place){.ended_ns = last->ended_ns, .passed_ns = last->passed_ns};
	scrub->checkpoint_entry = 0; /* a pass rewrites the checkpoint instead of checking it */
}

/* Starts retrying the next unreadable file. After the last one, schedules the next round and returns false. */
static bool begin_retry(struct cluster *cluster, uint64_t now_ms)
{
	struct scrub *scrub = &cluster->scrub;
	if (log_scrub_unreadable(cluster->log, &scrub->retry.place))
		return begin(cluster, &scrub->retry);
	scrub->retry.place = (struct log_scrub_place){0};
	if (!log_scrub_unreadable(cluster->log, &(struct log_scrub_place){0}))
		scrub->unreadable_ms = 0;
	else if (scrub->unreadable_ms == 0)
		scrub->unreadable_ms = now_ms;
	const uint64_t pause_ms = SCRUB_RETRY_MS + (scrub->unreadable_ms == 0 ? 0 : now_ms - scrub->unreadable_ms) / 4;
	scrub->retry_ms = now_ms + (pause_ms < SCRUB_RETRY_MS_MAX ? pause_ms : SCRUB_RETRY_MS_MAX);
	return false;
}

bool scrub_awaits_disk(const struct cluster *cluster)
{
	return has_patience(cluster) && log_scrub_unreadable(cluster->log, &(struct log_scrub_place){0});
}

bool scrub_unreadable(const struct cluster *cluster, uint64_t entry)
{
	struct log_scrub_place place = {.stage = LOG_SCRUB_SEGMENTS};
	return log_scrub_unreadable(cluster->log, &place) && place.stage == LOG_SCRUB_SEGMENTS && place.number <= entry;
}

void scrub_start(struct cluster *cluster)
{
	struct scrub *scrub = &cluster->scrub;
	if (log_scrub_urgent(cluster->log, &scrub->step.place)) {
		begin(cluster, &scrub->step);
		return;
	}
	const uint64_t now_ms = cluster_now(cluster);
	if (now_ms >= scrub->retry_ms && !MUTANT(UNREADABLE_NOT_RETRIED) && begin_retry(cluster, now_ms))
		return;
	if ((now_ms >= scrub->checkpoint_ms && begin_checkpoint(cluster)) || now_ms < scrub->due_ms || MUTANT(NO_SCRUB))
		return;
	if (scrub->pass.place.stage == LOG_SCRUB_DONE)
		begin_pass(scrub);
	begin(cluster, &scrub->pass);
}

void scrub_tell_read(struct cluster *cluster, const struct service_read *asked, const struct log_read *read)
{
	struct scrub *scrub = &cluster->scrub;
	observe_add(OBSERVE_CORRUPT_READS, 1);
	if (cluster_now(cluster) >= scrub->reads_ms) {
		scrub->reads_ms = cluster_now(cluster) + SCRUB_TELL_MS;
		scrub->told_reads = 0;
	}
	if (scrub->told_reads == SCRUB_READS_TOLD_MAX)
		return;
	scrub->told_reads++;
	observe_event(OBSERVE_ERROR, "corrupt_read",
	              OBSERVE_NUMBER(asked->kind == SERVICE_STREAM ? "position" : "offset",
	                             asked->kind == SERVICE_STREAM ? asked->position : asked->offset),
	              OBSERVE_NUMBER("entry", read->record.entry));
}

void scrub_hurry(struct cluster *cluster)
{
	struct scrub *scrub = &cluster->scrub;
	if (scrub->hurried || scrub->out != NULL)
		return;
	scrub->hurries = scrub->hurried = true;
	scrub->due_ms = 0;
	begin_pass(scrub);
}

bool scrub_stop(struct cluster *cluster)
{
	scrub_look(cluster);
	return cluster->failure == 0 && begin_checkpoint(cluster);
}
