#include "fs/spool/round.h"

#include "base/json_out/json_out.h"
#include "base/search/search.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define LINE_SIZE_MAX SERVICE_RECORD_SIZE_MAX /* with the newline; a longer line is split */
#define RECORD_OVERHEAD 8U                    /* bytes that a record counts besides its value and attributes */
#define UTF8_TAIL_MAX 3U
#define FEW_PIECES 64U /* with which the progress of 500 queues fits in DIRECTORY_STATE_SIZE */

/* A pass over lines, which either makes records of them or only counts them. */
struct pass {
	struct round *round;
	bool drops;
	bool repeats;  /* the pieces are given, so each is taken whole */
	uint64_t room; /* bytes that it may still take */
	uint64_t lines;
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
	if (pass->drops)
		pass->is_full = pass->room == 0;
	else if (!pass->repeats && records->batch.count > 0)
		pass->is_full = size + overhead > pass->room || records->batch.count == ROUND_BATCH_COUNT;
	if (!pass->is_full && !pass->drops)
		pass->status = service_builder_add(records, line, size, attributes);
	pass->is_full = pass->is_full || pass->status != 0;
	if (pass->is_full)
		return false;
	pass->room -= MIN(pass->room, pass->drops ? size : size + overhead);
	pass->lines++;
	return true;
}

