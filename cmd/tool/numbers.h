/* numbers: numbers and spans of time as they are written on a command line. */
#ifndef CLOG_CMD_TOOL_NUMBERS_H
#define CLOG_CMD_TOOL_NUMBERS_H

#include <stdint.h>

struct clog_error;

/* Reads a decimal number of at most max. False for anything else. */
bool numbers_read(const char *text, uint64_t max, uint64_t *number);
/* Whether a word has only digits and dots, and so is meant as an offset or a range and not as a log. */
bool numbers_is_range(const char *text);
/* Reads a span of time, such as 30d (service_parse_time). False with a sentence for anything else, for less than a second and
 * for more than 36,500 days. */
bool numbers_read_span(const char *text, uint64_t *seconds, struct clog_error *err);
/* Reads the value of --since or --until (service_parse_when), as ns since 1970. False with a sentence. Warns on stderr where the
 * user may have meant another time. */
bool numbers_read_when(const char *option, const char *text, uint64_t *time_ns, struct clog_error *err);
/* For an option's time that names no zone and was read as UTC: warns on stderr, unless local time is UTC. */
void numbers_warn_of_utc(const char *option, const char *text, uint64_t time_ns);

#endif
