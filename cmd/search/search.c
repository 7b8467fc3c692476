#include "cmd/search/search.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "cmd/search/choice.h"
#include "cmd/search/merge.h"
#include "cmd/search/selection.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define CUTS_NAMED_MAX 5U /* logs whose cut range gets a warning of its own */
#define TAIL_GROWTH 16U   /* the factor by which a tail looks further back each time */

struct searching {
	const struct search *search;
	struct selection *selection;
	struct remote remote;
	struct past past;
	struct merge merge;
	struct clog_error *err;
	uint32_t chosen[SERVICE_LOG_SLOTS]; /* by slot: 1 + the id of the last log that was considered for the merge */
	uint64_t newest_ns;                 /* the time of the last record of any log when the search began */
	bool has_patterns;
	bool has_warned; /* of withheld logs */
	/* Of a tail's count. */
	uint64_t accepted; /* records that were read and that the selection accepts */
	uint64_t certain;  /* the last of those, among which no unread record can lie */
	/* While following. */
	bool has_news, has_new_list;
};

/* ---- Choosing the logs ---- */

static void warn_of_withheld(struct searching *s)
{
	const bool is_hidden = s->has_patterns && s->merge.remote != NULL &&
	                       service_withholds(s->remote.service, SERVICE_WITHHELD_LOGS);
	if (!s->has_warned && (is_hidden || s->merge.has_withheld)) {
		s->has_warned = true;
		(void)fputs(
			"clog: the output may be incomplete: a pattern matches only the logs that you may read, and "
			"others are withheld\n",
			stderr);
	}
}

/* Adds the logs that --merge chooses, of those that are new since the last call. */
static int add_logs(struct searching *s)
{
	struct service_log log;
	for (uint32_t slot = 0; service_log_next(s->remote.service, &slot, &log);) {
		uint32_t *const chosen = &s->chosen[log.id % SERVICE_LOG_SLOTS];
		const enum choice choice = *chosen == log.id + 1 ? CHOICE_NONE : choice_of(s->search->logs, log.name);
		*chosen = log.id + 1;
		if (!s->merge.follows)
			s->newest_ns = MAX(s->newest_ns, log.time_ns);
		if (choice != CHOICE_NONE &&
		    merge_add(&s->merge, &log, choice == CHOICE_NAME, s->search->kept) != CLOG_OK)
			return CLOG_FAILED;
	}
	return CLOG_OK;
}

/* Updates the list of logs and their ends. People search during outages too, so this does not need a leader. */
static int refresh(struct searching *s, const struct target *target)
{
	if (remote_may_reach_leader(&s->remote, target)) {
		const int status = remote_list(&s->remote, s->err);
		if (status == CLOG_OK || s->err->code != -EHOSTUNREACH)
			return status;
		*s->err = (struct clog_error){0};
	}
	(void)fputs("clog: the cluster has no leader, so the newest records may be missing\n", stderr);
	return CLOG_OK;
}

static int choose_one(struct searching *s, const struct target *target)
{
	if (s->merge.remote == NULL)
		return past_add_log(&s->merge, s->past.is_life && !target->log_told ? NULL : target->log);
	if (remote_check_log(&s->remote, s->err) != CLOG_OK)
		return CLOG_FAILED;
	topics_hint(&s->remote, target, TOPICS_READ);
	const uint64_t end = remote_end(&s->remote, target);
	struct service_log log;
	if (service_log(s->remote.service, s->remote.log, &log) != 0)
		return remote_fail(&s->remote, -EIDRM, "cannot read the log", s->err);
	log.next_offset = end;
	return merge_add(&s->merge, &log, true, s->search->kept);
}

/* Fails unless the cluster or the history has a log for the name. */
static int check_name(struct searching *s, const struct choice_item *item)
{
	struct clog_error cause = {0};
	uint32_t id;
	if (s->merge.remote == NULL)
		clog_error_set(&cause, -ENOENT, "%s has no history of '%s'", s->past.place.name, item->text);
	else if (remote_find_log(&s->remote, item->text, &id, &cause) == CLOG_OK)
		return CLOG_OK;
	if (cause.code == -ENOENT && past_matches(&s->past, item))
		return CLOG_OK;
	*s->err = cause;
	return CLOG_FAILED;
}

