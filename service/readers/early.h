/* Early delivery. Only workers wait for a job's time: a consumer that holds the reader gets every job at once. These
 * functions find the waits that such a holder ignores, so that each interface can warn it. Continues readers.h.
 *
 * `clog read --reader` warns once. The note `early` in a status (notes.h) is urgent if the reader has delivery settings
 * or waiting jobs.
 *
 * Both functions return a static phrase that names the wait, such as "due times", or NULL if the holder ignores
 * none. */
#ifndef CLOG_SERVICE_READERS_EARLY_H
#define CLOG_SERVICE_READERS_EARLY_H

#include "service/readers/readers.h"

/* A warning for a holder, as a format for that phrase. */
#define SERVICE_EARLY_FORMAT "this consumer ignores %s, so it can get jobs early; use 'take' instead"

/* Names a wait that any holder of the reader may ignore. A log that has ever had a due time counts. */
const char *service_early_for_reader(const struct service_log *log, const struct service_reader *reader);
/* The same for a hold. With a record that the holder is getting at now_ns, a due time or the delay counts only if that
 * record has yet to wait for it. `record` may be NULL. */
const char *service_early_for_hold(struct service *service, const struct service_hold *hold,
                                   const struct service_record *record, uint64_t now_ns);

/* Whether the reader is set up for workers. A consumer that acknowledges by reading then finishes jobs that never
 * ran. */
bool service_early_finishes_jobs(const struct service_reader *reader);

#endif
