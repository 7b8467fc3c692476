#include "service/budget.h"

#include "base/pool/ceiling.h"
#include "service/service.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#define LOOK_MS 100u /* the shortest time between two periodic checks */
#define STEP_MS 600u /* the most that one check advances the budget's clock: a blocked loop is not the clients' fault */

void service_share_init(struct service_share *share, struct service *service, enum service_budget_kind kind,
                        const struct service_share_ops *ops, void *arg)
{
	static const struct pool_rule rules[] = {
		[SERVICE_ANSWERS] = {"answers", "too much response data is waiting to be sent (at most 72 MiB)",
	                             -EAGAIN, SERVICE_ANSWERS_SIZE, .bytes = 1},
		[SERVICE_REQUESTS] = {"kafka_requests", "too much request data is in progress (at most 36 MiB)",
	                              -EAGAIN, SERVICE_REQUESTS_SIZE, .bytes = 1, .unseen = 1},
		[SERVICE_COPIES] = {.limit = SERVICE_COPIES_SIZE}};
	struct service_budget *budget = &service->budgets[kind];
	if (budget->holders.tqh_last == NULL) {
		const size_t usual = ceiling_part(rules[kind].limit, kind == SERVICE_COPIES ? CEILING_CACHE_PARTS : 1);
		const size_t size = budget->size_max != 0 ? budget->size_max : usual;
		*budget = (struct service_budget){.kind = kind, .size_max = size, .users.rule = rules[kind]};
		budget->reserve.rule.reserve = size / SERVICE_RESERVE_PARTS;
		budget->reserve.rule.owners = size / SERVICE_RESERVE_PARTS / 2;
		TAILQ_INIT(&budget->holders);
		TAILQ_INIT(&budget->queue);
	}
	*share = (struct service_share){.budget = budget, .ops = ops, .arg = arg};
}

/* ---- Counting ---- */

static void count(struct service_share *share, size_t size, size_t turn_size)
{
	struct service_budget *budget = share->budget;
	const bool listed = size + turn_size > 0;
	assert(budget->size >= share->size + share->turn_size);
	budget->size += size + turn_size - share->size - share->turn_size;
	ceiling_note(0, turn_size - share->turn_size);
	share->size = size;
	share->turn_size = turn_size;
	if (share->charge.size != size + turn_size)
		pool_force(&budget->users, &share->user, &share->charge, size + turn_size);
	if (share->loan.size > size + turn_size) {
		pool_force(&budget->reserve, &share->user, &share->loan, size + turn_size);
		budget->may_lend = true;
	}
	if (listed && !share->listed) {
		TAILQ_INSERT_TAIL(&budget->holders, share, holder);
		share->moved_ms = budget->clock_ms;
	} else if (!listed && share->listed) {
		TAILQ_REMOVE(&budget->holders, share, holder);
	}
	share->listed = listed;
}

void service_share_assign(struct service_share *share, const struct pool_user *user)
{
	if (user->id == share->user.id)
		return;
	share->user = *user;
	pool_release(&share->charge);
	count(share, share->size, share->turn_size);
}

static void touch(struct service_share *share)
{
	if (!share->listed)
		return;
	TAILQ_REMOVE(&share->budget->holders, share, holder);
	TAILQ_INSERT_TAIL(&share->budget->holders, share, holder);
	share->moved_ms = share->budget->clock_ms;
}

/* The budget's size as far as the ceiling allows it, with that overdraft. */
static size_t size_now(const struct service_budget *budget, size_t overdraft)
{
	return MIN(budget->size_max + overdraft, budget->size + ceiling_room(budget->size));
}

static size_t plenty_size(const struct service_budget *budget)
{
	return size_now(budget, 0) / 4 * 3;
}

static bool is_plentiful(const struct service_budget *budget)
{
	return TAILQ_EMPTY(&budget->queue) && budget->size < plenty_size(budget);
}

/* Other pools may have taken all that the ceiling allows, and keep it for long. So a few loans come from its margin. */
static bool has_memory(const struct service_share *share, size_t more)
{
	const struct service_budget *budget = share->budget;
	return (pool_held(&budget->users, &share->user) <= SERVICE_SHARE_SMALL_SIZE &&
	        budget->reserve.total + more <= SERVICE_SURE_SIZE) ||
	       pool_has_memory(&budget->users, &share->user, more);
}

