#include "fs/files/acl.h"

#include "base/observe/observe.h"
#include "fs/caller/movers.h"
#include "service/gate/gate.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define FOREIGN_MS 1000U /* how long any caller outside our PID namespace (all have pid 0) counts as the remover */
#define RETRY_MS 1000U
#define CLEANUP_REFUSED                                                                                                \
	"the old access list stays, because this program's copy has failed; to remove the list, unlink the file again"

/* The last removal of the access list, with the list that was removed. A hand-over saves this struct as it is. */
struct acl_removal {
	uint64_t since_ms;  /* when the list was removed, or its restoration was last tried (loop's clock) */
	uint64_t principal; /* the user who removed it, encoded by access_pack */
	pid_t process;
	uint32_t has_failed; /* an attempt to restore the list has failed */
	uint64_t size;       /* bytes in `list`; 0: there was no list */
	char list[];
};
FORMAT(acl_removal, 32, AT(since_ms, 0) && AT(principal, 8) && AT(process, 16) && AT(has_failed, 20) && AT(size, 24) &&
       AT(list, 32));

/* A command that restores a removed access list, and the open or write that waits for it. */
struct restoration {
	struct command command;
	struct gate_caller caller;
	struct write call;
	acl_resume_cb resume;
	char bytes[]; /* the list, and then the call's data */
};

static uint64_t age_ms(const struct fs *fs)
{
	return uv_now(fs->poll.loop) - fs->acl_removal->since_ms;
}

static void review(struct timer *timer);

/* Sets the timer for the next attempt to restore the list or, if none has failed, for forgetting the removal. */
static void schedule(struct fs *fs)
{
	const struct acl_removal *const removal = fs->acl_removal;
	const uint64_t due_ms = removal->has_failed ? uv_now(fs->timers.loop) + RETRY_MS
	                                            : removal->since_ms + ACL_REMEMBER_MS;
	timer_set(&fs->timers, &fs->acl_timer, due_ms, review);
}

void acl_forget(struct fs *fs)
{
	timer_stop(&fs->timers, &fs->acl_timer);
	free(fs->acl_removal);
	fs->acl_removal = NULL;
}

/* ---- Removing ---- */

void acl_note_copy(struct fs *fs, fuse_req_t req)
{
	if (movers_next(fs, req, MOVER_COPIES_LIST, NULL) == NULL)
		movers_add(fs, req, MOVER_COPIES_LIST, NULL);
}

/* Deletes the note that the caller is copying a file onto `acl`. Returns whether there was one. */
static bool end_copy(struct fs *fs, fuse_req_t req)
{
	struct mover *const copy = movers_next(fs, req, MOVER_COPIES_LIST, NULL);
	if (copy != NULL)
		movers_remove(copy);
	return copy != NULL;
}

void acl_note_set(struct fs *fs, fuse_req_t req)
{
	acl_forget(fs);
	if (req != NULL)
		end_copy(fs, req);
}

/* Saves the access list that is about to be removed. A second removal finds no list, and keeps the one saved before. */
static int remember(struct fs *fs, fuse_req_t req)
{
	struct service_bytes list = text_list(fs);
	if (list.size == 0 && fs->acl_removal != NULL)
		list = (struct service_bytes){fs->acl_removal->list, (uint32_t)fs->acl_removal->size};
	struct acl_removal *const removal = malloc(sizeof *removal + list.size);
	if (removal == NULL)
		return -ENOMEM;
	*removal = (struct acl_removal){.since_ms = uv_now(fs->poll.loop),
	                                .principal = access_pack(access_caller(req)),
	                                .process = caller_process(fuse_req_ctx(req)->pid),
	                                .size = list.size};
	memcpy(removal->list, list.data, list.size);
	acl_forget(fs);
	fs->acl_removal = removal;
	schedule(fs);
	return 0;
}

void acl_unlink(struct fs *fs, fuse_req_t req)
{
	const uid_t user = fuse_req_ctx(req)->uid;
	if (end_copy(fs, req)) {
		observe_event(OBSERVE_WARNING, "admin_refused", OBSERVE_TEXT("file", AUTH_ACL_KEY),
		              OBSERVE_NUMBER("size", 0), OBSERVE_NUMBER("uid", user),
		              OBSERVE_TEXT("reason", CLEANUP_REFUSED));
		explain_note(fs, user, 0, AUTH_ACL_KEY, 0, CLEANUP_REFUSED);
		reply_error(req, -EPERM);
	} else if (remember(fs, req) != 0) {
		reply_error(req, -ENOMEM);
	} else {
		admin_remove_list(fs, req);
	}
}

bool acl_is_remover(const struct fs *fs, pid_t caller)
{
	return fs->acl_removal != NULL && fs->acl_removal->process == caller_process(caller) &&
	       age_ms(fs) < (caller != 0 ? ACL_REMEMBER_MS : FOREIGN_MS);
}

