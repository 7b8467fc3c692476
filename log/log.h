/* log: the commit log library.
 *
 * A log is a folder of segments. A segment is a store (frames of records, written once and in order) and an index
 * (where each record is). A frame is what is written, replicated and checked as a whole: one Raft entry, holding a
 * batch of records, or a control command, a barrier or a configuration. Entries are numbered from 1, records from
 * offset 0; only frames of type LOG_RECORDS take offsets. docs/internals/formats.md has the bytes, and views.h the calls
 * that keep many logs in one.
 *
 * The library knows neither Raft nor an event loop. Its threads are its owner's: every function here belongs to one
 * owner thread, but for log_job_run and log_read_run, which touch nothing but their job or read and files, and may run
 * on any thread. What may block is split in three so that the owner never has to: begin (memory only), run (files, any
 * thread), end (memory only).
 *
 * Errors are negative errno. A failed write or sync is final: the log refuses every later append with that same error
 * and its sentence (log_failure); reads of what was durable go on. A page that the disk cannot read (EIO) is reported and
 * repaired like a wrong checksum, but is no proof that anything is lost (scrub.h). */
#ifndef CLOG_LOG_LOG_H
#define CLOG_LOG_LOG_H

#include "log/disk.h"

#include <stddef.h>
#include <stdint.h>

struct clog_error;

/* ---- Limits -------------------------------------------------------------------------------------------------- */

#define LOG_RECORD_SIZE_MAX 1044480u         /* bytes in a record: 255 pages */
#define LOG_FRAME_SIZE_MAX (16u << 20)       /* bytes in a frame; holds 1 MiB of one-byte records after a long line */
#define LOG_SESSIONS_MAX 4096u               /* rows of sessions in a frame */
#define LOG_SEGMENT_SIZE_MIN (16u << 10)     /* bytes in a store */
#define LOG_SEGMENT_SIZE_DEFAULT (64u << 20) /* bytes in a store */
#define LOG_SEGMENT_SIZE_MAX (1u << 30)      /* bytes in a store */
#define LOG_STATE_SIZE_MAX (16u << 20)       /* bytes of the user's state in a footer */
#define LOG_ROUND_SIZE_MAX (32u << 20)       /* bytes written between two syncs, but for one frame that is larger */
#define LOG_LARGE_ROUND_SIZE (128u << 10)    /* bytes of an average round from which stores get space without zeros */
#define LOG_POOL_SIZE_DEFAULT (64U << 20)    /* bytes of memory for the indexes of sealed segments */
#define LOG_STORES_OPEN_MAX 64u              /* stores and indexes that are kept open for reading */
/* Descriptors that a log uses at most, besides two for each read under way: the stores above, the one that is written, and
 * the files and folders of one job of each kind. */
#define LOG_FILES_MAX (LOG_STORES_OPEN_MAX + 16u)

/* ---- Frames -------------------------------------------------------------------------------------------------- */

enum log_type {
	LOG_RECORDS = 1,       /* a batch of user records; takes offsets */
	LOG_CONTROL = 2,       /* a command to the machine above */
	LOG_BARRIER = 3,       /* nothing; a new leader's first entry */
	LOG_CONFIGURATION = 4, /* the members */
};

/* What a frame's header says. */
struct log_header {
	uint64_t entry;        /* Raft's index, from 1 */
	uint64_t term;         /* Raft's term */
	uint64_t first_offset; /* of the first record; for other types, of the next record to come */
	uint64_t stream_size;  /* bytes of all records before it, trimmed ones counted */
	uint64_t commit;       /* the entry that the leader knew committed when it made the frame */
	uint64_t time_ns; /* when the frame was made, in ns since 1970, by its maker's clock: any time may follow */
	uint32_t size;    /* bytes of the whole frame */
	uint32_t count;   /* items in it: of LOG_RECORDS the records, else 0 or 1 */
	uint32_t chain;   /* checksum of this header, which the next frame carries */
	enum log_type type;
	bool extended; /* version 2 or later: its records have runs (views.h), or older programs must not take it */
	/* The least version of an extended frame, or 0. Attributes need 3; otherwise it only keeps older programs out. */
	uint8_t version;
};

