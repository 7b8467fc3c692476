/* observe: what clog tells about itself: events and metrics.
 *
 * Events are lines in logfmt on a stream that cmd/ chooses: `time=... level=info event=mounted folder=/mnt/clog`.
 * Metrics are process-wide counters, gauges and histograms in Prometheus' text format. Events may be sent from any
 * thread; metrics belong to the loop's thread. */
#ifndef CLOG_BASE_OBSERVE_OBSERVE_H
#define CLOG_BASE_OBSERVE_OBSERVE_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* How much an event matters, least first. */
enum observe_level { OBSERVE_DEBUG, OBSERVE_INFO, OBSERVE_WARNING, OBSERVE_ERROR };

/* A key with its value: text when text is not NULL, else number. Keys are literals of [a-z_]. */
struct observe_field {
	const char *key;
	const char *text;
	uint64_t number;
};
#define OBSERVE_TEXT(name, value) ((struct observe_field){.key = (name), .text = (value)})
#define OBSERVE_NUMBER(name, value) ((struct observe_field){.key = (name), .number = (value)})

/* Sends one line. Values are quoted and control bytes escaped, so that nothing written by a user forges a line. */
void observe_event_fields(enum observe_level level, const char *event, const struct observe_field *fields,
                          size_t count);

/* observe_event(OBSERVE_INFO, "mounted", OBSERVE_TEXT("folder", path)): at least one field. */
#define observe_event(level, event, ...)                                                                               \
	observe_event_fields((level), (event), (const struct observe_field[]){__VA_ARGS__},                            \
	                     sizeof((const struct observe_field[]){__VA_ARGS__}) / sizeof(struct observe_field))

/* Sends the event denied: at a door, a principal may not do an action on a log. from, where it comes from, may be NULL. At
 * most OBSERVE_DENIALS_MAX are sent in a second, by all doors; the next tells in `untold` how many were not. On the loop's
 * thread. */
void observe_denied(const char *door, const char *principal, const char *action, const char *log, const char *from);
#define OBSERVE_DENIALS_MAX 10u

/* ---- Certificates ---- */

/* Of all certificates that this process stands on, the one that ends first: to be called every few seconds, on the loop's
 * thread. It is time to renew one when less than OBSERVE_CERTIFICATE_DAYS or, if that is shorter, 1/OBSERVE_CERTIFICATE_PART of
 * its time is left. Then the event certificate_ends is sent each day, and on the last one and after it each hour. */
void observe_certificate(const char *file, int64_t begin_s, int64_t end_s);
#define OBSERVE_CERTIFICATE_DAYS 21
#define OBSERVE_CERTIFICATE_PART 4
/* The file with the certificate that it is time to renew; NULL: there is none. Valid until the next call of the one above. */
const char *observe_certificate_due(void);
/* How many seconds the certificate has left, due or not; none or less when it has ended. INT64_MAX: there is none. */
int64_t observe_certificate_left(void);
/* Report an attempt to load changed certificates, on the loop's thread. certificates_kept is not sent again for the same reason
 * and stamp, which tells versions of the files apart: so a caller can keep trying. */
void observe_certificates_loaded(const char *folder);
void observe_certificates_kept(const char *folder, const char *reason, uint64_t stamp);
/* The reason, in printable ASCII, if the last attempt failed; else NULL. The buffer is static. */
const char *observe_certificates_refusal(void);

/* ---- Where events go ---- */

/* Where events go and the least level that is sent. Before the first call: stderr, OBSERVE_INFO. */
void observe_output(FILE *stream, enum observe_level least);

/* From here on a thread writes what goes to stderr, so that a pipe or terminal that nobody reads stops nobody else. At most
 * OBSERVE_BACKLOG_SIZE bytes wait. Lines past that, and those whose write fails, are lost and counted
 * (clog_lost_events_total); once a write succeeds again, the event events_lost says how many. Without memory for a thread
 * each sender goes on writing its own lines. Where stderr is a file, senders wait for the thread, but for no more than a
 * quarter of each second, and not at all while it hangs.
 *
 * It also turns each refusal at a limit (base/pool/pool.h) into a metric and the event limit_reached. */
void observe_start(void);
#define OBSERVE_BACKLOG_SIZE (128u << 10)
/* Waits until all lines are written, at most OBSERVE_FINISH_S seconds: to be called before the process exits. */
void observe_finish(void);
#define OBSERVE_FINISH_S 2
/* Writes a sentence to stderr, as `program: sentence`, after the events before it. Control bytes become question marks. */
void observe_say(const char *program, const char *sentence);

/* Copies the latest events of this process, oldest first, and returns their size. Once there are enough, they fill at
 * least about half of the buffer. */
#define OBSERVE_RECENT_SIZE (64U << 10)
size_t observe_recent(char text[OBSERVE_RECENT_SIZE]);

/* ---- Metrics ----
 *
 * base/observe/metrics.def has their names, types and meaning. */

