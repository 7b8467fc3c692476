#include "cluster/state.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define FULL_MS 2000u /* the least time between two entries of a reader while the disks are nearly out of reserve */

/* ---- Labels ---- */

/* A holder's description on the wire, little-endian. It is split over several rows, after each one's reader id. */
struct label_code {
	uint64_t member, since_ns;
	uint32_t pid;
	char name[SERVICE_NAME_SIZE];
} __attribute__((packed));

#define PIECE_SIZE (CONTROL_PLACE_SIZE - sizeof(uint32_t))
static_assert(sizeof(struct label_code) == LEASE_LABEL_ROWS * PIECE_SIZE, "it fills its rows");

struct lease_label {
	uint64_t token;
	struct label_code code;
};

void lease_label_encode(const struct service_holder *holder, struct readers_place rows[LEASE_LABEL_ROWS])
{
	struct label_code code = {htole64(holder->member), htole64(holder->since_ns), htole32(holder->worker.pid), ""};
	memcpy(code.name, holder->worker.name, strnlen(holder->worker.name, sizeof code.name - 1));
	for (size_t i = 0; i < LEASE_LABEL_ROWS; i++) {
		rows[i].reader = 0;
		memcpy((char *)&rows[i] + sizeof(uint32_t), (const char *)&code + i * PIECE_SIZE, PIECE_SIZE);
	}
}

/* Reads the holder's description that follows row `index` of the request. False if none does. */
static bool read_label(const struct control *wishes, size_t index, struct label_code *code)
{
	if (index + LEASE_LABEL_ROWS >= wishes->value_size / CONTROL_PLACE_SIZE ||
	    readers_place_of(wishes, index + 1).reader != 0)
		return false;
	const char *rows = (const char *)wishes->value + (index + 1) * CONTROL_PLACE_SIZE;
	for (size_t i = 0; i < LEASE_LABEL_ROWS; i++)
		memcpy((char *)code + i * PIECE_SIZE, rows + i * CONTROL_PLACE_SIZE + sizeof(uint32_t), PIECE_SIZE);
	return true;
}

/* Stores the holder's description. Without memory it is dropped. */
static void keep_label(struct lease *lease, const struct readers_place *wish, const struct label_code *code)
{
	if (lease->labels == NULL)
		lease->labels = calloc(SERVICE_READER_SLOTS, sizeof *lease->labels);
	if (lease->labels != NULL)
		lease->labels[wish->reader % SERVICE_READER_SLOTS] = (struct lease_label){wish->holder, *code};
}

static struct service_holder decode_label(const struct label_code *code)
{
	struct service_holder holder = {
		.member = le64toh(code->member), .since_ns = le64toh(code->since_ns), .worker.pid = le32toh(code->pid)};
	for (size_t i = 0; i < sizeof code->name - 1 && code->name[i] != '\0'; i++)
		holder.worker.name[i] = (char)((unsigned char)code->name[i] < ' ' ? '?' : code->name[i]);
	return holder;
}

/* Returns the stored description of the reader's holder, or NULL if this member has none. */
static const struct label_code *label_of(const struct lease *lease, const struct readers_row *row)
{
	const size_t slot = row->reader.id % SERVICE_READER_SLOTS;
	return lease->labels != NULL && lease->labels[slot].token == row->holder ? &lease->labels[slot].code : NULL;
}

bool lease_holder(const struct cluster *cluster, uint32_t reader, struct service_holder *holder)
{
	const struct readers_row *row = readers_row(&cluster->logs.served.readers, reader);
	if (row == NULL || row->holder == 0 || row->holder == READERS_WORKERS)
		return false;
	const struct label_code *label = label_of(&cluster->readers.lease, row);
	if (row->holder == READERS_GROUP)
		*holder = groups_holder(cluster, reader);
	else if (!hold_describe(cluster, reader, holder))
		*holder = label != NULL ? decode_label(label) : (struct service_holder){0};
	holder->whole = true;
	holder->offset = row->reader.offset;
	return true;
}

void lease_finish(struct cluster *cluster)
{
	free(cluster->readers.lease.labels);
}

/* ---- Leases ---- */

void lease_restart(struct cluster *cluster)
{
	cluster->readers.lease.term = 0;
}

/* In a new term, makes all leases count from now, since the leader does not know when they were last renewed. */
static void begin_term(struct cluster *cluster)
{
	struct lease *lease = &cluster->readers.lease;
	if (lease->term != cluster->term) {
		lease->term = cluster->term;
		lease->since_ms = cluster_now(cluster);
	}
}

bool lease_has_lapsed(struct cluster *cluster, const struct readers_row *row)
{
	begin_term(cluster);
	if (row->holder == READERS_GROUP) /* groups.c releases the readers of groups */
		return false;
	const struct label_code *label = label_of(&cluster->readers.lease, row);
	const uint64_t heard_ms = slow_since(cluster, label != NULL ? le64toh(label->member) : 0,
	                                     MAX(row->heard_ms, cluster->readers.lease.since_ms));
	return MUTANT(LEASE_IGNORED) ||
	       cluster_now(cluster) >= heard_ms + cluster_timeouts_ms(cluster, LEASE_AT_LEADER);
}

