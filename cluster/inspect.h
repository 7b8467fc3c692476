/* The steps of opening and connecting a member that write nothing, which inspect.c shares with open.c and loop.c.
 * Errors and sentences are those of cluster_open and cluster_loop_connect. */
#ifndef CLOG_CLUSTER_INSPECT_H
#define CLOG_CLUSTER_INSPECT_H

#include "cluster/cluster.h"
#include "cluster/data/identity.h"

/* Makes the member in memory. If *cluster is set, the caller closes it, also after an error. */
int open_create(struct cluster **cluster, const struct cluster_options *options, struct cluster_host *host,
                struct clog_error *err);
/* Refuses a folder that holds something other than a member. */
int open_check_folder(const struct cluster *cluster, struct clog_error *err);
/* Loads the folder's identity and compares it with the options. -ENOENT: the member is new. */
int open_known_identity(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err);
/* Gives a new member its names. */
int open_new_identity(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err);
/* Compares the options with the members that the log has. */
int open_check_membership(const struct cluster *cluster, struct clog_error *err);
/* Refuses the certificate of another member or cluster. */
int loop_check_certificates(const struct identity *own, const struct cluster_network *network, struct clog_error *err);

#endif
