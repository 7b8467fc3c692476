/* process: the set-up that clog's programs do for their own process before anything else. */
#ifndef CLOG_CMD_OPTIONS_PROCESS_H
#define CLOG_CMD_OPTIONS_PROCESS_H

/* Opens /dev/null for any of stdin, stdout and stderr that is closed. Otherwise a connection or a file would get that
 * number, and receive the output. Exits with status 1 on failure. In a program from the tarball, it also disables the
 * machine's name service modules, which were built for another C library. */
void process_occupy(void);

/* Returns the path that starts this program: its file, or its launcher in the tarball. The caller frees it. On failure,
 * returns NULL and sets errno. */
char *process_path(void);
/* If a NULL-terminated command line is that of a program from the tarball, removes the dynamic loader and its options,
 * which leaves the program's own arguments. */
void process_drop_loader(char **words);

/* Makes malloc retain freed buffers of a few MiB. By default it returns them to the kernel after each large read, and
 * faulting them in again takes three times as long as the read. */
void process_keep_buffers(void);

/* Prepares a long-running process: a write to a broken pipe, or past the limit on file size, then returns an error
 * instead of killing it. */
void process_prepare(void);

#endif