static int choose_many(struct searching *s, const struct target *target)
{
	struct choice_item item;
	const bool has_cluster = s->merge.remote != NULL, has_past = s->merge.past != NULL;
	if ((has_cluster && refresh(s, target) != CLOG_OK) || (has_past && past_list(&s->past, s->err) != CLOG_OK))
		return CLOG_FAILED;
	for (const char *list = s->search->logs; choice_next(&list, &item);) {
		s->has_patterns = s->has_patterns || item.kind == CHOICE_PATTERN;
		if (item.kind == CHOICE_NAME && check_name(s, &item) != CLOG_OK)
			return CLOG_FAILED;
	}
	if ((has_cluster && add_logs(s) != CLOG_OK) ||
	    (has_past && past_add_logs(&s->merge, s->search->logs) != CLOG_OK))
		return CLOG_FAILED;
	for (const char *list = s->search->logs; choice_next(&list, &item);) {
		size_t i = 0;
		while (i < s->merge.count && !choice_matches(&item, s->merge.sources[i]->name))
			i++;
		struct clog_error notice = {0};
		clog_error_set(&notice, -ENOENT, "no log matches '%s'%s", item.text, s->search->follow ? " yet" : "");
		if (i == s->merge.count && (s->merge.count > 0 || s->search->follow))
			clog_say(&notice);
	}
	return CLOG_OK;
}

/* ---- Finding the ranges ---- */

/* Has the next seek look for a time in the sources from that index on. Returns the merge. */
static struct merge *aim(struct searching *s, size_t first, uint64_t time_ns)
{
	for (size_t i = first; i < s->merge.count; i++) {
		s->merge.sources[i]->seeks = true;
		s->merge.sources[i]->seek_ns = time_ns;
	}
	return &s->merge;
}

/* Follows the seeks. A range without --since starts at the first record, so it counts as cut only if it is empty. */
static void warn_of_cuts(const struct searching *s)
{
	const struct selection *const selection = s->selection;
	size_t count = 0;
	for (size_t i = 0; i < s->merge.count; i++) {
		const struct merge_source *const source = s->merge.sources[i];
		const struct lane *const lane = &source->lane;
		const bool has_range = selection->has_since || (selection->has_until && source->sought <= lane->offset);
		struct service_log log;
		if (!source->is_over && has_range && service_log(s->remote.service, lane->log, &log) == 0 &&
		    service_log_may_lack(&log, lane->kept, selection->since_ns, lane->offset) &&
		    count++ < CUTS_NAMED_MAX)
			remote_warn_of_cut(&log, lane->kept, selection->since_ns, lane->offset);
	}
	if (count > CUTS_NAMED_MAX)
		(void)fprintf(stderr, "clog: the same holds for %zu more of the logs\n", count - CUTS_NAMED_MAX);
}

/* Sets each lane to the records that were appended in the selection's range. --written reads to the log's end. */
static int find_ranges(struct searching *s)
{
	const struct selection *const selection = s->selection;
	const struct search *const search = s->search;
	if (!search->has_range && past_seek(aim(s, 0, selection->since_ns), true) != CLOG_OK)
		return CLOG_FAILED;
	for (size_t i = 0; i < s->merge.count; i++) {
		struct merge_source *const source = s->merge.sources[i];
		source->lane.offset = source->start = search->has_range ? search->first : source->sought;
		source->lane.end = MIN(source->lane.end, search->has_range ? search->end : UINT64_MAX);
	}
	if (selection->has_until &&
	    merge_seek(aim(s, 0, selection->until_ns + (selection->until_ns < UINT64_MAX))) != CLOG_OK)
		return CLOG_FAILED;
	for (size_t i = 0; i < s->merge.count && selection->has_until && !selection->written; i++)
		if (!s->merge.sources[i]->past.is_alone)
			s->merge.sources[i]->lane.end = MIN(s->merge.sources[i]->lane.end, s->merge.sources[i]->sought);
	if (s->merge.past == NULL)
		warn_of_cuts(s);
	else if (search->has_range && search->first == 0)
		past_warn_of_lives(&s->merge, s->merge.sources[0]);
	return CLOG_OK;
}

