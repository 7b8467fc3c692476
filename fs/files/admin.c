/* admin: what changes the log and the cluster: written to first, retention, acl, level and a member's role; a member removed;
 * a log or a reader created or removed. Programs see an errno of it, and the event log says why. */
#include "fs/private.h"

#include "base/error/advice.h"
#include "base/observe/observe.h"
#include "fs/files/acl.h"
#include "fs/files/admin_text.h"
#include "fs/files/admin_warn.h"
#include "fs/files/mapped.h"
#include "fs/files/readers.h"
#include "fs/files/stand_in.h"
#include "fs/inotify/inotify.h"
#include "service/gate/gate.h"
#include "service/text/reader_text.h"
#include "service/text/typed.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define NOT_A_TEXT                                                                                                     \
	"expected at most 511 bytes of text without NUL bytes; if the text is UTF-16, convert it to UTF-8"

#define PAST_THE_END                                                                                                   \
	"the offset is past the end of the log; check that you mean this log, and choose one up to its 'next'. "

struct admin_command {
	struct command command;
	struct fs *fs;
	struct gate_caller caller;
	uint64_t node;                     /* that is written to, or 0 */
	size_t size;                       /* of the write; 0 where it is none */
	char file[FS_PATH_SIZE];           /* for the events */
	char text[ADMIN_TEXT_SIZE];
	struct service_command meant; /* of admin_try, whose `command` stands in for it */
	struct handle *handle;        /* of a write */
	bool had_keys;                /* as in struct admin_change */
	admin_cb then;                /* likewise */
	char list[]; /* acl: what was written; a new reader: its name */
};

/* The advice of reasons.h suits an errno's usual cause, and a file's invalid text. */
static void note_cause(const struct admin_command *admin, const struct clog_error *cause)
{
	const bool is_usual = clog_error_refusal(cause) == refusal_of(cause->code)->refusal && cause->code != -ENOENT &&
	                      cause->code != -EACCES;
	explain_note(admin->fs, admin->caller.principal.uid, admin->node, admin->file,
	             is_usual && !cause->has_advice ? cause->code : 0, cause->text);
}

static void explain(const struct admin_command *admin, int status, struct clog_error *cause)
{
	const struct service_command *command = &admin->command.command;
	struct service_log log;
	/* What is wrong with a list itself is found before it is given to the service. */
	if (command->kind == SERVICE_SET && status == -EINVAL)
		clog_error_advised(cause, status,
		                   "this access list would revoke your own 'admin' right; add a rule for yourself, or "
		                   "lock yourself out with 'clog acl set --force'");
	else if (status == -EINVAL && command->kind == SERVICE_TRIM)
		clog_error_advised(cause, status, PAST_THE_END "All records below the offset are deleted for good");
	else if (status == -EINVAL && command->kind == SERVICE_MOVE_READER)
		clog_error_advised(cause, status, PAST_THE_END "The reader skips all records below the offset");
	else if (status == -ENOTEMPTY && service_log(admin->caller.service, command->log, &log) == 0 &&
	         service_log_spares_keys(&log))
		clog_error_advised(
			cause, status,
			"the log is not empty; to delete its keys for good, run 'echo no > compact; cat next > "
			"first' in its folder");
	else if (status == -ENOTEMPTY)
		clog_error_advised(
			cause, status,
			"the log is not empty; to delete its records for good, run 'cat next > first' in its "
			"folder");
	else if (!service_explain(admin->caller.service, command, status, cause))
		clog_error_set(cause, status, "%s", submit_reason(status));
	clog_error_advise(cause, status, service_explain_advice(admin->caller.service, command, cause));
}

