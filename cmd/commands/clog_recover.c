/* clog recover: for a cluster that has permanently lost a majority of its voters. It shows what a stopped member holds,
 * and can turn that member into a new cluster of one. */
#include "cmd/tool/clog.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "cluster/cluster.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "cmd/tool/syntax.h"
#include "log/log.h"
#include "service/keys.h"
#include "service/service.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define DOUBTS_MAX 6 /* the most warnings that find_doubts can produce */
#define DOUBT_SIZE 256

/* Warnings against recovering from this member, for which another member may be the better choice. */
struct doubts {
	size_t count;
	char text[DOUBTS_MAX][DOUBT_SIZE];
};

static const char *text_of_time(uint64_t seconds, char text[static CLOCK_TEXT_SIZE])
{
	return seconds != 0 && clock_print_utc((time_t)seconds, text) ? text : "not known";
}

static int print_remains(const struct cluster_remains *remains, struct clog_error *err)
{
	char record[CLOCK_TEXT_SIZE], heard[CLOCK_TEXT_SIZE];
	int status = output_print(err, "member        %s\ncluster       %s\nmembers       ", remains->name,
	                          remains->cluster);
	for (size_t i = 0; i < remains->member_count && status == CLOG_OK; i++)
		status = output_print(err, "%s%s (%s)", i > 0 ? ", " : "", remains->members[i].name,
		                      service_role_name(remains->members[i].role));
	if (status == CLOG_OK)
		status = output_print(err,
		                      "\nlast term     %" PRIu64 "\nlast entry    %" PRIu64 "\ncommitted     %" PRIu64
		                      " at least\nnext offset   %" PRIu64 "\nlast record   %s\nheard leader  %s\n",
		                      remains->last_term, remains->last_entry, remains->commit, remains->next_offset,
		                      text_of_time(remains->time_ns / 1000000000u, record),
		                      text_of_time(remains->heard_s, heard));
	if (status == CLOG_OK && remains->log_count > 0)
		status = output_print(err, "logs          %" PRIu32 ", with %" PRIu64 " records\n", remains->log_count,
		                      remains->records);
	return status == CLOG_OK ? output_flush(err) : status;
}

static char *next_doubt(struct doubts *doubts)
{
	return doubts->text[doubts->count++];
}

static void find_doubts(const struct cluster_remains *remains, struct doubts *doubts)
{
	*doubts = (struct doubts){0};
	if (remains->damaged_packs > 0)
		snprintf(next_doubt(doubts), DOUBT_SIZE,
		         "%" PRIu32 " files of old records are damaged; after recovery there will be no other member "
		                    "to repair them from",
		         remains->damaged_packs);
	if (remains->lacking > 0)
		snprintf(next_doubt(doubts), DOUBT_SIZE,
		         "this member is missing records in %" PRIu32
		         " log%s, including %s'%s'; if you recover from this member, those records are lost",
		         remains->lacking, remains->lacking == 1 ? "" : "s",
		         remains->lacks_kept ? "the compacted part of " : "", remains->lacking_name);
	if (remains->lacking_agendas > 0)
		snprintf(next_doubt(doubts), DOUBT_SIZE,
		         "jobs may run early after recovery: this member is missing the retry times and attempt counts "
		         "of %" PRIu32 " reader%s",
		         remains->lacking_agendas, remains->lacking_agendas == 1 ? "" : "s");
	if (remains->damage > 0 && remains->log_count > 0)
		snprintf(next_doubt(doubts), DOUBT_SIZE,
		         "this member's data is damaged (Raft entries %" PRIu64 " to %" PRIu64
		         ") and cannot be repaired after recovery; the record counts above may be too low",
		         remains->damage_first_entry, remains->damage_last_entry);
	else if (remains->damage > 0)
		snprintf(next_doubt(doubts), DOUBT_SIZE,
		         "the log is damaged between offsets %" PRIu64 " and %" PRIu64
		         "; after recovery there will be no other member to repair it from",
		         remains->damage_first_offset, remains->damage_next_offset);
	if (remains->probation)
		snprintf(next_doubt(doubts), DOUBT_SIZE,
		         "the member '%s' may be missing acknowledged records: its data folder was restored from a "
		         "copy, or its log was truncated",
		         remains->name);
	if (remains->self == remains->member_count)
		snprintf(next_doubt(doubts), DOUBT_SIZE,
		         "'%s' is not a member of the cluster: its data folder shows that it was removed or never "
		         "finished joining",
		         remains->name);
	else if (remains->members[remains->self].role != SERVICE_VOTER)
		snprintf(next_doubt(doubts), DOUBT_SIZE,
		         "%s is a %s, not a voter: it may be missing acknowledged records", remains->name,
		         service_role_name(remains->members[remains->self].role));
	else if (remains->member_count == 1 && !remains->unfinished && !remains->probation)
		snprintf(next_doubt(doubts), DOUBT_SIZE,
		         "%s is already the only member of its cluster, so no recovery is needed; just start clogd",
		         remains->name);
}

