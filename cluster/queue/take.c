/* The takes at this member. Calls of the service only mark a take; the next turn tells the leader of all that have changed, in one
 * message. */
#include "cluster/queue/ticket.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define MS_NS 1000000u

/* A take, which outlives service_take_end until the leader has heard of that. */
struct taking {
	TAILQ_ENTRY(taking) link, change;
	struct taking_list *list;  /* `changed` or `arriving`, or NULL */
	struct service_take *take; /* NULL once it is ended or over */
	struct note note;          /* what the leader is to hear of it */
	bool told;                 /* the leader has heard of it in this epoch */
	bool ok_told, ok_again;    /* its acknowledgement was sent; also in an earlier epoch */
	uint64_t since_ms;         /* when the kind of its note changed, or its worker said that it is working */
	uint64_t delay_ms;         /* of the time since then, what was not the worker's */
	uint64_t epoch;            /* in which its worker was last heard of */
	enum service_take_end end; /* once it has no user */
};

static struct cluster *of(struct service *service)
{
	return (struct cluster *)service;
}

void queues_init(struct cluster *cluster)
{
	struct queues *queues = &cluster->queues;
	TAILQ_INIT(&queues->takes.all);
	TAILQ_INIT(&queues->takes.changed);
	TAILQ_INIT(&queues->takes.arriving);
	TAILQ_INIT(&queues->dispatch.all);
	TAILQ_INIT(&queues->dispatch.touched);
	TAILQ_INIT(&queues->dispatch.pending);
	TAILQ_INIT(&queues->dispatch.proposed);
}

/* ---- Takings ---- */

static void enlist(struct taking *taking, struct taking_list *list)
{
	if (taking->list != NULL)
		TAILQ_REMOVE(taking->list, taking, change);
	taking->list = list;
	if (list != NULL)
		TAILQ_INSERT_TAIL(list, taking, change);
}

static void change(struct cluster *cluster, struct taking *taking, enum note_kind kind)
{
	struct takes *takes = &cluster->queues.takes;
	takes->confirming += kind == NOTE_OK;
	taking->note.kind = kind;
	taking->since_ms = cluster_now(cluster);
	if (TAILQ_EMPTY(&takes->changed) && !cluster->stopped)
		cluster->host->wake_soon(cluster->host);
	enlist(taking, &takes->changed);
}

static void restart_timeout(struct cluster *cluster, struct taking *taking)
{
	taking->since_ms = cluster_now(cluster);
	taking->delay_ms = 0;
	taking->epoch = cluster->queues.takes.epoch;
}

/* Tells its user, if it has one, that it is over. */
static void tell_over(struct service_take *take, int status)
{
	if (take == NULL)
		return;
	take->inner = NULL;
	take->state = SERVICE_TAKE_OVER;
	take->status = status;
	take->cb(take, take->arg);
}

static void destroy(struct takes *takes, struct taking *taking, int status)
{
	struct service_take *take = taking->take;
	enlist(taking, NULL);
	TAILQ_REMOVE(&takes->all, taking, link);
	takes->slots[taking->note.id % SERVICE_TAKES_MAX] = NULL;
	takes->count--;
	takes->confirming -= taking->note.kind == NOTE_OK;
	free(taking);
	tell_over(take, status);
}

/* Parts it from its user, and says what becomes of its record. */
static void release(struct cluster *cluster, struct taking *taking, enum service_take_end how)
{
	static const enum note_kind kinds[] = {[SERVICE_TAKE_FAILED] = NOTE_FAILED,
	                                       [SERVICE_TAKE_UNSEEN] = NOTE_UNSEEN,
	                                       [SERVICE_TAKE_STAY] = NOTE_STAYS,
	                                       [SERVICE_TAKE_EXPIRED] = NOTE_FAILED,
	                                       [SERVICE_TAKE_VANISHED] = NOTE_STAYS};
	if (how == SERVICE_TAKE_VANISHED && taking->take->state == SERVICE_TAKE_IN_HAND)
		restart_timeout(cluster, taking);
	taking->end = how;
	taking->take->inner = NULL;
	taking->take = NULL;
	if (taking->note.kind != NOTE_OK)
		change(cluster, taking, taking->note.kind == NOTE_HAS ? kinds[how] : NOTE_UNSEEN);
}

