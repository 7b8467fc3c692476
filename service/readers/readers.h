/* service/readers/ has what consumers use: readers and holds (here), work queues (queue.h) with their settings
 * (delivery.h), answers (words.h) and dead letters (letters.h), groups' members (rosters.h), and figures (activity.h).
 *
 * May use: text/amount.c and text/printable.c, to read a worker's answer; text/when.c and text/reader_text.h,
 * for due times.
 *
 * Readers that remember their place: the second part of the interface, after service.h.
 *
 * A reader belongs to a log, and has a name and a replicated *place*: the offset of the first record that is not
 * handled yet. Commands create, move and remove it. One process at a time *holds* it, in the whole cluster: that one
 * reads records as anybody does, and acknowledges them. Every record is handled at least once: what was not
 * acknowledged, or not committed yet when the holder's member died, comes again. */
#ifndef CLOG_SERVICE_READERS_READERS_H
#define CLOG_SERVICE_READERS_READERS_H

#include "service/service.h"

#define SERVICE_READERS_MAX 10000u  /* of all logs together */
#define SERVICE_READER_SLOTS 16384u /* the ids of the readers that exist at one time differ modulo this */
#define SERVICE_HOLDS_MAX 16384u    /* that hold or wait at one member */

/* A reader, as far as it is committed and here. */
struct service_reader {
	uint32_t id; /* from 1; never given twice */
	uint32_t log;
	char name[SERVICE_LOG_NAME_SIZE];
	uint64_t offset; /* its place; below the log's first offset where a trim has overtaken it */
	uint64_t handled; /* records above its place that workers have acknowledged (queue.h) */
	uint64_t skipped; /* records that trims, retention or SERVICE_SKIP took before they were handled */
	uint32_t failing; /* records that have failed and are not done */
	uint32_t waiting; /* those, and the records that were put off and are not done */
	uint32_t put_off; /* of these, the ones that wait for a due time or by `release TIME`. Only a member shows it */
	bool has_agenda;  /* it may have slips (slip.h), which `waiting` can be slow to count */
	struct service_delivery delivery;
	SERVICE_READER_FLAGS(SERVICE_FLAG_FIELD)
	bool of_group; /* a consumer group created it, so it expires */
	/* What a group has committed with the offset; NULL: nothing. It goes when the place moves. Borrowed until the
	 * loop goes on. A client has it only after SERVICE_FIND_READERS with marks. */
	const char *metadata;
};

/* of_group is stored and sent along with the flags, but no command sets it. */
#define SERVICE_OF_GROUP_BIT 15

/* A reader's flags as bits. */
static inline unsigned service_reader_flags(const struct service_reader *owner)
{
	return (unsigned)owner->of_group << SERVICE_OF_GROUP_BIT SERVICE_READER_FLAGS(SERVICE_FLAG_READ);
}

/* Sets the flags in the mask to the bits. */
static inline void service_reader_set_flags(struct service_reader *owner, unsigned mask, unsigned bits)
{
	SERVICE_READER_FLAGS(SERVICE_FLAG_WRITE)
	SERVICE_FLAG_WRITE(, of_group, , SERVICE_OF_GROUP_BIT, )
}

/* These know a log's readers as of the last SERVICE_FIND_READERS for it, at least. Gives the reader with the id:
 * -EIDRM. */
int service_reader(struct service *service, uint32_t id, struct service_reader *reader);
/* Gives a log's reader with the name: -ENOENT. */
int service_reader_find(struct service *service, uint32_t log, const char *name, struct service_reader *reader);
/* Lists a log's readers by name: gives the first one after that name, which is "" at first and may be reader->name.
 * False at the end. */
bool service_reader_next(struct service *service, uint32_t log, const char *after, struct service_reader *reader);
/* How many of the records that its log keeps a reader has not handled. */
uint64_t service_reader_lag(const struct service_log *log, const struct service_reader *reader);
/* Whether a SERVICE_MOVE_READER goes past the place that is known here. */
bool service_moves_forward(struct service *service, const struct service_command *command);
/* As service_log_name_flaw; no name is taken. It has no @, but may have % before two of 0-9 A-F, which is how a Kafka
 * group's id spells its other bytes. */
