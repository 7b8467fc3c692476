/* gate: identifies callers, and judges what they ask for. */
#include "service/gate/gate.h"

#include "base/observe/observe.h"
#include "service/readers/excess.h"
#include "service/readers/letters.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

void gate_init(struct gate_caller *caller, const char *door, struct service *service, const struct auth_policy *policy,
               const struct auth_principal *principal, const char *address)
{
	*caller = (struct gate_caller){.door = door, .service = service, .policy = policy, .principal = *principal};
	if (address != NULL)
		memccpy(caller->address, address, '\0', sizeof caller->address - 1);
	if (principal->name != NULL) {
		memccpy(caller->name, principal->name, '\0', sizeof caller->name - 1);
		caller->principal.name = caller->name;
	}
}

static int refuse(struct gate_caller *caller, enum refusal refusal, const char *sentence)
{
	sentence = sentence != NULL ? sentence : refusal_row(refusal)->sentence;
	snprintf(caller->refusal, sizeof caller->refusal, "%.*s", (int)sizeof caller->refusal - 1, sentence);
	caller->refusal_name = refusal;
	return refusal_row(refusal)->code;
}

static int refuse_command(struct gate_caller *caller, const struct service_command *command, int status)
{
	struct clog_error cause;
	service_explain(caller->service, command, status, &cause);
	return refuse(caller, clog_error_refusal(&cause), cause.text);
}

int gate_cause(const struct gate_caller *caller, int status, struct clog_error *cause)
{
	clog_error_set(cause, status, "%s", caller->refusal);
	return clog_error_name(cause, status, caller->refusal_name);
}

static int take_bearer(struct gate_caller *caller, const char *text, size_t size)
{
	struct clog_error err = {0};
	if (caller->policy->access == NULL)
		return refuse(caller, REFUSAL_NOT_AUTHENTICATED, "this member does not accept tokens");
	if (size > AUTH_BEARER_SIZE_MAX)
		return refuse(caller, REFUSAL_BAD_TOKEN, "the token is too long");
	const int rc = auth_access_bearer(caller->policy->access, text, size, caller->name, &caller->principal, &err);
	if (rc == -EAGAIN)
		return refuse(caller, REFUSAL_NOT_READY,
		              "this member has not loaded the cluster's tokens yet; try again");
	return rc == 0 ? 0 : refuse(caller, REFUSAL_BAD_TOKEN, err.text);
}

static int take_token(struct gate_caller *caller, const char *text, size_t size)
{
	static const char scheme[] = "bearer ";
	size_t skip = sizeof scheme - 1;
	caller->token_flaw = "invalid_request";
	if (caller->has_token || text == NULL)
		return refuse(caller, REFUSAL_NOT_AUTHENTICATED, "more than one Authorization header");
	caller->token_flaw = NULL;
	if (size < skip || strncasecmp(text, scheme, skip) != 0)
		return refuse(caller, REFUSAL_NOT_AUTHENTICATED,
		              "invalid Authorization header: expected 'Bearer TOKEN'");
	caller->token_flaw = "invalid_token";
	while (skip < size && text[skip] == ' ')
		skip++;
	return take_bearer(caller, text + skip, size - skip);
}

static int note_token(struct gate_caller *caller, int status)
{
	caller->token_status = status;
	caller->has_token = true;
	if (status != 0)
		caller->principal = (struct auth_principal){.kind = AUTH_NOBODY};
	return status;
}

void gate_token(struct gate_caller *caller, const char *text, size_t size)
{
	note_token(caller, take_token(caller, text, size));
}

int gate_login(struct gate_caller *caller, const char *token, size_t size)
{
	return note_token(caller, take_bearer(caller, token, size)) == 0 ? 0 : gate_check(caller, GATE_ANY, NULL);
}

static bool is_over(const struct auth_principal *principal)
{
	return principal->until_s != 0 && principal->until_s <= (uint64_t)time(NULL);
}

bool gate_token_has_ended(const struct gate_caller *caller)
{
	/* A token that clog has issued always has some right, so having none means that it was revoked. */
	return is_over(&caller->principal) || (caller->principal.kind == AUTH_TOKEN &&
	                                       auth_authorize_any(caller->policy, &caller->principal, NULL) == -EACCES);
}

