/* Fetches archived records from other members: to repair the archive, and before a snapshot is installed.
 *
 * MESSAGE_REFILL has rows of log, first offset and next offset, 8 bytes each. Its answer has the size of the sender's
 * catalog (8 bytes), that catalog, which shows what has been trimmed, and a pack with as many of the records as fit, if
 * there are any. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/data/origin.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define TELL_MS 60000u                  /* between two events about missing records */
#define ROWS_MAX (SERVICE_LOGS_MAX + 1) /* ranges in one MESSAGE_REFILL */
/* Bytes that the catalog and the pack share in an answer. The rest allows the last read to overfill the pack. */
#define ANSWER_ROOM (MESSAGE_SIZE_MAX - 3 * LOG_READ_SIZE_MAX)
static_assert(CATALOG_SIZE_MAX < ANSWER_ROOM, "the largest table leaves room for records");

struct row {
	uint64_t log, offset, next_offset;
};

void refill_suspect(struct cluster *cluster)
{
	cluster->storage.refill.doubt = cluster->storage.refill.missed = true;
	reclaim_soon(cluster, CHECK_MS);
	cluster->host->wake_soon(cluster->host);
}

void refill_doubt(struct cluster *cluster)
{
	cluster->storage.refill.doubt = true;
	reclaim_soon(cluster, 0);
}

void refill_loaded(struct cluster *cluster)
{
	struct refill *refill = &cluster->storage.refill;
	served_trim(cluster, &refill->floors);
	if (refill->install.type == 0 && catalog_active(&cluster->logs.served))
		catalog_finish(&refill->floors);
	refill->doubt = refill->unsure = true;
	refill->vain = 0;
	reclaim_soon(cluster, 0);
}

/* ---- Asking ---- */

static void tell_lack(struct cluster *cluster, const struct log_span *span)
{
	struct service_log log;
	if (!served_log(cluster, span->log, &log) ||
	    !observe_limit_allows(&cluster->storage.refill.missing_event, cluster_now(cluster), TELL_MS))
		return;
	observe_event(OBSERVE_WARNING, "records_missing", OBSERVE_TEXT("log", log.name),
	              OBSERVE_NUMBER("first_offset", span->offset), OBSERVE_NUMBER("next_offset", span->next_offset));
}

static struct refill_lack lack_of(const struct spans *lacking)
{
	struct refill_lack lack = {.entry = lacking->entry};
	for (size_t i = 0; i < lacking->count; i++)
		lack.records += lacking->all[i].next_offset - lacking->all[i].offset;
	return lack;
}

static void send_question(struct cluster *cluster, uint64_t member, const struct spans *lacking)
{
	struct refill *refill = &cluster->storage.refill;
	if (refill->first_row >= lacking->count)
		refill->first_row = 0;
	const size_t left = lacking->count - refill->first_row, count = left < ROWS_MAX ? left : ROWS_MAX;
	struct row *rows = malloc((count + 1) * sizeof *rows);
	if (rows == NULL)
		return;
	for (size_t i = 0; i < count; i++) {
		const struct log_span *span = &lacking->all[refill->first_row + i];
		rows[i] = (struct row){htole64(span->log), htole64(span->offset), htole64(span->next_offset)};
	}
	/* A repeated request keeps its number, so that a slow answer to the first one still counts. */
	if (refill->number == 0) {
		refill->number = request_number(cluster);
		refill->asked = count == left ? lack_of(lacking) : (struct refill_lack){0};
	}
	const struct message message = {.type = MESSAGE_REFILL,
	                                .term = core_term(cluster->core),
	                                .round = refill->number,
	                                .data = rows,
	                                .size = count * sizeof *rows};
	peer_send(cluster, member, &message);
	free(rows);
}

bool refill_ask(struct cluster *cluster, const struct spans *spans)
{
	struct refill *refill = &cluster->storage.refill;
	const bool installs = refill->install.type != 0;
	struct spans lacking;
	const bool lacks = collect_lacking(cluster, spans, &lacking) != 0 || lacking.count > 0 ||
	                   (installs && !catalog_active(&refill->floors));
	if (lacks)
		reclaim_soon(cluster, RECLAIM_AGAIN_MS);
	if (lacks && (refill->asked_ms == 0 ||
	              !slow_awaits_records(cluster, refill->asked_ms, cluster->peers.refill_ms, RECLAIM_AGAIN_MS))) {
		refill->asked_ms = cluster_now(cluster);
		if (!installs && lacking.count > 0)
			tell_lack(cluster, &lacking.all[0]);
		send_question(cluster, installs ? refill->install.from : mend_next_peer(cluster, &refill->turn),
		              &lacking);
	}
	if (spans == &cluster->storage.reclaim.base)
		refill->lacks = lacks && (!refill->unsure || cluster_leads(cluster));
	collect_free(&lacking);
	return lacks;
}

