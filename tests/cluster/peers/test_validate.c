/* What a member says that cannot be true: the others drop it before Raft's core sees it. By examples, and by chance: a
 * member that says whatever can be said neither ends another one nor makes it forget what is committed there. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/machine/configuration.h"
#include "cluster/transport/wire.h"
#include "tests/cluster/several_fixture.h"
#include "tests/disk/dice.h"

#define MESSAGES 150 /* that one liar sends */
#define FRAMES 4     /* at most in one of them */

static struct dice dice;
static uint64_t seed, current;

/* ---- Examples ---- */

static void expect_dropped(size_t from, size_t to, const struct message *message, const char *what)
{
	uint64_t before = several_hash(&several, to);
	several_forge(&several, from, to, message);
	several_settle(&several);
	const struct cluster *cluster = several_cluster(&several, to);
	if (cluster->failure != 0 || several_hash(&several, to) != before)
		fail_msg("%s: m%zu %s", what, to, cluster->failure != 0 ? "has failed" : "is another one");
	uint64_t dropped = peer_find(several_cluster(&several, to), several.nodes[from].id, false)->dropped;
	assert_true(dropped > 0);
}

static void appends_that_contradict_what_is_committed_are_dropped(void **state)
{
	several_found_warm(&several, 3);
	uint64_t term = core_term(several_cluster(&several, 1)->core);
	/* Libraft ends the member over the first of these: entry 1 of term 0. */
	struct message message = {.type = MESSAGE_APPEND, .term = term, .append = {.entry = 1}};
	expect_dropped(0, 1, &message, "an entry of term 0");
	message.append.entry_term = term;
	expect_dropped(0, 1, &message, "entry 1 of another term");
	message.append = (struct message_append){.entry_term = term};
	expect_dropped(0, 1, &message, "entry 0 of a term");
	message.append = (struct message_append){.entry = UINT64_MAX, .entry_term = term, .commit = UINT64_MAX};
	expect_dropped(0, 1, &message, "the last entry that there can be");
	message.append = (struct message_append){.entry = 100, .entry_term = term + 1};
	expect_dropped(0, 1, &message, "an entry of a later term");
}

static void terms_that_nobody_has_come_to_are_dropped(void **state)
{
	static const enum message_type types[] = {MESSAGE_VOTE,          MESSAGE_VOTE_RESULT, MESSAGE_APPEND,
	                                          MESSAGE_APPEND_RESULT, MESSAGE_INSTALL,     MESSAGE_TIMEOUT_NOW};
	several_found_warm(&several, 3);
	for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
		struct message message = {.type = types[i], .term = UINT64_MAX};
		expect_dropped(0, 1, &message, "the last term that there can be");
		expect_dropped(1, 0, &message, "the last term that there can be, told to the leader");
		message.term = 0;
		expect_dropped(0, 1, &message, "term 0");
	}
}

static void a_leader_hears_of_no_other_in_its_term(void **state)
{
	several_found_warm(&several, 3);
	struct log_tail tail;
	log_tail(several_cluster(&several, 0)->log, &tail);
	struct message message = {.type = MESSAGE_APPEND,
	                          .term = core_term(several_cluster(&several, 0)->core),
	                          .append = {.entry = tail.entry, .entry_term = tail.term}};
	expect_dropped(1, 0, &message, "another leader of the same term");
	assert_true(cluster_ready(several_cluster(&several, 0)));
}

static void answers_that_cannot_be_are_dropped(void **state)
{
	several_found_warm(&several, 3);
	struct log_tail tail;
	log_tail(several_cluster(&several, 0)->log, &tail);
	struct message message = {.type = MESSAGE_APPEND_RESULT,
	                          .term = core_term(several_cluster(&several, 0)->core),
	                          .append_result = {.last_entry = tail.entry + 1}};
	expect_dropped(1, 0, &message, "entries that were never sent");
	message.append_result = (struct message_append_result){.rejected = 1, .last_entry = tail.entry};
	expect_dropped(1, 0, &message, "a rejection of what it has");
	message = (struct message){
		.type = MESSAGE_VOTE_RESULT, .term = message.term + 7, .vote_result = {.granted = true}};
	expect_dropped(1, 0, &message, "a vote for a term to come");
	/* Replication goes on. */
	several_append(&several, 1, "after all");
	several_agree(&several);
}

/* ---- By chance ---- */

