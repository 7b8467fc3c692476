/* Finds the name and the sentence of a failed request. Each of these functions returns 0 if it knows no cause. */
#include "service/errors.h"

#include "service/keys.h"
#include "service/readers/letters.h"
#include "service/readers/queue.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SETTING_OVERHEAD 16U /* bytes that each setting counts for besides its key and value */

static int refuse_if(bool applies, enum refusal refusal, struct clog_error *cause)
{
	return applies ? clog_error_refuse(cause, refusal) : 0;
}

static int refuse_flaw(const char *flaw, struct clog_error *cause)
{
	return flaw != NULL ? clog_error_as(cause, REFUSAL_INVALID_REQUEST, "%s", flaw) : 0;
}

/* ---- Members ---- */

static bool has_all_voters(struct service *service)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	size_t voters = 0;
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++)
		voters += members[i].role == SERVICE_VOTER;
	return voters >= SERVICE_VOTERS_MAX;
}

const char *service_explain_needed(bool has_other_voter)
{
	return has_other_voter ? "another change of the members is in progress, so try again in a moment"
	                       : "it is the last voter, so trying again does not help; add another voter first";
}

const char *service_explain_advice(struct service *service, const struct service_command *command,
                                   const struct clog_error *cause)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const bool applies = cause->refusal == REFUSAL_MEMBER_NEEDED && service != NULL;
	const size_t count = applies ? service_members(service, members, SERVICE_MEMBERS_MAX) : 0;
	bool has_other_voter = false;
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++)
		has_other_voter |= members[i].role == SERVICE_VOTER && members[i].id != command->member;
	return count > 0 ? service_explain_needed(has_other_voter) : NULL;
}

static int explain_member(struct service *service, const struct service_command *command, int status,
                          struct clog_error *cause)
{
	switch (status) {
	case -ENOENT:
		return clog_error_refuse(cause, REFUSAL_NO_SUCH_MEMBER);
	case -EINVAL:
		return refuse_if(command->kind == SERVICE_TRANSFER, REFUSAL_NOT_A_VOTER, cause);
	case -EBUSY:
		return clog_error_as(
			cause, REFUSAL_MEMBER_NEEDED,
			"the cluster still needs that member, or another membership change is in progress");
	case -EHOSTUNREACH:
		return clog_error_as(cause, REFUSAL_NO_LEADER,
		                     "cannot reach the leader or the specified member; nothing was changed");
	case -EAGAIN:
		return clog_error_refuse(cause, REFUSAL_MEMBER_BEHIND);
	case -ENOSPC:
		return refuse_if(command->kind == SERVICE_SET_ROLE && command->role == SERVICE_VOTER &&
		                         (service == NULL || has_all_voters(service)),
		                 REFUSAL_TOO_MANY_VOTERS, cause);
	case -ETIMEDOUT:
		return clog_error_as(cause, REFUSAL_TIMED_OUT,
		                     "timed out; the outcome is unknown (the change may still take effect)");
	default:
		return 0;
	}
}

static int explain_old_member(struct service *service, const struct service_command *command, struct clog_error *cause)
{
	const char *const feature = service_command_feature(command);
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count; i++) {
		if (members[i].id != command->old_member)
			continue;
		if (members[i].state == SERVICE_UNREACHABLE)
			return clog_error_as(cause, REFUSAL_UPGRADE_NEEDED,
			                     "member '%.63s' is unreachable; start or remove it (all members must be "
			                     "online the first time you use %s)",
			                     members[i].name, feature);
		return clog_error_as(cause, REFUSAL_UPGRADE_NEEDED,
		                     "member '%.63s' runs an old version of clog that does not support %s; upgrade it",
		                     members[i].name, feature);
	}
	return clog_error_as(cause, REFUSAL_UPGRADE_NEEDED,
	                     "a member runs an old version of clog that does not support %s; upgrade it", feature);
}

/* ---- The cluster ---- */

