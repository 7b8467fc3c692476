#include "cmd/queue/queue_setup.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/report.h"
#include "service/readers/activity.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct setup {
	struct remote *remote;
	const struct queue_plan *plan;
	struct service_reader *reader;
	struct clog_error *err;
	const char *failure; /* the beginning of the message if the current step fails */
	bool new_log;        /* this run has created the queue's log */
	bool new_reader;     /* the reader is new, or unused and without delivery settings, so this run sets it up */
	uint32_t dead_letter;
};

/* Runs a command on the queue's log or reader, and confirms it. Returns its status; an error sets the message, except
 * for -EEXIST, which means that another run was faster. */
static int change(struct setup *setup, struct service_command command)
{
	const struct service_log log = remote_log(setup->remote);
	command.log = setup->remote->log;
	command.reader = setup->reader->id;
	command.name = command.name != NULL ? command.name : setup->reader->name;
	const int rc = remote_command(setup->remote, &command);
	if (rc == 0)
		report_command(setup->remote, &command, &log);
	else if (rc != -EEXIST)
		remote_explain_as(setup->remote, &command, rc, setup->failure, setup->err);
	return rc;
}

/* Gives the id of the named log, which it creates unless it exists. */
static int ensure_log(struct setup *setup, const char *name, uint32_t *id, bool *created)
{
	const int status = remote_find_log(setup->remote, name, id, setup->err);
	if (status == CLOG_OK || setup->err->code != -ENOENT)
		return status;
	*setup->err = (struct clog_error){0};
	const int rc = change(setup, (struct service_command){.kind = SERVICE_CREATE_LOG, .name = name});
	*created = rc == 0;
	return rc == 0 || rc == -EEXIST ? remote_find_log(setup->remote, name, id, setup->err) : CLOG_FAILED;
}

/* Fetches the log's readers, with their activity. */
static int survey(struct setup *setup)
{
	struct service_command command = {.kind = SERVICE_FIND_READERS, .log = setup->remote->log, .survey = true};
	const int rc = remote_command(setup->remote, &command);
	return rc == 0 ? CLOG_OK : remote_fail(setup->remote, rc, "cannot list the readers", setup->err);
}

/* Chooses the reader's name if the user gave none. A second queue that nobody serves would keep all records for ever,
 * so the name of an existing queue goes before a new one. */
static int choose_reader(struct setup *setup, char name[SERVICE_LOG_NAME_SIZE])
{
	unsigned queues = 0;
	for (struct service_reader reader = {0};
	     service_reader_next(setup->remote->service, setup->remote->log, reader.name, &reader);) {
		if (service_delivery_settings(&reader.delivery) == 0)
			continue;
		memcpy(name, reader.name, sizeof reader.name);
		if (strcmp(name, QUEUE_SETUP_READER) == 0)
			return CLOG_OK;
		queues++;
	}
	if (queues > 1)
		return clog_fail(setup->err, -ENOTUNIQ, "the log has several queues; name one as LOG/READER");
	return CLOG_OK;
}

/* Decides whether to set up a reader that exists. Delivery settings would change what its consumers get. */
static int adopt_reader(struct setup *setup)
{
	const struct service_reader *reader = setup->reader;
	if (service_delivery_settings(&reader->delivery) != 0)
		return CLOG_OK;
	setup->new_reader = !reader->of_group && reader->offset == 0 && reader->handled == 0 && reader->waiting == 0 &&
	                    service_activity(setup->remote->service, reader).workers <= 0;
	if (setup->new_reader || service_delivery_settings(&setup->plan->delivery) == 0)
		return CLOG_OK;
	return clog_fail(setup->err, -EEXIST,
	                 "the reader '%s' already exists %s; choose another name as LOG/READER, or set it up with "
	                 "'clog reader keep' and 'clog reader delivery'",
	                 reader->name,
	                 reader->of_group ? "and belongs to a Kafka group"
	                                  : "without delivery settings, and may have other consumers");
}

/* ---- The steps. Each returns CLOG_OK or CLOG_FAILED. ---- */

static int make_log(struct setup *setup)
{
	return ensure_log(setup, setup->plan->log, &setup->remote->log, &setup->new_log);
}

