/* written: the text of a JSON document, for tests that compare it. */
#ifndef CLOG_TESTS_SERVICE_WRITTEN_H
#define CLOG_TESTS_SERVICE_WRITTEN_H

#include "base/json_out/json_out.h"

/* Finishes the document. Its text is valid until the next call. */
static inline const char *written(struct json_out *json)
{
	static char *text;
	size_t size;
	free(text);
	text = json_out_finish(json, "", &size);
	return text;
}

#endif