/* Whether the settings would exceed their limits with the command's. If not, -ENOSPC is about a disk. */
static bool overfills_settings(struct service *service, const struct service_command *command)
{
	struct service_setting all[SERVICE_SETTINGS_MAX];
	const bool sets = command->kind == SERVICE_SET;
	const size_t found = service_settings(service, all, SERVICE_SETTINGS_MAX);
	const char *const key = sets ? command->set.key : SERVICE_IDS_KEY;
	const size_t size = sets ? command->set.size : (size_t)snprintf(NULL, 0, "%" PRIu64, command->window_ms);
	size_t count = 1;
	size_t sum = strlen(key) + size + SETTING_OVERHEAD;
	for (size_t i = 0; i < found && i < SERVICE_SETTINGS_MAX; i++) {
		if (strcmp(all[i].key, key) == 0)
			continue;
		count++;
		sum += strlen(all[i].key) + all[i].size + SETTING_OVERHEAD;
	}
	return count > SERVICE_SETTINGS_MAX || sum > SERVICE_SETTINGS_SIZE_MAX;
}

static int explain_cluster(struct service *service, const struct service_command *command, int status,
                           struct clog_error *cause)
{
	char text[SERVICE_REASON_SIZE];
	if (command->kind == SERVICE_RAISE && service_level_reason(service, command, status, text) != NULL)
		return clog_error_set(cause, status, "%s", text);
	if (command->kind == SERVICE_IDS && status == -EINVAL)
		return refuse_flaw("invalid window: expected 0, or a duration from 5m to 1d", cause);
	return refuse_if(status == -ENOSPC && (command->kind == SERVICE_SET || command->kind == SERVICE_IDS) &&
	                         overfills_settings(service, command),
	                 REFUSAL_SETTINGS_FULL, cause);
}

/* ---- Readers ---- */

static int explain_redrive(struct service *service, const struct service_command *command, int status,
                           struct clog_error *cause)
{
	uint32_t log = 0;
	switch (status) {
	case -ENOENT:
		return clog_error_refuse(cause, service_redrive_source(service, command, &log) == -ENOENT
		                                        ? REFUSAL_NO_DEAD_LETTER_SETTING
		                                        : REFUSAL_NO_DEAD_LETTER_LOG);
	case -EINVAL:
		return refuse_flaw("the dead-letter log cannot be the reader's own log", cause);
	case -EBUSY:
		return clog_error_as(cause, REFUSAL_READER_IN_USE,
		                     "cannot redrive while another program is using the reader '" SERVICE_REDRIVE_READER
		                     "' of the dead-letter log; stop that program first");
	case -EOVERFLOW:
		return clog_error_as(cause, REFUSAL_TOO_MANY_MARKS,
		                     "too many dead letters were redriven out of order; redrive the older ones first");
	default:
		return 0;
	}
}

static int explain_reader_argument(const struct service_command *command, struct clog_error *cause)
{
	if (command->kind == SERVICE_SKIP || command->kind == SERVICE_WAKE)
		return clog_error_as(cause, REFUSAL_OFFSET_PAST_END, "the log has no record at that offset yet");
	if (command->kind == SERVICE_DELIVERY || command->kind == SERVICE_KEEP_READER)
		return clog_error_refuse(cause, REFUSAL_READER_CHANGED);
	if (command->kind == SERVICE_CREATE_READER &&
	    refuse_flaw(service_reader_name_flaw(command->name, strlen(command->name)), cause) != 0)
		return -EINVAL;
	return clog_error_refuse(cause, REFUSAL_OFFSET_PAST_END);
}

