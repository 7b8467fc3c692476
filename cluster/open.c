#include "cluster/data/birth.h"
#include "cluster/data/first_level.h"
#include "cluster/data/origin.h"
#include "cluster/inspect.h"
#include "cluster/machine/configuration.h"
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "base/pool/ceiling.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

/* What a folder holds. */
struct contents {
	bool member;              /* it is a member's data folder */
	char alien[NAME_MAX + 1]; /* a name that a new member does not expect there */
};

static int look_at(const char *name, void *arg)
{
	static const char *const known[] = {"lock", "lost+found", "identity.new"};
	struct contents *contents = arg;
	contents->member = contents->member || strcmp(name, "identity") == 0;
	for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
		if (strcmp(name, known[i]) == 0)
			return 0;
	snprintf(contents->alien, sizeof contents->alien, "%s", name);
	return 0;
}

/* Refuses a folder that has something else in it, before anything is changed there. */
int open_check_folder(const struct cluster *cluster, struct clog_error *err)
{
	struct log_disk *disk = cluster->host->disk;
	struct contents contents = {0};
	int rc = disk->list(disk, cluster->data, look_at, &contents);
	if (rc != 0)
		return clog_error_set(err, rc, "%s: %s", cluster->data, strerror(-rc));
	if (contents.member || contents.alien[0] == '\0')
		return 0;
	return clog_error_set(err, -ENOTEMPTY,
	                      "%s is not a clog data folder and is not empty (it contains '%s'); check --data, or "
	                      "choose an empty folder for a new member",
	                      cluster->data, contents.alien);
}

static int lock_folder(struct cluster *cluster, struct clog_error *err)
{
	struct log_disk *disk = cluster->host->disk;
	int rc = disk->make_folder(disk, cluster->data);
	if (rc != 0)
		return clog_error_set(err, rc, "%s: cannot create the data folder: %s", cluster->data, strerror(-rc));
	rc = open_check_folder(cluster, err);
	if (rc != 0)
		return rc;
	return log_disk_lock(disk, cluster->data, "lock", "the data folder is in use by another clogd", &cluster->lock,
	                     err);
}

/* Makes durable what the folder lists: a process that was killed may have named a file and not have lived to sync the
 * name, and nothing else syncs it when the file is there already. */
static int sync_names(struct cluster *cluster, struct clog_error *err)
{
	struct log_disk *disk = cluster->host->disk;
	int rc = disk->sync_folder(disk, cluster->data);
	return rc == 0 ? 0 : clog_error_set(err, rc, "%s: cannot sync the folder: %s", cluster->data, strerror(-rc));
}

/* Makes the name of a new member's data folder durable. What cannot be synced, a folder that is not ours to read or is
 * of a filesystem that never changes, is not where the data folder was just made. */
static int sync_parent(struct cluster *cluster, struct clog_error *err)
{
	struct log_disk *disk = cluster->host->disk;
	char parent[PATH_MAX];
	size_t length = strlen(cluster->data);
	while (length > 1 && cluster->data[length - 1] == '/')
		length--;
	while (length > 0 && cluster->data[length - 1] != '/')
		length--;
	while (length > 1 && cluster->data[length - 1] == '/')
		length--;
	snprintf(parent, sizeof parent, "%.*s", length == 0 ? 1 : (int)length, length == 0 ? "." : cluster->data);
	int rc = disk->sync_folder(disk, parent);
	if (rc == 0 || rc == -EACCES || rc == -EINVAL)
		return 0;
	return clog_error_set(err, rc, "%s: cannot sync the folder: %s", parent, strerror(-rc));
}

int open_new_identity(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err)
{
	if (options->name == NULL)
		return clog_error_set(err, -ENODATA, "%s: a new member needs a name; pass --name NAME", cluster->data);
	struct identity *identity = &cluster->identity;
	*identity = (struct identity){0};
	snprintf(identity->name, sizeof identity->name, "%s", options->name);
	snprintf(identity->cluster, sizeof identity->cluster, "%s",
	         options->cluster == NULL ? "clog" : options->cluster);
	return 0;
}

static int save_identity(struct cluster *cluster, struct clog_error *err)
{
	struct identity *identity = &cluster->identity;
	while (identity->id == 0)
		identity->id = cluster->host->random(cluster->host) >> 16;
	int rc = sync_parent(cluster, err);
	return rc != 0 ? rc : identity_save(identity, cluster->host->disk, cluster->data, err);
}

