/* Turns a stopped member into a cluster of one, after a majority of the members is lost for good.
 *
 * The recovery appends entries: a configuration with only this member, the release of all held readers, and the new
 * cluster's id. Their term is far above any that the old members can reach, and above the one in the file "vote", which
 * is written last. Until then the member refuses to start (open.c: no log may be ahead of its vote), and after any
 * crash the recovery can be run again. Earlier entries stay as they are, even those that were never committed. */
#include "cluster/cluster.h"

#include "base/error/error.h"
#include "cluster/data/heard.h"
#include "cluster/data/identity.h"
#include "cluster/data/origin.h"
#include "cluster/machine/configuration.h"
#include "cluster/machine/control.h"
#include "log/scrub.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* How many terms a recovery skips. Surviving old members would need as many elections, or 16 probations, to catch up. A
 * new member begins at term 0 and accepts a jump of at most 2^32 (validate.c), which allows 256 recoveries. */
#define TERMS_APART (1u << 24)

struct cluster_recovery {
	struct log_disk *disk;
	char *data;
	int lock;
	struct identity identity;
	struct vote vote;
	struct log *log;
	struct machine machine; /* the state machine after the log's last entry */
	bool machine_damaged;
	struct cluster_remains remains;
};

/* ---- Opening ---- */

/* Checks that the folder is a member's before creating anything: a wrong path must not become a data folder. */
static int expect_member(struct cluster_recovery *recovery, struct clog_error *err)
{
	char path[PATH_MAX];
	int rc = log_disk_path(path, recovery->data, "identity", err);
	if (rc != 0)
		return rc;
	const int handle = recovery->disk->open(recovery->disk, path, O_RDONLY);
	if (handle < 0)
		return clog_error_name(err,
		                       clog_error_path(err, handle, "%s is not a clog data folder: cannot open %s",
		                                       recovery->data, path),
		                       REFUSAL_NOT_A_DATA_FOLDER);
	recovery->disk->close(recovery->disk, handle);
	return 0;
}

static int open_log(struct cluster_recovery *recovery, struct clog_error *err)
{
	char path[PATH_MAX];
	struct log_tail tail;
	int rc = log_disk_path(path, recovery->data, "log", err);
	if (rc != 0)
		return rc;
	/* Not read-only, which would ignore entries past the durable mark. These may be the last copy. */
	const struct log_options options = {.disk = recovery->disk, .path = path};
	rc = log_open(&recovery->log, &options, err);
	if (rc != 0)
		return rc;
	log_tail(recovery->log, &tail);
	if (tail.entry == 0)
		return clog_error_set(err, -ENODATA, "%s: nothing to recover: this member's log is empty",
		                      recovery->data);
	return origin_machine(recovery->log, &recovery->machine, &recovery->machine_damaged, err);
}

static int open_parts(struct cluster_recovery *recovery, struct clog_error *err)
{
	int rc = expect_member(recovery, err);
	if (rc == 0)
		rc = log_disk_lock(recovery->disk, recovery->data, "lock",
		                   "the data folder is in use by clogd; stop it first", &recovery->lock, err);
	if (rc == 0)
		rc = identity_load(&recovery->identity, recovery->disk, recovery->data, err);
	if (rc == 0)
		rc = open_log(recovery, err);
	return rc == 0 ? vote_open(&recovery->vote, recovery->disk, recovery->data, recovery->log, err) : rc;
}

/* ---- Inspecting ---- */

/* When the last record was appended; 0 if the log has no record, or it cannot be read. */
static uint64_t last_time(struct log *log, uint64_t next_offset)
{
	struct log_read read = {.kind = LOG_READ_STAT, .offset = next_offset - 1};
	if (next_offset == 0 || log_read_begin(log, &read) != 0)
		return 0;
	log_read_run(&read, true);
	const uint64_t time_ns = log_read_end(log, &read) == 0 ? read.record.time_ns : 0;
	log_read_finish(&read);
	return time_ns;
}

/* The commit index that the frame of `entry` records; 0 if the frame cannot be read. */
static uint64_t known_commit(struct log *log, uint64_t entry)
{
	struct log_frame *frame;
	if (log_read_frame(log, entry, &frame, NULL) != 0)
		return 0;
	const uint64_t commit = log_frame_header(frame)->commit;
	log_frame_unref(frame);
	return commit < entry ? commit : entry;
}

