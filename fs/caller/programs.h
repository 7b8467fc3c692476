/* programs: everything that the mount assumes about a program because of its name.
 *
 * A name may save a record or a wait, or choose the error of a call that fails anyway. It never decides whether data is
 * lost: under another name the same program leaves the same files. Shells are known by their behaviour
 * (caller_is_shell). */
#ifndef CLOG_FS_CALLER_PROGRAMS_H
#define CLOG_FS_CALLER_PROGRAMS_H

enum program_habit {
	PROGRAM_RECREATES,  /* mv, cp: deletes a file in order to create it again (caller/movers.h) */
	PROGRAM_REMOVES,    /* rm: may treat ENOENT as success, and creates nothing (keys/move.c) */
	PROGRAM_EDITS,      /* makes swap and backup files, as vim does (keys/temporary.c) */
	PROGRAM_SURVEYS,    /* lsof: calls stat(2) on other processes' open files (jobs/job_callers.c) */
	PROGRAM_LISTS,      /* ls, find: calls stat(2) on files that it never reads (jobs/job_callers.c) */
	PROGRAM_SEEKS_BACK, /* bash: reads a block, uses one line of it and seeks back (files/cursor.c) */
	PROGRAM_RELAYS,     /* tee, dd: writes its input in the pieces it arrives in (files/draft_settings.c) */
	PROGRAM_HAS_APPLETS /* busybox: its first argument names the real program */
};

bool programs_have(const char *name, enum program_habit habit);

#endif
