/* auth: who may do what. Every door asks the one auth_authorize before it serves anything, and asks again, about once a
 * second, for what goes on for long. docs/reference/rights.md has the rules as users see them. */
#ifndef CLOG_BASE_AUTH_AUTH_H
#define CLOG_BASE_AUTH_AUTH_H

#include "base/pool/pool.h"

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct clog_error;
struct auth_access;
struct fileset;

#define AUTH_NAME_SIZE 256u         /* bytes of a principal's name, the NUL included: OpenID allows a subject 255 */
#define AUTH_BEARER_SIZE_MAX 16384u /* bytes of a bearer token: a JWT that lists groups can have 10 KiB */
#define AUTH_TOKEN_SIZE 49u /* bytes of a token as text, the NUL included: "clog_" and 256 random bits in base64url */
#define AUTH_TOKEN_VALUE_SIZE 256u    /* bytes of what is kept of one, the NUL included */
#define AUTH_ACL_SIZE_MAX (32u << 10) /* bytes of an access list */

/* How it is known who asks. */
enum auth_kind {
	AUTH_NOBODY,      /* it is not: may do nothing */
	AUTH_USER,        /* a local process, by its uid, as the kernel tells it */
	AUTH_CERTIFICATE, /* who shows a certificate of the cluster's authority, by the name in it */
	AUTH_TOKEN,       /* who has a token of clog's (clog token create), by its name */
	AUTH_JWT,         /* who has a JSON Web Token by a key that is configured, by its subject */
	AUTH_ANONYMOUS,   /* a client without TLS or a token, from a network that may connect so */
};
#define AUTH_ANONYMOUS_NAME "anonymous" /* its name, and its subject in an access list */

enum auth_action {
	AUTH_PRODUCE, /* append */
	AUTH_READ,    /* read records, keys, offsets and the state of readers; it changes nothing */
	AUTH_CONSUME, /* use and change readers; it includes AUTH_READ */
	AUTH_OBSERVE, /* read cluster/ and status/ */
	AUTH_ADMIN,   /* create, remove and trim a log, set its retention; change the members, tokens and the access list */
};
#define AUTH_ACTION_COUNT 5u /* actions that there are */
/* "produce", "read", "consume", "observe", "admin". Static. */
const char *auth_action_name(enum auth_action action);

/* Who asks. */
struct auth_principal {
	enum auth_kind kind;
	uid_t uid; /* of a USER */
	gid_t gid; /* likewise; or the policy's group where the user is in that besides: a door that can tell finds out */
	const char *name; /* borrowed; NULL: a user's is the number */
	uint64_t serial;  /* of a TOKEN: another one of the same name has another */
	uint64_t until_s; /* of a TOKEN and a JWT: seconds since 1970 when it ends; 0: it does not */
};

/* The rules. For users they are those of a file with that owner, group and mode: who may write it may produce, who may
 * read it may read, consume and observe. Only the owner may admin, whatever the mode. Root and the owner may do everything
 * that these say, whatever the access list. Other users may do nothing where the policy is closed. For all others:
 * - where there is an access list, a user and a certificate may do what it permits, and nothing else; a user besides needs
 *   the mode's leave;
 * - where there is none, whoever shows a certificate may do everything;
 * - a token may do what it was granted, on every log, whatever the access list;
 * - a JWT may do what the access list permits, and nothing without a list;
 * - anonymous may do only what a rule that names it permits: no wildcard includes it. */
struct auth_policy {
	uid_t owner;
	gid_t group;
	mode_t mode;                /* at most 0666 */
	bool closed;                /* no user but root and the owner gets in: there is no --allow-other */
	struct auth_access *access; /* NULL: there are no tokens, no list and no keys */
};

/* Gives the classes of users that may do the action by owner and mode, as the x bits of a mode: 0100 the owner, 0010 the
 * group, 0001 all others. Root, who may do everything, is none of them. */
mode_t auth_classes(const struct auth_policy *policy, enum auth_action action);

/* Returns 0, or -EACCES when the principal may not do the action on the log; -EAGAIN when it is not known yet what it may
 * (auth_access_forget): it is to be told that the member is not ready. As for a file, the owner is judged by the owner's
 * bits alone, and who is in the group by the group's.
 *
 * log is a name, whether or not such a log exists; NULL asks for at least one name. Creating and removing a log take
 * AUTH_ADMIN on its name. Rules for "orders" also cover its partitions, "orders@N".
 * Whatever concerns the whole cluster (status, members, tokens, the list) is judged on "log". */
