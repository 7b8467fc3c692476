/* The catalog's encoding, little-endian: a head, then a row and a name for each log, with the default log first and the
 * others sorted by name. The readers follow in the same way, sorted by log and name.
 *
 * Above CATALOG_LEVEL, a preamble with the format level comes first. It starts with 0, an invalid count for a head, so
 * older versions refuse the bytes. Each reader's name is then followed by its delivery settings and its marks. From
 * SERVICE_JOBS_LEVEL on, both are longer, and its metadata follows. From SERVICE_AGENDA_LEVEL on, only failed marks are
 * listed, followed by acknowledged ranges as run lengths (ranges.h). A hidden log's name is followed by its state
 * (kept.h, agendas.h), and any other log's by its cap and configs, if it has them. A hidden log has neither. */
#include "cluster/machine/catalog.h"

#include "cluster/machine/input.h"
#include "service/locks.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>

struct preamble {
	uint32_t zero;
	uint16_t level;
	uint16_t flags;
};

#define COMPRESSES_FLAG 1U
#define LOCK_FLOOR_FLAG 2U /* catalog.lock_floor follows the preamble, as 8 bytes */

struct head {
	uint32_t count, next_id;
	uint64_t changed;
	uint32_t reader_count, last_reader;
};

struct row {
	uint32_t id;
	uint16_t name_size, flags;
	uint64_t first_offset, next_offset, stream_begin, stream_end, time_ns, retain_bytes, retain_ns, token;
};

#define COMPANION_FLAG 0x8000u
#define CAP_FLAG 0x4000U
#define CONFIGS_FLAG 0x2000U
#define AGENDA_FLAG 0x1000U /* the row is a reader's hidden log of waiting jobs; excludes COMPANION_FLAG */
#define DUE_FLAG 0x0800U
static_assert(SERVICE_LOG_FLAGS_ALL < DUE_FLAG, "the flags of a log share 16 bits with these five");

struct kept_row {
	uint32_t owner;
	uint64_t start, turn, forgotten;
} __attribute__((packed));

struct agenda_row {
	uint32_t reader, waiting, failing;
	uint64_t woken;
	uint32_t put_off;
} __attribute__((packed));

struct reader_row {
	uint32_t id, log, name_size;
	uint16_t flags, idle_hours;
	uint64_t offset, token, holder, grant;
};

/* A reader's stored delivery settings. Those added at later format levels follow this struct (delivery_code.h). */
struct delivery_row {
	uint32_t in_flight, attempts, dead_letter, mark_count;
	uint64_t timeout_ns, skipped;
};
static_assert(sizeof(struct delivery_row) == 32 && sizeof(struct service_mark) == MARKS_SIZE, "no gaps");
static_assert(sizeof(struct head) == 24 && sizeof(struct reader_row) == 48 && sizeof(struct row) == 72, "no gaps");

static unsigned char *put_text(unsigned char *at, const char *text)
{
	const size_t size = text != NULL ? strlen(text) : 0;
	const uint16_t stored_size = htole16((uint16_t)size);
	at = mempcpy(at, &stored_size, sizeof stored_size);
	return size > 0 ? mempcpy(at, text, size) : at;
}

static unsigned char *put_row(unsigned char *at, const struct catalog_row *from)
{
	const struct service_log *log = &from->log;
	const size_t size = strlen(log->name);
	const unsigned hidden = from->agenda.reader != 0 ? AGENDA_FLAG : from->is_companion ? COMPANION_FLAG : 0;
	const uint16_t flags = (uint16_t)(service_log_flags(log) | hidden | (log->cap != 0 ? CAP_FLAG : 0) |
	                                  (log->configs != NULL ? CONFIGS_FLAG : 0) | (log->has_due ? DUE_FLAG : 0));
	const struct agenda_row agenda = {htole32(from->agenda.reader), htole32(from->agenda.waiting),
	                                  htole32(from->agenda.failing), htole64(from->agenda.woken),
	                                  htole32(from->agenda.put_off)};
	const uint64_t cap = htole64(log->cap);
	const struct kept_row kept = {htole32(from->kept.owner), htole64(from->kept.start), htole64(from->kept.turn),
	                              htole64(from->kept.forgotten)};
	const struct row row = {
		htole32(log->id),           htole16((uint16_t)size),   htole16(flags),
		htole64(log->first_offset), htole64(log->next_offset), htole64(log->stream_begin),
		htole64(log->stream_end),   htole64(log->time_ns),     htole64(log->retain_bytes),
		htole64(log->retain_ns),    htole64(from->token)};
	assert(hidden == 0 || (log->cap == 0 && log->configs == NULL));
	at = mempcpy(mempcpy(at, &row, sizeof row), log->name, size);
	if (hidden == AGENDA_FLAG)
		return mempcpy(at, &agenda, sizeof agenda);
	if (hidden == COMPANION_FLAG)
		return mempcpy(at, &kept, sizeof kept);
	at = log->cap != 0 ? mempcpy(at, &cap, sizeof cap) : at;
	return log->configs != NULL ? put_text(at, log->configs) : at;
}