/* Raises the share's loan to its size plus `more`. False if its user holds too much, or the reserve has no room. */
static bool borrow(struct service_share *share, size_t more)
{
	struct service_budget *budget = share->budget;
	const size_t size = share->size + share->turn_size + more;
	if (size <= share->loan.size)
		return true;
	if (share->user.id == 0 || pool_held(&budget->users, &share->user) > budget->reserve.rule.reserve ||
	    !pool_allows(&budget->reserve, &share->user, size - share->loan.size) || !has_memory(share, more))
		return false;
	pool_force(&budget->reserve, &share->user, &share->loan, size);
	return true;
}

/* Reports the limit that is in the way: the budget's own, or the ceiling. */
static int refuse(const struct service_budget *budget, const struct pool_user *user)
{
	return size_now(budget, 0) < budget->size_max ? pool_refuse_memory(user, budget->users.rule.error)
	                                              : pool_refuse(&budget->users, user);
}

int service_share_refuse(const struct service_share *share)
{
	return refuse(share->budget, &share->user);
}

/* ---- Turns ---- */

static void stop_waiting(struct service_share *share)
{
	if (share->wait == SHARE_QUEUED) {
		TAILQ_REMOVE(&share->budget->queue, share, waiter);
		share->budget->queue_size -= share->wanted_size;
	}
	share->wait = SHARE_IDLE;
}

static void give_turn(struct service_share *share, const struct service_share *asking)
{
	stop_waiting(share);
	count(share, share->size, share->wanted_size);
	touch(share);
	share->turn = TURN_GIVEN;
	share->turn_ms = share->budget->clock_ms;
	if (share != asking)
		share->ops->wake(share->arg);
}

/* Moves a waiting share into the queue for memory, once its last reservation is over and it holds almost nothing. */
static void enqueue_if_drained(struct service_share *share)
{
	struct service_budget *budget = share->budget;
	if (share->wait != SHARE_DRAINING || share->turn != TURN_NONE ||
	    (share->size > SERVICE_SHARE_SMALL_SIZE && !is_plentiful(budget)))
		return;
	if (TAILQ_EMPTY(&budget->queue))
		budget->turn_ms = budget->clock_ms;
	TAILQ_INSERT_TAIL(&budget->queue, share, waiter);
	budget->queue_size += share->wanted_size;
	share->wait = SHARE_QUEUED;
	budget->may_lend |= pool_held(&budget->users, &share->user) <= budget->reserve.rule.reserve;
}

static void end_turn(struct service_share *share)
{
	share->turn = TURN_NONE;
	count(share, share->size, 0);
}

/* Reserves memory for queued shares: in order while the budget has room, then for those that get a loan. Wakes each of
 * them except `asking`. */
static void give_turns(struct service_budget *budget, const struct service_share *asking)
{
	struct service_share *share, *next;
	while ((share = TAILQ_FIRST(&budget->queue)) != NULL &&
	       budget->size + share->wanted_size <= size_now(budget, 0)) {
		budget->turn_ms = budget->clock_ms;
		give_turn(share, asking);
	}
	for (; budget->may_lend && share != NULL; share = next) {
		next = TAILQ_NEXT(share, waiter);
		if (borrow(share, share->wanted_size))
			give_turn(share, asking);
	}
	budget->may_lend = false;
}

bool service_share_ask(struct service_share *share, size_t size)
{
	struct service_budget *budget = share->budget;
	if (share->turn != TURN_GIVEN && is_plentiful(budget) && budget->size + size <= size_now(budget, 0))
		return true;
	if (share->turn != TURN_GIVEN && share->wait == SHARE_IDLE) {
		share->wait = SHARE_DRAINING;
		share->wanted_size = MIN(size, budget->size_max);
		enqueue_if_drained(share);
		give_turns(budget, share);
	}
	budget->demanded = true;
	if (share->turn != TURN_GIVEN)
		return false;
	share->turn = TURN_READING;
	return true;
}

bool service_share_keep(struct service_share *share)
{
	if (share->turn == TURN_READING)
		share->turn = TURN_USED;
	return share->turn == TURN_USED || is_plentiful(share->budget);
}

