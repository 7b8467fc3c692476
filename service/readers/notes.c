#include "service/readers/notes.h"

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

/* Each function returns whether its kind of note applies to the reader. If so, it has set the note's text, and may have
 * changed its offset, which is the reader's, its due time and `urgent`. It must be quick: a status asks all readers. */
static const struct {
	const char *name;
	bool (*write)(struct service *service, const struct service_log *log, const struct service_reader *reader,
	              struct service_note *note);
} kinds[] = {
	{"excess", note_excess},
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
