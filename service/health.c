/* health: turns a member's state into the name and sentence that operators see. */
#include "service/service.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define SPARING_VOTERS 3u /* the fewest voters that still have a majority when one fails */

/* For each condition: its health name and readiness, and its description by the member itself and by others. */
static const struct {
	const char *name;
	bool ready;
	const char *own, *other;
} conditions[SERVICE_CONDITIONS] = {
	[SERVICE_WELL] = {"ok", true, "ok", ""},
	[SERVICE_CATCHING_UP] = {"catching_up", false,
                                 "this member is catching up with the leader; appends through it will wait",
                                 "is catching up"},
	[SERVICE_JOINING] = {"catching_up", true, "this member has joined the cluster but is not a voter yet",
                             "has joined but is not a voter yet"},
	[SERVICE_STALLED] = {"stalled", false,
                             "this member has stopped making progress with replication; appends through it will wait",
                             "is not making progress"},
	[SERVICE_DISK_HUNG] = {"stalled", false,
                               "a write to this member's disk is hanging; appends through it will wait",
                               "has an unresponsive disk"},
	[SERVICE_CUT_OFF] = {"stalled", false,
                             "this member's messages are not reaching the leader; appends through it will wait",
                             "has an unreliable network connection to the rest of the cluster"},
	[SERVICE_DISK_FULL] = {"full", true,
                               "out of disk space on this member, or on a majority of voters; appends may fail until "
                               "you free some space",
                               "has a full disk"},
	[SERVICE_ON_PROBATION] = {"probation", true,
                                  "this member does not count towards a majority until it has caught up with a "
                                  "leader, because its data folder may be incomplete or outdated",
                                  "may have outdated data and does not count towards a majority yet"},
	[SERVICE_DAMAGED] = {"damaged", true, "this member has damaged data on its disk that has not been repaired yet",
                             "has damaged data that has not been repaired yet"},
	[SERVICE_DISABLED] = {"damaged", false,
                              "this member is refusing appends: data on its disk is corrupt, so it cannot determine "
                              "where the logs end",
                              "has damaged data that has not been repaired yet"},
	[SERVICE_SILENT] = {"stalled", false, "this member has not reported its health",
                            "has not reported its health yet"},
	[SERVICE_READ_HUNG] = {"stalled", true,
                               "this member's disk is not responding to a read or a background task; repairs and disk "
                               "cleanup may be delayed",
                               "has an unresponsive disk"},
	[SERVICE_STRAY] = {"stray", false,
                           "this member is a cluster of its own, but another cluster counts it as a member, so it "
                           "refuses appends and reads; check that its --data disk is mounted. To rejoin, stop it, move "
                           "its data folder to a safe place, and start it with --join and the others' addresses. If "
                           "its own data is the right one, run 'clog cluster override' with its address in --server",
                           "is a cluster of its own"},
	[SERVICE_CHECKING] = {"catching_up", false,
                              "this member is checking that it belongs to no other cluster; appends through it will "
                              "wait for a few seconds",
                              "is starting"},
	[SERVICE_HELD_UP] =
		{"stalled", true,
                 "this member was too busy to answer the other members in time, or did not get a processor; "
                 "check its load and the event long_turn",
                 "was too busy to answer in time, or did not get a processor"},
	[SERVICE_REJECTS] = {"stalled", false,
                             "this member rejects the leader's entries, because they conflict with its log; see the "
                             "event message_malformed, and if this lasts, replace the member as after a lost disk",
                             "rejects the leader's entries"},
};

__attribute__((format(printf, 3, 4))) static void say(struct service_health *health, const char *name,
                                                      const char *format, ...)
{
	va_list args;
	va_start(args, format);
	health->name = name;
	vsnprintf(health->text, sizeof health->text, format, args);
	va_end(args);
}

static void say_condition(struct service_health *health, enum service_condition condition)
{
	say(health, conditions[condition].name, "%s", conditions[condition].own);
}

static void say_clock(struct service_health *health, int64_t ahead_s)
{
	say(health, "clock_far",
	    "this member's clock is %" PRIu64 " seconds %s the other members' clocks, so it will not act as leader",
	    ahead_s > 0 ? (uint64_t)ahead_s : -(uint64_t)ahead_s, ahead_s > 0 ? "ahead of" : "behind");
}

static const char *certificate_owner(const struct service_state *state)
{
	return state->certificate_of_mount ? "mount" : "member";
}

