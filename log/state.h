/* What the files of the log room share: the log itself. Its parts: log.c asks and appends, open.c opens, and
 * the sub-folders do the rest. */
#ifndef CLOG_LOG_STATE_H
#define CLOG_LOG_STATE_H

#include "base/error/error.h"
#include "log/archive/archive.h"
#include "log/scrub.h"
#include "log/segment/segment.h"
#include "log/segment/summary.h"
#include "log/writing/reserve.h"

struct settle;

#define LOG_SUFFIX_STORE ".store"
#define LOG_SUFFIX_INDEX ".index"
#define LOG_SUFFIX_NEW ".new"
#define LOG_NAME_MAX 31u /* "/<20 digits>.index.new": more room than that no name needs */
#define LOG_PREPARED "prepared" LOG_SUFFIX_STORE
#define LOG_BASE "base" /* a cell: the log's end before the first segment, and the lowest offset shown */
#define LOG_BASE_SIZE 64u
#define LOG_INSTALL "install" /* the files of a new beginning, until the log has it */
#define LOG_INSTALL_STORE LOG_INSTALL LOG_SUFFIX_STORE
#define LOG_INSTALL_INDEX LOG_INSTALL LOG_SUFFIX_INDEX

/* Headers of frames that were read lately, one in the place of its entry modulo their number: records of a large batch
 * are far from theirs. */
#define LOG_HEADERS_KEPT 1024u

struct kept_header {
	uint64_t entry; /* 0: none */
	uint64_t term;
	uint64_t time_ns;
};

/* A frame that was appended and is not durable yet. */
struct pending {
	struct log_frame *frame;
	struct log_segment *segment;
	uint32_t position;     /* in the segment's store */
	struct log_tail after; /* the log's end just after it */
};

/* What the scrub's jobs have left in memory. */
struct scrubbed {
	struct log_cell note;            /* of the file with its place */
	uint64_t base_entry, head_entry; /* of the states that were last copied */
	bool base_lost;
	bool base_unreadable, head_unreadable; /* the disk has failed to read that state and its copy */
	uint64_t suspect_pack; /* in which a read has found damage; 0: none */
};

struct log {
	struct log_disk *disk;
	char *path;
	uint32_t segment_size;
	uint64_t reserve_size;
	uint32_t pool_size;
	bool bulk;
	bool read_only;
	bool copied; /* as in log_options, until log_accept_end */
	void (*state_cb)(void *arg, const void **data, size_t *size);
	void *arg;

	struct log_segment **segments; /* lowest first; the last one is written */
	size_t segment_count, segment_capacity;
	size_t unsealed_count; /* of those before the last one */
	struct log_segment *dropped; /* a list: gone, with files that a chore is to close */
	struct summaries summaries;

	uint64_t first_offset;      /* lowest that is shown; what is below it was trimmed */
	uint64_t first_stream;      /* where it begins in the joined stream */
	uint64_t kept_first_offset; /* as the file LOG_BASE has it */
	uint64_t final_entry;       /* later ones may yet be cut */
	struct log_cell base;       /* of that file */
	uint64_t stale_index;       /* first entry of the segment that went last, whose index is still there; 0: none */

	struct log_tail tail;    /* appended */
	struct log_tail durable; /* on disk */
	enum store_end end;      /* of the last store when the log was opened, until log_accept_end */
	struct log_last_write last_write;
	uint64_t stale_store;    /* first entry of the store that log_check_mixed names; 0: none */

	/* A queue: pending[pending_first .. pending_end). */
	struct pending *pending;
	size_t pending_first, pending_end, pending_capacity;

	struct log_term *terms;
	size_t term_count, term_capacity;
	uint64_t *configurations;
	size_t configuration_count, configuration_capacity;
	struct log_damage *damage;
	size_t damage_count, damage_capacity;

	struct archive archive;
	struct reserve reserve;
	struct scrubbed scrubbed;
	struct settle *settle; /* while the last store is read at a start */

