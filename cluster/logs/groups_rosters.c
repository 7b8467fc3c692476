#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define NOTE_OVERHEAD 136u      /* the most bytes in a roster's frame, besides its name and data */
#define RENEW_SIZE (256u << 10) /* bytes of rosters that the leader rewrites at a time */

/* ---- Rebuilding the table ---- */

/* Reads an entry's frame. Returns NULL if it is trimmed or unreadable; the latter also sets rosters.damaged. */
static struct log_frame *read_entry(struct cluster *cluster, uint64_t entry)
{
	struct log_frame *frame;
	const int rc = log_read_rows(cluster->log, entry, &frame, NULL);
	cluster->logs.rosters.damaged |= rc != 0 && rc != -ENOENT;
	return rc == 0 ? frame : NULL;
}

/* Searches backwards for the last entry with a note about group rosters. 0 if the log's last term has none in reach. */
static uint64_t find_last(struct cluster *cluster, const struct log_tail *tail)
{
	uint64_t size = 0, largest = 0;
	for (uint64_t entry = tail->entry; entry > 0 && tail->entry - entry < GROUPS_SEARCH_ENTRIES; entry--) {
		struct log_frame *frame = read_entry(cluster, entry);
		struct rosters_note note;
		if (frame == NULL)
			break;
		const struct log_header header = *log_frame_header(frame);
		const bool found = rosters_decode(frame, &note);
		log_frame_unref(frame);
		if (header.term != tail->term || size - largest > GROUPS_SEARCH_SIZE)
			break;
		if (found) {
			cluster->logs.rosters.unmarked = size;
			return entry;
		}
		size += header.size;
		largest = MAX(largest, header.size);
	}
	return 0;
}

/* Lists the entries of the readable roster notes in the chain that ends at `entry`, last first. Returns the count. */
static size_t list_notes(struct cluster *cluster, uint64_t entry, uint64_t **entries)
{
	size_t count = 0;
	for (uint64_t oldest = 1; entry >= oldest;) {
		struct log_frame *frame = read_entry(cluster, entry);
		struct rosters_note note;
		const bool found = frame != NULL && rosters_decode(frame, &note);
		log_frame_unref(frame);
		uint64_t *more = found ? reallocarray(*entries, count + 1, sizeof **entries) : NULL;
		if (more == NULL)
			break;
		*entries = more;
		more[count++] = entry;
		oldest = MAX(oldest, note.oldest);
		entry = note.previous;
	}
	return count;
}

static void rebuild(struct cluster *cluster)
{
	struct groups_rosters *rosters = &cluster->logs.rosters;
	struct log_tail tail;
	uint64_t *entries = NULL;
	log_tail(cluster->log, &tail);
	rosters_finish(&rosters->table);
	rosters->damaged = false;
	rosters->changed = tail.entry;
	rosters->next_applied = 0;
	rosters->next_kept = rosters->kept;
	const uint64_t last = rosters->wanted && !MUTANT(ROSTERS_NOT_LOADED) ? find_last(cluster, &tail) : 0;
	for (size_t i = list_notes(cluster, last, &entries); i > 0; i--) {
		struct log_frame *frame = read_entry(cluster, entries[i - 1]);
		if (frame != NULL)
			rosters_take(&rosters->table, frame);
		else
			rosters_clear(&rosters->table);
		log_frame_unref(frame);
	}
	free(entries);
}

/* Whether a sole voter has restarted since the last roster note. It keeps its term, so only the vote's generation,
 * which rises with each start, can reveal that an older version ran meanwhile and left the rosters outdated. */
static bool lacks_life(const struct cluster *cluster)
{
	const struct rosters *table = &cluster->logs.rosters.table;
	return machine_voters(&cluster->machine.members) == 1 && table->entry != 0 &&
	       table->life != cluster->vote.cell.generation;
}

void groups_rosters_init(struct cluster *cluster, bool wanted)
{
	cluster->logs.rosters.wanted = wanted;
}

void groups_rosters_finish(struct cluster *cluster)
{
	rosters_finish(&cluster->logs.rosters.table);
}