/* Whether a lookup of `acl` must fail for the process that has just removed it. Its O_EXCL needs ENOENT, but it may
 * also just read the empty file. If /proc does not say which, assume O_EXCL: its failure would leave no list. */
bool acl_is_gone(const struct fs *fs, fuse_req_t req)
{
	const pid_t caller = fuse_req_ctx(req)->pid;
	return acl_is_remover(fs, caller) && !caller_only_looks(caller);
}

/* ---- Restoring ---- */

static void restored(struct command *command, fuse_req_t req, int status)
{
	struct restoration *const restoration = (struct restoration *)command;
	struct fs *const fs = command->wait.fs;
	const struct gate_file file = {AUTH_ACL_KEY, "the list from before the removal", reply_errno(status), NULL};
	gate_record(&restoration->caller, &command->command, status, &file);
	fs->acl_restorations--;
	if (status == 0) {
		acl_forget(fs);
	} else if (fs->acl_removal != NULL) {
		fs->acl_removal->has_failed = true;
		fs->acl_removal->since_ms = uv_now(fs->poll.loop);
		schedule(fs);
		refusals_note(&fs->refusals, restoration->caller.principal.uid, AUTH_ACL_KEY,
		              "there is no access list; the mount keeps trying to restore the old one: %s",
		              submit_reason(status));
	}
	restoration->call.req = req;
	if (req != NULL)
		restoration->resume(fs, &restoration->call, status);
}

static int restore(struct fs *fs, const struct write *call, acl_resume_cb resume)
{
	const struct acl_removal *const removal = fs->acl_removal;
	const struct auth_principal principal = access_unpack(removal->principal);
	struct restoration *const restoration = calloc(1, sizeof *restoration + removal->size + call->size);
	if (restoration == NULL)
		return -ENOMEM;
	gate_init(&restoration->caller, "mount", fs->service, fs->auth, &principal, NULL);
	restoration->call = *call;
	restoration->resume = resume;
	if (call->data != NULL)
		restoration->call.data = memcpy(restoration->bytes + removal->size, call->data, call->size);
	struct service_command *const command = &restoration->command.command;
	command->kind = SERVICE_SET;
	command->set.key = AUTH_ACL_KEY;
	command->set.value = memcpy(restoration->bytes, removal->list, removal->size);
	command->set.size = removal->size;
	restoration->command.answered = restored;
	const int rc = gate_judge(&restoration->caller, command);
	if (rc != 0) {
		free(restoration);
		return rc == -EAGAIN ? -EACCES : rc;
	}
	fs->acl_restorations++;
	command_start(&restoration->command, fs, call->req);
	return 0;
}

/* Whether a removed list is remembered, and nobody has set another since. This member may still show the old one. */
static bool is_restorable(const struct fs *fs)
{
	const struct acl_removal *const removal = fs->acl_removal;
	if (removal == NULL || removal->size == 0)
		return false;
	const struct service_bytes list = text_list(fs);
	return list.size == 0 || (list.size == removal->size && memcmp(list.data, removal->list, list.size) == 0);
}

bool acl_restore_before(struct fs *fs, const struct write *call, acl_resume_cb resume)
{
	const struct fuse_ctx *const caller = fuse_req_ctx(call->req);
	if (!is_restorable(fs) || age_ms(fs) >= ACL_REMEMBER_MS)
		return false;
	const bool user_writes = call->data != NULL && caller->uid == access_unpack(fs->acl_removal->principal).uid;
	if (!user_writes && !acl_is_remover(fs, caller->pid))
		return false;
	const int rc = restore(fs, call, resume);
	if (rc != 0)
		resume(fs, call, rc);
	return true;
}

static void review(struct timer *timer)
{
	struct fs *const fs = CONTAINER_OF(timer, struct fs, acl_timer);
	if (fs->acl_restorations > 0 || fs->leaving || fs->draining)
		return; /* a restoration that fails sets the timer again */
	schedule(fs);
	if (fs->acl_removal->has_failed && is_restorable(fs)) {
		fs->acl_removal->since_ms = uv_now(fs->poll.loop);
		restore(fs, &(struct write){0}, NULL);
	} else if (age_ms(fs) >= ACL_REMEMBER_MS) {
		acl_forget(fs);
	}
}

/* ---- Hand-over to the next process ---- */

int acl_save(struct fs *fs)
{
	const struct acl_removal *const removal = fs->acl_removal;
	return removal != NULL ? keep_put(&fs->keep, KEEP_ACL, removal, sizeof *removal + removal->size) : 0;
}

int acl_load(struct fs *fs)
{
	char *bytes;
	size_t size;
	const int rc = keep_fetch(&fs->keep, KEEP_ACL, &bytes, &size);
	struct acl_removal *const removal = (struct acl_removal *)bytes;
	fs->acl_removal = removal;
	if (removal == NULL)
		return rc;
	if (size < sizeof *removal || removal->size != size - sizeof *removal)
		return -EPROTO;
	schedule(fs);
	return 0;
}
