/* Feeds the thread that writes the log, one job at a time, and measures how long the disk takes.
 *
 * That thread also saves the Raft term and vote, so that a hung disk does not block the event loop. They go before any
 * other job, and until they are durable the member sends nothing that depends on them (writer_vote_saved). */
#ifndef CLOG_CLUSTER_CORE_WRITER_H
#define CLOG_CLUSTER_CORE_WRITER_H

#include "cluster/data/identity.h"

struct cluster;

struct writer {
	struct log_job *job;  /* the write that is running; NULL: none */
	struct log_job *next; /* a truncation or snapshot install that waits until the vote is saved */
	bool job_saves_vote;
	bool vote_damaged;         /* the vote file is damaged, and must be written again */
	struct vote saving, saved; /* the vote that `job` is writing, and the vote that is on disk */
	uint64_t since_ms;         /* since when a write has been waiting for the disk; 0: none is */
	uint64_t took_ms;          /* how long the last completed write waited for the disk */
};

/* Whether the writer thread is running a job. */
bool writer_busy(const struct cluster *cluster);
/* Whether the vote file is up to date with the term, the vote, this run's number, has_log and others_vote. */
bool writer_vote_saved(const struct cluster *cluster);
/* How long the current write has been waiting for the disk; 0 if none is. */
uint64_t writer_waited_ms(const struct cluster *cluster);

/* Schedules a rewrite of the vote file, which was found to be damaged. */
void writer_repair_vote(struct cluster *cluster);
/* Starts saving cluster->vote if it has changed, or else writing the appended entries. With `idle`, also updates the
 * log's durable mark (how far it is known to be synced). Does nothing while a write is running. */
void writer_start(struct cluster *cluster, bool idle);
/* Runs a job that truncates the log or installs a snapshot, once the vote is saved. No write may be running. */
void writer_run(struct cluster *cluster, struct log_job *job);
/* Handles the result of a job that the writer thread has finished. */
void writer_done(struct cluster *cluster, struct log_job *job);

#endif
