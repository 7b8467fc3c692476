/* A cluster of one that another cluster calls as its member. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

constexpr uint64_t OTHER = 4711;

static bool host_listens_on;

static bool listens(struct cluster_host *)
{
	return host_listens_on;
}

/* Opens a node whose host hears calls. */
static void open_listening(size_t i, size_t seed)
{
	if (i == several.count)
		several_add(&several);
	host_listens_on = true;
	several_member(&several, i)->host.door.listens = listens;
	several_open_at(&several, i, seed);
	several_settle(&several);
}

static void end_listening(void)
{
	host_listens_on = false;
	several_pass(&several, 2 * CHECK_MS);
}

static struct service *service_of(size_t i)
{
	return several_member(&several, i)->service;
}

static bool is_stray(size_t i)
{
	return service_is_stray(service_of(i));
}

static void call_as(size_t i, uint64_t cluster, const char *wanted, enum cluster_standing standing)
{
	cluster_called(several_cluster(&several, i), &(struct cluster_call){cluster, "caller", wanted, standing});
	several_settle(&several);
}

static void call(size_t i, enum cluster_standing standing)
{
	call_as(i, OTHER, several.nodes[i].name, standing);
}

static int override(uint64_t *other)
{
	struct told told = {.command.kind = SERVICE_OVERRIDE};
	const int status = several_command(&several, 0, &told);
	*other = told.command.other_cluster;
	return status;
}

static void lose_power(void)
{
	several_kill(&several, 0);
	memory_disk_crash(several_member(&several, 0)->memory, nullptr, nullptr);
	several_open(&several, 0);
	several_settle(&several);
}

static struct log_disk *disk(void)
{
	return memory_disk_door(several_member(&several, 0)->memory);
}

/* ---- Kinds of clusters, each with node 0 open ---- */

static void founded(void)
{
	several_found(&several, 1);
}

static void trimmed(void)
{
	struct log_tail base = {};
	founded();
	for (int round = 0; round < 100 && base.entry == 0; round++) {
		several_fill(&several, 0, 8, 64 << 10);
		assert_int_equal(several_trim(&several, 0, several_end(&several, 0)), 0);
		several_pass(&several, 1000);
		log_base(several_cluster(&several, 0)->log, &base);
	}
	assert_int_not_equal(base.entry, 0);
}

static void larger(void)
{
	several_found(&several, 2);
}

static void shrunk(void)
{
	larger();
	assert_int_equal(several_remove(&several, 0, 1), 0);
}

static void recover(void)
{
	struct cluster_recovery *recovery;
	several_kill(&several, 0);
	assert_int_equal(cluster_recovery_open(&recovery, disk(), MEMBER_DATA, nullptr), 0);
	assert_int_equal(cluster_recovery_finish(recovery, 1, 77, nullptr), 0);
	cluster_recovery_close(recovery);
}

static void recovered(void)
{
	larger();
	several_kill(&several, 1);
	recover();
	open_listening(0, SEVERAL_NONE);
	assert_true(service_is_listening(service_of(0)));
}

/* At entry 1, which is also where a founder has its first configuration. */
static void restored(void)
{
	static unsigned char state[CLUSTER_SAVED_SIZE_MAX];
	const struct service_log log = {.name = SERVICE_DEFAULT_LOG_NAME};
	const int size = cluster_saved_encode(&(struct cluster_saved){.entry = 1, .logs = &log, .log_count = 1}, state);
	struct cluster_restore *restore;
	assert_true(size > 0);
	several_add(&several);
	const struct cluster_restore_options options = {disk(), MEMBER_DATA, "m0", .random = 5 << 16};
	assert_int_equal(cluster_restore_open(&restore, &options, nullptr), 0);
	assert_int_equal(cluster_restore_load(restore, state, (size_t)size, false, 1, nullptr), 0);
	assert_int_equal(cluster_restore_begin(restore, &(struct log_tail){.entry = 1, .term = 1}, nullptr), 0);
	assert_int_equal(cluster_restore_finish(restore, nullptr), 0);
	cluster_restore_close(restore);
	open_listening(0, SEVERAL_NONE);
	assert_true(service_is_listening(service_of(0)));
}

/* ---- Which calls count ---- */

static void each_kind_of_cluster_is_stopped_by_the_right_callers(void **)
{
	static const struct {
		void (*make)(void);
		bool stops[CLUSTER_LED + 1]; /* unsaid, outside, leaderless, led */
	} kinds[] = {
		{founded, {true, false, true, true}},    {trimmed, {true, false, true, true}},
		{shrunk, {true, false, true, true}},     {recovered, {false, false, false, true}},
		{restored, {false, false, false, true}}, {larger, {false, false, false, false}},
	};
	for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
		for (enum cluster_standing standing = CLUSTER_UNSAID; standing <= CLUSTER_LED; standing++) {
			kinds[i].make();
			call_as(0, OTHER, standing == CLUSTER_UNSAID ? "" : "m0", standing);
			if (is_stray(0) != kinds[i].stops[standing])
				fail_msg("kind %zu, standing %d", i, standing);
			several_finish(&several);
			several_init(&several);
		}
	}
}

