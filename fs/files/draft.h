/* draft: an open acl, retention or delivery, as draft.c and draft_settings.c share it. */
#ifndef CLOG_FS_FILES_DRAFT_H
#define CLOG_FS_FILES_DRAFT_H

#include "base/buffer/buffer.h"
#include "fs/private.h"

/* Flags in a draft's keep_file.value, besides O_APPEND, which a close request lacks. 0.4.0 ignores them. */
#define DRAFT_REDIRECTED (UINT64_C(1) << 32) /* the opener closed a descriptor before the first write, as shells do */
#define DRAFT_GATHERS (UINT64_C(1) << 33)    /* lines are being collected, to be applied together */
#define DRAFT_SEPARATE (UINT64_C(1) << 34)   /* the writer sends complete texts one after another: apply each */
#define DRAFT_WAS_DIRTY (UINT64_C(1) << 35)  /* replaces `dirty` in a hand-over: 0.4.0 would apply it as an acl */

/* An open acl, retention or delivery. Invariants, asserted when a write begins to wait and a close applies the text:
 *
 * - Only a text that is dirty (handle.kept) and not spoiled waits for its close.
 * - A close applies no text that is spoiled or lost. */
struct draft {
	struct handle handle;
	char *shown; /* the text that reads return: the file's content when it was opened */
	size_t shown_size;
	struct buffer text; /* the text that has been written since the open */
	struct writers writers;
	bool spoiled;         /* a write was refused or its writer killed, so `text` is incomplete */
	bool lost;            /* the written text was lost when clogd crashed, so closes fail */
	bool is_applied;      /* an access list written through this handle has been sent to the cluster */
	int refusal;          /* the error with which this process refused the collected lines, or 0 */
	uint32_t quiet_ticks; /* timer ticks since the last write was answered */
	struct timer pause;   /* counts quiet_ticks, to apply collected lines once the writer pauses */
};

/* ---- draft.c ---- */

/* Appends a write to the draft's text; a write at position 0 starts the text anew. May return -EMSGSIZE or -ENOMEM. */
int draft_add(struct draft *draft, const struct write *write, size_t size_max);
/* Reports why a write or a close was refused, in a warning event and in status/errors. */
void draft_refuse(const struct draft *draft, size_t size, const char *reason);
/* An admin_cb that answers the request, and drops one reference to the handle. */
void draft_answer(struct handle *handle, fuse_req_t req, size_t size, int status);

/* ---- draft_settings.c: retention and delivery ---- */

/* Whether this write to `retention` ends in an unfinished line, which is not applied yet whoever the writer is. */
bool draft_settings_line_goes_on(const struct write *write);
void draft_settings_write(struct draft *draft, const struct write *write);
/* Applies the written settings, and answers the request, which may be NULL. */
void draft_settings_apply(struct draft *draft, fuse_req_t req);
/* A dry run of draft_settings_apply: answers the close with the same outcome, but changes no setting. */
void draft_settings_try(struct draft *draft, fuse_req_t req);
/* Call when the file's opener has closed a descriptor without applying a text. Detects a shell's redirection. */
void draft_settings_opener_closed(struct draft *draft);
/* Starts the timer that applies the collected lines, or discards refused ones, once the writer has paused. */
void draft_settings_await_pause(struct draft *draft);

#endif
