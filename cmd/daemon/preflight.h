/* preflight: everything that can refuse a start, found out without changing anything.
 *
 * A start and --check both run it, so they agree. The rules themselves belong to the modules, each of which applies the
 * same function again when it opens. The member may be running meanwhile: its lock, ports and mounts count as free. */
#ifndef CLOG_CMD_DAEMON_PREFLIGHT_H
#define CLOG_CMD_DAEMON_PREFLIGHT_H

#include "base/auth/auth.h"

#include <sys/types.h>

struct clog_error;
struct handover;
struct options;
struct places;
struct tls_context;

/* The first part, whose errors are wrong options: reads the settings for tracing, and checks how the folders lie. */
int preflight_read(const struct options *options, struct places *places, struct clog_error *err);
/* Checks the certificates, the data folder, the keys of tokens, the files for tracing, the listeners and the mounts;
 * after preflight_read. asker: the clogd that is to be replaced, if that is known, else 0. *tls gets the certificates,
 * or stays NULL; the caller drops the reference, also after an error. An error comes with its sentence. Blocks. */
int preflight_run(const struct options *options, struct handover *handover, pid_t asker, struct tls_context **tls,
                  struct clog_error *err);
/* The issuer of tokens that the options describe, which borrows from both arguments. tls may be NULL. */
struct auth_issuer preflight_issuer(const struct options *options, const struct tls_context *tls);

#endif
