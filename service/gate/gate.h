/* gate: the access rules as every interface applies them. The gate checks tokens, judges requests and commands, words
 * the refusals, and emits the events denied, admin_done and admin_failed. An interface says who is connected, and
 * translates the verdict into its protocol. docs/reference/rights.md has the rules as users see them. All calls are
 * made on the loop's thread. */
#ifndef CLOG_SERVICE_GATE_GATE_H
#define CLOG_SERVICE_GATE_GATE_H

#include "base/auth/auth.h"
#include "service/readers/activity.h"

/* An action is an enum auth_action, or one of these. */
#define GATE_ANY AUTH_ACTION_COUNT               /* any right; that is enough to see a log's offsets and retention */
#define GATE_READERS (AUTH_ACTION_COUNT + 1)     /* consume or admin: which one a change needs depends on the reader */
#define GATE_SEE_READERS (AUTH_ACTION_COUNT + 2) /* read or admin: lists readers and groups, with their settings */
#define GATE_LOCK (AUTH_ACTION_COUNT + 3) /* consume or produce: needed to get and hold a lock (service/locks.h) */

/* The caller of one request. Must not be copied: the principal's name points into it. */
struct gate_caller {
	const char *door; /* the name of the interface that the request came through, for events */
	struct service *service;
	const struct auth_policy *policy;
	struct auth_principal principal;
	char name[AUTH_NAME_SIZE], address[64];
	bool has_token;
	int token_status;                /* not 0: every check fails with it */
	const char *token_flaw;          /* RFC 6750's error code for a refused token, or NULL */
	char refusal[AUTH_REFUSAL_SIZE]; /* why the last check failed, for the caller to read */
	enum refusal refusal_name;       /* and the name of that cause */
	/* The log's name, the reader's name or setting's key, and the reader's offset, saved for the audit event. */
	char log[SERVICE_LOG_NAME_SIZE], key[SERVICE_LOG_NAME_SIZE];
	uint64_t place;
};

/* Initialises a caller with the connection's principal. Copies its name and the address, which may be NULL. */
void gate_init(struct gate_caller *caller, const char *door, struct service *service, const struct auth_policy *policy,
               const struct auth_principal *principal, const char *address);
/* Authenticates the caller by the value of an Authorization header; pass NULL if there were several. The token replaces
 * the connection's principal, even if it is invalid. */
void gate_token(struct gate_caller *caller, const char *text, size_t size);
/* Like gate_token for a bare token that serves a whole connection; it also replaces an earlier one. Returns the errors
 * of gate_check, but requires no right. */
int gate_login(struct gate_caller *caller, const char *token, size_t size);
/* Whether the caller's token has expired or was revoked since. Every check fails then. */
bool gate_token_has_ended(const struct gate_caller *caller);

/* Whether the caller may do the action on the log with that name; NULL: on some log. Emits nothing. */
bool gate_has(const struct gate_caller *caller, unsigned action, const char *log);
/* Whether it may do so on every log, whatever its name. A listing then need not ask for each log. */
bool gate_has_all(const struct gate_caller *caller, unsigned action);
/* Checks the caller's right to the action on the log (NULL: on some log). Returns 0, or with a sentence in
 * caller->refusal: -EACCES or -EKEYREJECTED (not authenticated), with the event denied; -EAGAIN (rules not loaded). */
int gate_check(struct gate_caller *caller, unsigned action, const char *log);
/* Sets `cause` to the status of the last failed check, with its name and sentence. Returns the status. */
int gate_cause(const struct gate_caller *caller, int status, struct clog_error *cause);
/* Returns those of the cluster-wide `parts` (enum service_withheld) that the caller may not see. Emits no event. For
 * LOGS and READERS it may have to go through every log on which the caller has the right. */
unsigned gate_withheld(const struct gate_caller *caller, unsigned parts);
/* Whether this member cannot tell yet if the caller has a right on that log. gate_has is false then. */
bool gate_is_undecided(const struct gate_caller *caller, const char *log);

/* The action to check before looking up a command's log or reader, so that a caller without it learns nothing of
 * them. */
unsigned gate_action(enum service_command_kind kind);
/* Authorises a complete command, just before service_command. Errors as for gate_check; also -EIDRM (its log was
 * removed) and -EINVAL (an access list, not forced, that would lock the caller out) and those of gate_dead_letter, each
 * with a sentence; -ENOMEM. For a SERVICE_SET it also fills in the format level that the value needs. */
