/* The file of a segment that holds the frames.
 *
 * Its first page is the member's own: a head that tells what the log was before the segment, and the durable mark, a
 * cell. Frames follow from STORE_FRAMES on, each at the end of the one before. What is past the last one has no
 * meaning: zeros, or what an earlier life of the file left there.
 *
 * The mark distinguishes damage from a torn tail, and that is why it is in the head. A mark that is only next to the
 * frames could be lost together with the last blocks of the file. The store would then look as it does after an earlier
 * crash, and the member would forget entries that it has acknowledged. A mark in the head shows exactly what is
 * missing, so another member can repair it.
 *
 * The mark is written with the next frames under the same sync, and once more when the log falls idle, so it lags by
 * one round. A start drops an invalid frame past the mark, and judges whether it was torn or damaged (tear.h). Anything
 * invalid below the mark, or in an earlier store, is damage: it is never cut off, and later records keep their offsets.
 * See recover.h and settle.h for a start, and log.h for repairs.
 * In writing/, truncate.c, trim.c and install.h each order their steps so that a crash at any point leaves a log that
 * opens.
 *
 * A store gets its space before a frame is written to it, so on a full disk the append is refused and no write fails.
 * For small rounds the log writes zeros ahead, so that a sync changes no metadata. From LOG_LARGE_ROUND_SIZE on it
 * calls posix_fallocate, because zeros would double the bytes written. Then, and on a full disk, a trimmed
 * store is reused as it is. On a copy-on-write filesystem, none of this guarantees the space. */
#ifndef CLOG_LOG_SEGMENT_STORE_H
#define CLOG_LOG_SEGMENT_STORE_H

#include "log/frame/frame.h"
#include "log/segment/window.h"

#define STORE_FRAMES 4096u /* position of the first frame */
#define STORE_MARK 512u    /* position of the mark's cell */

constexpr uint32_t STORE_SECTOR_SIZE = 512; /* bytes that a disk writes or loses as a whole */

/* What follows the frames of a store (end.h). The values are on the disk. */
enum store_end {
	STORE_OPEN,       /* nothing, as far as is known */
	STORE_CONTINUED,  /* another store */
	STORE_SHORTENED,  /* the end of a file that was longer, or a near mark that is lost */
	STORE_UNREADABLE, /* a page that could not be read, or a damaged write; or the mark's page was unreadable */
};
static_assert(STORE_UNREADABLE == 3, "other versions use these numbers, and the next bit is the flag near");

#define STORE_DROPPED_MAX 4U /* dropped frames that a store's history names */
constexpr uint32_t STORE_DROPPED_UNNAMED = UINT32_MAX; /* in place of a checksum: frames may have been dropped */
#define STORE_BLANK_SIZE (32U << 10)
#define STORE_SLOT_USED 144U /* bytes at the beginning of a mark's slot; zeros follow, up to its checksum */

/* What a store has held besides its frames. All zeros: nothing is known. */
struct store_history {
	bool blank; /* it has only zeros after its frames (tear.h) */
	/* The header checksums of the frames at which it was last cut, newest first. If the disk loses the writes that
	 * have replaced such a frame, it is valid again, and follows the frames before it. */
	uint32_t dropped[STORE_DROPPED_MAX];
};

/* What is known to be durable: the log up to an end, which is at a position of the store. */
struct store_mark {
	struct log_tail tail;
	uint64_t position;
	uint64_t size; /* that the file has at least */
	enum store_end end;
	bool damaged; /* STORE_UNREADABLE stands for a damaged write */
	bool near; /* there may be a later one ahead of the frames (near.h) */
	struct log_tail intent; /* the end of the frames that were written with this mark; zeros: none, or not known */
	struct store_history history;
	bool flawed; /* only in memory: the cell's other slot was invalid when this was read */
};

void store_note_dropped(struct store_history *history, uint32_t chain);
bool store_has_dropped(const struct store_history *history, uint32_t chain);

