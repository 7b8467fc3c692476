#include "fs/spool/round.h"

#include "base/json_out/json_out.h"
#include "base/search/search.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define LINE_SIZE_MAX SERVICE_RECORD_SIZE_MAX /* with the newline; a longer line is split */
#define RECORD_OVERHEAD 8U                    /* bytes that a record counts besides its value and attributes */
#define UTF8_TAIL_MAX 3U
#define FEW_PIECES 64U            /* with which the progress of 500 queues fits in DIRECTORY_STATE_SIZE */
#define READ_SIZE_MAX (16U << 20) /* that a batch reads, also of holes and unfinished lines */
#define DROP_STEPS_MAX 16384U     /* marks that one drop goes through */

/* A pass over lines, which either makes records of them or only counts them. */
struct pass {
	struct round *round;
	const struct round_drop *drop; /* NULL: it makes records */
	bool repeats;                  /* the pieces are given, so each is taken whole */
	uint64_t room;                 /* bytes that it may still take, or the weight that it may still drop */
	uint64_t lines;                /* of the last piece */
	uint64_t hole_end;             /* of the hole that has ended the last piece; 0: none has */
	uint64_t read_size;
	char *bytes;         /* LINE_SIZE_MAX, for reading */
	struct sorted order; /* the queues that it may go on with, by rank and time */
	bool is_full;
	int status; /* -ENOMEM */
};

/* ---- Records ---- */

static struct service_bytes text_of(const char *text)
{
	return (struct service_bytes){text, (uint32_t)strlen(text)};
}

/* Returns NULL for a batch without attributes. An empty name is left out. */
static struct service_attributes *label(const struct progress_batch *batch, const char *name, uint64_t time_ns,
                                        struct service_attributes *attributes)
{
	service_attributes_init(attributes);
	attributes->time_ns = time_ns;
	service_attributes_add(attributes, text_of("clog.host"), text_of(batch->host));
	if (name[0] != '\0')
		service_attributes_add(attributes, text_of("clog.file"), text_of(name));
	return batch->flags & PROGRESS_ATTRIBUTES ? attributes : NULL;
}

/* JSON, so that it breaks no reader of a log of JSON. A retry by another version must get the same bytes. */
static int add_loss(struct round *round)
{
	const struct progress_batch *const batch = &round->progress.batch;
	struct service_attributes room;
	char lines[sizeof "18446744073709551615"];
	size_t size = 0;
	if (batch->loss.lines == 0)
		return 0;
	struct json_out json = json_out_begin();
	json_out_string(&json, "message", "clog dropped lines because the spool was full");
	json_out_string(&json, "host", batch->host);
	json_out_string(&json, "file", batch->loss.name[0] != '\0' ? batch->loss.name : NULL);
	json_out_number(&json, "lines", batch->loss.lines);
	json_out_number(&json, "bytes", batch->loss.size);
	char *const text = json_out_finish(&json, "\n", &size);
	const struct service_attributes *const attributes = label(batch, batch->loss.name, batch->loss.time_ns, &room);
	(void)snprintf(lines, sizeof lines, "%" PRIu64, batch->loss.lines);
	service_attributes_add(&room, text_of("clog.lost"), text_of(lines));
	const int rc = text != NULL ? service_builder_add(&round->records, text, size, attributes) : -ENOMEM;
	free(text);
	return rc;
}

/* ---- Lines ---- */

/* Where to split a line that is too long, so that the newline fits and no UTF-8 character is cut. */
static size_t split_size(const char *line)
{
	for (size_t size = LINE_SIZE_MAX - 1; size >= LINE_SIZE_MAX - 1 - UTF8_TAIL_MAX; size--)
		if (((unsigned char)line[size] & 0xc0) != 0x80)
			return size;
	return LINE_SIZE_MAX - 1;
}

/* Takes a line that ends in a newline, unless the pass is full. */
static bool take_line(struct pass *pass, const char *line, size_t size, const struct service_attributes *attributes,
                      size_t overhead)
{
	struct service_builder *const records = &pass->round->records;
	if (!pass->repeats && records->batch.count > 0)
		pass->is_full = size + overhead > pass->room || records->batch.count == ROUND_BATCH_COUNT;
	if (!pass->is_full)
		pass->status = service_builder_add(records, line, size, attributes);
	pass->is_full = pass->is_full || pass->status != 0;
	if (pass->is_full)
		return false;
	pass->room -= MIN(pass->room, size + overhead);
	pass->lines++;
	return true;
}

