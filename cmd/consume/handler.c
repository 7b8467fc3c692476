#include "cmd/consume/handler.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/descendants.h"
#include "service/service.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define OWN_FILES_MAX 128u /* descriptors that clog needs in addition to two for each handler */
#define WORDS_VARIABLE_SIZE 40u

/* ---- State that all handlers share ---- */

static int child_events = -1; /* an eventfd that counts SIGCHLD */

static void note_child(int number)
{
	const int saved = errno;
	eventfd_write(child_events, 1); /* NOLINT(bugprone-signal-handler,cert-sig30-c): it is a write(2) */
	errno = saved;
}

static int watch(const struct handlers *handlers, int fd)
{
	return epoll_ctl(handlers->news, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN | EPOLLET});
}

/* Raises the limit on open files to `count`, and no further, because handlers inherit it. */
static void allow_files(rlim_t count)
{
	struct rlimit files;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < count)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){MIN(count, files.rlim_max), files.rlim_max});
}

int handlers_open(struct handlers *handlers, const char *command, size_t count)
{
	const struct sigaction action = {.sa_handler = note_child, .sa_flags = SA_RESTART | SA_NOCLDSTOP};
	*handlers = (struct handlers){.command = command};
	int rc = relay_start(&handlers->relay);
	if (rc != 0)
		return rc;
	handler_inputs_open(&handlers->inputs);
	allow_files(2 * count + OWN_FILES_MAX);
	child_events = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	handlers->news = epoll_create1(EPOLL_CLOEXEC);
	if (child_events < 0 || handlers->news < 0 || watch(handlers, child_events) != 0 ||
	    watch(handlers, handlers->relay.sidecar.socket) != 0 || sigaction(SIGCHLD, &action, NULL) != 0) {
		rc = -errno;
		handlers_close(handlers);
	}
	return rc;
}

void handlers_close(struct handlers *handlers)
{
	signal(SIGCHLD, SIG_DFL);
	close(child_events);
	close(handlers->news);
	handler_inputs_close(&handlers->inputs);
	relay_stop(&handlers->relay);
}

bool handlers_take_news(struct handlers *handlers)
{
	struct epoll_event events[2];
	eventfd_t count;
	epoll_wait(handlers->news, events, 2, 0);
	return eventfd_read(child_events, &count) == 0;
}

/* Starts a shell that tests whether the command's first word is an executable program. The test may block on any file
 * system in PATH, so it runs as handler->child, and clog continues meanwhile. */
static void look_for_program(struct handler *handler, const struct handlers *handlers)
{
	static const char test[] =
		"case $0 in */*) test -f \"$0\" && test -x \"$0\";; *) command -v -- \"$0\";; esac >/dev/null";
	const char *begin = handlers->command + strspn(handlers->command, " \t\n"), *end;
	char program[PATH_MAX];
	if (strncmp(begin, "exec ", strlen("exec ")) == 0)
		begin += strlen("exec ");
	for (end = begin; isalnum((unsigned char)*end) || (*end != '\0' && strchr("/._+-", *end) != NULL);)
		end++;
	if (end == begin || strchr(" \t\n;|&<", *end) == NULL)
		return;
	snprintf(program, sizeof program, "%.*s", (int)(end - begin), begin);
	char *const words[] = {(char *)"sh", (char *)"-c", (char *)test, program, NULL};
	handler->lacks_program = true;
	if (posix_spawn(&handler->child, "/bin/sh", NULL, NULL, words, environ) != 0)
		handler->child = 0;
}

/* ---- Starting a handler ---- */

static bool is_own(const char *variable)
{
	static const char *const names[] = {"CLOG_OFFSET=", "CLOG_ATTEMPT=", "CLOG_KEY=", "CLOG_NULL=", "CLOG_WORDS="};
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strncmp(variable, names[i], strlen(names[i])) == 0)
			return true;
	return false;
}

/* Builds an environment from the entries of `own` that are not NULL and the inherited variables. The caller frees the
 * array. setenv is not used because it never frees old values. */
static char **make_environment(char *const own[], size_t own_count)
{
	size_t count = 0, used = 0;
	while (environ[count] != NULL)
		count++;
	char **variables = calloc(count + own_count + 1, sizeof *variables);
	if (variables == NULL)
		return NULL;
	for (size_t i = 0; i < own_count; i++)
		if (own[i] != NULL)
			variables[used++] = own[i];
	for (size_t i = 0; i < count; i++)
		if (!is_own(environ[i]))
			variables[used++] = environ[i];
	return variables;
}

