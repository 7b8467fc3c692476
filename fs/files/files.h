/* The kinds of files in the mount. Each source file answers the requests for one kind. */
#ifndef CLOG_FS_FILES_FILES_H
#define CLOG_FS_FILES_FILES_H

#define FUSE_USE_VERSION 314

#include "fs/core/timer.h"
#include "fs/node.h"

#include <fuse_lowlevel.h>

struct fs;
struct handle;
struct mover;
struct write;

/* ---- admin.c: requests that change a log's settings or the cluster ---- */

/* Runs the command that a text written to a settings file asks for, and answers the write. write->req may be NULL. */
void admin_write(struct fs *fs, const struct write *write, const char *data, size_t size);
/* Receives the outcome of an administrative write, now or later, and must answer the request, which wrote `size` bytes.
 * The code that started the write must hold a reference to the handle until then. */
typedef void (*admin_cb)(struct handle *handle, fuse_req_t req, size_t size, int status);
/* As admin_write, but passes the outcome to then() instead of answering the request. */
void admin_write_then(struct fs *fs, const struct write *write, const char *data, size_t size, admin_cb then);
/* A dry run of admin_write_then for retention or delivery: reports whether it would succeed, and changes nothing. */
void admin_try(struct fs *fs, const struct write *write, const char *data, size_t size, admin_cb then);
/* Whether a text is valid for the file of this write, which is `retention` or a reader's `delivery`. */
bool admin_is_valid(const struct write *write, const char *data, size_t size);
#define ADMIN_TEXT_SIZE 512u /* bytes for a written setting, with the NUL; no valid text is longer */
/* Sets the access list to a copy of text, or with `tries` only checks the opener's right. then() gets the outcome. */
void admin_set_list(struct handle *handle, fuse_req_t req, const char *text, size_t size, bool tries, admin_cb then);
/* Handles an rmdir in cluster/, which removes that member from the cluster. */
void admin_remove(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
/* Handle mkdir and rmdir in the top folder, which create and remove a log. */
void admin_create_log(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
void admin_remove_log(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
/* Handles mkdir (create is true) or rmdir in readers/. */
void admin_change_reader(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, bool create);
/* Removes the cluster's access list, and answers the request. */
void admin_remove_list(struct fs *fs, fuse_req_t req);

/* ---- draft.c: acl, retention and delivery, which programs replace in pieces, or delete first ---- */

bool draft_is(enum node_kind kind);
/* Open acl, retention or delivery for writing. draft_create is for a caller to whom the file appears deleted. */
void draft_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void draft_create(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, mode_t mode,
                  struct fuse_file_info *file);
/* Answers a read of a file that was opened for writing. For any other, returns false without an answer. */
bool draft_read(struct fs *fs, fuse_req_t req, size_t size, off_t position, const struct fuse_file_info *file);
void draft_write(struct fs *fs, const struct write *write);
/* The events after which a written text may be complete: close(2), fsync(2), or the release after the last close. */
enum draft_end { DRAFT_CLOSED, DRAFT_SYNCED, DRAFT_RELEASED };
/* Handles a close, fsync or release: applies the written text if it is complete, and answers the request. */
void draft_end(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, enum draft_end end);
/* Notes that the caller opens acl, retention or delivery for reading, so its later unlink is part of a move. */
void draft_read_by(struct fs *fs, fuse_req_t req);
/* Answers an unlink that leaves the text in effect, and returns true: the file only appears deleted to a program that
 * will create it again, and a caller that /proc hides is refused. Returns false for all other callers. */
bool draft_delete(struct fs *fs, fuse_req_t req, uint64_t node);
/* Makes a file visible again to a process that deleted it and has not created it anew in time, and logs a warning. */
void draft_forget_deletion(struct fs *fs, struct mover *mover);
/* Whether the caller made the mount's most recent write to an acl, retention or delivery file. */
bool draft_is_written_by(const struct fs *fs, fuse_req_t req);
/* Whether the caller's process has this file open for writing, and has not set an access list through it yet. */
bool draft_is_open_in(const struct fs *fs, fuse_req_t req, uint64_t node);
bool draft_is_gone(const struct fs *fs, fuse_req_t req, uint64_t node);

/* ---- claim.c: names that are created in records/ ---- */

void claim_create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
                  struct fuse_file_info *file);
int claim_write(struct fs *fs, const struct write *write);

/* ---- once.c: names that are created in once/ ---- */

extern const struct handle_type handle_once;
void once_create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
                 struct fuse_file_info *file);
int once_write(struct fs *fs, const struct write *write);
/* Whether the open file may be truncated to that size. If not, the request is answered. */
bool once_truncate(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, uint64_t size);
void once_end(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, enum draft_end end);

/* ---- append.c ---- */

/* Sets the text that a read of an open `append` or `lines` returns, which describes the last acknowledged write. */
void acknowledgement_set(struct handle *handle, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Answers a read of `append` or `lines` with the unread rest of the last acknowledgement, at most `size` bytes. */
void acknowledgement_answer(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                            const struct fuse_file_info *file);

void append_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
int append_write(struct fs *fs, const struct write *write);

/* ---- due.c: names that are created in due/. append.c takes their writes and reads ---- */

#define DUE_ATTRIBUTES_SIZE 128U /* enough bytes for a record's attributes that have only a due time */

void due_create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
                struct fuse_file_info *file);
/* Reopens a file in due/ that is already open, as through /proc/PID/fd. */
void due_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* Encodes the open file's due time into `room`, as the attributes for a record that is written to it. */
struct service_bytes due_attributes(const struct handle *handle, char room[static DUE_ATTRIBUTES_SIZE]);

/* ---- help.c ---- */

/* The text of status/help. The folders of logs and readers have symbolic links to it, which grep -r does not follow. */
extern const char help_of_mount[];

/* ---- lines.c ---- */

void lines_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
int lines_write(struct fs *fs, const struct write *write);
/* Call at a close or fsync of `lines`. Returns false if there is nothing to append: no line is unfinished, or the
 * process that closes did not write it. */
bool lines_begin_end(const struct fs *fs, const struct write *write);
/* Call if the process that closed `lines` has died before lines_end could append its unfinished line. */
void lines_abandon_end(const struct fs *fs, const struct write *write);
/* Handles the last close of `lines`: appends an unfinished line that is still left, and answers the request. */
void lines_release(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file);
/* Appends the unfinished line as a record, and answers the request after the commit. */
int lines_end(struct fs *fs, const struct write *write);

/* ---- records.c ---- */

/* Parses a file name in records/ as an offset. Returns false if it is not a valid one. */
bool records_offset(const char *name, uint64_t *offset);
void records_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
void records_attr(struct fs *fs, fuse_req_t req, uint64_t node);
void records_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* Answer listxattr and getxattr for a record: its offset, term and the like, and the attributes of xattr.h. */
void records_list_xattr(struct fs *fs, fuse_req_t req, uint64_t node, size_t size);
void records_xattr(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, size_t size);
void records_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                  const struct fuse_file_info *file);

