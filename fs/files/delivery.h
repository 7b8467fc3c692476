/* delivery: a reader's delivery settings as text: "in_flight=16 timeout=5m attempts=5 dead_letter=failed". */
#ifndef CLOG_FS_FILES_DELIVERY_H
#define CLOG_FS_FILES_DELIVERY_H

#include "service/queue.h"

#define DELIVERY_TEXT_SIZE 160 /* bytes of the longest text, its NUL included */
/* A sentence of what may be written. */
extern const char delivery_allowed[];

struct delivery {
	struct service_delivery settings;    /* without dead_letter, */
	char dead_letter[SERVICE_NAME_SIZE]; /* which is named here; "" for none */
};

/* Reads a text: each setting at most once, at least one, in any order; or "default". What is left out has its default.
 * -EINVAL with a sentence for anything else. */
int delivery_parse(struct delivery *delivery, const char *text, struct clog_error *err);
/* Writes the text that gives the same again. A dead-letter log without a name is shown as "?". */
void delivery_print(const struct delivery *delivery, char text[static DELIVERY_TEXT_SIZE]);

#endif
