#include "base/errand/private.h"

#include <assert.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#define TICK_MS 50U
#define IDLE_MAX 4U     /* the most idle helper processes that are kept */
#define FAILURES_MAX 3U /* an errand fails after so many helper processes have died or failed to start */
#define READ_SIZE 4096U /* the least free bytes in the buffer for each read from a helper's socket */

struct errand_runner {
	uv_poll_t poll;
	int socket;
	const struct errand_kind *kind; /* of the errand that this helper process is running; NULL: it is idle */
	uint32_t owner;
	struct errand *errand; /* NULL if it is idle, or its errand was cancelled */
	struct buffer input;
	LIST_ENTRY(errand_runner) link;
};

static struct errand_kind *kinds;

static struct {
	int (*hire)(int socket); /* starts a helper process on that socket; NULL while errands are closed */
	rlim_t runners_max;
	uv_timer_t timer;
	TAILQ_HEAD(, errand) errands; /* under way, the oldest first */
	LIST_HEAD(, errand_runner) runners;
} all;

void errand_register(struct errand_kind *kind)
{
	assert(errand_find(kind->name) == NULL);
	kind->next = kinds;
	kinds = kind;
}

const struct errand_kind *errand_find(const char *name)
{
	const struct errand_kind *kind = kinds;
	while (kind != NULL && strncmp(kind->name, name, sizeof kind->name) != 0)
		kind = kind->next;
	return kind;
}

/* ---- Runners ---- */

static void receive(uv_poll_t *poll, int status, int events);

static void freed(uv_handle_t *runner)
{
	free(runner);
}

/* Drops a helper process, which exits when it finds its socket closed. Its errand waits for another helper. */
static void dismiss(struct errand_runner *runner)
{
	if (runner->errand != NULL) {
		runner->errand->runner = NULL;
		runner->errand->failures++;
	}
	LIST_REMOVE(runner, link);
	buffer_finish(&runner->input);
	uv_close((uv_handle_t *)&runner->poll, freed);
	close(runner->socket);
}

static struct errand_runner *add_runner(void)
{
	int sockets[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) != 0)
		return NULL;
	struct errand_runner *const runner = all.hire(sockets[1]) == 0 ? calloc(1, sizeof *runner) : NULL;
	close(sockets[1]);
	if (runner == NULL || uv_poll_init(all.timer.loop, &runner->poll, sockets[0]) != 0) {
		close(sockets[0]);
		free(runner);
		return NULL;
	}
	runner->socket = sockets[0];
	uv_poll_start(&runner->poll, UV_READABLE, receive);
	uv_unref((uv_handle_t *)&runner->poll);
	LIST_INSERT_HEAD(&all.runners, runner, link);
	return runner;
}

/* Sends an errand to an idle helper process. Its socket is empty, so the whole question fits without blocking. */
static void assign(struct errand_runner *runner, struct errand *errand)
{
	struct errand_head head = {.size = (uint32_t)errand->size};
	struct iovec pieces[] = {{&head, sizeof head}, {(void *)errand->question, errand->size}};
	memcpy(head.kind, errand->kind->name, sizeof head.kind);
	runner->kind = errand->kind;
	runner->owner = errand->owner;
	runner->errand = errand;
	errand->runner = runner;
	if (sendmsg(runner->socket, &(struct msghdr){.msg_iov = pieces, .msg_iovlen = 2},
	            MSG_DONTWAIT | MSG_NOSIGNAL) != (ssize_t)(sizeof head + errand->size))
		dismiss(runner);
}

/* Gives a waiting errand to a helper process, if the limits allow. Returns whether it made an attempt. */
static bool dispatch(struct errand *errand)
{
	struct errand_runner *runner, *idle = NULL;
	unsigned busy = 0, of_kind = 0, of_owner = 0;
	assert(errand->kind != NULL);
	if (errand->runner != NULL || errand->failures >= FAILURES_MAX)
		return false;
	LIST_FOREACH(runner, &all.runners, link) {
		idle = runner->kind == NULL ? runner : idle;
		busy += runner->kind != NULL;
		of_kind += runner->kind == errand->kind;
		of_owner += runner->kind == errand->kind && runner->owner == errand->owner;
	}
	if (busy >= all.runners_max || of_kind >= ERRAND_KIND_RUNNERS_MAX || of_owner >= ERRAND_OWNER_RUNNERS_MAX)
		return false;
	runner = idle != NULL ? idle : add_runner();
	if (runner != NULL)
		assign(runner, errand);
	else
		errand->failures++;
	return true;
}

