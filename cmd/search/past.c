#include "cmd/search/past.h"

#include "cmd/search/merge.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"

#include <inttypes.h>
#include <sys/param.h>

#define DIVERGED "the cluster has reused offsets, as after a start from a copied data folder"
#define LIVES_NAMED_MAX 4U
#define LIVES_TEXT_SIZE (LIVES_NAMED_MAX * (LIFE_NAME_SIZE + 2) + sizeof ", ...")

int past_open(struct past *past, const char *place, struct clog_error *err)
{
	const int rc = place_open(&past->place, place, past->is_default ? PLACE_FALLBACK : PLACE_READING, err);
	if (rc != 0)
		return rc == -EINVAL ? CLOG_USAGE : CLOG_FAILED;
	const enum life_result found = past->is_default ? LIFE_NONE : life_init_folder(&past->only, &past->place, err);
	past->is_life = found == LIFE_FOUND;
	if (found == LIFE_FAILED)
		place_close(&past->place);
	return found == LIFE_FAILED ? CLOG_FAILED : CLOG_OK;
}

void past_close(struct past *past)
{
	if (past->is_life)
		life_finish(&past->only);
	buffer_finish(&past->logs);
	place_close(&past->place);
}

/* ---- Lives ---- */

static size_t count_of(const struct buffer *ids)
{
	return ids->size / sizeof(struct life_id);
}

static const char *name_lives(const struct buffer *ids, char text[static LIVES_TEXT_SIZE])
{
	char name[LIFE_NAME_SIZE], *at = text;
	*at = '\0';
	for (size_t i = 0; i < count_of(ids) && i <= LIVES_NAMED_MAX; i++)
		at = stpcpy(stpcpy(at, i > 0 ? ", " : ""),
		            i < LIVES_NAMED_MAX ? life_name(((const struct life_id *)ids->data)[i], name) : "...");
	return text;
}

/* Keeps the ids that have, or that lack, the name CLUSTERID-LOGID or CLUSTERID. */
static void filter_lives(struct buffer *ids, const char *wanted, bool have)
{
	struct life_id *const all = ids->data;
	const size_t size = strlen(wanted);
	size_t count = 0;
	for (size_t i = 0; i < count_of(ids); i++) {
		char name[LIFE_NAME_SIZE];
		if ((strncmp(life_name(all[i], name), wanted, size) == 0 && strchr("-", name[size]) != NULL) == have)
			all[count++] = all[i];
	}
	ids->size = count * sizeof *all;
}

/* Adds the log's other lives to a sentence, since they may have what this one lacks. False if there are none. */
static bool add_other_lives(const struct life *life, struct clog_error *err)
{
	char name[LIFE_NAME_SIZE], text[LIVES_TEXT_SIZE];
	const struct clog_error cause = *err;
	struct buffer ids = {0};
	if (life->path[0] != '\0')
		life_list_lives(life->place, life->log, &ids, &(struct clog_error){0});
	filter_lives(&ids, life_name(life->id, name), false);
	const bool has_others = ids.size > 0;
	if (has_others)
		clog_error_advised(err, cause.code, "%s; --life reads another life of this log: %s", cause.text,
		                   name_lives(&ids, text));
	buffer_finish(&ids);
	return has_others;
}

/* ---- Choosing ---- */

static uint64_t cluster_of(const struct merge *merge)
{
	struct service_state state = {0};
	if (merge->remote != NULL)
		service_state(merge->remote->service, &state);
	return state.cluster;
}

int past_attach(struct merge *merge, struct merge_source *source)
{
	const struct past *const past = merge->past;
	if (!life_is_log_name(source->name))
		return clog_fail(merge->err, -EPROTO, "the server has sent an invalid name for a log");
	struct playback *const playback = calloc(1, sizeof *playback);
	if (playback == NULL)
		return clog_fail(merge->err, -ENOMEM, "out of memory");
	life_init(&playback->life, &past->place, source->name, (struct life_id){cluster_of(merge), source->lane.log});
	playback->until_ns = past->until_ns;
	source->past = (struct past_source){.playback = playback, .is_current = !past->is_default};
	return CLOG_OK;
}

