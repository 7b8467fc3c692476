/* check: what the cluster promises, held against all that its members say and have.
 *
 * The checker keeps the truth: the committed entries, as the first member that had each committed has it. It reads every
 * entry that a member holds for committed, on every member and in each of its lives, and compares. Every record's bytes
 * say which append it is of, so that it knows each record again wherever it finds one. */
#ifndef CLOG_TESTS_SIM_CHECK_H
#define CLOG_TESTS_SIM_CHECK_H

#include "cluster/machine/machine.h"
#include "log/log.h"
#include "service/service.h"
#include "tests/sim/excuses/shares.h"
#include "tests/sim/queue/agenda.h"
#include "tests/sim/queue/times.h"

struct check_stream;
struct control;
struct holder;
struct node;
struct sim;
struct worker;

#define CHECK_COUNT_MAX 6         /* records in an append */
#define CHECK_RECORD_SIZE_MIN 16u /* bytes: a record's number is in them */
#define CHECK_RECORD_SIZE_MAX 9000u
#define CHECK_ATTRIBUTES_SIZE_MAX 256u
#define CHECK_LOGS_MAX 64u /* ids in a life, removed logs included */
#define CHECK_READERS_MAX 64u /* the same */
#define CHECK_KEYS_MAX 32u    /* their numbers are lower (keys/keys.h) */
#define CHECK_NO_APPEND UINT64_MAX
#define CHECK_MAGIC 0x6d697320u /* first in each record of an append */

enum check_fate { CHECK_PENDING, CHECK_DONE, CHECK_REFUSED, CHECK_UNKNOWN };

/* An append of a client, from before it is sent to the end of the simulation. */
struct check_append {
	struct service_append append; /* first */
	struct sim *sim;
	uint64_t number;
	struct node *node; /* to which it was given, in that life */
	uint64_t life;
	uint32_t log;
	uint64_t expected;              /* or SERVICE_ANYWHERE */
	struct service_session session; /* id 0: under none */
	uint64_t opening_us;            /* when that was asked for */
	uint64_t sequence;
	const struct check_append *chained; /* of `of`: the session's batch before it, if `expected` chains it */
	bool wrong;              /* under another key than the session's: it must never be done */
	struct check_append *of; /* the same batch, when it was given first; or itself */
	unsigned alive;          /* of that: how often it was given and not refused */
	uint64_t floor;          /* what was acknowledged before it was sent has lower offsets */
	uint64_t sent_us;
	uint64_t deadline_us;    /* but for what the process is paused */
	bool patient;            /* it has no deadline */
	uint64_t lone_term;      /* its member's term, if that was the only member; else 0 */
	bool attributed;         /* some of its records have attributes */
	unsigned key_count;      /* its records have one of so many keys; 0: none */
	struct service_due due_time; /* of some of its records; ns 0: none */
	bool sure;               /* nothing can keep it from being done */
	enum check_fate fate;
	int status;            /* of the answer */
	uint64_t first_offset; /* as it was answered, once done */
	bool placed;           /* it is in the truth */
	bool unseen;           /* its entry had rotted where it was acknowledged */
	uint64_t place;        /* its first offset there */
	struct service_producer producer;       /* id 0: none, and the rest of these is empty */
	struct check_stream *stream;
	struct check_append *previous, *latest; /* of `of`: the producer's batch before it, and its own last copy */
	uint64_t rank;                          /* of `of`: among the committed batches of its stream */
	bool due;                               /* all batches before it were committed when it was sent; */
	const struct check_append *behind;      /* or the one before it was last given to the same member, as this */
	struct {
		bool allowed; /* ids were on, at the member and in the truth, when it was given */
		bool repeats; /* it had a receipt by then */
		/* Of `of`. */
		bool used;              /* it has an id (ids.h) */
		bool forgotten;         /* it was committed again after its receipt had gone */
		unsigned tries, firsts; /* how often it was given, and acknowledged as no repeat */
		uint32_t log;           /* where its last receipt is; 0: it has none */
		uint64_t offset;
		struct check_append *unmatched; /* the next in ids_life.unmatched */
	} id;
	uint32_t count;
	uint32_t sizes[CHECK_COUNT_MAX];
};

