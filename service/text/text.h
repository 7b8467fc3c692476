/* service/text/ parses what people type and prints what they read, alike in every interface: amounts and times (here),
 * settings (typed.h, retention.h), readers and deliveries (reader_text.h), attributes (attribute_text.h), keys as file
 * names (key_name.h), locks (lock_text.h), and which characters are safe to print (printable.h). This header is a part
 * of service.h.
 *
 * May use: readers/, whose structs it parses and prints. */
#ifndef CLOG_SERVICE_TEXT_TEXT_H
#define CLOG_SERVICE_TEXT_TEXT_H

#include <stddef.h>
#include <stdint.h>

struct clog_error;

/* ---- Amounts ---- */

/* Read an amount as people type it: "10GB", "1.5 GiB", "7 days", "1d 12h". Letter case and blanks do not matter, and a
 * fraction is rounded down. GB is 10^9 bytes, GiB and G are 2^30; a size without a unit is in bytes; a year has 365
 * days. -EINVAL with a sentence that names what is wrong, also for more than 2^64 - 1 bytes or ns. */
int service_parse_bytes(const char *text, size_t size, uint64_t *bytes, struct clog_error *err);
int service_parse_time(const char *text, size_t size, uint64_t *time_ns, struct clog_error *err);

#define SERVICE_DURATION_TEXT_SIZE 24u /* bytes of service_duration_print's longest text, its NUL included */
/* Writes a time above 0 in the largest unit that is exact, such as "90s". Returns text. */
const char *service_duration_print(uint64_t time_ns, char text[SERVICE_DURATION_TEXT_SIZE]);

#define SERVICE_SIZE_TEXT_SIZE 24u /* bytes of service_size_print's longest text, its NUL included */
/* Writes a size exactly, in the decimal or binary unit that gives the smallest whole number: "10GB", "50MiB", or "1001"
 * without a unit. So a person sees a setting as they typed it. Returns text. */
const char *service_size_print(uint64_t bytes, char text[SERVICE_SIZE_TEXT_SIZE]);
/* Writes a measured size for people, rounded down in the largest binary unit that gives at least 10: "79MiB". */
const char *service_size_print_rounded(uint64_t bytes, char text[SERVICE_SIZE_TEXT_SIZE]);

/* ---- Times ---- */

#define SERVICE_WHEN_SIZE_MAX 64u /* bytes of the longest text that service_parse_when accepts */
/* Reads a point in time, for SERVICE_SEEK: an age ("1h", "-1h", "2 days ago", "now"), ISO 8601 ("2026-12-18",
 * "20261218", "2026-12-18 09:00:30.5+01:00"; UTC without a zone), a day and a time on this process's clock
 * ("yesterday", "09:00"), the output of date(1), or seconds since 1970 ("1797584400", "@1797584400.5"; with 13, 16 or
 * 19 digits ms, us or ns). Times before 1970 give 0. -EINVAL with a sentence. */
int service_parse_when(const char *text, size_t size, uint64_t now_ns, uint64_t *time_ns, struct clog_error *err);
/* Like service_parse_when, but with UTC as the local zone, so that all processes agree. */
int service_parse_when_utc(const char *text, size_t size, uint64_t now_ns, uint64_t *time_ns, struct clog_error *err);
/* Whether a valid time, such as "now" or "09:00", would mean another one on another day. */
bool service_when_is_relative(const char *text, size_t size, uint64_t now_ns);
/* Whether a valid time is an ISO 8601 date that names no zone, which service_parse_when reads as UTC. */
bool service_when_is_utc_date(const char *text);
/* Writes a warning that a time without a zone was read as UTC, with the result time_ns. Returns whether this process's
 * local time differs from UTC at that time; the warning then shows the local time. */
bool service_when_explain_utc(const char *text, uint64_t time_ns, struct clog_error *warning);

#endif