/* Takes the finished lines among the bytes that were read, and returns their size. */
static size_t take_bytes(struct pass *pass, size_t size, const struct service_attributes *attributes)
{
	const size_t overhead = RECORD_OVERHEAD +
	                        (attributes != NULL ? (size_t)service_attributes_size(attributes) : 0);
	char *const bytes = pass->round->bytes;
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

/* Takes the lines that end within the piece, and shortens it to them. A read error marks the queue as damaged. */
static void take_piece(struct pass *pass, struct round_queue *queue, struct progress_piece *piece)
{
	struct service_attributes room;
	const struct service_attributes *const attributes = label(&pass->round->progress.batch, queue->file->name,
	                                                          piece->time_ns, &room);
	uint64_t position = piece->begin;
	while (position < piece->end && !pass->is_full) {
		const size_t size = MIN(piece->end - position, LINE_SIZE_MAX);
		queue->standing.damage = directory_read(pass->round->dir, queue->file, pass->round->bytes, size,
		                                        position);
		const size_t taken = queue->standing.damage == 0 ? take_bytes(pass, size, attributes) : 0;
		if (taken == 0)
			break;
		position += taken;
	}
	piece->end = position;
}

/* ---- The order of the marks ---- */

/* Gives the mark that covers the queue's next bytes. It skips those that a power cut has zeroed. */
static struct directory_mark next_mark(const struct round *round, struct round_queue *queue)
{
	struct round_standing *const standing = &queue->standing;
	struct directory_mark mark;
	for (; standing->row.next.mark < queue->extent.mark_count; standing->row.next.mark++)
		if (directory_read_mark(round->dir, queue->file, standing->row.next.mark, &mark) == 0 &&
		    mark.end > standing->scanned && mark.time_ns != 0)
			return (struct directory_mark){MIN(mark.end, queue->extent.size), mark.time_ns};
	return (struct directory_mark){queue->extent.size, queue->extent.time_ns};
}

static bool has_work(const struct round_queue *queue)
{
	return !queue->is_retired && queue->standing.damage == 0 && round_has_work(&queue->extent, &queue->standing);
}

static void note_next_times(const struct round *round)
{
	for (struct round_queue *queue = round->queues; queue < round->queues + round->queue_count; queue++)
		if (queue->standing.next_ns == 0 && has_work(queue))
			queue->standing.next_ns = next_mark(round, queue).time_ns;
}

/* The queue with the oldest line that the pass may take, or NULL. */
static struct round_queue *oldest(const struct pass *pass)
{
	const struct round *const round = pass->round;
	struct round_queue *found = NULL;
	note_next_times(round);
	for (struct round_queue *queue = round->queues; queue < round->queues + round->queue_count; queue++) {
		const bool is_chosen = pass->drops ? (uid_t)queue->standing.row.user == round->drop.uid
		                                   : queue->may_send;
		if (is_chosen && has_work(queue) &&
		    (found == NULL || queue->standing.next_ns < found->standing.next_ns))
			found = queue;
	}
	return found;
}

/* The queue whose lines a batch takes next, or NULL. A file that was opened again may have several queues, and their
 * times are out of order if the clock was set back. */
static struct round_queue *next_to_send(const struct pass *pass)
{
	struct round_queue *const found = oldest(pass);
	for (struct round_queue *queue = pass->round->queues; found != NULL && queue < found; queue++)
		if (queue->is_sealed && queue->may_send && has_work(queue) &&
		    strcmp(queue->file->name, found->file->name) == 0)
			return queue;
	return found;
}

/* Takes the lines of the queue's next mark, and sets pass->lines to their number. */
static struct progress_piece take_mark(struct pass *pass, struct round_queue *queue)
{
	struct round_standing *const standing = &queue->standing;
	const struct directory_mark mark = next_mark(pass->round, queue);
	struct progress_piece piece = {queue->file->number, standing->row.next.position, mark.end, mark.time_ns};
	pass->lines = 0;
	take_piece(pass, queue, &piece);
	standing->row.next.position = piece.end;
	standing->scanned = pass->is_full || standing->damage != 0 ? piece.end : mark.end;
	standing->next_ns = 0;
	return piece;
}

/* ---- The steps ---- */

static void skip_freed(const struct round *round)
{
	for (struct round_queue *queue = round->queues; queue < round->queues + round->queue_count; queue++) {
		struct round_standing *const standing = &queue->standing;
		if (!standing->is_doubtful || standing->row.batch_size > 0)
			continue;
		standing->is_doubtful = false;
		standing->row.next.position = directory_skip_freed(round->dir, queue->file,
		                                                   standing->row.next.position);
		standing->row.sent = standing->row.next;
		standing->scanned = MAX(standing->scanned, standing->row.next.position);
	}
}

static void drop_lines(struct round *round)
{
	struct pass pass = {.round = round, .drops = true, .room = round->drop.size};
	for (struct round_queue *queue; pass.room > 0 && (queue = oldest(&pass)) != NULL;) {
		if (round->dropped.lines > 0 && queue->standing.next_ns > round->drop.until_ns)
			break;
		const struct progress_piece piece = take_mark(&pass, queue);
		const struct progress_loss loss = progress_loss(queue->file->name, pass.lines, piece.end - piece.begin,
		                                                piece.time_ns);
		progress_add_loss(&round->dropped, &loss);
		queue->has_dropped = true;
		if (queue->standing.row.batch_size == 0)
			queue->standing.row.sent = queue->standing.row.next;
	}
	progress_add_loss(&round->progress.loss, &round->dropped);
}

static uint32_t checksum_of(const struct round *round)
{
	return progress_checksum(round->records.data.data, round->records.data.size);
}

static int make_batch(struct round *round)
{
	struct progress *const progress = &round->progress;
	struct pass pass = {.round = round, .room = round->batch_size};
	const size_t pieces_max = round->lacks_room ? FEW_PIECES : PROGRESS_PIECES_MAX;
	progress->batch = round->plan;
	progress->batch.loss = progress->loss;
	progress->loss = (struct progress_loss){0};
	pass.status = add_loss(round);
	for (struct round_queue *queue; pass.status == 0 && !pass.is_full && (queue = next_to_send(&pass)) != NULL;) {
		const struct progress_piece piece = take_mark(&pass, queue);
		queue->standing.row.batch_size += (uint32_t)(piece.end - piece.begin);
		queue->standing.row.batch_lines += (uint32_t)pass.lines;
		if (pass.status == 0 && pass.lines > 0)
			pass.status = buffer_add(&round->pieces, &piece, sizeof piece);
		pass.is_full = pass.is_full || round->pieces.size == pieces_max * sizeof piece;
	}
	round->is_full = pass.is_full;
	progress->batch.checksum = checksum_of(round);
	if (round->records.batch.count == 0)
		progress->batch = (struct progress_batch){0};
	return pass.status;
}

static int repeat_batch(struct round *round)
{
	const struct progress_piece *const pieces = round->pieces.data;
	struct pass pass = {.round = round, .repeats = true, .status = add_loss(round)};
	for (size_t i = 0; i < round->pieces.size / sizeof *pieces && pass.status == 0 && !round->is_spoiled; i++) {
		struct progress_piece piece = pieces[i];
		const size_t at = SEARCH_FIRST(n, 0, round->queue_count, round->queues[n].file->number >= piece.number);
		round->is_spoiled = at == round->queue_count || round->queues[at].file->number != piece.number ||
		                    piece.end - piece.begin > 2 * (uint64_t)ROUND_BATCH_SIZE;
		if (!round->is_spoiled)
			take_piece(&pass, &round->queues[at], &piece);
	}
	round->is_spoiled = round->is_spoiled || checksum_of(round) != round->progress.batch.checksum;
	if (round->is_spoiled)
		service_builder_finish(&round->records);
	return pass.status;
}

/* Lines whose sync fails are sent all the same: the log is then the only safe place for them. */
static void sync_lines(const struct round *round)
{
	for (struct round_queue *queue = round->queues; queue < round->queues + round->queue_count; queue++) {
		struct round_standing *const standing = &queue->standing;
		if (standing->row.batch_size == 0 || standing->synced >= standing->row.next.position)
			continue;
		queue->sync_error = directory_sync(round->dir, queue->file);
		standing->synced = queue->extent.size;
	}
}

static int save(struct round *round)
{
	struct buffer rows = {0};
	int rc = 0;
	for (size_t i = 0; i < round->queue_count && rc == 0; i++) {
		const struct progress_row *const row = &round->queues[i].standing.row;
		if (row->next.position > 0 || row->user != round->queues[i].file->user)
			rc = buffer_add(&rows, row, sizeof *row);
	}
	round->progress.sequence++;
	if (rc == 0)
		rc = progress_save(round->dir, round->folder, &round->progress, &round->pieces, &rows);
	buffer_finish(&rows);
	return rc;
}

/* Only after the save: the state before it may have a batch with their lines, which a restart would have to repeat.
 * The next save lacks their rows, so the removal is synced. A file that a power cut brought back would be sent anew. */
static int remove_retired(const struct round *round)
{
	int rc = 0;
	bool has_removed = false;
	for (size_t i = 0; i < round->queue_count && rc == 0; i++) {
		if (round->queues[i].is_retired)
			rc = directory_remove(round->dir, round->queues[i].file);
		has_removed = has_removed || round->queues[i].is_retired;
	}
	return rc == 0 && has_removed ? directory_sync_folder(round->dir, round->folder) : rc;
}

/* The last newline stays, so that the file's last byte always shows whether a line is unfinished. */
static void free_space(const struct round *round)
{
	for (struct round_queue *queue = round->queues; queue < round->queues + round->queue_count; queue++) {
		struct round_standing *const standing = &queue->standing;
		const struct progress_row *const row = &standing->row;
		if (queue->is_retired)
			continue;
		if (queue->has_dropped && row->batch_size > 0)
			directory_free(round->dir, queue->file, row->sent.position + row->batch_size,
			               row->next.position - 1, 0);
		if (row->sent.position > standing->freed + (queue->has_dropped ? 0 : round->free_size) &&
		    directory_free(round->dir, queue->file, 0, row->sent.position - 1, row->sent.mark) == 0)
			standing->freed = row->sent.position;
	}
}

void round_run(struct round *round)
{
	const bool has_batch = round->progress.batch.flags & PROGRESS_BATCH;
	round->bytes = malloc(LINE_SIZE_MAX);
	int rc = round->bytes != NULL ? 0 : -ENOMEM;
	if (rc == 0) {
		skip_freed(round);
		drop_lines(round);
	}
	if (rc == 0 && round->makes_records)
		rc = has_batch ? repeat_batch(round) : make_batch(round);
	free(round->bytes);
	if (rc == 0 && !has_batch)
		sync_lines(round);
	if (rc == 0)
		rc = save(round);
	if (rc == 0)
		rc = remove_retired(round);
	if (rc == 0) {
		free_space(round);
		note_next_times(round);
	}
	/* An operator may have removed the whole folder. Nothing is left to save then. */
	round->status = rc == -ENOENT && round->records.batch.count == 0 ? 0 : rc;
}

void round_finish(struct round *round)
{
	service_builder_finish(&round->records);
	buffer_finish(&round->pieces);
	free(round->queues);
}
