#include "cmd/append/append_whole.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/input.h"
#include "service/record_json/record_json.h"
#include "service/service.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* `size` includes the line's newline. Returns a negative errno, and may give a sentence even without one. */
static int add_line(const char *line, size_t size, const struct append_lines_options *options,
                    struct service_builder *builder, struct clog_error *cause)
{
	if (!options->json)
		return service_builder_add(builder, line, size, options->attributes);
	const size_t mark = record_json_mark_size(line, size);
	if (strspn(line + mark, " \t\r\n") >= size - mark)
		return 0;
	return record_json_read_line(RECORD_JSON_LENIENT, line, size, builder, cause);
}

/* The data ends with a NUL. */
static int add_lines(const struct input *input, const char *data, size_t size,
                     const struct append_lines_options *options, struct service_builder *builder,
                     struct clog_error *err)
{
	bool warned = false;
	for (size_t at = 0, number = 1; at < size; number++) {
		const char *const newline = memchr(data + at, '\n', size - at);
		const size_t end = newline != NULL ? (size_t)(newline - data) + 1 : size;
		struct clog_error cause = {0};
		const int rc = add_line(data + at, end - at, options, builder, &cause);
		if (rc == -EMSGSIZE)
			return clog_fail(err, rc, "nothing was appended: line %zu of %s is too long (at most %u bytes)",
			                 number, input->name, SERVICE_RECORD_SIZE_MAX);
		if (rc != 0)
			return clog_fail(err, rc, "nothing was appended: line %zu of %s is not a valid record (%s)",
			                 number, input->name, cause.text[0] != '\0' ? cause.text : strerror(-rc));
		if (builder->batch.count > APPEND_WHOLE_COUNT_MAX)
			return clog_fail(err, -EMSGSIZE, "nothing was appended: " APPEND_WHOLE_TOO_LARGE);
		if (cause.text[0] != '\0' && !warned) {
			struct clog_error warning;
			clog_error_set(&warning, 0, "%.200s: line %zu: %s", input->name, number, cause.text);
			clog_say(&warning);
			warned = true;
		}
		at = end;
	}
	if (builder->has_relative_time)
		clog_say(&(struct clog_error){.text = "--id cannot protect this append: " SERVICE_ID_RELATIVE});
	return builder->batch.count > 0 ? CLOG_OK : clog_fail(err, -EINVAL, APPEND_WHOLE_EMPTY, input->name);
}

int append_whole_read(struct input *input, const struct append_lines_options *options, struct service_builder *builder,
                      struct clog_error *err)
{
	char *const data = malloc(APPEND_WHOLE_SIZE_MAX + sizeof "\n");
	if (data == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	ssize_t size = input_read_all(input, data, APPEND_WHOLE_SIZE_MAX, err);
	int status = CLOG_FAILED;
	if (size > (ssize_t)APPEND_WHOLE_SIZE_MAX) {
		clog_error_set(err, -EMSGSIZE, "nothing was appended: " APPEND_WHOLE_TOO_LARGE);
	} else if (size >= 0) {
		if (!options->json)
			append_lines_warn_of_format(input, data, (size_t)size);
		if (options->ends_lines && size > 0 && data[size - 1] != '\n')
			data[size++] = '\n';
		data[size] = '\0';
		status = add_lines(input, data, (size_t)size, options, builder, err);
	}
	free(data);
	return status;
}
