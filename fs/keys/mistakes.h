/* mistakes: warns in status/errors of writes to keys/ that succeed, but probably do not do what was meant. */
#ifndef CLOG_FS_KEYS_MISTAKES_H
#define CLOG_FS_KEYS_MISTAKES_H

#include "fs/keys/private.h"

/* A shell with `set -C` has created the name in a drop folder. */
void mistakes_of_noclobber(struct fs *fs, uid_t user, uint32_t log, const struct service_key_name *name);
/* A name is created in a drop folder without O_EXCL, as by a shell's >. If the log has no reader, a key was meant. */
void mistakes_of_drop(struct fs *fs, uid_t user, uint32_t log, const struct service_key_name *name);
/* The file is being written at that position. */
void mistakes_of_write(struct fs *fs, struct key_file *file, uint64_t position);
/* The file's commit has succeeded. Call it before the file gets its new version. */
void mistakes_of_commit(struct fs *fs, const struct key_file *file, const struct key_change *change);

#endif
