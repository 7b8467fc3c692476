/* holders, failing, waiting and locks: files with a line for each process that holds a reader or one of its records,
 * each record that has failed or waits, or each lock on a log's keys. The leader is asked at the open. */
#include "fs/files/readers.h"

#include "fs/locks/locks.h"
#include "service/text/lock_text.h"
#include "service/text/reader_text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

struct holders_opening {
	struct command command;
	uint64_t node;
	struct fuse_file_info file;
	bool is_counted; /* the reader's numbers of jobs have just come from the leader */
};

static void open_counted(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);

static bool is_full(const struct service_command *command)
{
	return service_lists_jobs(command->kind) && command->failing_count >= SERVICE_FAILING_MAX;
}

/* The number of jobs that a full list has no room for. The count lags, so the first listing after an append may lack
 * it. */
static unsigned count_omitted(const struct fs *fs, const struct holders_opening *opening)
{
	const struct service_command *command = &opening->command.command;
	struct service_reader reader;
	if (!is_full(command) || readers_of(fs, opening->node, &reader) != 0)
		return 0;
	const unsigned count = command->kind == SERVICE_FIND_WAITING ? reader.waiting : reader.failing;
	return count - MIN(count, SERVICE_FAILING_MAX);
}

static void print_rows(struct fs *fs, FILE *out, const struct holders_opening *opening)
{
	const struct service_command *command = &opening->command.command;
	const uint64_t count = service_lists_jobs(command->kind) ? MIN(command->failing_count, SERVICE_FAILING_MAX)
	                                                         : MIN(command->holder_count, SERVICE_HOLDERS_MAX);
	char line[SERVICE_READER_TEXT_SIZE];
	for (uint64_t i = 0; i < count; i++) {
		if (service_lists_jobs(command->kind))
			service_job_print(&command->failing[i], command->kind == SERVICE_FIND_WAITING, line);
		else
			service_holder_print(fs->service, &command->holders[i], line);
		fputs(line, out);
		/* Not on a line of its own: a script would take that number for an offset, and might skip the job. */
		if (i == count - 1 && count_omitted(fs, opening) > 0)
			fprintf(out, " omitted=%u", count_omitted(fs, opening));
		fputc('\n', out);
	}
}

static void print_locks(struct fs *fs, FILE *out, struct service_command *command, bool from_leader)
{
	char line[SERVICE_LOCK_TEXT_SIZE];
	if (!from_leader)
		command->lock_count = 0;
	locks_list(fs, command, from_leader);
	for (size_t i = 0; i < service_lock_rows(command); i++) {
		service_lock_print(fs->service, &command->locks[i], line);
		fprintf(out, "%s\n", line);
	}
	if (service_locks_omitted_print(command, line) > 0)
		fprintf(out, "%s\n", line);
}

/* Whether the file opens during an outage, with only this mount's locks. The `locks` of a log that is not compacted
 * does, so that the log's folder can still be copied. */
static bool opens_in_outage(const struct fs *fs, uint64_t node)
{
	struct service_log log;
	return node_kind(node) == NODE_LOCKS && logs_of(fs, node, &log) == 0 && !log.compact;
}

static void answered(struct command *command, fuse_req_t req, int status)
{
	struct holders_opening *opening = (struct holders_opening *)command;
	char *text = NULL;
	size_t size = 0;
	if (req == NULL)
		return;
	struct fs *const fs = fuse_req_userdata(req);
	/* An older leader lacks this query. Succeed anyway, so that copying the folder works during an upgrade. */
	const bool is_too_old = status == -EPROTONOSUPPORT;
	if ((status == -EHOSTUNREACH || status == -ETIMEDOUT) && opens_in_outage(fs, opening->node)) {
		refusals_note(&fs->refusals, fuse_req_ctx(req)->uid, "locks",
		              "there is no leader, so the file shows only this mount's locks");
	} else if (status != 0 && !is_too_old) {
		reply_error(req, status == -EIDRM ? -ESTALE : status);
		return;
	}
	if (status == 0 && is_full(&command->command) && !opening->is_counted) {
		readers_open(fs, req, opening->node, &opening->file, open_counted);
		return;
	}
	FILE *out = open_memstream(&text, &size);
	if (out != NULL && node_kind(opening->node) == NODE_LOCKS)
		print_locks(fs, out, &command->command, status == 0);
	else if (out != NULL && status == 0)
		print_rows(fs, out, opening);
	if (out != NULL && fclose(out) == 0) {
		text_show(req, opening->node, access_caller(req), text, size, &opening->file);
		return;
	}
	free(text);
	reply_error(req, -ENOMEM);
}

static struct service_command question_for(const struct fs *fs, uint64_t node)
{
	struct service_command command = {.log = node_log(&fs->keep, node)};
	if (node_kind(node) == NODE_LOCKS) {
		command.kind = SERVICE_FIND_LOCKS;
		command.locks = service_shared_rows()->locks;
		return command;
	}
	command.reader = (uint32_t)node_log_number(&fs->keep, node);
	if (node_kind(node) == NODE_READER_FAILING || node_kind(node) == NODE_READER_WAITING) {
		command.kind = node_kind(node) == NODE_READER_FAILING ? SERVICE_FIND_FAILING : SERVICE_FIND_WAITING;
		command.failing = service_shared_rows()->failing;
	} else {
		command.kind = SERVICE_FIND_HOLDERS;
		command.holders = service_shared_rows()->holders;
	}
	return command;
}

static void ask(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file, bool is_counted)
{
	struct holders_opening model = {
		.command = {.command = question_for(fs, node), .wait.any_signal = true, .answered = answered},
		.node = node,
		.file = *file,
		.is_counted = is_counted};
	if (settle_leaderless(fs)) {
		answered(&model.command, req, -EHOSTUNREACH);
		return;
	}
	struct holders_opening *opening = malloc(sizeof *opening);
	if (opening == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	*opening = model;
	command_start(&opening->command, fs, req);
}

static void open_counted(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	ask(fs, req, node, file, true);
}

void holders_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	ask(fs, req, node, file, false);
}
