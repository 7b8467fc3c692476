/* What the tests of the file `lines` share. */
#ifndef CLOG_TESTS_FS_FILES_LINES_FIXTURE_H
#define CLOG_TESTS_FS_FILES_LINES_FIXTURE_H

#include "tests/fs/mounted.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LINE_MAX_SIZE SERVICE_RECORD_SIZE_MAX

static inline void put(int fd, const char *text)
{
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
}

static inline void assert_record(struct mounted *m, uint64_t offset, const char *text)
{
	assert_true(fake_has(m->fake, offset, text, strlen(text)));
}

/* A line of so many bytes, its newline counted. */
static inline char *long_line(size_t size)
{
	char *line = malloc(size);
	assert_non_null(line);
	memset(line, 'x', size);
	line[size - 1] = '\n';
	return line;
}

#endif
