/* Makes a work queue with a dead-letter log, and works it off.
 *
 *   cc worker_example.c $(pkg-config --cflags --libs clog) -o worker_example
 *   ./worker_example HOST:PORT          a new server: clogd --grpc HOST:PORT
 */
#include <clog.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Done once, by an administrator. */
static int make_queue(struct clog_log *log)
{
	const struct clog_bytes jobs[] = {{"a.png", 5}, {"broken", 6}, {"b.png", 5}};
	const struct clog_delivery delivery = {.attempts = 2, .dead_letter = "failed"};
	int error = clog_create(log, "failed");
	if (error == 0)
		error = clog_reader_create(log, "resize", 0);
	if (error == 0)
		error = clog_reader_set_delivery(log, "resize", &delivery);
	return error != 0 ? error : clog_append_many(log, jobs, 3, NULL);
}

/* Any number of processes can do this at once, if in_flight allows. A real worker goes on for ever. */
static int work(struct clog_worker *worker)
{
	for (int done = 0; done < 2;) {
		struct clog_record job;
		uint32_t attempt;
		int error = clog_worker_take(worker, -1, &job, &attempt);
		if (error != 0)
			return error;
		const int good = memchr(job.data, '.', job.size) != NULL;
		printf("%.*s: attempt %" PRIu32 ", %s\n", (int)job.size, (const char *)job.data, attempt,
		       good ? "done" : "failed");
		/* clog_worker_fail would give it up at once, and clog_worker_release would count no attempt. */
		error = good ? clog_worker_ok(worker) : clog_worker_retry(worker, 0, "the name has no suffix");
		if (error != 0)
			return error;
		done += good;
	}
	return 0;
}

static int report(struct clog_log *log, const struct clog_options *options)
{
	struct clog_reader_status status;
	struct clog_record record;
	struct clog_log *failed = NULL;
	int error = clog_reader_status(log, "resize", &status);
	if (error == 0)
		error = clog_open_log(&failed, options, status.delivery.dead_letter, NULL);
	if (error == 0)
		error = clog_read(failed, 0, &record);
	if (error == 0)
		printf("lag %" PRIu64 ", dead letter: %.*s\n", status.lag, (int)record.size, (const char *)record.data);
	clog_close(failed);
	return error;
}

int main(int argc, char *argv[])
{
	const struct clog_options options = {.servers = argc > 1 ? argv[1] : "127.0.0.1:8400"};
	char sentence[CLOG_SENTENCE_SIZE];
	struct clog_log *log = NULL;
	struct clog_worker *worker = NULL;
	const char *trouble = NULL;
	if (clog_open(&log, &options, sentence) != 0)
		trouble = sentence;
	if (trouble == NULL && make_queue(log) != 0)
		trouble = clog_sentence(log);
	if (trouble == NULL && clog_worker_open(&worker, &options, "log", "resize", sentence) != 0)
		trouble = sentence;
	if (trouble == NULL && work(worker) != 0)
		trouble = clog_worker_sentence(worker);
	if (trouble == NULL && report(log, &options) != 0)
		trouble = "the dead letter cannot be read";
	if (trouble != NULL)
		fprintf(stderr, "%s\n", trouble);
	clog_worker_close(worker);
	clog_close(log);
	return trouble != NULL;
}