/* Takes the finished lines among the bytes that were read, and returns their size. */
static size_t take_bytes(struct pass *pass, size_t size, const struct service_attributes *attributes)
{
	const size_t overhead = RECORD_OVERHEAD +
	                        (attributes != NULL ? (size_t)service_attributes_size(attributes) : 0);
	char *const bytes = pass->bytes;
	size_t taken = 0;
	for (const char *newline; (newline = memchr(bytes + taken, '\n', size - taken)) != NULL;) {
		const size_t line_size = (size_t)(newline + 1 - bytes) - taken;
		if (!take_line(pass, bytes + taken, line_size, attributes, overhead))
			return taken;
		taken += line_size;
	}
	/* These bytes begin a line that is too long, or end a given piece where such a line was split. */
	if (taken > 0 || (size < LINE_SIZE_MAX && !pass->repeats))
		return taken;
	const size_t cut = size == LINE_SIZE_MAX ? split_size(bytes) : size;
	bytes[cut] = '\n';
	return take_line(pass, bytes, cut + 1, attributes, overhead) ? cut : 0;
}

struct [[gnu::packed, gnu::may_alias]] block {
	signed char bytes [[gnu::vector_size(16)]];
};

/* A drop must be faster than the writer, however short the lines are. */
static uint64_t count_newlines(const char *bytes, size_t size)
{
	const struct block *at = (const struct block *)bytes;
	uint64_t count = 0;
	for (size_t left = size / sizeof *at; left > 0; left -= MIN(left, SCHAR_MAX)) {
		struct block sums = {};
		for (const struct block *const end = at + MIN(left, SCHAR_MAX); at < end; at++)
			sums.bytes -= at->bytes == '\n';
		for (size_t i = 0; i < sizeof sums; i++)
			count += (uint64_t)sums.bytes[i];
	}
	for (const char *rest = (const char *)at; rest < bytes + size; rest++)
		count += *rest == '\n';
	return count;
}

static void charge(struct pass *pass, uint64_t weight)
{
	pass->room -= MIN(pass->room, weight);
	pass->is_full = pass->room == 0;
}

/* Like take_bytes, for a drop. */
static size_t drop_bytes(struct pass *pass, size_t size)
{
	const char *const bytes = pass->bytes;
	const char *last = pass->drop->byte_weight > 0 && pass->room <= size
	                           ? memchr(bytes + pass->room - 1, '\n', size - pass->room + 1)
	                           : NULL;
	last = last != NULL ? last : memrchr(bytes, '\n', size);
	const size_t taken = last != NULL ? (size_t)(last + 1 - bytes) : size == LINE_SIZE_MAX ? split_size(bytes) : 0;
	pass->lines += last != NULL ? count_newlines(bytes, taken) : taken > 0;
	charge(pass, taken * pass->drop->byte_weight);
	return taken;
}

/* ---- Pieces ---- */

static bool read_bytes(struct pass *pass, struct round_queue *queue, size_t size, uint64_t position)
{
	pass->read_size += size;
	queue->standing.damage = directory_read(pass->round->dir, queue->file, pass->bytes, size, position);
	return queue->standing.damage == 0;
}

/* How many of the bytes that were read come before a hole. 0.8.0 also freed less than a block, which leaves only zeros,
 * and after them the last newline that was sent. */
static size_t before_hole(struct pass *pass, const struct round_queue *queue, size_t size, uint64_t position)
{
	size_t zeros = 0;
	uint64_t end = 0;
	const size_t before = directory_find_hole(pass->round->dir, queue->file, pass->bytes, size, position, &end);
	pass->hole_end = before < size ? end : 0;
	if (before < size || !queue->standing.is_doubtful || position != queue->standing.row.next.position)
		return before;
	while (zeros < size - 1 && pass->bytes[zeros] == '\0')
		zeros++;
	pass->hole_end = zeros > 0 && pass->bytes[zeros] == '\n' ? position + zeros : 0;
	return pass->hole_end != 0 ? 0 : size;
}

/* The bytes that a drop passes over unread, in the rest of a piece. The next read then finds the end of a line. */
static uint64_t leap_size(const struct pass *pass, const struct round_queue *queue, uint64_t rest)
{
	const uint64_t size = MIN(rest, pass->room);
	const bool leaps = pass->drop != NULL && pass->drop->estimates && size > LINE_SIZE_MAX &&
	                   queue->extent.allocated >= queue->extent.size - queue->standing.row.next.position;
	return leaps ? size - LINE_SIZE_MAX : 0;
}

