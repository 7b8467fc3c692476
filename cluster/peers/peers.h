/* Talking with other members:
 *   peer.c       what goes to each other member, in order
 *   flow.c       the leader's log on its way to them       piece.c   frames of it, from memory or disk
 *   receive.c    what comes from them       sender.c    who of them is heard on what
 *   validate.c   whether what they say can be true
 *   refresh.c    asking the leader how far the logs reach       announce.c   telling followers of a commit
 *   spacing.c    spreading own batches over a long round trip
 *   slow.c       links that hold messages up
 *   mend.c       getting damaged entries from others (mend.h) */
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

#define PEERS_MAX 32u                 /* whom a member talks to; a stranger past it goes first */
#define OUTGOING_MAX 256u             /* messages that wait for one peer; past it they are dropped */
#define OUTGOING_SIZE_MAX (64u << 20) /* and bytes of data in them */
#define PEER_ANSWERS_MAX 64u          /* answers that are given again if their question is repeated */

#define FLOW_WINDOW_SIZE (16u << 20) /* bytes of the log sent to a member that it has not on disk, as far as is known */
#define FLOW_PIECES_MAX 64u          /* pieces in them that are told apart */

#define REFRESH_ELECTIONS 2u /* election timeouts that a refresh waits for the leader's answer */
#define REFRESH_CONTACT_MS                                                                                             \
	3000u                /* more after a start: a leader of 0.3.0 dials a member that was away only every 1.5 s */
#define REFRESH_BURST 256u   /* rounds without a commit between them that begin at once; */
#define REFRESH_GAP_MS 1u    /* then there is so much time between two */

#define ANNOUNCE_STREAK 8u    /* after so many entries in quick succession the next one is expected, */
#define ANNOUNCE_LINGER_MS 2u /* and a commit waits so long for it */

#define SPACING_ROUND_TRIP_MS_MIN 4u /* over a shorter round trip, batches are never held back */

struct outgoing;

/* Whole frames that go together. */
struct piece {
	const void *data;
	size_t size;
	uint32_t count;
	uint64_t term;          /* of the last one */
	struct log_read *load;  /* that has the data; NULL: it is borrowed until the log changes */
};

/* The leader's log on its way to a member. */
struct flow {
	struct message append;    /* what the core said last */
	bool waits;               /* for a base, which goes first */
	bool open;                /* the member has said that it has an entry of the log */
	bool placed;              /* sent is set */
	uint64_t sent, sent_term; /* the last entry sent, and its term */
	uint64_t wanted;          /* the last one that it is to get */
	uint64_t announced;       /* the last commit that it was told */
	uint64_t said_ms;         /* when an append was last sent */
	uint64_t traced;          /* the last entry that the member has said to have on disk */
	struct log_read *load;    /* the read that the next piece waits for */
	struct pace_pause pause;
	/* A ring: what was sent and is not known to be durable there; size: the bytes of all. */
	struct flow_piece {
		uint64_t entry; /* the last one */
		size_t size;
	} pieces[FLOW_PIECES_MAX];
	unsigned first, count;
	size_t size;
};

/* Another member, or one that would be. */
struct peer {
	uint64_t id;
	struct shim_order order;        /* of what comes from it */
	uint64_t heard_ms;              /* when it was last heard of; 0: never */
	uint64_t alive_ms;              /* when its last MESSAGE_ALIVE came; 0: never */
	uint64_t slow_ms;               /* when bulk data was last seen to hold its other messages up; 0: never */
	uint32_t level;                 /* that it understands, by its last message */
	char version[SERVICE_VERSION_SIZE]; /* likewise; empty: it sends none */
	bool full;                      /* its disk is */
	uint32_t headroom;              /* of that disk, if it is full: an enum log_headroom */
	bool lost;                      /* it was told that it cannot be reached */
	uint64_t dropped;               /* its messages that could not be true */
	struct observe_limit dropped_event;
	struct message_alive alive;     /* what it last told of itself */
	uint64_t alive_start;           /* its start when it did */
	struct message_alive told;      /* what it was last sent of this member */
	uint64_t clock_ns;              /* its time of day less this member's now_ms; 0: not known */
	uint64_t fetch_entry;           /* the deleted entry that it asked for, while the answer is read; 0: none */
	struct outgoing *first, **last; /* what waits to be sent, in order */
	size_t outgoing_count, outgoing_size;
	struct log_read *load;  /* the read that the first of these waits for */
	struct buffer frames;   /* for frames that go together */
	struct flow flow;
	struct message_result answers[PEER_ANSWERS_MAX]; /* a ring: the last ones to its commands */
	unsigned answer_count;
};

