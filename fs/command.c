#include "fs/private.h"

#include <errno.h>
#include <stdlib.h>

static void command_answered(struct service_command *service_command, void *arg)
{
	struct command *command = arg;
	command->answered(command, wait_end(&command->wait), service_command->status);
	free(command);
}

void command_start(struct command *command, struct fs *fs, fuse_req_t req)
{
	int rc = -ESHUTDOWN;
	command->wait.fs = fs;
	command->command.user = access_requester(fs, req);
	if (!fs->draining)
		rc = service_command(fs->service, &command->command, command_answered, command);
	if (rc < 0) {
		command->answered(command, req, rc);
		free(command);
		return;
	}
	wait_for_service(&command->wait, fs, req);
}