void past_detach(struct merge_source *source)
{
	if (source->past.playback != NULL)
		playback_rest(source->past.playback);
	free(source->past.playback);
}

static int add_life(struct merge *merge, const char *name, struct life_id id)
{
	struct service_log log = {.id = id.log, .next_offset = UINT64_MAX};
	memcpy(log.name, name, strlen(name));
	if (merge_add(merge, &log, true, false) != CLOG_OK)
		return CLOG_FAILED;
	struct past_source *const past = &merge->sources[merge->count - 1]->past;
	life_init(&past->playback->life, &merge->past->place, name, id);
	if (merge->past->is_life) {
		past->playback->life = merge->past->only;
		merge->past->only = (struct life){0};
	}
	past->is_alone = past->is_current = true;
	return CLOG_OK;
}

/* Narrows a log's lives to those of --life, or else of this cluster. If that leaves none, a name takes any. */
static void narrow_lives(const struct merge *merge, struct buffer *ids, bool is_named)
{
	char cluster[LIFE_NAME_SIZE];
	const size_t size = ids->size;
	(void)snprintf(cluster, sizeof cluster, "%" PRIu64, cluster_of(merge));
	if (merge->past->life != NULL || merge->remote != NULL)
		filter_lives(ids, merge->past->life != NULL ? merge->past->life : cluster, true);
	if (ids->size == 0 && is_named)
		ids->size = size; /* the filter has moved nothing */
}

static int add_log(struct merge *merge, const char *log, bool is_named)
{
	char text[LIVES_TEXT_SIZE];
	const struct past *const past = merge->past;
	struct clog_error notice = {0};
	struct buffer ids = {0};
	if (life_list_lives(&past->place, log, &ids, merge->err) != 0)
		return CLOG_FAILED;
	const bool has_any = ids.size > 0;
	name_lives(&ids, text);
	narrow_lives(merge, &ids, is_named && past->life == NULL);
	int status = CLOG_OK;
	if (count_of(&ids) == 1)
		status = add_life(merge, log, *(struct life_id *)ids.data);
	else if (!has_any)
		clog_error_set(&notice, -ENOENT, "%s has no history of '%s'", past->place.name, log);
	else
		clog_error_advised(&notice, -ENOTUNIQ,
		                   "cannot tell which life of '%s' to read; choose one with --life: %s", log, text);
	if (count_of(&ids) == 1 && merge->remote != NULL)
		clog_error_set(&notice, 0, "the cluster shows no log '%s', so only its history is read", log);
	if (notice.code != 0 && (is_named || (ids.size > 0 && merge->remote == NULL))) {
		*merge->err = notice;
		status = CLOG_FAILED;
	} else if (notice.text[0] != '\0' && ids.size > 0) {
		clog_say(&notice);
	}
	buffer_finish(&ids);
	return status;
}

int past_add_log(struct merge *merge, const char *log)
{
	const struct past *const past = merge->past;
	if (!past->is_life && log != NULL && !life_is_log_name(log))
		return clog_fail(merge->err, -ENOENT, "invalid log name '%.64s'", log);
	if (!past->is_life)
		return add_log(merge, log != NULL ? log : SERVICE_DEFAULT_LOG_NAME, true);
	if (log != NULL && strcmp(log, past->only.log) != 0)
		return clog_correct(merge->err, "%s is a life of '%s', not of '%.64s'; leave out the log's name",
		                    past->place.name, past->only.log, log);
	return add_life(merge, (struct life[]){past->only}->log, past->only.id);
}

int past_list(struct past *past, struct clog_error *err)
{
	return past->is_default || life_list_logs(&past->place, &past->logs, err) == 0 ? CLOG_OK : CLOG_FAILED;
}

bool past_matches(const struct past *past, const struct choice_item *item)
{
	for (size_t at = 0; at < past->logs.size; at += SERVICE_LOG_NAME_SIZE)
		if (choice_matches(item, (const char *)past->logs.data + at))
			return true;
	return false;
}

