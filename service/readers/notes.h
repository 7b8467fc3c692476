/* Notes are sentences about readers that need an operator's attention, as `clog status` shows them. Each kind of note
 * is a row of the table in notes.c. Continues readers.h. */
#ifndef CLOG_SERVICE_READERS_NOTES_H
#define CLOG_SERVICE_READERS_NOTES_H

#include "service/readers/readers.h"

#define SERVICE_NOTE_SIZE 640U /* bytes of a note's sentence, its NUL included */
#define SERVICE_NOTES_MAX 20U  /* the most notes in a status; further ones are only counted */

struct service_note {
	char kind[SERVICE_NAME_SIZE]; /* a fixed word for scripts, such as "excess" */
	char log[SERVICE_LOG_NAME_SIZE];
	char reader[SERVICE_LOG_NAME_SIZE];
	uint64_t offset;              /* the record that the note is about */
	uint64_t due_ns;              /* when that record is due, since 1970; 0: it does not wait, or this is unknown */
	bool urgent;                  /* somebody must act, so scripts also get the note as a warning */
	char text[SERVICE_NOTE_SIZE]; /* names the reader and its log, and says what to do */
};

/* A selection of notes, the urgent ones first. A zeroed struct is empty. */
struct service_notes {
	struct service_note all[SERVICE_NOTES_MAX];
	size_t count;
	uint64_t omitted; /* notes that did not fit */
};

/* Adds the notes about a reader. Once `notes` is full, an urgent note displaces another. At a client, call it after a
 * SERVICE_FIND_READERS with `survey`. */
void service_notes_add(struct service_notes *notes, struct service *service, const struct service_log *log,
                       const struct service_reader *reader);

#endif
