/* Appending once by id: a part of service.h.
 *
 * Within the *window*, an append with the same log, principal, id and records as an earlier one gets that one's offset,
 * and appends nothing. Records count with their attributes, and an id covers a whole batch. An append that differs in
 * any of these is new: no content is ever dropped. cluster/append/ids.h says how members keep that promise.
 * Concurrent appends with and without ids can pass each other.
 *
 * Ids expire a little after the window. It follows the time for which members have been running, so each restart of
 * all members can lengthen it by one window, and more ids gather. Above SERVICE_IDS_MAX, a reserve of 388,608 ids lets
 * other principals go on. */
#ifndef CLOG_SERVICE_IDS_H
#define CLOG_SERVICE_IDS_H

#include "service/attributes.h"

#include <stddef.h>
#include <stdint.h>

struct clog_error;

#define SERVICE_ID_SIZE_MAX 255U       /* bytes of an id, which has at least one */
#define SERVICE_ID_PRINCIPAL_SIZE 264U /* bytes of a principal's name, the NUL included */
#define SERVICE_IDS_LEVEL 3U           /* the format level that ids need */
#define SERVICE_IDS_MAX 8000000U       /* ids in the window, not counting a reserve for principals that have few */
/* The setting that turns ids on. Its value is the window in milliseconds, in decimal. */
#define SERVICE_IDS_KEY "ids/window_ms"

#ifndef CLOG_SIMULATED
#define SERVICE_ID_WINDOW_MS 300000U /* the default window, which is also the shortest */
#else
#define SERVICE_ID_WINDOW_MS 15000U /* a simulated life (cluster/mutant.h) is short, and must see receipts expire */
#endif
#define SERVICE_ID_WINDOW_MAX_MS 86400000U /* the longest window */
/* The longest deadline of an append with an id. A client and its member both resend it, and both stay in the window. */
#define SERVICE_ID_DEADLINE_MS (SERVICE_ID_WINDOW_MS / 5 * 2)

/* The id of an append. gate_id fills in the principal. */
struct service_id {
	struct service_bytes text;
	/* Whose id it is. A client sends this as the `scope`, and its server adds the client's own principal. */
	char principal[SERVICE_ID_PRINCIPAL_SIZE];
	struct service_bytes scope; /* separates the users of one principal; at most SERVICE_ID_PRINCIPAL_SIZE bytes */
	/* A caller that resends an append by itself gives all its tries one random number. The answer then does not
	 * count an earlier try as another append. 0: this is the only try. */
	uint32_t caller;
};

/* Why an id is refused: for its size, */
#define SERVICE_ID_INVALID "invalid id: expected 1 to 255 bytes"
/* for the rest of the request, */
#define SERVICE_ID_EXCLUDES "an id cannot be combined with an expected offset, a lock or a session"

/* Why an id does not protect an append. */
#define SERVICE_ID_RELATIVE                                                                                            \
	"a producer's time is relative, so a retry would have another time, and be appended again; give a date"

/* Whether an id may have this many bytes. */
static inline bool service_id_fits(size_t size)
{
	return size > 0 && size <= SERVICE_ID_SIZE_MAX;
}

/* Parses the argument of SERVICE_IDS as people type it: a duration, or yes or no as parse_switch does. "Yes" keeps the
 * window `current_ms`, or gives the default if that is 0. "No" gives 0. -EINVAL with a sentence. */
int service_ids_parse(const char *text, size_t size, uint64_t current_ms, uint64_t *window_ms, struct clog_error *err);
#define SERVICE_IDS_TEXT_SIZE 24U /* bytes of service_ids_print's longest text, the NUL included */
/* Writes a window such as "5m", or "off" for 0. Returns the text. */
const char *service_ids_print(uint64_t window_ms, char text[SERVICE_IDS_TEXT_SIZE]);

#endif