/* Takes the lines that end within the piece, and shortens it to them. It also stops at a hole, and at a read error. */
static void take_piece(struct pass *pass, struct round_queue *queue, struct progress_piece *piece)
{
	struct service_attributes room;
	const struct service_attributes *const attributes = label(&pass->round->progress.batch, queue->file->name,
	                                                          piece->time_ns, &room);
	uint64_t position = piece->begin;
	while (position < piece->end && !pass->is_full && pass->hole_end == 0) {
		const uint64_t leap = position > piece->begin ? leap_size(pass, queue, piece->end - position) : 0;
		const uint64_t leapt_lines = leap > 0 ? leap * pass->lines / (position - piece->begin) : 0;
		size_t size = MIN(piece->end - position - leap, LINE_SIZE_MAX);
		if (!read_bytes(pass, queue, size, position + leap))
			break;
		size = pass->repeats ? size : before_hole(pass, queue, size, position + leap);
		pass->room -= leap;
		const size_t taken = pass->drop != NULL ? drop_bytes(pass, size) : take_bytes(pass, size, attributes);
		if (taken == 0)
			break;
		position += leap + taken;
		pass->lines += leapt_lines;
		pass->round->is_estimated = pass->round->is_estimated || leap > 0;
	}
	piece->end = position;
}

/* Moves past the first newline after the hole. Until there is one, the queue has an unfinished line. */
static void skip_hole(struct pass *pass, struct round_queue *queue)
{
	struct round_standing *const standing = &queue->standing;
	const uint64_t begin = MIN(pass->hole_end, queue->extent.size);
	const size_t size = MIN(queue->extent.size - begin, LINE_SIZE_MAX);
	if (!read_bytes(pass, queue, size, begin))
		return;
	const char *const newline = memchr(pass->bytes, '\n', size);
	standing->scanned = begin + (newline != NULL ? (size_t)(newline + 1 - pass->bytes) : size);
	if (newline == NULL && size < LINE_SIZE_MAX)
		return;
	queue->hole_size += standing->scanned - standing->row.next.position;
	standing->row.next.position = standing->scanned;
}

/* Whether the bytes up to there only prolong an unfinished line, which then need not be read again. */
static bool prolongs(struct pass *pass, struct round_queue *queue, uint64_t end)
{
	const struct round_standing *const standing = &queue->standing;
	const size_t size = end - standing->scanned;
	return standing->scanned > standing->row.next.position && end - standing->row.next.position < LINE_SIZE_MAX &&
	       read_bytes(pass, queue, size, standing->scanned) && memchr(pass->bytes, '\n', size) == NULL;
}

/* ---- The order of the marks ---- */

/* Gives the mark that covers the queue's next bytes. It skips those that a power cut has zeroed. */
static struct directory_mark next_mark(const struct directory *dir, struct round_queue *queue)
{
	struct round_standing *const standing = &queue->standing;
	struct directory_mark mark;
	for (; standing->row.next.mark < queue->extent.mark_count; standing->row.next.mark++) {
		const int rc = directory_read_mark(dir, queue->file, standing->row.next.mark, &mark);
		if (rc == 0 && mark.end > standing->scanned && mark.time_ns != 0)
			return (struct directory_mark){MIN(mark.end, queue->extent.size), mark.time_ns};
	}
	return (struct directory_mark){queue->extent.size, queue->extent.time_ns};
}

uint64_t round_next_ns(const struct directory *dir, struct round_queue *queue)
{
	return next_mark(dir, queue).time_ns;
}

/* Gives the queue its place in the pass, or none if it has no work. */
static void line_up(struct pass *pass, struct round_queue *queue)
{
	struct round_standing *const standing = &queue->standing;
	sorted_remove(&queue->in_order);
	if (!round_has_work(&queue->extent, standing))
		return;
	if (standing->next_ns == 0)
		standing->next_ns = round_next_ns(pass->round->dir, queue);
	sorted_put(&pass->order, &queue->in_order, queue->rank, standing->next_ns);
}

static struct round_queue *numbered(const struct round *round, uint64_t number)
{
	const size_t at = SEARCH_FIRST(i, 0, round->queue_count, round->queues[i].file->number >= number);
	return at < round->queue_count && round->queues[at].file->number == number ? &round->queues[at] : NULL;
}