/* An APPEND or INSTALL that must wait until no job is at work on the log. */
struct held {
	struct message message; /* type 0: none */
	unsigned char *data;
};

struct refresh {
	uint64_t number;         /* of the round's request */
	uint64_t begun_ms;
	uint64_t commit;         /* when it began */
	uint64_t term, asked_ms; /* when it was last sent */
	bool answered;
	uint64_t entry;    /* in the last answer, also of an earlier round */
	uint64_t found_ms; /* when the first leader since the start became known; 0: none has */
	uint64_t led_ms;   /* when a leader was last known, and the member was not behind */
	uint64_t spent_ms; /* rounds have used up their allowance until then */
	uint64_t due_ms;   /* when the next one may begin; 0: none waits for that */
};

struct announce {
	uint64_t applied, applied_ms; /* the last entry seen applied, and when */
	uint64_t entry;               /* the last one seen in the log */
	unsigned streak;
	uint64_t due_ms; /* when a commit that waits is announced; 0: none waits */
};

struct spacing {
	uint64_t round_trip_ns; /* from proposing or forwarding a batch to its answer, lately */
	uint64_t allowed_ns;    /* when the last own batch was let go */
	uint64_t due_ms;        /* when the one that is held back may go; 0: there is none */
};

struct peers {
	struct peer all[PEERS_MAX];
	size_t count;
	uint64_t sent_number; /* of the last message */
	uint64_t answer_ms;   /* when a part of a FETCH_RESULT or REFILL_RESULT last came */
	struct pace pace;
	struct held held;
	struct refresh refresh;
	struct announce announce;
	struct spacing spacing;
	struct mend mend;
};

/* ---- peer.c ---- */

/* The peer with that id; made if there is none and add is true; else NULL. NULL also for this member's own id. */
struct peer *peer_find(struct cluster *cluster, uint64_t id, bool add);
/* The same without adding, to look at. */
const struct peer *peer_known(const struct cluster *cluster, uint64_t id);
/* Sends to a member; fills in who from and in what order. Copies data. Drops what there is no room for. */
void peer_send(struct cluster *cluster, uint64_t id, const struct message *message);
/* Sends it at once, before all that waits. Changes who it is from, and its number. While the vote is not durable only
 * a MESSAGE_ALIVE goes out, and anything else is lost. A MESSAGE_ALIVE needs a known peer. */
void peer_send_now(struct cluster *cluster, uint64_t id, const char *address, struct message *message);
/* Where it is, as far as the members tell; else empty. */
const char *peer_address(const struct cluster *cluster, uint64_t id);
/* Sends to an address, where the id is not known. */
void peer_send_to(struct cluster *cluster, const char *address, const struct message *message);
/* The core's ops->send. */
void peer_send_core(void *arg, uint64_t id, const struct message *message);
/* Goes on with what waits. */
void peers_pump(struct cluster *cluster);
void peer_mark_lost(struct peer *peer, bool lost);
/* The callback of a read that a peer waits for (disk_send). */
void peer_load_done(void *arg, struct log_read *read);
bool peer_heard(const struct cluster *cluster, uint64_t id);
/* Remembers an answer to a member's command; and gives it back by its number, or NULL once PEER_ANSWERS_MAX have
 * followed. */
