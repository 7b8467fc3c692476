/* Dead letters: the headers that say where one came from and why, and sending them back. Continues queue.h.
 *
 *   clog.was_due            the date for which the record was still waiting, if it had been put off
 *   clog.log, clog.reader   the names of the log and the reader that gave the record up
 *   clog.offset             the record's offset in that log, in decimal
 *   clog.attempts           how many attempts have failed, in decimal
 *   clog.reason             why the last one did; left out if that is not known
 *   clog.key                the record's key, if the letter must not have it (service_letter_hide_key)
 *
 * A compacted dead-letter log has two safeguards. Compaction waits for the reader clog.redrive. And a letter never
 * replaces a value that is not a letter: its key moves into the header clog.key instead, from which a redrive
 * restores it. If that header does not fit, the job stays in its queue.
 *
 * clog.redrive does not record whether a letter was sent back or skipped, so the dashboard shows both as "retried or
 * discarded". */
#ifndef CLOG_SERVICE_READERS_LETTERS_H
#define CLOG_SERVICE_READERS_LETTERS_H

#include "service/readers/due.h"

struct json_out;

/* The name of the reader that tracks which records of a dead-letter log were redriven (sent back). The first redrive
 * creates it. Its lag is the number of dead letters left; before it exists, all of the log's records count. */
#define SERVICE_REDRIVE_READER "clog.redrive"

/* Where a dead letter came from. */
struct service_letter {
	const char *log;
	const char *reader;
	uint64_t offset;
	uint32_t attempts;
	const char *reason; /* from service_failure_copy; NULL or empty: not known */
	uint64_t due_ns;    /* the time of day for which the record was still waiting; 0: none */
	/* Private: the text of the three numbers. */
	char offset_text[21], attempts_text[11], due_text[SERVICE_DUE_SIZE];
};

/* Turns a record's attributes into those of its dead letter: removes clog.due, and replaces clog.was_due, .log,
 * .reader, .offset, .attempts and .reason with new headers at the end. A header that would exceed the limits is left
 * out, so the result is always valid. It points into `letter`. */
void service_letter_label(struct service_attributes *attributes, struct service_letter *letter);
/* Removes the headers that service_letter_label adds. */
void service_letter_unlabel(struct service_attributes *attributes);
/* Turns a dead letter's attributes into those of the record that a redrive appends. If clog.was_due is later than
 * now_ns, it becomes the record's due time, and this returns true. */
bool service_letter_revive(struct service_attributes *attributes, uint64_t now_ns);

/* Moves the key into a last header, clog.key, so that the letter replaces no value in a compacted log. -E2BIG. */
int service_letter_hide_key(struct service_attributes *attributes);
/* Undoes service_letter_hide_key: turns a last header clog.key back into the key, if the letter has no key. */
void service_letter_restore_key(struct service_attributes *attributes);
/* Gives a dead letter's original offset, from the header clog.offset. False if that is missing or invalid. */
bool service_letter_offset(const struct service_attributes *attributes, uint64_t *offset);

/* Whether a record in a dead-letter log came from a given reader, according to its headers. */
enum service_letter_owner {
	SERVICE_LETTER_OWN,        /* its headers name this log and this reader */
	SERVICE_LETTER_FOREIGN,    /* a header names another log or another reader */
	SERVICE_LETTER_UNLABELLED, /* it lacks clog.log or clog.reader, so its origin is unknown */
};
enum service_letter_owner service_letter_owner(const struct service_attributes *attributes, const char *log,
                                               const char *reader);

/* ---- Redriving ---- */

#define SERVICE_REDRIVE_OWN UINT32_MAX /* as service_redrive.from: the reader's own dead-letter log */
#define SERVICE_REDRIVE_ALL UINT64_MAX /* as service_redrive.end: up to the dead-letter log's end */

/* The argument of SERVICE_REDRIVE, which sends a reader's dead letters back to its log. One entry appends a letter's
 * copy, as service_letter_revive makes it, and acknowledges the letter in SERVICE_REDRIVE_READER. So each letter goes
 * back once, however often the command is repeated.
 *
 * In a compacted log that copy would be its key's new value, so a letter with a key goes back only while it is the
 * current value. A removal goes back only while the key does not exist.
 *
 * A command does a bounded part of the work, and updates this struct. The caller repeats it until it fails or `offset`
 * reaches `end`. An `end` past the dead-letter log's is lowered before anything is sent, so a run never meets the
 * letters that its own copies become.
 *
 * Errors: -ENOENT (no such dead-letter log), -EINVAL (it is the reader's own log), -EIDRM, -ENOSPC (as for an append),
 * -EBUSY (a consumer has SERVICE_REDRIVE_READER), -EMLINK (that reader cannot be created), -EOVERFLOW (it has no room
 * for another mark), -EPROTONOSUPPORT (the leader is older), and those of every command. */
struct service_redrive {
	uint32_t from;        /* the id of the dead-letter log */
	bool with_unlabelled; /* also send records whose headers do not name their log and reader */
	uint64_t offset, end; /* the offsets of the dead-letter log that remain to be processed */
	/* Each command adds to these counts. They miss the letters of an attempt whose answer was lost. */
	uint64_t sent;
	uint64_t foreign;    /* not sent, because they came from another reader */
	uint64_t unlabelled; /* not sent, because they name no reader and with_unlabelled is off */
	uint64_t damaged;    /* not sent, because they cannot be read */
	uint64_t outdated;   /* not sent, because their key has a newer value */
};

struct service;
struct service_command;
/* Gives the id of the dead-letter log of a SERVICE_REDRIVE. -ENOENT if its reader has none, -EINVAL, -EIDRM. */
int service_redrive_source(struct service *service, const struct service_command *command, uint32_t *log);
/* Writes the counts as a JSON object. */
void service_redrive_json(struct json_out *json, const struct service_redrive *redrive);

#endif