int past_add_logs(struct merge *merge, const char *list)
{
	const struct buffer *const logs = &merge->past->logs;
	int status = CLOG_OK;
	for (size_t at = 0; status == CLOG_OK && at < logs->size; at += SERVICE_LOG_NAME_SIZE) {
		const char *const name = (const char *)logs->data + at;
		const enum choice choice = choice_of(list, name);
		struct service_log log;
		if (choice != CHOICE_NONE &&
		    (merge->remote == NULL || service_log_find(merge->remote->service, name, &log) != 0))
			status = add_log(merge, name, choice == CHOICE_NAME);
	}
	return status;
}

/* ---- Errors ---- */

/* The log's first offset as far as the client knows, or UINT64_MAX if the cluster does not have the log. */
static uint64_t known_first(const struct merge *merge, const struct merge_source *source)
{
	struct service_log log;
	return !source->past.is_alone && service_log(merge->remote->service, source->lane.log, &log) == 0
	               ? log.first_offset
	               : UINT64_MAX;
}

/* Explains why the history has no record at the offset. The cluster has those from `first` on. */
static enum past_result explain(struct merge *merge, const struct merge_source *source, enum playback_result result,
                                uint64_t offset, uint64_t first)
{
	const struct playback *const playback = source->past.playback;
	const struct life_file *const file = &playback->file;
	const bool is_gap = result == PLAYBACK_GAP || result == PLAYBACK_END;
	if (result == PLAYBACK_DIVERGED || result == PLAYBACK_FAILED) {
		const int rc = playback->error.code;
		clog_error_advised(merge->err, rc, "cannot read record %" PRIu64 " of the log '%.80s': %s%s", offset,
		                   source->name, playback->error.text,
		                   result == PLAYBACK_DIVERGED ? "; " DIVERGED : "");
		return result == PLAYBACK_DIVERGED || rc == -ENOEXEC || rc == -EPROTONOSUPPORT ? PAST_FAILED
		                                                                               : PAST_OUTAGE;
	}
	const uint64_t end = MIN(first, result == PLAYBACK_END ? first : is_gap ? file->start.offset : file->end);
	clog_error_advised(merge->err, -ENODATA,
	                   "cannot read records %" PRIu64 " to %" PRIu64 " of the log '%.80s': %s%s%s", offset, end - 1,
	                   source->name, is_gap ? "they are missing in " : playback->error.text,
	                   is_gap ? playback->life.place->name : "", is_gap ? playback->life.path : "");
	if (result == PLAYBACK_GAP && end == file->start.offset) {
		const struct clog_error cause = *merge->err;
		clog_error_advised(merge->err, cause.code, "%s, whose next file begins at %s", cause.text,
		                   file->start.time);
	}
	if (is_gap)
		add_other_lives(&playback->life, merge->err);
	return PAST_FAILED;
}

/* ---- Seeking ---- */

/* Says that the range may begin before all that this life has. `offset` is its first record. */
static void warn_of_start(struct merge *merge, const struct merge_source *source, uint64_t offset)
{
	struct past *const past = merge->past;
	struct clog_error notice = {0};
	if (past->notices > PAST_NOTICES_MAX || (offset == 0 && past->is_default))
		return;
	if (offset > 0)
		clog_error_set(&notice, 0,
		               "the range may be incomplete: %s has no records of '%.80s' before offset %" PRIu64,
		               past->place.name, source->name, offset);
	else
		clog_error_set(&notice, 0, "the range may begin before this life of '%.80s'", source->name);
	if (!add_other_lives(&source->past.playback->life, &notice) && offset == 0)
		return;
	if (past->notices++ == PAST_NOTICES_MAX)
		clog_error_set(&notice, 0, "the same holds for more of the logs");
	clog_say(&notice);
}

