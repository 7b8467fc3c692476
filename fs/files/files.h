/* The kinds of files in the mount: each source answers the requests for its kind. */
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

/* ---- admin.c: what changes the log and the cluster ---- */

/* Does what a text says, and answers the write, whose request may be NULL. */
void admin_write(struct fs *fs, const struct write *write, const char *data, size_t size);
/* Gets the outcome of the two calls below, now or later, and answers the write of that size. The caller keeps the
 * write's handle until then. */
typedef void (*admin_cb)(struct handle *handle, fuse_req_t req, size_t size, int status);
/* As admin_write. */
void admin_write_then(struct fs *fs, const struct write *write, const char *data, size_t size, admin_cb then);
/* Finds out whether that would succeed for a retention or a delivery, and changes no setting. */
void admin_try(struct fs *fs, const struct write *write, const char *data, size_t size, admin_cb then);
/* Whether a text can be written to retention, or to a reader's delivery. */
bool admin_is_valid(const struct write *write, const char *data, size_t size);
#define ADMIN_TEXT_SIZE 512u /* bytes of what may be written, its NUL included: more is nothing that is understood */
/* Sets the access list, which is copied; with `tries` it only checks that the opener may. then() as above. */
void admin_set_list(struct handle *handle, fuse_req_t req, const char *text, size_t size, bool tries, admin_cb then);
/* Removes a member. */
void admin_remove(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
/* Create and remove a log. */
void admin_create_log(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
void admin_remove_log(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
/* Creates or removes a reader. */
void admin_change_reader(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, bool create);
/* Takes the access list away. */
void admin_remove_list(struct fs *fs, fuse_req_t req);

/* ---- draft.c: acl, retention and delivery, which programs replace in pieces, or delete first ---- */

bool draft_is(enum node_kind kind);
/* Open such a file to write; one that draft_delete has hidden is created. */
void draft_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void draft_create(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* False when the file was not opened to write. */
bool draft_read(struct fs *fs, fuse_req_t req, size_t size, off_t position, const struct fuse_file_info *file);
void draft_write(struct fs *fs, const struct write *write);
/* Why what was written may be whole: a process has closed the file, or synced it, or the last has closed it. */
enum draft_end { DRAFT_CLOSED, DRAFT_SYNCED, DRAFT_RELEASED };
/* Puts a text in force that is whole, and answers the request. */
void draft_end(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file, enum draft_end end);
/* The caller opens such a file to read. */
void draft_read_by(struct fs *fs, fuse_req_t req);
/* Answers and returns true where the text stays: a caller that deletes the file only to create it again finds it gone,
 * and one that /proc hides is refused. */
bool draft_delete(struct fs *fs, fuse_req_t req, uint64_t node);
/* Forgets a deletion that no creation has followed in time. */
void draft_forget_deletion(struct fs *fs, struct mover *mover);
/* Whether the caller was the last to write to such a file. */
bool draft_is_written_by(const struct fs *fs, fuse_req_t req);
/* Whether the caller's process has the file open to write, and has set no list through it. */
bool draft_is_open_in(const struct fs *fs, fuse_req_t req, uint64_t node);
bool draft_is_gone(const struct fs *fs, fuse_req_t req, uint64_t node);

/* ---- claim.c: names that are created in records/ ---- */

void claim_create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
                  struct fuse_file_info *file);
int claim_write(struct fs *fs, const struct write *write);

/* ---- append.c ---- */

/* Sets what the reader of append or lines gets: what was acknowledged last. */
void acknowledgement_set(struct handle *handle, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Answers a read with what the reader has not had of it, and at most size bytes. */
void acknowledgement_answer(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                            const struct fuse_file_info *file);

void append_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
int append_write(struct fs *fs, const struct write *write);

/* ---- due.c: names that are created in due/. append.c takes their writes and reads ---- */

#define DUE_ATTRIBUTES_SIZE 128U /* bytes: more than a record's attributes with only a due time take */

void due_create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
                struct fuse_file_info *file);
/* Opens such a file once more, by /proc. */
void due_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* Encodes the attributes of a record that is written to it. */
struct service_bytes due_attributes(const struct handle *handle, char room[static DUE_ATTRIBUTES_SIZE]);

/* ---- help.c ---- */

/* What status/help says. Logs and readers have links to it, which grep -r does not follow. */
extern const char help_of_mount[];

/* ---- lines.c ---- */

void lines_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
int lines_write(struct fs *fs, const struct write *write);
/* An end has come. Returns false if it has nothing to do: there is no unfinished line, or it is the close of a process
 * that did not write it. */
bool lines_begin_end(const struct fs *fs, const struct write *write);
/* The caller of that end has died before lines_end could take it. */
void lines_abandon_end(const struct fs *fs, const struct write *write);
/* The last close: appends a line whose writer's close has not. Answers the request. */
void lines_release(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file);
/* Ends an unfinished line: it is appended, and the request answered after its commit. */
int lines_end(struct fs *fs, const struct write *write);

/* ---- records.c ---- */

/* The offset that a name in records/ stands for; false when it is none. */
bool records_offset(const char *name, uint64_t *offset);
void records_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
void records_attr(struct fs *fs, fuse_req_t req, uint64_t node);
void records_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* Answer for the extended attributes of a record: what the log knows of it, and those of xattr.h. */
void records_list_xattr(struct fs *fs, fuse_req_t req, uint64_t node, size_t size);
void records_xattr(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, size_t size);
void records_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                  const struct fuse_file_info *file);

/* ---- stream.c ---- */

/* Where a large read has ended, and what is read ahead from there. */
struct stream_ahead {
	uint32_t log;
	uint64_t position;
	uint64_t until_ms;              /* of the loop's clock; 0: the place is free */
	struct stream_request *request; /* NULL: nothing is read ahead */
	struct timer timer;             /* drops the request at until_ms */
};
#define STREAM_AHEAD_COUNT 8
#define STREAM_OPENS_MAX 4096u /* open streams of a mount that keep their inode number (stream_inode.h) */

/* Drops all pieces that were read ahead. */
void stream_finish(struct fs *fs);
/* With file->keep_cache the kernel caches it. Returns as reply_open. */
bool stream_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* Whether a read fills the kernel's cache. */
bool stream_is_paged(const struct fuse_file_info *file);
void stream_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                 const struct fuse_file_info *file);

/* ---- since.c ---- */

void since_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);

/* ---- follow.c ---- */

void follow_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void follow_read(struct fs *fs, fuse_req_t req, size_t size, off_t position, const struct fuse_file_info *file);
void follow_poll(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file);
/* Makes all programs that wait by poll ask again, when the mount begins or ends. */
void follow_wake_all(struct fs *fs);

/* ---- text.c: small files that are made when they are asked for ---- */

/* Gives the text of a node, which the caller frees. -ENOENT when its member is gone, -ESTALE when its log is,
 * -ENOMEM. */
int text_render(struct fs *fs, uint64_t node, char **text, size_t *size);
/* The same as a principal sees it, from whom the name of a dead-letter log may be hidden. */
int text_render_for(struct fs *fs, uint64_t node, struct auth_principal principal, char **text, size_t *size);
/* The access list that this member knows; empty if there is none. Valid until the loop goes on. */
struct service_bytes text_list(const struct fs *fs);
/* Answers an open with a text from malloc, which it takes over. */
void text_show(fuse_req_t req, uint64_t node, struct auth_principal opener, char *text, size_t size,
               struct fuse_file_info *file);
void text_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void text_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
               const struct fuse_file_info *file);

#endif
