#include "log/segment/tear.h"

#include "log/frame/flaw.h"
#include "log/pages.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define WIPE_PIECE (32U << 10)   /* bytes that are read at a time */
#define WIPE_GAP_SIZE (1U << 20) /* so many zeros in a row end the search for remains of a torn write */

/* The first frame that is not valid. */
struct suspect {
	unsigned char *bytes; /* zeros past the file's end */
	uint32_t size;        /* FRAME_HEADER_SIZE if its header is not valid either */
	uint64_t position;
	bool has_header;
	struct frame_header header;
};

static int load(struct suspect *suspect, struct log_disk *disk, int handle, uint32_t size)
{
	free(suspect->bytes);
	suspect->bytes = calloc(size, 1);
	suspect->size = size;
	if (suspect->bytes == NULL)
		return -ENOMEM;
	const ssize_t count = pages_read(disk, handle, suspect->bytes, size, suspect->position, true);
	return count < 0 ? (int)count : 0;
}

/* The frame's share of the sector with that place, without a stop marker that is still there. */
static struct flaw_span share_of(const struct suspect *suspect, uint32_t place)
{
	const uint64_t sector = (suspect->position + place) / STORE_SECTOR_SIZE * STORE_SECTOR_SIZE;
	const uint32_t first = memcmp(suspect->bytes, NEAR_STOP, NEAR_STOP_SIZE) == 0 ? NEAR_STOP_SIZE : 0;
	return (struct flaw_span){sector > suspect->position ? (uint32_t)(sector - suspect->position) : first,
	                          (uint32_t)MIN(sector + STORE_SECTOR_SIZE - suspect->position, suspect->size)};
}

static bool is_blank(const struct suspect *suspect, uint32_t place)
{
	const struct flaw_span share = share_of(suspect, place);
	return are_zeros(suspect->bytes + share.begin, share.end - share.begin);
}

/* Whether that share is what a blank store may have had there. */
static bool is_unwritten(const struct suspect *suspect, uint32_t place)
{
	const struct flaw_span share = share_of(suspect, place);
	return is_blank(suspect, place) || ((share.begin > 0 || !frame_has_magic(suspect->bytes)) &&
	                                    near_may_be_cell(suspect->position + share.begin,
	                                                     suspect->bytes + share.begin, share.end - share.begin));
}

static bool may_be_torn(const struct suspect *suspect, struct flaw_span span)
{
	for (uint32_t place = span.begin; place < span.end; place += STORE_SECTOR_SIZE)
		if (is_unwritten(suspect, place))
			return true;
	return span.begin < span.end && is_unwritten(suspect, span.end - 1);
}

static bool follows_damage(const struct log *log, const struct log_segment *segment)
{
	for (size_t i = 0; i < log->damage_count; i++) {
		const struct log_damage *damage = &log->damage[i];
		if (damage->segment == segment->base.entry + 1 && damage->position + damage->size >= segment->position)
			return true;
	}
	return false;
}

enum tear_verdict tear_verdict(unsigned facts)
{
	constexpr unsigned SIGNS_OF_A_WRITE = TEAR_INTENDED | TEAR_HEADER | TEAR_ONE_BIT;
	/* The first case that fits decides. The rules are those of tear.h. */
	static const struct {
		unsigned has, lacks;
		enum tear_verdict verdict;
	} cases[] = {
		{TEAR_UNWRITTEN, SIGNS_OF_A_WRITE, TEAR_NO_WRITE},
		/* Otherwise the mark's damaged slot may have had the intent. */
		{0, SIGNS_OF_A_WRITE | TEAR_MARK_FLAWED, TEAR_NO_WRITE},
		{TEAR_ONE_BIT, TEAR_BIT_IN_ZEROS, TEAR_DAMAGED},      /* rule 1 */
		{0, TEAR_UNWRITTEN, TEAR_DAMAGED},                    /* rule 2 */
		{TEAR_INTENDED | TEAR_MARK_FLAWED, 0, TEAR_DAMAGED},  /* rule 3 */
		{TEAR_INTENDED | TEAR_AFTER_DAMAGE, 0, TEAR_DAMAGED}, /* rule 3 */
		{0, 0, TEAR_TORN},
	};
	assert(facts <= TEAR_ALL_FACTS && (facts & (TEAR_ONE_BIT | TEAR_BIT_IN_ZEROS)) != TEAR_BIT_IN_ZEROS);
	size_t i = 0;
	while ((facts & cases[i].has) != cases[i].has || (facts & cases[i].lacks) != 0)
		i++;
	return cases[i].verdict;
}