/* Takes the figures from the catalog, because the Raft log's own offsets count the records of all logs together. */
static void look_at_logs(struct cluster_remains *remains, const struct catalog *table)
{
	remains->log_count = catalog_offered_count(table);
	for (uint32_t i = 0; i < table->count; i++) {
		const struct service_log *const log = &table->rows[i]->log;
		if (table->rows[i]->agenda.reader == 0 && table->rows[i]->token != CATALOG_RECEIPTS_TOKEN)
			remains->records += log->next_offset - log->first_offset;
		remains->has_keys = remains->has_keys || log->compact;
		if (log->time_ns > remains->time_ns && !catalog_hides(table->rows[i]))
			remains->time_ns = log->time_ns;
		if (log->id == SERVICE_DEFAULT_LOG)
			remains->next_offset = log->next_offset;
	}
}

static void look(struct cluster_recovery *recovery)
{
	struct cluster_remains *remains = &recovery->remains;
	const struct machine_members *members = &recovery->machine.members;
	struct log_tail tail;
	log_tail(recovery->log, &tail);
	*remains = (struct cluster_remains){.name = recovery->identity.name,
	                                    .cluster = recovery->identity.cluster,
	                                    .cluster_id = recovery->machine.cluster,
	                                    .members = members->members,
	                                    .member_count = members->count,
	                                    .self = members->count,
	                                    .last_entry = tail.entry,
	                                    .last_term = tail.term,
	                                    .commit = known_commit(recovery->log, tail.entry),
	                                    .next_offset = tail.next_offset,
	                                    .time_ns = last_time(recovery->log, tail.next_offset),
	                                    .heard_s = heard_load(recovery->disk, recovery->data),
	                                    .unfinished = tail.term > recovery->vote.term,
	                                    .probation = recovery->vote.probation || log_end_unsure(recovery->log) ||
	                                                 log_check_end(recovery->log, NULL) != 0};
	for (size_t i = 0; i < members->count; i++)
		if (members->members[i].id == recovery->identity.id)
			remains->self = i;
	look_at_logs(remains, &recovery->machine.logs);
}

const struct cluster_remains *cluster_recovery_remains(struct cluster_recovery *recovery)
{
	const struct log_damage *damage;
	struct cluster_remains *remains = &recovery->remains;
	remains->damage = log_damage(recovery->log, &damage);
	remains->damage_first_offset = remains->damage > 0 ? damage[0].first_offset : 0;
	remains->damage_next_offset = remains->damage > 0 ? damage[remains->damage - 1].next_offset : 0;
	remains->damage_first_entry = remains->damage > 0 ? damage[0].first_entry : 1;
	remains->damage_last_entry = remains->damage > 0 ? damage[remains->damage - 1].last_entry : remains->last_entry;
	if (remains->damage == 0 && recovery->machine_damaged)
		remains->damage = 1;
	return remains;
}

int cluster_recovery_open(struct cluster_recovery **recovery, struct log_disk *disk, const char *data,
                          struct clog_error *err)
{
	struct cluster_recovery *made = calloc(1, sizeof *made);
	if (made != NULL)
		made->data = strdup(data);
	if (made == NULL || made->data == NULL) {
		free(made);
		return clog_error_set(err, -ENOMEM, "out of memory");
	}
	made->disk = disk;
	made->lock = -1;
	machine_init(&made->machine);
	const int rc = open_parts(made, err);
	if (rc != 0) {
		cluster_recovery_close(made);
		return rc;
	}
	look(made);
	*recovery = made;
	return 0;
}

void cluster_recovery_close(struct cluster_recovery *recovery)
{
	if (recovery == NULL)
		return;
	machine_finish(&recovery->machine);
	log_close(recovery->log);
	if (recovery->lock >= 0)
		recovery->disk->close(recovery->disk, recovery->lock);
	free(recovery->data);
	free(recovery);
}

static bool lacks_records(struct log *log, const struct service_log *of)
{
	return origin_lacks(log, (struct log_span){of->id, of->first_offset, of->next_offset});
}

