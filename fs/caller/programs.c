#include "fs/caller/programs.h"

#include <string.h>

#define NAMES_MAX 12U

static const char *const names[][NAMES_MAX + 1] = {
	[PROGRAM_RECREATES] = {"mv", "install", "cp", "tar"},
	[PROGRAM_REMOVES] = {"rm", "unlink"},
	[PROGRAM_EDITS] = {"vi", "vim", "view", "vimdiff", "gvim", "nvim", "ex", "editor", "vim.basic", "vim.tiny",
                           "vim.nox", "vim.gtk3"},
	[PROGRAM_SURVEYS] = {"lsof", "fuser", "lsfd"},
	[PROGRAM_LISTS] = {"ls", "find", "stat", "du"},
	[PROGRAM_SEEKS_BACK] = {"bash", "-bash", "ksh", "-ksh"},
	[PROGRAM_RELAYS] = {"tee", "dd"},
	[PROGRAM_HAS_APPLETS] = {"busybox"},
};

bool programs_have(const char *name, enum program_habit habit)
{
	for (const char *const *known = names[habit]; *known != NULL; known++)
		if (strcmp(name, *known) == 0)
			return true;
	return false;
}
