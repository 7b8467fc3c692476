/* The metadata that a backup saves besides records (struct cluster_saved). It is encoded as a state machine. */
#ifndef CLOG_CLUSTER_DATA_SAVED_H
#define CLOG_CLUSTER_DATA_SAVED_H

#include <stddef.h>

struct machine;

/* Decodes the output of cluster_saved_encode into a freshly initialised machine. Fails as cluster_saved_decode. */
int saved_decode(struct machine *machine, const void *data, size_t size);

#endif