/* Format level 2 has no field for a reader's skipped records. Their count is stored, with a tag, in the field of the
 * token, which is no longer needed by then, and which version 0.2.0 preserves unchanged. */
#define SKIPPED_TAG 0xd51c9eull /* in the token's high 24 bits: the rest is a count */
#define SKIPPED_BITS 40
#define SKIPPED_MAX ((1ull << SKIPPED_BITS) - 1)

static uint64_t token_or_skipped(const struct readers_row *row, uint32_t level)
{
	const uint64_t skipped = row->reader.skipped < SKIPPED_MAX ? row->reader.skipped : SKIPPED_MAX;
	return level == CATALOG_LEVEL && skipped > 0 ? SKIPPED_TAG << SKIPPED_BITS | skipped : row->token;
}

static unsigned char *put_reader(unsigned char *at, const struct readers_row *from, uint32_t level)
{
	const struct service_reader *reader = &from->reader;
	const size_t size = strlen(reader->name);
	const struct reader_row row = {htole32(reader->id),     htole32(reader->log),
	                               htole32((uint32_t)size), htole16((uint16_t)service_reader_flags(reader)),
	                               htole16(from->idle_hours),
	                               htole64(reader->offset), htole64(token_or_skipped(from, level)),
	                               htole64(from->holder),   htole64(from->grant)};
	return mempcpy(mempcpy(at, &row, sizeof row), reader->name, size);
}

/* Converts a mark's fields between host and little-endian byte order, in either direction. */
static struct service_mark swap_mark(struct service_mark mark)
{
	return (struct service_mark){htole64(mark.offset), htole32(mark.count), htole32(mark.failures),
	                             htole64(mark.pause_ns)};
}

static size_t mark_size(uint32_t level)
{
	return level < SERVICE_JOBS_LEVEL ? offsetof(struct service_mark, pause_ns) : MARKS_SIZE;
}

static unsigned char *put_mark(unsigned char *at, struct service_mark mark, uint32_t level)
{
	mark = swap_mark(mark);
	return mempcpy(at, &mark, mark_size(level));
}

static unsigned char *put_marks(unsigned char *at, const struct readers_row *from, uint32_t level)
{
	if (level >= SERVICE_AGENDA_LEVEL) {
		for (uint32_t i = 0; i < from->failed_count; i++) {
			const struct marks_failure *const one = &from->failed[i];
			at = put_mark(at, (struct service_mark){one->offset, 1, one->failures, one->pause_ns}, level);
		}
		return ranges_encode(&from->ranges, at);
	}
	struct service_reader_mark marks[64];
	uint64_t offset = 0;
	for (size_t count; (count = marks_list_from(from, offset, marks, sizeof marks / sizeof *marks)) > 0;) {
		for (size_t i = 0; i < count; i++)
			at = put_mark(at, marks[i].mark, level);
		offset = marks[count - 1].mark.offset + marks[count - 1].mark.count;
	}
	return at;
}

static unsigned char *put_delivery(unsigned char *at, const struct readers_row *from, uint32_t level)
{
	const struct service_delivery *delivery = &from->reader.delivery;
	const uint32_t listed = level >= SERVICE_AGENDA_LEVEL ? from->failed_count : marks_count(from);
	const struct delivery_row row = {htole32(delivery->in_flight),   htole32(delivery->attempts),
	                                 htole32(delivery->dead_letter), htole32(listed),
	                                 htole64(delivery->timeout_ns),  htole64(from->reader.skipped)};
	at = mempcpy(at, &row, sizeof row);
	return put_marks(at + delivery_code_encode(delivery, level, at), from, level);
}

