/* A place that rclone reaches. Each call runs rclone as a child process, with a deadline.
 *
 * rclone reads its input from a file in memory, never from a pipe: if clog were killed, rclone would take a pipe's end
 * for the file's, and store a part of it. Paths come after "--", or in that input. */
#include "cmd/history/place.h"

#include "base/clock/clock.h"
#include "base/error/advice.h"
#include "base/parse/parse.h"
#include "cmd/history/rclone_error.h"
#include "cmd/history/rclone_settings.h"
#include "service/service.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define ATTEMPTS 3U
#define AGAIN_MS 500 /* before the second attempt; twice that before the third */
#define PIPE_SIZE (1 << 20)
#define LISTING_SIZE_MAX (16U << 20)
#define COMPLAINT_SIZE (64U << 10) /* bytes at the end of rclone's stderr in which its error is sought */
#define WORDS_MAX 16U

enum { STATUS_NO_FOLDER = 3, STATUS_NO_FILE = 4, STATUS_NOT_RUN = 127 };

/* One call, which may take several runs of rclone. */
struct call {
	const struct place *place;
	const char *what; /* the verb for an error's sentence */
	const char *path;
	const char *words[6]; /* the command and its options */
	char **environment;
	bool lacks_operand;
	int operand_size;    /* the bytes of `path` that belong to the operand */
	bool is_folder;      /* the operand gets a final slash, which spares rclone a request */
	struct buffer input; /* borrowed */
	struct buffer *output;
	size_t output_max;
};

/* ---- One run ---- */

static pid_t spawn(const struct call *call, const int streams[3])
{
	char operand[PLACE_NAME_SIZE + PLACE_PATH_SIZE + 1];
	/* rclone's own ten retries take minutes to report that a store is down. */
	const char *words[WORDS_MAX] = {"rclone", "--retries=1", "--low-level-retries=3", "--ask-password=false",
	                                "--s3-no-check-bucket"};
	size_t count = 0;
	while (words[count] != NULL)
		count++;
	for (const char *const *word = call->words; *word != NULL; word++)
		words[count++] = *word;
	words[count++] = "--";
	words[count] = call->lacks_operand ? nullptr : operand;
	(void)snprintf(operand, sizeof operand, "%s%.*s%s", call->place->name + strlen(PLACE_RCLONE),
	               call->operand_size, call->path, call->is_folder && call->operand_size > 0 ? "/" : "");
	const pid_t parent = getpid(), pid = fork();
	if (pid != 0)
		return pid;
	/* An upload must not outlive its saver, or it could overwrite what the next one has proven. */
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent && dup2(streams[0], STDIN_FILENO) >= 0 &&
	    dup2(streams[1], STDOUT_FILENO) >= 0 && dup2(streams[2], STDERR_FILENO) >= 0)
		execvpe(words[0], (char *const *)words, call->environment);
	_exit(STATUS_NOT_RUN);
}

/* Reads what the pipe has. Sets its descriptor to -1 at the end. */
static int take_output(const struct call *call, struct pollfd *pipe)
{
	if (buffer_reserve(call->output, PIPE_SIZE) != 0)
		return -ENOMEM;
	const ssize_t size = read(pipe->fd, buffer_end(call->output), PIPE_SIZE);
	if (size < 0)
		return errno == EINTR ? 0 : -errno;
	call->output->size += (size_t)size;
	pipe->fd = size == 0 ? -1 : pipe->fd;
	return call->output->size > call->output_max ? -EFBIG : 0;
}

/* Collects the output until rclone exits, and returns its status as a shell would. After an error it is killed. */
static int await(const struct call *call, pid_t pid, int output)
{
	struct pollfd events[] = {{call->place->cancel, POLLIN}, {output, POLLIN}};
	const uint64_t begin_ns = clock_ns(CLOCK_MONOTONIC);
	int rc = 0, status = 0;
	while (rc == 0) {
		const bool has_ended = events[1].fd < 0;
		if (has_ended && waitpid(pid, &status, WNOHANG) == pid)
			return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
		if (poll(events, 2, has_ended ? 2 : 100) > 0)
			rc = events[0].revents != 0 ? -ECANCELED : take_output(call, &events[1]);
		if (rc == 0 && clock_ns(CLOCK_MONOTONIC) - begin_ns > call->place->timeout_ns)
			rc = -ETIMEDOUT;
	}
	kill(pid, SIGKILL);
	while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
		;
	return rc;
}

