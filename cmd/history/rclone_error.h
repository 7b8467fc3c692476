/* rclone_error: fits rclone's error into a sentence without losing its cause. Depending on the store and the version,
 * the cause stands at the beginning, in the middle or at the end, among paths and ids that are longer than it. */
#ifndef CLOG_CMD_HISTORY_RCLONE_ERROR_H
#define CLOG_CMD_HISTORY_RCLONE_ERROR_H

#include <stddef.h>

constexpr size_t RCLONE_ERROR_SIZE_MAX = 240; /* bytes of a result, without its NUL */

/* Gives the last message in rclone's stderr as one line, without its time and the ids of requests. Changes the text,
 * and returns a part of it. */
const char *rclone_error_find(char *text);
/* Replaces the middle of a text with "...", if that is needed to leave it at most size_max bytes, which is at least 3.
 * Returns text. */
char *rclone_error_shorten(char *text, size_t size_max);

#endif
