/* preflight: finds everything that could make a start fail, without changing anything.
 *
 * A start and --check both run it, so they agree. The rules themselves belong to the modules, which apply the same
 * functions again when they open. If the member is running meanwhile, its lock, ports and mounts count as free. */
#ifndef CLOG_CMD_DAEMON_PREFLIGHT_H
#define CLOG_CMD_DAEMON_PREFLIGHT_H

#include "base/auth/auth.h"

#include <sys/types.h>

struct clog_error;
struct handover;
struct options;
struct places;
struct tls_context;

/* The first stage, whose errors mean wrong options: reads the settings for tracing, and checks the folders' layout.
 * Takes CONFIG_MEMBER_SPOOL out of the options, with a warning, on a machine that has no CONFIG_SPOOLS. */
int preflight_read(struct options *options, struct places *places, struct clog_error *err);
/* The second stage: checks the certificates, the data folder, the keys of tokens, the files for tracing, the listeners
 * and the mounts. `asker` is the pid of the clogd to be replaced, or 0 if unknown. Sets *tls if there are certificates;
 * the caller drops that reference, even after an error. Errors come with a message. Blocks. */
int preflight_run(const struct options *options, struct handover *handover, pid_t asker, struct tls_context **tls,
                  struct clog_error *err);
/* Returns the JWT issuer that the options describe. It borrows strings from both arguments; tls may be NULL. */
struct auth_issuer preflight_issuer(const struct options *options, const struct tls_context *tls);

#endif