struct check_entry {
	uint64_t hash; /* of its frame */
	uint64_t term;
	uint64_t members_entry; /* the last change of members up to it */
	uint32_t size;          /* of its frame */
	uint64_t time_ns;       /* its timestamp */
	uint64_t seen_us; /* when the checker saw it committed */
	bool seen_late;   /* damage had hidden it for a while */
};

/* Where a dead letter came from. */
struct check_letter {
	uint32_t reader; /* 0: the record is no dead letter */
	uint32_t attempts;
	uint64_t offset;
	uint64_t due_ns; /* the date for which its job was still waiting; 0: none */
};

/* A committed record. */
struct check_record {
	uint64_t entry;
	uint64_t append;   /* its number; CHECK_NO_APPEND: it is of a change of a key, or a copy of a pass */
	uint64_t position; /* in the joined stream */
	uint32_t i;        /* of the append's records */
	uint32_t size;
	uint64_t time_ns;
	uint64_t seen_us; /* when it was committed, as far as the checker has seen */
	struct check_letter letter;
	bool moved;                  /* it is a dead letter, or a redrive has appended it */
	struct service_due due_time; /* ns 0: none */
	/* In a life with keys (keys/keys.h). */
	unsigned char *bytes; /* its size bytes, and then its attributes */
	struct service_bytes attributes;
	unsigned key; /* 0: none */
	unsigned hidden_key; /* of a dead letter that has it in a header instead */
	bool key_is_buried;  /* it is a letter of such a letter, so a redrive restores the header and not the key */
	bool null;
	uint64_t previous;    /* the offset of the key's record before it */
	uint64_t origin;      /* of a copy: the original's offset */
	unsigned copies;      /* that are alive in the companion */
	bool changed;         /* service_key_change has appended it */
	bool claimed;         /* an acknowledged change explains it, or it is the tombstone of a rename */
	bool owned;           /* a change was acknowledged with its offset */
};

/* What decides a key's value besides the records, from an entry on. */
struct check_era {
	uint64_t entry;
	uint64_t start; /* records below it were trimmed, and not compacted */
	uint64_t first_offset;
	bool compact;
};

/* A log, as far as it is committed. */
struct check_log {
	char name[SERVICE_LOG_NAME_SIZE];
	uint64_t created, removed;    /* by these entries; 0: by none */
	struct check_record *records; /* by offset */
	uint64_t first_offset, next_offset, record_capacity;
	uint64_t stream_size;
	uint64_t trim_asked;   /* the highest offset that any trim asked for */
	uint64_t acknowledged; /* the offset after the highest one that was acknowledged */
	uint64_t trimmed;      /* an acknowledged trim asked for that */
	uint64_t retain_bytes, retain_ns, cap;
	unsigned flags;         /* by their bits in service/flags.h */
	bool whole_parts_asked;
	uint64_t features_used; /* those that are events, as FEATURE_BIT */
	uint64_t least_kept;   /* bytes that any retention asked for left; UINT64_MAX while there was none */
	uint64_t forgotten;    /* the last entry that moved or removed its SERVICE_REDRIVE_READER */
	uint32_t agenda_of;    /* the reader whose agenda it is; 0: it is none */
	bool receipts;         /* it has those of ids, and the default log stands in as its owner */
	/* Compaction. */
	struct check_log *owner;     /* of a companion, or of an agenda's reader; else NULL */
	struct check_log *companion; /* NULL: none */
	struct check_era era, *eras; /* the last one, and all */
	size_t era_count;
	uint64_t turn; /* of a companion: where its new part begins */
	uint64_t stepped; /* of a companion: its next offset when a pass last completed a step */
	bool expire_keys, compact_asked;
	uint64_t pass_asked; /* the highest offset that any SERVICE_COMPACT_NOW asked for */
	uint64_t pass_asked_us;
	uint64_t key_ends[CHECK_KEYS_MAX]; /* the offset after each key's last record */
};

