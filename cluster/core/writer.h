/* The member's side of the thread that writes: one job at a time, and how long the disk takes for it.
 *
 * Term and vote are saved there too, so that a disk that hangs does not stop the event loop. They go before any other
 * job, and until they are durable the member sends nothing that depends on them (writer_vote_saved). */
#ifndef CLOG_CLUSTER_CORE_WRITER_H
#define CLOG_CLUSTER_CORE_WRITER_H

#include "cluster/data/identity.h"

struct cluster;

struct writer {
	struct log_job *job;  /* with the host; NULL: none is */
	struct log_job *next; /* a cut or an install that waits for the vote */
	bool job_saves_vote;
	bool vote_damaged; /* on the disk: it is saved again */
	struct vote saving, saved; /* what that job writes, and what is durable */
	uint64_t since_ms;         /* since when something waits for the disk; 0: nothing does */
	uint64_t took_ms;          /* how long the last wait was */
};

/* Whether a job is out. */
bool writer_busy(const struct cluster *cluster);
/* Whether term, vote, start and the note that the log has entries are durable as they are in memory. */
bool writer_vote_saved(const struct cluster *cluster);
/* For how long something has been waiting for the disk; 0: nothing does. */
uint64_t writer_waited_ms(const struct cluster *cluster);

/* The vote is damaged on disk: saves it again at the next turn. */
void writer_repair_vote(struct cluster *cluster);
/* Begins to save cluster->vote if it has changed, and otherwise to write what was appended. With idle, also to bring
 * the durable mark up to date. Does nothing while a job is out. */
void writer_start(struct cluster *cluster, bool idle);
/* Runs a job that cuts the log or installs a base, once the vote is durable. No job may be out. */
void writer_run(struct cluster *cluster, struct log_job *job);
/* The host has brought the job back. */
void writer_done(struct cluster *cluster, struct log_job *job);

#endif
