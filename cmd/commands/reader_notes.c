#include "cmd/commands/reader_notes.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "service/text/reader_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

int reader_notes_print(const struct service_notes *notes, const char *prefix, struct clog_error *err)
{
	int status = CLOG_OK;
	for (size_t i = 0; i < notes->count && status == CLOG_OK; i++) {
		if (output_is_for_people())
			status = output_print(err, "%s%s\n", prefix, notes->all[i].text);
		else if (notes->all[i].urgent)
			(void)fprintf(stderr, "clog: %s\n", notes->all[i].text);
	}
	if (status == CLOG_OK && notes->omitted > 0 && output_is_for_people())
		status = output_print(err, "%sand %" PRIu64 " more\n", prefix, notes->omitted);
	return status;
}

void reader_notes_json(struct json_out *json, const struct service_notes *notes)
{
	json_out_array(json, "reader_notes");
	for (const struct service_note *note = notes->all; note < notes->all + notes->count; note++) {
		json_out_object(json, NULL);
		json_out_string(json, "kind", note->kind);
		json_line_text(json, "log", note->log, strlen(note->log));
		json_line_text(json, "reader", note->reader, strlen(note->reader));
		json_out_number(json, "offset", note->offset);
		service_due_json(json, "due", note->due_ns);
		json_out_bool(json, "urgent", note->urgent);
		json_out_string(json, "text", note->text);
		json_out_end(json);
	}
	json_out_end(json);
	json_out_number(json, "reader_notes_omitted", notes->omitted);
}
