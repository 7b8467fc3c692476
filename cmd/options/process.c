#include "cmd/options/process.h"

#include "base/errand/errand.h"

#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MAPPED_SIZE (4 << 20) /* malloc uses mmap only for blocks of at least this size */
#define KEPT_SIZE (16 << 20)  /* malloc retains this many free bytes at the end of the heap */

char *process_path(void)
{
	return realpath(errand_program(), NULL);
}

void process_drop_loader(char **words)
{
	enum { FIRST_OPTION = 1, ARGV0 = 5, ARGUMENTS = 7 }; /* indexes in the argv of cmd/launcher/launcher.c */
	size_t count = 0;
	while (words[count] != NULL)
		count++;
	if (count < ARGUMENTS || strcmp(words[FIRST_OPTION], "--inhibit-cache") != 0)
		return;
	words[0] = words[ARGV0];
	memmove(words + 1, words + ARGUMENTS, (count + 1 - ARGUMENTS) * sizeof *words);
}

void process_occupy(void)
{
	errand_limit_lookups();
	/* Open /dev/null in the wrong direction, so that reads and writes still fail. */
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) < 0)
			exit(EXIT_FAILURE);
}

void process_keep_buffers(void)
{
	mallopt(M_MMAP_THRESHOLD, MAPPED_SIZE);
	mallopt(M_TRIM_THRESHOLD, KEPT_SIZE);
}

void process_prepare(void)
{
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
}