int cluster_recovery_check(struct cluster_recovery *recovery, struct clog_error *err)
{
	const struct catalog *const table = &recovery->machine.logs;
	struct cluster_remains *const remains = &recovery->remains;
	struct cluster_findings findings = {0};
	const int rc = cluster_audit(recovery->log, recovery->disk, recovery->data, &findings, err);
	if (rc != 0)
		return rc;
	remains->damaged_packs = findings.packs;
	remains->lacking = remains->lacking_agendas = 0;
	for (uint32_t i = 0; i < table->count; i++) {
		const struct catalog_row *const row = table->rows[i], *const companion = kept_companion(table, row);
		const bool lacks_kept = companion != NULL && lacks_records(recovery->log, &companion->log);
		remains->lacking_agendas += row->agenda.reader != 0 && lacks_records(recovery->log, &row->log);
		if (catalog_hides(row) || (!lacks_kept && !lacks_records(recovery->log, &row->log)) ||
		    remains->lacking++ > 0)
			continue;
		remains->lacking_name = row->log.name;
		remains->lacks_kept = lacks_kept;
	}
	return 0;
}

/* ---- Recovering ---- */

/* Appends a configuration in which this member is the only one, and a voter whatever its role was. */
static int append_configuration(struct cluster_recovery *recovery, struct log_header header, struct clog_error *err)
{
	const struct cluster_remains *remains = &recovery->remains;
	struct service_member self = {.id = recovery->identity.id, .role = SERVICE_VOTER};
	snprintf(self.name, sizeof self.name, "%s", recovery->identity.name);
	if (remains->self < remains->member_count)
		snprintf(self.address, sizeof self.address, "%s", remains->members[remains->self].address);
	unsigned char data[CONFIGURATION_SIZE_MAX];
	header.type = LOG_CONFIGURATION;
	return origin_append(recovery->log, &header, data, configuration_encode(&self, 1, data), err);
}

/* Releases readers from their holders and workers. These may have lost records, whose offsets will be reused. */
static int append_releases(struct cluster_recovery *recovery, struct log_header header, struct clog_error *err)
{
	const struct readers *readers = &recovery->machine.logs.readers;
	struct readers_place places[READERS_PLACES_MAX];
	unsigned char data[CONTROL_SIZE_MAX];
	size_t count = 0;
	int rc = 0;
	header.type = LOG_CONTROL;
	header.extended = true;
	header.version = catalog_frame_version(&recovery->machine.logs);
	for (uint32_t i = 0; i < readers->count && rc == 0 && !recovery->machine.logs.lost; i++) {
		const struct readers_row *row = readers->rows[i];
		if (row->holder != 0 && row->holder != READERS_GROUP)
			places[count++] = readers_swap(
				(struct readers_place){.reader = row->reader.id, .offset = row->reader.offset});
		if (count == 0 || (count < READERS_PLACES_MAX && i + 1 < readers->count))
			continue;
		const struct control control = {
			.type = CONTROL_PLACES, .value = places, .value_size = count * sizeof places[0]};
		rc = origin_append(recovery->log, &header, data, control_encode(&control, data), err);
		count = 0;
	}
	return rc;
}

static int append_cluster(struct cluster_recovery *recovery, struct log_header header, uint64_t cluster,
                          struct clog_error *err)
{
	const struct control control = {.type = CONTROL_RECOVER, .cluster = cluster};
	unsigned char data[CONTROL_SIZE];
	header.type = LOG_CONTROL;
	return origin_append(recovery->log, &header, data, control_encode(&control, data), err);
}

int cluster_recovery_finish(struct cluster_recovery *recovery, uint64_t time_ns, uint64_t random,
                            struct clog_error *err)
{
	const struct cluster_remains *remains = &recovery->remains;
	struct vote *vote = &recovery->vote;
	const uint64_t cluster = origin_recovered(remains->cluster_id, random);
	if (!origin_follows(cluster, remains->cluster_id) || remains->member_count == 0)
		return clog_error_set(err, -EBADMSG, "%s/log: cannot determine which cluster this log belongs to",
		                      recovery->data);
	const uint64_t term = vote->term > remains->last_term ? vote->term : remains->last_term;
	const struct log_header header = {.term = term + TERMS_APART, .commit = remains->commit, .time_ns = time_ns};
	int rc = log_accept_end(recovery->log);
	if (rc != 0)
		return clog_error_set(err, rc, "%s/log: %s", recovery->data, strerror(-rc));
	rc = append_configuration(recovery, header, err);
	if (rc == 0)
		rc = append_releases(recovery, header, err);
	if (rc == 0)
		rc = append_cluster(recovery, header, cluster, err);
	if (rc == 0)
		rc = log_sync(recovery->log, err);
	if (rc != 0)
		return rc;
	vote->term = header.term;
	vote->vote = 0;
	vote->has_log = vote->listens = true;
	vote->probation = vote->others_vote = false;
	return vote_save(vote, recovery->disk, recovery->data, err);
}