/* Whether it has neither records of users nor copies of them. */
static inline bool check_is_internal(const struct check_log *log)
{
	return log->agenda_of != 0 || log->receipts;
}

/* A record of a work queue. */
struct check_job {
	bool worked;       /* a worker has said ok, */
	bool acknowledged; /* that is committed, or the record is set aside, */
	bool confirmed;    /* and the worker was told so */
	bool target;       /* a user has asked to move the reader here */
	uint32_t failures;   /* that are committed */
	uint64_t counted_us; /* since when */
	uint32_t marked;     /* the failures in its failed mark; 0: it has none */
	struct agenda_slip slip;
	uint64_t changed; /* the last entry with a mark or a slip for it */
	uint64_t end_entry; /* the last one that a leader has proposed to finish it */
	struct times_wait wait;
	/* What users have done or asked for. A move of the reader does not undo it. */
	uint32_t failed; /* the last attempt in which a worker has failed, vanished or taken too long */
	struct times_moment failed_at; /* when the first one did */
	bool given_up;                 /* a worker has said `fail` */
	bool released;                 /* or `release TIME` */
	bool far;                      /* or has asked for TIMES_FAR_NS */
	bool skip_asked;
	struct times_wakes wakes;
};

/* A named reader, as far as it is committed. */
struct check_reader {
	char name[SERVICE_LOG_NAME_SIZE];
	uint32_t log;
	uint64_t placed; /* the entry that created or last moved it; 0: it never existed */
	bool removed, keep;
	bool reset;         /* its group has asked to remove it */
	bool of_group, own; /* a group created it; only that group uses it (coordinator.h) */
	uint32_t idle_hours;
	uint64_t used_us; /* by that group, at this time or later */
	uint64_t offset, holder, skipped;
	uint64_t handled; /* since then processes have handled every record below, or it was trimmed */
	struct service_delivery delivery;
	bool for_workers; /* they have a grant */
	bool timed;       /* a timeout was asked for */
	bool unordered; /* more than one record in flight was asked for */
	bool pause_asked, resume_asked;
	uint64_t paused_us, delayed_us; /* since when it is paused, and has a delay; 0: it is not, and has none */
	uint64_t move_entry;            /* the last one that a leader has proposed to move or remove it */
	uint64_t delivery_entry;        /* or to change its delivery */
	uint32_t proposed_attempts;     /* the fewest of those proposals; 0: none has set a limit */
	uint64_t redriven_from, unlabelled_from; /* the logs, as bits, from which runs have asked for such records */
	uint64_t moved_us;      /* 0: never */
	struct check_job *jobs; /* by offset */
	uint64_t job_count;
	struct check_log *agenda; /* NULL: none */
	uint64_t woken;           /* failures whose slips lie below this offset of it are due */
	struct times_wakes wakes; /* of all jobs */
};

struct check_leader {
	uint64_t term, member;
	unsigned node;
};

struct check {
	struct check_entry *entries; /* from 1 on; entries[0] is nothing */
	uint64_t last, entry_capacity;
	struct check_log logs[CHECK_LOGS_MAX]; /* by id */
	uint32_t log_count;
	struct check_reader readers[CHECK_READERS_MAX]; /* by id */
	uint32_t readers_asked;
	struct check_stream *streams; /* of producers */
	uint64_t applied;                  /* the last entry that any member has */
	uint64_t next_serial, stream_size; /* of the records of all logs, void ones included */
	uint64_t last_sent_us;             /* when the last of them was sent */
	struct machine machine; /* after the last one */
	struct check_append **appends;
	uint64_t append_count, append_capacity;
	uint64_t settled; /* the appends below this are not pending */
	struct check_leader *leaders;
	size_t leader_count, leader_capacity;
	unsigned char *bytes;       /* room for a record */
	struct settings **settings; /* all that ever were, by their entries */
	size_t settings_count, settings_capacity;
};

