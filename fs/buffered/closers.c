#include "fs/buffered/private.h"

#include <sys/param.h>

struct closer {
	uint64_t owner;
	uint64_t end; /* the position after its last write */
	pid_t pid;    /* once it has closed the file after that write, and the mount can see it; else 0 */
	bool gave_up;
};

static size_t count_of(const struct closers *closers)
{
	return closers->list.size / sizeof(struct closer);
}

static struct closer *find(const struct closers *closers, uint64_t owner)
{
	struct closer *const list = closers->list.data;
	for (size_t i = 0; i < count_of(closers); i++)
		if (list[i].owner == owner)
			return &list[i];
	return NULL;
}

void closers_wrote(struct closers *closers, uint64_t owner, uint64_t end)
{
	const struct closer closer = {.owner = owner, .end = end};
	struct closer *const known = find(closers, owner);
	if (known != NULL)
		*known = closer;
	else if (owner == 0 || count_of(closers) == CLOSERS_MAX ||
	         buffer_add(&closers->list, &closer, sizeof closer) != 0)
		closers->unknown_end = end;
}

uint64_t closers_end(struct closers *closers, uint64_t owner, pid_t caller, bool *gave_up)
{
	struct closer *const known = find(closers, owner);
	const pid_t pid = known != NULL && caller != 0 ? caller_process(caller) : 0;
	if (known != NULL && known->pid != 0 && known->pid != pid)
		*known = (struct closer){.owner = owner};
	if (known != NULL)
		known->pid = pid;
	*gave_up = known != NULL && known->gave_up;
	return MAX(known != NULL ? known->end : 0, closers->unknown_end);
}

void closers_failed(struct closers *closers, uint64_t owner)
{
	struct closer *const known = find(closers, owner);
	if (known != NULL && known->pid == 0)
		*known = (struct closer){.owner = owner};
}

void closers_give_up(struct closers *closers, uint64_t owner)
{
	struct closer *const known = find(closers, owner);
	if (known != NULL)
		known->gave_up = true;
}

void closers_trim(struct closers *closers, uint64_t begin)
{
	struct closer *const list = closers->list.data;
	size_t kept = 0;
	for (size_t i = 0; i < count_of(closers); i++)
		if (list[i].end > begin)
			list[kept++] = list[i];
	closers->list.size = kept * sizeof *list;
	if (kept == 0)
		buffer_finish(&closers->list);
}
