/* Communication with other members:
 *   peer.c       the ordered queue of messages to each member
 *   flow.c       streams the leader's log        piece.c     gets its frames from memory or disk
 *   receive.c    dispatches incoming messages    sender.c    who may send which message
 *   validate.c   rejects impossible messages     pace.c      throttles catching up (pace.h)
 *   refresh.c    asks the leader for the logs' ends          announce.c   tells followers of a commit
 *   spacing.c    spreads the member's own batches over a long round trip
 *   slow.c       detects links on which records delay other messages
 *   mend.c       repairs damaged entries from other members (mend.h) */
#ifndef CLOG_CLUSTER_PEERS_PEERS_H
#define CLOG_CLUSTER_PEERS_PEERS_H

#include "base/observe/limit.h"
#include "cluster/message.h"
#include "cluster/peers/mend.h"
#include "cluster/peers/pace.h"
#include "cluster/raft/shim.h"
#include "log/log.h"
#include "service/service.h"

struct cluster;

#define PEERS_MAX 32u                 /* peers that are tracked; beyond that, a non-member is evicted */
#define OUTGOING_MAX 256u             /* messages queued for one peer; further ones are dropped */
#define OUTGOING_SIZE_MAX (64u << 20) /* bytes of data queued for one peer; further messages are dropped */
#define PEER_ANSWERS_MAX 64u          /* answers cached for each peer, in case it repeats a request */

#define FLOW_WINDOW_SIZE (16u << 20) /* the most bytes sent to a member beyond what it has reported as on disk */
#define FLOW_PIECES_MAX 64u          /* unacknowledged messages of entries that are tracked separately */

#define REFRESH_ELECTIONS 2u     /* election timeouts for which a fresh read waits for the leader's answer */
#define REFRESH_CONTACT_MS 3000u /* extra wait for a leader after startup: 0.3.0 redials a member only every 1.5 s */
#define REFRESH_BURST 256u       /* requests for the log's end that are sent at once while nothing commits */
#define REFRESH_GAP_MS 1u        /* the interval between requests for the log's end after REFRESH_BURST */
#define REFRESH_SAVED_MAX 16384U /* unused requests that are saved for a burst of reads by key */

#define ANNOUNCE_STREAK 8u    /* entries in quick succession, after which the leader expects another one */
#define ANNOUNCE_LINGER_MS 2u /* how long announcing a commit waits for an expected entry to carry it */

#define SPACING_ROUND_TRIP_MS_MIN 4u /* batches are never delayed if the round trip is shorter than this */

struct outgoing;

/* Consecutive whole frames that are sent in one message. */
struct piece {
	const void *data;
	size_t size;
	uint32_t count;
	uint64_t term;         /* the Raft term of the last frame */
	struct log_read *load; /* the read that owns `data`; NULL: `data` is borrowed until the log changes */
};

/* The state of the leader's stream of entries to one member. */
struct flow {
	struct message append;    /* the last append that libraft asked to send */
	bool waits;               /* a snapshot is queued for the member, and must be sent first */
	bool open;                /* the member has accepted an append, so entries may be streamed */
	bool placed;              /* `sent` and `sent_term` are valid */
	uint64_t sent, sent_term; /* the last entry sent, and its term */
	uint64_t wanted;          /* the last entry that libraft wants the member to have */
	uint64_t announced;       /* the last commit index that the member was told */
	uint64_t said_ms;         /* when an append was last sent */
	uint64_t traced;          /* the last entry that the member has reported as on disk, for tracing */
	struct log_read *load;    /* the disk read of the next entries to send, or NULL */
	struct pace_pause pause;
	/* A ring of the messages that are sent but not yet reported as on disk. `size` is their total bytes. */
	struct flow_piece {
		uint64_t entry; /* the message's last entry */
		size_t size;
	} pieces[FLOW_PIECES_MAX];
	unsigned first, count;
	size_t size;
};

/* What this member knows of another member, or of a process that wants to join. */
struct peer {
	uint64_t id;
	struct shim_order order;        /* detects reordered messages from the peer */
	uint64_t heard_ms;              /* when the peer's last message arrived; 0: never */
	uint64_t alive_ms;              /* when its last MESSAGE_ALIVE came; 0: never */
	uint64_t slow_ms;               /* when records last delayed the peer's other messages; 0: never */
	uint32_t level;                 /* the highest format level that the peer supports, from its last message */
	char version[SERVICE_VERSION_SIZE]; /* the peer's version of clog; empty if it sends none */
	bool full;                          /* the peer has reported a full disk */
	uint32_t headroom;                  /* the reserve left on the peer's full disk: an enum log_headroom */
	bool lost;                          /* an event has reported the peer as unreachable */
	uint64_t dropped;                   /* how many of the peer's messages were dropped as invalid */
	struct observe_limit dropped_event;
	struct message_alive alive; /* the peer's last status report */
	uint64_t alive_start;       /* the number of the peer's run that sent `alive` */
	struct message_alive told;  /* the last status report sent to the peer */
	uint64_t clock_ns;          /* the peer's wall clock minus this member's monotonic clock; 0: unknown */
	uint64_t fetch_entry;       /* a deleted entry that the peer asked for, while the snapshot is read; 0: none */
	uint64_t barrier_entry;     /* the highest such entry for which this leader has proposed a barrier; 0: none */
	struct outgoing *first, **last; /* the queue of messages to the peer */
	size_t outgoing_count, outgoing_size;
	struct log_read *load; /* the disk read that the first queued message waits for, or NULL */
	struct buffer frames;  /* joins frames from memory into one message */
	struct flow flow;
	struct message_result answers[PEER_ANSWERS_MAX]; /* a ring of the last answers to the peer's commands */
	unsigned answer_count;
};

