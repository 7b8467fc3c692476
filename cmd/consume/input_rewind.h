/* input_rewind: takes back the move of stdin's position by a shell's `echo working >&0`. A part of input_fs.h.
 *
 * After a word, a position from tell() and one counted from the record's start differ, and a seek does not show which
 * it is (service/readers/shift.h). If the position goes back before anybody can ask for it, both are right:
 *
 * 1. All processes of the handler are sh, dash or bash, and are the writer or its ancestors. These shells keep no
 *    position of their own, so none has counted the word.
 * 2. They are stopped before the write returns, so they start no program until the position is back.
 * 3. The position changes in an lseek(2) that the kernel passes to the sidecar, under the lock of that position. So
 *    the sidecar knows which reads come before it, and refuses if the position has moved since the write.
 *
 * If any of this fails, the shift stays. So it does before Linux 5.16 (input_fs.h), and after INPUT_REWINDS_MAX. */
#ifndef CLOG_CMD_CONSUME_INPUT_REWIND_H
#define CLOG_CMD_CONSUME_INPUT_REWIND_H

#include <stdint.h>
#include <sys/types.h>

#define INPUT_REWINDS_MAX 100U          /* for one run of a handler: each costs a fork */
#define INPUT_REWIND_DEPTH_MAX 8U       /* of nested shells */
#define INPUT_REWIND_POSITION INT64_MAX /* marks the SEEK_DATA of rule 3 */

/* Rewinds `copy`, a duplicate of the stdin to which `writer` is writing, if the rules allow it. `clog` is the process
 * that has started the handler. Always calls release(arg) once, which must let the write return. This blocks until the
 * sidecar answers, so call it in a child of the sidecar. */
void input_rewind(pid_t clog, pid_t writer, int copy, void (*release)(void *arg), void *arg);

#endif
