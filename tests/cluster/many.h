/* many: asking the members of the fixture's cluster about many logs. */
#ifndef CLOG_TESTS_CLUSTER_MANY_H
#define CLOG_TESTS_CLUSTER_MANY_H

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

struct service *many_service(size_t at);
/* Gives a command at a node and waits. Returns its error, or its value. */
int64_t many_command(size_t at, struct service_command command);
#define MANY(at, KIND, ...) many_command(at, (struct service_command){.kind = SERVICE_##KIND, __VA_ARGS__})
/* Creates a log, with success. */
uint32_t many_create(size_t at, const char *name);
struct service_log many_log(size_t at, uint32_t log);

void many_send(size_t at, struct sent *sent, struct service_target target, const void *data, uint32_t size);
/* Sends a text to the end of a log. */
void many_send_text(size_t at, struct sent *sent, uint32_t log, const char *text);
/* Appends records whose bytes follow from their log and offset, each in an entry. The node must know the log's end. */
void many_fill(size_t at, uint32_t log, unsigned count, uint32_t size);

/* Reads and waits. Returns the status; the read is ended, and its bytes are valid until the next call. */
int many_read(size_t at, struct service_read *read);
void many_expect_text(size_t at, uint32_t log, uint64_t offset, const char *text);
/* Asserts that all live records of a log are those of many_fill, by offset and in the stream. */
void many_expect_filled(size_t at, uint32_t log);
/* Flips a bit so many bytes after the first place where a text is in a file of the node's log with that suffix. */
void many_rot(size_t at, const char *suffix, const char *text, ptrdiff_t distance);

#endif