static void a_call_for_another_name_or_from_no_other_cluster_stops_nothing(void **)
{
	founded();
	call_as(0, OTHER, "m1", CLUSTER_LED);
	call_as(0, 0, "m0", CLUSTER_LED);
	call_as(0, several_cluster(&several, 0)->machine.cluster, "m0", CLUSTER_LED);
	assert_int_equal(several_append(&several, 0, "a"), 0);
}

static void a_member_claims_a_leader_only_while_it_hears_a_majority(void **)
{
	several_found(&several, 4);
	several_elect(&several, 0);
	assert_int_equal(several_remove(&several, 0, 3), 0);
	several_pass(&several, CLUSTER_ELECTION_MS);
	assert_int_equal(stray_standing(several_cluster(&several, 3)), CLUSTER_OUTSIDE);
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(stray_standing(several_cluster(&several, i)), CLUSTER_LED);
	several_kill(&several, 1);
	several_kill(&several, 2);
	several_pass(&several, CLUSTER_ELECTION_MS);
	assert_int_equal(stray_standing(several_cluster(&several, 0)), CLUSTER_LEADERLESS);
}

/* ---- A stray member ---- */

static void a_stray_member_changes_nothing_but_can_be_read_for_a_backup(void **)
{
	struct sent sent = {};
	struct told trim = {.command = {.kind = SERVICE_TRIM, .offset = 1}};
	struct service_state state;
	struct service_health health;
	struct clog_error cause;
	founded();
	several_append(&several, 0, "a");
	call(0, CLUSTER_LED);
	member_send_text(several_member(&several, 0), &sent, "b");
	assert_int_equal(sent.refused, -ESHUTDOWN);
	several_tell(&several, 0, &trim);
	assert_int_equal(trim.refused, -ESHUTDOWN);
	service_explain(service_of(0), nullptr, -ESHUTDOWN, &cause);
	assert_int_equal(cause.refusal, REFUSAL_MEMBER_STRAY);
	assert_int_equal(several_end(&several, 0), 1);
	member_expect_text(several_member(&several, 0), 0, "a");

	service_state(service_of(0), &state);
	service_health(&state, &health);
	assert_string_equal(health.name, "stray");
	assert_non_null(strstr(health.text, "with its address in --server"));
	assert_false(health.ready);
	assert_int_equal(state.cluster, 0);
	assert_int_equal(stray_standing(several_cluster(&several, 0)), CLUSTER_LEADERLESS);
}

static void the_state_and_its_override_outlast_a_power_cut(void **)
{
	uint64_t other;
	founded();
	call(0, CLUSTER_LED);
	lose_power();
	several_pass(&several, SEVERAL_LONG_MS);
	assert_true(is_stray(0));
	assert_int_equal(override(&other), 0);
	assert_int_equal(other, OTHER);
	call(0, CLUSTER_LED);
	assert_int_equal(several_append(&several, 0, "a"), 0);
	lose_power();
	call(0, CLUSTER_LED);
	assert_int_equal(several_append(&several, 0, "b"), 1);
	assert_int_equal(override(&other), 0);
	assert_int_equal(other, 0);
}

static void an_override_covers_one_cluster_and_the_oldest_is_forgotten(void **)
{
	uint64_t other;
	founded();
	for (uint64_t cluster = 1; cluster <= STRAY_OVERRIDDEN_MAX + 1; cluster++) {
		call_as(0, cluster, "m0", CLUSTER_LED);
		assert_int_equal(override(&other), 0);
		assert_int_equal(other, cluster);
	}
	call_as(0, 2, "m0", CLUSTER_LED);
	assert_false(is_stray(0));
	call_as(0, 1, "m0", CLUSTER_LED);
	assert_true(is_stray(0));
}

static void a_recovery_makes_a_new_cluster_of_a_stray_member(void **)
{
	founded();
	call(0, CLUSTER_LED);
	recover();
	several_open(&several, 0);
	call(0, CLUSTER_LEADERLESS);
	assert_int_equal(several_append(&several, 0, "a"), 0);
}

static void a_corrupt_file_keeps_the_member_from_starting(void **)
{
	char junk[1024];
	memset(junk, 1, sizeof junk);
	struct clog_error err = {};
	founded();
	call(0, CLUSTER_LED);
	several_close(&several, 0);
	const int file = disk()->open(disk(), MEMBER_DATA "/stray", O_RDWR);
	assert_int_equal(disk()->write(disk(), file, junk, sizeof junk, 0), 0);
	disk()->close(disk(), file);
	assert_int_equal(several_try_open(&several, 0, SEVERAL_NONE, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "data/stray: corrupt"));
}

