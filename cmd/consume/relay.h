/* relay: copies the handlers' stderr to clog's, and remembers the last line of each.
 *
 * It is a sidecar. So a handler's background child can write for as long as it likes, also after clog has ended, and a
 * stderr that nobody reads does not block clog. */
#ifndef CLOG_CMD_CONSUME_RELAY_H
#define CLOG_CMD_CONSUME_RELAY_H

#include "cmd/consume/sidecar.h"
#include "service/readers/words.h"

#include <stdint.h>

struct relay {
	struct sidecar sidecar; /* its socket becomes readable when relay_finish can go on */
	uint64_t count;         /* of the streams so far */
	uint64_t asked;         /* the stream that the sidecar is finishing; 0: none */
};

/* As sidecar_start and sidecar_stop. */
int relay_start(struct relay *relay);
void relay_stop(struct relay *relay);

/* Begins a stream. Returns the descriptor to write to, which the caller closes, or a negative errno. */
int relay_open(struct relay *relay, uint64_t *stream);
/* Makes sure that what the stream has had so far is copied, and gives its last line that is not blank. What comes
 * later is still copied. -EAGAIN: call it again, until it gives another result. -EPIPE: the sidecar has died. */
int relay_finish(struct relay *relay, uint64_t stream, char line[SERVICE_FAILURE_SIZE]);

#endif