/* A frame: first filled with items, then closed, then appended; or read back from a log. Counted references, all
 * taken and dropped on the owner's thread. */
struct log_frame;

/* The end of a log: what a frame that is appended next must follow. */
struct log_tail {
	uint64_t entry;       /* the last entry, 0 in an empty log */
	uint64_t term;        /* its term */
	uint64_t next_offset; /* of the next record */
	uint64_t stream_size; /* bytes of all records up to here, trimmed ones counted */
	uint64_t time_ns;     /* of the last frame */
	uint32_t chain;       /* checksum of the last frame's header, 0 in an empty log */
};

/* Creates an empty frame with one reference. */
int log_frame_create(struct log_frame **frame);
struct log_frame *log_frame_ref(struct log_frame *frame);
/* Drops a reference; the last one frees. NULL is allowed. */
void log_frame_unref(struct log_frame *frame);
/* Adds a copy of an item to a frame that is not closed. -EMSGSIZE when the item is over LOG_RECORD_SIZE_MAX, -ENOBUFS
 * when the frame would be over LOG_FRAME_SIZE_MAX (nothing is added), -ENOMEM. */
int log_frame_add(struct log_frame *frame, const void *data, size_t size);
/* Adds count items that lie one after the other in data, all or none; sizes has the size of each. Errors as above. */
int log_frame_add_many(struct log_frame *frame, const void *data, const uint32_t *sizes, uint32_t count);
/* Adds all items of another frame, closed or not, with their checksums as they are. -ENOBUFS, -ENOMEM: nothing is
 * added. */
int log_frame_add_frame(struct log_frame *frame, const struct log_frame *from);
/* A run of records of a frame that came under one session: the first of them has the sequence, the next ones follow. */
struct log_session {
	uint64_t session; /* 0: of none */
	uint64_t sequence;
	uint32_t count; /* records */
};
/* Adds a row to a frame that is not closed. Rows stand for the records in order: the first row for the first `count`
 * records and so on; records past the rows have no session. Only a frame of LOG_RECORDS may be closed with rows, and
 * with no more records in them than it has. -ENOBUFS when the frame would be over LOG_FRAME_SIZE_MAX or has
 * LOG_SESSIONS_MAX rows (nothing is added), -ENOMEM. */
int log_frame_add_session(struct log_frame *frame, const struct log_session *row);
/* Rows added so far. */
uint32_t log_frame_sessions(const struct log_frame *frame);
/* Gives row i of a frame, closed or not; i < rows. */
void log_frame_session(const struct log_frame *frame, uint32_t i, struct log_session *row);
/* True when count items of size bytes in all would still fit. */
bool log_frame_fits(const struct log_frame *frame, size_t size, size_t count);
/* Closes the frame: it becomes the entry after tail. Of header, the term, type, commit, time_ns, extended and version are
 * read. */
void log_frame_close(struct log_frame *frame, const struct log_tail *tail, const struct log_header *header);
/* Makes a closed frame of bytes that came from elsewhere: the first whole frame in them, every byte checked. *used gets
 * its size, 0 on an error. -EBADMSG, -EPROTONOSUPPORT, -ENOMEM. */
int log_frame_parse(struct log_frame **frame, const void *data, size_t size, size_t *used);
/* Gives the header of the frame that the bytes begin with; of the rest nothing is checked but that it is there. -EBADMSG,
 * -EPROTONOSUPPORT. */
int log_frame_peek(const void *data, size_t size, struct log_header *header);
/* The bytes of a closed frame, as they go to disk and to peers; borrowed from it. */
const void *log_frame_bytes(const struct log_frame *frame, size_t *size);
/* The header of a closed frame. Valid as long as the frame. */
const struct log_header *log_frame_header(const struct log_frame *frame);
/* Gives item i of a closed frame, borrowed from it; i < count. Linear in i: items are found by walking. */
void log_frame_item(const struct log_frame *frame, uint32_t i, const void **data, uint32_t *size);
/* Items and their bytes added so far. */
uint32_t log_frame_count(const struct log_frame *frame);
size_t log_frame_data_size(const struct log_frame *frame);
/* Bytes that the whole frame has, or would have if it were closed now. */
uint32_t log_frame_size(const struct log_frame *frame);