static int explain_reader(struct service *service, const struct service_command *command, int status,
                          struct clog_error *cause)
{
	static_assert(SERVICE_READERS_MAX == 10000, "a sentence names it");
	if (command->kind == SERVICE_REDRIVE && explain_redrive(service, command, status, cause) != 0)
		return status;
	switch (status) {
	case -ENOENT:
		return command->kind == SERVICE_DELIVERY
		               ? clog_error_as(cause, REFUSAL_NO_DEAD_LETTER_LOG,
		                               "the dead-letter log does not exist; create it first")
		               : 0;
	case -EIDRM:
		return refuse_if(service_command_row(command->kind)->subject == SERVICE_OF_READER,
		                 REFUSAL_READER_REMOVED, cause);
	case -EINVAL:
		return explain_reader_argument(command, cause);
	case -EBUSY:
		return refuse_if(command->kind == SERVICE_SKIP || command->kind == SERVICE_PAUSE_READER,
		                 REFUSAL_GROUP_ACTIVE, cause);
	case -EOVERFLOW:
		return clog_error_as(cause, REFUSAL_TOO_MANY_MARKS, "%s; acknowledge or skip those first",
		                     refusal_row(REFUSAL_TOO_MANY_MARKS)->sentence);
	case -EPERM:
		return clog_error_refuse(cause, REFUSAL_HISTORY_READER);
	case -EEXIST:
		return clog_error_refuse(cause, REFUSAL_READER_EXISTS);
	case -EMLINK:
		return clog_error_refuse(cause, REFUSAL_TOO_MANY_READERS);
	default:
		return 0;
	}
}

/* ---- Logs ---- */

static int explain_lock(const struct service_command *command, int status, struct clog_error *cause)
{
	const bool breaks = command->kind == SERVICE_BREAK_LOCKS;
	if (command->kind == SERVICE_FENCE && status == -ENOLCK)
		return clog_error_as(cause, REFUSAL_LOCK_LOST, "the lock is not held");
	if (breaks && status == -ESRCH)
		return clog_error_as(cause, REFUSAL_NO_SUCH_HOLDER, "%s holds a lock on the key",
		                     command->lock_pid != 0 ? "no process with that pid" : "nobody");
	return refuse_if(breaks && status == -EAGAIN, REFUSAL_LOCKS_BUSY, cause);
}

/* Names the reader that keeps old values readable, and a remedy. A client does not know it. */
static int explain_obstacle(struct service *service, const struct service_command *command, struct clog_error *cause)
{
	struct service_reader reader;
	if (service_reader(service, (uint32_t)command->obstacle, &reader) != 0)
		return 0;
	const char *remedy = reader.waiting > 0 ? "wake its waiting jobs and let it catch up" : "let it catch up";
	if (strcmp(reader.name, SERVICE_REDRIVE_READER) == 0)
		remedy = "redrive the dead letters";
	if (service_reader_is_history(&reader))
		remedy = "copy them to the history with 'clog history save --now'";
	return clog_error_as(cause, REFUSAL_OLD_VALUES_READABLE,
	                     "replaced or removed values are still readable, because the reader '%s' is at offset "
	                     "%" PRIu64 "; %s, or move it to the end to give up its records, and compact again",
	                     reader.name, reader.offset, remedy);
}

