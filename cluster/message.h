/* What members say to each other. A host carries messages from member to member: it may lose them, delay them and bring
 * them twice or in another order (the receiver sorts that out: shim.h, S8), but what it brings is what was sent. */
#ifndef CLOG_CLUSTER_MESSAGE_H
#define CLOG_CLUSTER_MESSAGE_H

#include "log/log.h"

#include <stddef.h>
#include <stdint.h>

enum message_type {
	/* Raft's own; docs/internals/protocol.md names what each is in the literature. */
	MESSAGE_VOTE = 1,
	MESSAGE_VOTE_RESULT,
	MESSAGE_APPEND, /* data: count whole frames, as they are in the log */
	MESSAGE_APPEND_RESULT,
	MESSAGE_INSTALL, /* data: the machine at the base (machine.h) */
	MESSAGE_TIMEOUT_NOW,
	/* A majority is asked whether this is still its leader's term. */
	MESSAGE_ECHO,
	MESSAGE_ECHO_RESULT,
	/* Asked of the leader. Each is answered by a MESSAGE_RESULT with the same request number. */
	/* data: a closed frame with a batch's records, then the receipts of its ids, if any. A probe has none, and asks
	 * whether the batch has come. */
	MESSAGE_FORWARD,
	MESSAGE_CONTROL, /* data: a command (control.h) */
	MESSAGE_END,     /* where does the log end now? */
	MESSAGE_JOIN,    /* data: the member that wants to join, as a configuration of one */
	MESSAGE_CHANGE,  /* another role for a member, or its removal, or leadership */
	MESSAGE_RESULT,  /* data, to a FORWARD: the offsets of its runs but the first, 8 bytes each */
	/* To one that would join: data: the leader, as a configuration of one. To a spare: data: the configuration. */
	MESSAGE_LEADER,
	/* A damaged member asks another one for frames. */
	MESSAGE_FETCH,
	MESSAGE_FETCH_RESULT, /* data: count whole frames; with last_entry 0 they are archived, and it has the machine at the base */
	/* You are in the cluster no more. */
	MESSAGE_REMOVED,
	/* To all members now and then: I am here. */
	MESSAGE_ALIVE,
	/* A member asks another one for records for its archive (storage/refill.c has the data). */
	MESSAGE_REFILL,
	MESSAGE_REFILL_RESULT,
	/* A member tells the leader what its takes do, and the leader answers (queue/updates.h has the data). */
	MESSAGE_TAKES,
	MESSAGE_TAKES_RESULT,
	/* The same for its locks (locks/lock_rows.h). */
	MESSAGE_LOCKS,
	MESSAGE_LOCKS_RESULT,
};
static_assert(MESSAGE_LOCKS_RESULT == 25, "other versions use these numbers: add new ones at the end");

#define MESSAGE_TRACE_SIZE 24u /* bytes of a trace's id and a span's */
#define MESSAGE_TRACES_MAX 16u /* appends of a batch that are recorded at the leader, too */

enum message_change { CHANGE_VOTER, CHANGE_STANDBY, CHANGE_SPARE, CHANGE_REMOVE, CHANGE_TRANSFER };
static_assert(CHANGE_TRANSFER == 4, "other versions use these numbers: add new ones at the end");

struct message_vote {
	uint64_t last_entry, last_term;
	bool disrupt, pre;
	bool conditional; /* the candidate knows what a conditional vote is */
	/* If the candidate's latest configuration makes the receiver a voter: the entry of the one before. Else 0. */
	uint64_t promoted_after;
};

struct message_vote_result {
	bool granted, pre;
	bool conditional; /* it counts only if all voters give theirs (probation.h) */
	bool standby;     /* the sender is no voter by its own log */
	bool promoted;    /* a majority of the previous configuration also meets the condition (ballot.c) */
};

struct message_append {
	uint64_t entry, entry_term; /* before the first one */
	uint64_t commit;
	uint32_t count;
};

struct message_append_result {
	uint64_t rejected; /* the entry that did not match, 0 for a success */
	uint64_t last_entry;
	bool stale; /* the message that this answers was of an older term (shim.h, S1) */
	bool full;  /* the disk has room for no more */
	uint32_t headroom; /* if it is full: an enum log_headroom; 0 from version 0.3.0 and before */
};

struct message_install {
	struct log_tail base;
	uint64_t first_offset, first_stream;
	bool archived; /* live records lie before the base: the receiver needs them first */
};

struct message_timeout_now {
	uint64_t last_entry, last_term;
};

