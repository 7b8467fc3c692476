#include "cmd/history/save.h"

#include "base/clock/clock.h"
#include "client/client.h"
#include "client/keeper.h"
#include "cmd/history/cut.h"
#include "cmd/history/history.h"
#include "cmd/history/transfer.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/random.h>
#include <unistd.h>

#define ASK_MS 1000U /* while it waits for the reader, a run asks this often whether the cluster is still there */
#define DIVERGED                                                                                                       \
	"the cluster has lost records and reuses their offsets, as after a start from a copied data folder; move "     \
	"this life's folder out of the place"

/* Runs a call that blocks. The keeper's thread renews the hold meanwhile. */
#define BLOCKING(s, call) (keeper_leave((s)->keeper, 0), (typeof(call))resume(s, call))

/* The outcome of a step, by severity. */
enum outcome {
	OUTCOME_DONE,
	OUTCOME_AGAIN,  /* the reader was moved or held by another run, so start over */
	OUTCOME_FAILED, /* `err` has the sentence */
};

struct saving {
	struct save *save;
	struct remote *remote;
	struct clog_error *err;
	struct keeper *keeper;
	struct service_hold hold;
	struct life life;
	struct cut cut;
	struct transfers transfers;
	/* Of one pass, which lasts as long as the hold's grant. */
	uint64_t grant;
	uint64_t passed;      /* the reader's offset at its beginning */
	uint64_t offset, end; /* the records that are not in a transfer yet */
	bool is_urgent;       /* store the unfinished last file */
};

static int resume(struct saving *s, int rc)
{
	keeper_enter(s->keeper);
	return rc;
}

static enum outcome outcome_of(int status)
{
	return status == CLOG_OK ? OUTCOME_DONE : OUTCOME_FAILED;
}

/* ---- The reader ---- */

static int find_reader(struct remote *remote, struct service_reader *reader, struct clog_error *err)
{
	*reader = (struct service_reader){0};
	if (remote_reader(remote, NULL, NULL, err) != CLOG_OK)
		return CLOG_FAILED;
	service_reader_find(remote->service, remote->log, SERVICE_HISTORY_READER, reader);
	return CLOG_OK;
}

static int change_reader(struct remote *remote, struct service_command command, struct clog_error *err)
{
	command.log = remote->log;
	const int rc = remote_command(remote, &command);
	if (rc == 0 || rc == -EEXIST)
		return CLOG_OK;
	return remote_explain_as(remote, &command, rc, "cannot set up the reader '" SERVICE_HISTORY_READER "'", err);
}

int save_prepare(struct save *save, struct remote *remote, struct clog_error *err)
{
	struct service_reader reader;
	remote->log = save->log;
	if (find_reader(remote, &reader, err) != CLOG_OK)
		return CLOG_FAILED;
	const struct service_log log = remote_log(remote);
	if (!life_is_log_name(log.name))
		return clog_fail(err, -EPROTO, "the server has sent an invalid name for it");
	save->is_new = reader.id == 0;
	if (save->is_new &&
	    (change_reader(remote, (struct service_command){SERVICE_CREATE_READER, .name = SERVICE_HISTORY_READER},
	                   err) != CLOG_OK ||
	     remote_reader(remote, SERVICE_HISTORY_READER, &reader, err) != CLOG_OK))
		return CLOG_FAILED;
	save->reader = reader.id;
	save->skipped = reader.skipped;
	if (!reader.keep &&
	    change_reader(remote, (struct service_command){SERVICE_KEEP_READER, .reader = reader.id, .on = true},
	                  err) != CLOG_OK)
		return CLOG_FAILED;
	if (!reader.keep)
		report_change("from now on the retention of '%s' waits for its reader '" SERVICE_HISTORY_READER
		              "', so run this command regularly",
		              log.name);
	if (log.compact && (save->is_new || output_errors_are_for_people()))
		clog_warn("warning: '%s' is compacted: its history gets every change from offset %" PRIu64
		          " on, but not the values that were kept before; erasing a value does not reach it",
		          log.name, log.first_offset);
	return CLOG_OK;
}

