/* save: copies a log's new records into its history. A run may be killed at any moment, or compete with another.
 *
 * 1. Nothing is released without proof. The reader SERVICE_HISTORY_READER has `keep`, and a run holds it. It
 *    acknowledges a file's records only after it has stored that file and all earlier ones, read them back and
 *    compared them.
 * 2. The place says where to go on, so every run lists its end. A run compares each file that the reader has not passed
 *    with the cluster, and replaces it only if it is damaged. If the place ends below the reader, as a new place or
 *    life does, the reader says nothing about its files. The run then stores one file at a time, so that only the last
 *    can be bad, and it begins by checking that.
 * 3. The log decides where files end (cut.h), so a repeated or competing run writes the same names and records. A file
 *    that exists also keeps its ends.
 * 4. The unfinished last file waits, unless it is wanted now, its day is over, or it takes a quarter of the log's cap.
 *    The clock can only make it end early. Since a competing run could end it elsewhere, it is stored last, and alone.
 * 5. Records that the cluster has lost are a gap, which is reported, and the run goes on. At a damaged record it stores
 *    the ones before it, and fails. */
#ifndef CLOG_CMD_HISTORY_SAVE_H
#define CLOG_CMD_HISTORY_SAVE_H

#include "cmd/history/life.h"

struct remote;

#define SAVE_CAP_SHARE 4U /* an unfinished file is stored once it has this fraction of its log's cap */

/* One log of a run. The caller sets the first two fields, and zeroes the rest. */
struct save {
	uint32_t log;
	bool now; /* store the unfinished last file, too */
	/* Set by save_prepare. */
	uint32_t reader;
	bool is_new;      /* this run has created the reader */
	uint64_t skipped; /* as in service_reader */
	/* Set by save_run. */
	uint64_t count;   /* records that were stored, or found in files that the reader had not passed */
	uint64_t offset;  /* below which the records are saved, or lost */
	uint64_t waiting; /* records in the unfinished file */
	bool has_gap;
};

/* These return CLOG_OK, or CLOG_FAILED with a sentence. They change remote->log, and warn on stderr. They need
 * the right admin. */

/* Creates the log's reader and turns its `keep` on, where that is not done yet. */
int save_prepare(struct save *save, struct remote *remote, struct clog_error *err);
/* Waits until no other run has the reader, and saves the records that the log has by then. Shows its progress. */
int save_run(struct save *save, struct remote *remote, const struct place *place, struct clog_error *err);

#endif
