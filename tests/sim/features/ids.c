#include "tests/sim/features/ids.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "cluster/append/receipts.h"
#include "cluster/machine/control.h"
#include "tests/sim/sim.h"

#define TEXTS 5U /* different ids in a life, so that most are used with several contents */

/* ---- The writers ---- */

const struct service_id *ids_of(const struct check_append *append, struct service_id *id, uint64_t *text)
{
	*text = append->of->number % TEXTS;
	*id = (struct service_id){.text = {text, sizeof *text}, .principal = "writer"};
	return append->of->id.used ? id : NULL;
}

static void give(struct node *node, struct check_append *append)
{
	struct service_state state;
	struct check_append *of = append->of;
	service_state(node->service, &state);
	/* From its start on, a member goes by the settings at its log's end, which another entry may have replaced. */
	append->id.allowed = state.id_window_ms != 0 && state.settings_entry <= node->sim->check.last &&
	                     node->sim->ids.window_ms != 0;
	append->id.repeats = of->placed && !ids_is_loose(of);
	/* After a lost message, any refusal is an unknown outcome. */
	append->sure = append->sure && append->id.allowed && !node->sim->ids.off_asked &&
	               append->log == SERVICE_DEFAULT_LOG && !features_on(node->sim, FEATURE_CAP) &&
	               !features_on(node->sim, FEATURE_DUE);
	of->id.tries++;
	client_give(node, NULL, append);
}

static void give_new(struct node *node)
{
	struct ids_life *ids = &node->sim->ids;
	struct check_append *append = check_new_append(node->sim, node, schedule_log(node), SERVICE_ANYWHERE);
	append->id.used = true;
	ids->recent[ids->count++ % IDS_RECENT_MAX] = append;
	give(node, append);
}

/* The append may be under way, answered, or long past. */
static void give_again(struct node *node)
{
	struct ids_life *ids = &node->sim->ids;
	struct world *world = &node->sim->world;
	const uint64_t known = ids->count < IDS_RECENT_MAX ? ids->count : IDS_RECENT_MAX;
	const uint64_t back = world_chance(world, 500) ? 1 : world_between(world, 1, known);
	struct check_append *of = ids->recent[(ids->count - back) % IDS_RECENT_MAX];
	struct check_append *old = node->sim->check.appends[world_between(world, 0, of->number)]->of;
	give(node, check_again(node->sim, node, old->id.used && world_chance(world, 500) ? old : of));
}

static void set_window(struct node *node)
{
	struct sim *sim = node->sim;
	const bool off = sim->ids.window_ms != 0 && world_chance(&sim->world, 300);
	const uint64_t window_ms = off ? 0 : SERVICE_ID_WINDOW_MS * world_between(&sim->world, 1, 2);
	sim->ids.off_asked = sim->ids.off_asked || off;
	client_ask(node, NULL, &(struct service_command){.kind = SERVICE_IDS, .window_ms = window_ms});
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	world_after(world, world_between(world, 1, 2 * sim->ids.pause_us), fire, sim, token);
	struct node *node = sim_any_up(sim);
	if (node == NULL)
		return;
	if (world_chance(world, sim->ids.window_ms == 0 ? 300 : 3))
		set_window(node);
	do
		(sim->ids.count == 0 || world_chance(world, 500) ? give_new : give_again)(node);
	while (world_chance(world, 400));
	node_after(node);
}

void ids_start(struct sim *sim)
{
	struct world *world = &sim->world;
	if (!features_on(sim, FEATURE_IDS))
		return;
	sim->ids.pause_us = world_between(world, 20, 300) * WORLD_MS;
	world_after(world, world_between(world, 1, 3 * (uint64_t)WORLD_SECOND), fire, sim, 0);
}

/* ---- The truth ---- */

bool ids_is_loose(const struct check_append *append)
{
	const struct check_append *of = append->of;
	return of->id.forgotten ||
	       (of->id.log != 0 && of->id.offset < append->sim->check.logs[of->id.log].first_offset);
}

void ids_check_placed(struct check_append *append)
{
	struct sim *sim = append->sim;
	append->id.forgotten = ids_is_loose(append);
	sim->counts.events[append->id.forgotten ? SIM_ID_EXPIRED : SIM_IDENTIFIED]++;
	if (append->id.log != 0 && append->id.offset >= sim->check.logs[append->id.log].first_offset)
		world_break(&sim->world, "append %" PRIu64 " is committed again, although it has a receipt",
		            append->number);
	append->id.log = sim->ids.log;
	append->id.offset = sim->check.logs[sim->ids.log].next_offset;
	append->id.unmatched = sim->ids.unmatched;
	sim->ids.unmatched = append;
	pairs_use(sim, append->log, FEATURE_IDS);
}