void check_init(struct sim *sim);
void check_finish(struct sim *sim);

/* Adds an append with sizes of its own; it is sent next. */
struct check_append *check_new_append(struct sim *sim, struct node *node, uint32_t log, uint64_t expected);
/* The same batch is given again, under its session or producer. */
struct check_append *check_again(struct sim *sim, struct node *node, struct check_append *of);
/* It is being committed at the offset, which must meet its condition. */
void check_condition(const struct check_append *append, uint64_t offset);
/* Whether it is committed at the offset. */
bool check_is_at(const struct check_append *append, uint64_t offset);
/* The run that an item of a frame belongs to; NULL if the frame has no runs. */
const struct log_run *check_run(const struct log_frame *frame, uint32_t item);
/* Adds an item of a committed frame to the end of a log. `record` says whose it is. */
void check_add_record(struct sim *sim, struct check_log *log, const struct log_frame *frame, uint32_t item,
                      struct check_record record);
/* The bytes of a committed record, until the next call. */
const unsigned char *check_bytes(const struct check *check, const struct check_record *record);
/* Writes the bytes of a record of it. */
void check_fill(const struct check_append *append, uint32_t i, unsigned char *data);
/* The encoded attributes of that record, in `code`. With the flag newline, the last of its bytes is not part of its value. */
struct service_bytes check_attributes(const struct check_append *append, uint32_t i,
                                      unsigned char code[CHECK_ATTRIBUTES_SIZE_MAX]);
bool check_has_newline(const struct check_append *append, uint32_t i);

/* A step of a member is over: looks at what it holds for committed, and whether it leads. */
void check_member(struct node *node);
/* It was opened; it is about to die. */
void check_opened(struct node *node);
void check_dies(struct node *node);
/* Whether the member that it is, is one of the configuration that is committed; it may have been none ever. */
bool check_is_member(const struct node *node);
/* Whether it is a voter. */
bool check_votes(const struct node *node);
/* Whether it is one and has the log: a voter or a standby. */
bool check_has_log(const struct node *node);
struct node *check_find(struct sim *sim, uint64_t member);
/* NULL if nobody was seen to lead in that term. */
struct check_leader *check_leader_of(struct sim *sim, uint64_t term);
/* The next frame of the log that the member holds for committed is as it must be. False when it cannot be read now. */
bool check_entry(struct node *node, uint64_t entry);
/* Reads again all that it holds for committed. Returns whether all of it could be read. */
bool check_whole(struct node *node);

/* ---- damage/check_memory.c ---- */

/* The member has forgotten no committed entry and no change of members, or is kept from acting on that. */
void check_memory(struct node *node);
/* A member starts on probation if its folder was overwritten with a copy, and never without a cause. */
void check_memory_opened(struct node *node);

/* ---- schedule_clock.c ---- */

/* An entry was taken into the truth: times and ages hold, whatever the clocks do. */
void check_clocks(struct sim *sim, const struct log_frame *frame);

/* ---- excuses/durable.c ---- */

/* Whether a crash of everything would leave the entry on a majority of the voters, or would have but for a fault. */
bool check_durable(struct sim *sim, uint64_t entry, enum share share);

/* ---- check_answers.c ---- */

/* The term of an entry by a log's list of terms; 0 past its end. */
uint64_t check_term_of(const struct log_term *terms, size_t count, uint64_t entry);
/* The append was answered; with an error also when it was not taken. */
void check_answer(struct check_append *append, int status);
/* Its answers will not come: the member has died. */
void check_no_answers(struct node *node);
/* It has stopped in order: all is answered. */
void check_stopped(struct node *node);
/* No append is older than its deadline allows. */
void check_deadlines(struct sim *sim);
/* What a read has given. floor is what the member had shown as its next offset before. */
void check_read(struct node *node, const struct service_read *read, int status, uint64_t floor);
/* The offset that a question for the log's end was answered with; what was shown when it was asked. */
void check_end_answer(struct node *node, uint32_t id, uint64_t value, uint64_t floor);