/* A number near one that matters, or any. */
static uint64_t number(uint64_t near)
{
	static const uint64_t odd[] = {0,         1,         2, UINT32_MAX, (uint64_t)1 << 48, (uint64_t)1 << 62,
	                               INT64_MAX, UINT64_MAX};
	switch (dice_below(&dice, 8)) {
	case 0:
		return odd[dice_below(&dice, sizeof odd / sizeof odd[0])];
	case 1:
		return dice_below(&dice, near < INT64_MAX ? near + 2 : near);
	case 2:
		return near + 1 + dice_below(&dice, 3);
	case 3:
		return near > 0 ? near - 1 : 0;
	default:
		return near;
	}
}

static bool rarely(void)
{
	return dice_once_in(&dice, 6);
}

static void add_control(struct log_frame *frame, const struct log_tail *tail)
{
	unsigned char code[CONTROL_SIZE_MAX];
	const struct control control = {.type = (enum control_type)(1 + dice_below(&dice, 4)),
	                                .offset = number(tail->next_offset),
	                                .retain_bytes = number(1 << 20),
	                                .session_key = number(0),
	                                .key = "key",
	                                .key_size = 1 + dice_below(&dice, 3),
	                                .value = "value",
	                                .value_size = dice_below(&dice, 6)};
	size_t size = control_encode(&control, code);
	if (rarely())
		size = dice_below(&dice, size + 1);
	if (rarely())
		dice_fill(&dice, code, size);
	assert_int_equal(log_frame_add(frame, code, (uint32_t)size), 0);
}

static void add_members(struct log_frame *frame, const struct cluster *cluster)
{
	unsigned char code[CONFIGURATION_SIZE_MAX];
	struct machine_members members = cluster->machine.members;
	if (members.count > 1 && rarely())
		members.count--;
	for (size_t i = 0; i < members.count; i++)
		if (rarely())
			members.members[i].role = (enum service_role)dice_below(&dice, 3);
	if (rarely())
		members.members[0] = members.members[members.count - 1];
	size_t size = configuration_encode(members.members, members.count, code);
	if (rarely())
		size = dice_below(&dice, size + 1);
	assert_int_equal(log_frame_add(frame, code, (uint32_t)size), 0);
}

static void add_records(struct log_frame *frame, const struct cluster *cluster)
{
	uint32_t count = (uint32_t)dice_below(&dice, 4);
	for (uint32_t i = 0; i < count; i++)
		assert_int_equal(log_frame_add(frame, "lie", (uint32_t)dice_below(&dice, 4)), 0);
	const struct machine *machine = &cluster->machine;
	if (count == 0 || machine->session_count == 0 || rarely())
		return;
	const struct machine_session *session = machine->sessions[dice_below(&dice, machine->session_count)];
	const struct log_session row = {.session = number(session->id), .sequence = number(3), .count = count};
	log_frame_add_session(frame, &row);
}

/* Frames after a place in the victim's log; now and then they do not fit, or hold what no entry can. */
static uint32_t make_frames(struct cluster *cluster, uint64_t entry, uint64_t term, unsigned char *data, size_t *size)
{
	struct log_frame *frame;
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (entry != tail.entry && entry > 0 && log_read_frame(cluster->log, entry, &frame, NULL) == 0) {
		entries_tail_after(frame, &tail);
		log_frame_unref(frame);
	}
	uint32_t count = (uint32_t)dice_below(&dice, FRAMES + 1);
	*size = 0;
	for (uint32_t i = 0; i < count; i++) {
		struct log_header header = {.type = (enum log_type)(1 + dice_below(&dice, 4)),
		                            .term = rarely() ? number(tail.term) : term,
		                            .commit = number(cluster->commit),
		                            .time_ns = number(tail.time_ns)};
		size_t whole;
		if (rarely())
			tail.next_offset = number(tail.next_offset);
		if (rarely())
			tail.chain ^= 1;
		assert_int_equal(log_frame_create(&frame), 0);
		if (header.type == LOG_CONTROL)
			add_control(frame, &tail);
		else if (header.type == LOG_CONFIGURATION)
			add_members(frame, cluster);
		else if (header.type == LOG_RECORDS)
			add_records(frame, cluster);
		log_frame_close(frame, &tail, &header);
		const void *bytes = log_frame_bytes(frame, &whole);
		memcpy(data + *size, bytes, whole);
		*size += whole;
		entries_tail_after(frame, &tail);
		log_frame_unref(frame);
	}
	return count;
}

static unsigned char data[2 * MACHINE_SIZE_MAX];

static void fill_append(struct cluster *victim, struct message *message)
{
	struct log_tail tail;
	log_tail(victim->log, &tail);
	uint64_t entry = number(tail.entry);
	uint64_t known = entry <= tail.entry && entry > 0 ? log_term(victim->log, entry) : 0;
	message->append = (struct message_append){
		.entry = entry,
		.entry_term = rarely() ? number(message->term) : known,
		.commit = number(tail.entry),
		.count = make_frames(victim, entry, message->term, data, &message->size)};
}