void refill_ask_trims(struct cluster *cluster, uint64_t member)
{
	struct refill *refill = &cluster->storage.refill;
	if (refill->install.type != 0 || cluster_now(cluster) < refill->asked_ms + RECLAIM_AGAIN_MS)
		return;
	refill->asked_ms = cluster_now(cluster);
	send_question(cluster, member, &(struct spans){0});
}

size_t refill_decode_table(const struct message *message, struct catalog *table)
{
	uint64_t size;
	if (message->size < sizeof size)
		return 0;
	memcpy(&size, message->data, sizeof size);
	size = le64toh(size);
	const bool fits = size != 0 && size <= message->size - sizeof size;
	return fits && catalog_decode(table, (const char *)message->data + sizeof size, size) == 0 ? sizeof size + size
	                                                                                           : 0;
}

static void take_answer(struct cluster *cluster, const struct message *message)
{
	struct refill *refill = &cluster->storage.refill;
	const unsigned char *data = message->data;
	const bool installs = refill->install.type != 0;
	struct catalog table = {0};
	if (refill->number == 0 || message->round != refill->number || refill->pack != NULL ||
	    (installs ? message->from != refill->install.from
	              : !machine_members_has(&cluster->machine.members, message->from)))
		return;
	const size_t size = refill_decode_table(message, &table);
	if (size == 0)
		return;
	refill->number = 0;
	refill->unsure = refill->unsure && message->from != cluster->leader;
	refill->pack_size = message->size - size;
	refill->pack = refill->pack_size == 0 ? NULL : malloc(refill->pack_size);
	if (refill->pack != NULL)
		memcpy(refill->pack, data + size, refill->pack_size);
	refill->first_row = refill->pack_size == 0 ? refill->first_row + ROWS_MAX : 0;
	refill->refused = refill->pack_size == 0 && installs ? refill->asked : (struct refill_lack){0};
	refill->vain += refill->refused.records > 0;
	/* After a useful answer, ask the same member for more at once. */
	if (refill->pack != NULL || (installs && !catalog_active(&refill->floors))) {
		refill->asked_ms = 0;
		refill->turn -= refill->turn > 0;
	}
	served_trim(cluster, &table);
	catalog_finish(installs ? &refill->floors : &table);
	if (installs)
		refill->floors = table;
	reclaim_soon(cluster, 0);
}

bool refill_write(struct cluster *cluster)
{
	struct refill *refill = &cluster->storage.refill;
	if (refill->pack == NULL)
		return false;
	reclaim_write(cluster, refill->pack, refill->pack_size, refill->install.install.base.entry);
	refill->pack = NULL;
	return true;
}

/* ---- Answering ---- */

/* Enters a trim into the row, if any, if it has already deleted records from this member's disk. Records that are
 * missing prove nothing while a pack is unreadable. */
static void trim_if_carried_out(struct cluster *cluster, struct catalog_row *row, uint64_t offset, uint64_t position)
{
	if (row == NULL)
		return;
	const struct log_span lost = {row->log.id, row->log.first_offset, MIN(offset, row->log.next_offset)};
	struct log_archive_stat archive;
	log_archive_stat(cluster->log, &archive);
	if (archive.unreadable == 0 && origin_lacks(cluster->log, lost))
		catalog_trim(row, offset, position);
}

/* Encodes a catalog of just the default log into machine_code, for a cluster that has no catalog. Returns the size. */
static size_t encode_only_log(struct cluster *cluster)
{
	struct catalog table = {0};
	struct catalog_row row = {0};
	served_log(cluster, SERVICE_DEFAULT_LOG, &row.log);
	memcpy(row.log.name, SERVICE_DEFAULT_LOG_NAME, sizeof SERVICE_DEFAULT_LOG_NAME);
	const size_t size = catalog_add(&table, &row) == 0 ? catalog_encode(&table, cluster->machine_code) : 0;
	catalog_finish(&table);
	return size;
}

