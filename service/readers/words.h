/* A worker's answers for a record, which are the same in every interface. A part of queue.h. */
#ifndef CLOG_SERVICE_READERS_WORDS_H
#define CLOG_SERVICE_READERS_WORDS_H

#include <stddef.h>
#include <stdint.h>

struct clog_error;

#define SERVICE_FAILURE_SIZE 201u /* bytes of a failure's reason, the NUL included; a longer one is cut */
/* The answers that service_word_parse accepts, for error messages. */
#define SERVICE_WORDS_SYNTAX \
	"ok, working, release, release TIME [REASON], retry TIME [REASON], retry later [REASON] or fail [REASON]"

enum service_word_kind {
	SERVICE_WORD_OK,      /* the record is handled */
	SERVICE_WORD_WORKING, /* restarts the timeout */
	SERVICE_WORD_RELEASE, /* the record comes again after the pause, and no attempt is counted */
	SERVICE_WORD_RETRY,   /* a failed attempt */
	SERVICE_WORD_FAIL,    /* a failed attempt, and the last one if the reader has a dead-letter log */
};
/* The name of each kind of answer, such as "ok", indexed by enum service_word_kind. */
extern const char *const service_word_names[];

struct service_word {
	enum service_word_kind kind;
	/* The pause before the next delivery. 0 means the reader's own pause for RETRY, and none for RELEASE. */
	uint64_t pause_ns;
	char reason[SERVICE_FAILURE_SIZE]; /* RETRY, FAIL, RELEASE with a pause: from service_failure_copy, or empty */
};

/* Parses a worker's answer. White space may surround it, and a reason is all the rest of the text. `retry` alone means
 * `retry later`, and `retry 0` gives a pause of 1 ns. `release 0` is `release`. -EINVAL with a sentence. */
int service_word_parse(struct service_word *word, const char *text, size_t size, struct clog_error *err);

/* Sanitises arbitrary bytes into a failure's reason: one line of valid UTF-8, without control characters or surrounding
 * white space. It still needs quoting for JSON or HTML. */
void service_failure_copy(char reason[SERVICE_FAILURE_SIZE], const void *text, size_t size);

#endif
