/* usage: compares a command line that clog has refused with the forms in commands.def, to say what is wrong with it. */
#ifndef CLOG_CMD_TOOL_USAGE_H
#define CLOG_CMD_TOOL_USAGE_H

struct clog_error;

/* A summary of the forms of a command, or of one of its verbs. */
struct usage {
	const char *command; /* NULL after the last */
	const char *verb;    /* "" if the command has none */
	const char *text;    /* the first form */
	const char *options; /* all spellings, each between blanks */
	const char *needed;  /* the names of the operands that every form needs, each followed by a blank */
	int operands_max;
};

/* docs/commands.py writes these during the build. */
extern const struct usage usages[];

/* Says in err that there is no such command, and what to use instead. Returns CLOG_USAGE. */
int usage_refuse_command(const char *word, struct clog_error *err);
/* Completes the sentence of a command that has returned CLOG_USAGE for the words after its name. A sentence that only
 * says what is expected gets the cause, and one that only names a wrong word gets what is expected. */
void usage_explain(const char *command, int count, char *const words[], struct clog_error *err);

#endif