/* ---- The last records ---- */

static int count_record(void *arg, struct merge_source *source)
{
	struct searching *const s = arg;
	const struct service_record *const record = &source->lane.record;
	if (record->offset == source->from && source->from > source->start)
		s->certain = 0; /* this log's unread records may be newer than all that were counted */
	if (selection_accepts(s->selection, record)) {
		source->found = MIN(source->found, record->offset);
		s->accepted++;
		s->certain++;
	}
	return CLOG_OK;
}

/* Looks back until it has the last tail_count records, and sets the selection to skip the older ones that it met. */
static int find_tail(struct searching *s)
{
	const uint64_t wanted = s->search->tail_count;
	uint64_t window = wanted;
	for (bool has_all = false; !has_all;
	     window = window < UINT64_MAX / TAIL_GROWTH ? window * TAIL_GROWTH : UINT64_MAX) {
		has_all = true;
		for (size_t i = 0; i < s->merge.count; i++) {
			struct merge_source *const source = s->merge.sources[i];
			const uint64_t end = source->found = source->lane.end;
			source->lane.offset = source->from = end - MIN(window, end - MIN(source->start, end));
			has_all = has_all && (source->is_over || source->from <= source->start);
		}
		s->accepted = s->certain = 0;
		if (merge_run(&s->merge, count_record, s) != CLOG_OK)
			return CLOG_FAILED;
		has_all = has_all || s->certain >= wanted;
	}
	for (size_t i = 0; i < s->merge.count; i++)
		s->merge.sources[i]->lane.offset = s->merge.sources[i]->found;
	s->selection->skip = s->accepted - MIN(s->accepted, wanted);
	return CLOG_OK;
}

/* ---- Reading ---- */

static int take_record(void *arg, struct merge_source *source)
{
	struct selection *const selection = ((struct searching *)arg)->selection;
	size_t size;
	if (source->past.is_current && selection_is_plain(selection) && past_take_rest(source, &size)) {
		selection->has_printed = true;
		return output_write(source->lane.data, size, selection->err);
	}
	return selection_take(selection, source->name, &source->lane.record, source->lane.data);
}

static int take_written(void *arg, struct merge_source *source)
{
	const struct service_record *const record = &source->lane.record;
	const uint64_t time_ns = service_attributes_time(record->attributes, 0);
	if (time_ns > record->time_ns)
		source->lead_ns = MAX(source->lead_ns, time_ns - record->time_ns);
	return take_record(arg, source);
}

/* Reads each log to its end, and then further back for as long as its records show a producer's clock that is ahead.
 * The selection sorts them, so their order does not matter here. */
static int read_written(struct searching *s)
{
	const uint64_t since_ns = MIN(s->selection->since_ns, clock_ns(CLOCK_REALTIME));
	progress_begin("searching", 0);
	for (size_t i = 0; i < s->merge.count; i++)
		s->merge.sources[i]->from = s->merge.sources[i]->lane.end;
	for (bool is_first = true;; is_first = false) {
		bool has_more = false;
		for (size_t i = 0; i < s->merge.count; i++) {
			struct merge_source *const source = s->merge.sources[i];
			const uint64_t lead_ns = MIN(source->lead_ns, since_ns) + SEARCH_LEAD_NS;
			const uint64_t time_ns = since_ns - MIN(since_ns, lead_ns);
			source->seeks = is_first || time_ns + SEARCH_LEAD_NS / 2 < source->seek_ns;
			source->seek_ns = source->seeks ? time_ns : source->seek_ns;
			has_more = has_more || (source->seeks && !source->is_over);
		}
		if (!has_more || past_seek(&s->merge, false) != CLOG_OK)
			return has_more ? CLOG_FAILED : CLOG_OK;
		for (size_t i = 0; i < s->merge.count; i++) {
			struct merge_source *const source = s->merge.sources[i];
			source->lane.end = source->from;
			source->lane.offset = source->from = MIN(source->from, source->sought);
		}
		if (merge_run(&s->merge, take_written, s) != CLOG_OK)
			return CLOG_FAILED;
	}
}