/* A received APPEND or INSTALL that must wait until no write or background job is using the log. */
struct held {
	struct message message; /* its type is 0 if no message is waiting */
	unsigned char *data;
};

/* Rounds of asking the leader for the log's end, so that reads are up to date. */
struct refresh {
	uint64_t number; /* the request number of the current round */
	uint64_t begun_ms;
	uint64_t commit;         /* the commit index when the round began */
	uint64_t term, asked_ms; /* the term and the time at which the request was last sent */
	bool answered;
	uint64_t entry;    /* the entry in the leader's last answer, perhaps of an earlier round */
	uint64_t found_ms; /* when a leader first became known after startup; 0: not yet */
	uint64_t led_ms;   /* when a leader was last known, and the member was not behind */
	uint64_t spent_ms; /* the rate limit: each round without a new commit moves this time forward */
	uint64_t saved;    /* the rounds that reads by key may begin beyond that limit */
	bool for_keys;     /* a read by key waits for the next round */
	uint64_t due_ms;   /* when the rate limit allows the next round; 0: none is waiting */
};

struct announce {
	uint64_t applied, applied_ms; /* the last applied entry, and when it was first seen as applied */
	uint64_t entry;               /* the log's last entry at the previous check */
	unsigned streak;              /* entries in a row that came in quick succession */
	uint64_t due_ms;              /* when a delayed commit must be announced to followers; 0: none is delayed */
};

struct spacing {
	uint64_t round_trip_ns; /* the recent time from proposing or forwarding a batch to its answer */
	uint64_t allowed_ns;    /* when this member last released a batch of its own */
	uint64_t due_ms;        /* when the delayed batch may be sent; 0: none is delayed */
};

struct peers {
	struct peer all[PEERS_MAX];
	size_t count;
	uint64_t sent_number; /* the sequence number of the last message sent */
	uint64_t fetch_ms;    /* when a part of a FETCH_RESULT last came */
	uint64_t refill_ms;   /* and one of a REFILL_RESULT */
	struct pace pace;
	struct held held;
	struct refresh refresh;
	struct announce announce;
	struct spacing spacing;
	struct mend mend;
};

/* ---- peer.c ---- */

/* Returns the peer with that id, or NULL. With `add`, creates it if needed, but never for this member's own id. */
struct peer *peer_find(struct cluster *cluster, uint64_t id, bool add);
/* Returns the peer with that id for reading, or NULL if it is not known. */
const struct peer *peer_known(const struct cluster *cluster, uint64_t id);
/* Queues a copy of a message for a member, and fills in its sender and number. Drops it if the queue is full. */
void peer_send(struct cluster *cluster, uint64_t id, const struct message *message);
/* Sends a message at once, bypassing the queue, and fills in its sender and number. Until the Raft vote is saved, all
 * messages but MESSAGE_ALIVE are dropped. A MESSAGE_ALIVE needs a known peer. */
void peer_send_now(struct cluster *cluster, uint64_t id, const char *address, struct message *message);
/* Returns a member's address from the configuration, or an empty string. */
const char *peer_address(const struct cluster *cluster, uint64_t id);
/* Sends a message at once to the process at an address, whose id is not known. */
void peer_send_to(struct cluster *cluster, const char *address, const struct message *message);
/* The Raft core's callback for sending a message (core_ops.send). */
void peer_send_core(void *arg, uint64_t id, const struct message *message);
/* Sends each peer as many of its queued messages and entries as possible. */
void peers_pump(struct cluster *cluster);
/* Call it when this member becomes leader. Only a leader hears of full disks, so its reports are outdated. */
void peers_forget_disks(struct cluster *cluster);
void peer_mark_lost(struct peer *peer, bool lost);
/* The disk_send callback for frames that were read for a peer: sends them. */
void peer_load_done(void *arg, struct log_read *read);
bool peer_heard(const struct cluster *cluster, uint64_t id);
/* Caches the answer to a member's command, in case the member repeats it. */
void peer_keep_answer(struct cluster *cluster, uint64_t id, const struct message_result *result);
/* Returns the cached answer to a member's request, or NULL. Only the last PEER_ANSWERS_MAX are cached. */
const struct message_result *peer_kept_answer(const struct cluster *cluster, uint64_t id, uint64_t number);
/* Sets a received message aside until the log is idle, and takes over its malloc'd data. None may be set aside yet. */
void peer_hold(struct cluster *cluster, const struct message *message, unsigned char *data);
void peers_finish(struct cluster *cluster);