/* The callers' sentences add up to 150 bytes, so the file's path gives way to the cause. */
static int quote(const struct call *call, int status, int errors, struct clog_error *err)
{
	constexpr size_t path_and_cause_size = 310;
	char text[COMPLAINT_SIZE], path[PLACE_NAME_SIZE + PLACE_PATH_SIZE];
	const off_t begin = MAX(lseek(errors, 0, SEEK_END) - (off_t)(sizeof text - 1), 0);
	const ssize_t size = pread(errors, text, sizeof text - 1, begin);
	text[MAX(size, 0)] = '\0';
	const char *const cause = rclone_error_find(text);
	(void)snprintf(path, sizeof path, "%s%s", call->place->name, call->path);
	return clog_error_set(err, status == STATUS_NO_FOLDER || status == STATUS_NO_FILE ? -ENOENT : -EREMOTEIO,
	                      "cannot %s %s: rclone exited with status %d: %s", call->what,
	                      rclone_error_shorten(path, path_and_cause_size - strlen(cause)), status, cause);
}

static int explain(const struct call *call, int rc, int errors, struct clog_error *err)
{
	char timeout[SERVICE_DURATION_TEXT_SIZE];
	const char *const name = call->place->name;
	if (rc == STATUS_NOT_RUN)
		return clog_error_advised(err, -ENOEXEC, "cannot run rclone, which %s needs; install it, or check PATH",
		                          name);
	if (rc == -ETIMEDOUT)
		return clog_error_advised(err, rc,
		                          "cannot %s %s%s: rclone timed out after %s; on a slow link, raise "
		                          "the variable " PLACE_TIMEOUT_VARIABLE,
		                          call->what, name, call->path,
		                          service_duration_print(call->place->timeout_ns, timeout));
	if (rc < 0)
		return clog_error_set(err, rc, "cannot %s %s%s: %s", call->what, name, call->path, strerror(-rc));
	return quote(call, rc, errors, err);
}

static int run_once(const struct call *call, struct clog_error *err)
{
	int ends[2] = {-1, -1};
	const int input = memfd_create("rclone-input", MFD_CLOEXEC),
		  errors = memfd_create("rclone-errors", MFD_CLOEXEC);
	int rc = input < 0 || errors < 0 || pipe2(ends, O_CLOEXEC) != 0 ? -errno : 0;
	if (rc == 0 && call->input.size > 0 &&
	    pwrite(input, call->input.data, call->input.size, 0) != (ssize_t)call->input.size)
		rc = -ENOMEM;
	const pid_t pid = rc == 0 ? spawn(call, (int[]){input, ends[1], errors}) : 0;
	rc = pid < 0 ? -errno : rc;
	close(ends[1]);
	close(input);
	call->output->size = 0;
	if (rc == 0) {
		fcntl(ends[0], F_SETPIPE_SZ, PIPE_SIZE);
		rc = await(call, pid, ends[0]);
	}
	rc = rc == 0 ? 0 : explain(call, rc, errors, err);
	close(ends[0]);
	close(errors);
	return rc;
}

/* Repeats a run that fails, since a busy store refuses some requests. */
static int repeat(const struct call *call, struct clog_error *err)
{
	struct clog_error cause = {0};
	int rc = run_once(call, &cause);
	for (int attempt = 1; rc == -EREMOTEIO && attempt < (int)ATTEMPTS; attempt++) {
		if (poll(&(struct pollfd){call->place->cancel, POLLIN}, 1, attempt * AGAIN_MS) > 0)
			break;
		rc = run_once(call, &cause);
	}
	if (rc != 0)
		*err = cause;
	return rc;
}

/* ---- The environment ---- */

/* Only rclone can find and decrypt its configuration. An error counts as one of the call. */
static int create_environment(const struct call *call, char ***environment, struct clog_error *err)
{
	const char *const config = getenv("RCLONE_CONFIG");
	const bool has_config = config == nullptr || strcmp(config, "/dev/null") != 0;
	struct buffer dump = {};
	const struct call asking = {.place = call->place,
	                            .what = call->what,
	                            .path = call->path,
	                            .words = {"config", "dump"},
	                            .environment = rclone_settings_environment(environ, &dump),
	                            .lacks_operand = true,
	                            .output = &dump,
	                            .output_max = LISTING_SIZE_MAX};
	if (asking.environment == nullptr)
		return clog_error_set(err, -ENOMEM, "out of memory");
	const int rc = has_config ? repeat(&asking, err) : 0;
	*environment = rc == 0 ? rclone_settings_environment(environ, &dump) : nullptr;
	free(asking.environment);
	buffer_finish(&dump);
	if (rc != 0) /* which says nothing about the call's file */
		return clog_error_name(err, rc == -ENOENT || rc == -EFBIG ? -EREMOTEIO : rc, REFUSAL_NONE);
	return *environment != nullptr ? 0 : clog_error_set(err, -ENOMEM, "out of memory");
}