static void on_hold(struct service_hold *hold, void *arg)
{
	keeper_wake(arg);
}

/* Asks the leader where the log ends, which also shows that the cluster is still there. */
static enum outcome ask_end(struct saving *s, uint64_t *end)
{
	struct service_command command = {.kind = SERVICE_END, .log = s->remote->log};
	const int rc = remote_command(s->remote, &command);
	*end = command.next_offset;
	return rc == 0 ? OUTCOME_DONE : outcome_of(remote_fail(s->remote, rc, "cannot find the log's end", s->err));
}

/* Waits until this run holds the reader, and that has reached the offset. */
static enum outcome await_reader(struct saving *s, uint64_t offset)
{
	const struct service_hold *const hold = &s->hold;
	uint64_t asked_ms = uv_now(&s->remote->loop), end;
	for (unsigned asks = 0; hold->status == 0; uv_run(&s->remote->loop, UV_RUN_ONCE)) {
		if (s->grant != 0 && hold->grant != s->grant)
			return OUTCOME_AGAIN;
		if (hold->held && hold->paused)
			return outcome_of(clog_fail(
				s->err, -EBUSY,
				"its reader is paused; run 'clog reader resume %s/" SERVICE_HISTORY_READER "'",
				s->life.log));
		if (offset > 0 ? hold->offset >= offset : hold->held)
			return OUTCOME_DONE;
		if (uv_now(&s->remote->loop) < asked_ms + ASK_MS)
			continue;
		if (ask_end(s, &end) != OUTCOME_DONE)
			return OUTCOME_FAILED;
		if (asks++ == 1 && s->grant == 0 && output_errors_are_for_people())
			clog_warn("waiting for another process that saves '%s'", s->life.log);
		asked_ms = uv_now(&s->remote->loop);
	}
	return outcome_of(
		remote_fail(s->remote, hold->status, "cannot hold the reader '" SERVICE_HISTORY_READER "'", s->err));
}

/* All records below the offset are proven to be in the place, or lost. */
static void release_to(struct saving *s, uint64_t offset)
{
	s->save->offset = offset;
	if (s->hold.grant == s->grant && s->hold.status == 0)
		service_acknowledge(s->remote->service, &s->hold, offset);
}

/* ---- Storing ---- */

static enum outcome end_oldest(struct saving *s)
{
	struct transfer done;
	if (BLOCKING(s, transfers_end(&s->transfers, &done)) != 0) {
		*s->err = done.error;
		s->err->refusal = REFUSAL_NONE;
		if (done.status == -ENOTUNIQ)
			clog_error_advise(s->err, done.status, DIVERGED);
		transfers_drop(&s->transfers); /* their records lie above a file that is not proven */
		return OUTCOME_FAILED;
	}
	s->save->count += done.kind == TRANSFER_STORE || done.file.end > s->passed ? done.head.count : 0;
	release_to(s, done.file.end);
	return OUTCOME_DONE;
}

static enum outcome end_all(struct saving *s)
{
	enum outcome outcome = OUTCOME_DONE;
	while (outcome == OUTCOME_DONE && s->transfers.count > 0)
		outcome = end_oldest(s);
	return outcome;
}

