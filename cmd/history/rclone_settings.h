/* rclone_settings: keeps the user's settings from changing what rclone lists, prints and stores for clog.
 *
 * rclone takes each of its hundreds of flags from a variable too, such as RCLONE_MAX_AGE, and every version adds some.
 * So only the variables pass that describe a remote or the connection to it.
 *
 * From version 1.71, a remote can also set flags, as in `global.dry_run = true`, and that beats the command line. An
 * empty variable for that remote and key cancels it. */
#ifndef CLOG_CMD_HISTORY_RCLONE_SETTINGS_H
#define CLOG_CMD_HISTORY_RCLONE_SETTINGS_H

#include "base/buffer/buffer.h"

/* Makes rclone's environment from the user's. `dump` has the output of `rclone config dump`, or is empty. The caller
 * frees the result with free(). Returns nullptr if memory has run out. */
[[nodiscard]] char **rclone_settings_environment(char *const user[], const struct buffer *dump);

#endif
