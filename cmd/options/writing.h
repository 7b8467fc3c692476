/* writing: the options that say how a mount treats its writers, for clogd and clog mount. */
#ifndef CLOG_CMD_OPTIONS_WRITING_H
#define CLOG_CMD_OPTIONS_WRITING_H

#include <stdint.h>

struct clog_error;

#define WRITING_TIMEOUT_MIN_MS 1000u
#define WRITING_SPOOL_SIZE_MIN (1U << 20)

/* Parses the value of append-timeout: a time such as "90s" or "2h", or "never", which gives SERVICE_NEVER. Returns
 * -EINVAL with a message that begins with the label, such as "--append-timeout". */
int writing_parse_timeout(const char *text, const char *label, uint64_t *timeout_ms, struct clog_error *err);

/* Parses the value of long-lines: "refuse" or "split". Returns -EINVAL with a message that begins with the label. */
int writing_parse_long_lines(const char *text, const char *label, bool *split, struct clog_error *err);

/* Parses the value of spool-size, such as "10GiB". Returns -EINVAL with a message that begins with the label. */
int writing_parse_spool_size(const char *text, const char *label, uint64_t *size, struct clog_error *err);

#endif