/* Begins to store the file that was cut. `existing` is NULL, or has the same name. */
static enum outcome store(struct saving *s, const struct life_file *existing, bool is_alone)
{
	struct transfer transfer = {.kind = existing != NULL ? TRANSFER_REPLACE : TRANSFER_STORE, .life = &s->life};
	if (history_writer_end(&s->cut.writer, &transfer.bytes) != 0)
		return outcome_of(clog_fail(s->err, -ENOMEM, "out of memory"));
	transfer.head = s->cut.writer.head;
	enum outcome outcome = is_alone || transfer.head.offset < s->passed ? end_all(s) : OUTCOME_DONE;
	while (outcome == OUTCOME_DONE && !transfers_have_room(&s->transfers, transfer.bytes.size))
		outcome = end_oldest(s);
	if (existing != NULL)
		transfer.file = *existing;
	else if (outcome == OUTCOME_DONE &&
	         BLOCKING(s, life_add(&s->life, &transfer.head, &transfer.file, s->err)) != 0)
		outcome = OUTCOME_FAILED;
	if (outcome == OUTCOME_DONE)
		outcome = await_reader(s, 0);
	if (outcome != OUTCOME_DONE) {
		buffer_finish(&transfer.bytes);
		return outcome;
	}
	transfer.file.size = transfer.bytes.size;
	transfers_begin(&s->transfers, &transfer);
	progress_add(transfer.head.count, transfer.head.stream_size);
	s->offset = transfer.file.end;
	return OUTCOME_DONE;
}

/* ---- The next file ---- */

static int cut(struct saving *s, uint64_t offset, uint64_t end)
{
	return cut_file(&s->cut, s->remote, s->life.id.cluster, offset, end);
}

/* Whether the file that was cut is to be stored, though it may end with the log. */
static bool is_due(const struct saving *s)
{
	const struct history_head *const head = &s->cut.writer.head;
	const struct service_log log = remote_log(s->remote);
	return s->cut.is_finished || s->is_urgent ||
	       head->time_ns / HISTORY_FILE_DAY_NS != clock_ns(CLOCK_REALTIME) / HISTORY_FILE_DAY_NS ||
	       (log.cap != 0 && (head->stream_size >= log.cap / SAVE_CAP_SHARE || service_log_size(&log) >= log.cap));
}

/* Reports the trimmed records from s->offset on, as far as they lie below `end`, and moves past them. */
static enum outcome pass_gap(struct saving *s, uint64_t end)
{
	uint64_t first;
	if (end_all(s) != OUTCOME_DONE || remote_seek(s->remote, 0, &first, s->err) != CLOG_OK)
		return OUTCOME_FAILED;
	if (first <= s->offset)
		return OUTCOME_DONE; /* this server has not heard of the trim yet */
	clog_warn("the history of '%s' lacks records %" PRIu64 " to %" PRIu64 ", which the cluster has already trimmed",
	          s->life.log, s->offset, MIN(first, end) - 1);
	s->offset = MIN(first, end);
	s->is_urgent = s->save->has_gap = true; /* without a file above the gap, the next run would report it again */
	release_to(s, s->offset);
	return OUTCOME_DONE;
}

static enum outcome fail_to_read(struct saving *s, int rc)
{
	char what[64];
	(void)snprintf(what, sizeof what, "cannot read record %" PRIu64, s->offset);
	return outcome_of(remote_fail(s->remote, rc, what, s->err));
}

/* Saves a file of records that the place lacks. `end` is where another file begins, or the log's end. */
static enum outcome save_new(struct saving *s, uint64_t end, bool is_last)
{
	const int rc = cut(s, s->offset, end);
	if (s->cut.writer.head.count == 0 && rc == -ESTALE)
		return pass_gap(s, end);
	if (s->cut.writer.head.count == 0 || (rc != 0 && rc != -ESTALE && rc != -EIO))
		return fail_to_read(s, rc);
	if (rc != 0 || !is_last || is_due(s))
		return store(s, NULL, !s->cut.is_finished);
	s->save->waiting = s->end - s->offset;
	s->end = s->offset;
	return OUTCOME_DONE;
}

/* Lets an intact file count, unless it has diverged from what the cluster has. */
static enum outcome accept_file(struct saving *s, const struct transfer *proof)
{
	char path[PLACE_PATH_SIZE];
	int error = 0;
	switch (lineage_check(s->remote, s->remote->log, proof->mark, &error)) {
	case LINEAGE_FITS:
		release_to(s, s->offset = proof->file.end);
		return OUTCOME_DONE;
	case LINEAGE_UNANSWERED:
		return fail_to_read(s, error);
	case LINEAGE_DIVERGED:
		break;
	}
	clog_error_advised(s->err, -ENOTUNIQ, "%s%s has other records than the cluster; " DIVERGED, s->life.place->name,
	                   life_path(&s->life, &proof->file, path));
	return OUTCOME_FAILED;
}

