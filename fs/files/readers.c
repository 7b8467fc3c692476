#include "fs/files/readers.h"

#include "base/error/error.h"
#include "service/cursor.h"
#include "service/readers/early.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A lookup or an open that waits for the leader. */
struct refresh {
	struct command command;
	uint64_t node;
	struct fuse_file_info file;
	readers_open_cb then;
	char name[SERVICE_LOG_NAME_SIZE];
};

void readers_reply_entry(fuse_req_t req, uint32_t log, uint32_t reader)
{
	struct fs *fs = fuse_req_userdata(req);
	uint64_t node;
	const int rc = node_make(&fs->keep, log, NODE_READER, reader, &node);
	if (rc == 0)
		tree_entry(fs, req, node);
	else
		reply_error(req, rc);
}

/* Without the leader's answer, a member shows the readers that it has. But a client may never have learnt them. */
static bool lacks_readers(const struct fs *fs, uint64_t node, int status)
{
	struct service_log log;
	return (status == -EHOSTUNREACH || status == -ETIMEDOUT || status == -ESHUTDOWN) && fs->is_client &&
	       logs_of(fs, node, &log) == 0 && !log.knows_readers;
}

static void start(struct fs *fs, fuse_req_t req, struct refresh *question)
{
	question->command.command.kind = SERVICE_FIND_READERS;
	question->command.command.log = node_log(&fs->keep, question->node);
	/* A lookup that would fail waits for a leader instead, since it may be the first step of a mkdir. */
	if (settle_leaderless(fs) && (question->then != NULL || !lacks_readers(fs, question->node, -EHOSTUNREACH))) {
		question->command.answered(&question->command, req, -EHOSTUNREACH);
		return;
	}
	struct refresh *refresh = malloc(sizeof *refresh);
	if (refresh == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	*refresh = *question;
	command_start(&refresh->command, fs, req);
}

static void look_up(struct command *command, fuse_req_t req, int status)
{
	const struct refresh *refresh = (const struct refresh *)command;
	struct service_reader reader;
	if (req == NULL)
		return;
	const struct fs *fs = fuse_req_userdata(req);
	if (status == -EACCES)
		reply_error(req, status);
	else if (service_reader_find(fs->service, command->command.log, refresh->name, &reader) == 0)
		readers_reply_entry(req, reader.log, reader.id);
	else if (lacks_readers(fs, refresh->node, status))
		reply_error(req, -EHOSTUNREACH);
	else
		reply_refusal_of(req, refresh->name, -ENOENT, NULL);
}

void readers_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	struct refresh question = {.command.answered = look_up, .node = folder};
	snprintf(question.name, sizeof question.name, "%s", name);
	if (service_reader_name_flaw(name, strlen(name)) == NULL)
		start(fs, req, &question);
	else
		reply_error(req, -ENOENT);
}

static void open_now(struct command *command, fuse_req_t req, int status)
{
	struct refresh *refresh = (struct refresh *)command;
	if (req == NULL)
		return;
	struct fs *const fs = fuse_req_userdata(req);
	if (status == -EACCES)
		reply_error(req, status);
	else if (node_kind(refresh->node) == NODE_READERS && lacks_readers(fs, refresh->node, status))
		reply_error(req, -EHOSTUNREACH);
	else
		refresh->then(fs, req, refresh->node, &refresh->file);
}

void readers_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file, readers_open_cb then)
{
	if (node_kind(node) != NODE_READERS && !node_is_of_reader(node))
		then(fs, req, node, file);
	else
		start(fs, req,
		      &(struct refresh){.command.answered = open_now, .node = node, .file = *file, .then = then});
}

void readers_warn_if_early(const struct handle *handle, const struct service_hold *hold)
{
	struct fs *fs = handle->fs;
	const char *const wait = service_early_for_hold(fs->service, hold, NULL, 0);
	struct clog_error warning;
	char path[FS_PATH_SIZE];
	if (wait == NULL)
		return;
	clog_error_set(&warning, 0, SERVICE_EARLY_FORMAT, wait);
	logs_path(fs, handle->kept->node, path);
	refusals_warn(&fs->refusals, handle->opener.uid, handle->kept->node, path, warning.text);
}

void readers_warn_of_kept(struct fs *fs, uint64_t node, uid_t user)
{
	struct service_log log;
	struct service_reader reader;
	char path[FS_PATH_SIZE];
	if (logs_of(fs, node, &log) != 0 || readers_of(fs, node, &reader) != 0 ||
	    service_cursor_kept_ahead(&log, reader.offset) == 0)
		return;
	logs_path(fs, node, path);
	refusals_note(&fs->refusals, user, path,
	              "this file skips the current values that compaction has kept below offset %" PRIu64
	              "; to get them, set the reader's offset to %" PRIu64 " and read its 'follow'",
	              log.first_offset, reader.offset);
}