/* After a helper process has answered: makes it idle or drops it, and starts the next waiting errand. */
static void release(struct errand_runner *runner)
{
	const struct errand_runner *other;
	struct errand *next = TAILQ_FIRST(&all.errands);
	unsigned idle = 0;
	LIST_FOREACH(other, &all.runners, link)
		idle += other->kind == NULL;
	runner->kind = NULL;
	runner->input = (struct buffer){0};
	if (idle >= IDLE_MAX)
		dismiss(runner);
	while (next != NULL && !dispatch(next))
		next = TAILQ_NEXT(next, link);
}

static void receive(uv_poll_t *poll, int status, int events)
{
	struct errand_runner *const runner = (struct errand_runner *)poll;
	struct buffer *const input = &runner->input;
	ssize_t size = 0;
	if (status == 0 && runner->kind != NULL && input->size < sizeof(struct errand_head) + ERRAND_ANSWER_SIZE_MAX &&
	    buffer_reserve(input, READ_SIZE) == 0)
		size = recv(runner->socket, buffer_end(input), input->capacity - input->size, MSG_DONTWAIT);
	if (size <= 0) {
		if (size == 0 || errno != EAGAIN)
			dismiss(runner);
		return;
	}
	struct errand_head *const head = input->data;
	input->size += (size_t)size;
	if (input->size < sizeof *head || input->size - sizeof *head < head->size)
		return;
	struct errand *const errand = runner->errand;
	const struct buffer answer = {.data = head + 1, .size = head->size};
	if (errand != NULL)
		errand_cancel(errand);
	release(runner);
	if (errand != NULL)
		errand->done(errand->arg, head->status, head->status == 0 ? &answer : NULL);
	free(head);
}

/* ---- Errands ---- */

static struct errand *find_failed(void)
{
	struct errand *errand = TAILQ_FIRST(&all.errands);
	while (errand != NULL && errand->ticks > 0 && errand->failures < FAILURES_MAX)
		errand = TAILQ_NEXT(errand, link);
	return errand;
}

static void tick(uv_timer_t *timer)
{
	struct errand *errand;
	if (TAILQ_EMPTY(&all.errands))
		uv_timer_stop(timer);
	TAILQ_FOREACH(errand, &all.errands, link)
		if (--errand->ticks > 0)
			dispatch(errand);
	/* A callback may cancel any other errand. */
	while ((errand = find_failed()) != NULL) {
		errand_cancel(errand);
		errand->done(errand->arg, errand->ticks == 0 ? -ETIMEDOUT : -ECHILD, NULL);
	}
}

void errand_start(struct errand *errand)
{
	assert(errand_is_open() && !errand->under_way && errand->size <= ERRAND_QUESTION_SIZE_MAX);
	errand->under_way = true;
	errand->ticks = errand->kind->deadline_ms / TICK_MS + 1;
	errand->failures = 0;
	TAILQ_INSERT_TAIL(&all.errands, errand, link);
	if (!uv_is_active((const uv_handle_t *)&all.timer))
		uv_timer_start(&all.timer, tick, TICK_MS, TICK_MS);
	dispatch(errand);
}

void errand_cancel(struct errand *errand)
{
	if (!errand->under_way)
		return;
	if (errand->runner != NULL)
		errand->runner->errand = NULL;
	errand->runner = NULL;
	errand->under_way = false;
	TAILQ_REMOVE(&all.errands, errand, link);
}

bool errand_is_open(void)
{
	return all.hire != NULL;
}

void errand_begin(struct uv_loop_s *loop, int (*hire)(int socket))
{
	struct rlimit files = {0};
	assert(!errand_is_open());
	getrlimit(RLIMIT_NOFILE, &files);
	all.runners_max = files.rlim_cur / ERRAND_FILES_SHARE + 1;
	all.hire = hire;
	TAILQ_INIT(&all.errands);
	uv_timer_init(loop, &all.timer);
	/* Start one helper now, since a fork may fail later. But if descriptors are scarce, leave them to the log. */
	if (all.runners_max > IDLE_MAX)
		add_runner();
}

void errand_end(void)
{
	while (!TAILQ_EMPTY(&all.errands))
		errand_cancel(TAILQ_FIRST(&all.errands));
	while (!LIST_EMPTY(&all.runners))
		dismiss(LIST_FIRST(&all.runners));
	uv_close((uv_handle_t *)&all.timer, NULL);
	all.hire = NULL;
}