/* Checks a file that has s->offset. If the cluster cannot give the same file, its own checksums have to do. */
static enum outcome save_existing(struct saving *s, const struct life_file *file)
{
	const int rc = cut(s, file->start.offset, file->end);
	if (rc == 0 && file->start.offset + s->cut.writer.head.count == file->end)
		return store(s, file, false);
	if (rc != 0 && rc != -ESTALE && rc != -EIO)
		return fail_to_read(s, rc);
	struct transfer proof = {.kind = TRANSFER_PROVE, .life = &s->life, .file = *file};
	if (end_all(s) != OUTCOME_DONE)
		return OUTCOME_FAILED;
	if (BLOCKING(s, transfer_run(&proof)) == 0)
		return accept_file(s, &proof);
	if (!history_is_damage(proof.status))
		return outcome_of(clog_fail(s->err, proof.status, "%s", proof.error.text));
	clog_warn("%s", proof.error.text);
	enum outcome outcome = OUTCOME_DONE;
	while (outcome == OUTCOME_DONE && s->offset < file->end)
		outcome = save_new(s, file->end, false);
	return outcome;
}

/* A file may end above the log's end as this run saw it, since a run that has lost the reader can still store one. */
static enum outcome check_end(struct saving *s, const struct life_file *file)
{
	char path[PLACE_PATH_SIZE];
	uint64_t end = s->end;
	if (file->end > end && ask_end(s, &end) != OUTCOME_DONE)
		return OUTCOME_FAILED;
	if (file->end <= end)
		return OUTCOME_DONE;
	clog_error_advised(s->err, -ENOTUNIQ, "%s%s has records past the log's end; " DIVERGED, s->life.place->name,
	                   life_path(&s->life, file, path));
	return OUTCOME_FAILED;
}

static enum outcome save_next(struct saving *s)
{
	struct life_file file;
	const enum life_result found = BLOCKING(s, life_find(&s->life, s->offset, 0, &file, s->err));
	if (found == LIFE_FAILED)
		return OUTCOME_FAILED;
	if (found == LIFE_FOUND && file.start.offset <= s->offset)
		return save_existing(s, &file);
	return save_new(s, found == LIFE_FOUND ? file.start.offset : s->end, found == LIFE_NONE);
}

/* ---- A pass ---- */

/* Whether trims explain why the place ends below the reader, and no record has come since. The run that moved the
 * reader past them has reported that gap. */
static bool ends_at_trim(const struct saving *s, uint64_t end, uint64_t first)
{
	return end < s->passed && s->passed == first && first == s->end && s->passed - end <= s->save->skipped;
}

/* Sets s->offset to the first record that is not known to be in the place. `first` is the log's. */
static enum outcome find_start(struct saving *s, uint64_t first)
{
	struct life_file last;
	const enum life_result found = BLOCKING(s, life_before(&s->life, UINT64_MAX, &last, s->err));
	if (found == LIFE_FAILED || (found == LIFE_FOUND && check_end(s, &last) != OUTCOME_DONE))
		return OUTCOME_FAILED;
	const bool is_whole = found == LIFE_FOUND && history_file_size_is_valid(last.size);
	const uint64_t end = found == LIFE_NONE ? first : is_whole ? last.end : last.start.offset;
	if (is_whole && ends_at_trim(s, end, first)) {
		s->offset = s->end = end;
		return OUTCOME_DONE;
	}
	const bool is_behind = end < s->passed;
	if (found == LIFE_NONE)
		s->offset = s->save->is_new ? first : MIN(first, s->passed);
	else
		s->offset = is_behind ? last.start.offset : s->passed;
	s->is_urgent = s->is_urgent || is_behind; /* the reader does not hold those records back */
	if (is_behind)
		clog_warn("warning: %s%s lacks records that were saved before, so they are saved again if the "
		          "cluster has them; this is normal after a restore or a change of place, but a log must "
		          "not have two places",
		          s->life.place->name, s->life.path);
	return OUTCOME_DONE;
}

