/* gate: the access rules as every interface applies them. The gate checks tokens, judges requests and commands, words
 * the refusals, and emits the events denied, admin_done and admin_failed. An interface says who is connected, and
 * translates the verdict into its protocol. docs/reference/rights.md has the rules as users see them. All calls are
 * made on the loop's thread. */
#ifndef CLOG_SERVICE_GATE_GATE_H
#define CLOG_SERVICE_GATE_GATE_H

#include "base/auth/auth.h"
#include "service/readers/activity.h"

/* An action is an enum auth_action, or one of these. */
#define GATE_ANY AUTH_ACTION_COUNT           /* any right; it also shows a log, with its offsets and retention */
#define GATE_READERS (AUTH_ACTION_COUNT + 1) /* consume or admin: which one a change takes depends on the reader */
#define GATE_SEE_READERS (AUTH_ACTION_COUNT + 2) /* read or admin: lists readers and groups, with their settings */
#define GATE_LOCK (AUTH_ACTION_COUNT + 3) /* consume or produce: takes and keeps a lock (service/locks.h) */

/* The caller of one request. Must not be copied: the principal's name points into it. */
struct gate_caller {
	const char *door; /* the interface, as events name it */
	struct service *service;
	const struct auth_policy *policy;
	struct auth_principal principal;
	char name[AUTH_NAME_SIZE], address[64];
	bool has_token;
	int token_status;                /* not 0: every check fails with it */
	const char *token_flaw;          /* RFC 6750's error code for a refused token, or NULL */
	char refusal[AUTH_REFUSAL_SIZE]; /* why the last check failed, for the caller to read */
	/* What gate_judge found, which may be gone when the command has ended. */
	char log[SERVICE_LOG_NAME_SIZE], key[SERVICE_LOG_NAME_SIZE];
	uint64_t place;
};

/* Starts with the connection's principal. Copies its name and the address, which may be NULL. */
void gate_init(struct gate_caller *caller, const char *door, struct service *service, const struct auth_policy *policy,
               const struct auth_principal *principal, const char *address);
/* Takes the value of an authorization header; NULL stands for several. The token replaces the connection's principal,
 * even if it is invalid. */
void gate_token(struct gate_caller *caller, const char *text, size_t size);
/* The same for a bare token that serves a whole connection; it also replaces an earlier one. Returns as gate_check, but
 * does not ask for any right. */
int gate_login(struct gate_caller *caller, const char *token, size_t size);
/* Whether the caller's token has expired or was revoked since. Every check fails then. */
bool gate_token_has_ended(const struct gate_caller *caller);

/* Whether the caller may do the action on the log with that name; NULL: on some log. Emits nothing. */
bool gate_has(const struct gate_caller *caller, unsigned action, const char *log);
/* The same for a request that depends on it. Returns 0, or with a sentence in caller->refusal: -EACCES, -EKEYREJECTED
 * (the caller is not identified), both with the event denied; or -EAGAIN (this member does not know the rules yet). */
int gate_check(struct gate_caller *caller, unsigned action, const char *log);
/* Those of the parts (enum service_withheld) that concern the whole cluster, and that the caller may not see. Emits
 * nothing. For LOGS and READERS it may look at every log on which the caller has the right. */
unsigned gate_withheld(const struct gate_caller *caller, unsigned parts);
/* Whether this member does not know at present if the caller has a right on that log. gate_has is false then. */
bool gate_is_undecided(const struct gate_caller *caller, const char *log);

/* The action to check before looking up a command's log or reader, so that a caller without it learns nothing of
 * them. */
unsigned gate_action(enum service_command_kind kind);
/* Judges a complete command, just before service_command. Errors as for gate_check; also -EIDRM (its log was removed)
 * and -EINVAL (an access list, not forced, that would lock the caller out) and those of gate_dead_letter, each with a
 * sentence; -ENOMEM. It gives a SERVICE_SET the level that its value needs. */
int gate_judge(struct gate_caller *caller, struct service_command *command);

/* Gives the id of a dead-letter log, for SERVICE_DELIVERY. The caller must have the right to produce there, which is
 * checked first, so that a refusal does not reveal whether the log exists. Errors as for gate_check; also -EINVAL (the
 * name) and -ENOENT, each with a sentence. It knows the logs as of the last SERVICE_FIND_LOG or
 * SERVICE_FIND_READERS. */
int gate_dead_letter(struct gate_caller *caller, const char *name, uint32_t *id);
/* The same for SERVICE_REDRIVE, which takes the right to consume there. */
int gate_redrive_source(struct gate_caller *caller, const char *name, uint32_t *id);
/* Fills and returns name: that of a delivery's dead-letter log, or "" if it has none or the caller has no right on
 * it. */
const char *gate_dead_letter_name(const struct gate_caller *caller, const struct service_delivery *delivery,
                                  char name[SERVICE_LOG_NAME_SIZE]);
/* As service_activity, but `dead` is not known to a caller who has no right on the dead-letter log. */
struct service_activity gate_activity(const struct gate_caller *caller, const struct service_reader *reader);
/* Judges a take from a reader of the log with that name, just before service_take. As gate_check. */
int gate_take(struct gate_caller *caller, const char *log);
/* Judges the rows of a SERVICE_COMMIT, just before service_command. A row that is refused gets an error of gate_check,
 * or -EIDRM, as its status. */
void gate_commit(struct gate_caller *caller, struct service_command *command);
/* Describes the caller's process for a hold, a take or a lock. pid is 0 if it is not known. */
void gate_worker(const struct gate_caller *caller, uint32_t pid, struct service_worker *worker);

/* How a command was written to a mount. */
struct gate_file {
	const char *path, *text;
	int error;          /* the errno that the program gets */
	const char *reason; /* for a failure, or NULL */
};
/* Emits admin_done or admin_failed for the command that gate_judge let pass, unless it only reads or opens a session.
 * To be called once, also if service_command refuses it or the caller has gone. file is NULL outside a mount. */
void gate_record(const struct gate_caller *caller, const struct service_command *command, int status,
                 const struct gate_file *file);

#endif
