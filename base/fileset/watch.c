/* A watch's request to the child process. The answer is empty if nothing has changed; otherwise it is the set's files,
 * followed by the struct fileset. */
#include "base/fileset/avoid.h"

#include <stdio.h>

struct question {
	uint64_t stamp;
	bool forced;
	char path[PATH_MAX];
	char names[NAME_MAX + 1];
	/* The paths of the avoid_list follow this struct. */
};

static int run(const void *data, size_t size, struct buffer *answer)
{
	const struct question *const question = data;
	struct fileset set;
	avoid_list()->size = size - sizeof *question;
	memcpy(avoid_list()->paths, question + 1, avoid_list()->size);
	if (!question->forced && fileset_stamp(question->path, question->names) == question->stamp)
		return 0;
	fileset_read(&set, question->path, question->names);
	*answer = set.files;
	return buffer_add(answer, &set, sizeof set);
}

ERRAND_KIND(read_files, FILESET_DEADLINE_MS, run);

static void deliver(struct fileset_watch *watch, const struct fileset *set)
{
	watch->stamp = set->stamp;
	watch->changed(watch->arg, set);
}

static void take_answer(struct fileset_watch *watch, int status, const struct buffer *answer)
{
	struct fileset set = {.error = status, .stamp = (uint64_t)status};
	if (status != 0 && set.stamp != watch->stamp)
		deliver(watch, &set);
	if (status != 0 || answer->size == 0)
		return;
	memcpy(&set, (const char *)buffer_end(answer) - sizeof set, sizeof set);
	set.files = (struct buffer){.data = answer->data, .size = answer->size - sizeof set};
	deliver(watch, &set);
	explicit_bzero(answer->data, answer->size);
}

static void answered(void *arg, int status, const struct buffer *answer)
{
	struct fileset_watch *const watch = arg;
	take_answer(watch, status, answer);
	if (watch->checked != NULL)
		watch->checked(watch->arg);
}

/* Starts a check of the files in a child process. If memory runs out, the check is skipped. */
static void ask(struct fileset_watch *watch, bool forced)
{
	struct question question = {.stamp = watch->stamp, .forced = forced};
	snprintf(question.path, sizeof question.path, "%s", watch->path);
	snprintf(question.names, sizeof question.names, "%s", watch->names);
	watch->question.size = 0;
	if (buffer_add(&watch->question, &question, sizeof question) != 0 ||
	    buffer_add(&watch->question, avoid_list()->paths, avoid_list()->size) != 0)
		return;
	watch->errand = (struct errand){.kind = &read_files,
	                                .owner = (uint32_t)(uintptr_t)watch,
	                                .question = watch->question.data,
	                                .size = watch->question.size,
	                                .done = answered,
	                                .arg = watch};
	errand_start(&watch->errand);
}

void fileset_load(struct fileset_watch *watch)
{
	struct fileset set;
	if (watch->path == NULL)
		return;
	fileset_read(&set, watch->path, watch->names);
	deliver(watch, &set);
	fileset_finish(&set);
}

void fileset_look(struct fileset_watch *watch, bool force)
{
	const bool forced = force || watch->forced;
	watch->forced = forced && watch->errand.under_way;
	if (watch->path == NULL || watch->errand.under_way)
		return;
	if (errand_is_open())
		ask(watch, forced);
	else if (forced || fileset_stamp(watch->path, watch->names) != watch->stamp)
		fileset_load(watch);
}

bool fileset_is_looking(const struct fileset_watch *watch)
{
	return watch->errand.under_way;
}

void fileset_unwatch(struct fileset_watch *watch)
{
	errand_cancel(&watch->errand);
	buffer_finish(&watch->question);
}