static int check_names(const struct cluster_options *options, struct clog_error *err)
{
	const char *const names[] = {options->name, options->cluster};
	for (size_t i = 0; i < 2; i++)
		if (names[i] != NULL && !identity_name_ok(names[i]))
			return clog_error_set(err, -EINVAL,
			                      "invalid name '%s': expected 1 to %d letters, digits, '.', '_' or '-', "
			                      "not starting with a dot",
			                      names[i], SERVICE_NAME_SIZE - 1);
	return 0;
}

int open_known_identity(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err)
{
	int rc = check_names(options, err);
	if (rc != 0)
		return rc;
	rc = identity_peek(&cluster->identity, cluster->host->disk, cluster->data, err);
	if (rc != 0)
		return rc;
	if (options->name != NULL && strcmp(options->name, cluster->identity.name) != 0)
		return clog_error_set(err, -EINVAL,
		                      "%s: the data folder belongs to member '%s', not '%s'; keep the name '%s', or "
		                      "give the other member its own --data folder",
		                      cluster->data, cluster->identity.name, options->name, cluster->identity.name);
	return 0;
}

static int open_identity(struct cluster *cluster, const struct cluster_options *options, bool *known,
                         struct clog_error *err)
{
	int rc = open_known_identity(cluster, options, err);
	*known = rc == 0;
	if (rc == 0)
		return identity_load(&cluster->identity, cluster->host->disk, cluster->data, err);
	if (rc != -ENOENT)
		return rc;
	rc = open_new_identity(cluster, options, err);
	return rc == 0 ? save_identity(cluster, err) : rc;
}

/* The first entry of a new cluster: its one member. */
static int append_first_configuration(struct cluster *cluster, struct clog_error *err)
{
	struct service_member self = {.id = cluster->identity.id, .role = SERVICE_VOTER};
	memcpy(self.name, cluster->identity.name, sizeof self.name);
	memcpy(self.address, cluster->members.address, sizeof self.address);
	unsigned char data[CONFIGURATION_SIZE_MAX];
	size_t size = configuration_encode(&self, 1, data);
	struct log_header header = {
		.term = FIRST_TERM, .type = LOG_CONFIGURATION, .time_ns = cluster->host->time_ns(cluster->host)};
	const int rc = origin_append(cluster->log, &header, data, size, err);
	return rc == 0 ? log_sync(cluster->log, err) : rc;
}

/* The chores of a log that is new, so that already its first segment is written over zeros. */
static void prepare(struct cluster *cluster)
{
	struct log_job *job;
	while (log_chore_begin(cluster->log, &job) == 0 && job != NULL) {
		log_job_run(job);
		log_job_end(cluster->log, job, NULL);
	}
}

/* A new cluster is there once its vote is: term 1 was that of its first entry. What a crash left of an earlier try goes
 * on from where it was. */
static int found(struct cluster *cluster, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (tail.entry > 1)
		return clog_error_set(err, -EBADMSG, "%s/vote: the file is missing, although the log has %llu entries",
		                      cluster->data, (unsigned long long)tail.entry);
	int rc = 0;
	if (tail.entry == 0) {
		prepare(cluster);
		rc = append_first_configuration(cluster, err);
	}
	cluster->vote.term = FIRST_TERM;
	cluster->vote.has_log = true;
	return rc == 0 ? vote_save(&cluster->vote, cluster->host->disk, cluster->data, err) : rc;
}

int open_check_log(const struct log *log, const struct vote *vote, const char *data, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(log, &tail);
	if (tail.entry == 0 && vote->has_log)
		return clog_error_set(
			err, -EBADMSG,
			"%s/log: the log has been lost: it is empty, but this member has run before (Raft term %llu)",
			data, (unsigned long long)vote->term);
	if (tail.term > vote->term)
		return clog_error_set(err, -EBADMSG,
		                      "%s/vote: the file is out of date: it has Raft term %llu, but the log has "
		                      "entries from term %llu; if 'clog recover' was interrupted, run it again",
		                      data, (unsigned long long)vote->term, (unsigned long long)tail.term);
	return 0;
}

/* When the last record that is known to be committed was appended. */
static int load_time(struct cluster *cluster, struct clog_error *err)
{
	struct log_read read = {.kind = LOG_READ_STAT, .offset = cluster->applied.next_offset - 1};
	cluster->applied.time_ns = 0;
	if (cluster->applied.next_offset == 0 || log_read_begin(cluster->log, &read) != 0)
		return 0;
	log_read_run(&read, true);
	int rc = log_read_end(cluster->log, &read);
	cluster->applied.time_ns = read.record.time_ns;
	log_read_finish(&read);
	/* Damage there has been told of, and is no reason to keep the rest from being read. */
	if (rc != 0 && rc != -EBADMSG)
		return clog_error_set(err, rc, "%s/log: cannot read the last record: %s", cluster->data, strerror(-rc));
	return 0;
}

