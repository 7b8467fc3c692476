/* error: how clog says what went wrong.
 *
 * Every room returns 0 or a negative errno. What touches files or configuration also takes a `struct clog_error *err`
 * (NULL allowed), so that the code and the sentence leave the place of the failure together. Libraries never print;
 * cmd/ prints the sentence, once. */
#ifndef CLOG_BASE_ERROR_ERROR_H
#define CLOG_BASE_ERROR_ERROR_H

#include "base/error/refusal.h"

#include <sys/types.h>

/* Bytes of the longest sentence, its NUL included; a longer one is cut. */
#define CLOG_ERROR_TEXT_SIZE 512

struct clog_error {
	int code; /* negative errno, 0 while nothing went wrong */
	char text[CLOG_ERROR_TEXT_SIZE];
	enum refusal refusal; /* the cause's name; REFUSAL_NONE: it has none beyond its errno */
	bool has_advice;      /* the text ends with the next step (advice.h), so nobody adds another */
};

/* Sets err (if not NULL) to code and the formatted sentence, and returns code, so that a failing function ends with
 * `return clog_error_set(err, -EINVAL, "%s: ...", path);`. */
int clog_error_set(struct clog_error *err, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* The same for a named refusal, whose errno this returns: with a sentence of the caller's, or with the table's. */
int clog_error_as(struct clog_error *err, enum refusal refusal, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
int clog_error_refuse(struct clog_error *err, enum refusal refusal);
/* The same with the usual cause of an errno of the service, or with strerror's words if it has none. */
int clog_error_usual(struct clog_error *err, int code);
/* The same for a failed system call on a path: adds ": " and strerror's words, and the name of clog_error_of_path. */
int clog_error_path(struct clog_error *err, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));
enum refusal clog_error_of_path(int code);

/* Gives an error that is set already this errno and name, unless code is 0. Returns code. */
int clog_error_name(struct clog_error *err, int code, enum refusal refusal);
/* Sets err to the cause with a new sentence, so that its errno and name stay. The two may be the same struct. */
int clog_error_wrap(struct clog_error *err, const struct clog_error *cause, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* The name that an interface sends for an error of the service: its own, or else the usual one of its errno. */
enum refusal clog_error_refusal(const struct clog_error *err);

/* Takes out of a text what editors add to it: a byte-order mark before UTF-8, and carriage returns at the ends of lines, which
 * all become LF. Returns its size then; or -EINVAL with a sentence that names the file and the cause: it is in UTF-16. */
ssize_t clog_error_clean(char *text, size_t size, const char *path, struct clog_error *err);

#endif
