/* label: prints each line of a record after its time, log, host and file:
 *
 *     2026-12-18T14:00:03.120457+01:00 web web3 access.log GET /tea 200
 *
 * The time is local. The host and the file come from the headers that a spool sets, and are `-` if missing. Any writer
 * can set these, so they are percent-encoded, and each is always one word. The line is escaped as for a terminal, also
 * in a pipe, because that usually ends at one. */
#ifndef CLOG_CMD_SEARCH_LABEL_H
#define CLOG_CMD_SEARCH_LABEL_H

#include <stdint.h>

struct clog_error;
struct service_record;

#define LABEL_WORD_SIZE_MAX 255U /* bytes of a host or a file that are shown; `...` stands for the rest */

/* Writes a record by output_write, and returns its status. On a terminal the label has colours, unless NO_COLOR is set,
 * so nothing else may be written to stdout afterwards (output_trust). */
int label_write(const char *log, uint64_t time_ns, const struct service_record *record, const void *data,
                struct clog_error *err);

#endif
