#include "cmd/tool/temporary.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

const char *temporary_folder(void)
{
	const char *const path = getenv("TMPDIR");
	return path != NULL && path[0] != '\0' ? path : "/tmp";
}

FILE *temporary_create(void)
{
	char path[PATH_MAX];
	(void)snprintf(path, sizeof path, "%s/clog.XXXXXX", temporary_folder());
	const int fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		return NULL;
	unlink(path);
	FILE *const file = fdopen(fd, "w+");
	if (file == NULL)
		close(fd);
	return file;
}