static void cancel(struct cluster *cluster, struct taking *taking, enum service_take_end how, int status)
{
	struct service_take *take = taking->take;
	release(cluster, taking, how);
	tell_over(take, status);
}

/* ---- The service ---- */

int take_op(struct service *service, struct service_take *take)
{
	struct cluster *cluster = of(service);
	struct takes *takes = &cluster->queues.takes;
	const int rc = takes->count >= SERVICE_TAKES_MAX ? -EAGAIN : served_reader_status(cluster, take->reader);
	if (rc != 0)
		return rc;
	if (takes->slots == NULL)
		takes->slots = calloc(SERVICE_TAKES_MAX, sizeof(struct taking *));
	struct taking *taking = takes->slots == NULL ? NULL : malloc(sizeof *taking);
	if (taking == NULL)
		return -ENOMEM;
	do
		takes->last_id++;
	while (takes->slots[takes->last_id % SERVICE_TAKES_MAX] != NULL);
	*taking = (struct taking){.take = take,
	                          .note = {.id = takes->last_id,
	                                   .reader = take->reader,
	                                   .attempt = take->attempt,
	                                   .token = take->token,
	                                   .offset = take->offset,
	                                   .since_ns = take->attempt == 0 ? 0 : cluster->host->time_ns(cluster->host),
	                                   .status = hold_trusts(cluster, take->proof) ? 0 : -ESTALE,
	                                   .worker = take->worker}};
	take->inner = takes->slots[takes->last_id % SERVICE_TAKES_MAX] = taking;
	takes->count++;
	TAILQ_INSERT_TAIL(&takes->all, taking, link);
	change(cluster, taking, take->attempt != 0 ? NOTE_HAS : take->at_once ? NOTE_WANTS_NOW : NOTE_WANTS);
	cluster->host->wake_soon(cluster->host);
	return 0;
}

void take_ok_op(struct service *service, struct service_take *take)
{
	change(of(service), take->inner, NOTE_OK);
}

void take_working_op(struct service *service, struct service_take *take)
{
	restart_timeout(of(service), take->inner);
}

void take_end_op(struct service *service, struct service_take *take, int how)
{
	if (take->inner != NULL)
		release(of(service), take->inner, (enum service_take_end)how);
}

uint64_t take_unhandled_op(struct service *service, const struct service_hold *hold, uint64_t offset, uint64_t *end)
{
	const struct readers_row *row = readers_row(&of(service)->logs.served.readers, hold->reader);
	return row == NULL || of(service)->logs.served.level < SERVICE_QUEUE_LEVEL ? offset
	                                                                           : marks_unhandled(row, offset, end);
}

/* ---- What the leader says ---- */

static bool is_leased(const struct cluster *cluster, unsigned timeouts)
{
	const uint64_t renewed_ms = cluster->queues.takes.renewed_ms;
	return renewed_ms != 0 && cluster_now(cluster) < renewed_ms + (uint64_t)timeouts * cluster->election_ms;
}

/* Gives workers the records that this member can read by now. */
static void hand_over(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	if (TAILQ_EMPTY(&takes->arriving) || takes->epoch == 0 || takes->term != core_term(cluster->core) ||
	    !is_leased(cluster, LEASE_AT_MEMBER))
		return;
	for (struct taking *taking; (taking = TAILQ_FIRST(&takes->arriving)) != NULL;) {
		const struct readers_row *row = readers_row(&cluster->logs.served.readers, taking->note.reader);
		const struct catalog_row *log = row == NULL ? NULL
		                                            : catalog_row(&cluster->logs.served, row->reader.log);
		struct service_take *take = taking->take;
		if (log == NULL) {
			cancel(cluster, taking, SERVICE_TAKE_UNSEEN, -EIDRM);
			continue;
		}
		if (taking->note.offset >= log->log.next_offset)
			return;
		enlist(taking, NULL);
		taking->note.kind = NOTE_HAS;
		restart_timeout(cluster, taking);
		take->offset = taking->note.offset;
		take->attempt = taking->note.attempt;
		take->state = SERVICE_TAKE_IN_HAND;
		take->cb(take, take->arg);
	}
}

