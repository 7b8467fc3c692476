#include "cmd/tool/record_text.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "service/record_json/record_json.h"
#include "service/service.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static int write_json(const char *log, struct service_record record, const void *data, bool as_text,
                      struct clog_error *err)
{
	static bool warned;
	const enum record_json_form form = as_text ? RECORD_JSON_TEXT : RECORD_JSON_UTF8;
	struct record_json_output line;
	const int rc = record_json_write_of(form, log, &record, data, &line);
	if (rc == -EBADMSG)
		clog_error_set(err, rc, "record %" PRIu64 " has a malformed key or headers", record.offset);
	else if (rc != 0)
		clog_error_set(err, rc, "out of memory");
	if (rc != 0)
		return CLOG_FAILED;
	/* jq prints null for a field that is missing, so the first such record is named. */
	if (line.base64 && as_text && !warned) {
		fprintf(stderr,
		        "clog: record %" PRIu64
		        " is not valid UTF-8; such records are printed as base64 in the \"value\" field\n",
		        record.offset);
		warned = true;
	}
	const int status = output_write(line.text, line.size, err);
	free(line.text);
	return status;
}

int record_text_write_of(enum record_text text, const char *log, const struct service_record *record, const void *data,
                         struct clog_error *err)
{
	if (text == RECORD_TEXT_JSON || text == RECORD_TEXT_JSON_TEXT)
		return write_json(log, *record, data, text == RECORD_TEXT_JSON_TEXT, err);
	const size_t size = record->size + record->newline;
	int status = CLOG_OK;
	if (text == RECORD_TEXT_OFFSETS)
		status = output_print(err, "%s%s%" PRIu64 "\t", log != NULL ? log : "", log != NULL ? "\t" : "",
		                      record->offset);
	if (status == CLOG_OK)
		status = output_write(data, size, err);
	if (status == CLOG_OK && (text == RECORD_TEXT_OFFSETS || log != NULL) &&
	    (size == 0 || ((const char *)data)[size - 1] != '\n'))
		status = output_write("\n", 1, err);
	return status;
}

int record_text_write(enum record_text text, const struct service_read *read, struct clog_error *err)
{
	struct service_record record = read->record;
	record.size = read->data_size;
	return record_text_write_of(text, NULL, &record, read->data, err);
}