void peer_keep_answer(struct cluster *cluster, uint64_t id, const struct message_result *result);
const struct message_result *peer_kept_answer(const struct cluster *cluster, uint64_t id, uint64_t number);
/* Holds a message while none is held, and takes over its data, which is from malloc. */
void peer_hold(struct cluster *cluster, const struct message *message, unsigned char *data);
void peers_finish(struct cluster *cluster);

/* ---- piece.c ---- */

/* Finds frames from the entry on, at most so many and CLUSTER_PIECE_SIZE bytes, but one at least; from a store, at most
 * `size` bytes. VERDICT_WAIT: they are read elsewhere, and *waits is set; peer_load_done comes then. -ESTALE: they are
 * trimmed. Else they cannot be read. */
int piece_find(struct cluster *cluster, struct peer *peer, uint64_t entry, uint32_t count, uint32_t size,
               struct log_read **waits, struct piece *piece);
/* Takes them from a read that is done, and frees it with the piece, or if there are none. */
int piece_take(struct cluster *cluster, struct log_read *load, uint32_t count, struct piece *piece);
void piece_finish(struct piece *piece);

/* ---- flow.c ---- */

/* The core's wish: the member is to get the log up to the end of this MESSAGE_APPEND. */
void flow_append(struct cluster *cluster, uint64_t id, const struct message *message);
/* What the member answers. Before the core hears it; afterwards flow_pump. */
void flow_result(struct cluster *cluster, struct peer *peer, const struct message *message);
/* Sends what can be sent. */
void flow_pump(struct cluster *cluster, struct peer *peer);
/* Goes on where a pause is over. */
void flow_resume(struct cluster *cluster);
/* The read that it waited for is back. */
void flow_loaded(struct cluster *cluster, struct peer *peer);
/* A base goes first: until it is gone there are no appends. */
void flow_wait(struct peer *peer);

/* ---- receive.c ---- */

/* Takes the message that was held, if nothing keeps it any more. */
void receive_held(struct cluster *cluster);

/* ---- slow.c ---- */

/* Whether messages of the type carry records. */
bool slow_is_bulk(enum message_type type);
/* Takes note of a message, or of a part of one. */
void slow_note(struct cluster *cluster, struct peer *peer, const struct message *message, bool whole);
/* From when to count a member's silence about something that was last heard at heard_ms. Time in which its link has
 * held messages up does not count, up to an append's deadline. Member 0 stands for any. */
uint64_t slow_since(const struct cluster *cluster, uint64_t member, uint64_t heard_ms);
/* Whether to go on waiting for the records that were asked of a peer, instead of asking again. */
bool slow_awaits_records(const struct cluster *cluster, uint64_t asked_ms, uint64_t wait_ms);

/* ---- sender.c ---- */

/* Whether the message's sender may say it, as things stand here. */
bool sender_allowed(const struct cluster *cluster, const struct message *message);

/* ---- validate.c ---- */

/* What is wrong with one of Raft's messages, its frames apart; NULL: nothing is. */
const char *validate_message(const struct cluster *cluster, const struct message *message);
/* The same of the frames of a MESSAGE_APPEND, which are checked each by itself and numbered one after the other. */
const char *validate_frames(const struct cluster *cluster, const struct message *append,
                            struct log_frame *const *frames, size_t count);

/* ---- refresh.c ---- */

int refresh_op(struct service *service);
/* Ends, begins and repeats rounds. */
void refresh_advance(struct cluster *cluster);
/* Takes an answer. False when it answers another question. */
bool refresh_result(struct cluster *cluster, const struct message_result *result);
/* Answers all refreshes: the member stops. */
void refresh_stop(struct cluster *cluster);

/* ---- announce.c ---- */

/* Notes the commit that a message tells the peer. */
void announce_sent(struct peer *peer, const struct message *message);
/* As leader: tells the commit to followers that no other message is about to tell. */
void announce_advance(struct cluster *cluster);

/* ---- spacing.c ---- */

/* Begins a turn, and measures the round trip of the batches that are DONE. */
void spacing_note(struct cluster *cluster);
/* Whether the waiting batches may be proposed or forwarded now. If not, due_ms says when to ask again. */
bool spacing_allows(struct cluster *cluster);

#endif
