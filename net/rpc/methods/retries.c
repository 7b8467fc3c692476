#include "net/rpc/methods/retries.h"

#include "net/rpc/methods/list.h"
#include "net/rpc/methods/methods.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define FETCH_MS 3000U /* stop asking about further readers after this time: the client has a deadline */

/* ---- Fetching ---- */

/* The pause to store in a job's mark: the time that remains of it. A mark has no start time, so the pause begins again
 * at a restore, and the job never runs early. */
static uint64_t pause_of(const struct service_failing *job)
{
	if (job->cause == SERVICE_CAUSE_FAILURE)
		return 0;
	return job->cause == SERVICE_CAUSE_FAIL ? SERVICE_PAUSE_FINAL : MAX(job->pause_ns, 1);
}

static void on_found(struct service_command *find, void *arg);

static bool ask_next(struct retries *retries)
{
	struct call *const call = retries->call;
	struct service_reader *const reader = &retries->reader;
	do {
		if (call->done || !service_reader_next(call->rpc->service, call->log.id, reader->name, reader))
			return false;
	} while (!reader->has_agenda);
	retries->find = (struct service_command){.kind = SERVICE_FIND_FAILING,
	                                         .log = reader->log,
	                                         .reader = reader->id,
	                                         .user = gate_user(&call->caller),
	                                         .failing = service_shared_rows()->failing};
	const bool asked = rpc_now(call->rpc) < retries->until_ms &&
	                   retries->marks.size < SERVICE_ALL_MARKS_MAX * sizeof(struct service_reader_mark) &&
	                   service_command(call->rpc->service, &retries->find, on_found, retries) >= 0;
	retries->incomplete = retries->incomplete || !asked;
	return asked;
}

static void on_found(struct service_command *find, void *arg)
{
	struct retries *const retries = arg;
	int rc = find->status;
	for (size_t i = 0; rc == 0 && i < MIN(find->failing_count, SERVICE_FAILING_MAX); i++) {
		const struct service_failing *const job = &find->failing[i];
		const struct service_reader_mark mark = {find->reader, {job->offset, 1, job->attempts, pause_of(job)}};
		rc = buffer_add(&retries->marks, &mark, sizeof mark);
	}
	if (rc == 0 ? find->failing_count >= SERVICE_FAILING_MAX : rc != -EIDRM)
		retries->incomplete = true;
	if (ask_next(retries))
		return;
	struct call *const call = retries->call;
	if (!call->done)
		retries->ask_again(call);
	call_release(call);
}

/* ---- Adding ---- */

/* Orders marks by reader, then by offset. Overlapping marks compare equal. */
static int compare(const void *left, const void *right)
{
	const struct service_reader_mark *const a = left, *const b = right;
	if (a->reader != b->reader)
		return a->reader < b->reader ? -1 : 1;
	return a->mark.offset + a->mark.count <= b->mark.offset ? -1 : b->mark.offset + b->mark.count <= a->mark.offset;
}

static void add(struct retries *retries, struct service_command *answer)
{
	const struct service_reader_mark *const jobs = retries->marks.data;
	const size_t count = answer->mark_count;
	struct service_reader reader = {0};
	size_t own = 0; /* how many marks the answer has for `reader` */
	if (retries->marks.size == 0)
		return;
	qsort(answer->marks, count, sizeof *jobs, compare);
	for (size_t i = 0; i < retries->marks.size / sizeof *jobs; i++) {
		if (jobs[i].reader != reader.id) {
			if (service_reader(retries->call->rpc->service, jobs[i].reader, &reader) != 0)
				continue;
			own = 0;
			for (size_t k = 0; k < count; k++)
				own += answer->marks[k].reader == reader.id;
		}
		struct service_reader_mark *const known = bsearch(&jobs[i], answer->marks, count, sizeof *jobs,
		                                                  compare);
		if (known != NULL && known->mark.failures != 0 && known->mark.failures <= jobs[i].mark.failures)
			*known = jobs[i];
		if (known != NULL || jobs[i].mark.offset < reader.offset)
			continue;
		if (++own < SERVICE_MARKS_MAX && answer->mark_count - count < answer->spare_marks)
			answer->marks[answer->mark_count++] = jobs[i];
		else
			retries->incomplete = true;
	}
	qsort(answer->marks, answer->mark_count, sizeof *jobs, compare);
}

bool retries_complete(struct retries *retries, struct call *call, struct service_command *answer,
                      void (*ask_again)(struct call *call))
{
	if (retries->call == NULL) {
		*retries = (struct retries){
			.call = call, .ask_again = ask_again, .until_ms = rpc_now(call->rpc) + FETCH_MS};
		if (ask_next(retries))
			return false;
	}
	add(retries, answer);
	list_warn_of_backup(call, answer->log, retries->incomplete);
	return true;
}

void retries_finish(struct retries *retries)
{
	buffer_finish(&retries->marks);
}
