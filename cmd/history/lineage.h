/* lineage: tells whether records belong together. A cluster that is started from an old copy of its data keeps its id,
 * but gives offsets that the history already has to other records. The two have then *diverged*.
 *
 * Records with the same offset, time and entry are the same, and by Raft's log matching so are all before them. So one
 * record decides for a whole file. Where two runs of records only touch, the first must end at the position in the
 * stream at which the second begins. That cannot reveal other records of the same total size. */
#ifndef CLOG_CMD_HISTORY_LINEAGE_H
#define CLOG_CMD_HISTORY_LINEAGE_H

#include "cmd/history/history_file.h"

struct remote;

/* The last of a run of records. It is all zeros if the run is empty. */
struct lineage_mark {
	uint64_t end;      /* the offset after it */
	uint64_t position; /* in the stream, after it; 0: not known */
	uint64_t time_ns;
	uint64_t entry;
};

enum lineage_verdict {
	LINEAGE_FITS, /* or the cluster has no record that could tell */
	LINEAGE_DIVERGED,
	LINEAGE_UNANSWERED,
};

/* Gives the mark of a file that was opened. */
struct lineage_mark lineage_of(const struct history_records *records);
/* Whether a file that was just opened may follow the mark. Moves to the marked record, if the file has that. */
[[nodiscard]] bool lineage_continues(struct lineage_mark mark, struct history_records *records);
/* Compares a file's mark with the cluster's log. After LINEAGE_UNANSWERED, *error is for remote_fail. */
[[nodiscard]] enum lineage_verdict lineage_check(struct remote *remote, uint32_t log, struct lineage_mark mark,
                                                 int *error);

#endif