static inline bool store_was_cut(const struct store_history *history)
{
	return history->dropped[0] != 0;
}

/* Reads the history from the mark. If that is lost, the store may have been cut. Returns the disk's other errors. */
int store_read_history(struct log_disk *disk, int handle, struct store_history *history);
/* Finds out whether a store that is about to be used has only zeros. A reused one still has its head. One whose
 * first write was torn may have lost that, so this reads STORE_BLANK_SIZE bytes. */
int store_read_blank(struct log_disk *disk, int handle, bool *blank);

/* Fills the first page: the head for a segment that follows base, and a mark that nothing is durable yet. */
void store_encode_page(unsigned char page[STORE_FRAMES], const struct log_tail *base, struct log_cell *mark);

/* Writes the whole first page anew, with that mark in both slots. */
int store_write_page(struct log_disk *disk, int handle, const struct log_tail *base, const struct store_mark *mark,
                     struct log_cell *cell);
/* The same in place of a mark that is lost. If that was unreadable only for a while, a crash leaves one slot valid. */
int store_replace_page(struct log_disk *disk, int handle, const struct log_tail *base, const struct store_mark *mark,
                       struct log_cell *cell);
/* Writes the head anew. The mark stays; if it is lost too, it becomes the one that is given. */
int store_write_head(struct log_disk *disk, int handle, const struct log_tail *base, const struct store_mark *mark);

/* Reads and checks the head: base. -EBADMSG, -EPROTONOSUPPORT for a newer version, or the disk's error. */
int store_read_head(struct log_disk *disk, int handle, struct log_tail *base);

/* -EBADMSG when neither slot is valid, or the newer one is of a place where no frame can end;
 * LOG_CELL_UNREADABLE. */
int store_read_mark(struct log_disk *disk, int handle, struct log_cell *cell, struct store_mark *mark);
int store_write_mark(struct log_disk *disk, int handle, struct log_cell *cell, const struct store_mark *mark);
/* The same two for a cell at another position than STORE_MARK. */
int store_read_mark_at(struct log_disk *disk, int handle, uint64_t at, struct log_cell *cell, struct store_mark *mark);
int store_write_mark_at(struct log_disk *disk, int handle, uint64_t at, struct log_cell *cell,
                        const struct store_mark *mark);
/* Writes a mark that was read in its place again, as it is. */
int store_settle_mark(struct log_disk *disk, int handle, const struct log_cell *cell, const struct store_mark *mark);

/* Wipes the header that may stand at a position, where the frames end: a frame that was cut there must not come back
 * when the one that is written over it is torn. Zeros that are read there may not be on the disk: they are written all
 * the same. Durable after the next sync. */
int store_wipe(struct log_disk *disk, int handle, uint64_t position);

/* Writes zeros from one position to another. */
int store_write_zeros(struct log_disk *disk, int handle, uint64_t from, uint64_t to);

/* One pass over the frames of a store. */
struct store_scan {
	struct window window;
	uint64_t position;    /* of the next frame */
	struct log_tail tail; /* what the next frame must follow */
};

/* Begins a pass over the file at handle, from its first frame on; the window's buffer is the caller's. */
int store_scan_begin(struct store_scan *scan, struct log_disk *disk, int handle, const struct log_tail *base,
                     unsigned char **buffer, size_t *buffer_size);
/* Gives the next frame: its bytes, until the next call. 0, -ENODATA when no valid header that follows stands there,
 * -EBADMSG when its header is right and something in it is not (bytes and header are given; the caller may go on),
 * -EPROTONOSUPPORT, -ENOMEM, or the disk's error. After 0 or -EBADMSG store_scan_step goes past it. */
int store_scan_next(struct store_scan *scan, struct frame_header *header, const unsigned char **bytes);
/* The same, but looks at the header alone. */
int store_scan_header(struct store_scan *scan, struct frame_header *header, const unsigned char **bytes);
void store_scan_step(struct store_scan *scan, const struct frame_header *header);

#endif