static unsigned char *put_preamble(unsigned char *at, const struct catalog *table)
{
	const uint64_t floor = htole64(table->level >= SERVICE_LOCKS_LEVEL ? table->lock_floor : 0);
	const uint16_t flags = (table->compresses ? COMPRESSES_FLAG : 0) | (floor != 0 ? LOCK_FLOOR_FLAG : 0);
	const struct preamble preamble = {0, htole16((uint16_t)table->level), htole16(flags)};
	at = mempcpy(at, &preamble, sizeof preamble);
	return floor != 0 ? mempcpy(at, &floor, sizeof floor) : at;
}

size_t catalog_encode(const struct catalog *table, unsigned char *data)
{
	const struct head head = {htole32(table->count), htole32(table->next_id), htole64(table->changed),
	                          htole32(table->readers.count), htole32(table->readers.last_id)};
	if (!catalog_active(table))
		return 0;
	unsigned char *at = table->level > CATALOG_LEVEL ? put_preamble(data, table) : data;
	at = put_row(mempcpy(at, &head, sizeof head), table->slots[SERVICE_DEFAULT_LOG]);
	for (uint32_t i = 0; i < table->count; i++)
		if (table->rows[i]->log.id != SERVICE_DEFAULT_LOG)
			at = put_row(at, table->rows[i]);
	for (uint32_t i = 0; i < table->readers.count; i++) {
		at = put_reader(at, table->readers.rows[i], table->level);
		if (table->level >= SERVICE_QUEUE_LEVEL)
			at = put_delivery(at, table->readers.rows[i], table->level);
		if (table->level >= SERVICE_METADATA_LEVEL)
			at = put_text(at, table->readers.rows[i]->reader.metadata);
	}
	return (size_t)(at - data);
}

static bool take_cap(struct input *input, const struct catalog *table, struct catalog_row *to)
{
	uint64_t cap;
	if (table->level < SERVICE_CAP_LEVEL || !input_take(input, &cap, sizeof cap))
		return false;
	to->log.cap = le64toh(cap);
	return service_cap_after(to->log.cap, 0) != 0;
}

static int take_configs(struct input *input, struct catalog *table, struct catalog_row *to)
{
	char text[SERVICE_CONFIGS_SIZE];
	uint16_t size;
	if (table->level < SERVICE_CONFIGS_LEVEL || !input_take(input, &size, sizeof size) || size == 0 ||
	    le16toh(size) >= sizeof text || !input_take(input, text, le16toh(size)))
		return -EBADMSG;
	return configs_set(table, to, text, le16toh(size));
}

/* Decodes the extra state of a hidden log, for compaction or for waiting jobs, if the flags mark the row as one. */
static bool take_hidden(struct input *input, unsigned flags, struct catalog_row *to)
{
	struct kept_row kept = {0};
	struct agenda_row agenda = {0};
	if ((flags & COMPANION_FLAG) != 0 && ((flags & AGENDA_FLAG) != 0 || !input_take(input, &kept, sizeof kept)))
		return false;
	if ((flags & AGENDA_FLAG) != 0 && (!input_take(input, &agenda, sizeof agenda) || agenda.reader == 0))
		return false;
	to->kept = (struct kept){le32toh(kept.owner), le64toh(kept.start), le64toh(kept.turn), le64toh(kept.forgotten)};
	to->agenda = (struct agenda_state){le32toh(agenda.reader), le32toh(agenda.waiting), le32toh(agenda.failing),
	                                   le64toh(agenda.woken), le32toh(agenda.put_off)};
	return true;
}

/* Sets a row's flags. Returns false if one is unknown, or not allowed for this kind of log or at this format level. */
static bool take_flags(const struct catalog *table, unsigned flags, struct catalog_row *to)
{
	const unsigned own = flags & ~(COMPANION_FLAG | CAP_FLAG | CONFIGS_FLAG | AGENDA_FLAG | DUE_FLAG);
	to->log.has_due = (flags & DUE_FLAG) != 0;
	to->is_companion = (flags & (COMPANION_FLAG | AGENDA_FLAG)) != 0;
	service_log_set_flags(&to->log, ~0u, own);
	if (to->is_companion && (flags & (CAP_FLAG | CONFIGS_FLAG | DUE_FLAG)) != 0)
		return false;
	if (to->log.has_due && table->level < SERVICE_AGENDA_LEVEL)
		return false;
	return service_log_flags(&to->log) == own && catalog_flags_level(own) <= table->level;
}