/* An acknowledgement that was sent before may have been committed, and the leader cannot tell whose it has. While the lease has
 * lasted, the record has not been with another worker. */
static int status_of(const struct takes *takes, const struct taking *taking, int status)
{
	if (status == -EALREADY && taking->ok_again && !takes->lapsed)
		return 0;
	if (status != 0 && taking->ok_again)
		return -ETIMEDOUT;
	return status == -EALREADY || (status == 0 && taking->note.kind != NOTE_OK) ? -ECANCELED : status;
}

static void take_answer(struct takes *takes, const struct note *note)
{
	struct taking *taking = takes->slots == NULL ? NULL : takes->slots[note->id % SERVICE_TAKES_MAX];
	if (taking == NULL || taking->note.id != note->id)
		return;
	if (note->kind == NOTE_OVER) {
		destroy(takes, taking, status_of(takes, taking, note->status));
	} else if (note->kind == NOTE_GIVEN && taking->take != NULL && taking->take->state == SERVICE_TAKE_WAITING) {
		taking->note.offset = note->offset;
		taking->note.attempt = note->attempt;
		taking->note.grant = note->grant;
		taking->note.since_ns = note->since_ns;
		taking->note.status = 0;
		enlist(taking, &takes->arriving);
	}
}

static void take_receive(struct cluster *cluster, const struct message *message, const struct notes_head *head)
{
	struct takes *takes = &cluster->queues.takes;
	struct note note;
	if (takes->epoch == 0 || message->round != takes->epoch || message->term != takes->term)
		return;
	if (head->number != takes->received + 1 || head->stamp_ms > cluster_now(cluster)) {
		takes->epoch = 0;
		cluster->host->wake_soon(cluster->host);
		return;
	}
	takes->received++;
	takes->lapsed = takes->lapsed || !is_leased(cluster, LEASE_AT_LEADER);
	if (head->stamp_ms > takes->renewed_ms)
		takes->renewed_ms = head->stamp_ms;
	for (size_t position = 0; notes_next(message->data, message->size, &position, &note);)
		take_answer(takes, &note);
	takes->lapsed = takes->lapsed && takes->confirming > 0;
	hand_over(cluster);
}

void queues_receive(struct cluster *cluster, const struct message *message)
{
	struct notes_head head;
	if (notes_open(message->data, message->size, &head) != 0)
		return;
	if (message->type == MESSAGE_TAKES)
		crew_receive(cluster, message, &head);
	else
		take_receive(cluster, message, &head);
}

/* ---- What this member says ---- */

void queues_send(struct cluster *cluster, uint64_t member, struct message *message, struct notes *notes,
                 const struct notes_head *head)
{
	message->size = notes_close(notes, head);
	message->data = notes->data;
	message->term = cluster->term;
	message->from = cluster->identity.id;
	if (message->size == 0)
		return;
	if (member == cluster->identity.id)
		queues_receive(cluster, message);
	else
		peer_send(cluster, member, message);
}

static void begin_epoch(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	takes->epoch = request_number(cluster);
	takes->term = cluster->term;
	takes->leader = cluster->leader;
	takes->sent = takes->received = 0;
	takes->asks = true;
	for (struct taking *taking = TAILQ_FIRST(&takes->all); taking != NULL; taking = TAILQ_NEXT(taking, link)) {
		taking->told = false;
		taking->ok_again = taking->ok_told;
		enlist(taking, &takes->changed);
	}
}

static void add_note(struct takes *takes, struct taking *taking)
{
	struct note note = taking->note;
	enlist(taking, NULL);
	if (note.kind == NOTE_UNSEEN && !taking->told && note.attempt == 0) {
		destroy(takes, taking, 0);
		return;
	}
	if (takes->stalled && (note.kind == NOTE_WANTS || note.kind == NOTE_WANTS_NOW))
		return;
	if (note.kind == NOTE_FAILED && taking->end != SERVICE_TAKE_FAILED && taking->epoch != takes->epoch)
		note.kind = NOTE_UNSEEN; /* its failure was only presumed */
	if (taking->told)
		note.worker.name[0] = '\0';
	taking->told = true;
	taking->ok_told = note.kind == NOTE_OK;
	notes_add(&takes->notes, &note);
}