/* If either of two rights allows the action, returns the weaker one, which a refusal names. Else the action. */
static unsigned least_right(unsigned action)
{
	return action == GATE_READERS || action == GATE_LOCK ? AUTH_CONSUME
	       : action == GATE_SEE_READERS                  ? AUTH_READ
	                                                     : action;
}

static int authorize(const struct gate_caller *caller, unsigned action, const char *log)
{
	if (caller->token_status != 0)
		return caller->token_status;
	if (action == GATE_ANY)
		return auth_authorize_any(caller->policy, &caller->principal, log);
	unsigned actions = AUTH_BIT(least_right(action));
	if (action != least_right(action))
		actions |= AUTH_BIT(action == GATE_LOCK ? AUTH_PRODUCE : AUTH_ADMIN);
	return auth_authorize_some(caller->policy, &caller->principal, actions, log);
}

bool gate_has(const struct gate_caller *caller, unsigned action, const char *log)
{
	return authorize(caller, action, log) == 0;
}

bool gate_has_all(const struct gate_caller *caller, unsigned action)
{
	return gate_has(caller, action, "*"); /* only a rule for all logs matches this name */
}

bool gate_is_undecided(const struct gate_caller *caller, const char *log)
{
	return authorize(caller, GATE_ANY, log) == -EAGAIN;
}

static bool has_on_all_logs(const struct gate_caller *caller, unsigned action)
{
	struct service_log log;
	if (gate_has_all(caller, action))
		return true;
	for (uint32_t slot = 0; service_log_next(caller->service, &slot, &log);)
		if (!gate_has(caller, action, log.name))
			return false;
	return true;
}

unsigned gate_withheld(const struct gate_caller *caller, unsigned parts)
{
	unsigned withheld = 0;
	if ((parts & SERVICE_WITHHELD_MEMBERS) && !gate_has(caller, AUTH_OBSERVE, SERVICE_DEFAULT_LOG_NAME))
		withheld |= SERVICE_WITHHELD_MEMBERS;
	if ((parts & SERVICE_WITHHELD_DEFAULT_LOG) && !gate_has(caller, GATE_ANY, SERVICE_DEFAULT_LOG_NAME))
		withheld |= SERVICE_WITHHELD_DEFAULT_LOG;
	if ((parts & SERVICE_WITHHELD_LOGS) && !has_on_all_logs(caller, GATE_ANY))
		withheld |= SERVICE_WITHHELD_LOGS;
	if ((parts & SERVICE_WITHHELD_READERS) && !has_on_all_logs(caller, GATE_SEE_READERS))
		withheld |= SERVICE_WITHHELD_READERS;
	return withheld;
}

/* The remedy depends on who is denied. For local and anonymous users, the sentence has it. */
static enum refusal name_denial(enum auth_kind kind)
{
	if (kind == AUTH_TOKEN)
		return REFUSAL_TOKEN_LACKS_RIGHT;
	return kind == AUTH_USER || kind == AUTH_ANONYMOUS ? REFUSAL_PERMISSION_DENIED : REFUSAL_RIGHT_MISSING;
}

int gate_check(struct gate_caller *caller, unsigned action, const char *log)
{
	const struct auth_principal *principal = &caller->principal;
	char text[AUTH_TEXT_SIZE];
	const int rc = authorize(caller, action, log);
	if (rc == 0)
		return 0;
	const char *name = action == GATE_ANY ? NULL : auth_action_name(least_right(action));
	if (rc != -EAGAIN)
		observe_denied(caller->door, auth_text(principal, text), name != NULL ? name : "any",
		               log != NULL ? log : SERVICE_DEFAULT_LOG_NAME,
		               caller->address[0] != '\0' ? caller->address : NULL);
	if (caller->token_status != 0)
		return rc;
	if (rc == -EAGAIN)
		return refuse(caller, REFUSAL_NOT_READY, "this member has not loaded the access list yet; try again");
	if (principal->kind == AUTH_NOBODY)
		return refuse(caller, REFUSAL_NO_CREDENTIALS, NULL);
	if (is_over(principal))
		return refuse(caller, REFUSAL_BAD_TOKEN, "the token has expired");
	const size_t size = strlen(auth_refusal_on(caller->policy, principal, name, log, caller->refusal));
	caller->refusal_name = name_denial(principal->kind);
	if (gate_token_has_ended(caller)) {
		snprintf(caller->refusal + size, sizeof caller->refusal - size, ", because it was revoked");
		caller->refusal_name = REFUSAL_BAD_TOKEN;
	}
	return -EACCES;
}

