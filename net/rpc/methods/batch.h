/* batch: the records that a call gathers, to append them at once. */
#ifndef CLOG_NET_RPC_METHODS_BATCH_H
#define CLOG_NET_RPC_METHODS_BATCH_H

#include "proto/log.pb-c.h"
#include "service/gate/gate.h"
#include "service/service.h"

#include <stddef.h>
#include <stdint.h>

#define BATCH_SIZE                                                                                                     \
	(256u << 10)      /* bytes of records of several requests that are appended as one batch, but for one larger */
#define BATCH_COUNT 4096u /* and how many */
#define BATCH_VALUES_MAX 65536u /* values or records of a request */

/* All zero but for expected at first (batch_clear). */
struct batch {
	struct service_builder records;
	/* It is of one request that no other may join: it has a condition, a lock, a session, an id, or many records,
	 * which are answered as one. */
	bool alone;
	bool answered_once;
	uint64_t expected;              /* SERVICE_ANYWHERE: any offset */
	struct service_session session; /* id 0: none */
	uint64_t sequence;
	uint64_t locks[SERVICE_APPEND_LOCKS]; /* as in service_target */
	struct buffer id;                     /* the id's text, of id_size bytes, and then its scope */
	uint32_t id_size, id_caller;
	uint32_t log; /* set by the caller */
	bool by_key;  /* likewise: as in service_target */
};

static inline uint32_t batch_count(const struct batch *batch)
{
	return batch->records.batch.count;
}

/* Bytes of its values and attributes. */
static inline size_t batch_size(const struct batch *batch)
{
	return batch->records.data.size + batch->records.attributes.size;
}

/* Bytes that it has allocated. */
static inline size_t batch_memory(const struct batch *batch)
{
	const struct service_builder *records = &batch->records;
	return records->data.capacity + records->sizes.capacity + records->attributes.capacity +
	       records->attribute_sizes.capacity + batch->id.capacity;
}

/* What is wrong with a request; NULL: nothing. Static. */
const char *batch_check(const Log__V1__ProduceRequest *request);
/* Whether a request may be added to what is there, which is not empty. */
bool batch_fits(const struct batch *batch, const Log__V1__ProduceRequest *request);
/* Adds its records, which are copied. Errors as of service_builder_add, and -EINVAL for malformed attributes: none is added. */
int batch_add(struct batch *batch, const Log__V1__ProduceRequest *request);
/* Gives it to the service, as service_append_to does. What is in it stays. */
int batch_append(const struct batch *batch, const struct gate_caller *caller, const struct pool_user *user,
                 struct service_append *append, service_append_cb cb, void *arg);
/* Nothing is in it any more; and frees what it has. */
void batch_clear(struct batch *batch);
void batch_finish(struct batch *batch);

#endif