/* ---- Opening and closing ------------------------------------------------------------------------------------- */

struct log_options {
	struct log_disk *disk; /* borrowed while the log is open */
	const char *path;      /* the folder, a path of up to 4,064 bytes; made when it is not there; copied */
	uint32_t segment_size; /* bytes, LOG_SEGMENT_SIZE_MIN to _MAX; 0 means LOG_SEGMENT_SIZE_DEFAULT */
	/* Bytes of the disk to leave free: with less, no segment is prepared and none begun, and appends that need one
	 * are refused with -ENOSPC. Reading and trimming go on: see space.h. */
	uint64_t reserve_size;
	/* Bytes of memory for the indexes of sealed segments; 0 means LOG_POOL_SIZE_DEFAULT. The directories of packs
	 * (views.h) get half as much again, without limit in a log that is `bulk` or `read_only`. Beyond that, the
	 * least recently used are evicted, and a read has to search their files. */
	uint32_t pool_size;
	/* For a log that is filled at once, such as a backup's: no segment is prepared, and no store filled with zeros before it is
	 * written. That halves what is written; a sync takes longer, and a full disk is a failure. */
	bool bulk;
	/* Nothing is written, and only what the durable mark names is seen: for a log that may be in use elsewhere. */
	bool read_only;
	/* Old files may have been copied over the folder: log_open looks for signs of that (log_check_mixed). */
	bool copied;
	/* Asked when a segment is full, for the state of the log's user just then, which goes into the segment's
	 * footer: at most LOG_STATE_SIZE_MAX bytes, borrowed until it is next asked. NULL allowed. */
	void (*state_cb)(void *arg, const void **data, size_t *size);
	void *arg;
};

struct log;

/* Opens the log in a folder, or makes an empty one. Reads the last segment in full and of the others the index's end
 * (an index that is missing or wrong is made again from its store). Cuts a torn tail: what is invalid beyond the
 * durable mark. What is invalid below it is corruption: it is never cut, log_damage tells of it, and everything else
 * can be read. -EBADMSG, with the file and the place in err, when a file is missing or so damaged that not even that is
 * known: nothing is changed. -EPROTONOSUPPORT for a newer format, -EINVAL for a bad option, -ENAMETOOLONG, -EFBIG when the
 * process may not write files as large as a segment's (ulimit -f), or the disk's error.
 * Blocks, for up to LOG_PATIENCE_MS longer if a page cannot be read. */
int log_open(struct log **log, const struct log_options *options, struct clog_error *err);
/* Frees the log. Every job and read has ended before. Does not sync: what was not durable may be lost. NULL allowed. */
void log_close(struct log *log);

/* ---- Appending ----------------------------------------------------------------------------------------------- */

/* Gives the end of the log, appended frames that are not yet durable included. */
void log_tail(const struct log *log, struct log_tail *tail);
/* 0 when a frame of that size can be appended; -ENOSPC when it would need a segment that the disk has no room for (see
 * log_options), -EROFS in a log that was opened read-only, or the error of the failure that made it so. */
int log_room(const struct log *log, uint32_t frame_size);
/* Whether a closed frame is one that can be appended after that end. */
bool log_frame_follows(const struct log_frame *frame, const struct log_tail *tail);
/* Appends a closed frame: it must follow log_tail's. Memory only; takes a reference until the frame is durable. The
 * bytes go to disk with the next job of log_write_begin. -EINVAL when it does not follow, -ENOMEM, or as log_room. */
int log_append(struct log *log, struct log_frame *frame, struct clog_error *err);

/* The frame of an entry that is appended and still in memory because it is not durable yet; borrowed until the next
 * log_job_end or truncation. NULL when it is not there. */
struct log_frame *log_pending_frame(const struct log *log, uint64_t entry);

/* Blocking work taken out of the log: run it on any thread, then end it on the owner's. */
struct log_job;

/* Takes a job that writes what was appended since the last one and syncs it: at most one at a time. Gives NULL in *job
 * when there is nothing to write. With idle, also when all is written but the durable mark is behind. */
