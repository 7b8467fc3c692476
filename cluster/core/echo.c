/* Whether this is still its leader's term: a majority is asked, and only then is the log's end told as of now. One round
 * for all that was asked before it began.
 *
 * With up to three voters, that costs a read at any of them one round trip. Any other follower needs two: to the
 * leader, and from there to a majority. */
#include "cluster/state.h"

#include <sys/param.h>

/* Whether this member and these others are a majority. */
static bool is_majority(const struct cluster *cluster, const uint64_t *others, size_t count)
{
	const struct machine_members *members = &cluster->machine.members;
	size_t yes = machine_is_voter(members, cluster->identity.id);
	for (size_t i = 0; i < count; i++)
		yes += machine_is_voter(members, others[i]);
	return yes > machine_voters(members) / 2;
}

static bool has_majority(const struct cluster *cluster)
{
	return is_majority(cluster, cluster->echo.heard, cluster->echo.heard_count);
}

static void ask_all(struct cluster *cluster)
{
	const struct message message = {
		.type = MESSAGE_ECHO, .term = core_term(cluster->core), .round = cluster->echo.round};
	for (size_t i = 0; i < cluster->machine.members.count; i++)
		if (cluster->machine.members.members[i].role == SERVICE_VOTER)
			peer_send(cluster, cluster->machine.members.members[i].id, &message);
}

/* The round is won: what was asked is answered once all that was committed when it began is applied here. */
static void finish_round(struct cluster *cluster)
{
	struct echo *echo = &cluster->echo;
	struct request *asking = echo->asking;
	echo->out = false;
	echo->won = echo->round;
	echo->asking = NULL;
	while (asking != NULL) {
		request_promise(cluster, asking);
		request_drop(cluster, &asking);
	}
	cluster->hooks->echo_won(cluster);
}

void echo_begin(struct cluster *cluster)
{
	struct echo *echo = &cluster->echo;
	while (!echo->out && (echo->wanted || echo->next != NULL || BATCH_FIRST(cluster, BATCH_DOUBTFUL) != NULL)) {
		echo->round++;
		echo->out = true;
		echo->wanted = false;
		echo->heard_count = 0;
		echo->asking = echo->next;
		echo->next = NULL;
		cluster->hooks->echo_begun(cluster);
		for (struct request *request = echo->asking; request != NULL; request = request->next)
			request->entry = MAX(request->entry, cluster->commit);
		if (has_majority(cluster) || MUTANT(NO_ECHO))
			finish_round(cluster);
		else
			ask_all(cluster);
	}
}

uint64_t echo_want(struct cluster *cluster)
{
	cluster->echo.wanted = true;
	return cluster->echo.round + 1;
}

void echo_ask(struct cluster *cluster, const struct request *request)
{
	if (!request_keep(cluster, &cluster->echo.next, request))
		return;
	cluster->echo.next->early = early_begin_read(cluster);
	echo_begin(cluster);
}

void echo_vouch(const struct cluster *cluster, struct message *end)
{
	if (end->term == core_term(cluster->core) && !probation_on(cluster))
		end->request.sequence = MESSAGE_VOUCHES;
	end->early = early_wanted(cluster);
}

/* Lets the follower that asks commit the open entries by itself. It then takes the log's end from its own catalog. */
static void answer_early(struct cluster *cluster, const struct request *request)
{
	const struct message_result result = {
		.number = request->number, .value = REQUEST_AT_THE_END, .entry = request->early.entry};
	if (MUTANT(EARLY_READ_NOT_OPEN) ? result.entry != 0 : early_open(cluster, request->origin, result.entry))
		request_send_early(cluster, request->origin, &result, NULL, 0);
}

/* The sender was in this term after its read had begun, and this leader still is. If the two are a majority, no later
 * leader had been elected when the read began. That proves nothing about reads that began after the sending. */
void echo_take(struct cluster *cluster, const struct message *end, struct request *request)
{
	const bool vouches = request->origin != 0 && end->request.sequence == MESSAGE_VOUCHES &&
	                     end->term == core_term(cluster->core);
	if (vouches && (is_majority(cluster, &request->origin, 1) || MUTANT(MINORITY_VOUCHES))) {
		request->entry = cluster->commit;
		request->early = early_begin_read(cluster);
		request_promise(cluster, request);
		if (end->early && !MUTANT(EARLY_NOT_FOR_READS))
			answer_early(cluster, request);
	} else {
		echo_ask(cluster, request);
	}
}

void echo_receive(struct cluster *cluster, const struct message *message)
{
	/* Not the commit index, which a restart lowers. */
	const struct message answer = {.type = MESSAGE_ECHO_RESULT,
	                               .term = core_term(cluster->core),
	                               .durable = MUTANT(EARLY_TELLS_COMMIT) ? cluster->commit
	                                                                     : log_durable(cluster->log),
	                               .round = message->round};
	/* A majority with a member on probation in it proves nothing. */
	if (message->term == core_term(cluster->core) && !probation_on(cluster))
		peer_send(cluster, message->from, &answer);
}

void echo_result(struct cluster *cluster, const struct message *message)
{
	struct echo *echo = &cluster->echo;
	if (message->term != core_term(cluster->core) || !cluster_leads(cluster))
		return;
	early_heard(cluster, message);
	if (!echo->out || message->round != echo->round || !machine_is_voter(&cluster->machine.members, message->from))
		return;
	for (size_t i = 0; i < echo->heard_count; i++)
		if (echo->heard[i] == message->from)
			return;
	if (echo->heard_count == SERVICE_MEMBERS_MAX)
		return;
	echo->heard[echo->heard_count++] = message->from;
	if (has_majority(cluster)) {
		finish_round(cluster);
		echo_begin(cluster);
	}
}

void echo_look(struct cluster *cluster)
{
	for (const struct request *request = cluster->requests.promised; request != NULL; request = request->next)
		if (early_awaited(cluster, request->early) > cluster->commit)
			echo_want(cluster);
	if (cluster_leads(cluster))
		echo_begin(cluster);
}

void echo_repeat(struct cluster *cluster)
{
	if (!cluster->echo.out || !cluster_leads(cluster))
		return;
	/* The members may be others than when it began. */
	if (has_majority(cluster)) {
		finish_round(cluster);
		echo_begin(cluster);
	} else {
		ask_all(cluster);
	}
}

void echo_forget(struct cluster *cluster)
{
	struct echo *echo = &cluster->echo;
	while (echo->asking != NULL)
		request_drop(cluster, &echo->asking);
	while (echo->next != NULL)
		request_drop(cluster, &echo->next);
	cluster->hooks->echo_dropped(cluster);
	echo->out = echo->wanted = false;
}
