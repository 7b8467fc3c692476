/* What a member is, and what it promised: two small files in its data folder, each a cell (log/log.h). */
#ifndef CLOG_CLUSTER_DATA_IDENTITY_H
#define CLOG_CLUSTER_DATA_IDENTITY_H

#include "cluster/machine/names.h"
#include "log/log.h"
#include "service/service.h"

struct identity {
	uint64_t id;                  /* 1 to 2^48 - 1, drawn at random when the data folder was new */
	char name[SERVICE_NAME_SIZE]; /* unique in the cluster */
	char cluster[SERVICE_NAME_SIZE];
};

#define IDENTITY_COPY "identity.copy"

/* Reads the file "identity" of a data folder. If the disk cannot read it, reads the copy and writes the file anew.
 * -ENOENT if the file is missing, -EBADMSG if it is corrupt. */
int identity_load(struct identity *identity, struct log_disk *disk, const char *data, struct clog_error *err);
/* The same, but writes nothing. */
int identity_peek(struct identity *identity, struct log_disk *disk, const char *data, struct clog_error *err);
/* The value of its cell. */
#define IDENTITY_SIZE (8 + 2 * SERVICE_NAME_SIZE)
void identity_encode(const struct identity *identity, unsigned char bytes[IDENTITY_SIZE]);
/* Makes it, durably. */
int identity_save(const struct identity *identity, struct log_disk *disk, const char *data, struct clog_error *err);
/* Makes the copy, unless it is right, or the disk is full. */
int identity_keep_copy(const struct identity *identity, struct log_disk *disk, const char *data,
                       struct clog_error *err);

/* Raft's term and vote. */
struct vote {
	struct log_cell cell;
	uint64_t term;
	uint64_t vote; /* a member's id, 0 for none */
	bool has_log;  /* it has had entries: an empty log is a lost one */
	bool probation; /* it may have forgotten entries and votes (probation.h) */
	bool others_vote; /* by the last configuration that it has had on its disk, it is not the only voter */
	bool listens;     /* it must listen for a call from another cluster before it serves (members/stray.h) */
	bool rebuilt;   /* only in memory: vote_open could not read the file */
};

/* Reads the file "vote" of a data folder. Errors as above. */
int vote_load(struct vote *vote, struct log_disk *disk, const char *data, struct clog_error *err);
/* The same for the member with this log. If the disk cannot read the file, gives the oldest vote that fits the log, as an old copy
 * might have it. */
int vote_open(struct vote *vote, struct log_disk *disk, const char *data, const struct log *log,
              struct clog_error *err);
/* As vote_load without writing anything: the value may not be durable. */
int vote_peek(struct vote *vote, struct log_disk *disk, const char *data, struct clog_error *err);
/* Makes term and vote durable. A failure is final. */
int vote_save(struct vote *vote, struct log_disk *disk, const char *data, struct clog_error *err);
/* Takes a job that does the same for a vote that was saved or loaded before, as log_cell_begin. */
int vote_save_begin(struct vote *vote, struct log_disk *disk, const char *data, struct log_job **job);

#endif