/* ---- stream.c ---- */

/* The position where a large read of a stream ended, and the data that is being read ahead from there. */
struct stream_ahead {
	uint32_t log;
	uint64_t position;
	uint64_t until_ms;              /* when this entry expires, by the loop's clock; 0: it is unused */
	struct stream_request *request; /* NULL: nothing is read ahead */
	struct timer timer;             /* drops the request at until_ms */
};
#define STREAM_AHEAD_COUNT 8   /* readers of streams that get read-ahead at once; others read without it */
#define STREAM_OPENS_MAX 4096u /* limit on open streams whose inode number survives a trim (stream_inode.h) */

/* Drops all pieces that were read ahead. */
void stream_finish(struct fs *fs);
/* Answers an open of a stream or a part; file->keep_cache enables the page cache. False: no release will follow. */
bool stream_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* Whether this read comes from the kernel's page cache, and not directly from a read(2). */
bool stream_is_paged(const struct fuse_file_info *file);
void stream_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                 const struct fuse_file_info *file);

/* ---- since.c ---- */

void since_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);

/* ---- follow.c ---- */

void follow_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void follow_read(struct fs *fs, fuse_req_t req, size_t size, off_t position, const struct fuse_file_info *file);
void follow_poll(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file);
/* Wakes all programs that poll a `follow` file, so that they poll again. Called at a hand-over and at a stop. */
void follow_wake_all(struct fs *fs);

/* ---- text.c: small files whose content is generated on demand ---- */

/* Generates the content of a text file; the caller frees *text. Returns -ENOENT if the node's member is gone, -ESTALE
 * if its log is gone, or -ENOMEM. */
int text_render(struct fs *fs, uint64_t node, char **text, size_t *size);
/* As text_render, for one user: the name of a dead-letter log may be hidden from that user. */
int text_render_for(struct fs *fs, uint64_t node, struct auth_principal principal, char **text, size_t *size);
/* Returns this member's copy of the access list, empty if there is none. Valid until control returns to the loop. */
struct service_bytes text_list(const struct fs *fs);
/* Answers an open with a file whose content is `text`. Takes ownership of the text, which must come from malloc. */
void text_show(fuse_req_t req, uint64_t node, struct auth_principal opener, char *text, size_t size,
               struct fuse_file_info *file);
void text_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void text_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
               const struct fuse_file_info *file);

#endif