/* ---- Listening ---- */

static void an_append_waits_until_a_new_member_has_listened(void **)
{
	struct sent sent = {};
	open_listening(0, SEVERAL_NONE);
	member_send_text(several_member(&several, 0), &sent, "a");
	several_pass(&several, 3000);
	member_expect_pending(&sent);
	end_listening();
	member_expect_done(&sent, 0);
}

static void a_call_refuses_the_appends_that_wait(void **)
{
	struct sent sent = {};
	open_listening(0, SEVERAL_NONE);
	member_send_text(several_member(&several, 0), &sent, "a");
	call(0, CLUSTER_LEADERLESS);
	member_expect_status(&sent, -ESHUTDOWN);
	end_listening();
	assert_true(is_stray(0));
	assert_int_equal(several_end(&several, 0), 0);
}

static void a_folder_listens_until_it_has_done_so_to_the_end(void **)
{
	open_listening(0, SEVERAL_NONE);
	lose_power();
	assert_true(service_is_listening(service_of(0)));
	end_listening();
	host_listens_on = true;
	lose_power();
	assert_false(service_is_listening(service_of(0)));
}

static void nobody_joins_before_the_member_serves(void **)
{
	uint64_t other;
	open_listening(0, SEVERAL_NONE);
	open_listening(1, 0);
	assert_false(service_is_listening(service_of(1)));
	several_pass(&several, 4 * JOIN_MS);
	call(0, CLUSTER_LEADERLESS);
	end_listening();
	several_pass(&several, 4 * JOIN_MS);
	assert_true(is_stray(0) && cluster_alone(several_cluster(&several, 0)));
	assert_int_equal(override(&other), 0);
	several_await_role(&several, 0, 1, SERVICE_VOTER);
}

static void members_that_bootstrap_listen_only_if_the_list_names_no_other(void **)
{
	for (size_t count = 1; count <= 2; count++) {
		const char *const seeds[] = {several.nodes[0].address, several.nodes[1].address};
		several_add(&several);
		several_add(&several);
		several.options = (struct cluster_options){.bootstrap = true, .seeds = seeds, .seed_count = count};
		for (size_t i = 0; i < count; i++)
			open_listening(i, SEVERAL_NONE);
		several_pass(&several, 4 * JOIN_MS);
		assert_int_equal(several_cluster(&several, 0)->machine.members.count, count);
		assert_int_equal(service_is_listening(service_of(0)), count == 1);
		several_finish(&several);
		several_init(&several);
	}
}

/* ---- A disk that fails ---- */

static void a_full_disk_does_not_let_a_stray_member_serve(void **)
{
	uint64_t other;
	founded();
	memory_disk_set_capacity(several_member(&several, 0)->memory, 0);
	call(0, CLUSTER_LED);
	assert_int_equal(override(&other), -ENOSPC);
	several_pass(&several, 2 * CHECK_MS);
	assert_true(is_stray(0));
	several_close(&several, 0);
	open_listening(0, SEVERAL_NONE);
	assert_true(service_is_listening(service_of(0)));
	call(0, CLUSTER_LED);
	memory_disk_set_capacity(several_member(&several, 0)->memory, UINT64_MAX);
	call(0, CLUSTER_LED);
	lose_power();
	assert_true(is_stray(0));
}

static void a_failed_write_of_an_override_stops_the_member(void **)
{
	uint64_t other;
	founded();
	call(0, CLUSTER_LED);
	faulty_disk_fail(several_member(&several, 0)->faulty, FAULTY_SYNC, 1, -EIO, FAULTY_ONCE);
	assert_int_equal(override(&other), -ECONNABORTED);
	assert_int_equal(several_cluster(&several, 0)->failure, -EIO);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(each_kind_of_cluster_is_stopped_by_the_right_callers),
		several_test(a_call_for_another_name_or_from_no_other_cluster_stops_nothing),
		several_test(a_member_claims_a_leader_only_while_it_hears_a_majority),
		several_test(a_stray_member_changes_nothing_but_can_be_read_for_a_backup),
		several_test(the_state_and_its_override_outlast_a_power_cut),
		several_test(an_override_covers_one_cluster_and_the_oldest_is_forgotten),
		several_test(a_recovery_makes_a_new_cluster_of_a_stray_member),
		several_test(a_corrupt_file_keeps_the_member_from_starting),
		several_test(an_append_waits_until_a_new_member_has_listened),
		several_test(a_call_refuses_the_appends_that_wait),
		several_test(a_folder_listens_until_it_has_done_so_to_the_end),
		several_test(nobody_joins_before_the_member_serves),
		several_test(members_that_bootstrap_listen_only_if_the_list_names_no_other),
		several_test(a_full_disk_does_not_let_a_stray_member_serve),
		several_test(a_failed_write_of_an_override_stops_the_member),
	};
	member_hush();
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
