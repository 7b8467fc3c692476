/* The test plays the kernel for a session of libfuse, whose only operation makes each request wait. */
#include "tests/fs/core/clock.h"

#include "fs/caller/inquiry.h"
#include "fs/core/raw.h"
#include "fs/file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#define REQUESTS 8U
#define UNANSWERED 1

static struct fs fs;
static struct service service;
static const struct auth_policy policy;
static const struct wait_type *next_type; /* of the next request; NULL: it is answered with success */
static bool parks;
static unsigned idle_calls;

/* By the request's node, which is also half of its number. */
static struct slot {
	struct wait wait;
	int answer;
	unsigned served, dues, aborts;
	bool was_parked;
} slots[REQUESTS];

static void due(struct wait *wait)
{
	CONTAINER_OF(wait, struct slot, wait)->dues++;
}

static void aborted(struct wait *wait)
{
	CONTAINER_OF(wait, struct slot, wait)->aborts++;
}

static const struct wait_type finishing = {.timeout_error = -ETIMEDOUT, .aborted = aborted},
			      hurrying = {.ending = WAIT_HURRIES, .due = due},
			      open_ended = {WAIT_IS_OPEN_ENDED, -ENOLCK, due, aborted};

static void on_readlink(fuse_req_t req, fuse_ino_t node)
{
	struct slot *const slot = &slots[node];
	slot->served++;
	slot->was_parked = wait_was_parked(&fs);
	if (next_type == NULL) {
		reply_error(req, 0);
		return;
	}
	wait_begin(&slot->wait, &fs, next_type);
	(parks ? wait_park : wait_attach)(&slot->wait, req);
}

static ssize_t take_answer(int fd, struct iovec *pieces, int count, void *arg)
{
	const struct fuse_out_header *const head = pieces[0].iov_base;
	(void)fd, (void)count, (void)arg;
	if (head->unique % 2 == 0) {
		assert_int_equal(slots[head->unique / 2].answer, UNANSWERED);
		slots[head->unique / 2].answer = head->error;
	}
	return head->len;
}

static ssize_t read_nothing(int fd, void *buffer, size_t size, void *arg)
{
	(void)fd, (void)buffer, (void)size, (void)arg;
	return -1;
}

static struct slot *send_request(unsigned node, const struct wait_type *type)
{
	struct fuse_in_header head = {.len = sizeof head,
	                              .opcode = FUSE_READLINK,
	                              .unique = 2UL * node,
	                              .nodeid = node,
	                              .pid = (uint32_t)getpid()};
	next_type = type;
	raw_serve(&fs, &(struct fuse_buf){.mem = &head, .size = sizeof head});
	return &slots[node];
}

static int setup(void **state)
{
	static const struct fuse_lowlevel_ops ops = {.readlink = on_readlink};
	static const struct fuse_custom_io io = {.writev = take_answer, .read = read_nothing};
	char program[] = "test", *argv[] = {program, NULL};
	struct fuse_args args = FUSE_ARGS_INIT(1, argv);
	struct {
		struct fuse_in_header head;
		struct fuse_init_in in;
	} init = {{.len = sizeof init, .opcode = FUSE_INIT, .unique = 1}, {.major = 7, .minor = 31}};
	(void)state;
	memset(&fs, 0, sizeof fs);
	fs.auth = &policy;
	fs.service = &service;
	fs.ops = file_table;
	for (struct slot *slot = slots; slot < slots + REQUESTS; slot++)
		*slot = (struct slot){.answer = UNANSWERED};
	parks = false;
	idle_calls = 0;
	fs.session = fuse_session_new(&args, &ops, sizeof ops, &fs);
	fuse_opt_free_args(&args);
	assert_int_equal(fuse_session_custom_io(fs.session, &io, open("/dev/null", O_RDWR | O_CLOEXEC)), 0);
	assert_int_equal(keep_create(&fs.keep), 0);
	raw_serve(&fs, &(struct fuse_buf){.mem = &init, .size = sizeof init});
	pools_init(&fs, &(struct fs_options){0});
	waits_init(&fs);
	timers_start(&fs.timers);
	return 0;
}

