/* Decodes whole bodies, in steps of a given size. Both functions add the number of their steps to *steps. */
#ifndef CLOG_TESTS_NET_HTTP_STEPS_H
#define CLOG_TESTS_NET_HTTP_STEPS_H

#include "net/http/records/http_batch.h"
#include "net/http/records/http_lines.h"

static inline int steps_batch(bool is_array, const char *text, size_t size, size_t step_size, unsigned *steps,
                              struct service_builder *records, struct clog_error *err)
{
	struct http_batch batch;
	int rc = http_batch_init(&batch, is_array, text, size, err);
	for (batch.step_size = step_size; rc == 0 && !batch.done; ++*steps)
		rc = http_batch_step(&batch, records, err);
	http_batch_finish(&batch);
	return rc;
}

static inline int steps_lines(bool json, char *text, size_t size, size_t step_size, unsigned *steps,
                              struct service_builder *records, struct clog_error *err)
{
	struct http_splitter splitter = {.form = json ? HTTP_LINES_JSON : HTTP_LINES_TEXT};
	int rc = http_lines_start(&splitter, text, size, err);
	for (splitter.step_size = step_size; rc == 0 && !splitter.done; ++*steps)
		rc = http_lines_step(&splitter, records, err);
	return rc;
}

#endif