static unsigned action_of(enum service_right right)
{
	return right == SERVICE_RIGHT_ANY             ? GATE_ANY
	       : right == SERVICE_RIGHT_PRODUCE       ? AUTH_PRODUCE
	       : right == SERVICE_RIGHT_READ          ? AUTH_READ
	       : right == SERVICE_RIGHT_READ_OR_ADMIN ? GATE_SEE_READERS
	       : right == SERVICE_RIGHT_CONSUME       ? AUTH_CONSUME
	       : right == SERVICE_RIGHT_LOCK          ? GATE_LOCK
	                                              : AUTH_ADMIN;
}

unsigned gate_action(enum service_command_kind kind)
{
	const struct service_command_row *row = service_command_row(kind);
	return row->right == SERVICE_RIGHT_CONSUME ? GATE_READERS : action_of(row->right);
}

/* After -EACCES, prefixes the caller's refusal message with `cause`. Returns the status. */
static int explain(struct gate_caller *caller, int status, const char *cause)
{
	char sentence[2 * AUTH_REFUSAL_SIZE];
	if (status != -EACCES)
		return status;
	snprintf(sentence, sizeof sentence, "%s: %s", cause, caller->refusal);
	refuse(caller, caller->refusal_name, sentence);
	return status;
}

static int find_dead_letter(struct gate_caller *caller, unsigned action, const char *name, uint32_t *id)
{
	char sentence[AUTH_REFUSAL_SIZE];
	struct service_log log;
	const char *flaw = strcmp(name, SERVICE_DEFAULT_LOG_NAME) == 0 ? NULL
	                                                               : service_log_name_flaw(name, strlen(name));
	if (flaw != NULL) {
		snprintf(sentence, sizeof sentence, "invalid dead-letter log: %s", flaw);
		return refuse(caller, REFUSAL_INVALID_REQUEST, sentence);
	}
	const int rc = gate_check(caller, action, name);
	if (rc != 0)
		return explain(caller, rc, "cannot use the dead-letter log");
	if (service_log_find(caller->service, name, &log) != 0) {
		snprintf(sentence, sizeof sentence, "the dead-letter log '%.255s' does not exist%s", name,
		         action == AUTH_PRODUCE ? "; create it first" : "");
		return refuse(caller, REFUSAL_NO_DEAD_LETTER_LOG, sentence);
	}
	*id = log.id;
	return 0;
}

int gate_dead_letter(struct gate_caller *caller, const char *name, uint32_t *id)
{
	return find_dead_letter(caller, AUTH_PRODUCE, name, id);
}

int gate_redrive_source(struct gate_caller *caller, const char *name, uint32_t *id)
{
	return find_dead_letter(caller, AUTH_CONSUME, name, id);
}

const char *gate_dead_letter_name(const struct gate_caller *caller, const struct service_delivery *delivery,
                                  char name[SERVICE_LOG_NAME_SIZE])
{
	struct service_log log;
	name[0] = '\0';
	if (delivery->attempts != 0 && service_log(caller->service, delivery->dead_letter, &log) == 0 &&
	    gate_has(caller, GATE_ANY, log.name))
		memcpy(name, log.name, SERVICE_LOG_NAME_SIZE);
	return name;
}

struct service_activity gate_activity(const struct gate_caller *caller, const struct service_reader *reader)
{
	struct service_activity activity = service_activity(caller->service, reader);
	char name[SERVICE_LOG_NAME_SIZE];
	if (reader->delivery.attempts != 0 && gate_dead_letter_name(caller, &reader->delivery, name)[0] == '\0')
		activity.dead = SERVICE_NOT_KNOWN;
	return activity;
}

/* Checks the right on a dead-letter log given by id. A refusal must not reveal a hidden log's name or existence. */
static int judge_dead_letter(struct gate_caller *caller, unsigned action, const struct service_delivery *delivery)
{
	char name[SERVICE_LOG_NAME_SIZE];
	uint32_t id;
	if (delivery->attempts == 0)
		return 0;
	if (gate_dead_letter_name(caller, delivery, name)[0] == '\0')
		return refuse(caller, REFUSAL_NO_DEAD_LETTER_LOG, NULL);
	return find_dead_letter(caller, action, name, &id);
}