bool lease_is_free(struct cluster *cluster, const struct readers_row *row, uint64_t holder)
{
	return (holder == 0 || holder == READERS_WORKERS || lease_has_lapsed(cluster, row)) &&
	       cluster->hooks->admits_hold(cluster, row);
}

/* Applies one row of a member's request to *place, the reader's row in the next entry. True if that changes it. */
static bool fulfil(struct cluster *cluster, struct readers_row *row, const struct readers_place *wish,
                   struct readers_place *place, uint64_t now_ms)
{
	const struct catalog_row *log = catalog_row(&cluster->machine.logs, row->reader.log);
	const struct readers_place before = *place;
	const bool own = place->holder == wish->holder;
	if (log == NULL || wish->holder == 0 || wish->holder >= READERS_GROUP ||
	    (!own && (wish->wish != READERS_WANT || !lease_is_free(cluster, row, place->holder))))
		return false;
	row->heard_ms = now_ms;
	if (!own || place->grant == 0) {
		place->holder = wish->holder;
		place->grant = cluster->machine.entry + 1;
	} else if ((wish->grant == place->grant || MUTANT(OLD_GRANT_COUNTS)) &&
	           (wish->offset > place->offset || MUTANT(PLACE_GOES_BACK))) {
		place->offset = MIN(wish->offset, log->log.next_offset);
	}
	if (wish->wish == READERS_DROP)
		place->holder = place->grant = 0;
	/* A holder has a grant. Only the current grant moves the offset, and never back over a record. */
	assert((place->holder == 0) == (place->grant == 0));
	assert(place->offset == before.offset || (own && wish->grant == before.grant));
	assert(place->offset >= MIN(before.offset, log->log.next_offset));
	return place->holder != before.holder || place->grant != before.grant || place->offset != before.offset;
}

bool lease_spends_reserve(struct cluster *cluster, struct readers_row *row)
{
	const uint64_t now_ms = cluster_now(cluster);
	if (now_ms < row->full_ms)
		return false;
	row->full_ms = now_ms + FULL_MS;
	return true;
}

/* Admits an entry of readers' offsets. On a full disk it limits the rate per reader, so that none is starved. */
static int admit(struct cluster *cluster, const struct readers_place *places, uint32_t count)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	const uint64_t now_ms = cluster_now(cluster);
	const uint32_t size = CONTROL_SIZE + count * CONTROL_PLACE_SIZE;
	bool due = false;
	if (!room_is_scarce(cluster))
		return room_admit(cluster, size);
	for (uint32_t i = 0; i < count; i++)
		due = due || now_ms >= readers_row(readers, places[i].reader)->full_ms;
	for (uint32_t i = 0; due && i < count; i++)
		readers_row(readers, places[i].reader)->full_ms = now_ms + FULL_MS;
	return due ? room_admit(cluster, size) : -ENOSPC;
}

/* Prefetches the reader of a later row of the request, because thousands of readers do not fit in the CPU's cache. */
__attribute__((always_inline)) static inline void prefetch(const struct readers *readers, const struct control *wishes,
                                                           size_t index)
{
	if (readers->slots == NULL || index >= wishes->value_size / CONTROL_PLACE_SIZE)
		return;
	const struct readers_row *row = readers->slots[readers_place_of(wishes, index).reader % SERVICE_READER_SLOTS];
	if (row == NULL)
		return;
	__builtin_prefetch(&row->reader.id);
	__builtin_prefetch(&row->reader.offset);
	__builtin_prefetch(&row->holder);
	__builtin_prefetch(&row->planned, 1);
}

int lease_take(struct cluster *cluster, const struct control *wishes)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	const uint64_t now_ms = cluster_now(cluster);
	struct lease *lease = &cluster->readers.lease;
	struct readers_place places[READERS_PLACES_MAX];
	uint32_t count = 0;
	begin_term(cluster);
	for (size_t i = 0; i < wishes->value_size / CONTROL_PLACE_SIZE; i++) {
		struct readers_place wish = readers_place_of(wishes, i);
		prefetch(readers, wishes, i + 16);
		struct readers_row *row = readers_row(readers, wish.reader);
		if (row == NULL)
			continue;
		struct label_code code;
		const bool labelled = read_label(wishes, i, &code), timed_out = labelled && wish.wish == READERS_DROP;
		const struct label_code *last = timed_out ? label_of(lease, row) : NULL;
		if (last != NULL && last->member != code.member)
			wish.wish = READERS_KEEP;
		assert(count < READERS_PLACES_MAX && row->planned <= count);
		places[count] = (struct readers_place){wish.reader, READERS_SET, row->holder, row->grant,
		                                       row->reader.offset};
		struct readers_place *place = &places[row->planned > 0 ? row->planned - 1 : count];
		if (fulfil(cluster, row, &wish, place, now_ms) && row->planned == 0)
			row->planned = ++count;
		if (labelled && !timed_out && place->holder == wish.holder)
			keep_label(lease, &wish, &code);
	}
	if (count == 0)
		return 0;
	const int rc = admit(cluster, places, count);
	for (uint32_t i = 0; i < count; i++) {
		readers_row(readers, places[i].reader)->planned = 0;
		places[i] = readers_swap(places[i]);
	}
	const struct control control = {
		.type = CONTROL_PLACES, .value = places, .value_size = count * sizeof places[0]};
	return rc == 0 ? propose_control(cluster, &control) : rc;
}
