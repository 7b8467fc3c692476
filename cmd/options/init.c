#include "cmd/options/init.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define STACK_SIZE (8u << 20) /* the same as a main thread; with an unlimited stack, other threads get only 2 MiB */
#define LOOK_MS 100           /* how often to poll for orphans while there is no child; the program owns SIGCHLD */

struct call {
	int (*program)(int argc, char *argv[]);
	int argc;
	char **argv;
	sigset_t blocked; /* the process's signal mask at its start */
};

void init_die(int number)
{
	signal(number, SIG_DFL);
	raise(number);
	if (getpid() == 1)
		_exit(128 + number);
}

static void catch_signals(void)
{
	static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
	struct sigaction before;
	for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
		if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL)
			sigaction(numbers[i], &(struct sigaction){.sa_handler = init_die}, NULL);
}

static void *run(void *arg)
{
	const struct call *const call = arg;
	/* Not by an attribute of the thread, which AddressSanitizer overrides. */
	pthread_sigmask(SIG_SETMASK, &call->blocked, NULL);
	exit(call->program(call->argc, call->argv));
}

static void reap_for_ever(void)
{
	for (;;)
		if (waitpid(-1, NULL, __WNOTHREAD) < 0)
			(void)poll(NULL, 0, LOOK_MS);
}

int init_run(int (*program)(int argc, char *argv[]), int argc, char *argv[])
{
	struct call call = {.program = program, .argc = argc, .argv = argv};
	pthread_attr_t attributes;
	pthread_t thread;
	sigset_t all;
	if (getpid() != 1)
		return program(argc, argv);
	catch_signals();
	/* Only the program's thread receives signals. */
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &call.blocked);
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_SIZE);
	const int error = pthread_create(&thread, &attributes, run, &call);
	pthread_attr_destroy(&attributes);
	if (error == 0)
		reap_for_ever();
	pthread_sigmask(SIG_SETMASK, &call.blocked, NULL);
	return program(argc, argv);
}
