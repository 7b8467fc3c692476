/* memory: finds the member's limit on memory, and measures the process for the ceiling (base/pool/ceiling.h).
 *
 * It also gives freed memory back to the kernel. The C library keeps that for later use, which after a thousand
 * connections or a large index would be for ever. */
#ifndef CLOG_CMD_DAEMON_MEMORY_H
#define CLOG_CMD_DAEMON_MEMORY_H

struct options;
struct uv_loop_s;
struct uv_timer_s;

/* Sets the ceiling, from --memory or the cgroup. Call it before the member opens. It then follows the cgroup's limit
 * and frees memory by a timer of the caller's, which the caller closes. That alone does not keep the loop running. */
void memory_watch(struct uv_loop_s *loop, struct uv_timer_s *timer, const struct options *options);

#endif
