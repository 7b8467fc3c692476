/* The steps of opening and connecting a member that write nothing, which inspect.c shares with open.c and loop.c.
 * Errors and sentences are those of cluster_open and cluster_loop_connect. */
#ifndef CLOG_CLUSTER_INSPECT_H
#define CLOG_CLUSTER_INSPECT_H

#include "cluster/cluster.h"
#include "cluster/data/identity.h"

/* Allocates a member without touching the disk. If *cluster is set, the caller closes it, even after an error. */
int open_create(struct cluster **cluster, const struct cluster_options *options, struct cluster_host *host,
                struct clog_error *err);
/* Refuses a data folder that contains something other than a member's files. */
int open_check_folder(const struct cluster *cluster, struct clog_error *err);
/* Loads the folder's identity and compares it with the options. -ENOENT: the member is new. */
int open_known_identity(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err);
/* Sets a new member's name and cluster name from the options, in memory. */
int open_new_identity(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err);
/* Checks that the options agree with the list of members in the log. */
int open_check_membership(const struct cluster *cluster, struct clog_error *err);
/* Refuses a TLS certificate that was issued for another member or cluster. */
int loop_check_certificates(const struct identity *own, const struct cluster_network *network, struct clog_error *err);

#endif
