/* machine: the parts of `clog report` that need no running member.
 *
 * They only read, and take no lock, because the member may be starting. A part that this machine lacks is left out. */
#ifndef CLOG_CMD_REPORT_MACHINE_H
#define CLOG_CMD_REPORT_MACHINE_H

#include <stdbool.h>
#include <stdio.h>

#define MACHINE_LINES_MAX 200U  /* of each part */
#define MACHINE_LINE_SIZE 8192U /* bytes of each, with the NUL; a longer one is cut */

/* Writes what the journal and systemd know of clogd. */
void machine_write_service(FILE *stream);
/* Writes the last events of a file. */
void machine_write_events(FILE *from, FILE *stream);
/* Writes a member's configuration, filesystem and files. `data` is its folder; NULL stands for the installed service's.
 * Returns false if there is none. Blocks for as long as that disk hangs. */
bool machine_write_member(const char *data, FILE *stream);

#endif