/* The first call of the process makes the environment for all. */
static int run(struct call *call, struct clog_error *err)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static char **environment;
	pthread_mutex_lock(&lock);
	const int rc = environment != nullptr ? 0 : create_environment(call, &environment, err);
	call->environment = environment;
	pthread_mutex_unlock(&lock);
	return rc != 0 ? rc : repeat(call, err);
}

/* ---- The calls ---- */

/* Below the cutoff, rclone takes in the whole file, and sends it in one request with its MD5. A bucket with Object Lock
 * refuses an upload without that. `option` may be nullptr. */
static int upload(const struct place *place, const char *path, const struct buffer *bytes, const char *option,
                  struct clog_error *err)
{
	char cutoff[64];
	struct buffer output = {0};
	(void)snprintf(cutoff, sizeof cutoff, "--streaming-upload-cutoff=%zuB", bytes->size + 1);
	const int rc = run(&(struct call){.place = place,
	                                  .what = "write",
	                                  .path = path,
	                                  .words = {"rcat", cutoff, "--buffer-size=0", "--size-only", option},
	                                  .operand_size = (int)strlen(path),
	                                  .input = *bytes,
	                                  .output = &output,
	                                  .output_max = LISTING_SIZE_MAX},
	                   err);
	buffer_finish(&output);
	return rc;
}

/* Gives the option that an upload needs after this error, or nullptr. */
static const char *remedy_for(const struct clog_error *err)
{
	/* The hashes differ in a bucket that encrypts with KMS, and the caller reads the file back anyway. --size-only
	 * spares newer versions of rclone that comparison. With this option they would send no MD5. */
	if (strstr(err->text, "hash differ") != nullptr)
		return "--ignore-checksum";
	/* Through a remote such as crypt, rclone sends an MD5 only with the parts of a multipart upload. */
	if (strstr(err->text, "InvalidRequest:") != nullptr || strstr(err->text, "MissingContentMD5:") != nullptr)
		return "--s3-upload-cutoff=0";
	return nullptr;
}

static int put(const struct place *place, const char *path, const struct buffer *bytes, struct clog_error *err)
{
	static const char *_Atomic proven; /* the remedy that has helped an earlier upload */
	int rc = upload(place, path, bytes, proven, err);
	const char *const remedy = rc == -EREMOTEIO ? remedy_for(err) : nullptr;
	if (remedy == nullptr)
		return rc;
	*err = (struct clog_error){};
	rc = upload(place, path, bytes, remedy, err);
	if (rc == 0)
		proven = remedy;
	return rc;
}

/* With the file as its operand, rclone would list the whole folder. */
static int get(const struct place *place, const char *path, size_t size_max, bool proves, struct buffer *bytes,
               struct clog_error *err)
{
	const char *const slash = strrchr(path, '/');
	return run(&(struct call){.place = place,
	                          .what = "read",
	                          .path = path,
	                          .words = {"cat", "--no-traverse", "--files-from-raw=-"},
	                          .operand_size = (int)(slash - path),
	                          .is_folder = true,
	                          .input = {(char *)slash + 1, strlen(slash + 1)},
	                          .output = bytes,
	                          .output_max = size_max},
	           err);
}

/* Takes a line SIZE;NAME, where a folder's name ends with a slash. */
static int take_line(char *line, place_entry_cb cb, void *arg)
{
	char *const name = strchr(line, ';');
	if (name == NULL || name[1] == '\0')
		return 0;
	char *const last = name + strlen(name) - 1;
	struct place_entry entry = {.name = name + 1, .is_folder = *last == '/'};
	if (entry.is_folder)
		*last = '\0';
	parse_decimal(line, (size_t)(name - line), UINT64_MAX, &entry.size);
	return cb(arg, &entry);
}

static int list(const struct place *place, const char *path, place_entry_cb cb, void *arg, struct clog_error *err)
{
	struct buffer output = {0};
	int rc = run(&(struct call){.place = place,
	                            .what = "list",
	                            .path = path,
	                            .words = {"lsf", "--format=sp"},
	                            .operand_size = (int)strlen(path),
	                            .is_folder = true,
	                            .output = &output,
	                            .output_max = LISTING_SIZE_MAX},
	             err);
	if (rc == 0)
		rc = buffer_add(&output, "", 1);
	for (char *rest = output.data, *line; rc == 0 && (line = strsep(&rest, "\n")) != NULL;)
		rc = take_line(line, cb, arg);
	buffer_finish(&output);
	return rc;
}

const struct place_ops place_rclone = {put, get, list};