static void say_refusal(struct service_health *health, const struct service_state *state)
{
	say(health, "certificate_refused",
	    "this %s rejected its new TLS files and is still using the old ones; fix the new files, or the next "
	    "restart will fail: %s",
	    certificate_owner(state), state->certificate_refusal);
}

static void say_certificate(struct service_health *health, const struct service_state *state)
{
	const time_t until = (time_t)state->certificate_until_s;
	struct tm utc = {0};
	char text[32] = "";
	gmtime_r(&until, &utc);
	strftime(text, sizeof text, "%Y-%m-%d %H:%M UTC", &utc);
	say(health, "certificate", "a certificate used by this %s %s on %s; renew it with 'clog cert renew'",
	    certificate_owner(state), time(NULL) < until ? "expires" : "expired", text);
}

/* Reports unreachable voters. The leader has a majority, but this member may reach fewer voters than that. */
static void say_away(struct service_health *health, const struct service_state *state)
{
	const char *const which = state->voters_away == 1 ? "the voter" : "the voters";
	const unsigned majority = state->voters / 2 + 1, there = state->voters - state->voters_away;
	if (there < majority)
		say(health, "voter_unreachable", "%s %s cannot be reached from this member", which, state->away);
	else
		say(health, "voter_unreachable", "%s %s cannot be reached; appends will stop if %u more %s", which,
		    state->away, there - majority + 1, there == majority ? "voter fails" : "voters fail");
}

/* Says why a member that has lost data is without a leader. Damage may also hide who the others are. */
static void say_wait(struct service_health *health, const struct service_state *state)
{
	say(health, state->probation ? conditions[SERVICE_ON_PROBATION].name : "no_leader",
	    "the cluster has no leader, and %s; start %s, or run 'clog recover' if a majority is lost for good",
	    state->probation ? "this member may have lost data, so its vote counts only if every voter takes part"
	                     : "this member cannot lead until another one has repaired its damaged data",
	    state->voters_away > 0 ? state->away : "the other members");
}

/* Finds the first voter with a problem. A joining standby counts only while the voters could not spare one, and
 * one that rejects the leader always does. A voter that was held up explains why others have lost contact. */
static void find_weak(struct service *service, const struct service_member *members, size_t count)
{
	service->weak_condition = SERVICE_WELL;
	for (size_t i = 0; i < count; i++) {
		if (service->weak_condition != SERVICE_WELL &&
		    !(service->weak_condition == SERVICE_CUT_OFF && members[i].condition == SERVICE_HELD_UP))
			continue;
		const bool votes = members[i].role == SERVICE_VOTER, joins = members[i].condition == SERVICE_JOINING;
		const bool rejects = members[i].condition == SERVICE_REJECTS && members[i].state != SERVICE_UNREACHABLE;
		if (votes || rejects || (joins && service->voters < SPARING_VOTERS)) {
			/* A voter that last reported that it is joining had not yet learned of its promotion. */
			service->weak_condition = votes && joins ? SERVICE_CATCHING_UP : members[i].condition;
			memcpy(service->weak, members[i].name, sizeof service->weak);
		}
	}
}

void service_tell_members(struct service *service)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t told = service_members(service, members, SERVICE_MEMBERS_MAX);
	size_t size = 0;
	service->voters = service->voters_away = 0;
	service->away[0] = '\0';
	for (size_t i = 0; i < told && i < SERVICE_MEMBERS_MAX; i++) {
		if (members[i].role != SERVICE_VOTER)
			continue;
		service->voters++;
		if (members[i].state != SERVICE_UNREACHABLE)
			continue;
		service->voters_away++;
		/* The names always fit while there is a leader, because only a minority can be unreachable then. */
		const size_t left = sizeof service->away - size;
		if (strlen(", ") + strlen(members[i].name) < left)
			size += (size_t)snprintf(service->away + size, left, "%s%s", size > 0 ? ", " : "",
			                         members[i].name);
	}
	find_weak(service, members, told < SERVICE_MEMBERS_MAX ? told : SERVICE_MEMBERS_MAX);
	service_judge_brokers(service, members, told < SERVICE_MEMBERS_MAX ? told : SERVICE_MEMBERS_MAX);
}

enum service_condition service_condition_of(uint32_t number)
{
	return number < SERVICE_CONDITIONS ? (enum service_condition)number : SERVICE_STALLED;
}

