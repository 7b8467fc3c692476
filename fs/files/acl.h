/* acl: keeps a failed replacement of the access list from leaving the cluster without one.
 *
 * Many programs replace a file by removing it and creating it again, and some remove it after a failed copy. The mount
 * delays the removal only for the programs that it knows (movers.h). For all others:
 *
 * 1. Unlinking `acl` removes the list, and the mount remembers it for ACL_REMEMBER_MS.
 * 2. Meanwhile the remover can create the file, also with O_EXCL.
 * 3. The old list is restored *before* the remover opens or creates the file, or its user writes to it. So the rest is
 *    an ordinary overwrite, and whatever fails in it leaves the old list.
 * 4. If restoring fails, so does that call, and the mount keeps trying until there is a list.
 * 5. A process that has created the file, or has changed its mode while it was open, is copying. If it unlinks the file
 *    before its list is in effect, it is cleaning up, and is refused once (EPERM). chmod succeeds without effect. */
#ifndef CLOG_FS_FILES_ACL_H
#define CLOG_FS_FILES_ACL_H

#include "fs/private.h"

#define ACL_REMEMBER_MS 10000U

/* Handles an unlink of the `acl` file, and answers it. The caller's rights have been checked. */
void acl_unlink(struct fs *fs, fuse_req_t req);
/* Whether this caller has just removed the access list. If so, its lookups of `acl` need a probe of its system call. */
bool acl_is_remover(const struct fs *fs, pid_t caller);
/* Whether the caller's lookup of `acl` must fail with ENOENT, because it has just removed the file. */
bool acl_is_gone(const struct fs *fs, fuse_req_t req);

/* Continues an open or write of `acl` after the old list is restored, or fails it if status is not 0. */
typedef void (*acl_resume_cb)(struct fs *fs, const struct write *call, int status);
/* Restores a just removed access list before an authorized call on `acl` (rule 3). call->data is NULL except for a
 * write. Returns true if it has taken over the call: resume() then runs now or later, unless the caller dies. */
bool acl_restore_before(struct fs *fs, const struct write *call, acl_resume_cb resume);

/* Notes that the caller is copying a file onto `acl`, so that its clean-up after a failure cannot remove the list. */
void acl_note_copy(struct fs *fs, fuse_req_t req);
/* Call after this mount has set a new access list: forgets the removed one, and the caller's copy. req may be NULL. */
void acl_note_set(struct fs *fs, fuse_req_t req);

void acl_forget(struct fs *fs);
int acl_save(struct fs *fs);
int acl_load(struct fs *fs);

#endif