static void tell_leader(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	if (cluster->leader == 0 || (cluster->leader == cluster->identity.id && !cluster_ready(cluster)))
		return;
	if (takes->epoch == 0 || takes->term != cluster->term || takes->leader != cluster->leader)
		begin_epoch(cluster);
	for (struct taking *taking = TAILQ_FIRST(&takes->changed), *next; taking != NULL; taking = next) {
		next = TAILQ_NEXT(taking, change);
		add_note(takes, taking);
	}
	if (takes->notes.size == 0 && !takes->notes.failed && !takes->asks)
		return;
	const uint64_t now_ms = cluster_now(cluster);
	const bool complete = now_ms >= cluster->start_ms + (uint64_t)LEASE_AT_LEADER * cluster->election_ms;
	const struct notes_head head = {++takes->sent, now_ms,
	                                (takes->asks ? NOTES_ASKS : 0) | (complete ? NOTES_COMPLETE : 0)};
	struct message message = {.type = MESSAGE_TAKES, .round = takes->epoch};
	if (takes->asks)
		takes->asked_ms = now_ms;
	takes->asks = false;
	queues_send(cluster, takes->leader, &message, &takes->notes, &head);
}

/* Ends all takes that have a user, but for those that can still get their acknowledgement through. */
static void end_all(struct cluster *cluster, int status)
{
	struct takes *takes = &cluster->queues.takes;
	const struct taking *last = TAILQ_LAST(&takes->all, taking_list);
	bool more = last != NULL;
	for (struct taking *taking = TAILQ_FIRST(&takes->all), *next; more; taking = next) {
		next = TAILQ_NEXT(taking, link);
		more = taking != last;
		if (taking->note.kind == NOTE_OK && (cluster->failure != 0 || cluster_detached(cluster)))
			destroy(takes, taking, -ETIMEDOUT);
		else if (taking->note.kind != NOTE_OK && taking->take != NULL)
			cancel(cluster, taking, SERVICE_TAKE_STAY, status);
	}
}

static void raised(struct service_command *command, void *arg)
{
	struct cluster *cluster = arg;
	char text[SERVICE_REASON_SIZE];
	cluster->queues.takes.raising = false;
	if (command->status == -EPROTONOSUPPORT)
		observe_event(
			OBSERVE_WARNING, "take_refused",
			OBSERVE_TEXT("reason", service_log_reason(&cluster->service, command, command->status, text)));
	if (command->status != 0 && command->status != -EHOSTUNREACH && command->status != -ETIMEDOUT)
		end_all(cluster, command->status == -ECONNABORTED ? -ESHUTDOWN : command->status);
}

/* The first take raises the cluster's level. */
static void raise_level(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	bool wanted = false;
	if (takes->raising)
		return;
	for (struct taking *taking = TAILQ_FIRST(&takes->all), *next; taking != NULL; taking = next) {
		next = TAILQ_NEXT(taking, link);
		wanted = wanted || taking->take != NULL;
		if (taking->take == NULL)
			destroy(takes, taking, 0);
	}
	if (!wanted)
		return;
	takes->raising = true;
	takes->raise = (struct service_command){
		.kind = SERVICE_RAISE, .offset = SERVICE_QUEUE_LEVEL, .cb = raised, .arg = cluster};
	request_add(cluster, &takes->raise, cluster->deadline_ms);
}

void take_advance(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	const bool ends = cluster->stopping || cluster->failure != 0 || cluster->members.removed;
	if (ends || cluster->members.spare)
		end_all(cluster, ends ? -ESHUTDOWN : -EHOSTUNREACH);
	if (cluster->failure != 0 || cluster->stopped || cluster_detached(cluster))
		return;
	if (cluster->logs.served.level < SERVICE_QUEUE_LEVEL) {
		raise_level(cluster);
		return;
	}
	hand_over(cluster);
	tell_leader(cluster);
	if (takes->epoch == 0)
		tell_leader(cluster);
}

