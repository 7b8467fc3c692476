/* Checks whether a member could open its data folder and connect, by the rules of open.c, loop.c and listen.c, without
 * writing anything. */
#include "cluster/inspect.h"

#include "cluster/data/origin.h"
#include "cluster/state.h"
#include "cluster/transport/transport.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>

#define TRIES 3 /* attempts to read the log: a running member may delete a file that has just been listed */

static int read_machine(struct cluster *cluster, struct clog_error *err)
{
	char path[PATH_MAX];
	struct log *log;
	bool damaged;
	snprintf(path, sizeof path, "%s/log", cluster->data);
	const struct log_options options = {.disk = cluster->host->disk, .path = path, .read_only = true};
	int rc = log_open(&log, &options, err);
	if (rc != 0)
		return rc;
	machine_finish(&cluster->machine);
	machine_init(&cluster->machine);
	rc = origin_machine(log, &cluster->machine, &damaged, err);
	log_close(log);
	return rc;
}

static int inspect_log(struct cluster *cluster, struct clog_error *err)
{
	int voted = vote_peek(&cluster->vote, cluster->host->disk, cluster->data, err);
	if (voted == LOG_CELL_UNREADABLE)
		voted = 0;
	if (voted != 0 && voted != -ENOENT)
		return voted;
	int rc = read_machine(cluster, err);
	for (int i = 1; i < TRIES && rc != 0; i++)
		rc = read_machine(cluster, err);
	/* A missing log is fine if the first start was interrupted: the next start creates it. */
	if (rc == -ENOENT && !cluster->vote.has_log)
		return 0;
	if (rc == 0 && voted != 0 && cluster->machine.entry > 1)
		return vote_peek(&cluster->vote, cluster->host->disk, cluster->data, err);
	return rc == 0 ? open_check_membership(cluster, err) : rc;
}

static int inspect_folder(struct cluster *cluster, const struct cluster_options *options, bool with_log,
                          struct clog_error *err)
{
	int rc = open_check_folder(cluster, err);
	if (rc == 0 || rc == -ENOENT)
		rc = open_known_identity(cluster, options, err);
	if (rc == -ENOENT)
		return open_new_identity(cluster, options, err);
	return rc == 0 && with_log ? inspect_log(cluster, err) : rc;
}

int cluster_inspect(const struct cluster_options *options, const struct cluster_network *network, struct log_disk *disk,
                    bool with_log, struct sockaddr_storage *listener, struct clog_error *err)
{
	struct cluster_host host = {.disk = disk};
	struct cluster *cluster = NULL;
	int rc = open_create(&cluster, options, &host, err);
	if (rc == 0)
		rc = inspect_folder(cluster, options, with_log, err);
	if (rc == 0) {
		const struct transport_options wanted = {.listen = network->listen != NULL ? network->listen
		                                                                           : cluster_address(cluster),
		                                         .address = network->address,
		                                         .tls = network->tls};
		if (wanted.listen[0] != '\0')
			rc = loop_check_certificates(&cluster->identity, network, err);
		if (wanted.listen[0] != '\0' && rc == 0)
			rc = transport_check(&wanted, listener, err);
	}
	cluster_close(cluster);
	return rc;
}
