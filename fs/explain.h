/* explain: writes the line in status/errors for a request that fails, or that is probably a mistake.
 *
 * reply_refusal calls explain_answer for every error, so none goes unexplained. The request gets the first of:
 *
 * 1. the cause that was passed to reply_refusal;
 * 2. the sentence of the limit that has just refused its user (pools.h);
 * 3. no further line, if explain_note has written one while the request was the current one;
 * 4. the sentence of the access check that has just failed;
 * 5. the usual cause of that error for that operation and file (reasons.h).
 *
 * The advice from reasons.h follows, except after explain_note without an error, and after reply_refusal_of. */
#ifndef CLOG_FS_EXPLAIN_H
#define CLOG_FS_EXPLAIN_H

#include "base/auth/auth.h"

#include <stdint.h>
#include <sys/types.h>

struct fs;
struct fuse_req;

/* The request that was last served, or taken from its wait. It is the one that gets an answer next. */
struct current {
	uint64_t node;
	uint32_t opcode;
	uid_t uid;
	const char *name; /* in the folder `node`; NULL if the request has none, or has waited */
	bool is_explained;
	bool has_advice;                /* its cause ends with the next step */
	const struct fuse_req *focused; /* of wait_focus */
};

/* What a mount remembers between a cause and its answer. */
struct explain {
	char denial[AUTH_REFUSAL_SIZE]; /* of the last access check that has failed; empty once it is used */
	uid_t denied;
	uint64_t made;  /* the subject of the name that the last request has tried to make, */
	pid_t maker;    /* its caller, */
	bool is_unmade; /* and whether it was refused */
};

/* Writes the line for a request's error. `cause` may be NULL. */
void explain_answer(struct fuse_req *req, int error, const char *cause);
/* Writes a line ahead of the answer, for a refusal that may have no request any more, such as a late commit. The cause
 * may be NULL, and so may the path if it is that of the node. */
void explain_note(struct fs *fs, uid_t user, uint64_t node, const char *path, int error, const char *cause);
/* Warns of a request that has succeeded, but is probably a mistake. `name` is one in the folder `node`, or NULL. The
 * line replaces the user's earlier one with the same format and log, so that a busy program pushes out no refusal. */
__attribute__((format(printf, 5, 6))) void explain_warn(struct fs *fs, uid_t user, uint64_t node, const char *name,
                                                        const char *format, ...);
/* A request looks this name up. That settles an earlier miss: it either finds the name, or gets a new line. */
void explain_seeking(struct fuse_req *req, uint64_t folder, const char *name);
/* A request is about to make this name, so the failed lookup before it was no mistake. */
void explain_making(struct fuse_req *req, uint64_t folder, const char *name);

#endif