/* Every wait gives back all that it had, and then nothing polls. */
static int teardown(void **state)
{
	(void)state;
	for (struct slot *slot = slots; slot < slots + REQUESTS; slot++)
		reply_error(wait_end(&slot->wait), -EIO);
	pass_ms(TIMER_TICK_MS);
	assert_true(waits_are_idle(&fs) && TAILQ_EMPTY(&fs.waits.all));
	assert_null(fs.timers.first);
	for (int pool = 0; pool < POOLS_KIND_COUNT; pool++)
		assert_int_equal(fs.pools[pool].total, 0);
	fuse_session_destroy(fs.session);
	keep_close(&fs.keep);
	return 0;
}

static void count_idle(struct fs *idle)
{
	(void)idle;
	idle_calls++;
}

static void the_deadline_answers_the_request_and_leaves_the_wait_to_its_owner(void **state)
{
	struct slot *const slot = send_request(1, &finishing);
	(void)state;
	wait_set_deadline(&slot->wait, slot->wait.since_ms + 5000);
	pass_ms(4999);
	assert_int_equal(slot->answer, UNANSWERED);
	pass_ms(1);
	assert_int_equal(slot->answer, -ETIMEDOUT);
	assert_int_equal(slot->aborts, 1);
	assert_false(waits_are_idle(&fs));
	assert_null(wait_end(&slot->wait));
}

static void a_harmless_signal_ends_only_the_requests_that_take_any(void **state)
{
	(void)state;
	slots[3].wait.any_signal = true;
	send_request(1, &finishing), send_request(2, &open_ended), send_request(3, &finishing);
	for (uint64_t node = 1; node <= 3; node++)
		raw_interrupt(&fs, 2 * node);
	pass_ms(3000);
	assert_int_equal(slots[1].answer, UNANSWERED);
	assert_int_equal(slots[2].answer, -EINTR);
	assert_int_equal(slots[3].answer, -EINTR);
	assert_int_equal(slots[2].aborts + slots[3].aborts, 2);
}

static void an_open_ended_wait_ends_before_the_kernel_loses_patience_whatever_its_deadline(void **state)
{
	(void)state;
	fs.patience_ms = 7000;
	send_request(1, &open_ended), send_request(2, &open_ended), send_request(3, &open_ended);
	wait_set_deadline(&slots[2].wait, fake_clock.now_ms + 100);
	wait_set_deadline(&slots[3].wait, fake_clock.now_ms + 60000);
	pass_ms(6999);
	assert_int_equal(slots[2].dues, 1);
	for (unsigned node = 1; node <= 3; node++)
		assert_int_equal(slots[node].answer, UNANSWERED);
	pass_ms(1);
	for (unsigned node = 1; node <= 3; node++)
		assert_int_equal(slots[node].answer, -ENOLCK);
}

static void a_stop_refuses_open_ended_waits_hurries_some_and_awaits_the_rest(void **state)
{
	(void)state;
	send_request(1, &open_ended), send_request(2, &hurrying), send_request(3, &finishing);
	wait_set_deadline(&slots[2].wait, fake_clock.now_ms + 9000);
	wait_set_deadline(&slots[3].wait, fake_clock.now_ms + 9000);
	waits_drain(&fs);
	waits_hurry(&fs, count_idle);
	pass_ms(0);
	assert_int_equal(slots[1].answer, -EHOSTUNREACH);
	assert_int_equal(slots[2].dues, 1);
	assert_int_equal(slots[3].answer, UNANSWERED);
	reply_error(wait_end(&slots[2].wait), 0);
	/* A request that goes from one wait to the next does not let the mount end in between. */
	wait_for_service(&slots[4].wait, &fs, wait_end(&slots[3].wait));
	pass_ms(100);
	assert_int_equal(idle_calls, 0);
	reply_error(wait_end(&slots[4].wait), 0);
	assert_int_equal(idle_calls, 0);
	pass_ms(0);
	assert_int_equal(idle_calls, 1);
}

static void the_next_process_serves_open_ended_requests_in_their_order(void **state)
{
	(void)state;
	send_request(2, &open_ended), send_request(1, &open_ended);
	assert_true(waits_are_idle(&fs));
	assert_int_equal(waits_save(&fs), 0);
	assert_int_equal(slots[1].aborts + slots[2].aborts, 2);
	assert_int_equal(fs.keep.head->waiting_size, 2 * 80);
	waits_load(&fs, raw_serve);
	assert_true(TAILQ_EMPTY(&fs.waits.all)); /* after a crash the kernel sends them */
	fs.keep.head->ended = 1;
	waits_load(&fs, raw_serve);
	assert_ptr_equal(TAILQ_FIRST(&fs.waits.all), &slots[2].wait);
	for (unsigned node = 1; node <= 2; node++) {
		assert_int_equal(slots[node].served, 2);
		assert_int_equal(slots[node].answer, UNANSWERED);
	}
}