int log_write_begin(struct log *log, bool idle, struct log_job **job);
/* Takes a job that keeps the log in order, off the hot path: sealing a full segment (its index written), preparing the
 * next one (its space, synced), or deleting one that was trimmed. At most one at a time, and none while a job of
 * log_truncate_begin or log_install_begin is out. NULL when there is nothing to do, also after one failed, until there is
 * a new reason to try: another segment, a trim, or a scrub of a full segment that is not sealed. */
int log_chore_begin(struct log *log, struct log_job **job);
/* Lets chores be tried again after one failed, and writes that wait (log_waits): when the disk may have room again, say. */
void log_chore_retry(struct log *log);
/* 0, or why what was appended cannot be written for now, with its sentence in err: a segment could not be begun or grow, for
 * the disk is full (-ENOSPC, -EDQUOT), files may not be so large (-EFBIG), or too many are open (-EMFILE, -ENFILE). That
 * is no failure: the frames wait in memory until log_chore_retry, and log_room says -ENOSPC. */
int log_waits(const struct log *log, struct clog_error *err);
/* True for a job of log_write_begin, log_truncate_begin, log_install_begin or log_cell_begin: it belongs on the thread that
 * writes. */
bool log_job_writes(const struct log_job *job);
/* Does the job's work. Blocks; any thread. */
void log_job_run(struct log_job *job);
/* Takes the job's result into the log and frees it. A write job's success makes durable what it wrote, unless log_waits
 * says that some of it waits: log_durable tells how much. Returns the
 * job's error, with its sentence in err. Of a job that writes, and of a chore that deletes what was trimmed, it is
 * final (see the top); of other chores it is not: the log works on without. */
int log_job_end(struct log *log, struct log_job *job, struct clog_error *err);
/* Ends a job of log_truncate_begin or log_install_begin that has not run, as one that failed with -ECANCELED. */
void log_job_cancel(struct log *log, struct log_job *job);
/* Writes and syncs all that was appended, in the calling thread: begin, run and end until nothing is left. -EBUSY while a
 * job that writes is out; other errors as those of log_job_end and log_waits. */
int log_sync(struct log *log, struct clog_error *err);
/* Cuts the tail: the entry and all after it are gone, as if they had never been appended. In memory at once (it may
 * read a header and an index); gives in *job what has to be done on the disk before the next write job, or NULL. No job
 * may be out: -EBUSY. -EINVAL below what was trimmed, unless the entry is damaged; -EBADMSG when the one before it is. */
int log_truncate_begin(struct log *log, uint64_t entry, struct log_job **job, struct clog_error *err);
/* Trims the head: records below the offset are gone at once; the segments that hold nothing else are deleted by chores,
 * the last one kept. Going back is asking for nothing. -EINVAL past what is durable. May block, unless the offset is the end of a
 * segment. */
int log_trim(struct log *log, uint64_t offset, struct clog_error *err);
/* The same without reading: the caller knows where that record begins in the joined stream. */
int log_trim_at(struct log *log, uint64_t offset, uint64_t stream, struct clog_error *err);
/* Entries after this one may yet be cut: no segment that has some is deleted, though all its records are trimmed. Of a log
 * that is never told, all entries are final. */
void log_keep_after(struct log *log, uint64_t entry);
/* Where a log begins: what a member gets that is behind all that the others have kept. */
struct log_install {
	struct log_tail base; /* the log's end before its first entry */
	/* The lowest offset shown, and where it begins in the joined stream, as log_stat of the log that it comes from
	 * says; past the base, records come and are hidden. */
	uint64_t first_offset;
	uint64_t first_stream;
	const void *state; /* of the log's user at base.entry: log_state gives it back; borrowed for the call */
	size_t state_size; /* at most LOG_STATE_SIZE_MAX */
};
/* Throws the whole log away, whatever its end is: it is empty and begins after install->base. In memory at once; gives
 * in *job what has to be done on the disk before the next write job (it counts as a job that writes). Reads that are
 * under way end with what they had found, or with -ESTALE or -ENOENT. A crash during the job leaves the old log whole,
 * or the new one; a job that failed likewise. No job may be out: -EBUSY. -EINVAL when the log has the base's entry, of
 * the same term (then it needs no new beginning), when it begins at or after it itself, when offsets that a trim has
 * hidden would be given again, or when the state is too large. -ENOMEM, -EROFS, or the failure. */