/* ---- Following ---- */

static void note_news(void *arg)
{
	*(bool *)arg = true;
}

static bool has_source(const struct merge *merge)
{
	for (size_t i = 0; i < merge->count; i++)
		if (!merge->sources[i]->is_over)
			return true;
	return false;
}

/* A new log is read from its start. But if logs are withheld, it may be an old one on which a right was granted. */
static int add_new_logs(struct searching *s)
{
	const size_t first = s->merge.count;
	const uint64_t since_ns = s->selection->has_since ? s->selection->since_ns : s->has_warned ? s->newest_ns : 0;
	if (add_logs(s) != CLOG_OK || past_seek(aim(s, first, since_ns), false) != CLOG_OK)
		return CLOG_FAILED;
	for (size_t i = first; i < s->merge.count; i++)
		s->merge.sources[i]->lane.offset = s->merge.sources[i]->sought;
	return CLOG_OK;
}

/* Moves each lane's end to its log's, all as of one moment, so that no log waits for another. Drops removed logs. */
static int find_ends(struct searching *s)
{
	struct service *const service = s->remote.service;
	struct service_log log;
	if (remote_replaced(&s->remote))
		return remote_fail(&s->remote, -EREMCHG, "cannot follow", s->err);
	for (size_t i = s->merge.count; i-- > 0;) {
		struct merge_source *const source = s->merge.sources[i];
		if (source->past.is_alone) {
			merge_remove(&s->merge, i);
			continue;
		}
		const bool exists = service_log(service, source->lane.log, &log) == 0;
		const int error = service_withholds_log(service, source->lane.log) ? -EACCES : exists ? 0 : -EIDRM;
		if (error != 0 && !source->is_over && merge_handle(&s->merge, source, error) != CLOG_OK)
			return CLOG_FAILED;
		uint32_t *const chosen = &s->chosen[source->lane.log % SERVICE_LOG_SLOTS];
		if (exists) {
			source->lane.end = MAX(source->lane.end, log.next_offset);
			continue;
		}
		if (*chosen == source->lane.log + 1)
			*chosen = 0; /* it comes back if its right does */
		merge_remove(&s->merge, i);
	}
	return CLOG_OK;
}

static int follow_once(struct searching *s)
{
	const bool had_source = has_source(&s->merge);
	const bool has_new_list = s->has_new_list && s->search->logs != NULL;
	s->has_news = s->has_new_list = false;
	int status = has_new_list ? add_new_logs(s) : CLOG_OK;
	if (status == CLOG_OK)
		status = find_ends(s);
	if (status == CLOG_OK)
		status = merge_run(&s->merge, take_record, s);
	if (status == CLOG_OK)
		status = output_flush(s->err);
	warn_of_withheld(s);
	if (status == CLOG_OK && had_source && !has_source(&s->merge))
		return clog_fail(s->err, -EIDRM, "no log is left to follow");
	return status;
}

static int follow(struct searching *s)
{
	struct service_watch watch;
	struct service_watch list_watch;
	int status;
	s->selection->skip = 0;
	s->merge.follows = s->has_new_list = true;
	service_watch(s->remote.service, &watch, note_news, &s->has_news);
	service_watch_list(s->remote.service, &list_watch, note_news, &s->has_new_list);
	while ((status = follow_once(s)) == CLOG_OK)
		remote_wait(&s->remote, &s->has_news);
	service_unwatch(s->remote.service, &list_watch);
	service_unwatch(s->remote.service, &watch);
	return status;
}

/* ---- The search ---- */

/* Fails if a range of offsets has reached past the log's end. */
static int check_end(const struct searching *s)
{
	const struct merge_source *const source = s->merge.sources[0];
	const uint64_t offset = source->lane.offset;
	if (s->search->end == UINT64_MAX || offset >= s->search->end || source->is_over)
		return CLOG_OK;
	if (source->past.is_alone)
		return clog_fail(s->err, -ENOENT, "record %" PRIu64 " is past the end of the history", offset);
	clog_error_as(s->err, REFUSAL_NO_RECORD_YET,
	              "record %" PRIu64 " does not exist yet: the next offset is %" PRIu64, offset, source->lane.end);
	return CLOG_FAILED;
}

