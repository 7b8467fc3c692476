/* error: how clog says what went wrong.
 *
 * Every room returns 0 or a negative errno. What touches files or configuration also takes a `struct clog_error *err`
 * (NULL allowed), so that the code and the sentence leave the place of the failure together. Libraries never print;
 * cmd/ prints the sentence, once. */
#ifndef CLOG_BASE_ERROR_ERROR_H
#define CLOG_BASE_ERROR_ERROR_H

#include <sys/types.h>

/* Bytes of the longest sentence, its NUL included; a longer one is cut. */
#define CLOG_ERROR_TEXT_SIZE 512

struct clog_error {
	int code; /* negative errno, 0 while nothing went wrong */
	char text[CLOG_ERROR_TEXT_SIZE];
};

/* Sets err (if not NULL) to code and the formatted sentence, and returns code, so that a failing function ends with
 * `return clog_error_set(err, -EINVAL, "%s: ...", path);`. */
int clog_error_set(struct clog_error *err, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Takes out of a text what editors add to it: a byte-order mark before UTF-8, and carriage returns at the ends of lines, which
 * all become LF. Returns its size then; or -EINVAL with a sentence that names the file and the cause: it is in UTF-16. */
ssize_t clog_error_clean(char *text, size_t size, const char *path, struct clog_error *err);

#endif