/* ---- check_logs.c ---- */

/* Where a record, or the next one, begins in its log's stream. */
uint64_t check_position(const struct check_log *log, uint64_t offset);
/* The log's next offset after an entry. */
uint64_t check_end_at(const struct check_log *log, uint64_t entry);
/* Whether the flag that this command sets is on. */
bool check_has_flag(const struct check_log *log, enum service_command_kind kind);
/* Whether a log is shown with its flags, its retention and its cap. */
bool check_same_settings(const struct check_log *log, const struct service_log *shown);
/* Whether the retention that is in force may drop the records below the offset. */
bool check_retention_allows(const struct check_log *log, uint64_t offset);
/* When an entry, or else the last one, was committed. A call that knew of it began no earlier. */
uint64_t check_seen_us(const struct sim *sim, uint64_t entry);
/* Whether rot hides entries from the checker that some member holds for committed. */
bool check_lags(const struct sim *sim);
/* Takes a committed command into the truth's logs. */
void check_logs_take(struct sim *sim, const struct log_frame *frame);
/* The member shows the logs as its applied entries made them, and has archived what is alive before its first entry. */
void check_logs(struct node *node);
/* Whether the member has reason to answer that a log is not there: with -EIDRM or -EUCLEAN. */
bool check_absence(const struct node *node, uint32_t id, int status);
/* The answer to a command about a log. since: the last entry that any member had applied when it was given. */
void check_logs_answer(struct node *node, const struct service_command *command, int status, uint64_t since);
/* Whether the member has given back the space of dead records: of all in its archive, and of most in its segments. */
bool check_reclaimed(const struct node *node);
/* Whether its archive has no damage that reads would not show yet. */
bool check_archive_whole(const struct node *node);
/* Finds a live record that the member shows and cannot read, without letting it notice. False when there is none. */
bool check_unreadable(struct node *node, struct service_read *found);

/* ---- check_readers.c ---- */

bool check_reader_exists(const struct sim *sim, uint32_t id);
bool check_same_delivery(const struct service_delivery *a, const struct service_delivery *b);
/* The lowest place of the log's readers with `keep`; UINT64_MAX when it has none. */
uint64_t check_kept(const struct sim *sim, uint32_t log);
/* Takes a committed command into the truth's readers. */
void check_readers_take(struct sim *sim, const struct control *control);
/* The process was told something; it has handled the records from `first` up to its offset. */
void check_hold(const struct holder *holder);
/* A holder that hangs loses its reader soon after the timeout. */
void check_hung(struct holder *holder, uint64_t timeout_us);
/* What a member says of a reader's holder is of that process. */
void check_label(const struct node *node, uint32_t reader);
/* A log is about to be trimmed to the offset: counts what its readers lose. A pass needs a limit as its reason. */
void check_skipped(struct sim *sim, uint32_t log, uint64_t offset, bool by_pass);
void check_handled(const struct holder *holder, uint64_t first);
/* Whether it holds its reader, at a member that has had time to notice a lapse. */
bool check_holds(const struct holder *holder);
/* Whether the member shows the readers as they are. */
bool check_readers_shown(const struct node *node);
/* Whether a process or a worker at these nodes (bits 1 << index) asks for the reader, which is not past the entry. */
bool check_reader_lags(const struct sim *sim, uint32_t id, unsigned nodes, uint64_t entry);

/* ---- check_workers.c ---- */

