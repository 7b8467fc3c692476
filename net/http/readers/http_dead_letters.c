/* http_dead_letters: lists the readers that have a dead-letter log, so that a client can tell which logs those are. */
#include "net/http/private.h"

#include "net/http/protocol/protocol.h"
#include "service/readers/activity.h"
#include "service/topic_admin/topic_admin.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* The names of logs and readers need no escaping. Returns whether a reader's dead-letter log is withheld. */
static bool print_readers(FILE *file, const struct gate_caller *caller, const struct service_log *log, size_t *count)
{
	char name[SERVICE_LOG_NAME_SIZE];
	bool withheld = false;
	for (struct service_reader reader = {0}; service_reader_next(caller->service, log->id, reader.name, &reader);) {
		if (reader.delivery.attempts == 0 || !gate_has(caller, GATE_SEE_READERS, log->name))
			continue;
		if (gate_dead_letter_name(caller, &reader.delivery, name)[0] == '\0')
			withheld = true;
		else
			fprintf(file,
			        "%s{\"log\":\"%s\",\"reader\":\"%s\",\"dead_letter\":\"%s\",\"dead\":%" PRId64 "}",
			        (*count)++ > 0 ? "," : "", log->name, reader.name, name,
			        service_dead_letters(caller->service, &reader));
	}
	return withheld;
}

void http_dead_letters_list(struct http_request *request)
{
	struct service_log log;
	char *text = NULL;
	size_t size = 0, count = 0;
	FILE *file = open_memstream(&text, &size);
	if (file == NULL) {
		http_answer_error(request, -ENOMEM, NULL);
		return;
	}
	fputs("{\"readers\":[", file);
	bool withheld = gate_withheld(&request->caller, SERVICE_WITHHELD_READERS);
	for (uint32_t slot = 0; service_log_next(request->http->service, &slot, &log);)
		withheld |= print_readers(file, &request->caller, &log, &count);
	fputc(']', file);
	topic_admin_end(file, withheld, "\"readers\"");
	const bool failed = fputc('\n', file) == EOF || ferror(file);
	if (fclose(file) != 0 || failed || text == NULL) {
		free(text);
		http_answer_error(request, -ENOMEM, NULL);
		return;
	}
	http_answer(request, 200, "application/json", NULL, text, size);
}