const char *service_reader_name_flaw(const char *name, size_t size);

/* A process that holds a reader or takes its records, as `holders` shows it. */
struct service_worker {
	char name[SERVICE_NAME_SIZE]; /* its user or client, as events name it; cut to fit */
	uint32_t pid;                 /* 0: not known */
};

/* A receipt may come from another cluster, as after a recovery or a restore, or from a removed reader with the same
 * name. Its offset then names another record. This says what is known of its origin. */
enum service_proof {
	SERVICE_PROOF_FULL, /* this cluster gave it out, for this reader; or no receipt is involved */
	/* it has this reader's id. Version 0.3.0 put no more into it, so it may be of this cluster */
	SERVICE_PROOF_READER,
	SERVICE_PROOF_NONE,
};
/* Stands for this cluster and that reader in a receipt. Not 0. */
uint32_t service_origin(struct service *service, uint32_t reader);
/* Makes a token, for a receipt that has no other room for its origin; and says what a token proves beside its reader's
 * id. */
uint64_t service_token(struct service *service, uint32_t reader);
enum service_proof service_token_proof(struct service *service, uint32_t reader, uint64_t token);

/* The wish to hold a reader. In the caller's memory, and in place until service_release. */
struct service_hold {
	/* Asked, set by the caller. */
	uint32_t reader;
	/* names the process: random, not 0. Under the same one it goes on after a restart, or at another member */
	uint64_t token;
	enum service_proof proof; /* of a token that came in a receipt */
	struct service_worker worker;
	bool checks; /* it wants for_takes and checked_end */
	/* Kept up to date by the service. */
	int status; /* 0, or why it is over: -EIDRM (the reader or its log was removed), -ESHUTDOWN, -EHOSTUNREACH */
	/* Records may be handed out. False while another process holds the reader, and while this member cannot renew
	 * its lease, which the leader gives to another process after 3 s. */
	bool held;
	bool delayed; /* it is not held, but only because the renewal is late, as on a slow link. At a member only */
	/* The reader is paused: hand out no new record, as if the log ended here. The hold stays held, acknowledgements
	 * count, and the timeout starts again at the resume. A client learns of a change with its next renewal. */
	bool paused;
	/* The tenure; 0 before the first. When it changes, another process has held the reader or its place was set:
	 * the caller forgets what it has in hand and goes on at offset. */
	uint64_t grant;
	uint64_t offset; /* the committed place */
	/* At a client only: service_reader_needs_takes, as the server of the last renewal saw it; an older one always
	 * says no. That answer is newer than all records below checked_end. */
	bool for_takes;
	uint64_t checked_end;
	/* Private to the service. */
	void (*cb)(struct service_hold *hold, void *arg);
	void *arg;
	void *state;
};

/* Asks for the reader, and from then on keeps it or waits for it. cb is called later, each time that one of the fields
 * has changed; it may make any call. -EIDRM, -EAGAIN (SERVICE_HOLDS_MAX), -ESHUTDOWN, -EHOSTUNREACH (this member has no
 * log, or not that far), -EINVAL (no token), -ESTALE (the proof is too weak: ask under a new token), -ENOMEM. */
int service_hold(struct service *service, struct service_hold *hold, void (*cb)(struct service_hold *hold, void *arg),
                 void *arg);
/* Clears hold->held, without a call of cb, if the lease has run out by the loop's clock. A timer does that as well, but
 * a process that was paused may serve requests before its timers run. Call it before telling a program that it still
 * holds the reader. */
void service_hold_check(struct service *service, struct service_hold *hold);
/* All records below the offset are handled, under the present grant. Costs next to nothing: places are committed in
 * groups, and hold->offset tells when. A place never goes back by this, nor past the log's end. */
void service_acknowledge(struct service *service, struct service_hold *hold, uint64_t offset);
/* Commits what was acknowledged so far without delay: for a caller that waits for hold->offset. Otherwise a member with
 * many busy readers lets their places wait for up to 4 s. */
