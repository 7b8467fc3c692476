/* sorter: sorts records in a fixed amount of memory.
 *
 * Whenever that is full, its records go to a temporary file as a sorted *run*, and in the end the runs are merged. */
#ifndef CLOG_CMD_SEARCH_SORTER_H
#define CLOG_CMD_SEARCH_SORTER_H

#include <stdint.h>
#include <stdio.h>

struct clog_error;
struct service_record;

#define SORTER_MEMORY_SIZE (64U << 20) /* bytes for records and their keys */
#define SORTER_RUNS_MAX 512U           /* each keeps a file open */

/* Zero it, and set memory_size. */
struct sorter {
	size_t memory_size; /* a multiple of 8 that has room for the largest record */
	/* Private. */
	char *memory; /* records from its start on, and their keys from its end down */
	size_t size;  /* bytes of those records */
	size_t count;
	FILE *runs[SORTER_RUNS_MAX];
	size_t run_count;
};

/* Gets a record, which is borrowed for the call. Returns CLOG_OK, or a status that ends sorter_drain. */
typedef int (*sorter_cb)(void *arg, const char *log, uint64_t time_ns, const struct service_record *record,
                         const void *data);

/* Copies a record, and borrows its log's name until sorter_finish. Returns CLOG_OK, or CLOG_FAILED with a sentence. */
int sorter_add(struct sorter *sorter, const char *log, uint64_t time_ns, const struct service_record *record,
               const void *data, struct clog_error *err);
/* Passes all records to cb by their time_ns, and those with the same time in the order of their appends. Call it once.
 * Returns cb's last status, or CLOG_FAILED with a sentence. */
int sorter_drain(struct sorter *sorter, sorter_cb cb, void *arg, struct clog_error *err);
void sorter_finish(struct sorter *sorter);

#endif