static bool take_name(struct input *input, size_t size, char name[static SERVICE_LOG_NAME_SIZE])
{
	return size < SERVICE_LOG_NAME_SIZE && input_take(input, name, size) && strlen(name) == size;
}

static bool has_valid_bounds(const struct service_log *log)
{
	return log->first_offset <= log->next_offset && log->next_offset < LOG_RUN_VOID &&
	       log->stream_begin <= log->stream_end && log->stream_end < LOG_RUN_VOID;
}

/* Decodes one log and adds it. Names must ascend: `last` holds the previous name, and receives this one. */
static int take_row(struct input *input, struct catalog *table, char last[static SERVICE_LOG_NAME_SIZE])
{
	struct row row;
	if (!input_take(input, &row, sizeof row))
		return -EBADMSG;
	struct catalog_row to = {.log = {.id = le32toh(row.id),
	                                 .first_offset = le64toh(row.first_offset),
	                                 .next_offset = le64toh(row.next_offset),
	                                 .stream_begin = le64toh(row.stream_begin),
	                                 .stream_end = le64toh(row.stream_end),
	                                 .time_ns = le64toh(row.time_ns),
	                                 .retain_bytes = le64toh(row.retain_bytes),
	                                 .retain_ns = le64toh(row.retain_ns)},
	                         .token = le64toh(row.token)};
	struct service_log *log = &to.log;
	const unsigned flags = le16toh(row.flags);
	if (!take_flags(table, flags, &to) || !has_valid_bounds(log))
		return -EBADMSG;
	if (!take_name(input, le16toh(row.name_size), log->name) || strcmp(log->name, last) <= 0)
		return -EBADMSG;
	if (!take_hidden(input, flags, &to) || ((flags & CAP_FLAG) != 0 && !take_cap(input, table, &to)))
		return -EBADMSG;
	if (catalog_active(table))
		memcpy(last, log->name, sizeof log->name);
	const int rc = catalog_add(table, &to);
	if (rc != 0 || (flags & CONFIGS_FLAG) == 0)
		return rc;
	return take_configs(input, table, catalog_known(table, log->id));
}

static int take_reader(struct input *input, struct catalog *table)
{
	struct reader_row row;
	if (!input_take(input, &row, sizeof row))
		return -EBADMSG;
	struct readers_row to = {
		.reader = {.id = le32toh(row.id), .log = le32toh(row.log), .offset = le64toh(row.offset)},
		.token = le64toh(row.token),
		.grant = le64toh(row.grant),
		.idle_hours = le16toh(row.idle_hours)};
	readers_set_holder(&to, le64toh(row.holder));
	if (table->level == CATALOG_LEVEL && to.token >> SKIPPED_BITS == SKIPPED_TAG)
		to.reader.skipped = to.token & SKIPPED_MAX;
	service_reader_set_flags(&to.reader, ~0u, le16toh(row.flags));
	if (readers_flags_level(le16toh(row.flags)) > table->level)
		return -EBADMSG;
	if (to.reader.of_group ? table->level < SERVICE_GROUP_LEVEL : to.idle_hours != 0)
		return -EBADMSG;
	if (service_reader_flags(&to.reader) != le16toh(row.flags) ||
	    !take_name(input, le32toh(row.name_size), to.reader.name))
		return -EBADMSG;
	const int rc = readers_add(table, &to);
	return rc == 0 && table->readers.rows[table->readers.count - 1]->reader.id != to.reader.id ? -EBADMSG : rc;
}

static int take_marks(struct input *input, struct catalog *table, struct readers_row *to, uint32_t listed)
{
	struct service_mark mark = {0};
	int rc = 0;
	for (uint32_t i = 0; rc == 0 && i < listed; i++)
		rc = input_take(input, &mark, mark_size(table->level)) ? marks_add(&table->readers, to, swap_mark(mark))
		                                                       : -EBADMSG;
	if (rc == 0 && table->level >= SERVICE_AGENDA_LEVEL)
		rc = marks_decode_ranges(&table->readers, to, input);
	mark = swap_mark(mark);
	const uint64_t end = MAX(mark.offset + mark.count, to->ranges.end);
	if (rc == -EOVERFLOW || (rc == 0 && end > 0 && !readers_has_record(table, to->reader.id, end - 1)))
		return -EBADMSG;
	return rc;
}