int auth_authorize(const struct auth_policy *policy, const struct auth_principal *principal, enum auth_action action,
                   const char *log);
/* Whether the principal may do at least one of a set of actions. As above, and as cheap. */
#define AUTH_BIT(action) (1U << (action))
#define AUTH_ALL_ACTIONS (AUTH_BIT(AUTH_ACTION_COUNT) - 1)
int auth_authorize_some(const struct auth_policy *policy, const struct auth_principal *principal, unsigned actions,
                        const char *log);
/* Whether the principal may do any action: what all clients need, such as where the servers are (log NULL),
 * or to see a log in a listing. As above. */
int auth_authorize_any(const struct auth_policy *policy, const struct auth_principal *principal, const char *log);

/* Whether every local user whom the mode admits may see the log in a listing. False while that is not known. */
bool auth_all_users_see(const struct auth_policy *policy, const char *log);

/* Whether the mode's r lets every local user consume, because there is no access list. False while that is not known. */
bool auth_all_users_consume(const struct auth_policy *policy);
#define AUTH_ALL_USERS_CONSUME                                                                                         \
	"every local user may consume, because the mode's 'r' also lets them take and skip jobs, and move and remove " \
	"readers; admit fewer users with --mode 660, or let them only read with "

/* The principal in words, as the access list has it: "user:1000", "cert:alice", "token:ci", "jwt:bob", "anonymous",
 * "nobody". Returns text. */
#define AUTH_TEXT_SIZE (AUTH_NAME_SIZE + 8u)
char *auth_text(const struct auth_principal *principal, char text[AUTH_TEXT_SIZE]);

/* The principal as a user of pools. Clients without an identity are told apart by the host in `address`, which is
 * HOST:PORT or NULL. */
struct pool_user auth_pool_user(const struct auth_policy *policy, const struct auth_principal *principal,
                                const char *address);

/* Why auth_authorize returned -EACCES, as a sentence for the caller: "user 1000 lacks the right 'produce'". action NULL:
 * any. It names the log, unless that is "log" or NULL: "the token 'ci' lacks the right 'produce' on the log 'orders'".
 * The caller has checked the name. Returns text. */
#define AUTH_REFUSAL_SIZE (AUTH_TEXT_SIZE + 544u)
char *auth_refusal_on(const struct auth_policy *policy, const struct auth_principal *principal, const char *action,
                      const char *log, char text[AUTH_REFUSAL_SIZE]);

/* ---- Users' names ----
 *
 * They are looked up outside the loop. Until a user's first answer, auth_authorize returns -EAGAIN where the name would
 * decide. So an interface lets a local user's request or connection wait for it. If the lookup takes more than 10 s, a
 * mount applies only the rules for the user's number. */

/* Whether any user's name can decide. */
bool auth_names_matter(const struct auth_policy *policy);
/* Whether to wait for this user's. Starts the lookup: once for a user, and again after the settings have changed. */
bool auth_name_is_awaited(const struct auth_policy *policy, uid_t uid);

/* In the caller's memory; private. */
struct auth_wait {
	void (*over)(void *arg);
	void *arg;
	struct auth_wait *next, **place;
};
/* Only while the name is awaited. Calls over(arg) once, later, also if the lookup fails. */
void auth_wait_start(struct auth_wait *wait, const struct auth_policy *policy, uid_t uid, void (*over)(void *arg),
                     void *arg);
/* over() is not called. A wait that is over, or of zeros, is allowed. */
void auth_wait_stop(struct auth_wait *wait);

/* ---- Tokens, the access list, keys: what the cluster keeps of them, and what a member is told ---- */

/* A setting of the cluster (service/service.h): "acl" has the access list, "token/NAME" a token. Others are passed over. */
struct auth_setting {
	const char *key;
	const void *value;
	size_t size;
};
#define AUTH_ACL_KEY "acl"
#define AUTH_TOKEN_KEY "token/"

/* Whether a setting can be read, so that a door can refuse what would permit nothing: -EINVAL, -EMSGSIZE, with a sentence.
 * Without bytes it goes, and can; so can what others keep. */
int auth_setting_check(const struct auth_setting *setting, struct clog_error *err);

#define AUTH_READ_LEVEL                                                                                                \
	5u /* of a cluster whose list or tokens name the right `read`: older members cannot parse them */
/* The level that a cluster needs for a setting; 0 if any will do, or the setting is invalid. -ENOMEM. */
int auth_setting_level(const struct auth_setting *setting);