/* Who founded a cluster is not to be told to join another. A member that is not in its log's configuration has either not
 * got as far as the entry that takes it in, and will be sent the rest by whoever leads; or it was removed, and will be told. */
int open_check_membership(const struct cluster *cluster, struct clog_error *err)
{
	const struct machine *machine = &cluster->machine;
	uint64_t id = cluster->identity.id;
	if (cluster->members.seed_count > 0 && !cluster->members.bootstrap && machine->cluster == id &&
	    machine->members.count == 1 && !cluster_lacks_members(cluster))
		return clog_error_set(err, -EINVAL,
		                      "%s: cannot join a cluster: this data folder already holds a one-member cluster "
		                      "of its own; remove the 'join' setting to keep its records, or join as a new "
		                      "member with another --data folder",
		                      cluster->data);
	if (machine->members.count > 0 && !machine_members_has(&machine->members, id))
		observe_event(OBSERVE_WARNING, "not_in_cluster", OBSERVE_TEXT("name", cluster->identity.name),
		              OBSERVE_NUMBER("entry", machine->members.entry));
	return 0;
}

/* What the log's entries make of the cluster, and which of them are known to be committed. */
static int open_machine(struct cluster *cluster, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	int rc = open_check_log(cluster->log, &cluster->vote, cluster->data, err);
	if (rc == 0)
		rc = entries_load_steps(cluster, err);
	if (rc == 0)
		rc = entries_replay(cluster, err);
	if (rc == 0) {
		force_end(cluster);
		force_look(cluster);
		groups_rosters_open(cluster);
	}
	if (rc == 0 && tail.entry > 0 && cluster->machine.members.count == 0)
		rc = clog_error_set(err, -EBADMSG, "%s/log: corrupt: the list of cluster members is missing",
		                    cluster->data);
	if (rc == 0)
		rc = open_check_membership(cluster, err);
	return rc == 0 ? load_time(cluster, err) : rc;
}

static int set_first_level(struct cluster *cluster, struct clog_error *err)
{
	const uint32_t level = cluster->members.first_level;
	const struct first_level first = {cluster->identity.id, level, cluster->members.first_ids};
	return level > 1 ? first_level_set(cluster->log, &cluster->machine, &first, err) : 0;
}

int open_founded(struct cluster *cluster, struct clog_error *err)
{
	/* Its vote is there already, and must not be older than the log after a crash. */
	cluster->vote.term = FIRST_TERM;
	int rc = vote_save(&cluster->vote, cluster->host->disk, cluster->data, err);
	if (rc == 0)
		rc = found(cluster, err);
	if (rc == 0)
		rc = set_first_level(cluster, err);
	cluster->writer.saved = cluster->vote;
	return rc == 0 ? open_machine(cluster, err) : rc;
}

/* A new member that joins a cluster has nothing, and has promised nothing. */
static int begin_empty(struct cluster *cluster, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (tail.entry > 0)
		return clog_error_set(err, -EBADMSG, "%s/vote: the file is missing, although the log has %llu entries",
		                      cluster->data, (unsigned long long)tail.entry);
	return vote_save(&cluster->vote, cluster->host->disk, cluster->data, err);
}

/* Without a vote, a member has promised nothing, unless it has lost the file. If all signs of that are lost too, it must not pass
 * for the member that it was. */
static int begin_without_vote(struct cluster *cluster, bool known, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (tail.entry <= 1 && birth_generation(cluster->host->disk, cluster->data) != 0)
		return clog_error_set(err, -EBADMSG,
		                      "%s/vote: the file is missing, although this member has run here before; move "
		                      "the data folder aside to start over",
		                      cluster->data);
	if (known && tail.entry == 0) {
		cluster->identity.id = 0;
		const int rc = save_identity(cluster, err);
		if (rc != 0)
			return rc;
	}
	const bool joins = cluster->members.seed_count > 0;
	observe_event(
		OBSERVE_INFO, "data_folder_new", OBSERVE_TEXT("data", cluster->data),
		OBSERVE_TEXT("reason",
	                     joins ? "starting as a new member; if this one has run before, stop it and check --data"
	                           : "creating a new, empty cluster; if you expected existing logs, stop clogd and "
	                             "check --data and --join"));
	/* Members that bootstrap together learn from each other that there is no cluster yet. */
	cluster->vote.listens = !joins || (cluster->members.bootstrap && cluster->members.seed_count == 1);
	return joins ? begin_empty(cluster, err) : found(cluster, err);
}