/* Decodes the delivery settings and marks of the reader that was decoded last. */
static int take_delivery(struct input *input, struct catalog *table)
{
	struct readers_row *to = table->readers.rows[table->readers.count - 1];
	struct service_delivery *delivery = &to->reader.delivery;
	const size_t later_size = delivery_code_size(table->level);
	unsigned char later[DELIVERY_CODE_SIZE_MAX];
	struct delivery_row row;
	if (!input_take(input, &row, sizeof row) || !input_take(input, later, later_size) ||
	    !delivery_code_decode(delivery, later, later_size))
		return -EBADMSG;
	delivery->in_flight = le32toh(row.in_flight);
	delivery->attempts = le32toh(row.attempts);
	delivery->dead_letter = le32toh(row.dead_letter);
	delivery->timeout_ns = le64toh(row.timeout_ns);
	to->reader.skipped = le64toh(row.skipped);
	if (service_delivery_flaw(delivery, to->reader.log) != NULL)
		return -EBADMSG;
	return take_marks(input, table, to, le32toh(row.mark_count));
}

/* Decodes the metadata text of the reader that was decoded last. */
static int take_metadata(struct input *input, struct catalog *table)
{
	char text[SERVICE_METADATA_SIZE_MAX + 1];
	uint16_t size;
	if (!input_take(input, &size, sizeof size) || le16toh(size) >= sizeof text ||
	    !input_take(input, text, le16toh(size)))
		return -EBADMSG;
	text[le16toh(size)] = '\0';
	const int rc = readers_set_metadata(&table->readers, table->readers.rows[table->readers.count - 1], text);
	return rc == -EMSGSIZE || strlen(text) != le16toh(size) ? -EBADMSG : rc;
}

/* Decodes the optional preamble, and sets the catalog's format level and flags. Returns false if it is invalid. */
static bool take_preamble(struct input *input, struct catalog *table)
{
	struct input behind = *input;
	struct preamble preamble;
	uint64_t floor = 0;
	table->level = CATALOG_LEVEL;
	if (!input_take(&behind, &preamble, sizeof preamble) || preamble.zero != 0)
		return true;
	*input = behind;
	const unsigned level = le16toh(preamble.level), flags = le16toh(preamble.flags);
	const unsigned known = (level >= SERVICE_COMPRESSION_LEVEL ? COMPRESSES_FLAG : 0) |
	                       (level >= SERVICE_LOCKS_LEVEL ? LOCK_FLOOR_FLAG : 0);
	if ((flags & LOCK_FLOOR_FLAG) != 0 && (!input_take(input, &floor, sizeof floor) || floor == 0))
		return false;
	table->level = level;
	table->compresses = (flags & COMPRESSES_FLAG) != 0;
	table->lock_floor = le64toh(floor);
	return level > CATALOG_LEVEL && level <= CATALOG_LEVEL_MAX && (flags & ~known) == 0;
}

int catalog_decode(struct catalog *table, const void *data, size_t size)
{
	struct input input = {.at = data, .left = size};
	char last[SERVICE_LOG_NAME_SIZE] = "";
	struct head head;
	int rc = 0;
	if (size == 0)
		return 0;
	if (!take_preamble(&input, table) || !input_take(&input, &head, sizeof head)) {
		catalog_finish(table);
		return -EBADMSG;
	}
	const uint32_t level = table->level;
	marks_set_level(&table->readers, level);
	for (uint32_t i = 0; rc == 0 && i < le32toh(head.count); i++)
		rc = take_row(&input, table, last);
	for (uint32_t i = 0; rc == 0 && i < le32toh(head.reader_count); i++) {
		rc = take_reader(&input, table);
		if (rc == 0 && level >= SERVICE_QUEUE_LEVEL)
			rc = take_delivery(&input, table);
		if (rc == 0 && level >= SERVICE_METADATA_LEVEL)
			rc = take_metadata(&input, table);
	}
	if (rc == 0 && (input.left > 0 || le32toh(head.last_reader) < table->readers.last_id ||
	                !catalog_active(table) || le32toh(head.next_id) < table->next_id || !kept_link(table) ||
	                !agendas_link(table)))
		rc = -EBADMSG;
	table->next_id = le32toh(head.next_id);
	table->readers.last_id = le32toh(head.last_reader);
	table->changed = le64toh(head.changed);
	if (rc != 0)
		catalog_finish(table);
	return rc;
}