/* Checks the right to produce to the dead-letter log, unless the change leaves attempts and dead_letter alone. */
static int judge_delivery(struct gate_caller *caller, const struct service_command *command,
                          const struct service_delivery *old)
{
	struct service_delivery merged = command->delivery;
	if ((command->kept & SERVICE_DELIVERY_ASIDE) == SERVICE_DELIVERY_ASIDE)
		return 0;
	if (service_delivery_merge(&merged, command->kept, old) < 0)
		return refuse_command(caller, command, -EINVAL);
	return judge_dead_letter(caller, AUTH_PRODUCE, &merged);
}

/* Checks a redrive's rights: it consumes from the dead-letter log, and produces to the reader's log. */
static int judge_redrive(struct gate_caller *caller, const struct service_command *command)
{
	struct service_delivery source = {.attempts = 1};
	int rc = gate_check(caller, AUTH_PRODUCE, caller->log);
	if (rc != 0)
		return rc;
	rc = service_redrive_source(caller->service, command, &source.dead_letter);
	return rc == 0 ? judge_dead_letter(caller, AUTH_CONSUME, &source) : refuse_command(caller, command, rc);
}

static int judge_setting(struct gate_caller *caller, struct service_command *command)
{
	const struct auth_setting setting = {command->set.key, command->set.value, command->set.size};
	struct clog_error err = {0};
	const int level = auth_setting_level(&setting);
	if (level < 0)
		return refuse(caller, REFUSAL_OUT_OF_MEMORY, "out of memory");
	command->set.level = (unsigned)level;
	if (command->set.force || strcmp(setting.key, AUTH_ACL_KEY) != 0)
		return 0;
	const int rc = auth_acl_keeps(setting.value, setting.size, &caller->principal, caller->log, &err);
	return rc == 0 ? 0 : refuse(caller, rc == -EINVAL ? REFUSAL_ACL_LOCKS_OUT : refusal_of(rc)->refusal, err.text);
}

int gate_take(struct gate_caller *caller, const char *log)
{
	const int rc = gate_check(caller, AUTH_CONSUME, log);
	if (rc != 0 || service_take_right(caller->service) != SERVICE_RIGHT_ADMIN)
		return rc;
	return explain(caller, gate_check(caller, AUTH_ADMIN, log),
	               "work queues are not enabled in this cluster yet; an administrator must start the first "
	               "one");
}

int gate_hold(struct gate_caller *caller, const char *log, const struct service_hold *hold)
{
	if (!service_reader_is_reserved(caller->service, hold->reader))
		return 0;
	return hold->saves ? gate_check(caller, AUTH_ADMIN, log) : refuse(caller, REFUSAL_HISTORY_READER, NULL);
}

void gate_commit(struct gate_caller *caller, struct service_command *command)
{
	struct service_log log;
	command->user = gate_user(caller);
	for (size_t i = 0; i < command->commit.count; i++) {
		struct service_commit *commit = &command->commit.rows[i];
		if (commit->status == 0)
			commit->status = service_log(caller->service, commit->log, &log);
		if (commit->status == 0)
			commit->status = gate_check(
				caller, action_of(service_commit_right(caller->service, command->name, commit)),
				log.name);
	}
}

void gate_worker(const struct gate_caller *caller, uint32_t pid, struct service_worker *worker)
{
	char text[AUTH_TEXT_SIZE];
	*worker = (struct service_worker){.pid = pid};
	memccpy(worker->name, auth_text(&caller->principal, text), '\0', sizeof worker->name - 1);
}

void gate_id(const struct gate_caller *caller, struct service_bytes text, struct service_id *id)
{
	static_assert(AUTH_TEXT_SIZE <= SERVICE_ID_PRINCIPAL_SIZE, "no name is cut");
	struct auth_principal principal = caller->principal;
	if (principal.kind == AUTH_USER) /* a user's name is not always looked up in time */
		principal.name = NULL;
	id->text = text;
	id->scope = (struct service_bytes){0};
	id->caller = 0;
	auth_text(&principal, id->principal);
}

struct pool_user gate_user(const struct gate_caller *caller)
{
	return auth_pool_user(caller->policy, &caller->principal, caller->address);
}

const char *gate_limit(const struct gate_caller *caller, int status, char text[POOL_REASON_SIZE])
{
	if (caller->policy == NULL) /* the request has failed before gate_init */
		return NULL;
	const struct pool_user user = gate_user(caller);
	const bool names_others = gate_has(caller, AUTH_OBSERVE, SERVICE_DEFAULT_LOG_NAME) ||
	                          gate_has(caller, AUTH_ADMIN, SERVICE_DEFAULT_LOG_NAME);
	return pool_reason(&user, status, names_others, text);
}