static void answered(struct command *command, fuse_req_t req, int status)
{
	const struct admin_command *admin = (const struct admin_command *)command;
	struct clog_error cause;
	explain(admin, status, &cause);
	const struct gate_file file = {admin->file, admin->text, reply_errno(status), cause.text};
	gate_record(&admin->caller, &command->command, status, &file);
	if (status != 0 && status != -EAGAIN) /* command.c has explained that */
		note_cause(admin, &cause);
	if (status == 0 && admin->node != 0)
		admin_warn(admin->fs, &(struct admin_change){&admin->caller, &command->command, admin->node,
		                                             admin->text, admin->had_keys});
	if (status == 0 && command->command.kind == SERVICE_SET && command->command.set.size > 0)
		acl_note_set(admin->fs, req);
	const bool creates = command->command.kind == SERVICE_CREATE_LOG;
	if (status == 0 && req != NULL && (creates || command->command.kind == SERVICE_REMOVE_LOG))
		inotify_note_log(fuse_req_userdata(req), admin->file, (uint32_t)command->command.id, creates);
	if (admin->then != NULL)
		admin->then(admin->handle, req, admin->size, status);
	else if (status == 0 && req != NULL && creates)
		tree_log_entry(req, (uint32_t)command->command.id);
	else if (status == 0 && req != NULL && command->command.kind == SERVICE_CREATE_READER)
		readers_reply_entry(req, command->command.log, (uint32_t)command->command.id);
	else if (status == -EIDRM &&
	         (command->command.kind == SERVICE_REMOVE_LOG || command->command.kind == SERVICE_REMOVE_READER))
		reply_error(req, -ENOENT);
	else
		reply_error(req, status);
}

static struct admin_command *admin_create(struct fs *fs, struct auth_principal principal, size_t list_size)
{
	struct admin_command *admin = calloc(1, sizeof *admin + list_size);
	if (admin == NULL)
		return NULL;
	gate_init(&admin->caller, "mount", fs->service, fs->auth, &principal, NULL);
	admin->fs = fs;
	admin->command.answered = answered;
	return admin;
}

static int judge(struct admin_command *admin)
{
	struct clog_error cause;
	struct service_log log;
	admin->had_keys = service_log(admin->fs->service, admin->command.command.log, &log) == 0 &&
	                  service_log_has_keys(&log);
	const int rc = gate_judge(&admin->caller, &admin->command.command);
	if (admin->command.command.kind == SERVICE_DELIVERY && (rc == -EINVAL || rc == -ENOENT))
		observe_event(OBSERVE_WARNING, "admin_refused", OBSERVE_TEXT("file", admin->file),
		              OBSERVE_TEXT("text", admin->text), OBSERVE_NUMBER("uid", admin->caller.principal.uid),
		              OBSERVE_TEXT("reason", admin->caller.refusal));
	if (gate_cause(&admin->caller, rc, &cause) != 0)
		note_cause(admin, &cause);
	return rc == -EAGAIN ? -EACCES : rc;
}

static void start(struct admin_command *admin, struct fs *fs, fuse_req_t req)
{
	const int rc = judge(admin);
	if (rc == 0) {
		command_start(&admin->command, fs, req);
		return;
	}
	free(admin);
	reply_error(req, rc);
}

/* Completes the command with what its text says, which parse has found valid. Errors as for gate_dead_letter, with a sentence. */
static int resolve_delivery(struct admin_command *admin, const char *words, bool keeps, struct clog_error *err)
{
	struct service_command *command = &admin->command.command;
	char name[SERVICE_LOG_NAME_SIZE];
	if (!admin_text_delivery(words, keeps, command, name, err))
		return -ENOMEM;
	const int rc = name[0] == '\0' ? 0 : gate_dead_letter(&admin->caller, name, &command->delivery.dead_letter);
	return rc == 0 ? 0 : clog_error_set(err, rc == -EAGAIN ? -EACCES : rc, "%s", admin->caller.refusal);
}

void admin_set_list(struct handle *handle, fuse_req_t req, const char *text, size_t size, bool tries, admin_cb then)
{
	struct admin_command *admin = admin_create(handle->fs, handle->opener, size);
	if (admin == NULL) {
		then(handle, req, 0, -ENOMEM);
		return;
	}
	snprintf(admin->file, sizeof admin->file, AUTH_ACL_KEY);
	snprintf(admin->text, sizeof admin->text, "%zu bytes", size);
	auth_acl_clean(memcpy(admin->list, text, size), size);
	admin->command.command.kind = SERVICE_SET;
	admin->command.command.set.key = AUTH_ACL_KEY;
	admin->command.command.set.value = admin->list;
	admin->command.command.set.size = size;
	admin->handle = handle;
	admin->then = then;
	const int rc = judge(admin);
	if (rc == 0 && !tries) {
		command_start(&admin->command, handle->fs, req);
		return;
	}
	free(admin);
	then(handle, req, 0, rc);
}

