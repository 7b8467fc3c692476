/* What a backup saves besides records (struct cluster_saved), which is encoded as a state machine. */
#ifndef CLOG_CLUSTER_DATA_SAVED_H
#define CLOG_CLUSTER_DATA_SAVED_H

#include <stddef.h>

struct machine;

/* Decodes what cluster_saved_encode has made into a machine that machine_init has made. Fails as
 * cluster_saved_decode. */
int saved_decode(struct machine *machine, const void *data, size_t size);

#endif
