/* programs: all that the mount assumes of a program because of its name.
 *
 * A name may save a record or a wait, or choose the error of a call that fails anyway. It never decides whether data is
 * lost: under another name the same program leaves the same files. Shells are known by their behaviour
 * (caller_is_shell). */
#ifndef CLOG_FS_CALLER_PROGRAMS_H
#define CLOG_FS_CALLER_PROGRAMS_H

#include <stdbool.h>

enum program_habit {
	PROGRAM_RECREATES,  /* deletes a file in order to create it again (caller/movers.h) */
	PROGRAM_REMOVES,    /* takes ENOENT for a success, and creates nothing (keys/move.c) */
	PROGRAM_EDITS,      /* makes swap and backup files, as vim does (keys/temporary.c) */
	PROGRAM_SURVEYS,    /* calls stat(2) on the open files of other processes (jobs/job_callers.c) */
	PROGRAM_LISTS,      /* calls stat(2) on files that it never reads (likewise) */
	PROGRAM_SEEKS_BACK, /* reads a block, takes a line of it and seeks back (files/cursor.c) */
	PROGRAM_RELAYS,     /* writes its input to a file in the pieces in which it comes (files/draft_settings.c) */
	PROGRAM_HAS_APPLETS /* its first argument names the program */
};

bool programs_have(const char *name, enum program_habit habit);

#endif