/* Knows nothing at first: as after auth_access_forget. -ENOMEM. */
int auth_access_create(struct auth_access **access);
void auth_access_destroy(struct auth_access *access);
/* Takes all the settings in place of those before. What cannot be read permits nothing, and the first such is told: -EBADMSG
 * with a sentence. -ENOMEM (nothing has changed). */
int auth_access_load(struct auth_access *access, const struct auth_setting *settings, size_t count,
                     struct clog_error *err);
/* The settings are not known: only root and the owner may do anything. */
void auth_access_forget(struct auth_access *access);

/* A folder's files of keys, for fileset_read. Single keys come first: of two with one id, all members use the same. */
#define AUTH_KEY_FILES "*.pem *.jwks"
/* What JSON Web Tokens are checked by. */
struct auth_issuer {
	const char
		*folder;  /* of public keys: KID.pem, and sets of them as issuers publish them (RFC 7517), NAME.jwks */
	const char *name; /* that the tokens must have as their issuer; NULL: any */
	const char *audience; /* that they must name, */
	bool any_audience;    /* unless they name none */
	const struct fileset *files; /* the folder's AUTH_KEY_FILES; NULL: they are read now, which blocks */
	/* Gets the reason for each unusable key of a set, and each file in this process's own mount. The other keys are
	 * used. NULL is allowed. */
	void (*skipped)(const char *sentence);
};
/* Takes the keys in place of those before: RSA of 2048 bits and up for RS256, P-256 for ES256. Other keys in an
 * issuer's set are ignored. -EINVAL, -EBADMSG or the file system's error, with a sentence that names the file; then nothing
 * has changed. */
int auth_access_keys(struct auth_access *access, const struct auth_issuer *issuer, struct clog_error *err);

/* Who has a bearer token, clog's or a JWT; the principal's name is put into name. -EACCES with a sentence that may be told to
 * who asks, and has nothing of the token: it is none, or not known, or its time is over or has not come. -EAGAIN: tokens are
 * not known yet. -ENOMEM. A valid JWT's signature is verified only once while the keys stay the same. */
int auth_access_bearer(struct auth_access *access, const char *text, size_t size, char name[AUTH_NAME_SIZE],
                       struct auth_principal *principal, struct clog_error *err);

/* ---- Making them ---- */

/* What a token is to be. */
struct auth_token {
	const char *name; /* 1 to 63 bytes of A-Z a-z 0-9 . _ -, not beginning with a dot */
	bool granted[AUTH_ACTION_COUNT];
	uint64_t created_s; /* seconds since 1970 */
	uint64_t until_s;   /* when it ends; 0: never */
};
/* Makes a token: the text for who shall have it, and the value for the cluster, which has a hash of it and no more. -EINVAL
 * with a sentence; or what the kernel says when it gives no random bits. */
int auth_token_create(const struct auth_token *token, char text[AUTH_TOKEN_SIZE], char value[AUTH_TOKEN_VALUE_SIZE],
                      struct clog_error *err);
/* Reads what is kept of a token but its hash. -EBADMSG. name is that of the key, without AUTH_TOKEN_KEY; borrowed. */
int auth_token_read(struct auth_token *token, const char *name, const void *value, size_t size);
/* Reads words such as "produce,consume". -EINVAL with a sentence. */
int auth_grants_read(const char *text, bool granted[AUTH_ACTION_COUNT], struct clog_error *err);

/* Puts an access list, as people and spreadsheets save it, into the form that earlier versions read, too: byte-order marks,
 * quotation marks and unusual spaces become blanks, and words other than names lower case. For every list before it is set. */
void auth_acl_clean(char *text, size_t size);
/* Bytes of the byte-order mark, quotation mark or unusual space that a text begins with; 0: none. */
size_t auth_blank(const char *text, size_t size);
/* Whether a text can be an access list: -EINVAL with a sentence that names the line, -EMSGSIZE. A list without a rule can be
 * one: it permits nothing. */
int auth_acl_check(const char *text, size_t size, struct clog_error *err);
/* Whether who sets the list, and so may admin, still may under it; size 0: without one. -EINVAL with a sentence that says how to
 * force it, -ENOMEM. */
int auth_acl_keeps(const char *text, size_t size, const struct auth_principal *author, const char *log,
                   struct clog_error *err);
/* As auth_acl_check, of the beginning of a list, whose last line may go on. */
int auth_acl_check_begun(const char *text, size_t size, struct clog_error *err);

#endif
