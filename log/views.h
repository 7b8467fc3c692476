/* Many logs in one: the second part of the library's manual, after log.h.
 *
 * Frames of version 2 say in *runs* which of the user's logs their records belong to, and at which offsets there. What
 * log.h calls a record's offset is then its *serial*: its number among all records. A log is a view that reads follow
 * (log_read.viewed). Records in frames of version 1 belong to log 0, at their serials. The user gives out ids and
 * offsets, and remembers where each log begins and ends. It never reuses an id, and once a frame has runs, it gives
 * runs to all later frames of records.
 *
 * Segments go from the head only. Before the user trims one that still has live records, it copies them into the
 * *archive*: files called packs, which hold records by log and offset, and no entries. */
#ifndef CLOG_LOG_VIEWS_H
#define CLOG_LOG_VIEWS_H

#include "log/log.h"

/* ---- Runs ---------------------------------------------------------------------------------------------------- */

#define LOG_RUNS_MAX 65535u              /* in a frame */
#define LOG_RUN_SIZE 28u                 /* bytes that one takes there */
#define LOG_RUN_VOID ((uint64_t)1 << 63) /* as an offset: the records belong to no log */

/* Records that follow each other both in a frame and in a log. */
struct log_run {
	uint32_t log;
	uint32_t count;    /* records, 1 at least */
	uint32_t size;     /* bytes of them */
	uint64_t offset;   /* of the first one in that log */
	uint64_t position; /* of its first byte in that log's stream */
};

/* Adds runs to a frame that is not closed, which makes it one of version 2. When it is closed they must cover all its
 * records, in order. log_frame_add_frame does not copy them. -ENOBUFS, -ENOMEM: nothing is added. */
int log_frame_add_runs(struct log_frame *frame, const struct log_run *runs, uint32_t count);
/* Gives the runs, borrowed from the frame. Returns their count. */
uint32_t log_frame_runs(const struct log_frame *frame, const struct log_run **runs);
/* Reads the header and the runs of a durable entry, checked, also where its records are damaged. The caller frees
 * *runs. Returns their count, or an error as log_read_frame. May block. */
int log_read_runs(struct log *log, uint64_t entry, struct log_header *header, struct log_run **runs);

/* ---- Attributes ---------------------------------------------------------------------------------------------- */

/* A record may carry *attributes*: bytes that mean nothing to the library, and are no part of a stream. */
#define LOG_ATTRIBUTES_SIZE_MAX ((64u << 10) + 32u) /* bytes of a record's; before frames of version 4, 64 KiB */

/* Gives attributes to the record that was last added to a frame, once. The frame needs runs, and gets version 3.
 * -EMSGSIZE, -ENOBUFS, -ENOMEM: nothing is added. */
int log_frame_add_attributes(struct log_frame *frame, struct log_bytes attributes);
/* As log_frame_add, with a newline after the bytes. */
int log_frame_add_line(struct log_frame *frame, const void *data, size_t size);
/* As log_frame_fits, for records that have so many bytes of attributes in all. */
bool log_frame_fits_attributes(const struct log_frame *frame, size_t size, size_t count, size_t attributes_size);
/* Makes room for such records: adding them and their attributes will not fail for lack of it. -ENOBUFS, -ENOMEM. */
int log_frame_reserve(struct log_frame *frame, size_t size, size_t count, size_t attributes_size);
/* Bytes that the attributes take in a frame; 0 when no record has any. */
uint32_t log_frame_attributes_size(const struct log_frame *frame);
/* The attributes of all records of a frame, borrowed until it changes; and those of the next record among them. */
struct log_bytes log_frame_notes(const struct log_frame *frame);
struct log_bytes log_notes_next(struct log_bytes *notes);
/* The attributes of the record whose bytes log_read_next gave; size 0: it has none, or the read did not ask. */
struct log_bytes log_read_attributes(const void *data);

/* Bytes of attributes. */
struct log_attributes_stat {
	uint64_t bytes, alive_bytes;
};
/* Estimates the attributes in the segments that begin at or before an entry, in a bounded time. A log's records are
 * alive from the offset on that floor_cb gives. */
void log_attributes_stat(const struct log *log, uint64_t entry, uint64_t (*floor_cb)(const void *arg, uint32_t id),
                         const void *arg, struct log_attributes_stat *stat);

