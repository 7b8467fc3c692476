#include "service/readers/notes.h"

#include "service/readers/activity.h"
#include "service/readers/early.h"
#include "service/readers/excess.h"

#include <stdio.h>

static bool note_excess(struct service *service, const struct service_log *log, const struct service_reader *reader,
                        struct service_note *note)
{
	char fact[SERVICE_EXCESS_TEXT_SIZE];
	if (reader->excess.size == 0)
		return false;
	note->offset = reader->excess.offset;
	note->due_ns = reader->excess.due_ns;
	note->urgent = reader->excess.urgent;
	(void)snprintf(note->text, sizeof note->text, "%s%s%s", service_excess_print(log, reader, fact),
	               note->urgent ? "; space is running out: " : "",
	               note->urgent ? service_excess_advice(reader) : "");
	return true;
}

/* A holder may be meant to read a queue's log at once, as for an audit. On the queue's own reader it takes jobs away
 * from the workers, which is urgent. Only the leader knows that a dead holder's lease has run out. */
static bool note_early(struct service *service, const struct service_log *log, const struct service_reader *reader,
                       struct service_note *note)
{
	const char *const wait = reader->held ? service_early_for_reader(log, reader) : NULL;
	if (wait == NULL || service_reader_is_history(reader) || service_activity_now(service, reader).workers == 0)
		return false;
	note->urgent = reader->waiting > 0 || service_delivery_settings(&reader->delivery) != 0;
	(void)snprintf(note->text, sizeof note->text, "a consumer holds the reader '%s' of '%s': " SERVICE_EARLY_FORMAT,
	               reader->name, log->name, wait);
	return true;
}

/* Each function returns whether its kind of note applies to the reader. If so, it has set the note's text, and may have
 * changed its offset, which is the reader's, its due time and `urgent`. It must be quick: a status asks all readers. */
static const struct {
	const char *name;
	bool (*write)(struct service *service, const struct service_log *log, const struct service_reader *reader,
	              struct service_note *note);
} kinds[] = {
	{"excess", note_excess},
	{"early", note_early},
};

static void insert(struct service_notes *notes, const struct service_note *note)
{
	size_t place = notes->count;
	while (note->urgent && place > 0 && !notes->all[place - 1].urgent)
		place--;
	if (notes->count < SERVICE_NOTES_MAX)
		notes->count++;
	else
		notes->omitted++;
	if (place == SERVICE_NOTES_MAX)
		return;
	memmove(&notes->all[place + 1], &notes->all[place], (notes->count - 1 - place) * sizeof *note);
	notes->all[place] = *note;
}

void service_notes_add(struct service_notes *notes, struct service *service, const struct service_log *log,
                       const struct service_reader *reader)
{
	for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
		struct service_note note = {.offset = reader->offset};
		if (!kinds[i].write(service, log, reader, &note))
			continue;
		(void)snprintf(note.kind, sizeof note.kind, "%s", kinds[i].name);
		memcpy(note.log, log->name, strlen(log->name));
		memcpy(note.reader, reader->name, strlen(reader->name));
		insert(notes, &note);
	}
}