void admin_change_reader(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, bool create)
{
	struct service_reader reader = {0};
	struct service_log log;
	const size_t size = strlen(name) + 1;
	int rc = logs_of(fs, folder, &log);
	if (rc == 0 && !create)
		rc = service_reader_find(fs->service, log.id, name, &reader);
	struct admin_command *admin = rc == 0 ? admin_create(fs, access_caller(req), size) : NULL;
	if (admin == NULL) {
		reply_error(req, rc != 0 ? rc : -ENOMEM);
		return;
	}
	snprintf(admin->file, sizeof admin->file, "%s/readers/%s", log.name, name);
	snprintf(admin->text, sizeof admin->text, "%s", create ? "mkdir" : "rmdir");
	admin->command.command.kind = create ? SERVICE_CREATE_READER : SERVICE_REMOVE_READER;
	admin->command.command.name = memcpy(admin->list, name, size);
	admin->command.command.log = log.id;
	admin->command.command.reader = reader.id;
	start(admin, fs, req);
}

/* Says why a write makes no command. `flaw` may be empty. */
static void refuse_text(const struct admin_command *admin, bool is_text, const char *allowed, const char *flaw)
{
	const uid_t user = admin->caller.principal.uid;
	const struct observe_field fields[] = {
		OBSERVE_TEXT("file", admin->file), OBSERVE_TEXT("text", is_text ? admin->text : "(" NOT_A_TEXT ")"),
		OBSERVE_NUMBER("uid", user), OBSERVE_TEXT("allowed", allowed), OBSERVE_TEXT("reason", flaw)};
	observe_event_fields(OBSERVE_WARNING, "admin_refused", fields, is_text && flaw[0] != '\0' ? 5 : 4);
	char plain[REFUSALS_LINE_SIZE];
	(void)snprintf(plain, sizeof plain, "invalid value '%s': expected %s", admin->text, allowed);
	explain_note(admin->fs, user, admin->node, admin->file, -EINVAL,
	             !is_text          ? NOT_A_TEXT
	             : flaw[0] != '\0' ? flaw
	                               : plain);
}

/* Makes the command of a text. *made stays NULL after an error, and for a comment. */
static int compose(struct fs *fs, const struct write *write, const char *data, size_t size, struct admin_command **made)
{
	const char *allowed = NULL;
	struct clog_error err = {0};
	const struct handle *handle = handle_of(fs, &write->file);
	struct admin_command *admin = admin_create(fs, handle->opener, 0);
	if (admin == NULL)
		return -ENOMEM;
	logs_path(fs, write->node, admin->file);
	admin->node = write->node;
	admin->command.command.log = node_log(&fs->keep, write->node);
	bool text = admin_text_take(data, size, admin->text);
	char words[ADMIN_TEXT_SIZE];
	admin_text_tidy(admin->text, words);
	if (text && admin_text_is_comment(admin->text, words)) {
		free(admin);
		return 0;
	}
	int rc = admin_text_parse(write, words, &admin->command.command, &allowed, &err) && text ? 0 : -EINVAL;
	if (rc == 0 && admin->command.command.kind == SERVICE_DELIVERY)
		rc = resolve_delivery(admin, words, admin_text_adds(write), &err);
	if (rc != 0) {
		refuse_text(admin, text, allowed, err.text);
		free(admin);
		return rc;
	}
	if (service_typed_is_ambiguous(words, &err))
		observe_event(OBSERVE_WARNING, "input_ambiguous", OBSERVE_TEXT("file", admin->file),
		              OBSERVE_TEXT("reason", err.text));
	admin->size = write->size;
	if (node_is_of_reader(write->node))
		admin->command.command.reader = (uint32_t)node_log_number(&fs->keep, write->node);
	*made = admin;
	return 0;
}

/* Returns the command if it is to be started. Otherwise then() has been called. */
static struct admin_command *prepare(struct fs *fs, const struct write *write, const char *data, size_t size,
                                     admin_cb then)
{
	struct admin_command *admin = NULL;
	int rc = compose(fs, write, data, size, &admin);
	rc = admin != NULL ? judge(admin) : rc;
	if (admin == NULL || rc != 0) {
		free(admin);
		then(handle_of(fs, &write->file), write->req, write->size, rc);
		return NULL;
	}
	admin->handle = handle_of(fs, &write->file);
	admin->then = then;
	return admin;
}