static int open_parts(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err)
{
	char path[PATH_MAX];
	bool copied = false, known = false;
	int rc = lock_folder(cluster, err);
	if (rc == 0)
		rc = sync_names(cluster, err);
	if (rc == 0)
		rc = open_identity(cluster, options, &known, err);
	if (rc == 0)
		rc = birth_check(cluster->host->disk, cluster->data, &copied, err);
	if (rc == 0)
		rc = log_disk_path(path, cluster->data, "log", err);
	if (rc != 0)
		return rc;
	struct log_options log_options = {.disk = cluster->host->disk,
	                                  .path = path,
	                                  .segment_size = options->segment_size,
	                                  .reserve_size = options->reserve_size != 0 ? options->reserve_size
	                                                                             : CLUSTER_RESERVE_SIZE,
	                                  .pool_size = ceiling_part(LOG_POOL_SIZE_DEFAULT, CEILING_CACHE_PARTS),
	                                  .copied = copied,
	                                  .state_cb = entries_state,
	                                  .arg = cluster};
	rc = log_open(&cluster->log, &log_options, err);
	if (rc != 0)
		return rc;
	rc = vote_open(&cluster->vote, cluster->host->disk, cluster->data, cluster->log, err);
	if (rc == -ENOENT)
		rc = begin_without_vote(cluster, known, err);
	if (rc == 0)
		rc = identity_keep_copy(&cluster->identity, cluster->host->disk, cluster->data, err);
	if (rc == 0 && first_level_is_due(cluster->log, &cluster->vote))
		rc = set_first_level(cluster, err);
	scrub_open(cluster);
	if (rc == 0)
		rc = open_machine(cluster, err);
	return rc == 0 ? probation_open(cluster, copied, err) : rc;
}

int open_create(struct cluster **cluster, const struct cluster_options *options, struct cluster_host *host,
                struct clog_error *err)
{
	struct cluster *made = calloc(1, sizeof *made);
	if (made != NULL)
		made->data = strdup(options->data);
	if (made == NULL || made->data == NULL) {
		free(made);
		return clog_error_set(err, -ENOMEM, "out of memory");
	}
	made->service.ops = &ops_table;
	made->service.marks_logs = true;
	made->host = host;
	made->lock = -1;
	made->heartbeat_ms = options->heartbeat_ms == 0 ? CLUSTER_HEARTBEAT_MS : options->heartbeat_ms;
	made->election_ms = options->election_ms == 0 ? CLUSTER_ELECTION_MS : options->election_ms;
	made->deadline_ms = options->deadline_ms == 0 ? CLUSTER_DEADLINE_MS : options->deadline_ms;
	reclaim_init(made, options->segment_size);
	groups_rosters_init(made, options->groups);
	features_init(made);
	*cluster = made;
	/* Mapped, so that only the pages that are used take memory and time, whatever the allocator does. */
	void *code = mmap(NULL, MACHINE_SIZE_MAX, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	made->machine_code = code != MAP_FAILED ? code : NULL;
	return made->machine_code == NULL ? clog_error_set(err, -ENOMEM, "out of memory")
	                                  : join_init(made, options, err);
}

int cluster_open(struct cluster **cluster, const struct cluster_options *options, struct cluster_host *host,
                 struct clog_error *err)
{
	struct cluster *made = NULL;
	int rc = open_create(&made, options, host, err);
	if (rc == 0)
		rc = open_parts(made, options, err);
	if (rc != 0) {
		cluster_close(made);
		return rc;
	}
	host->cluster = made;
	*cluster = made;
	return 0;
}

void cluster_close(struct cluster *cluster)
{
	if (cluster == NULL)
		return;
	core_destroy(cluster->core);
	features_finish(cluster);
	promise_finish(cluster);
	echo_forget(cluster);
	peers_finish(cluster);
	reclaim_finish(cluster);
	lookup_finish(cluster);
	guard_finish(cluster);
	log_close(cluster->log);
	reads_finish(cluster);
	entries_finish(cluster);
	join_finish(cluster);
	if (cluster->lock >= 0)
		cluster->host->disk->close(cluster->host->disk, cluster->lock);
	cluster->host->cluster = NULL;
	free(cluster->data);
	free(cluster);
}

void cluster_stop(struct cluster *cluster, void (*done)(void *arg), void *arg)
{
	hold_look(cluster);
	cluster->stopping = true;
	cluster->stop_cb = done;
	cluster->stop_arg = arg;
	cluster->host->wake_soon(cluster->host);
}