bool ids_take_item(struct sim *sim, const struct log_frame *frame, uint32_t item)
{
	const struct log_run *run = check_run(frame, item);
	if (run == NULL || sim->ids.log == 0 || run->log != sim->ids.log)
		return false;
	const void *data;
	uint32_t size;
	log_frame_item(frame, item, &data, &size);
	sim->check.next_serial++;
	sim->check.stream_size += size;
	check_add_record(sim, &sim->check.logs[run->log], frame, item,
	                 (struct check_record){.append = CHECK_NO_APPEND});
	for (; sim->ids.unmatched != NULL && size >= RECEIPT_SIZE;
	     sim->ids.unmatched = sim->ids.unmatched->id.unmatched) {
		size -= RECEIPT_SIZE;
		if (receipt_decode((const char *)data + size).offset != sim->ids.unmatched->place)
			world_break(&sim->world, "the receipt of append %" PRIu64 " has a wrong offset",
			            sim->ids.unmatched->number);
	}
	if (size != 0)
		world_break(&sim->world, "entry %" PRIu64 " has receipts for appends that it lacks", sim->check.last);
	return true;
}

void ids_check_frame(struct sim *sim)
{
	if (sim->ids.unmatched != NULL)
		world_break(&sim->world, "append %" PRIu64 " is committed without a receipt",
		            sim->ids.unmatched->number);
}

/* A trim may follow a longer window that it was decided before, so this goes by the shortest. */
static void take_trim(struct sim *sim, struct check_log *log, uint64_t offset)
{
	const struct check_record *last = &log->records[offset - 1];
	const uint64_t age_ms = (sim->world.now_us - last->seen_us) / WORLD_MS;
	if (sim->ids.window_ms != 0 && shares_judge(sim, SHARE_AGE, sim->check.entries[last->entry].seen_late) &&
	    age_ms < SERVICE_ID_WINDOW_MS)
		world_break(&sim->world, "the receipts at %" PRIu64 " are trimmed after %" PRIu64 " ms", offset - 1,
		            age_ms);
	log->first_offset = offset > log->first_offset ? offset : log->first_offset;
}

bool ids_take_control(struct sim *sim, const struct control *control)
{
	struct check *check = &sim->check;
	struct check_log *log = &check->logs[control->log % CHECK_LOGS_MAX];
	sim->ids.window_ms = settings_id_window_ms(check->machine.settings);
	if (control->type == CONTROL_CREATE_LOG && control->token == CATALOG_RECEIPTS_TOKEN) {
		if (sim->ids.log != 0 || sim->ids.window_ms == 0 || control->log != check->log_count)
			world_break(&sim->world, "log %u is created for receipts without reason", control->log);
		*log = (struct check_log){
			.name = "receipts", .created = check->last, .owner = check->logs, .receipts = true};
		sim->ids.log = check->log_count++;
		return true;
	}
	if (sim->ids.log == 0 || control->log != sim->ids.log)
		return false;
	if (control->type == CONTROL_TRIM_LOG) {
		take_trim(sim, log, control->offset);
	} else if (control->type == CONTROL_REMOVE_LOG && sim->ids.window_ms == 0) {
		log->removed = check->last;
		sim->ids.log = 0;
	} else if (control->type != CONTROL_RETAIN_LOG || control->retain_ns != sim->ids.window_ms * 1000000) {
		world_break(&sim->world, "the log of receipts gets command %d without reason", (int)control->type);
	}
	return true;
}

/* ---- Answers ---- */

void ids_check_answer(struct check_append *append, int status)
{
	struct sim *sim = append->sim;
	struct check_append *of = append->of;
	const bool repeated = append->append.repeated;
	sim->counts.events[SIM_ID_REPEATED] += status == 0 && repeated;
	/* Ids may be turned off while it is under way. docs/reference/errors.md has IDS_OFF for "append ids are off".
	 * In docs/guide/guarantees.md a refusal means "nothing was appended, and nothing will be", which nobody can
	 * say of a batch that was sent twice. */
	if (sim->ids.off_asked && (status == -ENOPROTOOPT || status == -ETIMEDOUT))
		append->sure = false;
	if (ids_is_loose(of) || check_lags(sim))
		return;
	if (status == 0 && (repeated ? of->id.tries == 1 : append->id.repeats || of->id.firsts++ > 0))
		world_break(&sim->world, "append %" PRIu64 " is wrongly called %s", append->number,
		            repeated ? "a repeat" : "the first");
	if (append->id.repeats && (status == -EDQUOT || status == -ERANGE))
		world_break(&sim->world, "append %" PRIu64 " is a repeat, and is refused with %d", append->number,
		            status);
}

bool ids_may_refuse(const struct check_append *append, int status)
{
	const struct sim *sim = append->sim;
	if (!append->of->id.used)
		return false;
	if (status == -ENOPROTOOPT)
		return !append->id.allowed || sim->ids.off_asked;
	/* reference/errors.md: "Ids work again once another member has repaired it". An append may be older, and the
	 * leader tries to read the receipts only now and then. */
	for (const struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++)
		if (node->rotted || (node->whole_us != 0 && node->whole_us + WORLD_SECOND / 2 > append->sent_us) ||
		    (node_up(node) && excuses_unreadable(node)))
			return true;
	return false;
}