/* Follows the source's seek in the cluster. Only an older record there proves that its answer is the right one. */
static int seek_source(struct merge *merge, struct merge_source *source, bool warns)
{
	struct playback *const playback = source->past.playback;
	struct service_log log = {0};
	uint64_t first = UINT64_MAX;
	bool is_first = true;
	if (!source->past.is_alone) {
		if (merge_find_first(merge, source, &first) != CLOG_OK)
			return CLOG_FAILED;
		service_log(merge->remote->service, source->lane.log, &log);
		const bool all_are_older = source->sought == log.next_offset && log.time_ns != 0 &&
		                           log.time_ns < source->seek_ns;
		if (source->is_over || source->sought > first || all_are_older)
			return CLOG_OK;
	}
	uint64_t offset = 0;
	playback->sharers = merge->count;
	const enum playback_result result = first > 0 ? playback_seek(playback, source->seek_ns, first, &offset,
	                                                              &is_first)
	                                              : PLAYBACK_FOUND;
	const bool is_at_end = result == PLAYBACK_END && (offset >= first || source->past.is_alone);
	if (result != PLAYBACK_FOUND && result != PLAYBACK_LATE && !is_at_end) {
		explain(merge, source, result, offset, first);
		return CLOG_FAILED;
	}
	source->sought = offset;
	const bool may_end_earlier = playback->until_ns < UINT64_MAX && result != PLAYBACK_FOUND;
	if (warns && is_first && offset < UINT64_MAX && (source->seek_ns > 0 || may_end_earlier))
		warn_of_start(merge, source, offset);
	return CLOG_OK;
}

bool past_finds(const struct merge *merge, struct merge_source *source)
{
	struct playback *const playback = source->past.playback;
	bool is_first;
	if (playback == nullptr)
		return false;
	playback->sharers = merge->count;
	const enum playback_result result = playback_seek(playback, source->seek_ns, UINT64_MAX, &source->sought,
	                                                  &is_first);
	return (result == PLAYBACK_FOUND || result == PLAYBACK_LATE) && (!is_first || source->sought == 0);
}

void past_warn_of_lives(struct merge *merge, const struct merge_source *source)
{
	if (known_first(merge, source) == 0)
		warn_of_start(merge, source, 0);
}

int past_seek(struct merge *merge, bool warns)
{
	for (size_t i = 0; i < merge->count; i++)
		merge->sources[i]->past.seeks = merge->sources[i]->seeks && merge->past != NULL;
	int status = merge_seek(merge);
	for (size_t i = 0; status == CLOG_OK && i < merge->count; i++)
		if (merge->sources[i]->past.seeks && !merge->sources[i]->is_over)
			status = seek_source(merge, merge->sources[i], warns);
	return status;
}

/* ---- Reading ---- */

/* Compares the last file with the cluster. Gives `if_fits` unless that fails. */
static enum past_result compare(struct merge *merge, struct merge_source *source, enum past_result if_fits)
{
	char name[LIFE_NAME_SIZE];
	const struct playback *const playback = source->past.playback;
	int error = 0;
	switch (lineage_check(merge->remote, source->lane.log, playback->last, &error)) {
	case LINEAGE_FITS:
		source->past.compared = playback->last.end;
		return if_fits;
	case LINEAGE_UNANSWERED:
		return merge_handle(merge, source, error) == CLOG_OK ? PAST_AGAIN : PAST_FAILED;
	case LINEAGE_DIVERGED:
		break;
	}
	clog_error_advised(merge->err, -ENOTUNIQ,
	                   "the history of '%.80s' has other records than the cluster below offset %" PRIu64
	                   ": " DIVERGED "; read the cluster's with --history none, and the history's with --life %s",
	                   source->name, playback->last.end, life_name(playback->life.id, name));
	return PAST_FAILED;
}

static enum past_result leave_history(struct merge_source *source, enum past_result result)
{
	source->past.is_current = false;
	playback_rest(source->past.playback);
	return result;
}

static enum past_result cross_seam(struct merge *merge, struct merge_source *source)
{
	const uint64_t end = source->past.playback->last.end;
	const enum past_result result = end > 0 && end == source->lane.offset ? compare(merge, source, PAST_SEAM)
	                                                                      : PAST_SEAM;
	return result == PAST_SEAM ? leave_history(source, result) : result;
}

