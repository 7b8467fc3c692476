/* clog: the commands of the program, each in a file of its own. */
#ifndef CLOG_CMD_TOOL_CLOG_H
#define CLOG_CMD_TOOL_CLOG_H

#include "base/error/advice.h"

#include <errno.h>

struct target;

/* What a command ends with: main prints the sentence of err, if there is one, and exits. */
enum { CLOG_OK = 0, CLOG_FAILED = 1, CLOG_USAGE = 2 };
/* Only of clog key: there is no such key; its condition has failed; the change may yet happen. */
enum { CLOG_ABSENT = 3, CLOG_MISMATCH = 4, CLOG_UNKNOWN = 5 };

/* A command takes its own words, argv[0] being the command's, and gives one of these. It prints what was asked for to
 * stdout. Uses syntax_next. Those that ask a server are told which. */
int clog_cert(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_cluster(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_raise(const struct target *target, int argc, char *argv[], struct clog_error *err);    /* clog cluster raise */
int clog_override(const struct target *target, int argc, char *argv[], struct clog_error *err); /* and override */
int clog_ids(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_compression(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_verify(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_restore(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_recover(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_member(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_transfer(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_append(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_read(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_reader(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_queue(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_tail(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_key(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_key_lock(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_log(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_topic(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_group(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_trim(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_retain(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_status(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_report(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_token(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_acl(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_backup(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_history(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_spool(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_bench(const struct target *target, int argc, char *argv[], struct clog_error *err);
int clog_mount(const struct target *target, int argc, char *argv[], struct clog_error *err);

/* Prints the sentence to stderr. Its control bytes become question marks, and a terminal gets the rest escaped. */
void clog_say(struct clog_error *err);
/* The same for a sentence that is no error. It first erases the line of progress. */
void clog_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Calls clog_error_set(err, code, format, ...), and gives CLOG_FAILED. */
#define clog_fail(...) (clog_error_set(__VA_ARGS__), CLOG_FAILED)
/* Warns on stderr if the text has an ambiguous size or time, such as 1.000MB. */
void clog_warn_of_amounts(const char *text);

/* The name of the command that runs, for hints at its help; "" before one does. */
extern const char *clog_command;
/* Words to follow a command that a message suggests, which would else reach another cluster; or "". */
extern const char *clog_same_server;
/* Says in err what is wrong with the words. A hint at the command's help follows in the end. Gives CLOG_USAGE. */
#define clog_refuse(err, ...) clog_refuse_as(err, REFUSAL_USAGE, __VA_ARGS__)
/* The same with one of the names REFUSAL_USAGE_*, by which usage_explain adds the command's form. */
#define clog_refuse_as(...) clog_usage(clog_error_as(__VA_ARGS__))
/* The same without the hint, for a sentence that says how to correct them. */
#define clog_correct(err, ...) clog_usage(clog_error_advised(err, -EINVAL, __VA_ARGS__))
static inline int clog_usage(int error)
{
	return CLOG_USAGE;
}
/* Says in err that the command takes no further argument such as this one. Gives CLOG_USAGE. */
int clog_refuse_extra(const char *word, struct clog_error *err);
/* The same for a word that may have been meant as the log, where only --log can name one. */
int clog_refuse_log(const char *word, struct clog_error *err);
/* Says in err which option getopt_long did not take, when it gave '?' or ':', with opterr 0 and a leading ':' in its
 * short options. Gives CLOG_USAGE. */
int clog_refuse_option(int found, char *const argv[], struct clog_error *err);

#endif
