/* history: copies a log's records into plain zstd files outside the cluster, and reads them back.
 *
 *     PLACE/LOG/CLUSTERID-LOGID/FIRST.TIME/FIRST-LAST.TIME.zst
 *
 * The members know nothing of it: a reader with `keep` holds their retention back until a copy is proven. clog never
 * deletes a file of history, and keeps no manifest, lock or cache. docs/internals/formats.md has the names and bytes.
 *
 *     history_file.h     writes, checks and decodes one file
 *     place.h            stores, fetches and lists files, with place_folder.c or place_rclone.c
 *     rclone_settings.h  keeps the user's settings of rclone from changing what it does for clog
 *     rclone_error.h     finds the cause in rclone's messages
 *     life.h             the files of one life of a log. Their names are the index
 *     lineage.h          notices files and a cluster that have other records at the same offsets
 *     transfer.h         stores or fetches one file on a thread of its own
 *     save.h             `clog history save`, with the rules that make it safe
 *     cut.h              reads the records of one file from the cluster
 *     inventory.h        `clog history check`
 *     playback.h         gives a life's records in order, for cmd/search/past.h
 *     pieces.h           parks a file's records in a temporary file, for a merge of many logs
 *
 * Calls that return an errno use these: -ENOENT for a file that is not there, -EBADMSG for a damaged one, and
 * -EPROTONOSUPPORT for one of a newer version. Any other is a failure of the place, and says nothing about the file. */
#ifndef CLOG_CMD_HISTORY_HISTORY_H
#define CLOG_CMD_HISTORY_HISTORY_H

#include <errno.h>

/* Whether an error shows that a place has no usable file under a name. */
static inline bool history_is_damage(int rc)
{
	return rc == -EBADMSG || rc == -ENOENT;
}

#endif