static void fill_install(struct cluster *victim, struct message *message)
{
	struct cluster *other = several_cluster(&several, dice_below(&dice, several.count));
	log_tail(other->log, &message->install.base);
	struct log_tail *base = &message->install.base;
	message->size = machine_encode(&other->machine, data);
	if (rarely()) {
		/* A later one that could be. */
		struct machine later = other->machine;
		later.entry = base->entry += 5;
		message->size = machine_encode(&later, data);
	}
	if (rarely())
		base->term = number(message->term);
	if (rarely())
		base->next_offset = number(base->next_offset);
	if (rarely())
		base->stream_size = number(base->stream_size);
	message->install.first_offset = rarely() ? number(base->next_offset) : 0;
	message->install.first_stream = rarely() ? number(base->stream_size) : 0;
}

static void fill_request(struct cluster *victim, struct message *message)
{
	struct log_frame *frame;
	struct log_tail tail;
	log_tail(victim->log, &tail);
	message->request = (struct message_request){
		.number = number(1 << 20),
		.session = number(victim->appends.session.id),
		.sequence = number(1),
		.expected = rarely() ? number(tail.next_offset) : MESSAGE_ANYWHERE,
		.member = several.nodes[dice_below(&dice, several.count)].id,
		.change = (enum message_change)dice_below(&dice, CHANGE_TRANSFER + 1)};
	assert_int_equal(log_frame_create(&frame), 0);
	const struct log_header header = {.term = message->term, .type = LOG_RECORDS};
	if (message->type == MESSAGE_CONTROL) {
		const struct control control = {.type = (enum control_type)(1 + dice_below(&dice, 3)),
		                                .offset = number(tail.next_offset)};
		message->size = control_encode(&control, data);
	} else if (message->type == MESSAGE_JOIN) {
		message->size = configuration_encode(victim->machine.members.members, 1, data);
	} else if (message->type == MESSAGE_FORWARD) {
		add_records(frame, victim);
		log_frame_close(frame, &tail, &header);
		memcpy(data, log_frame_bytes(frame, &message->size), log_frame_size(frame));
	}
	log_frame_unref(frame);
}

/* Answers, and what is told unasked. */
static void fill_other(struct cluster *victim, struct message *message)
{
	uint64_t last = victim->machine.entry;
	switch (message->type) {
	case MESSAGE_RESULT:
		message->result = (struct message_result){.number = number(victim->requests.number),
		                                          .status = -(int32_t)dice_below(&dice, 200),
		                                          .value = number(victim->applied.next_offset),
		                                          .entry = number(last),
		                                          .entry_term = number(message->term)};
		break;
	case MESSAGE_FETCH:
	case MESSAGE_FETCH_RESULT:
		message->fetch = (struct message_fetch){
			.first_entry = number(1), .last_entry = number(last), .count = (uint32_t)dice_below(&dice, 3)};
		break;
	case MESSAGE_LEADER:
	case MESSAGE_REMOVED:
		message->configuration = number(victim->machine.members.entry);
		message->size = configuration_encode(victim->machine.members.members, victim->machine.members.count,
		                                     data);
		break;
	case MESSAGE_ALIVE:
		message->alive = (struct message_alive){.match = number(last), .candidate = rarely()};
		break;
	default:
		message->round = number(victim->echo.round);
		break;
	}
}

static void fill(struct cluster *victim, struct message *message)
{
	uint64_t last = victim->machine.entry, term = message->term;
	switch (message->type) {
	case MESSAGE_VOTE:
		message->vote = (struct message_vote){
			.last_entry = number(last), .last_term = number(term), .disrupt = rarely(), .pre = rarely()};
		break;
	case MESSAGE_VOTE_RESULT:
		message->vote_result = (struct message_vote_result){.granted = !rarely(), .pre = rarely()};
		break;
	case MESSAGE_APPEND:
		fill_append(victim, message);
		break;
	case MESSAGE_APPEND_RESULT:
		message->append_result = (struct message_append_result){.rejected = rarely() ? number(last) : 0,
		                                                        .last_entry = number(last),
		                                                        .stale = rarely(),
		                                                        .full = rarely()};
		break;
	case MESSAGE_INSTALL:
		fill_install(victim, message);
		break;
	case MESSAGE_TIMEOUT_NOW:
		message->timeout_now = (struct message_timeout_now){.last_entry = number(last),
		                                                    .last_term = number(term)};
		break;
	case MESSAGE_FORWARD:
	case MESSAGE_CONTROL:
	case MESSAGE_END:
	case MESSAGE_JOIN:
	case MESSAGE_CHANGE:
		fill_request(victim, message);
		break;
	default:
		fill_other(victim, message);
		break;
	}
	message->early = rarely();
	message->durable = rarely() ? number(last) : 0;
}