struct message_request {
	uint64_t number;   /* the sender's */
	uint64_t session;  /* FORWARD; of a JOIN: the sender's last configuration; 0: it asks to be admitted */
	uint64_t sequence; /* FORWARD; of a CONTROL that moves a reader, 1: it must not move back (commands/change.c) */
	uint64_t expected; /* FORWARD: the offset that it must get; MESSAGE_ANYWHERE: any */
	uint64_t member;   /* CHANGE */
	enum message_change change;
	uint64_t key; /* FORWARD: of the session; 0: it is the sender's own */
	uint64_t locks[2]; /* FORWARD: as in service_target */
	/* FORWARD: the contexts of the spans under which appends of the batch are recorded. */
	unsigned char traces[MESSAGE_TRACES_MAX * MESSAGE_TRACE_SIZE];
	size_t traces_size; /* bytes */
};
#define MESSAGE_VOUCHES 1U /* as the sequence of an END: the request also counts as an ECHO_RESULT (core/echo.c) */
#define MESSAGE_KNOWS_IDS 1U /* as the sequence of a JOIN: as message_alive.ids */
#define MESSAGE_ANYWHERE UINT64_MAX
#define MESSAGE_BY_KEY ((uint64_t)1 << 62) /* is added to an expected offset, from level 4 on: see service_target.by_key */

struct message_result {
	uint64_t number;
	int32_t status;      /* 0 or a negative errno */
	uint64_t value;      /* FORWARD: the first offset; CONTROL: the entry; END: the next offset, unless early */
	uint64_t entry;      /* committed: the sender of the request answers its user once it has applied this one */
	uint64_t entry_term; /* of it: who has it in this term has all before it as well */
};

struct message_fetch {
	uint64_t first_entry, last_entry;
	uint32_t count; /* of the answer; 0: none are here */
	bool uncommitted; /* request: uncommitted entries will do. Answer: these are. Not in version 0.7.0 and before */
};

struct message_alive {
	uint64_t match; /* the last entry that is durable there */
	bool candidate; /* it stands for election */
	/* What the sender knows of the receiver: its latest start; as leader, the last entry that is durable there. */
	uint64_t your_start, your_match;
	uint64_t time_ns; /* the sender's time of day, in ns since 1970; 0: it does not tell */
	/* What progress.h goes by; all 0 from version 0.2.0 and before. */
	uint32_t condition; /* an enum service_condition */
	uint64_t disk_ms;   /* that its last write took, or that the one under way has taken, if that is longer */
	bool saves_vote;    /* it cannot answer until its vote is durable; disk_ms is of that */
	bool deaf;          /* it does not hear the receiver */
	uint32_t voters;    /* how many it wants when it leads */
	bool probes;        /* it answers a FORWARD without data; not so in version 0.3.0 and before */
	bool ids;           /* it knows append ids; not so in version 0.6.0 and before */
	uint32_t id_window_ms; /* their window by its settings; 0: they are off */
	uint64_t memory_size, memory_limit; /* as in struct service_member; 0 from version 0.7.0 and before */
};

struct message {
	enum message_type type;
	uint64_t from;    /* the sender's id */
	uint64_t term;    /* the sender's */
	uint64_t cluster; /* the cluster's id; 0 from a member that is in none yet */
	/* Where it stands in all that the sender has ever sent to this receiver. */
	uint64_t start;  /* of the sender: later ones are greater */
	uint64_t number; /* since that start, from 1 */
	/* APPEND, INSTALL: the receiver's start when it voted for the sender, if all voters did in this term; else 0. */
	uint64_t elected;
	uint32_t level; /* of entries that the sender understands; 0 from versions before level 2 */
	/* FORWARD, END: the sender takes an early result. RESULT: it is one, so its entry may not be committed (early.h). */
	bool early;
	uint64_t durable; /* ECHO_RESULT: the last entry on the sender's disk; 0 from version 0.6.0 and before */
	/* Set by the transport: SERVICE_VERSION_SIZE borrowed bytes with the version in the sender's hello. NULL: it had none. */
	const char *version;
	union {
		struct message_vote vote;
		struct message_vote_result vote_result;
		struct message_append append;
		struct message_append_result append_result;
		struct message_install install;
		struct message_timeout_now timeout_now;
		uint64_t round; /* ECHO, REFILL, TAKES, LOCKS and their results */
		struct message_request request;
		struct message_result result;
		struct message_fetch fetch;
		struct message_alive alive;
		uint64_t configuration; /* REMOVED, LEADER to a spare: the entry that says so */
	};
	const void *data; /* borrowed */
	size_t size;
};

#define MESSAGE_SIZE_MAX (LOG_FRAME_SIZE_MAX + (1u << 20)) /* bytes of data */
static_assert(LOG_STATE_SIZE_MAX <= MESSAGE_SIZE_MAX, "a MESSAGE_INSTALL has a whole state");

#endif
