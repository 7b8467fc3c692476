/* process: what a program of clog asks of the kernel for itself before it does anything else. */
#ifndef CLOG_CMD_OPTIONS_PROCESS_H
#define CLOG_CMD_OPTIONS_PROCESS_H

/* Opens /dev/null in the place of stdin, stdout and stderr where they are closed: else a connection or a file would get
 * the number, and what is printed would go there. Exits with status 1 when that fails. A program from the tarball also
 * keeps the machine's name service modules out: they were built for another C library. */
void process_occupy(void);

/* The path that starts this program: that of its file, or of its launcher in the tarball. The caller frees it. NULL
 * with errno. */
char *process_path(void);
/* If the words, which end with NULL, are the command line of a program from the tarball, leaves those that the program
 * got. */
void process_drop_loader(char **words);

/* Has malloc keep freed buffers of a few MiB. By its own thresholds it gives them back after each large read, and
 * faulting them in again takes three times as long as the read. */
void process_keep_buffers(void);

/* Readies a process that is to run for long. A write to a pipe without a reader, or past the limit on a file's size,
 * returns an error instead of killing it. */
void process_prepare(void);

#endif