/* The message as it comes out of the wire. False when nobody could send it so. */
static bool pass_the_wire(struct message *message)
{
	unsigned char head[WIRE_HEAD_SIZE_MAX];
	struct message copy = {0};
	size_t size = wire_encode_message(message, head);
	if (wire_decode_message(head + 8, size - 8, &copy) != 0)
		return false;
	copy.data = message->data;
	copy.size = message->size;
	*message = copy;
	return true;
}

static void lie(size_t from, size_t to)
{
	struct cluster *victim = several_cluster(&several, to);
	struct message message = {.term = number(core_term(victim->core)), .data = data};
	/* Half of all is of entries. */
	static const enum message_type often[] = {MESSAGE_APPEND, MESSAGE_APPEND, MESSAGE_APPEND_RESULT,
	                                          MESSAGE_INSTALL};
	message.type = dice_once_in(&dice, 2) ? often[dice_below(&dice, 4)]
	                                      : (enum message_type)(1 + dice_below(&dice, MESSAGE_ALIVE));
	fill(victim, &message);
	if (pass_the_wire(&message))
		several_forge(&several, from, to, &message);
}

/* What a member has told to be committed, and must have for good. */
static bool failed; /* a member has, in this life */
static unsigned failures;

struct known {
	struct log_tail applied;
	uint64_t term;
};

static void expect_kept(size_t i, struct known *known)
{
	const struct cluster *cluster = several_cluster(&several, i);
	struct log_frame *frame;
	struct clog_error err;
	/* A lie that might be true may have it stop, with a sentence: it must start again with all that it had. */
	if (cluster->failure != 0) {
		assert_string_not_equal(several_member(&several, i)->host.failure.text, "");
		failed = true;
		return;
	}
	assert_true(core_term(cluster->core) >= known->term);
	assert_true(cluster->applied.entry >= known->applied.entry);
	assert_true(cluster->applied.next_offset >= known->applied.next_offset);
	if (known->applied.entry > 0 && log_read_frame(cluster->log, known->applied.entry, &frame, &err) == 0) {
		assert_int_equal(log_frame_header(frame)->chain, known->applied.chain);
		log_frame_unref(frame);
	}
	known->applied = cluster->applied;
	known->term = core_term(cluster->core);
}

static void be_lied_to(uint64_t life)
{
	struct known known[3] = {0};
	current = life;
	dice_init(&dice, life);
	several_found_warm(&several, 3);
	size_t liar = dice_below(&dice, 3);
	failed = false;
	for (unsigned i = 0; i < MESSAGES && !failed; i++) {
		size_t victim = (liar + 1 + dice_below(&dice, 2)) % 3;
		lie(liar, victim);
		if (dice_once_in(&dice, 3))
			several_settle(&several);
		if (dice_once_in(&dice, 20))
			several_pass(&several, dice_below(&dice, 1000));
		for (size_t k = 0; k < 3; k++)
			expect_kept(k, &known[k]);
	}
	several_settle(&several);
	for (size_t k = 0; k < 3; k++)
		expect_kept(k, &known[k]);
	/* What it was told is on disk, too, and it starts from there. */
	for (size_t k = 0; k < 3; k++) {
		several_kill(&several, k);
		several_open(&several, k);
		known[k].applied = (struct log_tail){0};
		expect_kept(k, &known[k]);
	}
	failures += failed;
	several_finish(&several);
	several_init(&several);
}

static void a_member_survives_whatever_another_one_says(void **state)
{
	for (unsigned i = 0; i < (dice_soak() ? 20000 : 300); i++)
		be_lied_to(seed + i);
	print_message("members failed in %u lives\n", failures);
	assert_true(failures <= (dice_soak() ? 200 : 6));
}

static int tell_seed(void **state)
{
	printf("validate: the last seed was CLOG_SEED=%llu\n", (unsigned long long)current);
	return several_tear_down(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(appends_that_contradict_what_is_committed_are_dropped),
		several_test(terms_that_nobody_has_come_to_are_dropped),
		several_test(a_leader_hears_of_no_other_in_its_term),
		several_test(answers_that_cannot_be_are_dropped),
		cmocka_unit_test_setup_teardown(a_member_survives_whatever_another_one_says, several_set_up, tell_seed),
	};
	seed = dice_seed("cluster_validate");
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