static enum outcome run_pass(struct saving *s)
{
	uint64_t first;
	s->grant = 0;
	if (await_reader(s, 0) != OUTCOME_DONE)
		return OUTCOME_FAILED;
	s->grant = s->hold.grant;
	s->passed = s->save->offset = s->hold.offset;
	s->save->waiting = 0;
	life_forget(&s->life);
	if (ask_end(s, &s->end) != OUTCOME_DONE || remote_seek(s->remote, 0, &first, s->err) != CLOG_OK ||
	    find_start(s, first) != OUTCOME_DONE)
		return OUTCOME_FAILED;
	release_to(s, s->offset);
	progress_begin(s->life.log, s->end - MIN(s->offset, s->end));
	enum outcome outcome = OUTCOME_DONE;
	while (outcome == OUTCOME_DONE && s->offset < s->end)
		outcome = save_next(s);
	/* Also after an error, the files that are proven release their records. The first error counts. */
	const struct clog_error cause = *s->err;
	enum outcome ended = end_all(s);
	if (s->hold.status == 0 && s->hold.grant == s->grant)
		service_commit_place(s->remote->service, &s->hold);
	if (outcome == OUTCOME_DONE && ended == OUTCOME_DONE && s->save->offset > 0)
		ended = await_reader(s, s->save->offset);
	if (outcome == OUTCOME_FAILED)
		*s->err = cause;
	progress_end();
	return MAX(outcome, ended);
}

static int hold_and_save(struct saving *s)
{
	int rc = service_hold(s->remote->service, &s->hold, on_hold, s->keeper);
	if (rc != 0)
		return remote_fail(s->remote, rc, "cannot hold the reader '" SERVICE_HISTORY_READER "'", s->err);
	rc = keeper_start(s->keeper);
	enum outcome outcome = OUTCOME_AGAIN;
	if (rc != 0) {
		clog_error_set(s->err, rc, "cannot start a thread: %s", strerror(-rc));
	} else {
		keeper_enter(s->keeper);
		while (outcome == OUTCOME_AGAIN)
			outcome = run_pass(s);
		keeper_leave(s->keeper, 0);
		keeper_stop(s->keeper);
	}
	service_release(s->remote->service, &s->hold, false);
	return outcome == OUTCOME_DONE ? CLOG_OK : CLOG_FAILED;
}

int save_run(struct save *save, struct remote *remote, const struct place *place, struct clog_error *err)
{
	struct saving s = {.save = save,
	                   .remote = remote,
	                   .err = err,
	                   .hold = {.reader = save->reader, .worker.pid = (uint32_t)getpid(), .saves = true},
	                   .is_urgent = save->now};
	struct service_state state;
	struct service_log log;
	remote->log = save->log;
	service_state(remote->service, &state);
	if (service_log(remote->service, save->log, &log) != 0)
		return remote_fail(remote, -EIDRM, "cannot read the log", err);
	if (state.cluster == 0)
		return clog_fail(err, -EPROTONOSUPPORT, "the server does not name its cluster; upgrade it");
	if (getrandom(&s.hold.token, sizeof s.hold.token, 0) < 0)
		return clog_fail(err, -errno, "cannot get random numbers from the kernel");
	s.keeper = keeper_create(&remote->loop);
	if (s.keeper == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	life_init(&s.life, place, log.name, (struct life_id){state.cluster, log.id});
	const int status = hold_and_save(&s);
	keeper_destroy(s.keeper);
	history_writer_finish(&s.cut.writer);
	life_finish(&s.life);
	return status;
}