void groups_rosters_open(struct cluster *cluster)
{
	struct groups_rosters *rosters = &cluster->logs.rosters;
	if (!rosters->wanted)
		return;
	rebuild(cluster);
	log_keep_after(cluster->log, groups_rosters_kept(cluster));
	rosters->sealed = rosters->changed; /* rewrite all rosters: their segments are not known */
	if (lacks_life(cluster) && cluster_votes_alone(cluster))
		rosters_clear(&rosters->table);
}

void groups_rosters_cut(struct cluster *cluster, uint64_t first)
{
	struct groups_rosters *rosters = &cluster->logs.rosters;
	rosters->sealed = MIN(rosters->sealed, cluster->machine.entry);
	if (first <= rosters->changed && !MUTANT(ROSTERS_NOT_CUT))
		rebuild(cluster);
}

void groups_rosters_mended(struct cluster *cluster)
{
	if (cluster->logs.rosters.damaged)
		rebuild(cluster);
}

/* ---- Following the log ---- */

void groups_rosters_take(struct cluster *cluster, const struct log_frame *frame)
{
	struct groups_rosters *rosters = &cluster->logs.rosters;
	const struct log_header *header = log_frame_header(frame);
	rosters->grown += header->size;
	rosters->unmarked += header->size;
	if (!rosters_take(&rosters->table, frame))
		return;
	rosters->changed = header->entry;
	rosters->unmarked = 0;
}

void groups_rosters_seal(struct cluster *cluster)
{
	struct groups_rosters *rosters = &cluster->logs.rosters;
	/* Wait for enough new entries, or with small segments the rewriting of rosters would trigger itself. */
	if (rosters->grown < 2 * (rosters->table.size + (size_t)rosters->table.count * NOTE_OVERHEAD))
		return;
	rosters->sealed = cluster->machine.entry;
	rosters->grown = 0;
}

/* Whether the log has damage that ends only with the deletion of its segment. */
static bool awaits_deletion(const struct cluster *cluster)
{
	const uint64_t entry = cluster->storage.reclaim.given_up;
	struct log_tail base;
	log_base(cluster->log, &base);
	return base.entry < entry && (log_is_damaged(cluster->log, entry) || log_base_lost(cluster->log)) &&
	       !MUTANT(ROSTER_KEEPS_DAMAGE);
}

uint64_t groups_rosters_kept(struct cluster *cluster)
{
	struct groups_rosters *rosters = &cluster->logs.rosters;
	const uint64_t applied = cluster->applied.entry;
	/* Release old entries only once the notes that replace them are applied: those might still be truncated. */
	if (applied >= rosters->next_applied) {
		const uint64_t needed = rosters->table.count > 0 ? rosters->table.rows[0]->entry - 1
		                                                 : MAX(applied, rosters->changed);
		rosters->kept = applied >= rosters->changed ? needed : rosters->next_kept;
		rosters->next_kept = needed;
		rosters->next_applied = rosters->changed;
	}
	if (rosters->kept >= applied || disk_lacks_room(cluster) || awaits_deletion(cluster))
		return applied;
	return rosters->kept;
}

bool groups_rosters_op(struct service *service, uint32_t index, struct service_roster *roster)
{
	const struct rosters *table = &((struct cluster *)service)->logs.rosters.table;
	if (index < table->count)
		*roster = table->rows[index]->roster;
	return index < table->count;
}

/* ---- The leader ---- */

/* Prepares the next roster note, as yet empty. It keeps all rosters valid but `replaced`, which may be NULL. */
static struct rosters_note next_note(const struct cluster *cluster, const struct rosters_row *replaced)
{
	const struct rosters *table = &cluster->logs.rosters.table;
	const uint32_t first = table->count > 0 && table->rows[0] == replaced;
	return (struct rosters_note){.previous = table->entry,
	                             .oldest = first < table->count ? table->rows[first]->entry
	                                                            : cluster->machine.entry + 1,
	                             .life = cluster->vote.cell.generation};
}