static void a_parked_request_is_served_again_and_keeps_its_signal(void **state)
{
	(void)state;
	parks = true;
	send_request(1, &finishing), send_request(2, &finishing);
	assert_false(slots[1].was_parked);
	raw_interrupt(&fs, 2);
	parks = false;
	next_type = &open_ended;
	for (unsigned node = 1; node <= 2; node++)
		wait_replay(&slots[node].wait, wait_take(&slots[node].wait), raw_serve);
	assert_true(slots[1].was_parked && !wait_was_parked(&fs));
	assert_int_equal(slots[1].answer, -EINTR);
	assert_int_equal(slots[2].answer, UNANSWERED);
	assert_int_equal(slots[2].served, 2);
}

static void a_parked_request_that_was_aborted_is_not_served_again(void **state)
{
	(void)state;
	parks = true;
	struct slot *const slot = send_request(1, &finishing);
	wait_set_deadline(&slot->wait, 0);
	pass_ms(0);
	wait_replay(&slot->wait, wait_take(&slot->wait), raw_serve);
	assert_int_equal(slot->served, 1);
}

static void each_pool_ends_at_its_limit_but_not_for_other_users(void **state)
{
	static const struct {
		enum pools_kind kind;
		size_t limit;
	} rows[] = {{POOLS_PARKED_BYTES, WAIT_PARKED_SIZE_MAX},
	            {POOLS_WRITE_BYTES, WAIT_WRITES_SIZE_MAX},
	            {POOLS_WRITES, WAIT_WRITES_MAX}};
	(void)state;
	for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		assert_true(pools_allow(&fs, rows[i].kind, 1000, rows[i].limit));
		wait_charge(&send_request(i + 1, &finishing)->wait, rows[i].kind, 1000, rows[i].limit);
		assert_false(pools_allow(&fs, rows[i].kind, 1000, 1));
		assert_true(pools_allow(&fs, rows[i].kind, 1001, rows[i].limit / 16));
	}
}

static void inquire(unsigned node, enum pools_kind kind, uid_t user)
{
	assert_true(inquiry_has_room(&fs, kind, user, WAIT_INQUIRIES_SIZE_MAX));
	wait_charge(&send_request(node, &finishing)->wait, kind, user, WAIT_INQUIRIES_SIZE_MAX);
}

static void no_user_takes_all_the_room_for_inquiries(void **state)
{
	(void)state;
	inquire(1, POOLS_NAME_BYTES, 1000);
	assert_false(inquiry_has_room(&fs, POOLS_NAME_BYTES, 1000, 1));
	assert_false(inquiry_has_room(&fs, POOLS_FACT_BYTES, 1000, 1));
	inquire(2, POOLS_NAME_BYTES, 1001);
	assert_true(inquiry_has_room(&fs, POOLS_NAME_BYTES, 1002, WAIT_INQUIRIES_SIZE_MAX / 8));
	assert_false(inquiry_has_room(&fs, POOLS_NAME_BYTES, 1002, WAIT_INQUIRIES_SIZE_MAX / 8 + 1));
	inquire(3, POOLS_FACT_BYTES, 1002);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_deadline_answers_the_request_and_leaves_the_wait_to_its_owner),
		TEST(a_harmless_signal_ends_only_the_requests_that_take_any),
		TEST(an_open_ended_wait_ends_before_the_kernel_loses_patience_whatever_its_deadline),
		TEST(a_stop_refuses_open_ended_waits_hurries_some_and_awaits_the_rest),
		TEST(the_next_process_serves_open_ended_requests_in_their_order),
		TEST(a_parked_request_is_served_again_and_keeps_its_signal),
		TEST(a_parked_request_that_was_aborted_is_not_served_again),
		TEST(each_pool_ends_at_its_limit_but_not_for_other_users),
		TEST(no_user_takes_all_the_room_for_inquiries),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
