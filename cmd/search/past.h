/* past: lets a merge read its logs' history (cmd/history/history.h), for `clog read --history`.
 *
 * A source reads its history for as long as that has the next record, and then goes on in its lane. If the cluster has
 * trimmed that record, or cannot read it, the source lists the place again and returns to it. A saver stores records
 * before retention may trim them, so if the place still lacks the record, it is lost. That ends the search.
 *
 * So does a file that has diverged from the cluster (cmd/history/lineage.h). Each file is compared before any of its
 * records is given, and the last one again before the source goes on in its lane. */
#ifndef CLOG_CMD_SEARCH_PAST_H
#define CLOG_CMD_SEARCH_PAST_H

#include "cmd/history/playback.h"
#include "cmd/search/choice.h"

struct merge;
struct merge_source;

#define PAST_NOTICES_MAX 5U /* logs whose history gets a warning of its own */

enum past_result {
	PAST_RECORD,
	PAST_END,
	PAST_SEAM,    /* the source is to go on in its lane */
	PAST_AGAIN,   /* merge_handle has dealt with an error of the cluster */
	PAST_DAMAGED, /* the lane has failed with -EIO, and the history cannot make up for it */
	PAST_OUTAGE,  /* the place has failed, which may pass; the merge's `err` has the cause */
	PAST_FAILED,  /* likewise, for good */
};

/* The history of a search. Zero it, and set the first fields. */
struct past {
	/* The place is only the default from the user's file. The search then needs the cluster, and asks the place
	 * only for records that the cluster lacks. */
	bool is_default;
	const char *life; /* NULL, or the only life to read: CLUSTERID-LOGID, or CLUSTERID for any of its logs */
	uint64_t until_ns;
	/* For the caller to read, after past_open. */
	struct place place;
	bool is_life; /* the place is the folder of one life */
	/* Private. */
	struct life only;   /* that life */
	struct buffer logs; /* the names of the place's logs */
	unsigned notices;
};

/* A part of struct merge_source. */
struct past_source {
	struct playback *playback; /* NULL: the search has no history */
	bool is_current;           /* the next record is sought in the history, and not in the lane */
	bool is_alone;             /* the cluster is not asked about this log */
	bool seeks;                /* within past_seek */
	int refusal;               /* the lane's last error that sent the source to its history, */
	uint64_t refused;          /* and its offset */
	uint64_t compared;         /* the end of the last file that was compared with the cluster */
};

/* Except where noted, the calls that return int give CLOG_OK, or another status with a sentence. */

/* Call past_close only after CLOG_OK. */
int past_open(struct past *past, const char *place, struct clog_error *err);
void past_close(struct past *past);

/* ---- Choosing ---- */

/* Lists the place's logs for the next two calls, unless it is only the default. */
int past_list(struct past *past, struct clog_error *err);
bool past_matches(const struct past *past, const struct choice_item *item);
/* Adds a source for each log that the list chooses, and that only the place has. */
int past_add_logs(struct merge *merge, const char *list);
/* Adds a source for one such log. Fails if its life is not clear. `log` may be NULL if the place is a life's folder. */
int past_add_log(struct merge *merge, const char *log);
/* Gives a new source of the cluster its history. Does no I/O. */
int past_attach(struct merge *merge, struct merge_source *source);
void past_detach(struct merge_source *source);

/* ---- Reading ---- */

/* Like merge_seek, but also finds times in the history. With `warns`, it says where a range may begin before that. */
int past_seek(struct merge *merge, bool warns);
/* For a seek whose answer damage hides in the cluster. Returns true if the history has it, and sets `sought`. */
[[nodiscard]] bool past_finds(const struct merge *merge, struct merge_source *source);
/* For a read from offset 0, which the cluster may well have: names the log's other lives, if it has any. */
void past_warn_of_lives(struct merge *merge, const struct merge_source *source);
/* As lane_peek and lane_load, for a source whose history is current. */
[[nodiscard]] enum past_result past_peek(struct merge *merge, struct merge_source *source);
[[nodiscard]] enum past_result past_load(struct merge *merge, struct merge_source *source);
/* Makes the history current if it may have the record at which the lane has failed so. */
bool past_takes_over(struct merge_source *source, int error);
/* If the search wants all of the loaded record's file from there on, this gives the size of those bytes at the lane's
 * `data`, and makes the last one the lane's record. */
bool past_take_rest(struct merge_source *source, size_t *size);

#endif
