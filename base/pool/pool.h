/* pool: divides a bounded resource among principals, so that none of them can take it all from the others.
 *
 * A pool counts units, such as bytes or open files, and has three parts:
 *
 *   limit     Anybody may take units while the total stays within the limit. So a lone user gets exactly that much.
 *   reserve   Above the limit, a user may hold at most half of what the others leave of the reserve. All of its units
 *             count for this, so only users that hold little get in.
 *   owners    Above the reserve, the same rule applies once more, but only to the owner and root. So they get a share
 *             however many other users there are.
 *
 * With a limit of 0, each user simply gets half of what the others leave.
 *
 *     struct pool takes = {.rule = {"takes", "too many takes (at most 4,096)", -EAGAIN, POOL_SIZES(4096)}};
 *     rc = pool_take(&takes, &user, &take->charge, 1);
 *     ...
 *     pool_release(&take->charge);
 *
 * auth_pool_user and gate_user make the user. Each refusal goes to the listener, which in clogd and `clog mount` sends
 * the event limit_reached and counts it in a metric. The refusal is also kept for pool_reason, so the layers between a
 * pool and an interface pass on only the errno. A pool belongs to one thread. This module never prints. */
#ifndef CLOG_BASE_POOL_POOL_H
#define CLOG_BASE_POOL_POOL_H

#include <stddef.h>
#include <stdint.h>

#define POOL_NAME_SIZE 54U    /* bytes of a user's name, the NUL included */
#define POOL_REASON_SIZE 320U /* bytes of a refusal's sentence, the NUL included */
#define POOL_BUCKETS 128U     /* of the table of accounts */

/* A principal, as pools see it. Copy it freely, but never save or send it: ids differ between processes. All zeros is
 * the program itself, which the rule treats like any other user. */
struct pool_user {
	uint64_t id;               /* tells users apart: POOL_LOCAL_ID, or a hash of the whole name */
	uint8_t use;               /* set it to give one user separate shares for separate purposes */
	bool owner;                /* root, or the owner of the mount's files */
	char name[POOL_NAME_SIZE]; /* such as "token:ci", cut to fit; empty for a local user */
};
#define POOL_LOCAL_ID(uid) ((uint64_t)(uid) + 1)

/* The name and the sizes of a pool or of a fixed limit. Both texts must be static. */
struct pool_rule {
	const char *name; /* the label `pool` of the event and the metric, in [a-z_]; scripts depend on it */
	const char *text; /* begins the refusal's sentence: "too many takes in progress (at most 16,384)" */
	int error;        /* the negative errno of a refusal */
	size_t limit, reserve, owners;
	/* For the ceiling (ceiling.h): the bytes of memory that a unit needs; 0: the pool does not ask it. And those
	 * that count besides the measured ones while it is held, because they are used later, or by the kernel. */
	size_t bytes, unseen;
};
/* The usual sizes for a limit, as the end of a rule's initializer, and the most that such a pool ever grants. */
#define POOL_SIZES(limit) (limit), (limit) / 8, (limit) / 32
#define POOL_CAPACITY(limit) ((limit) + (limit) / 8 + (limit) / 32)

/* The units that one user holds of a pool. Private. */
struct pool_account {
	struct pool_user user;
	size_t size;
	struct pool *pool;
	struct pool_account *next;
};

/* Zero it and set the rule. It must stay in place while it has charges, and owns no memory once they are released. */
struct pool {
	struct pool_rule rule;
	size_t total; /* units of all charges; for the caller to read */
	/* Private. */
	struct pool_account first; /* saves an allocation while there is only one user */
	struct pool_account *others[POOL_BUCKETS];
};

/* The units that one object, such as a request or a file, holds of one pool. All zeros holds nothing. Moving the struct
 * moves the units. */
struct pool_charge {
	size_t size;                  /* for the caller to read */
	struct pool_account *account; /* private */
	size_t filled;                /* private */
};

/* Sets the size of a charge, up or down. If the rule does not allow the increase, changes nothing and returns
 * pool_refuse. A charge that holds units stays with its first user, whatever `user` is. */
int pool_take(struct pool *pool, const struct pool_user *user, struct pool_charge *charge, size_t size);
/* Like pool_take without the rule, for units that were granted before, as by the process before a hand-over. */
void pool_force(struct pool *pool, const struct pool_user *user, struct pool_charge *charge, size_t size);
/* Notes that `size` units of the charge are now in memory. The ceiling measures those, so they stop counting as
 * `unseen`. */
void pool_fill(struct pool_charge *charge, size_t size);
/* Returns all units of a charge. Safe to call twice. */
void pool_release(struct pool_charge *charge);

/* Frees the memory of a pool that may still have charges. Nobody may use those charges afterwards. */
void pool_finish(struct pool *pool);

/* Whether the rule and the ceiling allow the user `more` units. Reports nothing, so it suits callers that wait instead
 * of failing. */
bool pool_allows(const struct pool *pool, const struct pool_user *user, size_t more);
/* The same for the ceiling alone. */
bool pool_has_memory(const struct pool *pool, const struct pool_user *user, size_t more);
/* The units that the user holds. */
size_t pool_held(const struct pool *pool, const struct pool_user *user);

/* ---- Refusals ---- */

/* Reports that the pool has refused the user, and returns the rule's errno. If the ceiling has just said no for this
 * pool, the refusal has the ceiling's name and sentence. */
int pool_refuse(const struct pool *pool, const struct pool_user *user);
/* Reports the same for a user that gets no error, as one that has to wait. Keeps nothing for pool_reason. */
void pool_note(const struct pool *pool, const struct pool_user *user);
/* Like pool_refuse for a fixed limit that keeps no accounts. The rule needs no sizes. `user` may be NULL. */
int pool_refuse_fixed(const struct pool_rule *rule, const struct pool_user *user);

/* Like pool_refuse_fixed for the ceiling, with that errno. */
int pool_refuse_memory(const struct pool_user *user, int error);
/* Like pool_note, for a pool whose users have no names. name() gives the user with that id, its name included. */
void pool_note_named(const struct pool *pool, uint64_t id, struct pool_user (*name)(void *arg, uint64_t id), void *arg);

/* If this thread's last refusal was of this user and had this errno, writes its sentence, forgets the refusal and
 * returns `text`. Otherwise returns NULL. A refusal whose user was NULL or all zeros matches every user. An interface
 * calls this where it turns an errno into its answer, before it returns to the loop.
 *
 * The sentence is printable ASCII: the rule's text, then "; 'token:ci' uses the most". It names another user only with
 * `names_others`; gate_limit decides that by the caller's rights. */
const char *pool_reason(const struct pool_user *user, int status, bool names_others, char text[POOL_REASON_SIZE]);

/* A refusal, as the listener gets it. The texts are borrowed for the call. */
struct pool_report {
	const struct pool_rule *rule;
	const char *user;   /* the name of the refused user; NULL: not known */
	const char *holder; /* the name of the user that holds the most; NULL: a fixed limit, or an empty pool */
	size_t held;        /* the units of that user */
};
/* Sets the process's one listener, before any thread uses a pool. observe_start does this. */
void pool_listen(void (*listener)(const struct pool_report *report));

#endif
