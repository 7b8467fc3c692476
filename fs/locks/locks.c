#include "fs/locks/locks.h"

void locks_take(struct fs *fs, fuse_req_t req, const struct locks_request *request)
{
	request->answered(fs, req, request->owner, 0);
}

void locks_unlock(struct handle *owner)
{
	(void)owner;
}

void locks_end_creation(struct handle *owner)
{
	(void)owner;
}

void locks_note_released(struct handle *owner)
{
	(void)owner;
}

bool locks_is_owner(const struct handle *owner)
{
	(void)owner;
	return false;
}

int locks_fence(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t *token)
{
	(void)fs, (void)log, (void)key;
	*token = 0;
	return 0;
}