	struct log_job *write; /* under way, or NULL */
	struct log_job *chore;
	struct log_job *verify;
	struct log_job *mend;
	bool prepared;             /* the file LOG_PREPARED is there */
	bool prepared_bare;        /* and is known to have no zeros */
	uint32_t round_size;       /* bytes: a moving average of recent rounds */
	bool chore_failed;         /* tried in vain; again when there is a new reason */
	bool no_space;             /* the disk's reserve is reached, or a chore found no room */
	bool space_untried; /* that may be over: a store was at hand meanwhile, so no chore has tried to prepare one */
	struct clog_error waits;   /* why what was appended cannot be written for now; code 0: it can */
	bool write_again;          /* it may be tried all the same */
	struct clog_error failure; /* code 0 while the log can be written */

	struct kept_header headers[LOG_HEADERS_KEPT];
	uint64_t reads; /* counts, for the segments' `used` */
	uint64_t cuts;  /* counts truncations and new beginnings: a read begun before may have seen what is gone */
};

/* The path of a file in the log's folder, whose name is at most LOG_NAME_MAX bytes. */
void log_file_path(char path[PATH_MAX], const char *folder, const char *name);
/* Writes a whole file by way of another name, and makes it durable. */
int log_file_save(struct log_disk *disk, const char *folder, const char *path, const unsigned char *bytes, size_t size);
/* Deletes what a log_file_save that failed may have left under the other name. */
void log_file_abandon(struct log_disk *disk, const char *path);
/* Reads exactly size bytes. -EBADMSG when the file ends before. */
int log_file_read(struct log_disk *disk, int handle, void *to, size_t size, uint64_t position);
/* The segment that is written, or NULL in an empty log. */
struct log_segment *log_last_segment(const struct log *log);
/* Whether that one is an overflow store (space.h), or otherwise ends before its full size. */
bool log_in_overflow(const struct log *log);
/* Adds a segment at the end; takes it on success. -ENOMEM. */
int log_add_segment(struct log *log, struct log_segment *segment);
/* Notes what the runs of terms and the list of configurations must know of an entry; log_note_reserve made room for it
 * (-ENOMEM). */
int log_note_reserve(struct log *log);
void log_note_entry(struct log *log, uint64_t entry, uint64_t term, enum log_type type);
/* Forgets what was noted of entries above this one. */
void log_forget_entries(struct log *log, uint64_t last);
/* Notes damage. -ENOMEM. */
int log_note_damage(struct log *log, const struct log_damage *damage);
/* Forgets that of a segment. */
void log_forget_damage(struct log *log, const struct log_segment *segment);
/* Call it when a repair has given a segment a new index. Corrects the position of a trim that damage had hidden. */
void log_trim_mended(struct log *log, const struct log_segment *segment);
/* Frees a segment that is not in the log any more, when its last read has ended. Closing a deleted file frees its blocks, and may
 * wait for the disk: so one with open files is left to a chore. */
void log_drop_segment(struct log *log, struct log_segment *segment);
/* Frees a list of such segments. Blocks. */
void log_destroy_dropped(struct log_disk *disk, struct log_segment *first);
/* The index of a segment, brought into memory; the segment must be pinned. -ENOMEM, -EBADMSG, or the disk's error. */
int log_load_index(struct log *log, struct log_segment *segment);
/* Makes room for one more element in an array. -ENOMEM. */
int log_reserve(void **array, size_t *capacity, size_t count, size_t element);
/* The segment that holds an entry; NULL when none does. */
struct log_segment *log_segment_of(const struct log *log, uint64_t entry);
/* The end of what is durable of a segment, in its store. */
uint64_t log_durable_position(const struct log *log, const struct log_segment *segment);
/* Whether a call failed because there is no room for what it does, on the disk or among the process's files: nothing is
 * broken, and it may be tried again. */
bool log_lacks(int rc);

#endif
