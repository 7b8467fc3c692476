/* suggest: finds the word in commands.def that the user most likely meant by a mistyped one. */
#ifndef CLOG_CMD_TOOL_SUGGEST_H
#define CLOG_CMD_TOOL_SUGGEST_H

#define SUGGEST_SIZE 32u /* the longest word that is compared or suggested, including its NUL */

/* Whether the typed word is clog's word, or what other programs call the same thing. */
bool suggest_means(const char *typed, const char *word);
/* Returns what to do instead of typing a verb or an option that the command lacks, or NULL. The command "clog" stands
 * for the first word. */
const char *suggest_instead(const char *command, const char *typed);

/* The others write the closest word to `nearest`, and fail if none is close or the typed word is correct. */

/* Suggests a command or, for a word that begins with a dash, an option that goes before the command. */
bool suggest_command(const char *typed, char nearest[SUGGEST_SIZE]);
/* Suggests an option of the named command, including its dashes. `typed` may end with =VALUE. */
bool suggest_option(const char *command, const char *typed, char nearest[SUGGEST_SIZE]);
/* Suggests a command's verb, such as `create`, given the words after the command. Returns the mistyped word or NULL. */
const char *suggest_verb(const char *command, int count, char *const words[], char nearest[SUGGEST_SIZE]);

#endif