static int explain_log(struct service *service, const struct service_command *command, int status,
                       struct clog_error *cause)
{
	static_assert(SERVICE_LOGS_MAX == 10000, "a sentence names it");
	const enum service_command_kind kind = command->kind;
	switch (status) {
	case -ENOENT:
		return refuse_if(kind == SERVICE_FIND_LOG, REFUSAL_NO_SUCH_LOG, cause);
	case -EINVAL:
		if (kind == SERVICE_CREATE_LOG)
			return refuse_flaw(service_log_name_flaw(command->name, strlen(command->name)), cause);
		return refuse_if(kind == SERVICE_TRIM, REFUSAL_TRIM_PAST_END, cause);
	case -EEXIST:
		return refuse_if(kind == SERVICE_CREATE_LOG, REFUSAL_LOG_EXISTS, cause);
	case -EMLINK:
		return clog_error_refuse(cause, REFUSAL_TOO_MANY_LOGS);
	case -EBUSY:
		return refuse_if(kind == SERVICE_REMOVE_LOG, REFUSAL_LOG_HAS_DEAD_LETTERS, cause);
	case -EOVERFLOW:
		return refuse_if(kind == SERVICE_CONFIGURE, REFUSAL_TOPIC_SETTINGS_FULL, cause);
	case -ENOTEMPTY:
		return clog_error_as(
			cause, REFUSAL_LOG_NOT_EMPTY,
			"the log is not empty; if you mean to lose the whole log, trim all its records first");
	case -EMEDIUMTYPE:
		return clog_error_as(
			cause, REFUSAL_NOT_COMPACTED,
			"the log is not compacted; check its name, or turn on 'compact' first, which drops "
			"replaced values and refuses records without a key");
	case -ETXTBSY:
		return explain_obstacle(service, command, cause);
	case -EIO:
		return kind == SERVICE_COMPACT_NOW || kind == SERVICE_CHECK_COMPACTION
		               ? clog_error_as(cause, REFUSAL_RECORD_DAMAGED,
		                               "cannot compact the log until a damaged record in it is repaired")
		               : 0;
	case -EPERM:
		return kind == SERVICE_TRIM ? clog_error_refuse(cause, REFUSAL_TRIM_LOSES_KEYS)
		                            : refuse_if(kind == SERVICE_REMOVE_LOG, REFUSAL_DEFAULT_LOG_STAYS, cause);
	default:
		return explain_lock(command, status, cause);
	}
}

/* ---- Any request ---- */

static int explain_subject(struct service *service, const struct service_command *command, int status,
                           struct clog_error *cause)
{
	char text[SERVICE_REASON_SIZE];
	const enum service_subject subject = service_command_row(command->kind)->subject;
	if (subject == SERVICE_OF_MEMBER)
		return explain_member(service, command, status, cause);
	if (subject == SERVICE_OF_CLUSTER && explain_cluster(service, command, status, cause) != 0)
		return status;
	if (status == -EINVAL && refuse_flaw(service_change_flaw(service, command, text), cause) != 0)
		return status;
	if ((subject == SERVICE_OF_READER || subject == SERVICE_OF_READERS) &&
	    explain_reader(service, command, status, cause) != 0)
		return status;
	return explain_log(service, command, status, cause);
}

static int explain_command(struct service *service, const struct service_command *command, int status,
                           struct clog_error *cause)
{
	if (explain_subject(service, command, status, cause) != 0)
		return status;
	if (status == -EUCLEAN)
		return clog_error_as(cause, REFUSAL_STATE_DAMAGED,
		                     "data on the member's disk is corrupt, so it cannot determine where the logs end; "
		                     "restore the cluster from a backup");
	if (status == -EPROTONOSUPPORT && command->kind != SERVICE_RAISE &&
	    (service_command_row(command->kind)->level > 1 || service_command_level(command) > 1))
		return explain_old_member(service, command, cause);
	return refuse_if(status == -EIDRM, REFUSAL_LOG_REMOVED, cause);
}

bool service_explain(struct service *service, const struct service_command *command, int status,
                     struct clog_error *cause)
{
	struct service_state state = {0};
	if (status == -ESHUTDOWN && service != NULL && !service->is_remote)
		service_state(service, &state);
	if (refuse_if(state.removed, REFUSAL_MEMBER_REMOVED, cause) != 0 ||
	    refuse_if(state.condition == SERVICE_STRAY, REFUSAL_MEMBER_STRAY, cause) != 0 ||
	    (command != NULL && status != 0 && explain_command(service, command, status, cause) != 0))
		return true;
	clog_error_usual(cause, status);
	return false;
}

bool service_explain_key(int status, struct clog_error *cause)
{
	switch (status) {
	case -ENOENT:
		return clog_error_refuse(cause, REFUSAL_NO_SUCH_KEY) != 0;
	case -EEXIST:
		return clog_error_refuse(cause, REFUSAL_VERSION_MISMATCH) != 0;
	case -ENOLCK:
		return clog_error_as(cause, REFUSAL_LOCK_LOST, "the lock on the key was lost") != 0;
	default:
		clog_error_usual(cause, status);
		return false;
	}
}
