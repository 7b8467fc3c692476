/* draft: an open acl, retention or delivery, as draft.c and draft_settings.c share it. */
#ifndef CLOG_FS_FILES_DRAFT_H
#define CLOG_FS_FILES_DRAFT_H

#include "base/buffer/buffer.h"
#include "fs/private.h"

/* Bits of keep_file.value, besides O_APPEND: a close does not have the flags. 0.4.0 ignores them. */
#define DRAFT_REDIRECTED (UINT64_C(1) << 32) /* its opener has closed a descriptor before the first write */
#define DRAFT_GATHERS (UINT64_C(1) << 33)    /* the last write waits for further lines */
#define DRAFT_SEPARATE (UINT64_C(1) << 34)   /* its writer sends one text after another */
#define DRAFT_WAS_DIRTY (UINT64_C(1) << 35)  /* during a hand-over: 0.4.0 would take a dirty delivery for a list */

/* Invariants, which are asserted when a write begins to wait and when a close applies the text:
 *
 * - Only a text that is dirty (handle.kept) and not spoiled waits for its close.
 * - A close applies no text that is spoiled or lost. */
struct draft {
	struct handle handle;
	char *shown; /* to its reader: the text as it was when the file was opened */
	size_t shown_size;
	struct buffer text; /* what was written since */
	struct writers writers;
	bool spoiled;         /* a write was refused: what is there is not the whole text */
	bool lost;            /* likewise: the text went with the process that had it, and closes fail */
	bool is_applied;      /* a list of its own has gone to the cluster */
	int refusal;          /* the error that has spoiled gathered lines, if this process has given it; else 0 */
	uint32_t quiet_ticks; /* since the last write was answered */
	struct timer pause;   /* counts them */
};

/* ---- draft.c ---- */

/* Adds a piece to what was written; at the beginning, the text begins anew. -EMSGSIZE, -ENOMEM. */
int draft_add(struct draft *draft, const struct write *write, size_t size_max);
/* Gives the reason of a refusal in an event. */
void draft_refuse(const struct draft *draft, size_t size, const char *reason);
/* An admin_cb that answers the request, and ends one use of the handle. */
void draft_answer(struct handle *handle, fuse_req_t req, size_t size, int status);

/* ---- draft_settings.c: retention and delivery ---- */

/* Whether the write will wait for the close, whoever makes it. */
bool draft_settings_line_goes_on(const struct write *write);
void draft_settings_write(struct draft *draft, const struct write *write);
/* Puts the text in force, and answers the request, which may be NULL. */
void draft_settings_apply(struct draft *draft, fuse_req_t req);
/* Answers a close as that would, and changes nothing. */
void draft_settings_try(struct draft *draft, fuse_req_t req);
/* Its opener has closed a descriptor, and no text was applied. */
void draft_settings_opener_closed(struct draft *draft);
/* Ends a gathered text once its writer has fallen silent. */
void draft_settings_await_pause(struct draft *draft);

#endif
