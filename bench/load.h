/* load: writers that each wait for a record before the next, and how long each took. Every writer is a thread. */
#ifndef CLOG_BENCH_LOAD_H
#define CLOG_BENCH_LOAD_H

#include <stdint.h>

/* How a writer writes. open() gives what the others get, NULL when it cannot; write() is back when the record is
 * acknowledged, or false. What failed is then in errno. */
struct load_ops {
	const char *name; /* of what is written to, for complaints */
	void *(*open)(void);
	bool (*write)(void *target, uint64_t number);
	void (*close)(void *target);
	unsigned pause_us; /* at most, at random, between two writes: so that the writers do not fall into step */
};

/* Writes for so long, and prints the line of times_print, with times in microseconds. A write that fails ends the
 * program. */
void load_run(const struct load_ops *ops, unsigned writers, double seconds);

#endif
