/* relay: copies the handlers' stderr to clog's, and finds the reason of a failure in each (reason.h).
 *
 * The copying runs in a separate process, a sidecar. So a handler's background child can write for as long as it likes,
 * even after clog has ended, and a stderr that nobody reads does not block clog. */
#ifndef CLOG_CMD_CONSUME_RELAY_H
#define CLOG_CMD_CONSUME_RELAY_H

#include "cmd/consume/sidecar.h"
#include "service/readers/words.h"

#include <stdint.h>

struct relay {
	struct sidecar sidecar; /* its socket becomes readable when relay_finish can make progress */
	uint64_t count;         /* streams opened so far; also the number of the latest */
	uint64_t asked;         /* the stream whose reason was requested and has not arrived; 0: none */
};

/* Start and stop the relay's process. Start it before clog starts a thread. */
int relay_start(struct relay *relay);
void relay_stop(struct relay *relay);

/* Opens a stream for one handler's stderr. Returns a descriptor, which the caller closes, or a negative errno. */
int relay_open(struct relay *relay, uint64_t *stream);
/* Ensures that the stream's output so far is copied, and gets its reason. Later output is still
 * copied. Returns -EAGAIN if it must be called again, and -EPIPE if the sidecar has died. */
int relay_finish(struct relay *relay, uint64_t stream, char line[SERVICE_FAILURE_SIZE]);

#endif
