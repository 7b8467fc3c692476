/* admin_text: turns the text that is written to a settings file into a command, which admin.c then runs. */
#ifndef CLOG_FS_FILES_ADMIN_TEXT_H
#define CLOG_FS_FILES_ADMIN_TEXT_H

#include "fs/private.h"

/* Copies the written bytes without their final newline. False if they are too many, or contain a NUL. */
bool admin_text_take(const char *data, size_t size, char text[static ADMIN_TEXT_SIZE]);
/* Replaces all that stands between words with one blank: ends of lines, tabs, byte-order marks, quotation marks, commas
 * and comments. */
void admin_text_tidy(const char *text, char words[static ADMIN_TEXT_SIZE]);
/* Whether a text is only a comment. A program that writes line by line sends that in a write of its own. */
bool admin_text_is_comment(const char *text, const char *words);
/* Whether the write comes by `>>`, which changes the settings that it names and keeps the others. */
bool admin_text_adds(const struct write *write);
/* Makes a command of a tidy text. If that is invalid, *allowed says what may be written, and err may say what is
 * wrong. */
bool admin_text_parse(const struct write *write, const char *text, struct service_command *command,
                      const char **allowed, struct clog_error *err);
/* Parses a tidy text for `delivery`, and gives the name of its dead-letter log. */
bool admin_text_delivery(const char *text, bool keeps, struct service_command *command,
                         char name[SERVICE_LOG_NAME_SIZE], struct clog_error *err);

#endif
