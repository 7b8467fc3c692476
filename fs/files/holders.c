/* holders and failing: a line for each process that has a reader's record or the whole reader, or for each record that
 * has failed, as the leader knows at the opening. */
#include "fs/files/readers.h"

#include "service/text/reader_text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

struct holders_opening {
	struct command command;
	uint64_t node;
	struct fuse_file_info file;
};

static void print_rows(struct fs *fs, FILE *out, const struct holders_opening *opening)
{
	const struct service_command *command = &opening->command.command;
	const bool failing = command->kind == SERVICE_FIND_FAILING;
	const uint64_t count = failing ? MIN(command->failing_count, SERVICE_FAILING_MAX)
	                               : MIN(command->holder_count, SERVICE_HOLDERS_MAX);
	char line[SERVICE_READER_TEXT_SIZE];
	for (uint64_t i = 0; i < count; i++) {
		if (failing)
			service_failing_print(&command->failing[i], line);
		else
			service_holder_print(fs->service, &command->holders[i], line);
		fprintf(out, "%s\n", line);
	}
}

static void answered(struct command *command, fuse_req_t req, int status)
{
	struct holders_opening *opening = (struct holders_opening *)command;
	char *text = NULL;
	size_t size = 0;
	if (req == NULL)
		return;
	/* An older leader cannot tell, and a copy of the folder must not fail during an upgrade. */
	if (status != 0 && status != -EPROTONOSUPPORT) {
		reply_error(req, status == -EIDRM ? -ESTALE : status);
		return;
	}
	FILE *out = open_memstream(&text, &size);
	if (out != NULL && status == 0)
		print_rows(fuse_req_userdata(req), out, opening);
	if (out != NULL && fclose(out) == 0) {
		text_show(req, opening->node, access_caller(req), text, size, &opening->file);
		return;
	}
	free(text);
	reply_error(req, -ENOMEM);
}

void holders_open(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file)
{
	struct holders_opening *opening = settle_leaderless(fs) ? NULL : calloc(1, sizeof *opening);
	if (opening == NULL) {
		reply_error(req, settle_leaderless(fs) ? -EHOSTUNREACH : -ENOMEM);
		return;
	}
	opening->node = node;
	opening->file = *file;
	opening->command.command = (struct service_command){.kind = SERVICE_FIND_HOLDERS,
	                                                    .log = node_log(&fs->keep, node),
	                                                    .reader = (uint32_t)node_log_number(&fs->keep, node),
	                                                    .holders = service_shared_rows()->holders};
	if (node_kind(node) == NODE_READER_FAILING) {
		opening->command.command.kind = SERVICE_FIND_FAILING;
		opening->command.command.failing = service_shared_rows()->failing;
	}
	opening->command.pending.any_signal = true;
	opening->command.answered = answered;
	command_start(&opening->command, fs, req);
}
