#include "fs/core/raw.h"

#include <errno.h>
#include <stdlib.h>

static void answer(struct command *command, fuse_req_t req, int status)
{
	if (status == -EAGAIN && req != NULL)
		pools_explain(command->wait.fs, access_caller(req), raw_node(req), status);
	command->answered(command, req, status);
	free(command);
}

static void command_answered(struct service_command *service_command, void *arg)
{
	struct command *command = arg;
	answer(command, wait_end(&command->wait), service_command->status);
}

void command_start(struct command *command, struct fs *fs, fuse_req_t req)
{
	int rc = -ESHUTDOWN;
	command->wait.fs = fs;
	command->command.user = access_requester(fs, req);
	if (!fs->draining)
		rc = service_command(fs->service, &command->command, command_answered, command);
	if (rc < 0)
		answer(command, req, rc);
	else
		wait_for_service(&command->wait, fs, req);
}
