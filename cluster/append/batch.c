/* Batches, and lists of them. */
#include "cluster/state.h"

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
