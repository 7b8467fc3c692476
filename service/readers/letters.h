/* Dead letters: the headers that say where one came from and why, and sending them back. Continues queue.h.
 *
 *   clog.log, clog.reader   the names of the log and the reader that gave the record up
 *   clog.offset             the record's offset in that log, in decimal
 *   clog.attempts           how many attempts have failed, in decimal
 *   clog.reason             why the last one did; left out if that is not known
 *   clog.key                the record's key, if the letter must not have it (service_letter_hide_key) */
#ifndef CLOG_SERVICE_READERS_LETTERS_H
#define CLOG_SERVICE_READERS_LETTERS_H

#include "service/attributes.h"

struct json_out;

/* The reader of a dead-letter log that has handled the letters that were redriven. The first redrive creates it, and
 * its lag is the number of letters that wait. Without it, all of the log's records wait. */
#define SERVICE_REDRIVE_READER "clog.redrive"

/* Where a dead letter came from. */
struct service_letter {
	const char *log;
	const char *reader;
	uint64_t offset;
	uint32_t attempts;
	const char *reason; /* from service_failure_copy; NULL or empty: not known */
	/* Private: the text of the two numbers. */
	char offset_text[21], attempts_text[11];
};

/* Turns a record's attributes into those of its dead letter. It loses its due time. Headers with the five names are
 * replaced, and the new ones come last. One that would exceed the limits of attributes is left out, so the result is
 * always valid. It borrows from the letter. */
void service_letter_label(struct service_attributes *attributes, struct service_letter *letter);
/* Removes the headers with the five names. */
void service_letter_unlabel(struct service_attributes *attributes);

/* Moves the key into a last header, clog.key, so that the letter replaces no value in a compacted log. -E2BIG. */
int service_letter_hide_key(struct service_attributes *attributes);
/* Undoes that, if the letter has no key. */
void service_letter_restore_key(struct service_attributes *attributes);
/* Gives the header clog.offset. False if there is none, or it is no offset. */
bool service_letter_offset(const struct service_attributes *attributes, uint64_t *offset);

/* Whose a record in a dead-letter log is. */
enum service_letter_owner {
	SERVICE_LETTER_OWN,        /* its headers name this log and this reader */
	SERVICE_LETTER_FOREIGN,    /* one of them names another */
	SERVICE_LETTER_UNLABELLED, /* neither: it lacks clog.log or clog.reader */
};
enum service_letter_owner service_letter_owner(const struct service_attributes *attributes, const char *log,
                                               const char *reader);

/* ---- Redriving ---- */

#define SERVICE_REDRIVE_OWN UINT32_MAX /* as `from`: the dead-letter log in the reader's delivery */
#define SERVICE_REDRIVE_ALL UINT64_MAX /* as `end` */

/* The argument of SERVICE_REDRIVE, which sends a reader's dead letters back to its log. One entry appends a letter's
 * copy, without the five headers, and acknowledges the letter in SERVICE_REDRIVE_READER. So each letter goes back once,
 * however often the command is repeated.
 *
 * In a compacted log that copy would be its key's new value, so a letter with a key goes back only while it is the
 * current value. A removal goes back only while the key does not exist.
 *
 * A command does a bounded part of the work, and updates this struct. The caller gives it again until it fails or
 * `offset` reaches `end`. An `end` past the dead-letter log's is lowered before anything is sent, so a run never meets
 * the letters that its own copies become.
 *
 * Errors: -ENOENT (no such dead-letter log), -EINVAL (it is the reader's own log), -EIDRM, -ENOSPC (as for an append),
 * -EBUSY (a consumer has SERVICE_REDRIVE_READER), -EMLINK (that reader cannot be created), -EOVERFLOW (it has no room
 * for another mark), -EPROTONOSUPPORT (the leader is older), and those of every command. */
struct service_redrive {
	uint32_t from;        /* the id of the dead-letter log */
	bool with_unlabelled; /* also send the records that do not say whose they are */
	uint64_t offset, end; /* the range of that log that is left */
	/* Each command adds to these. Letters that a try with a lost answer has sent are not counted. */
	uint64_t sent;
	uint64_t foreign;    /* left, because they are another reader's */
	uint64_t unlabelled; /* left for want of with_unlabelled */
	uint64_t damaged;    /* left, because they cannot be read */
	uint64_t outdated;   /* left, because their key has changed since */
};

struct service;
struct service_command;
/* Gives the id of the dead-letter log of a SERVICE_REDRIVE. -ENOENT if its reader has none, -EINVAL, -EIDRM. */
int service_redrive_source(struct service *service, const struct service_command *command, uint32_t *log);
/* Why a SERVICE_REDRIVE has failed, and the way out, for service_log_reason; NULL: no cause of its own. Static. */
const char *service_redrive_reason(struct service *service, const struct service_command *command, int status);
/* Writes the counts as a JSON object. */
void service_redrive_json(struct json_out *json, const struct service_redrive *redrive);

#endif