int log_install_begin(struct log *log, const struct log_install *install, struct log_job **job, struct clog_error *err);
/* Takes a job that reads the segment that holds the entry (or the first one) and checks every byte of it. *next gets
 * the first entry of the segment after it, 0 after the last. What is damaged is in log_damage after log_job_end, whose
 * error is of the reading, not of what was read. One at a time, besides other jobs: NULL while one is out. */
int log_verify_begin(struct log *log, uint64_t entry, struct log_job **job, uint64_t *next);
struct log_damage;
/* Takes a job that writes whole frames over damage: data, which is copied, is the frames of exactly the entries
 * damage->first_entry to last_entry, as other members have them. One at a time, besides other jobs, but for a chore that
 * seals that segment: -EBUSY. -EINVAL when that is no damage of the log (log_damage). -EBADMSG when the frames are not
 * the ones that belong there: every byte of them is checked, and that they fill the place. Whether they follow the frame
 * before and lead to the one after is seen when the job reads the store, before it writes: then -EBADMSG comes of
 * log_job_end. The error of such a job is not final: the damage stays. When it succeeds the damage is gone from
 * log_damage, which now tells what else is damaged in that segment, and the records are read. A crash at any point
 * leaves damage or the mended frames. -ENOMEM, -EROFS, or the failure. */
int log_mend_begin(struct log *log, const struct log_damage *damage, const void *data, size_t size,
                   struct log_job **job, struct clog_error *err);
/* The last durable entry. */
uint64_t log_durable(const struct log *log);
/* 0, or the error that made the log read-only, with its sentence in err. */
int log_failure(const struct log *log, struct clog_error *err);

/* ---- Asking -------------------------------------------------------------------------------------------------- */

struct log_stat {
	uint64_t first_entry;  /* lowest entry kept, or the next one in an empty log */
	uint64_t first_offset; /* lowest offset kept */
	uint64_t stream_begin; /* position of its first byte in the joined stream */
	uint64_t bytes;        /* of the stores in use */
	uint32_t segments;
};
/* Gives it. Takes longer the more segments there are. */
void log_stat(const struct log *log, struct log_stat *stat);
/* Gives the lowest offset kept and where it begins in the joined stream, as log_stat does, at once: for each read. */
void log_begin(const struct log *log, uint64_t *first_offset, uint64_t *stream_begin);
/* Gives the log's end before its first entry kept: all zeros in a log that was never trimmed. */
void log_base(const struct log *log, struct log_tail *base);
/* The oldest segment, which a trim to its next_offset would delete. If it has lost its state, this includes the
 * segments that it can only be deleted with (log_stateless). */
struct log_oldest {
	uint64_t next_offset; /* after its last record */
	uint64_t bytes;       /* of its store */
	/* Of its last entry; or, when that is lower, of a later segment's: the clock was ahead, and was set right. */
	uint64_t time_ns;
};
/* Gives it. False when there is none but the one that is written. */
bool log_oldest(const struct log *log, struct log_oldest *oldest);
/* Gives the log's end just after an entry, as log_tail does for the last. Only for entries not yet durable and the last
 * durable one: -ENOENT else. */
int log_after(const struct log *log, uint64_t entry, struct log_tail *tail);
/* The last entry of type LOG_CONFIGURATION at or below an entry; 0 when there is none. */
uint64_t log_configuration(const struct log *log, uint64_t entry);

/* Runs of entries of one term, lowest first. */
struct log_term {
	uint64_t last_entry; /* of the run */
	uint64_t term;
};
/* The term of an entry; of the one before the first kept, too. 0 when it is not known. */
uint64_t log_term(const struct log *log, uint64_t entry);
/* Gives the runs; borrowed until the log changes. Returns their count. */
size_t log_terms(const struct log *log, const struct log_term **terms);

/* Reads from the footers the newest state of the log's user that is of an entry at or below this one. *data is the
 * caller's to free. -ENOENT when there is none, -ENOMEM, or the disk's error. May block. */
int log_state(struct log *log, uint64_t entry, uint64_t *state_entry, void **data, size_t *size);

