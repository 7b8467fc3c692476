/* portable: lets a member from `clog cluster init --portable` start in any working folder.
 *
 * Its configuration has paths such as n1/data, which start at the working folder like all relative paths. */
#ifndef CLOG_CMD_OPTIONS_PORTABLE_H
#define CLOG_CMD_OPTIONS_PORTABLE_H

#include "cmd/options/config.h"

/* If `tls` is a plain name that leads to no certificate, and the file at `path` has one beside it, then that name
 * stands for the file's own folder: this replaces it in `tls`, `data`, `spool` and `mount`. The member could not have
 * started otherwise. */
void portable_locate(struct config *config, const char *path);

#endif
