/* choice: which logs the value of --merge, or a word of `clog history`, stands for. It is a list of these, with commas
 * between them:
 *
 *     orders     the log, and all further partitions of that topic
 *     orders@2   one partition; orders@0 is the log `orders` alone
 *     web*       a shell pattern, which likewise chooses whole topics unless it has an @ */
#ifndef CLOG_CMD_SEARCH_CHOICE_H
#define CLOG_CMD_SEARCH_CHOICE_H

#include "service/logs.h"

struct clog_error;

enum choice { CHOICE_NONE, CHOICE_PATTERN, CHOICE_NAME };

struct choice_item {
	char text[SERVICE_LOG_NAME_SIZE]; /* without a final @0 */
	enum choice kind;
	bool covers_partitions;
};

/* Returns CLOG_OK if the list is valid, or CLOG_USAGE with a sentence that calls it `what`. The other calls need a
 * valid one. */
int choice_check(const char *what, const char *list, struct clog_error *err);
/* Reads the item at *list, and moves *list past it. False at the end. */
bool choice_next(const char **list, struct choice_item *item);
bool choice_matches(const struct choice_item *item, const char *log);
/* How the list chooses a log. A name outranks a pattern. */
enum choice choice_of(const char *list, const char *log);

#endif
