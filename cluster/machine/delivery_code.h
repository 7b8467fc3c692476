/* Encodes the delivery settings of levels above SERVICE_QUEUE_LEVEL. They come last in an encoded delivery, both in its
 * control and in the catalog, and so in checkpoints, snapshots and backups.
 *
 * Each such row of service/readers/delivery.h takes 8 bytes, little-endian. They are ordered by level, and within a
 * level as in the table, so a new level only adds bytes at the end. */
#ifndef CLOG_CLUSTER_MACHINE_DELIVERY_CODE_H
#define CLOG_CLUSTER_MACHINE_DELIVERY_CODE_H

#include "service/readers/delivery.h"

#define DELIVERY_CODE_FIXED_ROWS 4U /* settings of SERVICE_QUEUE_LEVEL, which are encoded elsewhere */
#define DELIVERY_CODE_SIZE_MAX (sizeof(uint64_t) * (SERVICE_DELIVERY_ROWS - DELIVERY_CODE_FIXED_ROWS))

/* The encoded size of the settings up to `level`. */
size_t delivery_code_size(unsigned level);
/* Writes the settings up to a level, and returns their size. */
size_t delivery_code_encode(const struct service_delivery *delivery, unsigned level, unsigned char *data);
/* Sets the fields that the data contains, and leaves the others unchanged. Returns false if bytes are left over, or if
 * a number does not fit its field. */
bool delivery_code_decode(struct service_delivery *delivery, const void *data, size_t size);

#endif
