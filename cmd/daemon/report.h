/* report: a member's part of `clog report`. It needs no leader, and has no secret and no record. */
#ifndef CLOG_CMD_DAEMON_REPORT_H
#define CLOG_CMD_DAEMON_REPORT_H

#include <stdio.h>

struct options;
struct service;

#define REPORT_LOGS_MAX 100U    /* logs whose settings are listed */
#define REPORT_READERS_MAX 100U /* and readers of those */

/* Borrows the options for good, and looks up the data folder's filesystem. That blocks, so call it at the start. */
void report_init(const struct options *options);
/* Writes the sections about the program, its machine, its options, the cluster's settings and the metrics. */
void report_write(struct service *service, FILE *stream);

#endif