void service_share_decline(struct service_share *share)
{
	if (share->turn != TURN_GIVEN)
		return;
	end_turn(share);
	give_turns(share->budget, NULL);
}

void service_share_finish(struct service_share *share)
{
	if (share->budget == NULL)
		return;
	stop_waiting(share);
	share->turn = TURN_NONE;
	count(share, 0, 0);
	give_turns(share->budget, NULL);
}

bool service_share_has_turn(const struct service_share *share)
{
	return share->turn != TURN_NONE;
}

bool service_share_fits(struct service_share *share, size_t size)
{
	const struct service_budget *budget = share->budget;
	return size <= SERVICE_SHARE_SMALL_SIZE || share->turn == TURN_USED ||
	       budget->size + size <= size_now(budget, SERVICE_OVERDRAFT_SIZE) || borrow(share, size);
}

bool service_share_is_overdrawn(const struct service_share *share)
{
	return share->budget->size > share->budget->size_max || ceiling_room(share->budget->size) == 0;
}

/* ---- Evicting ---- */

/* Evicts shares whose clients have made no progress for still_ms, until the budget will be down to size_max. */
static void evict(struct service_budget *budget, uint64_t still_ms, size_t size_max, const struct service_share *spared)
{
	const size_t harmless_size = budget->kind == SERVICE_COPIES ? 0 : SERVICE_SHARE_SMALL_SIZE;
	size_t size = budget->size;
	for (struct service_share *share = TAILQ_FIRST(&budget->holders), *next;
	     share != NULL && size > size_max && budget->clock_ms - share->moved_ms >= still_ms; share = next) {
		const size_t held = share->size;
		next = TAILQ_NEXT(share, holder);
		if (share == spared || held <= harmless_size)
			continue;
		const struct pool_user user = share->user;
		if (!share->ops->evict(share->arg))
			continue;
		size -= MIN(held, size);
		if (budget->kind != SERVICE_COPIES)
			pool_reason(&user, refuse(budget, &user), false, (char[POOL_REASON_SIZE]){0}); /* forgets it */
	}
}

void service_share_hold(struct service_share *share, size_t size)
{
	struct service_budget *budget = share->budget;
	const bool grows = size > share->size;
	count(share, size, share->turn_size);
	if (share->turn == TURN_USED)
		end_turn(share);
	if (budget->kind != SERVICE_COPIES) {
		enqueue_if_drained(share);
		give_turns(budget, NULL);
		return;
	}
	touch(share);
	if (grows)
		evict(budget, 0, budget->size_max, share);
}

void service_share_moved(struct service_share *share, uint64_t total)
{
	if (total - share->moved < SERVICE_MOVE_SIZE)
		return;
	share->moved = total;
	touch(share);
}

void service_budget_look(struct service *service, enum service_budget_kind kind, uint64_t now_ms)
{
	struct service_budget *budget = &service->budgets[kind];
	if ((budget->size == 0 && TAILQ_EMPTY(&budget->queue)) || now_ms < budget->looked_ms + LOOK_MS)
		return;
	budget->clock_ms += MIN(now_ms - budget->looked_ms, STEP_MS);
	budget->looked_ms = now_ms;
	for (struct service_share *share = TAILQ_FIRST(&budget->holders), *next; share != NULL; share = next) {
		next = TAILQ_NEXT(share, holder);
		if (share->turn != TURN_NONE && budget->clock_ms - share->turn_ms > SERVICE_TURN_MS)
			end_turn(share);
		enqueue_if_drained(share);
		budget->demanded = budget->demanded || share->wait == SHARE_DRAINING;
	}
	budget->may_lend = true;
	give_turns(budget, NULL);
	const size_t size_max = size_now(budget, 0);
	if (!TAILQ_EMPTY(&budget->queue))
		evict(budget, budget->clock_ms - budget->turn_ms >= SERVICE_JAM_MS ? SERVICE_JAM_MS : SERVICE_STALL_MS,
		      size_max - MIN(budget->queue_size, size_max), NULL);
	else if (budget->demanded)
		evict(budget, SERVICE_PAUSE_MS, MAX(plenty_size(budget), 1) - 1, NULL);
	budget->demanded = false;
}