void admin_write_then(struct fs *fs, const struct write *write, const char *data, size_t size, admin_cb then)
{
	mapped_hurry(fs); /* the command may trim */
	struct admin_command *admin = prepare(fs, write, data, size, then);
	if (admin != NULL)
		command_start(&admin->command, fs, write->req);
}

static void answer_write(struct handle *handle, fuse_req_t req, size_t size, int status)
{
	(void)handle;
	reply_done(req, size, status);
}

void admin_write(struct fs *fs, const struct write *write, const char *data, size_t size)
{
	admin_write_then(fs, write, data, size, answer_write);
}

static void stood_in(struct command *command, fuse_req_t req, int status)
{
	struct admin_command *admin = (struct admin_command *)command;
	struct admin_command *next = NULL;
	struct service_command step = command->command;
	status = stand_in_next(admin->caller.service, &admin->meant, &step, status);
	if (status == STAND_IN_GOES_ON && (next = malloc(sizeof *next)) != NULL) {
		*next = *admin; /* the mount's principals have no name, so the caller can be copied */
		next->command = (struct command){.command = step, .answered = stood_in};
		command_start(&next->command, admin->handle->fs, req);
		return;
	}
	command->command = admin->meant;
	if (status == 0)
		admin->then(admin->handle, req, admin->size, 0);
	else
		answered(command, req, status == STAND_IN_GOES_ON ? -ENOMEM : status);
}

void admin_try(struct fs *fs, const struct write *write, const char *data, size_t size, admin_cb then)
{
	struct admin_command *admin = prepare(fs, write, data, size, then);
	if (admin == NULL)
		return;
	admin->meant = admin->command.command;
	admin->command.command = stand_in_first(fs->service, &admin->meant);
	admin->command.answered = stood_in;
	command_start(&admin->command, fs, write->req);
}

void admin_remove(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	(void)folder;
	struct service_member member;
	int rc = member_by_name(fs, name, &member);
	struct admin_command *admin = rc == 0 ? admin_create(fs, access_caller(req), 0) : NULL;
	if (admin == NULL) {
		reply_error(req, rc != 0 ? rc : -ENOMEM);
		return;
	}
	snprintf(admin->file, sizeof admin->file, "cluster/%s", member.name);
	snprintf(admin->text, sizeof admin->text, "rmdir");
	admin->command.command.kind = SERVICE_REMOVE;
	admin->command.command.member = member.id;
	start(admin, fs, req);
}

void admin_remove_list(struct fs *fs, fuse_req_t req)
{
	struct admin_command *admin = admin_create(fs, access_caller(req), 0);
	if (admin == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	snprintf(admin->file, sizeof admin->file, AUTH_ACL_KEY);
	snprintf(admin->text, sizeof admin->text, "rm");
	admin->command.command.kind = SERVICE_SET;
	admin->command.command.set.key = AUTH_ACL_KEY;
	start(admin, fs, req);
}

static void change_log(struct fs *fs, fuse_req_t req, const char *name, enum service_command_kind kind)
{
	struct service_log log = {0};
	int rc = access_named(fs, access_caller(req), AUTH_ADMIN, name);
	if (rc == 0 && kind == SERVICE_REMOVE_LOG)
		rc = service_log_find(fs->service, name, &log);
	struct admin_command *admin = rc == 0 ? admin_create(fs, access_caller(req), 0) : NULL;
	if (admin == NULL) {
		reply_error(req, rc != 0 ? rc : -ENOMEM);
		return;
	}
	/* A name that is cut here is still too long for a log. */
	snprintf(admin->file, sizeof admin->file, "%s", name);
	snprintf(admin->text, sizeof admin->text, "%s", kind == SERVICE_REMOVE_LOG ? "rmdir" : "mkdir");
	admin->command.command.kind = kind;
	admin->command.command.name = admin->file;
	admin->command.command.log = log.id;
	start(admin, fs, req);
}

void admin_create_log(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	(void)folder;
	change_log(fs, req, name, SERVICE_CREATE_LOG);
}

void admin_remove_log(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	(void)folder;
	change_log(fs, req, name, SERVICE_REMOVE_LOG);
}