/* Valid until the next call. */
struct check_job *check_job(struct check_reader *reader, uint64_t offset);
/* Moves a reader's place up to the offset, and over what workers have acknowledged; and counts what they have above it. */
void check_advance(struct check_reader *reader, uint64_t offset);
uint64_t check_acknowledged(const struct check_reader *reader);
/* The offset below which all of a reader's jobs are done or trimmed. */
uint64_t check_first_open(const struct sim *sim, const struct check_reader *reader);
/* Counts the open jobs that have failed; with `put_off`, also those that have a slip for another cause. */
uint32_t check_waiting(const struct sim *sim, const struct check_reader *reader, bool put_off);
/* A mark or a slip with more failed attempts than the job has had is committed. */
void check_count_failure(struct sim *sim, const struct check_reader *reader, struct check_job *job, uint32_t failures);
/* Whether a trim, or a pass, of the log takes records from the reader. Groups also read kept records. */
bool check_loses(const struct sim *sim, uint32_t id, uint32_t log, bool by_pass);
/* Each takes a committed entry into the truth: a move; a trim of the log, which places may follow; marks; a dead letter. */
void check_moved(struct sim *sim, struct check_reader *reader);
void check_places_follow(struct sim *sim, uint32_t log, uint64_t offset, bool by_pass);
void check_marks_take(struct sim *sim, const struct control *control);
const struct check_reader *check_set_aside(struct sim *sim, const struct marks_change *aside);
/* A letter is sent back, and acknowledged in that reader. */
void check_redriven(struct sim *sim, const struct marks_change *letter);
/* The worker is about to say ok; it was told something. */
void check_worked(const struct worker *worker);
/* A worker fails with its record. */
void check_failed(const struct worker *worker);
/* A user asks for a move; and whether one has, to that offset. */
void check_move_asked(struct check_reader *reader, uint64_t offset);
bool check_is_target(const struct check_reader *reader, uint64_t offset);
void check_take(const struct worker *worker);
/* Whether a leader has given the worker its record after that time. */
bool check_is_fresh(const struct worker *worker, uint64_t us);
/* Whether it has a record that no other process may have. */
bool check_has_record(const struct worker *worker);
/* As check_reader_lags, which calls it. */
bool check_workers_lag(const struct sim *sim, uint32_t id, unsigned nodes, uint64_t entry);

/* ---- check_producers.c ---- */

/* A member has answered with a new id. */
void check_producer_issued(struct node *node, uint64_t id);
/* A producer's batch is about to be sent; has come to stand at the end of the truth; is looked at in the end. */
void check_producer_gives(struct check_append *append);
void check_producer_placed(struct check_append *append);
void check_producer_finally(const struct check_append *append);
/* Whether there is reason to refuse it with -EALREADY, -EILSEQ or -EKEYREVOKED. */
bool check_producer_refused(const struct check_append *append, int status);
/* Whether its producer's row may have been evicted, or its id's receipt is gone: then it may be committed twice. */
bool check_is_loose(const struct check_append *append);
void check_producers_finish(struct check *check);

/* ---- check_settings.c ---- */

/* An entry was taken in by the truth's machine. */
void check_settings_taken(struct sim *sim);
/* What the member holds for the settings is what the entries that it has applied made of them. */
void check_settings(struct node *node, const struct service_state *state);
/* It has answered a change of them, made by that entry. */
void check_set(struct node *node, uint64_t entry);
void check_settings_finish(struct check *check);

/* ---- check_end.c ---- */

/* Whether the member says ok, or what must stay wrong: clocks are as they were set, and some damage cannot be repaired. */
bool check_is_well(const struct node *node);
/* Whether every append is answered. */
bool check_answered(struct sim *sim);
/* Whether all members of the configuration have come to the same end and every append is answered; else *why says what
 * is missing. */
bool check_settled(struct sim *sim, const char **why);
/* The part of that which needs no quiet cluster: the member is there, off probation, and repaired. */
bool check_recovered(struct sim *sim, const struct service_member *member, const char **why);
/* What must hold at the end, once all has settled. */
void check_finally(struct sim *sim);

#endif
