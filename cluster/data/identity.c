#include "cluster/data/identity.h"

#include "base/error/error.h"
#include "cluster/data/birth.h"

#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <string.h>

/* The values as they are in the cells: little-endian, no gaps. */
struct identity_value {
	uint64_t id;
	char name[SERVICE_NAME_SIZE];
	char cluster[SERVICE_NAME_SIZE];
};

struct vote_value {
	uint64_t term;
	uint64_t vote;
	uint64_t flags;
};

enum { HAS_LOG = 1, ON_PROBATION = 2, OTHERS_VOTE = 4, LISTENS = 8 };

static bool is_full(int rc)
{
	return rc == -ENOSPC || rc == -EDQUOT;
}

static int read_identity(struct identity *identity, struct log_disk *disk, const char *data, const char *name,
                         bool durably, struct clog_error *err)
{
	char path[PATH_MAX];
	struct log_cell cell = {0};
	struct identity_value value;
	int rc = log_disk_path(path, data, name, err);
	if (rc == 0)
		rc = (durably ? log_cell_load : log_cell_peek)(disk, path, &cell, &value, sizeof value, err);
	if (rc != 0)
		return rc;
	identity->id = le64toh(value.id);
	bool ended = value.name[SERVICE_NAME_SIZE - 1] == '\0' && value.cluster[SERVICE_NAME_SIZE - 1] == '\0';
	if (!ended || !identity_name_ok(value.name) || !identity_name_ok(value.cluster) || identity->id == 0 ||
	    identity->id >> 48 != 0)
		return clog_error_set(err, -EBADMSG, "%s: corrupt: invalid member name or id", path);
	memcpy(identity->name, value.name, sizeof value.name);
	memcpy(identity->cluster, value.cluster, sizeof value.cluster);
	return 0;
}

/* If the copy is of no use either, the error is that of the original. */
static int read_copy(struct identity *identity, struct log_disk *disk, const char *data)
{
	return read_identity(identity, disk, data, IDENTITY_COPY, false, NULL) == 0 ? 0 : LOG_CELL_UNREADABLE;
}

int identity_load(struct identity *identity, struct log_disk *disk, const char *data, struct clog_error *err)
{
	int rc = read_identity(identity, disk, data, "identity", true, err);
	if (rc != LOG_CELL_UNREADABLE || read_copy(identity, disk, data) != 0)
		return rc;
	rc = identity_save(identity, disk, data, err);
	return is_full(rc) ? 0 : rc;
}

int identity_peek(struct identity *identity, struct log_disk *disk, const char *data, struct clog_error *err)
{
	const int rc = read_identity(identity, disk, data, "identity", false, err);
	return rc == LOG_CELL_UNREADABLE ? read_copy(identity, disk, data) : rc;
}

void identity_encode(const struct identity *identity, unsigned char bytes[IDENTITY_SIZE])
{
	struct identity_value value = {.id = htole64(identity->id)};
	static_assert(sizeof value == IDENTITY_SIZE, "it has no gaps");
	memcpy(value.name, identity->name, sizeof value.name);
	memcpy(value.cluster, identity->cluster, sizeof value.cluster);
	memcpy(bytes, &value, sizeof value);
}

static int save_as(const struct identity *identity, struct log_disk *disk, const char *data, const char *name,
                   struct clog_error *err)
{
	char path[PATH_MAX];
	struct log_cell cell = {0};
	unsigned char value[IDENTITY_SIZE];
	identity_encode(identity, value);
	int rc = log_disk_path(path, data, name, err);
	return rc == 0 ? log_cell_save(disk, data, path, &cell, value, sizeof value, err) : rc;
}

int identity_save(const struct identity *identity, struct log_disk *disk, const char *data, struct clog_error *err)
{
	return save_as(identity, disk, data, "identity", err);
}

int identity_keep_copy(const struct identity *identity, struct log_disk *disk, const char *data, struct clog_error *err)
{
	struct identity copy;
	if (read_copy(&copy, disk, data) == 0 && memcmp(&copy, identity, sizeof copy) == 0)
		return 0;
	const int rc = save_as(identity, disk, data, IDENTITY_COPY, err);
	return is_full(rc) ? 0 : rc;
}

static int read_vote(struct vote *vote, struct log_disk *disk, const char *data, bool durably, struct clog_error *err)
{
	char path[PATH_MAX];
	struct vote_value value;
	vote->cell.mirrored = true;
	int rc = log_disk_path(path, data, "vote", err);
	if (rc == 0)
		rc = (durably ? log_cell_load : log_cell_peek)(disk, path, &vote->cell, &value, sizeof value, err);
	if (rc != 0)
		return rc;
	vote->term = le64toh(value.term);
	vote->vote = le64toh(value.vote);
	vote->has_log = (le64toh(value.flags) & HAS_LOG) != 0;
	vote->probation = (le64toh(value.flags) & ON_PROBATION) != 0;
	vote->others_vote = (le64toh(value.flags) & OTHERS_VOTE) != 0;
	vote->listens = (le64toh(value.flags) & LISTENS) != 0;
	return 0;
}

int vote_load(struct vote *vote, struct log_disk *disk, const char *data, struct clog_error *err)
{
	return read_vote(vote, disk, data, true, err);
}

int vote_open(struct vote *vote, struct log_disk *disk, const char *data, const struct log *log, struct clog_error *err)
{
	struct log_tail tail;
	const int rc = vote_load(vote, disk, data, err);
	if (rc != LOG_CELL_UNREADABLE)
		return rc;
	log_tail(log, &tail);
	*vote = (struct vote){.cell = {.generation = birth_generation(disk, data) + 1, .mirrored = true},
	                      .term = tail.term,
	                      .has_log = tail.entry > 0,
	                      .rebuilt = true};
	return 0;
}

int vote_peek(struct vote *vote, struct log_disk *disk, const char *data, struct clog_error *err)
{
	return read_vote(vote, disk, data, false, err);
}

static struct vote_value encode_vote(const struct vote *vote)
{
	const uint64_t flags = (vote->has_log ? HAS_LOG : 0) | (vote->probation ? ON_PROBATION : 0) |
	                       (vote->others_vote ? OTHERS_VOTE : 0) | (vote->listens ? LISTENS : 0);
	return (struct vote_value){.term = htole64(vote->term), .vote = htole64(vote->vote), .flags = htole64(flags)};
}

int vote_save(struct vote *vote, struct log_disk *disk, const char *data, struct clog_error *err)
{
	char path[PATH_MAX];
	const struct vote_value value = encode_vote(vote);
	int rc = log_disk_path(path, data, "vote", err);
	return rc == 0 ? log_cell_save(disk, data, path, &vote->cell, &value, sizeof value, err) : rc;
}

int vote_save_begin(struct vote *vote, struct log_disk *disk, const char *data, struct log_job **job)
{
	const struct vote_value value = encode_vote(vote);
	return log_cell_begin(disk, data, "vote", &vote->cell, &value, sizeof value, job);
}
