#include "tests/cluster/queue/jobs.h"
#include "tests/service/say_ok.h"

#include "service/readers/due.h"

uint32_t jobs_log, jobs_reader, jobs_failed;

static struct service_take takes[JOBS_TAKES_MAX];
static size_t take_count;

void jobs_found(size_t members, unsigned records)
{
	several_found(&several, members);
	jobs_log = many_create(0, "jobs");
	jobs_failed = many_create(0, "failed");
	many_fill(0, jobs_log, records, 100);
	jobs_reader = (uint32_t)MANY(0, CREATE_READER, .log = jobs_log, .name = "resize");
	several_agree(&several);
	take_count = 0;
}

struct service_reader jobs_seen(size_t at)
{
	struct service_reader reader;
	assert_true(MANY(at, FIND_READERS, .log = jobs_log) >= 0);
	assert_int_equal(service_reader(many_service(at), jobs_reader, &reader), 0);
	return reader;
}

static void changed(struct service_take *take, void *arg)
{
	assert_true(take->state == SERVICE_TAKE_IN_HAND || take->state == SERVICE_TAKE_OVER);
}

struct service_take *jobs_start(size_t at, struct service_take asked)
{
	assert_true(take_count < JOBS_TAKES_MAX);
	struct service_take *take = &takes[take_count++];
	*take = asked;
	take->reader = asked.reader != 0 ? asked.reader : jobs_reader;
	take->token = asked.token != 0 ? asked.token : take_count;
	assert_int_equal(service_take(many_service(at), take, changed, NULL), 0);
	return take;
}

struct service_take *jobs_ask(size_t at)
{
	struct service_take *take = jobs_start(at, (struct service_take){.worker = {"user:ann", 77}});
	several_settle(&several);
	return take;
}

static void await_change(const struct service_take *take, enum service_take_state from)
{
	several_settle(&several);
	for (unsigned i = 0; take->state == from && i < 4000; i++)
		several_pass(&several, 10);
}

void jobs_expect(struct service_take *take, uint64_t offset, uint32_t attempt)
{
	await_change(take, SERVICE_TAKE_WAITING);
	assert_int_equal(take->status, 0);
	assert_int_equal(take->state, SERVICE_TAKE_IN_HAND);
	assert_int_equal(take->offset, offset);
	assert_int_equal(take->attempt, attempt);
}

struct service_take *jobs_take(size_t at, uint64_t offset, uint32_t attempt)
{
	struct service_take *take = jobs_ask(at);
	jobs_expect(take, offset, attempt);
	return take;
}

int jobs_outcome(struct service_take *take)
{
	if (take->state != SERVICE_TAKE_OVER)
		await_change(take, take->state);
	assert_int_equal(take->state, SERVICE_TAKE_OVER);
	return take->status;
}

int jobs_ok(size_t at, struct service_take *take)
{
	if (take->state == SERVICE_TAKE_IN_HAND)
		say_ok(many_service(at), take);
	return jobs_outcome(take);
}

void jobs_end(size_t at, struct service_take *take, enum service_take_end how)
{
	service_take_end(many_service(at), take, how);
	several_settle(&several);
}

int jobs_say(size_t at, struct service_take *take, const char *text)
{
	struct service_word word;
	assert_int_equal(service_word_parse(&word, text, strlen(text), NULL), 0);
	const int rc = service_take_say(many_service(at), take, &word);
	return rc != 0 ? rc : jobs_outcome(take);
}

void jobs_expect_after(struct service_take *take, uint64_t ms, uint64_t offset, uint32_t attempt)
{
	several_pass(&several, ms - JOBS_SLACK_MS);
	assert_int_equal(take->state, SERVICE_TAKE_WAITING);
	several_pass(&several, 2 * (uint64_t)JOBS_SLACK_MS);
	assert_int_equal(take->state, SERVICE_TAKE_IN_HAND);
	jobs_expect(take, offset, attempt);
}

void jobs_fill(unsigned count)
{
	static struct sent sent[64];
	for (unsigned done = 0; done < count; done += 64) {
		for (unsigned i = 0; i < 64; i++)
			many_send_text(0, &sent[i], jobs_log, "job");
		for (unsigned i = 0; i < 64; i++)
			assert_int_equal(several_answer(&several, &sent[i]), 0);
	}
}

static void ignore(struct service_append *append, void *arg)
{
}

void jobs_append_due(size_t at, const char *due, unsigned count)
{
	static const char value[1000];
	static struct service_append append;
	struct service_builder builder = {0};
	struct service_attributes attributes;
	service_attributes_init(&attributes);
	service_attributes_add(&attributes, (struct service_bytes){SERVICE_DUE_HEADER, strlen(SERVICE_DUE_HEADER)},
	                       (struct service_bytes){due, (uint32_t)strlen(due)});
	for (unsigned i = 0; i < count; i++)
		assert_int_equal(service_builder_add(&builder, value, sizeof value, &attributes), 0);
	const uint64_t end = many_log(at, jobs_log).next_offset;
	const struct service_target target = {jobs_log, SERVICE_ANYWHERE};
	assert_int_equal(service_append_to(many_service(at), &append, &target, &builder.batch, ignore, NULL),
	                 SERVICE_PENDING);
	several_settle(&several);
	assert_int_equal(many_log(at, jobs_log).next_offset, end + count);
	service_builder_finish(&builder);
}

void jobs_restart(void)
{
	several_kill(&several, 0);
	several_open(&several, 0);
	several_lead(&several);
}
