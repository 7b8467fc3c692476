/* A reader's *excess* is the bytes that are past the log's retention, but stay because the reader has `keep` and has
 * not finished an earlier record. Each member measures it (cluster/retention/excess.c). Continues readers.h. */
#ifndef CLOG_SERVICE_READERS_EXCESS_H
#define CLOG_SERVICE_READERS_EXCESS_H

#include "service/readers/readers.h"

#define SERVICE_EXCESS_TEXT_SIZE 352U       /* bytes of service_excess_print's longest text, its NUL included */
#define SERVICE_EXCESS_SHARE 100U           /* an excess below this fraction of the stored bytes is never to blame */
#define SERVICE_EXCESS_ROOM_FACTOR 4U       /* an excess is urgent once the room left is at most this many times it */
#define SERVICE_EXCESS_DISK_SIZE (1U << 20) /* an excess below this many bytes is never to blame for a full disk */

/* Whether an excess is to blame for a limit that is near: the limit counts stored_size bytes and has room_size left. */
bool service_excess_is_urgent(uint64_t excess_size, uint64_t stored_size, uint64_t room_size);
/* Finds the reader whose excess is most to blame for -ENOSPC, or for -EDQUOT in the log with that id, and gives it with
 * its log. False if no reader is to blame, for any other status, and at a client. */
bool service_excess_blame(struct service *service, int status, uint32_t log_id, struct service_log *log,
                          struct service_reader *reader);
/* Writes a sentence that names the reader, its excess, the offset that it needs and that job's due time. Long names are
 * cut. Returns `text`. */
const char *service_excess_print(const struct service_log *log, const struct service_reader *reader,
                                 char text[SERVICE_EXCESS_TEXT_SIZE]);
/* A static sentence that says how to release the reader's excess without losing a job. */
const char *service_excess_advice(const struct service_reader *reader);

#endif
