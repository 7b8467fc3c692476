/* suggest: the word of commands.def that a mistyped one most likely stands for. */
#ifndef CLOG_CMD_TOOL_SUGGEST_H
#define CLOG_CMD_TOOL_SUGGEST_H

#include <stdbool.h>

#define SUGGEST_SIZE 32u /* bytes of a word that is compared or suggested, its NUL included */

/* Each function gives the nearest word, and fails if none is near, or if the typed one is right. */

/* A command, or for a word with a dash an option that goes before the command. */
bool suggest_command(const char *typed, char nearest[SUGGEST_SIZE]);
/* An option of the command with that name, with its dashes. The typed one may be followed by =VALUE. */
bool suggest_option(const char *command, const char *typed, char nearest[SUGGEST_SIZE]);
/* The second word of a command that needs one, for the words after the command. Returns the mistyped one, or NULL. */
const char *suggest_verb(const char *command, int count, char *const words[], char nearest[SUGGEST_SIZE]);

#endif