/* Encodes the applied catalog into machine_code, to tell a member what is trimmed. Returns the size; 0 without one.
 *
 * A restarted leader may have acted on entries that it does not yet know to be committed, and may need the asking
 * member to commit them again. So it adds those that its disk proves were committed: the creation of the catalog, and
 * trims whose records are gone. */
static size_t encode_floors(struct cluster *cluster)
{
	struct catalog table = {0};
	size_t size = catalog_encode(&cluster->logs.served, cluster->machine_code);
	if (!cluster_leads(cluster) || cluster_ready(cluster) || MUTANT(APPLIED_TRIMS_ONLY) ||
	    catalog_decode(&table, cluster->machine_code, size) != 0)
		return size;
	for (size_t i = cluster->steps.first; i < cluster->steps.end; i++) {
		const struct catalog_change *change = cluster->steps.all[i].change;
		struct control control;
		if (change == NULL || change->header.type != LOG_CONTROL ||
		    control_decode(change->data, change->size, &control) != 0)
			continue;
		if (control.type == CONTROL_LEVEL && catalog_apply(&table, change) != 0)
			break;
		if (control.type == CONTROL_TRIM_LOG || control.type == CONTROL_PASS)
			trim_if_carried_out(cluster, catalog_row(&table, control.log), control.offset,
			                    control.position);
		for (size_t k = 0; control.type == CONTROL_AGENDAS && k < control.value_size / CONTROL_AGENDA_SIZE;
		     k++) {
			const struct agendas_change agenda = agendas_change_of(&control, k);
			if (agenda.log != 0)
				trim_if_carried_out(cluster, catalog_row(&table, agenda.log), agenda.offset,
				                    agenda.position);
		}
	}
	size = catalog_encode(&table, cluster->machine_code);
	catalog_finish(&table);
	return size;
}

/* Answers the member that asked for records, once they have been read. */
static void serve(struct cluster *cluster)
{
	struct refill *refill = &cluster->storage.refill;
	const struct log_pack *pack = refill->serving.pack;
	if (pack == NULL || refill->serving.out)
		return;
	const uint64_t size = served_by_views(cluster) ? encode_floors(cluster) : encode_only_log(cluster);
	const uint64_t code = htole64(size);
	struct message answer = {.type = MESSAGE_REFILL_RESULT,
	                         .term = core_term(cluster->core),
	                         .round = refill->asker_number,
	                         .size = sizeof code + size + log_pack_size(pack)};
	/* Send no misleading answer: a log that is missing from the catalog would count as removed, and an empty pack
	 * would mean that the records are lost here. */
	const bool unsure = refill->serving.failed || (refill->serving.missed && scrub_awaits_disk(cluster));
	const bool misleads = cluster->logs.served.lost || (unsure && log_pack_size(pack) == 0);
	void *data = misleads || cluster->failure != 0 || answer.size > MESSAGE_SIZE_MAX ? NULL : malloc(answer.size);
	if (data != NULL) {
		log_pack_encode(pack, mempcpy(mempcpy(data, &code, sizeof code), cluster->machine_code, size));
		answer.data = data;
		peer_send(cluster, refill->asker, &answer);
	}
	free(data);
	collect_finish(&refill->serving);
}

/* Starts reading the records that a member asks for. Ignores the request while serving another; it will be repeated. */
static void take_question(struct cluster *cluster, const struct message *message)
{
	struct refill *refill = &cluster->storage.refill;
	const struct peer *peer = peer_find(cluster, message->from, false);
	struct spans wanted = {.count = message->size / sizeof(struct row)};
	if (refill->serving.pack != NULL || (!served_by_views(cluster) && wanted.count > 0) || peer == NULL ||
	    peer->outgoing_size >= reclaim_pack_size(cluster) || wanted.count > ROWS_MAX)
		return;
	wanted.all = calloc(wanted.count + 1, sizeof *wanted.all);
	if (wanted.all == NULL)
		return;
	for (size_t i = 0; i < wanted.count; i++) {
		struct row row;
		memcpy(&row, (const char *)message->data + i * sizeof row, sizeof row);
		wanted.all[i] = (struct log_span){(uint32_t)le64toh(row.log), le64toh(row.offset),
		                                  le64toh(row.next_offset)};
	}
	refill->asker = message->from;
	refill->asker_number = message->round;
	const size_t room = ANSWER_ROOM - catalog_encode(&cluster->logs.served, cluster->machine_code);
	collect_start(cluster, &refill->serving, &wanted, MIN(room, reclaim_pack_size(cluster)), serve);
	serve(cluster);
}