enum observe_metric {
	/* Counters. */
	OBSERVE_APPENDED_RECORDS,
	OBSERVE_APPENDED_BYTES,
	OBSERVE_REPEATED_APPENDS,
	OBSERVE_REFUSED_APPENDS, /* kept by observe_refused_appends */
	OBSERVE_DEAD_LETTERS,
	OBSERVE_COMPACTIONS,
	OBSERVE_COMPACTION_BYTES,
	OBSERVE_READ_RECORDS,
	OBSERVE_READ_BYTES,
	OBSERVE_ARCHIVED_BYTES,
	OBSERVE_CORRUPT_READS,
	OBSERVE_SCRUBBED_BYTES,
	OBSERVE_ROUNDS,
	OBSERVE_FUSE_REQUESTS,
	OBSERVE_BUFFERED_LOST,
	OBSERVE_SPOOL_LOST,
	OBSERVE_KAFKA_REQUESTS,
	OBSERVE_SKIPPED_RECORDS,
	OBSERVE_ELECTIONS,
	OBSERVE_LEADER_CHANGES,
	OBSERVE_TURNS,
	OBSERVE_LONG_TURNS,
	OBSERVE_LOST_SPANS,
	OBSERVE_LOST_EVENTS, /* kept by observe itself */
	/* Gauges. */
	OBSERVE_DISK_FREE_BYTES,
	OBSERVE_DISK_SIZE_BYTES,
	OBSERVE_DISK_RESERVED_BYTES,
	OBSERVE_ARCHIVE_PLAIN_BYTES,
	OBSERVE_ARCHIVE_STORED_BYTES,
	OBSERVE_TOKEN_SECONDS,
	OBSERVE_SCRUB_SECONDS,
	OBSERVE_WAITING_TASKS,
	OBSERVE_BUFFERED_BYTES,
	OBSERVE_BUFFERED_SECONDS,
	OBSERVE_SPOOL_BYTES,
	OBSERVE_SPOOL_SECONDS,
	OBSERVE_SPOOL_HELD_BYTES,
	OBSERVE_METRIC_COUNT
};

/* Adds to a counter. */
void observe_add(enum observe_metric metric, uint64_t amount);
/* Sets a gauge. Before the first call, and after OBSERVE_UNKNOWN, it is not shown. */
void observe_set(enum observe_metric metric, int64_t value);
#define OBSERVE_UNKNOWN INT64_MIN

/* How far an append had come when, in ns since 1970 by a clock that may leap. */
struct observe_append {
	uint64_t begun_ns;    /* it arrived; 0: at another member, which counts it, and here its last two stages count */
	uint64_t proposed_ns; /* the leader put it into its log; elsewhere: it was sent to the leader. 0: neither was needed */
	uint64_t written_ns;  /* the leader had it on its disk; 0 elsewhere */
	uint64_t ended_ns;    /* it was answered: a majority has it on disk */
};
/* Adds an append that succeeded to the histograms of how long they took, in all and in each stage. A time above
 * OBSERVE_APPEND_S_MAX is a clock that leapt, and counts as none. */
void observe_append(const struct observe_append *append);
#define OBSERVE_APPEND_S_MAX 60u
/* Adds a write to the log and its sync to the histogram of how long these took the disk. */
void observe_sync(uint64_t duration_ns);
/* Counts appends that failed with a negative errno of service_append's, together and by reason. */
void observe_refused_appends(int status, uint64_t count);
/* Adds the records of an entry that a leader has proposed to the histograms of batches. */
void observe_batch(uint64_t records, uint64_t bytes);

/* Where connections come in. */
enum observe_listener { OBSERVE_GRPC, OBSERVE_HTTP, OBSERVE_KAFKA, OBSERVE_PEER, OBSERVE_LISTENER_COUNT };
/* Tells how many connections a listener has. */
void observe_connections(enum observe_listener listener, uint64_t count);
/* Why a connection was refused or closed. */
enum observe_refusal {
	OBSERVE_CROWDED,   /* there are too many */
	OBSERVE_FILES,     /* too many files are open */
	OBSERVE_UNTRUSTED, /* its certificate or name is not right */
	OBSERVE_MALFORMED, /* it does not keep to the protocol */
	OBSERVE_LATE,      /* it did not say in time who it is */
	OBSERVE_REFUSAL_COUNT
};
/* Counts one. */
void observe_refused_connection(enum observe_listener listener, enum observe_refusal reason);

/* The bytes of memory that this process uses, measured at most once a second: those that count against its limit
 * (base/pool/ceiling.h), or without a limit its resident bytes that belong to no file. 0: not known. */
uint64_t observe_memory_size(void);

/* Samples whose values the caller of observe_render knows. */
struct observe_gauge {
	const char *name; /* without the prefix "clog_" */
	double value;
	const char *label; /* keys of its labels, separated by blanks; NULL: it has none */
	const char *text;  /* their values, likewise: plain names, but for the last, which is any text */
};
/* Gives all metrics and the gauges in Prometheus' text format (version 0.0.4), NUL-terminated, in *text, which the
 * caller frees; its length in *size. -ENOMEM. */
int observe_render(const struct observe_gauge *gauges, size_t count, char **text, size_t *size);

#endif