int gate_judge(struct gate_caller *caller, struct service_command *command);

/* Gives the id of a dead-letter log, for SERVICE_DELIVERY. The caller must have the right to produce there, which is
 * checked first, so that a refusal does not reveal whether the log exists. Errors as for gate_check; also -EINVAL (the
 * name) and -ENOENT, each with a sentence. It knows the logs as of the last SERVICE_FIND_LOG or
 * SERVICE_FIND_READERS. */
int gate_dead_letter(struct gate_caller *caller, const char *name, uint32_t *id);
/* Like gate_dead_letter for SERVICE_REDRIVE, which needs the right to consume from that log. */
int gate_redrive_source(struct gate_caller *caller, const char *name, uint32_t *id);
/* Writes and returns the name of a delivery's dead-letter log; "" if it has none or the caller has no right on it. */
const char *gate_dead_letter_name(const struct gate_caller *caller, const struct service_delivery *delivery,
                                  char name[SERVICE_LOG_NAME_SIZE]);
/* Like service_activity, but hides the count `dead` from a caller without a right on the dead-letter log. */
struct service_activity gate_activity(const struct gate_caller *caller, const struct service_reader *reader);
/* Checks that the caller may take a job from a reader of that log. Call it before service_take. As gate_check. */
int gate_take(struct gate_caller *caller, const char *log);
/* Checks that the caller, who has the right consume on that log, may get or renew this hold. As gate_check; also
 * -EPERM, as from service_hold. Only an interface that lets its callers set hold->saves needs it. */
int gate_hold(struct gate_caller *caller, const char *log, const struct service_hold *hold);
/* Checks the caller's rights for each row of a SERVICE_COMMIT, just before service_command. A refused row gets an error
 * of gate_check, or -EIDRM, as its status. */
void gate_commit(struct gate_caller *caller, struct service_command *command);
/* Fills in the caller's name and pid (0: unknown), as listings show the holder of a reader, a job or a lock. */
void gate_worker(const struct gate_caller *caller, uint32_t pid, struct service_worker *worker);

/* Makes the caller's id for an append (service/ids.h). It borrows the text. */
void gate_id(const struct gate_caller *caller, struct service_bytes text, struct service_id *id);

/* The caller as a user of pools (base/pool/pool.h), for the field `user` of a request. */
struct pool_user gate_user(const struct gate_caller *caller);
/* If a limit has just refused the caller with this errno, returns the sentence of pool_reason; else NULL. The sentence
 * names another principal only to a caller that may observe or administer the cluster. */
const char *gate_limit(const struct gate_caller *caller, int status, char text[POOL_REASON_SIZE]);
/* If a reader is to blame for -ENOSPC, or for -EDQUOT in the log with that id, returns a sentence about it; else NULL.
 * The sentence names the reader only to a caller that may list it. At a client this is always NULL. */
const char *gate_space_cause(const struct gate_caller *caller, int status, uint32_t log,
                             char text[SERVICE_HEALTH_SIZE]);
/* Like gate_space_cause, but begins with the status's own message. A client gives its server's words, so call it from
 * the callback of the request that failed. */
const char *gate_space_refusal(const struct gate_caller *caller, int status, uint32_t log,
                               char text[SERVICE_HEALTH_SIZE]);
/* Sets `cause` to the best name and sentence that the caller may see for a request that the service has just refused:
 * from gate_limit, service_explain or gate_space_refusal. `command` is NULL for other requests; `log` is the log's
 * id. */
void gate_explain(const struct gate_caller *caller, const struct service_command *command, int status, uint32_t log,
                  struct clog_error *cause);
/* Like service_health, but the text about a full disk includes gate_space_cause. */
void gate_health(const struct gate_caller *caller, struct service_health *health);

/* For the audit event of a command that came from a write to the mount: the file, the text and the result. */
struct gate_file {
	const char *path, *text;
	int error;          /* the errno that the program gets */
	const char *reason; /* for a failure, or NULL */
};
/* Emits the audit event admin_done or admin_failed for a command that gate_judge allowed, unless it only reads or opens
 * a session. Call it once, even if service_command refuses or the caller has gone. Only a mount passes `file`. */
void gate_record(const struct gate_caller *caller, const struct service_command *command, int status,
                 const struct gate_file *file);

#endif
