/* Batches, and lists of them. */
#include "cluster/state.h"

#include <assert.h>
#include <stdlib.h>

struct batch *batch_create(void)
{
	struct batch *batch = calloc(1, sizeof *batch);
	if (batch == NULL)
		return NULL;
	if (log_frame_create(&batch->frame) != 0) {
		free(batch);
		return NULL;
	}
	batch->last = &batch->first;
	batch->runs = &batch->only_run;
	batch->run_capacity = 1;
	batch->expected = SERVICE_ANYWHERE;
	return batch;
}

void batch_destroy(struct batch *batch)
{
	log_frame_unref(batch->frame);
	if (batch->runs != &batch->only_run)
		free(batch->runs);
	free(batch->parts);
	free(batch->traced);
	free(batch);
}

size_t batch_payload(const struct batch *batch)
{
	return log_frame_data_size(batch->frame) + log_frame_attributes_size(batch->frame);
}

int batch_add_records(struct batch *batch, const struct service_batch *records, size_t size, size_t attributes_size)
{
	if (attributes_size == 0)
		return log_frame_add_many(batch->frame, records->data, records->sizes, records->count);
	const char *value = records->data, *encoded = records->attributes;
	int rc = log_frame_reserve(batch->frame, size, records->count, attributes_size);
	for (uint32_t i = 0; rc == 0 && i < records->count; i++) {
		const uint32_t value_size = records->sizes[i], encoded_size = records->attribute_sizes[i];
		const bool newline = service_attributes_newline((struct service_bytes){encoded, encoded_size});
		rc = (newline ? log_frame_add_line : log_frame_add)(batch->frame, value, value_size);
		if (rc == 0)
			rc = log_frame_add_attributes(batch->frame, (struct log_bytes){encoded, encoded_size});
		assert(rc == 0);
		value = value_size > 0 ? value + value_size : value; /* it may be NULL where all are empty */
		encoded += encoded_size;
	}
	return rc;
}

void list_init(struct batch_list *list)
{
	list->first = NULL;
	list->last = &list->first;
}

void list_add(struct batch_list *list, struct batch *batch)
{
	batch->next = NULL;
	*list->last = batch;
	list->last = &batch->next;
}

struct batch *list_take(struct batch_list *list)
{
	struct batch *batch = list->first;
	list->first = batch->next;
	if (list->first == NULL)
		list->last = &list->first;
	return batch;
}

void list_prepend(struct batch_list *list, struct batch_list *more)
{
	if (more->first == NULL)
		return;
	*more->last = list->first;
	if (list->first == NULL)
		list->last = more->last;
	list->first = more->first;
	list_init(more);
}