static int make_reader(struct setup *setup)
{
	struct remote *remote = setup->remote;
	char chosen[SERVICE_LOG_NAME_SIZE] = QUEUE_SETUP_READER;
	const char *const name = setup->plan->reader != NULL ? setup->plan->reader : chosen;
	if (survey(setup) != CLOG_OK || (name == chosen && choose_reader(setup, chosen) != CLOG_OK))
		return CLOG_FAILED;
	if (service_reader_find(remote->service, remote->log, name, setup->reader) == 0)
		return adopt_reader(setup);
	const int rc = change(setup, (struct service_command){.kind = SERVICE_CREATE_READER, .name = name});
	if ((rc != 0 && rc != -EEXIST) || remote_reader(remote, name, setup->reader, setup->err) != CLOG_OK)
		return CLOG_FAILED;
	setup->new_reader = service_delivery_settings(&setup->reader->delivery) == 0;
	const struct service_log log = remote_log(remote);
	const uint64_t jobs = service_reader_lag(&log, setup->reader);
	if (jobs > 0 && !setup->new_log)
		fprintf(stderr,
		        "clog: the log already has %" PRIu64 " record%s, which workers will run; to start with new "
		        "ones only, run 'clog reader move %s/%s end'\n",
		        jobs, jobs == 1 ? "" : "s", log.name, name);
	return CLOG_OK;
}

static int set_keep(struct setup *setup)
{
	if (!setup->new_reader || !setup->plan->keep || setup->reader->keep)
		return CLOG_OK;
	setup->reader->keep = change(setup, (struct service_command){.kind = SERVICE_KEEP_READER, .on = true}) == 0;
	return setup->reader->keep ? CLOG_OK : CLOG_FAILED;
}

static int set_retention(struct setup *setup)
{
	const struct retention *wanted = &setup->plan->retention;
	const struct service_command command = {.kind = SERVICE_RETAIN,
	                                        .retain = {wanted->bytes, wanted->time_ns, wanted->cap}};
	/* Another run may have completed the reader without `keep`. */
	if (!setup->new_log || (setup->plan->keep && !setup->reader->keep) ||
	    (wanted->bytes == 0 && wanted->time_ns == 0 && wanted->cap == 0))
		return CLOG_OK;
	return change(setup, command) == 0 ? CLOG_OK : CLOG_FAILED;
}

static int make_dead_letter(struct setup *setup)
{
	if (!setup->new_reader || setup->plan->dead_letter[0] == '\0')
		return CLOG_OK;
	return ensure_log(setup, setup->plan->dead_letter, &setup->dead_letter, &(bool){false});
}

static int set_delivery(struct setup *setup)
{
	struct service_command command = {.kind = SERVICE_DELIVERY, .delivery = setup->plan->delivery};
	command.delivery.dead_letter = setup->dead_letter;
	if (!setup->new_reader || service_delivery_settings(&command.delivery) == 0)
		return CLOG_OK;
	return change(setup, command) == 0 ? CLOG_OK : CLOG_FAILED;
}

int queue_setup(struct remote *remote, const struct queue_plan *plan, struct service_reader *reader,
                struct clog_error *err)
{
	static const struct {
		const char *name, *failure;
		int (*run)(struct setup *setup);
	} steps[] = {{"log", "cannot create the log", make_log},
	             {"reader", "cannot create the reader", make_reader},
	             {"keep", "cannot turn on 'keep'", set_keep},
	             {"retention", "cannot set the retention", set_retention},
	             {"dead-letter log", "cannot create the dead-letter log", make_dead_letter},
	             {"delivery settings", "cannot set the delivery settings", set_delivery}};
	const size_t count = sizeof steps / sizeof steps[0];
	struct setup setup = {.remote = remote, .plan = plan, .reader = reader, .err = err};
	size_t step = 0;
	*reader = (struct service_reader){0};
	for (; step < count; step++) {
		setup.failure = steps[step].failure;
		if (steps[step].run(&setup) != CLOG_OK)
			break;
	}
	if (step == count) {
		const struct service_reader made = *reader;
		return remote_reader(remote, made.name, reader, err);
	}
	if (!setup.new_log && !setup.new_reader)
		return CLOG_FAILED;
	char left[128] = "";
	for (char *end = left; step < count; step++)
		if (steps[step].run != set_retention || setup.new_log)
			end = stpcpy(stpcpy(end, end > left ? ", " : ""), steps[step].name);
	clog_say(err);
	return clog_fail(err, err->code,
	                 "the queue is incomplete (steps not done: %s); fix the cause and run this command again",
	                 left);
}