/* The last entry of the first full segment whose state is not known: it was full when the log was closed, or its footer
 * was lost. 0 when there is none. In a log that has a state_cb such a segment is trimmed only together with a
 * later one that has its state. */
uint64_t log_stateless(const struct log *log);
/* The same, among the segments that end at that entry or later. */
uint64_t log_stateless_from(const struct log *log, uint64_t entry);
/* Gives the state at the end of such a segment: it goes into its footer with the next chores. -EINVAL when there is no
 * such segment, -ENOMEM, or the disk's error. May block. */
int log_set_state(struct log *log, uint64_t entry, const void *data, size_t size);

/* A stretch of a store that is damaged: what it held cannot be read. */
struct log_damage {
	uint64_t segment;                   /* the first entry of the segment: the store's name */
	uint64_t position, size;            /* in the store, bytes */
	uint64_t first_entry, last_entry;   /* that it touches */
	uint64_t first_offset, next_offset; /* of the records in these, some of which may be whole */
};
/* Gives the damage that opening and verifying have met; borrowed until the log changes. Returns the count. */
size_t log_damage(const struct log *log, const struct log_damage **damage);
/* Whether that damage touches the entry. */
bool log_is_damaged(const struct log *log, uint64_t entry);

/* ---- Reading ------------------------------------------------------------------------------------------------- */

/* Borrowed bytes. */
struct log_bytes {
	const void *data;
	uint32_t size;
};

struct log_record {
	uint64_t offset;
	uint64_t entry;
	uint64_t term;
	uint64_t time_ns;
	uint32_t size;   /* bytes */
	uint32_t crc32c; /* of its bytes */
};

enum log_read_kind {
	LOG_READ_STAT,   /* a record's offset, entry, term, time_ns and size (crc32c is 0) */
	LOG_READ_RECORD, /* the same, and its bytes */
	LOG_READ_STREAM, /* bytes of the joined stream */
	LOG_READ_RANGE,  /* records from an offset on, for log_read_next */
	LOG_READ_FRAMES, /* whole frames from an entry on, as bytes, for log_frame_parse */
	LOG_READ_LOCATE, /* as STAT, of the record that has the byte at a position; viewed reads only */
	/* Viewed reads only: a block (blocks.h) with the record at the offset. That is the archive's block as it is
	 * stored, whatever the size, if it lies between begin_offset and end_offset. Otherwise it begins with that
	 * record. */
	LOG_READ_BLOCK,
	LOG_READ_STATE, /* the user's state at an entry: the base, or the end of a sealed segment. It always has to wait */
};

struct log_segment;
struct log_index;
struct runs;
struct segment_search;
struct pack_search;
struct unpacked;

/* Private: the terms that the frames of a read must have (segment/expect.h). Most reads need only the last run. */
struct log_expected {
	struct log_term *earlier;
	size_t count, capacity;
	struct log_term last;
};

/* One read. The caller zeroes it once, sets kind and what it asks for, and may use it again and again: the buffer in it
 * grows as needed and is kept. log_read_finish frees it. */
struct log_read {
	enum log_read_kind kind;
	uint64_t offset;   /* asked: the record (STAT, RECORD), or the first one (RANGE) */
	uint64_t begin_offset, end_offset; /* asked: no record outside these (BLOCK) */
	uint64_t position; /* asked: the first byte in the joined stream (STREAM) */
	uint64_t entry;    /* asked: the first one (FRAMES), or that of the state */
	uint32_t size;     /* asked: bytes at most, up to LOG_READ_SIZE_MAX; of RANGE and FRAMES at least one comes */
	/* Asked: offsets and positions are those of one log (views.h), whose records are looked for in the archive and in all
	 * segments, trimmed or not: -ENOENT where none has them. attributes: records come with theirs. */
	bool viewed, attributes;
	uint32_t log;
	uint8_t tag; /* the caller's; the library ignores it */
	void (*done)(void *arg, struct log_read *read); /* likewise: for a read that comes back from another thread */
	void (*then)(struct log_read *read); /* is called at the end of a run that succeeds, on its thread; or NULL */