/* Decides what follows when the history has not given the lane's next record. */
static enum past_result miss(struct merge *merge, struct merge_source *source, enum playback_result result)
{
	struct past_source *const past = &source->past;
	struct lane *const lane = &source->lane;
	const bool is_gap = result == PLAYBACK_GAP || result == PLAYBACK_END;
	const int refusal = past->refused == lane->offset ? past->refusal : 0;
	uint64_t first = known_first(merge, source);
	/* Where the cluster has the record, its time counts, and not that in the name of an unopened file. */
	const bool asks_cluster = refusal == 0 && !past->is_alone && (is_gap || first <= lane->offset);
	if (result == PLAYBACK_DIVERGED)
		return explain(merge, source, result, lane->offset, first);
	if (asks_cluster) {
		if (!is_gap && result != PLAYBACK_LATE)
			clog_warn("%s; reading from the cluster instead", past->playback->error.text);
		return cross_seam(merge, source);
	}
	if (result == PLAYBACK_LATE || (result == PLAYBACK_END && past->is_alone)) {
		lane->end = lane->offset;
		playback_rest(past->playback);
		return PAST_END;
	}
	if (refusal == -EIO)
		return leave_history(source, PAST_DAMAGED);
	if (!past->is_alone && merge_find_first(merge, source, &first) != CLOG_OK)
		return PAST_FAILED;
	return explain(merge, source, result, lane->offset, MAX(first, lane->offset + 1));
}

enum past_result past_peek(struct merge *merge, struct merge_source *source)
{
	struct playback *const playback = source->past.playback;
	struct lane *const lane = &source->lane;
	if (lane->offset >= lane->end)
		return PAST_END;
	if (!playback_has(playback, lane->offset) && output_flush(merge->err) != CLOG_OK)
		return PAST_FAILED;
	playback->sharers = merge->count;
	const enum playback_result result = playback_peek(playback, lane->offset, lane->end);
	if (result != PLAYBACK_FOUND)
		return miss(merge, source, result);
	lane->record = playback->records.record;
	const bool is_new = source->past.compared != playback->last.end && !source->past.is_alone;
	return is_new ? compare(merge, source, PAST_RECORD) : PAST_RECORD;
}

enum past_result past_load(struct merge *merge, struct merge_source *source)
{
	struct playback *const playback = source->past.playback;
	if (playback_load(playback) != PLAYBACK_FOUND) {
		*merge->err = playback->error;
		return PAST_FAILED;
	}
	source->lane.record = playback->records.record;
	source->lane.data = playback->records.data;
	return PAST_RECORD;
}

bool past_takes_over(struct merge_source *source, int error)
{
	struct past_source *const past = &source->past;
	const bool has_tried = past->refusal == -EIO && error == -EIO && past->refused == source->lane.offset;
	if (past->playback == NULL || has_tried || (error != -ESTALE && error != -EIO))
		return false;
	const struct service_record *const given = &source->lane.record;
	const uint64_t end = source->lane.offset;
	if (given->time_ns != 0 && given->offset + 1 == end && past->playback->last.end != end)
		past->playback->last = (struct lineage_mark){
			.end = end, .time_ns = given->time_ns, .entry = given->entry};
	past->refusal = error;
	past->refused = source->lane.offset;
	past->is_current = true;
	life_forget(&past->playback->life);
	return true;
}

bool past_take_rest(struct merge_source *source, size_t *size)
{
	const struct playback *const playback = source->past.playback;
	if (!source->past.is_current || playback->pieces.file != NULL || playback->file.end > source->lane.end ||
	    playback->records.last_ns > playback->until_ns)
		return false;
	*size = (size_t)((const char *)buffer_end(&playback->records.stream) - playback->records.data);
	source->lane.record = (struct service_record){
		.offset = playback->last.end - 1, .entry = playback->last.entry, .time_ns = playback->last.time_ns};
	return true;
}