static int spawn(pid_t *child, const char *command, int input, int errors, int word_pipe, char *const variables[])
{
	char *const words[] = {(char *)"sh", (char *)"-c", (char *)"--", (char *)command, NULL};
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t defaults;
	sigemptyset(&defaults);
	sigaddset(&defaults, SIGPIPE);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigdefault(&attributes, &defaults);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
	posix_spawn_file_actions_init(&actions);
	int rc = posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
	if (rc == 0)
		rc = posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO);
	if (rc == 0)
		rc = posix_spawn_file_actions_adddup2(&actions, word_pipe, word_pipe); /* keeps it open after exec */
	if (rc == 0)
		rc = posix_spawn(child, "/bin/sh", &actions, &attributes, words, variables);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	return -rc;
}

/* Opens the handler's stdin, reply pipe and stderr, and spawns it. If the spawn fails, the handler counts as exited
 * with that error, so the usual cleanup applies. Fills in `words`, the entry of `variables` for CLOG_WORDS. */
static int connect_and_spawn(struct handler *handler, struct handlers *handlers, const struct service_read *read,
                             char *const variables[], char words[static WORDS_VARIABLE_SIZE])
{
	int input, word_pipe;
	const int rc = handler_input_open(&handler->input, &handlers->inputs, read->data, read->data_size, &input,
	                                  &word_pipe);
	if (rc != 0)
		return rc;
	snprintf(words, WORDS_VARIABLE_SIZE, "CLOG_WORDS=/dev/fd/%d", word_pipe);
	const int errors = relay_open(&handlers->relay, &handler->stream);
	if (errors >= 0) {
		handler->result = spawn(&handler->child, handlers->command, input, errors, word_pipe, variables);
		handler->child = handler->result == 0 ? handler->child : 0;
		close(errors);
	} else {
		handler_input_close(&handler->input);
	}
	close(input);
	close(word_pipe);
	return errors < 0 ? errors : 0;
}

int handler_start(struct handler *handler, struct handlers *handlers, const struct service_read *read, uint64_t attempt)
{
	char offset[40], count[40], words[WORDS_VARIABLE_SIZE], key[sizeof "CLOG_KEY=" + SERVICE_ATTRIBUTES_SIZE_MAX];
	struct service_attributes attributes;
	*handler = (struct handler){0};
	if (service_attributes_decode(&attributes, read->record.attributes) != 0)
		return -EBADMSG;
	const bool keyed = attributes.key.data != NULL &&
	                   memchr(attributes.key.data, '\0', attributes.key.size) == NULL;
	snprintf(offset, sizeof offset, "CLOG_OFFSET=%" PRIu64, read->record.offset);
	snprintf(count, sizeof count, "CLOG_ATTEMPT=%" PRIu64, attempt);
	if (keyed)
		snprintf(key, sizeof key, "CLOG_KEY=%.*s", (int)attributes.key.size, (const char *)attributes.key.data);
	char *const own[] = {offset, count, words, keyed ? key : NULL, attributes.null ? (char *)"CLOG_NULL=1" : NULL};
	char **variables = make_environment(own, sizeof own / sizeof own[0]);
	const int rc = variables == NULL ? -ENOMEM : connect_and_spawn(handler, handlers, read, variables, words);
	free(variables);
	if (handler->result == -E2BIG && keyed)
		handler->result = -EMSGSIZE;
	return rc;
}

/* ---- Ending a handler ---- */

static void reap(struct handler *handler, const struct handlers *handlers)
{
	int status = 0;
	const pid_t ended = waitpid(handler->child, &status, WNOHANG);
	if (ended == 0)
		return;
	const int result = ended < 0 ? -errno : WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
	handler->child = 0;
	if (handler->lacks_program) {
		handler->lacks_program = result != 0;
		return;
	}
	handler->result = result;
	if (result == HANDLER_NOT_EXECUTABLE || result == HANDLER_NOT_FOUND)
		look_for_program(handler, handlers);
}

bool handler_ended(struct handler *handler, struct handlers *handlers, bool reaps)
{
	if (handler->child != 0 && reaps)
		reap(handler, handlers);
	if (handler->child != 0)
		return false;
	const int rc = relay_finish(&handlers->relay, handler->stream, handler->line);
	if (rc == -EPIPE && handler->result != 0)
		handler->result = rc; /* the command may have failed only because the relay died */
	return rc != -EAGAIN;
}

/* Handlers share clog's process group, so that they get Ctrl-C and can use the terminal. */
pid_t handler_kill(const struct handler *handler)
{
	if (handler->child == 0)
		return 0;
	kill(handler->child, SIGSTOP);
	const pid_t denied = descendants_kill(handler->child, 0);
	return kill(handler->child, SIGKILL) != 0 && errno == EPERM ? handler->child : denied;
}

int handler_explain(int error, struct clog_error *err)
{
	clog_error_set(err, -ENOEXEC, "cannot run the command: %s", strerror(-error));
	if (error == -ENOENT || error == -EACCES)
		err->refusal = error == -ENOENT ? REFUSAL_NO_SUCH_PROGRAM : REFUSAL_NOT_EXECUTABLE;
	return CLOG_FAILED;
}