	int status;               /* the answer: 0 or an error */
	bool unreadable;          /* with an error: the disk has failed to read, so the bytes may be whole */
	struct log_record record; /* the answer (STAT, RECORD) */
	const void *data;         /* the answer (but STAT): borrowed from the read until its next use */
	uint32_t data_size;       /* bytes there; fewer than asked where a segment or what is in memory ends */
	uint32_t record_count;    /* the answer (RANGE, BLOCK): records there */
	uint64_t record_stream;   /* the answer, if viewed: the position of the first record's first byte */
	struct log_bytes record_attributes; /* the answer, if asked (STAT, RECORD, LOCATE): borrowed like data */
	/* If it reads a compressed block of the archive, the offset after that block; else 0. Known from log_read_begin
	 * on, unless the run has to search for the block. */
	uint64_t compressed_end;

	/* private */
	struct segment_search *segment_search; /* the run has to find the segment, */
	struct pack_search *pack_search;       /* or the pack */
	struct runs *outline;                  /* of the segment, for a lazy read */
	bool has_runs;                         /* the segment's index has runs */
	struct log_pack_file *pack; /* with block: it reads from the archive */
	const struct log_block *block;
	struct unpacked *unpacked; /* that block, if it is compressed */
	bool as_stored;            /* BLOCK: that block is the answer; */
	struct log_record last;    /* or else the last record that was added, */
	uint32_t block_stream_size; /* and the bytes of all */
	struct log_extent *extents; /* the plan of a viewed read from a segment */
	size_t extent_count, extent_capacity;
	struct log_disk *disk;
	const char *folder;
	bool read_only;
	unsigned char *map; /* of the store */
	uint32_t map_size;  /* 0: there is none */
	uint32_t scattered; /* extents that a map would have gathered */
	bool lazy;          /* it may do without loading the index */
	int index_handle;   /* of its file, or -1 */
	uint64_t state_index; /* STATE: the first entry of the segment whose index has it; */
	uint32_t state_chain; /* and the checksum of the entry's header */
	uint32_t lazy_cost; /* of that, in system calls */
	struct log_expected expected;
	bool was_cut;      /* the store has had other frames than its present ones */
	bool header_known; /* record has what is in the frame's header */
	struct log_segment *segment;
	struct log_index *index;                  /* loaded by the run, or NULL */
	uint64_t frame_position, record_position; /* in the store; frame_position is 0 until they are known */
	uint64_t skip;                            /* bytes of that record before the position asked */
	uint64_t limit;                           /* of the store: nothing durable beyond */
	uint64_t cuts;                            /* of the log, when it began */
	int handle;                               /* of the store */
	unsigned char *buffer;
	size_t buffer_size;
	unsigned char *out;
	size_t out_size;
	unsigned char *notes; /* the buffer for attributes */
	size_t notes_size;
};
#define LOG_READ_SIZE_MAX (1u << 20)

/* Finds out where to read; pins the segment. Only what is durable can be read: -ENOENT at or past it, -ESTALE below the
 * first kept. On an error there is nothing to end. If a viewed read has to search evicted files (pool_size), a missing
 * record may instead be -EBADMSG from log_read_end, and one that has moved meanwhile is -ESTALE. */
int log_read_begin(struct log *log, struct log_read *read);
/* Reads and checks. !wait: never blocks, sets status to -EAGAIN where it would have to; run it again with wait on a
 * thread that may block. Any thread. Sets status: 0, -EBADMSG when a checksum fails or a frame's term is not log_term's
 * (no byte is given), -EIO, -ENOMEM. Of a record whose bytes are damaged STAT gives the right answer or -EBADMSG. */
void log_read_run(struct log_read *read, bool wait);
/* Goes through the answer of a RANGE: *position is 0 at first. Gives the next record and its bytes; false at the
 * end. */
bool log_read_next(const struct log_read *read, uint32_t *position, struct log_record *record, const void **data);
/* Unpins. Returns status. data stays valid until the read is used again. */
int log_read_end(struct log *log, struct log_read *read);
/* Frees the buffers. */
void log_read_finish(struct log_read *read);

/* Reads a whole frame by its entry, from memory while it is being written, else from its store, checked. The caller
 * drops the reference. -ENOENT, -EBADMSG, -ENOMEM or the disk's error. May block. */
int log_read_frame(struct log *log, uint64_t entry, struct log_frame **frame, struct clog_error *err);

#endif