/* ---- Packs --------------------------------------------------------------------------------------------------- */

#define LOG_PACK_SIZE_MAX (16u << 20) /* bytes, with compression and without */

/* A pack that is being filled. It belongs to no log, so any one thread at a time may use it. */
struct log_pack;

/* Creates an empty one. -ENOMEM. */
int log_pack_create(struct log_pack **pack);
/* NULL is allowed. */
void log_pack_destroy(struct log_pack *pack);
/* Adds a copy of a record that begins at a position of its log's stream. A log's records take least room when they are
 * added one after the other. -EMSGSIZE, -ENOBUFS, -ENOMEM: nothing is added. */
int log_pack_add(struct log_pack *pack, uint32_t log, uint64_t position, const struct log_record *record,
                 const void *data, struct log_bytes attributes);
/* From now on each block of its records is compressed when it ends, if that makes it smaller. log_pack_add may then
 * take milliseconds. Version 0.3.0 and before cannot read a pack with such a block. */
void log_pack_compress(struct log_pack *pack);
/* Ends the last block, which otherwise stays plain. */
void log_pack_end_block(struct log_pack *pack);
/* Bytes that log_pack_encode needs; 0 while it has no record. */
size_t log_pack_size(const struct log_pack *pack);
/* About the same without compression. */
size_t log_pack_plain_size(const struct log_pack *pack);
/* Encodes it as it goes to disk and to other members. */
void log_pack_encode(const struct log_pack *pack, void *data);
/* Checks every byte of an encoded pack. -EBADMSG, -EPROTONOSUPPORT, -ENOMEM. */
int log_pack_check(const void *data, size_t size);

/* ---- The archive --------------------------------------------------------------------------------------------- */

/* Consecutive records of a log. */
struct log_span {
	uint32_t log;
	uint64_t offset, next_offset;
	uint64_t position, next_position; /* in its stream */
};

/* Takes a chore that checks an encoded pack and makes it durable; on success the job owns the data, which came from
 * malloc. Its records then replace those that the archive had at their offsets, and chores delete packs of which
 * nothing is left. base: 0, or the entry of a log_install_begin to come that the pack is for. Until the log begins
 * there the pack is *provisional*: log_open deletes it, it replaces no undamaged record of a pack with a lower base,
 * and no merge is due. The job's error is not final. -EBUSY while a chore is out or the log is being cut or
 * installed, -EROFS, -ENOMEM, or the failure. */
int log_archive_begin(struct log *log, void *data, size_t size, uint64_t base, struct log_job **job);
/* The highest base of a provisional pack; 0 when there is none. */
uint64_t log_archive_provisional(const struct log *log);
/* Gives up the provisional packs. */
void log_archive_abandon(struct log *log);
/* Drops a log's records below an offset, which is at that position; UINT64_MAX: all. In memory: after log_open they may
 * be back, until the user says it again. */
void log_archive_trim(struct log *log, uint32_t id, uint64_t offset, uint64_t position);
/* Gives the ends of what the archive has of the lowest log at or above the id; there may be holes. False when there is
 * none. */
bool log_archive_first(const struct log *log, uint32_t id, struct log_span *span);
/* Narrows a span's offsets to its first stretch that the archive lacks, or that a read found damaged. False: there is
 * none. */
bool log_archive_lacks(const struct log *log, struct log_span *span);
/* Chooses packs that are mostly dead, or too many small ones, with up to about pack_size plain bytes alive, and gives
 * what is alive in them: once that is archived again, they go. The caller frees *spans. Returns the count, 0 when no
 * merge is due, or -ENOMEM. */
int log_archive_sparse(struct log *log, size_t pack_size, struct log_span **spans);

struct log_archive_stat {
	uint64_t bytes, alive_bytes; /* of the packs */
	uint64_t plain_bytes;        /* that they would have without compression */
	uint32_t packs;
	uint32_t unreadable; /* packs that log_open could not read. It keeps them, and undoes log_trim where it can */
};
/* Gives it. */
void log_archive_stat(const struct log *log, struct log_archive_stat *stat);

/* Gives the end of the first segment that has its state, and records that log_trim has not hidden. False
 * unless it is sealed. */
bool log_head(const struct log *log, struct log_tail *end);

#endif