/* ---- Time ---- */

static void watch_worker(struct cluster *cluster, struct taking *taking, uint64_t age_ms, uint64_t step_ms)
{
	const struct readers_row *row = readers_row(&cluster->logs.served.readers, taking->note.reader);
	/* A member that has stood still may not have read the worker's answer yet. */
	if (taking->take->delayed || step_ms >= cluster->election_ms)
		taking->delay_ms += step_ms;
	const uint64_t grace_ms = MIN(taking->delay_ms, cluster->deadline_ms);
	if (row != NULL && row->reader.delivery.timeout_ns != 0 &&
	    age_ms > row->reader.delivery.timeout_ns / MS_NS + grace_ms)
		cancel(cluster, taking, taking->delay_ms > grace_ms ? SERVICE_TAKE_UNSEEN : SERVICE_TAKE_EXPIRED,
		       -ECANCELED);
}

static void expire(struct cluster *cluster, struct taking *taking, uint64_t now_ms)
{
	struct takes *takes = &cluster->queues.takes;
	const enum note_kind kind = taking->note.kind;
	const uint64_t age_ms = now_ms > taking->since_ms ? now_ms - taking->since_ms : 0;
	const uint64_t step_ms = MIN(age_ms, now_ms - takes->looked_ms);
	if (step_ms >= cluster->election_ms)
		taking->epoch = 0;
	if (kind == NOTE_WANTS)
		return;
	if (kind == NOTE_HAS && taking->take->state == SERVICE_TAKE_IN_HAND) {
		watch_worker(cluster, taking, age_ms, step_ms);
	} else if (kind == NOTE_STAYS) {
		if (age_ms >= (uint64_t)LEASE_AT_LEADER * cluster->election_ms)
			change(cluster, taking, taking->end == SERVICE_TAKE_VANISHED ? NOTE_FAILED : NOTE_UNSEEN);
	} else if (age_ms >= cluster->deadline_ms) {
		/* The leader may still count on it. */
		takes->epoch = taking->told ? 0 : takes->epoch;
		destroy(takes, taking, kind == NOTE_OK ? -ETIMEDOUT : -EHOSTUNREACH);
	}
}

void queues_look(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	const uint64_t now_ms = cluster_now(cluster);
	for (struct taking *taking = TAILQ_FIRST(&takes->all), *next; taking != NULL; taking = next) {
		next = TAILQ_NEXT(taking, link);
		expire(cluster, taking, now_ms);
	}
	takes->looked_ms = now_ms;
	/* Takes must not keep records from others while they cannot read them. A new epoch would drop answers that are on their way. */
	const bool stalled = !progress_keeps_up(cluster);
	if (stalled != takes->stalled && takes->confirming == 0) {
		takes->stalled = stalled;
		takes->epoch = takes->count > 0 ? 0 : takes->epoch;
	}
	/* A new leader drops what comes before it is ready. */
	takes->asks = takes->asks || (takes->epoch != 0 && takes->received == 0) ||
	              (takes->count > 0 && now_ms >= takes->asked_ms + cluster->election_ms);
	dispatch_look(cluster);
}

bool queues_busy(const struct cluster *cluster)
{
	const struct queues *queues = &cluster->queues;
	return queues->takes.count > 0 || !TAILQ_EMPTY(&queues->dispatch.all) ||
	       (cluster->machine.logs.level >= SERVICE_QUEUE_LEVEL && !queues->dispatch.reclaimed);
}

void queues_finish(struct cluster *cluster)
{
	struct takes *takes = &cluster->queues.takes;
	queue_destroy_all(cluster);
	for (struct taking *taking = TAILQ_FIRST(&takes->all), *next; taking != NULL; taking = next) {
		next = TAILQ_NEXT(taking, link);
		free(taking);
	}
	free(takes->slots);
	notes_finish(&takes->notes);
}