/* The facts that the frame's own bytes give. */
static unsigned examine(struct suspect *suspect, const struct log_tail *end, bool blank)
{
	struct flaw flaw = {.first = {0, FRAME_HEADER_SIZE}};
	uint32_t place;
	if (suspect->has_header)
		flaw_find(suspect->bytes, &suspect->header, &flaw);
	const bool one_bit = suspect->has_header ? flaw_is_one_bit(suspect->bytes, &suspect->header, &flaw, &place)
	                                         : flaw_is_one_bit_of_header(suspect->bytes, end, &place);
	const bool unwritten = !blank || may_be_torn(suspect, flaw.first) || may_be_torn(suspect, flaw.second);
	return (suspect->has_header ? TEAR_HEADER : 0) | (one_bit ? TEAR_ONE_BIT : 0) |
	       (one_bit && is_blank(suspect, place) ? TEAR_BIT_IN_ZEROS : 0) | (unwritten ? TEAR_UNWRITTEN : 0);
}

static void judge(struct log *log, struct log_segment *segment, const struct store_mark *latest,
                  struct suspect *suspect)
{
	const struct log_tail *end = &segment->end;
	const bool intended = latest->intent.entry > end->entry || latest->intent.term > end->term;
	const enum tear_verdict verdict = tear_verdict(
		examine(suspect, end, latest->history.blank) | (intended ? TEAR_INTENDED : 0) |
		(latest->flawed ? TEAR_MARK_FLAWED : 0) | (follows_damage(log, segment) ? TEAR_AFTER_DAMAGE : 0));
	if (verdict == TEAR_NO_WRITE)
		return;
	struct log_tail last = intended ? latest->intent : *end;
	if (!intended && suspect->has_header)
		frame_advance(&suspect->header, &last);
	store_note_dropped(&segment->history,
	                   suspect->has_header ? suspect->header.shown.chain : STORE_DROPPED_UNNAMED);
	log->last_write = (struct log_last_write){.first_entry = end->entry + 1,
	                                          .last_entry = MAX(last.entry, end->entry + 1),
	                                          .first_offset = end->next_offset,
	                                          .next_offset = MAX(last.next_offset, end->next_offset),
	                                          .damaged = verdict == TEAR_DAMAGED};
}

int tear_judge(struct log *log, struct log_segment *segment, const struct store_mark *latest)
{
	struct suspect suspect = {.position = segment->position};
	int rc = load(&suspect, log->disk, segment->handle, FRAME_HEADER_SIZE);
	suspect.has_header = rc == 0 && frame_decode_header(suspect.bytes, &suspect.header) == 0 &&
	                     frame_follows(&suspect.header, &segment->end);
	if (suspect.has_header)
		rc = load(&suspect, log->disk, segment->handle, suspect.header.shown.size);
	if (rc == 0)
		judge(log, segment, latest, &suspect);
	free(suspect.bytes);
	return rc;
}

int tear_wipe(struct log_disk *disk, struct log_segment *segment)
{
	unsigned char *piece = malloc(WIPE_PIECE);
	ssize_t count = WIPE_PIECE;
	int rc = piece == NULL ? -ENOMEM : 0;
	uint64_t end = segment->position; /* of what was wiped */
	for (uint64_t at = end; rc == 0 && count > 0 && at < end + WIPE_GAP_SIZE; at += (uint64_t)count) {
		/* Not pages_read, which would wait for a bad page that nothing needs yet. */
		count = disk->read(disk, segment->handle, piece, WIPE_PIECE, at, true);
		if (count <= 0 || are_zeros(piece, (size_t)count))
			continue;
		end = at + (uint64_t)count;
		rc = store_write_zeros(disk, segment->handle, at, end);
	}
	free(piece);
	segment->history.blank = count >= 0;
	if (rc == 0 && count < 0 && count != -EIO)
		return (int)count;
	return rc == 0 && end > segment->position ? disk->sync(disk, segment->handle) : rc;
}