static int print_doubts(const struct doubts *doubts, struct clog_error *err)
{
	int status = CLOG_OK;
	for (size_t i = 0; i < doubts->count && status == CLOG_OK; i++)
		status = output_print(err, "warning: %s\n", doubts->text[i]);
	return status == CLOG_OK ? output_flush(err) : status;
}

/* Reads the whole log, which may take minutes, and prints any warnings against recovering from this member. */
static int check(struct cluster_recovery *recovery, struct doubts *doubts, struct clog_error *err)
{
	if (cluster_recovery_check(recovery, err) != 0)
		return CLOG_FAILED;
	find_doubts(cluster_recovery_remains(recovery), doubts);
	return print_doubts(doubts, err);
}

static void add_time(struct json_out *json, const char *key, uint64_t seconds)
{
	char text[CLOCK_TEXT_SIZE];
	json_out_string(json, key, text_of_time(seconds, text) == text ? text : NULL);
}

static int show_json(struct cluster_recovery *recovery, struct clog_error *err)
{
	struct doubts doubts;
	if (cluster_recovery_check(recovery, err) != 0)
		return CLOG_FAILED;
	const struct cluster_remains *remains = cluster_recovery_remains(recovery);
	struct json_out json = json_out_begin();
	find_doubts(remains, &doubts);
	json_out_string(&json, "member", remains->name);
	json_out_string(&json, "cluster", remains->cluster);
	json_out_array(&json, "members");
	for (size_t i = 0; i < remains->member_count; i++) {
		json_out_object(&json, NULL);
		json_out_string(&json, "name", remains->members[i].name);
		json_out_string(&json, "role", service_role_name(remains->members[i].role));
		json_out_end(&json);
	}
	json_out_end(&json);
	json_out_number(&json, "last_term", remains->last_term);
	json_out_number(&json, "last_entry", remains->last_entry);
	json_out_number(&json, "committed", remains->commit);
	json_out_number(&json, "next_offset", remains->next_offset);
	add_time(&json, "last_record", remains->time_ns / 1000000000u);
	add_time(&json, "heard_leader", remains->heard_s);
	json_out_bool(&json, "interrupted", remains->unfinished);
	json_out_array(&json, "warnings");
	for (size_t i = 0; i < doubts.count; i++)
		json_line_optional(&json, NULL, doubts.text[i]);
	json_out_end(&json);
	if (remains->log_count > 0) {
		json_out_number(&json, "logs", remains->log_count);
		json_out_number(&json, "records", remains->records);
	}
	return json_line_finish(&json, err) == CLOG_OK ? output_flush(err) : CLOG_FAILED;
}

static int finish(struct cluster_recovery *recovery, struct clog_error *err)
{
	const struct cluster_remains *remains = cluster_recovery_remains(recovery);
	uint64_t random;
	if (getrandom(&random, sizeof random, 0) != (ssize_t)sizeof random) {
		clog_error_set(err, -EIO, "cannot get random numbers from the kernel");
		return CLOG_FAILED;
	}
	const uint64_t time_ns = clock_ns(CLOCK_REALTIME);
	if (cluster_recovery_finish(recovery, time_ns, random, err) != 0)
		return CLOG_FAILED;
	if (remains->has_keys)
		fprintf(stderr, "clog: " SERVICE_VERSIONS_RECUR "\n");
	const int status = output_print(
		err,
		"\n%s is now the only member of a new cluster, with the data shown above. Start its clogd,\nthen start "
	        "the others with an empty data folder and --join.\n",
		remains->name);
	return status == CLOG_OK ? output_flush(err) : status;
}

static int recover(struct cluster_recovery *recovery, bool yes, bool force, struct clog_error *err)
{
	const struct cluster_remains *remains = cluster_recovery_remains(recovery);
	struct doubts doubts = {0};
	int status = print_remains(remains, err);
	if (status == CLOG_OK && remains->unfinished)
		status = output_print(err, "A recovery of this member was interrupted. clogd will not start until you "
		                           "run 'clog recover --yes' again.\n");
	if (status == CLOG_OK && !force)
		status = check(recovery, &doubts, err);
	if (status != CLOG_OK || !yes)
		return status;
	if (doubts.count == 0)
		return finish(recovery, err);
	clog_error_set(err, -EINVAL,
	               "nothing was changed because of the warnings above; try another member first. To recover anyway "
	               "and lose those records, use --yes --force");
	return CLOG_FAILED;
}

int clog_recover(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	(void)target;
	struct cluster_recovery *recovery;
	bool yes = false, force = false, json = false;
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_RECOVER, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		yes = yes || found == OPTION_RECOVER_YES;
		force = force || found == OPTION_RECOVER_FORCE;
		json = json || found == OPTION_RECOVER_JSON;
	}
	if (argc - optind != 1)
		return clog_refuse_as(err, REFUSAL_USAGE_SHOWN, "expected one data folder");
	if (json && yes)
		return clog_refuse(err, "--json and --yes cannot be used together");
	if (force && !yes)
		return clog_refuse(err, "--force needs --yes");
	if (cluster_recovery_open(&recovery, log_disk_posix(), argv[optind], err) != 0)
		return CLOG_FAILED;
	const int status = json ? show_json(recovery, err) : recover(recovery, yes, force, err);
	cluster_recovery_close(recovery);
	return status;
}
