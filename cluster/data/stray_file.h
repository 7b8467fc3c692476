/* The file `stray` in the data folder, a cell. It exists once the member has been stray (cluster/members/stray.h). */
#ifndef CLOG_CLUSTER_DATA_STRAY_FILE_H
#define CLOG_CLUSTER_DATA_STRAY_FILE_H

#include "log/log.h"

constexpr size_t STRAY_OVERRIDDEN_MAX = 8; /* a further override replaces the oldest */

/* The numbers are ids of clusters, or 0. */
struct stray_file {
	struct log_cell cell;
	uint64_t own;                              /* this member's, when it became stray */
	uint64_t other;                            /* the one that keeps it stray */
	uint64_t overridden[STRAY_OVERRIDDEN_MAX]; /* those whose calls it ignores, newest first */
};

/* A missing file gives zeros. -EBADMSG or the disk's error, with a sentence. Blocks. */
[[nodiscard]] int stray_file_load(struct stray_file *file, struct log_disk *disk, const char *data,
                                  struct clog_error *err);
/* As log_cell_save. Blocks. */
[[nodiscard]] int stray_file_save(struct stray_file *file, struct log_disk *disk, const char *data,
                                  struct clog_error *err);
/* Moves `other` to the overridden clusters, in memory. */
void stray_file_override(struct stray_file *file);
[[nodiscard]] bool stray_file_overrides(const struct stray_file *file, uint64_t cluster);

#endif