static int find_and_read(struct searching *s, const struct target *target)
{
	const struct search *const search = s->search;
	int status = (search->logs != NULL ? choose_many : choose_one)(s, target);
	if (status == CLOG_OK)
		status = find_ranges(s);
	if (status != CLOG_OK)
		return status;
	warn_of_withheld(s);
	if (!search->follow && !has_source(&s->merge) && !s->merge.has_lost)
		return clog_fail(s->err, -ENOENT, "no log matches '%.200s'; see 'clog log list'", search->logs);
	if (s->selection->left == 0)
		return CLOG_OK;
	if (search->is_tail && find_tail(s) != CLOG_OK)
		return CLOG_FAILED;
	s->merge.follows = search->follow;
	status = s->selection->written && !search->has_range ? read_written(s) : merge_run(&s->merge, take_record, s);
	warn_of_withheld(s);
	if (status == CLOG_OK && search->has_range && !s->selection->has_until)
		status = check_end(s);
	return status == CLOG_OK && search->follow && s->merge.remote != NULL ? follow(s) : status;
}

/* Connects, unless the search is to read only history, or has to. */
static int connect_to(struct searching *s, const struct target *target, struct past *past)
{
	const bool is_alone = past != NULL && (past->is_life || past->life != NULL);
	if (is_alone && s->search->follow)
		return clog_correct(s->err,
		                    "--follow needs the log's present life; name the whole place, without --life");
	if (is_alone && past->is_life && (s->search->logs != NULL || past->life != NULL))
		return clog_correct(s->err, "--merge and --life need the whole place, not the folder of one life");
	const int status = is_alone ? CLOG_OK : remote_open(&s->remote, target, 1, s->err);
	merge_init(&s->merge, !is_alone && status == CLOG_OK ? &s->remote : NULL, past, s->err);
	if (status != CLOG_FAILED || past == NULL || past->is_default ||
	    !(remote_may_connect(&s->remote) || s->err->code == -EHOSTUNREACH ||
	      s->err->refusal == REFUSAL_NO_SUCH_LOG))
		return status;
	clog_warn("only the history is read, so the newest records may be missing: %s", s->err->text);
	*s->err = (struct clog_error){0};
	return CLOG_OK;
}

static int run(struct searching *s, const struct target *target, struct past *past)
{
	int status = connect_to(s, target, past);
	if (status != CLOG_OK)
		return status;
	if (s->merge.remote != NULL)
		output_watch(&s->remote.loop);
	status = find_and_read(s, target);
	output_unwatch();
	if (s->merge.remote != NULL)
		remote_close(&s->remote);
	status = selection_end(s->selection, status);
	merge_finish(&s->merge);
	if (status == CLOG_OK && s->search->follow && s->merge.remote == NULL && s->selection->left > 0)
		return clog_fail(s->err, -EHOSTUNREACH,
		                 "cannot follow: the history has ended, and there is no log to go on in");
	if (status == CLOG_OK && s->merge.has_lost && !s->search->follow)
		return clog_fail(s->err, -ESTALE, "the output is incomplete");
	return status;
}

int search_logs(const struct search *search, const struct target *target, struct selection *selection,
                struct clog_error *err)
{
	static struct searching s; /* large */
	struct target own = *target;
	if (search->logs != NULL) {
		own.log = NULL;
		own.all_logs = true;
		own.pace = search->follow ? CLIENT_EAGER : CLIENT_QUIET;
	}
	s.search = search;
	s.selection = selection;
	s.err = err;
	if (search->place == NULL)
		return run(&s, &own, NULL);
	s.past = (struct past){.is_default = search->is_default_place,
	                       .life = search->life,
	                       .until_ns = selection->written ? UINT64_MAX : selection->until_ns};
	int status = past_open(&s.past, search->place, err);
	if (status != CLOG_OK)
		return status;
	status = run(&s, &own, &s.past);
	past_close(&s.past);
	return status;
}