const char *gate_space_cause(const struct gate_caller *caller, int status, uint32_t log, char text[SERVICE_HEALTH_SIZE])
{
	struct service_log found;
	struct service_reader reader;
	if (caller->policy == NULL || !service_excess_blame(caller->service, status, log, &found, &reader))
		return NULL;
	if (!gate_has(caller, GATE_SEE_READERS, found.name))
		return "a reader keeps records past the retention; an administrator can find it with 'clog status'";
	return service_excess_print(&found, &reader, text);
}

const char *gate_space_refusal(const struct gate_caller *caller, int status, uint32_t log,
                               char text[SERVICE_HEALTH_SIZE])
{
	char room[SERVICE_HEALTH_SIZE];
	if (caller->policy == NULL || (status != -ENOSPC && status != -EDQUOT))
		return NULL;
	if (caller->service->ops->sentence != NULL)
		return gate_has(caller, GATE_SEE_READERS, NULL) ? caller->service->ops->sentence(caller->service)
		                                                : NULL;
	const char *const cause = gate_space_cause(caller, status, log, room);
	if (cause == NULL)
		return NULL;
	(void)snprintf(text, SERVICE_HEALTH_SIZE, "%s; %.*s", refusal_of(status)->sentence,
	               (int)SERVICE_EXCESS_TEXT_SIZE, cause);
	return text;
}

void gate_explain(const struct gate_caller *caller, const struct service_command *command, int status, uint32_t log,
                  struct clog_error *cause)
{
	char limit[POOL_REASON_SIZE], space[SERVICE_HEALTH_SIZE];
	const char *sentence = gate_limit(caller, status, limit);
	if (sentence != NULL && status == -EAGAIN) {
		clog_error_as(cause, REFUSAL_LIMIT_REACHED, "%s", sentence);
	} else if (!service_explain(caller->service, command, status, cause)) {
		sentence = sentence != NULL ? sentence : gate_space_refusal(caller, status, log, space);
		if (sentence != NULL)
			clog_error_wrap(cause, cause, "%s", sentence);
	}
}

void gate_health(const struct gate_caller *caller, struct service_health *health)
{
	struct service_state state;
	char cause[SERVICE_HEALTH_SIZE];
	service_state(caller->service, &state);
	if (state.full && state.full_cause == NULL)
		state.full_cause = gate_space_cause(caller, -ENOSPC, 0, cause);
	service_health(&state, health);
}

int gate_judge(struct gate_caller *caller, struct service_command *command)
{
	const struct service_command_row *row = service_command_row(command->kind);
	const enum service_right right = service_command_right(caller->service, command);
	struct service_log log = {.name = SERVICE_DEFAULT_LOG_NAME};
	struct service_reader reader = {0};
	const char *name = row->subject == SERVICE_OF_LOG_NAME ? command->name : log.name;
	const char *key = row->subject == SERVICE_OF_READERS ? command->name : NULL;
	if (command->kind == SERVICE_SET)
		key = command->set.key;
	if (right == SERVICE_RIGHT_NOBODY)
		return refuse(caller, REFUSAL_INVALID_REQUEST, "unknown command");
	if (service_command_has_log(row) && service_log(caller->service, command->log, &log) != 0)
		return refuse(caller, REFUSAL_LOG_REMOVED, NULL);
	if (row->subject == SERVICE_OF_READER && service_reader(caller->service, command->reader, &reader) == 0)
		key = reader.name;
	snprintf(caller->log, sizeof caller->log, "%s", name);
	snprintf(caller->key, sizeof caller->key, "%s", key != NULL ? key : "");
	caller->place = reader.offset;
	command->user = gate_user(caller);
	/* A session serves all logs, so the right to produce to any log is enough to open one. */
	const int rc = gate_check(caller, action_of(right), command->kind == SERVICE_OPEN_SESSION ? NULL : name);
	if (rc == 0 && command->kind == SERVICE_DELIVERY)
		return judge_delivery(caller, command, &reader.delivery);
	if (rc == 0 && command->kind == SERVICE_REDRIVE)
		return judge_redrive(caller, command);
	return rc == 0 && command->kind == SERVICE_SET ? judge_setting(caller, command) : rc;
}