/* ---- piece.c ---- */

/* Gets up to `count` frames from `entry` on, and at least one: up to CLUSTER_PIECE_SIZE bytes from memory, or `size`
 * from disk. VERDICT_WAIT: the read runs on another thread as *waits, and peer_load_done follows. -ESTALE: the frames
 * are trimmed. Other errors mean that they are unreadable. */
int piece_find(struct cluster *cluster, struct peer *peer, uint64_t entry, uint32_t count, uint32_t size,
               struct log_read **waits, struct piece *piece);
/* Makes a piece of up to `count` frames from a finished read, which it takes over. -EIO if it has none. */
int piece_take(struct cluster *cluster, struct log_read *load, uint32_t count, struct piece *piece);
void piece_finish(struct piece *piece);

/* ---- flow.c ---- */

/* Handles Raft's request to send a MESSAGE_APPEND: the member is to get the log up to that message's last entry. */
void flow_append(struct cluster *cluster, uint64_t id, const struct message *message);
/* Updates the stream with a member's answer to an append. Call it before Raft sees the answer, and flow_pump after. */
void flow_result(struct cluster *cluster, struct peer *peer, const struct message *message);
/* As leader: sends the peer as many entries as its window and the throttle allow. */
void flow_pump(struct cluster *cluster, struct peer *peer);
/* As leader: continues sending entries to the members whose pause for throttling has ended. */
void flow_resume(struct cluster *cluster);
/* Sends the peer the entries that have just been read from disk, if they are still wanted. */
void flow_loaded(struct cluster *cluster, struct peer *peer);
/* Stops the stream of entries to the peer until the queued snapshot has been sent. */
void flow_wait(struct peer *peer);

/* ---- receive.c ---- */

/* Processes the message that was set aside (peer_hold), if the log is idle now. */
void receive_held(struct cluster *cluster);
/* Processes the early results whose entries this member has acknowledged (core/early.h). */
void receive_early(struct cluster *cluster);

/* ---- slow.c ---- */

/* Whether messages of the type carry records. */
bool slow_is_bulk(enum message_type type);
/* Checks whether records are delaying the peer's other messages. Without `whole`, only part of this one is in. */
void slow_note(struct cluster *cluster, struct peer *peer, const struct message *message, bool whole);
/* Returns the time from which a member counts as silent, if it was last heard at heard_ms. Time in which records
 * delayed its messages does not count, up to an append's deadline. Member 0 means any member. */
uint64_t slow_since(const struct cluster *cluster, uint64_t member, uint64_t heard_ms);
/* Whether to go on waiting for the records that were asked of a peer, instead of asking again. A part of that answer
 * last came at part_ms. Other answers must not count, since they may never end. */
bool slow_awaits_records(const struct cluster *cluster, uint64_t asked_ms, uint64_t part_ms, uint64_t wait_ms);

/* ---- sender.c ---- */

/* Whether the sender is allowed to send this kind of message, given this member's view of the cluster. */
bool sender_allowed(const struct cluster *cluster, const struct message *message);

/* ---- validate.c ---- */

/* Checks a Raft message, apart from its frames. Returns a sentence that says what is wrong, or NULL. */
const char *validate_message(const struct cluster *cluster, const struct message *message);
/* Checks that a MESSAGE_APPEND's frames, each valid by itself, fit this member's log. Returns as validate_message. */
const char *validate_frames(const struct cluster *cluster, const struct message *append,
                            struct log_frame *const *frames, size_t count);

/* ---- refresh.c ---- */

int refresh_op(struct service *service);
/* Call this when a read by key has begun to wait for a refresh. */
void refresh_note_key_read(struct cluster *cluster);
/* Ends, begins and repeats the rounds of asking the leader for the log's end. */
void refresh_advance(struct cluster *cluster);
/* Handles the leader's answer about the log's end. False if the result belongs to another request. */
bool refresh_result(struct cluster *cluster, const struct message_result *result);
/* Fails all callers that wait for the leader's end of the log, because the member is stopping. */
void refresh_stop(struct cluster *cluster);

/* ---- announce.c ---- */

/* Records the commit index that an outgoing message tells the peer, so that it is not announced again. */
void announce_sent(struct peer *peer, const struct message *message);
/* As leader: sends the commit index to followers that will not soon learn it from another message. */
void announce_advance(struct cluster *cluster);

/* ---- spacing.c ---- */

/* Call in each turn of the loop: updates the round-trip estimate from the batches that have just completed. */
void spacing_note(struct cluster *cluster);
/* Whether the waiting batches may be proposed or forwarded now. If not, due_ms says when to ask again. */
bool spacing_allows(struct cluster *cluster);

#endif
