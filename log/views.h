/* Many logs in one: the second part of the library's manual, after log.h.
 *
 * Frames of version 2 have *runs*, which give each record's log and its offset in that log. The offset of log.h is then
 * called the record's *serial*: its number among the records of all logs. A *viewed* read (log_read.viewed) sees just
 * one log. Records in frames of version 1 belong to log 0, at their serials. The user gives out ids and offsets, and
 * remembers where each log begins and ends. It never reuses an id, and once a frame has runs, it gives runs to all
 * later frames of records.
 *
 * Segments are deleted only oldest first. Before the user trims one that still has live records, it copies them into
 * the *archive*: files called packs, which hold records by log and offset, and no entries. */
#ifndef CLOG_LOG_VIEWS_H
#define CLOG_LOG_VIEWS_H

#include "log/log.h"

/* ---- Runs ---------------------------------------------------------------------------------------------------- */

#define LOG_RUNS_MAX 65535u              /* runs in a frame */
#define LOG_RUN_SIZE 28u                 /* encoded bytes of one run */
#define LOG_RUN_VOID ((uint64_t)1 << 63) /* a run with this offset belongs to no log */

/* A run: records that are consecutive both in a frame and in one log. */
struct log_run {
	uint32_t log;
	uint32_t count;    /* number of records; at least 1 */
	uint32_t size;     /* total bytes of the records */
	uint64_t offset;   /* the first record's offset in that log */
	uint64_t position; /* the position of its first byte in that log's stream */
};

/* Adds runs to an open frame, which raises it to version 2. When the frame is closed, its runs must cover all its
 * records in order. log_frame_add_frame does not copy runs. After -ENOBUFS or -ENOMEM nothing is added. */
int log_frame_add_runs(struct log_frame *frame, const struct log_run *runs, uint32_t count);
/* Gives the runs, borrowed from the frame. Returns their count. */
uint32_t log_frame_runs(const struct log_frame *frame, const struct log_run **runs);
/* Reads and checks the header and the runs of a durable entry, even if its records are damaged. The caller frees *runs.
 * Returns the number of runs, or an error as log_read_frame. May block. */
int log_read_runs(struct log *log, uint64_t entry, struct log_header *header, struct log_run **runs);

/* ---- Attributes ---------------------------------------------------------------------------------------------- */

/* A record may carry *attributes*: bytes that are opaque to the library, and not part of the log's stream. */
#define LOG_ATTRIBUTES_SIZE_MAX ((64u << 10) + 32u) /* bytes for one record; 64 KiB in frames before version 4 */

/* Attaches attributes to the record that was last added to a frame; call it at most once for each record. The frame
 * must have runs, and gets version 3. After -EMSGSIZE, -ENOBUFS or -ENOMEM nothing is added. */
int log_frame_add_attributes(struct log_frame *frame, struct log_bytes attributes);
/* As log_frame_add, with a newline after the bytes. */
int log_frame_add_line(struct log_frame *frame, const void *data, size_t size);
/* As log_frame_fits, for records whose attributes total attributes_size bytes. */
bool log_frame_fits_attributes(const struct log_frame *frame, size_t size, size_t count, size_t attributes_size);
/* Allocates memory for `count` records with these total sizes of data and attributes, so that adding them cannot run
 * out of space. Fails with -ENOBUFS or -ENOMEM. */
int log_frame_reserve(struct log_frame *frame, size_t size, size_t count, size_t attributes_size);
/* Bytes that the attributes take in a frame; 0 when no record has any. */
uint32_t log_frame_attributes_size(const struct log_frame *frame);
/* log_frame_notes gives the encoded attributes of all records of a frame, borrowed until the frame changes.
 * log_notes_next returns the next record's attributes from them, and advances *notes. */
struct log_bytes log_frame_notes(const struct log_frame *frame);
struct log_bytes log_notes_next(struct log_bytes *notes);
/* The attributes of a record, given the data pointer from log_read_next. Their size is 0 if the record has none, or if
 * the read did not ask for attributes. */
struct log_bytes log_read_attributes(const void *data);

/* Bytes of attributes: of all records, and of the live ones. */
struct log_attributes_stat {
	uint64_t bytes, alive_bytes;
};
/* Estimates the bytes of attributes in the segments that begin at or before `entry`, in bounded time. floor_cb gives
 * each log's lowest live offset. */
void log_attributes_stat(const struct log *log, uint64_t entry, uint64_t (*floor_cb)(const void *arg, uint32_t id),
                         const void *arg, struct log_attributes_stat *stat);

/* ---- Packs --------------------------------------------------------------------------------------------------- */

#define LOG_PACK_SIZE_MAX (16u << 20) /* bytes, both compressed and uncompressed */

