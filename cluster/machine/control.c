/* Bytes, little-endian: a version (1) and the type, four bytes each; then three numbers, eight each: of a session its key;
 * of a trim the offset; of a retention, in the second and third, what is kept, in bytes and in nanoseconds; of a setting,
 * in the first and second, the sizes of its key and its value, which follow; of a recovery, in the third, the new cluster's id. What the
 * type does not need is zero. docs/internals/formats.md has the commands for the table of logs. */
#include "cluster/machine/control.h"

#include "cluster/machine/catalog.h"
#include "cluster/machine/producers.h"
#include "service/keys.h"
#include "service/locks.h"
#include "service/readers/queue.h"
#include "service/topics/configs.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>

#define VERSION 1u
#define CATALOG_VERSION 2u /* of commands for the table of logs */

/* With a switch, two rows with the same number do not compile. */
struct control_row control_row(enum control_type type)
{
	switch (type) {
#define CONTROL(name, number, owner, level, stored, has_payload, wakes_log)                                            \
	case CONTROL_##name:                                                                                           \
		return (struct control_row){CONTROL_OF_##owner, (level), (stored), (has_payload), (wakes_log)};
#include "cluster/machine/controls.def"
#undef CONTROL
	}
	return (struct control_row){0};
}

struct row {
	uint32_t version;
	uint32_t type;
	uint64_t first, second, third;
};

static_assert(sizeof(struct row) == CONTROL_SIZE, "no gaps");

static void set(struct row *row, uint64_t first, uint64_t second, uint64_t third)
{
	row->first = htole64(first);
	row->second = htole64(second);
	row->third = htole64(third);
}

static void fill_for_readers(const struct control *control, struct row *row)
{
	const uint64_t both = control->log | (uint64_t)control->reader << 32;
	const struct service_delivery *delivery = &control->delivery;
	switch (control->type) {
	case CONTROL_CREATE_READER:
		set(row, both, control->offset, control->token);
		break;
	case CONTROL_REMOVE_READER:
	case CONTROL_HOLDERS:
		set(row, both, 0, 0);
		break;
	case CONTROL_FAILING:
	case CONTROL_WAITING:
	case CONTROL_WAKE:
	case CONTROL_MOVE_READER:
	case CONTROL_SKIP:
		set(row, both, control->offset, 0);
		break;
	case CONTROL_READER_FLAG:
		set(row, both, control->on, control->flag);
		break;
	case CONTROL_DELIVERY:
		set(row, both, delivery->in_flight | (uint64_t)delivery->attempts << 32, delivery->timeout_ns);
		break;
	case CONTROL_REDRIVE:
		set(row, both, control->offset, control->from | (uint64_t)control->on << 32);
		break;
	case CONTROL_COMMITS:
		set(row, 0, control->key_size, control->texts_size);
		break;
	default:
		break;
	}
}

static void fill_for_cluster(const struct control *control, struct row *row)
{
	switch (control->type) {
	case CONTROL_PRODUCER:
		set(row, 0, control->producer, 0);
		break;
	case CONTROL_RAISE:
	case CONTROL_COMPRESS:
		set(row, 0, control->type == CONTROL_RAISE ? control->level : control->on, 0);
		break;
	case CONTROL_LOCK_FLOOR:
		set(row, 0, control->offset, 0);
		break;
	case CONTROL_IDS:
		set(row, 0, control->window_ms, 0);
		break;
	default:
		fill_for_readers(control, row);
	}
}

static void fill(const struct control *control, struct row *row)
{
	*row = (struct row){.version = htole32(control_is_extended(control) ? CATALOG_VERSION : VERSION),
	                    .type = htole32(control->type)};
	switch (control->type) {
	case CONTROL_SESSION:
		row->first = htole64(control->session_key);
		break;
	case CONTROL_TRIM:
		row->first = htole64(control->offset);
		break;
	case CONTROL_RETAIN:
		row->second = htole64(control->retain_bytes);
		row->third = htole64(control->retain_ns);
		break;
	case CONTROL_SETTING:
		row->first = htole64(control->key_size);
		row->second = htole64(control->value_size);
		break;
	case CONTROL_RECOVER:
		row->third = htole64(control->cluster);
		break;
	case CONTROL_LEVEL:
		set(row, control->time_ns, control->offset, control->position);
		break;
	case CONTROL_CREATE_LOG:
	case CONTROL_FENCE:
	case CONTROL_BREAK:
		set(row, control->log, control->key_size, control->token);
		break;
	case CONTROL_REMOVE_LOG:
	case CONTROL_HAS_DUE:
	case CONTROL_CREWS:
	case CONTROL_LOCKS:
		set(row, control->log, 0, 0);
		break;
	case CONTROL_TRIM_LOG:
	case CONTROL_PASS:
		set(row, control->log, control->offset, control->position);
		break;
	case CONTROL_COMPANION:
	case CONTROL_COMPACT:
		set(row, control->log, control->type == CONTROL_COMPACT ? control->offset : control->companion, 0);
		break;
	case CONTROL_RETAIN_LOG:
		set(row, control->log, control->retain_bytes, control->retain_ns);
		break;
	case CONTROL_LOG_FLAG:
		set(row, control->log, control->on, control->flag);
		break;
	case CONTROL_CONFIGS:
		set(row, control->log, control->kept, 0);
		break;
	default:
		fill_for_cluster(control, row);
	}
}

/* What follows the numbers of a CONTROL_DELIVERY: the dead-letter log, and the settings up to its own level. */
static size_t put_delivery(const struct service_delivery *delivery, unsigned char *at)
{
	const uint32_t dead_letter = htole32(delivery->attempts == 0 ? 0 : delivery->dead_letter);
	at = mempcpy(at, &dead_letter, sizeof dead_letter);
	return sizeof dead_letter + delivery_code_encode(delivery, service_delivery_level(delivery), at);
}

size_t control_encode(const struct control *control, unsigned char *data)
{
	struct row row;
	fill(control, &row);
	memcpy(data, &row, sizeof row);
	if (control->type == CONTROL_LEVEL) {
		const uint64_t retention[] = {htole64(control->retain_bytes), htole64(control->retain_ns)};
		memcpy(data + sizeof row, retention, sizeof retention);
		return sizeof row + sizeof retention;
	}
	if (control->type == CONTROL_PASS) {
		const uint64_t kept[] = {htole64(control->turn), htole64(control->forgotten)};
		memcpy(data + sizeof row, kept, sizeof kept);
		return sizeof row + sizeof kept;
	}
	if (control->type == CONTROL_REDRIVE || (control->type == CONTROL_RETAIN_LOG && control->cap != 0)) {
		const uint64_t number = htole64(control->type == CONTROL_REDRIVE ? control->end : control->cap);
		memcpy(data + sizeof row, &number, sizeof number);
		return sizeof row + sizeof number;
	}
	if (control->type == CONTROL_DELIVERY)
		return sizeof row + put_delivery(&control->delivery, data + sizeof row);
	if (!control_row(control->type).has_payload)
		return sizeof row;
	if (control->key_size > 0)
		memcpy(data + sizeof row, control->key, control->key_size);
	if (control->value_size > 0)
		memcpy(data + sizeof row + control->key_size, control->value, control->value_size);
	const size_t size = sizeof row + control->key_size + control->value_size;
	if (control->texts_size > 0)
		memcpy(data + size, control->texts, control->texts_size);
	return size + control->texts_size;
}

/* Takes the key and the value, which are all that follows. */
static int take_setting(const char *at, size_t size, const struct row *row, struct control *control)
{
	uint64_t key_size = le64toh(row->first), value_size = le64toh(row->second);
	if (key_size >= SERVICE_KEY_SIZE || value_size > SERVICE_VALUE_SIZE_MAX || key_size + value_size != size ||
	    !service_is_key(at, key_size))
		return -EBADMSG;
	control->key = at;
	control->key_size = key_size;
	control->value = at + key_size;
	control->value_size = value_size;
	return 0;
}

static bool take_rows(const char *at, size_t size, size_t row_size, struct control *control)
{
	control->value = at;
	control->value_size = size;
	return size > 0 && size <= SERVICE_VALUE_SIZE_MAX && size % row_size == 0;
}

static bool take_delivery(const char *at, size_t size, const struct row *row, struct service_delivery *delivery)
{
	uint32_t dead_letter;
	if (size < sizeof dead_letter)
		return false;
	memcpy(&dead_letter, at, sizeof dead_letter);
	const size_t later_size = size - sizeof dead_letter;
	*delivery = (struct service_delivery){.in_flight = (uint32_t)le64toh(row->second),
	                                      .attempts = (uint32_t)(le64toh(row->second) >> 32),
	                                      .dead_letter = le32toh(dead_letter),
	                                      .timeout_ns = le64toh(row->third)};
	return delivery_code_decode(delivery, at + sizeof dead_letter, later_size) &&
	       later_size == delivery_code_size(service_delivery_level(delivery)) &&
	       (delivery->attempts != 0 || delivery->dead_letter == 0);
}

static bool take_redrive(const char *at, size_t size, const struct row *row, struct control *control)
{
	uint64_t end;
	if (size != sizeof end)
		return false;
	memcpy(&end, at, size);
	control->offset = le64toh(row->second);
	control->end = le64toh(end);
	control->from = (uint32_t)le64toh(row->third);
	control->on = le64toh(row->third) >> 32 != 0;
	return true;
}

static bool take_cap(const char *at, size_t size, struct control *control)
{
	if (size != sizeof control->cap)
		return false;
	memcpy(&control->cap, at, size);
	control->cap = le64toh(control->cap);
	return control->cap != 0;
}

static bool take_pass(const char *at, size_t size, const struct row *row, struct control *control)
{
	uint64_t kept[CONTROL_PASS_SIZE / sizeof(uint64_t)];
	if (size != sizeof kept)
		return false;
	memcpy(kept, at, size);
	control->offset = le64toh(row->second);
	control->position = le64toh(row->third);
	control->turn = le64toh(kept[0]);
	control->forgotten = le64toh(kept[1]);
	return true;
}

static bool take_commits(const char *at, size_t size, const struct row *row, struct control *control)
{
	const uint64_t key_size = le64toh(row->second), texts_size = le64toh(row->third);
	if (size > SERVICE_VALUE_SIZE_MAX || key_size >= size || texts_size >= size - key_size)
		return false;
	control->key = at;
	control->key_size = key_size;
	control->texts = at + size - texts_size;
	control->texts_size = texts_size;
	return (key_size == 0 || service_reader_name_flaw(at, key_size) == NULL) &&
	       (texts_size == 0 || at[size - 1] == '\0') &&
	       take_rows(at + key_size, size - key_size - texts_size, CONTROL_COMMIT_SIZE, control);
}

static bool take_configs(const char *at, size_t size, const struct row *row, struct control *control)
{
	struct service_configs configs;
	control->kept = le64toh(row->second);
	control->value = at;
	control->value_size = size;
	return control->kept <= SERVICE_CONFIGS_ALL && service_configs_decode(&configs, at, size);
}

/* Takes a command that came with level 3 or later. */
static bool take_newer(const char *at, size_t size, const struct row *row, struct control *control)
{
	const uint64_t second = le64toh(row->second);
	switch (control->type) {
	case CONTROL_PRODUCER:
		control->producer = second;
		return size == 0;
	case CONTROL_RAISE:
		control->level = (uint32_t)second;
		return size == 0;
	case CONTROL_COMPRESS:
		control->on = second != 0;
		return size == 0;
	case CONTROL_IDS:
		control->window_ms = second;
		return size == 0;
	case CONTROL_DELIVERY:
		return take_delivery(at, size, row, &control->delivery);
	case CONTROL_REDRIVE:
		return take_redrive(at, size, row, control);
	case CONTROL_OUTCOMES:
		return take_rows(at, size, CONTROL_OUTCOME_SIZE, control);
	case CONTROL_SKIP:
	case CONTROL_FAILING:
	case CONTROL_WAITING:
	case CONTROL_WAKE:
	case CONTROL_COMPACT:
	case CONTROL_LOCK_FLOOR:
		control->offset = second;
		return size == 0;
	case CONTROL_COMPANION:
		control->companion = (uint32_t)second;
		return size == 0;
	case CONTROL_PASS:
		return take_pass(at, size, row, control);
	case CONTROL_MARKS:
	case CONTROL_SLIPPED:
		return take_rows(at, size, CONTROL_MARK_SIZE, control);
	case CONTROL_AGENDAS:
		return take_rows(at, size, CONTROL_AGENDA_SIZE, control);
	case CONTROL_COMMITS:
		return take_commits(at, size, row, control);
	case CONTROL_CONFIGS:
		return take_configs(at, size, row, control);
	case CONTROL_FENCE:
	case CONTROL_BREAK:
		control->key = at;
		control->key_size = size;
		control->token = le64toh(row->third);
		return size <= (control->type == CONTROL_BREAK ? SERVICE_LOCK_KEY_MAX : 0);
	default:
		return control->type == CONTROL_HOLDERS && size == 0;
	}
}

/* Takes a command for the table of logs, and all that follows its numbers. */
static bool take_extended(const char *at, size_t size, const struct row *row, struct control *control)
{
	const uint64_t first = le64toh(row->first), second = le64toh(row->second), third = le64toh(row->third);
	uint64_t retention[2];
	control->log = (uint32_t)first;
	control->reader = (uint32_t)(first >> 32);
	switch (control->type) {
	case CONTROL_LEVEL:
		if (size != sizeof retention)
			return false;
		memcpy(retention, at, size);
		*control = (struct control){.type = CONTROL_LEVEL,
		                            .time_ns = first,
		                            .offset = second,
		                            .position = third,
		                            .retain_bytes = le64toh(retention[0]),
		                            .retain_ns = le64toh(retention[1])};
		return true;
	case CONTROL_CREATE_LOG:
		control->key = at;
		control->key_size = size;
		control->token = third;
		return service_log_name_flaw(at, size) == NULL;
	case CONTROL_CREATE_READER:
		control->key = at;
		control->key_size = size;
		control->offset = second;
		control->token = third;
		return service_reader_name_flaw(at, size) == NULL;
	case CONTROL_PLACES:
		return take_rows(at, size, CONTROL_PLACE_SIZE, control);
	case CONTROL_LOG_FLAG:
	case CONTROL_READER_FLAG:
		control->on = second != 0;
		control->flag = third % 32;
		return size == 0 &&
		       (control->type == CONTROL_LOG_FLAG ? SERVICE_LOG_FLAGS_ALL : SERVICE_READER_FLAGS_ALL) >>
		                       control->flag &
		               1;
	case CONTROL_MOVE_READER:
	case CONTROL_TRIM_LOG:
		control->offset = second;
		control->position = third;
		return size == 0;
	case CONTROL_RETAIN_LOG:
		control->retain_bytes = second;
		control->retain_ns = third;
		return size == 0 || take_cap(at, size, control);
	case CONTROL_REMOVE_LOG:
	case CONTROL_REMOVE_READER:
	case CONTROL_HAS_DUE:
	case CONTROL_CREWS:
	case CONTROL_LOCKS:
		return size == 0;
	default:
		return take_newer(at, size, row, control);
	}
}

int control_decode(const void *data, size_t size, struct control *control)
{
	struct row row, again;
	if (size < sizeof row)
		return -EBADMSG;
	memcpy(&row, data, sizeof row);
	*control = (struct control){.type = (enum control_type)le32toh(row.type)};
	switch (le32toh(row.type)) {
	case CONTROL_SESSION:
		control->session_key = le64toh(row.first);
		break;
	case CONTROL_TRIM:
		control->offset = le64toh(row.first);
		break;
	case CONTROL_RETAIN:
		control->retain_bytes = le64toh(row.second);
		control->retain_ns = le64toh(row.third);
		break;
	case CONTROL_SETTING:
		if (take_setting((const char *)data + sizeof row, size - sizeof row, &row, control) != 0)
			return -EBADMSG;
		size = sizeof row;
		break;
	case CONTROL_RECOVER:
		control->cluster = le64toh(row.third);
		break;
	default:
		if (!take_extended((const char *)data + sizeof row, size - sizeof row, &row, control))
			return -EBADMSG;
		size = sizeof row;
	}
	/* One command has one form: another version's bytes, or a number where there is none, would come out different. */
	fill(control, &again);
	return size == sizeof row && memcmp(&again, &row, sizeof row) == 0 ? 0 : -EBADMSG;
}