bool groups_rosters_need_mark(const struct cluster *cluster)
{
	const struct groups_rosters *rosters = &cluster->logs.rosters;
	return lacks_life(cluster) ||
	       (rosters->table.count > 0 &&
	        (rosters->table.term != core_term(cluster->core) || rosters->unmarked >= GROUPS_MARK_SIZE ||
	         cluster->machine.entry - rosters->table.entry >= GROUPS_MARK_ENTRIES));
}

size_t groups_rosters_mark(const struct cluster *cluster, unsigned char bytes[ROSTERS_NOTE_SIZE])
{
	const struct rosters_note note = next_note(cluster, NULL);
	return cluster->logs.rosters.table.count > 0 || lacks_life(cluster) ? rosters_encode(&note, bytes) : 0;
}

/* Proposes a roster. Any consumer can cause that, so it must not use up the disk space reserved for trims. */
static int propose(struct cluster *cluster, const struct service_roster *roster, const struct rosters_row *replaced)
{
	struct rosters_note note = next_note(cluster, replaced);
	note.name = roster->name;
	note.name_size = strlen(roster->name);
	note.data = roster->data;
	note.size = roster->size;
	const size_t size = ROSTERS_NOTE_SIZE + note.name_size + note.size;
	int rc = room_admit(cluster, (uint32_t)size);
	if (rc != 0)
		return rc;
	void *bytes = malloc(size);
	rc = bytes == NULL ? -ENOMEM : propose_entry(cluster, LOG_BARRIER, bytes, rosters_encode(&note, bytes));
	free(bytes);
	return rc;
}

/* Removes a roster. On a full disk it drops all rosters instead, so that no further removal needs the reserve. */
static int remove_roster(struct cluster *cluster, const struct rosters_row *row)
{
	unsigned char bytes[ROSTERS_NOTE_SIZE];
	struct rosters_note note = next_note(cluster, NULL);
	note.oldest = cluster->machine.entry + 1;
	const int rc = propose(cluster, &(struct service_roster){.name = row->roster.name}, row);
	return rc == -ENOSPC ? propose_entry(cluster, LOG_BARRIER, bytes, rosters_encode(&note, bytes)) : rc;
}

static int store(struct cluster *cluster, struct service_roster *roster)
{
	const struct rosters *table = &cluster->logs.rosters.table;
	const size_t name_size = strlen(roster->name);
	const struct rosters_row *old = rosters_find(table, roster->name, name_size);
	roster->status = service_reader_name_flaw(roster->name, name_size) != NULL ? -EINVAL : 0;
	if (old != NULL && old->roster.size == roster->size &&
	    memcmp(old->roster.data, roster->data, roster->size) == 0)
		return 0;
	if (roster->status == 0 && roster->size > 0) {
		const int rc = rosters_fit(table, roster->name, name_size, roster->size) ? propose(cluster, roster, old)
		                                                                         : -EMSGSIZE;
		if (rc != -EMSGSIZE && rc != -ENOSPC)
			return rc;
		roster->status = rc;
	}
	return old != NULL ? remove_roster(cluster, old) : 0;
}

int groups_rosters_store(struct cluster *cluster, struct service_command *command)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < command->rosters.count; i++)
		rc = store(cluster, &command->rosters.rows[i]);
	return rc;
}

int groups_rosters_renew(struct cluster *cluster)
{
	const struct groups_rosters *rosters = &cluster->logs.rosters;
	const struct rosters *table = &rosters->table;
	if (table->entry == 0 || !cluster_ready(cluster))
		return 0;
	/* Rewrite only a few rosters at a time, so that appends do not wait behind all of them. */
	size_t left = cluster->stopping || table->entry > cluster->applied.entry ? 0 : RENEW_SIZE;
	int rc = 0;
	while (rc == 0 && left > 0 && table->count > 0 && table->rows[0]->entry <= rosters->sealed) {
		left -= MIN(left, table->rows[0]->roster.size + NOTE_OVERHEAD);
		rc = propose(cluster, &table->rows[0]->roster, table->rows[0]);
	}
	if ((rc == 0 || rc == -ENOSPC) && groups_rosters_need_mark(cluster))
		rc = propose_entry(cluster, LOG_BARRIER, NULL, 0);
	return rc;
}
