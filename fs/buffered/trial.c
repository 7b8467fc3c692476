#include "fs/buffered/private.h"

#include <errno.h>
#include <fcntl.h>

#define TRIAL_MS 1000U /* after which the open succeeds without an answer */

/* An open that waits for the answer to an append that cannot succeed. */
struct trial {
	struct service_append append;
	struct wait wait;
	uint64_t node;
	struct fuse_file_info info;
	struct auth_principal opener;
	trial_cb then;
};

static void answered(struct service_append *append, void *arg)
{
	struct trial *const trial = arg;
	fuse_req_t req = wait_end(&trial->wait);
	if (append->status == -EACCES)
		reply_error(req, -EACCES);
	else if (req != NULL)
		trial->then(req, trial->node, &trial->info, trial->opener);
	free(trial);
}

void trial_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info, trial_cb then)
{
	static const struct service_patience patience = {.timeout_ms = TRIAL_MS};
	static const uint32_t size = 1;
	const bool asks = fs->is_client && (info->flags & O_ACCMODE) != O_RDONLY && !fs->draining &&
	                  !settle_leaderless(fs);
	struct trial *const trial = asks ? malloc(sizeof *trial) : NULL;
	if (trial != NULL) {
		const struct service_batch batch = {.data = "\n", .sizes = &size, .count = 1};
		const struct service_target target = {.log = node_log(&fs->keep, node),
		                                      .expected = SERVICE_NOWHERE,
		                                      .user = access_requester(fs, req),
		                                      .patience = &patience};
		*trial = (struct trial){.node = node, .info = *info, .opener = access_caller(req), .then = then};
		if (service_append_to(fs->service, &trial->append, &target, &batch, answered, trial) >= 0) {
			wait_for_service(&trial->wait, fs, req);
			return;
		}
	}
	free(trial);
	then(req, node, info, access_caller(req));
}