/* The queue whose lines the pass takes next, or NULL. Its first step ignores until_ns, so that it gets somewhere. */
static struct round_queue *next_queue(struct pass *pass)
{
	struct round *const round = pass->round;
	for (struct sorted_node *node; !pass->is_full && (node = sorted_first(&pass->order)) != NULL;) {
		struct round_queue *const first = SORTED_ITEM(node, struct round_queue, in_order);
		struct round_queue *queue = first;
		for (struct round_queue *older; (older = numbered(round, queue->older)) != NULL &&
		                                round_has_work(&older->extent, &older->standing);)
			queue = older;
		const bool is_new = round->step_count > 0 && first->until_ns != 0 && node->minor > first->until_ns;
		if (queue->in_order.set != NULL && !is_new)
			return queue;
		sorted_remove(node);
		round->is_full = true;
	}
	return NULL;
}

/* Takes the lines of the queue's next mark, and sets pass->lines to their number. */
static struct progress_piece take_mark(struct pass *pass, struct round_queue *queue)
{
	struct round_standing *const standing = &queue->standing;
	const uint64_t scanned = standing->scanned;
	struct directory_mark mark = next_mark(pass->round->dir, queue);
	if (pass->drop != NULL && pass->drop->estimates && mark.end - scanned > LINE_SIZE_MAX)
		mark.end = queue->extent.size; /* so that one leap covers all of a fast writer's marks */
	struct progress_piece piece = {queue->file->number, standing->row.next.position, mark.end, mark.time_ns};
	pass->lines = pass->hole_end = 0;
	if (prolongs(pass, queue, mark.end))
		piece.end = piece.begin;
	take_piece(pass, queue, &piece);
	const bool is_cut = pass->is_full || standing->damage != 0 || pass->hole_end != 0;
	standing->row.next.position = piece.end;
	standing->scanned = is_cut ? piece.end : mark.end;
	/* A row cannot describe a batch on both sides of a hole. */
	const bool has_batch = pass->drop == NULL && (piece.end > piece.begin || standing->row.batch_size > 0);
	if (pass->hole_end != 0 && !pass->is_full && !has_batch)
		skip_hole(pass, queue);
	standing->is_doubtful = standing->is_doubtful && standing->row.next.position == piece.begin;
	standing->next_ns = 0;
	queue->step = standing->scanned > scanned ? ++pass->round->step_count : queue->step;
	line_up(pass, queue);
	if (standing->damage != 0 || (pass->hole_end != 0 && has_batch))
		sorted_remove(&queue->in_order);
	pass->round->is_full = pass->round->is_full || (pass->hole_end != 0 && has_batch);
	return piece;
}

static void begin_pass(struct pass *pass)
{
	pass->bytes = malloc(LINE_SIZE_MAX);
	pass->status = pass->bytes != NULL ? 0 : -ENOMEM;
	for (size_t i = 0; i < pass->round->queue_count && !pass->repeats; i++)
		line_up(pass, &pass->round->queues[i]);
}

static void end_pass(struct pass *pass)
{
	for (size_t i = 0; i < pass->round->queue_count; i++)
		pass->round->queues[i].in_order = (struct sorted_node){};
	pass->round->status = pass->status;
	free(pass->bytes);
}

/* ---- Drops ---- */

/* Drops bytes that cannot be read, as one line. Unless they are a sealed queue's last, the next round begins inside the
 * hole that they leave, and so finds the start of a line. */
static void drop_unread(struct pass *pass, struct round_queue *queue)
{
	struct round_standing *const standing = &queue->standing;
	const uint64_t begin = standing->row.next.position;
	const uint64_t wanted = pass->drop->byte_weight > 0 ? MAX(pass->room, ROUND_BLIND_SIZE) : UINT64_MAX;
	uint64_t end = begin + MIN(queue->extent.size - begin, wanted);
	if (!queue->is_sealed || end < queue->extent.size) {
		if (end - begin < ROUND_BLIND_SIZE ||
		    directory_free(pass->round->dir, queue->file, begin, end - 1, 0) != 0)
			return;
		end -= 2 * DIRECTORY_BLOCK_MAX + 1;
	}
	const struct progress_loss loss = progress_loss(queue->file->name, 1, end - begin, standing->next_ns);
	progress_add_loss(&queue->dropped, &loss);
	standing->scanned = standing->row.next.position = end;
	queue->step = ++pass->round->step_count;
	pass->round->is_estimated = true;
	charge(pass, loss.size * pass->drop->byte_weight);
}

