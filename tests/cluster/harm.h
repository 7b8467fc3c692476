/* harm: a cluster of the fixture with files of all kinds, damage to them, and what is left of its records. */
#ifndef CLOG_TESTS_CLUSTER_HARM_H
#define CLOG_TESTS_CLUSTER_HARM_H

#include "tests/cluster/many.h"

#define HARM_FILES_MAX 64u
#define HARM_PATH_SIZE 128u
#define HARM_PERIOD_MS 1000u

extern uint32_t harm_quiet; /* a log that keeps its records; the default one, if there is no other */

struct harm_files {
	const char *folder;
	char paths[HARM_FILES_MAX][HARM_PATH_SIZE];
	size_t count;
};

struct cluster *harm_cluster(size_t at);
/* Begins a pass and a checkpoint now, and again every HARM_PERIOD_MS. */
void harm_scrub_often(size_t at);
/* Appends to the quiet log, and much more to a busy one. */
void harm_churn(unsigned rounds);
/* Founds a cluster with a base, sealed segments and, with many logs, packs. */
void harm_found(size_t count, bool many);
void harm_restart(size_t at);
/* Throws the cluster away. */
void harm_start_again(void);
/* Lists the data folder and its log, by name. */
void harm_list(size_t at, struct harm_files *files);
/* The first file whose path has the text. Valid until the next call. */
const char *harm_find(size_t at, const char *text);
/* The path of its last store. Valid until the next call. */
const char *harm_last_store(size_t at);
/* Flips a bit; a negative position counts from the end. False when the file has no such byte. */
bool harm_flip(size_t at, const char *path, long position);
/* How many things clog verify would find. */
size_t harm_audit(size_t at);
/* Notes the records of the quiet log. */
void harm_note_records(size_t at);
/* Each record that was noted is right, or EIO. Returns how many are that. */
unsigned harm_count_lost(size_t at);
/* An append gets the next offset, and none that was noted. */
void harm_expect_appends(size_t at);
/* The damage goes with its records, and the space comes back. */
void harm_expect_trimmed_away(size_t at);

#endif
