/* The tarball's bin/clogd and bin/clog. Linked statically, it starts the real program with the tarball's own loader and
 * libraries, wherever the tarball was unpacked.
 *
 * lib/clog/NAME is the loader, so that ps and pkill see the program's name, and lib/clog/NAME.bin is the program. The
 * program gets the launcher's path as argv[0] (cmd/options/process.h). */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CANNOT_RUN 127 /* the exit status that a shell would give */

static int fail(const char *path, const char *remedy)
{
	fprintf(stderr, "clog: %s: %s; %s\n", path, strerror(errno), remedy);
	return CANNOT_RUN;
}

int main(int argc, char **argv)
{
	char self[PATH_MAX], libraries[PATH_MAX + 16], loader[2 * PATH_MAX + 16], program[2 * PATH_MAX + 32];
	if (argc < 1 || realpath("/proc/self/exe", self) == NULL)
		return fail("/proc/self/exe", "clog needs /proc to be mounted");
	const char *name = strrchr(self, '/') + 1;
	snprintf(libraries, sizeof libraries, "%.*s../lib/clog", (int)(name - self), self);
	snprintf(loader, sizeof loader, "%s/%s", libraries, name);
	snprintf(program, sizeof program, "%s.bin", loader);

	/* $ORIGIN is the program's folder. The actual path may contain a colon, at which the loader would split it. */
	const char *first[] = {loader, "--inhibit-cache", "--library-path", "$ORIGIN", "--argv0", self, program};
	const size_t count = sizeof first / sizeof first[0];
	char **words = calloc(count + (size_t)argc, sizeof *words);
	if (words == NULL)
		return fail(loader, "try again");
	memcpy(words, first, sizeof first);
	memcpy(words + count, argv + 1, (size_t)(argc - 1) * sizeof *words);
	execv(loader, words);
	const int status = fail(
		loader, "keep the tarball's bin/ and lib/ together, and symlink the programs instead of copying them");
	free(words);
	return status;
}