/* A pack that is being built in memory. It is tied to no struct log, so any one thread at a time may use it. */
struct log_pack;

/* Creates an empty pack. Fails with -ENOMEM. */
int log_pack_create(struct log_pack **pack);
/* Frees the pack. NULL is allowed. */
void log_pack_destroy(struct log_pack *pack);
/* Copies a record into the pack; `position` is where it begins in its log's stream. A log's records take the least
 * space if they are added consecutively. After -EMSGSIZE, -ENOBUFS or -ENOMEM nothing is added. */
int log_pack_add(struct log_pack *pack, uint32_t log, uint64_t position, const struct log_record *record,
                 const void *data, struct log_bytes attributes);
/* Turns on compression: from now on each block is compressed when it ends, if that makes it smaller. log_pack_add may
 * then take milliseconds. Versions up to 0.3.0 cannot read a pack with a compressed block. */
void log_pack_compress(struct log_pack *pack);
/* Ends the pack's last block. Without this call, that block stays uncompressed. */
void log_pack_end_block(struct log_pack *pack);
/* The bytes that log_pack_encode needs; 0 for an empty pack. */
size_t log_pack_size(const struct log_pack *pack);
/* Roughly the size that the pack would have without compression. */
size_t log_pack_plain_size(const struct log_pack *pack);
/* Encodes the pack into log_pack_size bytes, in the format for the disk and for other members. */
void log_pack_encode(const struct log_pack *pack, void *data);
/* Checks every byte of an encoded pack. -EBADMSG, -EPROTONOSUPPORT, -ENOMEM. */
int log_pack_check(const void *data, size_t size);

/* ---- The archive --------------------------------------------------------------------------------------------- */

/* Consecutive records of a log. */
struct log_span {
	uint32_t log;
	uint64_t offset, next_offset;
	uint64_t position, next_position; /* the byte range of the records in the log's stream */
};

/* Creates a chore that checks an encoded pack and stores it durably. On success the job owns `data`, which must come
 * from malloc. The pack's records replace any that the archive had at their offsets, and later chores delete packs that
 * have no live records left. An error of the job does not stop the log.
 *
 * `base` is 0, or the base entry of the coming log_install_begin for which the pack was fetched. Until the log begins
 * at that entry, the pack is *provisional*: log_open deletes it, it replaces no intact record of a pack with a lower
 * base, and packs are not merged.
 *
 * -EBUSY during another chore, a truncation or an install; -EROFS, -ENOMEM, or the error of log_failure. */
int log_archive_begin(struct log *log, void *data, size_t size, uint64_t base, struct log_job **job);
/* The highest base entry of any provisional pack (see log_archive_begin); 0 if no pack is provisional. */
uint64_t log_archive_provisional(const struct log *log);
/* Discards the provisional packs, which were fetched for an install that has not happened. */
void log_archive_abandon(struct log *log);
/* Drops a log's archived records below `offset`, whose stream position is `position`; UINT64_MAX drops all. This
 * changes only memory, so the caller must repeat it after log_open. */
void log_archive_trim(struct log *log, uint32_t id, uint64_t offset, uint64_t position);
/* Finds the archived log with the lowest id at or above `id`, and gives the span from its first to its last archived
 * record, which may have holes. Returns false if no such log is archived. */
bool log_archive_first(const struct log *log, uint32_t id, struct log_span *span);
/* Narrows a span's offsets to the first range that is missing from the archive, or that a read found damaged. Returns
 * false if the archive has the whole span intact. */
bool log_archive_lacks(const struct log *log, struct log_span *span);
/* Chooses packs to merge: mostly dead ones, or small ones if there are too many, up to about pack_size uncompressed
 * live bytes. Gives their live records as *spans, which the caller frees. Once the caller has archived those again, the
 * old packs are deleted. Returns the number of spans, 0 if no merge is due, or -ENOMEM. */
int log_archive_sparse(struct log *log, size_t pack_size, struct log_span **spans);

struct log_archive_stat {
	uint64_t bytes, alive_bytes; /* the total size of the packs, and the share of live records in it */
	uint64_t plain_bytes;        /* the size that the packs would have without compression */
	uint32_t packs;
	uint32_t unreadable; /* packs that log_open could not read; it keeps them, and undoes log_trim where it can */
};
/* Gives the archive's statistics. */
void log_archive_stat(const struct log *log, struct log_archive_stat *stat);

/* Gives the end of the first segment that has both the user's saved state and records not hidden by log_trim. Returns
 * false unless that segment is sealed. */
bool log_head(const struct log *log, struct log_tail *end);
/* Whether a segment that has only records hidden by log_trim still waits for its deletion, which will move log_base. */
bool log_trim_is_pending(const struct log *log);

#endif
