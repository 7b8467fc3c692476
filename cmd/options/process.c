#include "cmd/options/process.h"

#include "base/errand/errand.h"

#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MAPPED_SIZE (4 << 20) /* bytes from which a block is mapped by itself */
#define KEPT_SIZE (16 << 20)  /* free bytes at the heap's end */

char *process_path(void)
{
	return realpath(errand_program(), NULL);
}

void process_drop_loader(char **words)
{
	enum { FIRST_OPTION = 1, ARGV0 = 5, ARGUMENTS = 7 }; /* as cmd/launcher/launcher.c has them */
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
	/* What is opened instead can be neither read from nor written to. */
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