/* The states in which appends work, and the cluster can spare a member. */
static void say_warning(struct service_health *health, const struct service_state *state)
{
	if (state->certificate_refusal != NULL && state->certificate_refusal[0] != '\0')
		say_refusal(health, state);
	else if (state->clock_ahead_s != 0)
		say_clock(health, state->clock_ahead_s);
	else if (state->uncompacted != NULL)
		say(health, "compaction", "cannot compact the log '%s': %s", state->uncompacted,
		    state->compaction_status == -EIO ? "one of its records is damaged"
		                                     : strerror(-state->compaction_status));
	else if (state->kafka_fault != NULL)
		say(health, "kafka", "%s", state->kafka_fault);
	else if (state->certificate_until_s != 0)
		say_certificate(health, state);
	else if (state->queue_fault != NULL)
		say(health, "queue_stopped", "%s", state->queue_fault);
	else if (state->roles_withheld)
		say(health, "withheld", "withheld: %s", service_withheld_sentence(SERVICE_WITHHELD_ROLES));
	else
		say(health, "ok", "ok");
}

static bool has_own_trouble(const struct service_state *state)
{
	return state->no_server != NULL || (state->behind && state->leader != 0) || state->certificate_of_mount;
}

/* These go with any state, and change neither its name nor readiness. */
static void add_remarks(struct service_health *health, const struct service_state *state)
{
	size_t size = strlen(health->text);
	if (state->contested_at != NULL && strcmp(health->name, "ok") != 0 && strcmp(health->name, "duplicate") != 0)
		snprintf(health->text + size, sizeof health->text - size,
		         "; waiting for member '%s' to close an earlier clogd's connection; if this lasts, check the "
		         "network, and that no other clogd runs as this member",
		         state->contested_at);
	size = strlen(health->text);
	if (state->leader == 0 || state->behind)
		snprintf(health->text + size, sizeof health->text - size, "; reads may be stale");
}

void service_health(const struct service_state *state, struct service_health *health)
{
	/* A client without trouble of its own takes its server's word, which covers states that it cannot derive. Older
	 * servers send none. */
	const bool is_servers = state->server_health != NULL && !has_own_trouble(state);
	health->ready = state->failure == 0 && !state->removed && state->leader != 0 &&
	                conditions[state->condition].ready;
	if (state->failure != 0)
		say(health, "failed", "this member is refusing appends after a fatal error: %s",
		    strerror(-state->failure));
	else if (state->no_server != NULL)
		say(health, "no_server", "cannot reach any server: %s", state->no_server);
	else if (is_servers)
		say(health, state->server_health->name, "%s", state->server_health->text);
	else if (state->removed)
		say(health, "removed", "this member was removed from the cluster and no longer accepts appends");
	else if (state->duplicate != NULL && state->duplicate[0] != '\0')
		say(health, "duplicate",
		    "this member is running twice: the clogd at %s uses a copy of the same data folder; stop one of "
		    "the two",
		    state->duplicate);
	else if (state->condition == SERVICE_STRAY || state->condition == SERVICE_DISK_HUNG ||
	         state->condition == SERVICE_DISABLED || state->condition == SERVICE_REJECTS)
		say_condition(health, state->condition);
	else if (state->leader == 0 &&
	         (state->awaits_repair || (state->probation && (state->voters_away > 0 || state->voters == 2))))
		say_wait(health, state);
	else if (state->probation)
		say_condition(health, SERVICE_ON_PROBATION);
	else if (state->leader == 0 && state->awaited != NULL)
		say(health, "no_leader",
		    "this member has no cluster yet, and is waiting for %s; start them, or check that they can reach "
		    "it",
		    state->awaited);
	else if (state->leader == 0)
		say(health, "no_leader", "the cluster has no leader; appends will wait until one is elected");
	else if (state->full && state->full_cause != NULL)
		say(health, conditions[SERVICE_DISK_FULL].name, "%s; %s", conditions[SERVICE_DISK_FULL].own,
		    state->full_cause);
	else if (state->full)
		say_condition(health, SERVICE_DISK_FULL);
	else if (state->condition != SERVICE_WELL)
		say_condition(health, state->condition);
	else if (state->behind)
		say(health, "behind", "timed out asking the leader for the latest offsets");
	else if (state->voters_away > 0)
		say_away(health, state);
	else if (state->weak_condition != SERVICE_WELL)
		say(health, "voter_behind", "member '%s' %s; keep all other members running", state->weak,
		    conditions[state->weak_condition].other);
	else
		say_warning(health, state);
	if (state->failure == 0 && !state->removed && !is_servers)
		add_remarks(health, state);
}