void refill_receive(struct cluster *cluster, const struct message *message)
{
	if (message->type == MESSAGE_REFILL)
		take_question(cluster, message);
	else
		take_answer(cluster, message);
}

/* ---- Installing ---- */

/* Drops the waiting snapshot, with the pending request and its answer: records from beyond this member's log must never
 * reach a permanent pack without their snapshot. */
static void forget_install(struct refill *refill)
{
	free((void *)refill->install.data);
	free(refill->pack);
	collect_free(&refill->wanted);
	refill->install = (struct message){0};
	refill->pack = NULL;
	refill->number = refill->asked_ms = 0;
}

/* Whether Raft would accept this snapshot and discard the log for it. */
static bool would_install(const struct cluster *cluster, const struct message *install)
{
	const struct log_tail *base = &install->install.base;
	return install->term >= core_term(cluster->core) && base->entry > core_base(cluster->core) &&
	       core_term_of(cluster->core, base->entry) != base->term;
}

/* Whether the archive has all records that the waiting snapshot needs, except those that the leader repeatedly could
 * not supply. These count as needed while an unreadable local segment may have them. */
static bool has_all(const struct cluster *cluster)
{
	const struct refill *refill = &cluster->storage.refill;
	struct spans lacking;
	if (collect_lacking(cluster, &refill->wanted, &lacking) != 0)
		return false;
	const struct refill_lack lack = lack_of(&lacking);
	collect_free(&lacking);
	return lack.records == 0 || (refill->vain >= RECLAIM_TRIES && lack.entry == refill->refused.entry &&
	                             lack.records <= refill->refused.records && !cluster->storage.reclaim.unproven);
}

bool refill_admits(struct cluster *cluster, const struct message *install, const struct machine *machine)
{
	struct refill *refill = &cluster->storage.refill;
	const struct log_tail *base = &install->install.base;
	if (!install->install.archived || !would_install(cluster, install))
		return true;
	if (install->term < refill->install.term)
		return false;
	if (install->term != refill->install.term || base->entry < refill->install.install.base.entry)
		forget_install(refill);
	/* Drop packs that were fetched for a later snapshot: installing this one would not make them permanent. */
	if (log_archive_provisional(cluster->log) > base->entry)
		log_archive_abandon(cluster->log);
	const int rc = collect_spans(&refill->wanted, machine, base, NULL);
	const bool admits = rc == 0 && (has_all(cluster) || MUTANT(BASE_WITHOUT_ARCHIVE));
	void *data = rc != 0 || admits ? NULL : malloc(install->size);
	if (data == NULL) {
		forget_install(refill);
		return admits;
	}
	if (refill->install.type == 0)
		observe_event(OBSERVE_INFO, "archive_fetching", OBSERVE_NUMBER("entry", base->entry));
	free((void *)refill->install.data);
	refill->install = *install;
	refill->install.data = memcpy(data, install->data, install->size);
	refill->applied = cluster->applied.entry;
	reclaim_soon(cluster, 0);
	return false;
}

void refill_release(struct cluster *cluster)
{
	struct refill *refill = &cluster->storage.refill;
	if (refill->install.type == 0 || cluster->peers.held.message.type != 0)
		return;
	if (would_install(cluster, &refill->install) && !cluster_detached(cluster) && !cluster->stopping) {
		if (!has_all(cluster))
			return;
		peer_hold(cluster, &refill->install, (unsigned char *)refill->install.data);
		refill->install.data = NULL;
	} else {
		/* Forget the leader's trims: records may now arrive as entries, and be served until trimmed. */
		catalog_finish(&refill->floors);
	}
	forget_install(refill);
}

void refill_finish(struct cluster *cluster)
{
	forget_install(&cluster->storage.refill);
	catalog_finish(&cluster->storage.refill.floors);
	collect_finish(&cluster->storage.refill.serving);
}