/* The last newline stays, as in persist.c. What cannot be freed now is freed by the next save. */
static void free_dropped(const struct round *round, const struct round_queue *queue)
{
	const struct progress_row *const row = &queue->standing.row;
	const uint64_t begin = row->batch_size > 0 ? row->sent.position + row->batch_size
	                                           : row->next.position - queue->dropped.size - queue->hole_size;
	(void)directory_free(round->dir, queue->file, begin, row->next.position - 1, 0);
}

void round_drop(struct round *round, const struct round_drop *drop)
{
	struct pass pass = {.round = round, .drop = drop, .room = drop->weight};
	begin_pass(&pass);
	for (struct round_queue *queue;
	     pass.status == 0 && round->step_count < DROP_STEPS_MAX && (queue = next_queue(&pass)) != NULL;) {
		const struct progress_piece piece = take_mark(&pass, queue);
		const struct progress_loss loss = progress_loss(queue->file->name, pass.lines, piece.end - piece.begin,
		                                                piece.time_ns);
		progress_add_loss(&queue->dropped, &loss);
		if (queue->standing.damage != 0)
			drop_unread(&pass, queue);
		const bool is_emptied = queue->is_sealed && !round_has_work(&queue->extent, &queue->standing);
		charge(&pass, sizeof(struct directory_mark) * drop->byte_weight + (is_emptied ? drop->file_weight : 0));
	}
	for (size_t i = 0; i < round->queue_count && drop->frees; i++)
		if (round->queues[i].dropped.lines > 0)
			free_dropped(round, &round->queues[i]);
	end_pass(&pass);
}

/* ---- Batches ---- */

static uint32_t checksum_of(const struct round *round)
{
	return progress_checksum(round->records.data.data, round->records.data.size);
}

static void make_batch(struct pass *pass)
{
	struct round *const round = pass->round;
	struct progress *const progress = &round->progress;
	const size_t pieces_max = round->lacks_room ? FEW_PIECES : PROGRESS_PIECES_MAX;
	progress->batch = round->plan;
	progress->batch.loss = progress->loss;
	progress->loss = (struct progress_loss){0};
	pass->status = add_loss(round);
	for (struct round_queue *queue; pass->status == 0 && (queue = next_queue(pass)) != NULL;) {
		const struct progress_piece piece = take_mark(pass, queue);
		struct progress_row *const row = &queue->standing.row;
		row->batch_size += (uint32_t)(piece.end - piece.begin);
		row->batch_lines += (uint32_t)pass->lines;
		if (row->batch_size == 0)
			row->sent = row->next;
		if (pass->status == 0 && pass->lines > 0)
			pass->status = buffer_add(&round->pieces, &piece, sizeof piece);
		pass->is_full = pass->is_full || round->pieces.size == pieces_max * sizeof piece ||
		                pass->read_size >= READ_SIZE_MAX;
	}
	round->is_full = round->is_full || pass->is_full;
	progress->batch.checksum = checksum_of(round);
	if (round->records.batch.count == 0)
		progress->batch = (struct progress_batch){0};
}

static void repeat_batch(struct pass *pass)
{
	struct round *const round = pass->round;
	const struct progress_piece *const pieces = round->pieces.data;
	pass->status = add_loss(round);
	for (size_t i = 0; i < round->pieces.size / sizeof *pieces && pass->status == 0 && !round->is_spoiled; i++) {
		struct progress_piece piece = pieces[i];
		struct round_queue *const queue = numbered(round, piece.number);
		if (queue != NULL && piece.end - piece.begin <= 2 * (uint64_t)ROUND_BATCH_SIZE)
			take_piece(pass, queue, &piece);
		round->is_spoiled = queue == NULL || queue->standing.damage != 0;
	}
	round->is_spoiled = round->is_spoiled || checksum_of(round) != round->progress.batch.checksum;
	if (round->is_spoiled)
		service_builder_finish(&round->records);
}

void round_run(struct round *round)
{
	struct pass pass = {.round = round,
	                    .repeats = (round->progress.batch.flags & PROGRESS_BATCH) != 0,
	                    .room = round->batch_size};
	begin_pass(&pass);
	if (pass.status == 0)
		(pass.repeats ? repeat_batch : make_batch)(&pass);
	end_pass(&pass);
}

void round_finish(struct round *round)
{
	service_builder_finish(&round->records);
	buffer_finish(&round->pieces);
	free(round->queues);
}
