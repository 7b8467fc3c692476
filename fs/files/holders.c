/* holders: a line for each process that has a reader's record or the whole reader, as the leader knows at the opening. */
#include "fs/files/readers.h"

#include "service/reader_text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct holders_opening {
	struct command command;
	uint64_t node;
	struct fuse_file_info file;
	struct service_holder holders[SERVICE_HOLDERS_MAX];
};

static void print_holder(struct fs *fs, FILE *out, const struct service_holder *holder)
{
	char line[SERVICE_READER_TEXT_SIZE];
	service_holder_print(fs->service, holder, line);
	fprintf(out, "%s\n", line);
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
	for (uint64_t i = 0; out != NULL && status == 0 && i < command->command.value && i < SERVICE_HOLDERS_MAX; i++)
		print_holder(fuse_req_userdata(req), out, &opening->holders[i]);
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
	                                                    .holders = opening->holders};
	opening->command.pending.any_signal = true;
	opening->command.answered = answered;
	command_start(&opening->command, fs, req);
}