void service_commit_place(struct service *service, struct service_hold *hold);
/* Says that the holder has records in hand from now on, which starts the reader's timeout again; or that it has none.
 * When the timeout runs out, the hold loses the reader, and asks for it again only after the next call of this. A new
 * grant begins with none in hand. */
void service_hold_busy(struct service *service, struct service_hold *hold, bool busy);
/* The first offset from `offset` on that no worker has acknowledged (queue.h), and in *end the next one after it that a
 * worker has, or UINT64_MAX. A holder hands out only such records. */
uint64_t service_hold_unhandled(struct service *service, const struct service_hold *hold, uint64_t offset,
                                uint64_t *end);
/* Ends it, also after a status; cb is not called any more. What was acknowledged is still committed, and then the next
 * process gets the reader; with stay only when the lease has run out, so that the same token can go on. */
void service_release(struct service *service, struct service_hold *hold, bool stay);

/* ---- Consumer groups ----
 *
 * A group keeps its offset in each log as a reader with the group's name. A *coordinator* at the leader manages its
 * members (rosters.h). SERVICE_COMMIT stores offsets, in the order of the calls. It is never forwarded or repeated: it
 * fails with -EHOSTUNREACH unless this member leads in the command's `term`, and with -ETIMEDOUT (unknown) if that term
 * ends under it. With status 0 each row has its own result. Rows that change nothing cost no entry.
 *
 * With `holds`, the group holds the readers until it has no members: holds and takes wait meanwhile. A reader that a
 * group created is removed once it has been unused and the group without members for seven days, unless it has
 * `keep`. */

#define SERVICE_GROUP_LEVEL 3u              /* the first stored offset raises the cluster to it */
#define SERVICE_COMMIT_NO_OFFSET UINT64_MAX /* the reader is only held, and not created if it is missing */

/* Takes the group's offset away: it removes a reader that the group created. One that a user created, or gave `keep` or
 * a delivery, has to stay, and no record may be lost to it. So it stays where it is, or moves up to the log's first
 * record if a trim has overtaken it. */
#define SERVICE_COMMIT_RESET (UINT64_MAX - 1)
/* Whether that removes a reader. */
bool service_reader_resets(const struct service_reader *reader);

/* A commit's metadata is a text. Each reader has room for a short one, and all share the room for what goes beyond. */
#define SERVICE_METADATA_LEVEL 4u
#define SERVICE_METADATA_SIZE_MAX 4096u /* bytes, without the NUL */
#define SERVICE_METADATA_OWN_SIZE 96u
#define SERVICE_METADATA_SHARED_SIZE (1u << 20)
#define SERVICE_ALL_METADATA_SIZE (SERVICE_READERS_MAX * (SERVICE_METADATA_OWN_SIZE + 2) + SERVICE_METADATA_SHARED_SIZE)

/* A row of SERVICE_COMMIT. */
struct service_commit {
	uint32_t log;
	/* The command skips a row whose status is not 0. Results: -ERANGE (past the log's end), -EBUSY (a process or
	 * workers hold the reader), -ENOSPC, -EMLINK (there are SERVICE_READERS_MAX), -EIDRM (no such log), -EINVAL (an
	 * earlier row has the same log), -EPROTONOSUPPORT (as for SERVICE_CREATE_LOG), -EUCLEAN, -EIO, -EMSGSIZE (its
	 * metadata is over a limit). */
	int status;
	uint64_t offset;
	/* Borrowed; NULL or empty: none. It raises the cluster to SERVICE_METADATA_LEVEL, unless it is incidental.
	 * While the cluster stays below that level the offset is stored without it, and this becomes NULL. */
	const char *metadata;
	bool incidental;
};

/* The right on its log that a row takes: consume, but admin to move a reader with `keep` backwards. */
enum service_right service_commit_right(struct service *service, const char *name, const struct service_commit *commit);
/* Sets the coordinator's function that says whether the group with a reader's name has members; NULL: no group has. It
 * must not call the service. */
void service_coordinate(struct service *service, bool (*has_members)(void *arg, const char *name), void *arg);

#endif
