/* guess: finds the option of clogd that the user most likely meant by an unknown one. */
#ifndef CLOG_CMD_OPTIONS_GUESS_H
#define CLOG_CMD_OPTIONS_GUESS_H

#define GUESS_SIZE 64u

/* Returns advice for an unknown option or key, which may have dashes before it and =VALUE after it: a constant, or
 * `advice`. The suggestion gets `dashes` as its prefix. Returns `otherwise` if no other option is close. */
const char *guess_option(const char *typed, const char *dashes, const char *otherwise, char advice[GUESS_SIZE]);

/* Returns advice for an argument that is no option, given the word before it. */
const char *guess_argument(const char *word, const char *before);

#endif
