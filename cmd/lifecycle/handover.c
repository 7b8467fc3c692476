#include "cmd/lifecycle/handover.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "cmd/lifecycle/notice.h"
#include "cmd/lifecycle/notify.h"
#include "cmd/options/process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <systemd/sd-bus.h>
#include <systemd/sd-daemon.h>
#include <systemd/sd-login.h>
#include <uv.h>

/* A mount's descriptors are named by one of these words and the mount's number, such as "device-0". */
static const char *const words[] = {"device", "kept", "folder"};
#define WORD_COUNT (sizeof words / sizeof words[0])
#define APPLIED "applied" /* the name of the shared word's descriptor */
#define NAME_SIZE 32u
#define STEP_MS (HANDOVER_ASK_MS / 4) /* for connecting to D-Bus, and for each of three queries */

static int *place_of(struct fs_left *left, size_t word)
{
	int *const places[] = {&left->device, &left->kept, &left->folder};
	return places[word];
}

/* Stores an inherited descriptor in the field that its name denotes. Returns false for an unknown or repeated name. */
static bool place(struct handover *handover, const char *name, int fd)
{
	if (strcmp(name, APPLIED) == 0 && handover->applied < 0) {
		handover->applied = fd;
		return true;
	}
	for (size_t mount = 0; mount < CONFIG_MOUNTS_MAX; mount++)
		for (size_t word = 0; word < WORD_COUNT; word++) {
			char expected[NAME_SIZE];
			snprintf(expected, sizeof expected, "%s-%zu", words[word], mount);
			int *const there = place_of(&handover->mounts[mount], word);
			if (strcmp(name, expected) != 0 || *there >= 0)
				continue;
			*there = fd;
			if (handover->count <= mount)
				handover->count = mount + 1;
			return true;
		}
	return false;
}

static bool is_whole(const struct fs_left *left)
{
	return left->device >= 0 && left->kept >= 0 && left->folder >= 0;
}

static void read_leases(struct handover *handover)
{
	struct stat attr;
	if (handover->applied < 0 || fstat(handover->applied, &attr) != 0 || (size_t)attr.st_size <= sizeof(uint64_t) ||
	    buffer_reserve(&handover->leases, (size_t)attr.st_size) != 0)
		return;
	const ssize_t size = pread(handover->applied, handover->leases.data, (size_t)attr.st_size, sizeof(uint64_t));
	handover->leases.size = size > 0 ? (size_t)size : 0;
}

void handover_begin(struct handover *handover, char **arguments)
{
	char **names = NULL;
	*handover = (struct handover){.arguments = arguments, .program = process_path()};
	handover->applied = -1;
	for (size_t i = 0; i < CONFIG_MOUNTS_MAX; i++)
		handover->mounts[i] = FS_LEFT_NONE;
	const int count = sd_listen_fds_with_names(true, &names);
	for (int i = 0; i < count; i++) {
		const int fd = SD_LISTEN_FDS_START + i;
		fcntl(fd, F_SETFD, FD_CLOEXEC);
		if (!place(handover, names[i], fd))
			close(fd);
		free(names[i]);
	}
	free(names);
	read_leases(handover);
}

struct fs_left *handover_at(struct handover *handover, const char *folder)
{
	for (size_t i = 0; i < handover->count; i++)
		if (is_whole(&handover->mounts[i]) && fs_left_at(&handover->mounts[i], folder))
			return &handover->mounts[i];
	return NULL;
}

void handover_select(struct handover *handover, const char *const *folders, size_t count)
{
	for (size_t i = 0; i < handover->count; i++) {
		bool wanted = false;
		for (size_t folder = 0; folder < count; folder++)
			wanted = wanted || handover_at(handover, folders[folder]) == &handover->mounts[i];
		if (!wanted) {
			handover_forget(i);
			fs_left_drop(&handover->mounts[i]);
		}
	}
}

void handover_drop(struct handover *handover, size_t stored)
{
	for (size_t i = stored; i < handover->count; i++)
		handover_forget(i);
	for (size_t i = 0; i < handover->count; i++)
		fs_left_drop(&handover->mounts[i]);
	handover->count = 0;
}

static void forget_applied(void)
{
	notify_send("FDSTOREREMOVE=1\nFDNAME=" APPLIED, -1, MSG_DONTWAIT);
}

void handover_end(struct handover *handover)
{
	handover_drop(handover, 0);
	if (handover->applied >= 0)
		forget_applied();
}

_Atomic uint64_t *handover_applied(struct handover *handover)
{
	if (handover->applied < 0)
		handover->applied = memfd_create("clog-applied", MFD_CLOEXEC);
	if (handover->applied < 0 || ftruncate(handover->applied, sizeof(uint64_t)) != 0)
		return NULL;
	void *const word = mmap(NULL, sizeof(uint64_t), PROT_READ | PROT_WRITE, MAP_SHARED, handover->applied, 0);
	return word == MAP_FAILED ? NULL : word;
}

void handover_save_leases(struct handover *handover)
{
	if (handover->leases.size > 0)
		(void)!pwrite(handover->applied, handover->leases.data, handover->leases.size, sizeof(uint64_t));
	buffer_finish(&handover->leases);
}

/* ---- Handing over to the next process ---- */

#define ASKS_SPOOL "CLOG_HANDOVER_ASKS" /* in the environment of a check; older versions ignore it */
#define REFUSAL_COUNT 15U /* times that a refusal is sent again, since 0.7.0's --reload ignores early notices */
#define POSTPONED "the reload is postponed so that pending writes do not fail; "

struct handover_check {
	uv_process_t process;
	struct handover *handover; /* NULL: the check was cancelled */
	void (*accepted)(void *arg);
	void *arg;
	int answer; /* a file in memory: the check's stdout */
};

static void refuse(const struct handover *handover, const char *reason)
{
	observe_event(OBSERVE_ERROR, "handover_refused", OBSERVE_TEXT("program", handover->program),
	              OBSERVE_TEXT("reason", reason));
}

static void freed(uv_handle_t *process)
{
	close(((struct handover_check *)process)->answer);
	free(process);
}

void handover_tell_spool(const char *spool)
{
	if (spool != NULL && getenv(ASKS_SPOOL) != NULL)
		(void)!write(STDOUT_FILENO, spool, strlen(spool));
}

/* Returns a copy of the environment that asks for the spool, or NULL if out of memory. The caller frees it. */
static char **with_question(void)
{
	static char question[] = ASKS_SPOOL "=spool";
	size_t count = 0;
	while (environ[count] != NULL)
		count++;
	char **const list = calloc(count + 2, sizeof *list);
	if (list != NULL)
		*(char **)mempcpy(list, environ, count * sizeof *list) = question;
	return list;
}

static void exited(uv_process_t *process, int64_t status, int signal_number)
{
	const struct handover_check *const check = (struct handover_check *)process;
	uv_close((uv_handle_t *)process, freed);
	if (check->handover == NULL)
		return;
	check->handover->check = NULL;
	char *const next_spool = check->handover->next_spool;
	const ssize_t size = pread(check->answer, next_spool, sizeof check->handover->next_spool - 1, 0);
	next_spool[size > 0 ? size : 0] = '\0';
	if (status == 0 && signal_number == 0)
		check->accepted(check->arg);
	else
		refuse(check->handover, "the new binary rejected the configuration; see stderr for the reason");
}

/* Returns a copy of the arguments with --check as the last option, or NULL if out of memory. The caller frees it. */
static char **with_check(char *const *arguments)
{
	static char option[] = "--check";
	size_t count = 0, options = 0;
	while (arguments[count] != NULL)
		count++;
	while (options < count && strcmp(arguments[options], "--") != 0)
		options++;
	char **const list = calloc(count + 2, sizeof *list);
	if (list == NULL)
		return NULL;
	memcpy(list, arguments, options * sizeof *list);
	list[options] = option;
	memcpy(list + options + 1, arguments + options, (count - options) * sizeof *list);
	return list;
}

void handover_check(struct handover *handover, struct uv_loop_s *loop, void (*accepted)(void *arg), void *arg)
{
	if (handover->check != NULL)
		return;
	handover->postponed = false;
	handover->refusal_count = 0;
	char **const arguments = with_check(handover->arguments), **const environment = with_question();
	struct handover_check *const check = malloc(sizeof *check);
	const bool has_memory = handover->program != NULL && arguments != NULL && environment != NULL && check != NULL;
	const int answer = has_memory ? memfd_create("clog-check", MFD_CLOEXEC) : -1;
	int rc = !has_memory ? -ENOMEM : answer < 0 ? -errno : 0;
	if (rc == 0) {
		*check = (struct handover_check){
			.handover = handover, .accepted = accepted, .arg = arg, .answer = answer};
		uv_stdio_container_t streams[] = {{.flags = UV_IGNORE},
		                                  {.flags = UV_INHERIT_FD, .data.fd = answer},
		                                  {.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO}};
		const uv_process_options_t options = {.file = handover->program,
		                                      .args = arguments,
		                                      .env = environment,
		                                      .exit_cb = exited,
		                                      .stdio = streams,
		                                      .stdio_count = 3};
		rc = uv_spawn(loop, &check->process, &options);
		if (rc == 0)
			handover->check = check;
		else
			uv_close((uv_handle_t *)&check->process, freed);
	} else {
		free(check);
	}
	free(environment);
	free(arguments);
	if (rc != 0)
		refuse(handover, uv_strerror(rc));
}

static int find_obstacle(struct fs *const *mounts, size_t count, struct clog_error *err)
{
	int rc = 0;
	for (size_t i = 0; i < count && rc == 0; i++)
		rc = mounts[i] != NULL ? fs_obstacle(mounts[i], err) : 0;
	return rc;
}

bool handover_drain(struct handover *handover, struct fs *const *mounts, size_t count, void (*accepted)(void *arg),
                    void *arg)
{
	struct clog_error err = {0};
	char reason[sizeof err.text + sizeof POSTPONED];
	const bool is_refused = fs_spool_obstacle(handover->next_spool, &err) != 0;
	const int obstacle = is_refused ? -EBUSY : find_obstacle(mounts, count, &err);
	bool is_drained = obstacle == 0;
	for (size_t i = 0; i < count; i++) {
		if (mounts[i] != NULL && obstacle != 0)
			fs_resume(mounts[i]);
		else if (mounts[i] != NULL && !fs_drain(mounts[i], accepted, arg))
			is_drained = false;
	}
	if (obstacle == 0)
		return is_drained;
	if (is_refused) {
		refuse(handover, err.text);
		(void)snprintf(handover->refusal, sizeof handover->refusal, NOTICE_REFUSED "%s", err.text);
		handover->refusal_count = REFUSAL_COUNT;
		notice_send(handover->refusal);
		return false;
	}
	handover->postponed = true;
	snprintf(reason, sizeof reason, POSTPONED "%s", err.text);
	observe_event(OBSERVE_WARNING, "handover_postponed", OBSERVE_TEXT("reason", reason));
	return false;
}

bool handover_is_due(struct handover *handover, struct fs *const *mounts, size_t count)
{
	struct clog_error err = {0};
	if (handover->refusal_count > 0) {
		handover->refusal_count--;
		notice_send(handover->refusal);
	}
	if (!handover->postponed)
		return false;
	const int obstacle = find_obstacle(mounts, count, &err);
	if (obstacle == -EBUSY)
		notice_send(err.text);
	return obstacle == 0;
}

void handover_cancel(struct handover *handover)
{
	if (handover->check == NULL)
		return;
	handover->check->handover = NULL;
	uv_process_kill(&handover->check->process, SIGKILL);
	handover->check = NULL;
}

static void tell(const char *what, size_t word, size_t number, int fd)
{
	char lines[NAME_SIZE * 2];
	snprintf(lines, sizeof lines, "%s=1\nFDNAME=%s-%zu", what, words[word], number);
	notify_send(lines, fd, fd < 0 ? MSG_DONTWAIT : 0);
}

void handover_forget(size_t number)
{
	for (size_t word = 0; word < WORD_COUNT; word++)
		tell("FDSTOREREMOVE", word, number, -1);
}

void handover_store(size_t number, const struct fs_left *descriptors)
{
	struct fs_left left = *descriptors;
	handover_forget(number); /* or systemd would keep both old and new under one name */
	for (size_t word = 0; word < WORD_COUNT; word++)
		tell("FDSTORE", word, number, *place_of(&left, word));
}

void handover_store_applied(const struct handover *handover)
{
	if (handover->applied < 0)
		return;
	forget_applied();
	notify_send("FDSTORE=1\nFDNAME=" APPLIED, handover->applied, 0);
}

/* Returns the type of systemd's pending job for a unit, such as "restart"; the caller frees it. Returns NULL if there
 * is no such job, the unit has no stored descriptors, or a query fails. */
static char *job_of(sd_bus *bus, const char *unit)
{
	static const char systemd[] = "org.freedesktop.systemd1";
	sd_bus_message *reply = NULL;
	char *path = NULL, *type = NULL;
	const char *job;
	uint32_t number, kept = 0;
	int rc = sd_bus_path_encode("/org/freedesktop/systemd1/unit", unit, &path);
	if (rc >= 0)
		rc = sd_bus_get_property_trivial(bus, systemd, path, "org.freedesktop.systemd1.Service",
		                                 "NFileDescriptorStore", NULL, 'u', &kept);
	if (rc >= 0 && kept > 0)
		rc = sd_bus_get_property(bus, systemd, path, "org.freedesktop.systemd1.Unit", "Job", NULL, &reply,
		                         "(uo)");
	if (rc >= 0 && reply != NULL && sd_bus_message_read(reply, "(uo)", &number, &job) >= 0 && number != 0)
		sd_bus_get_property_string(bus, systemd, job, "org.freedesktop.systemd1.Job", "JobType", NULL, &type);
	sd_bus_message_unref(reply);
	free(path);
	return type;
}

/* Waits up to STEP_MS until the bus has accepted the connection. libsystemd by itself would wait for 90 s. */
static bool is_ready(sd_bus *bus)
{
	const uint64_t end_ns = uv_hrtime() + STEP_MS * UINT64_C(1000000);
	int rc = sd_bus_is_ready(bus);
	for (uint64_t now_ns; rc == 0 && (now_ns = uv_hrtime()) < end_ns; rc = sd_bus_is_ready(bus)) {
		const int done = sd_bus_process(bus, NULL);
		if (done < 0 || (done == 0 && sd_bus_wait(bus, (end_ns - now_ns) / 1000) < 0))
			return false;
	}
	return rc > 0;
}

bool handover_is_restart(void)
{
	sd_bus *bus = NULL;
	char *unit = NULL, *type = NULL;
	if (getenv("NOTIFY_SOCKET") != NULL && sd_pid_get_unit(0, &unit) >= 0 && sd_bus_open_system(&bus) >= 0 &&
	    sd_bus_set_method_call_timeout(bus, STEP_MS * UINT64_C(1000)) >= 0 && is_ready(bus))
		type = job_of(bus, unit);
	const bool restart = type != NULL && strcmp(type, "restart") == 0;
	free(type);
	free(unit);
	sd_bus_unref(bus);
	return restart;
}

void handover_add(struct handover *handover, const struct fs_left *left)
{
	if (handover->count < CONFIG_MOUNTS_MAX)
		handover->mounts[handover->count++] = *left;
}

/* Moves the descriptors to the numbers from 3 on and names them in the environment, as sd_listen_fds(3) expects. */
static int lay_out(struct handover *handover)
{
	char names[(CONFIG_MOUNTS_MAX * WORD_COUNT + 1) * NAME_SIZE] = "", number[NAME_SIZE];
	int *fds[CONFIG_MOUNTS_MAX * WORD_COUNT + 1], total = 0;
	size_t size = 0;
	for (size_t i = 0; i < handover->count * WORD_COUNT; i++) {
		fds[total++] = place_of(&handover->mounts[i / WORD_COUNT], i % WORD_COUNT);
		size += (size_t)snprintf(names + size, sizeof names - size, "%s-%zu:", words[i % WORD_COUNT],
		                         i / WORD_COUNT);
	}
	fds[total++] = &handover->applied;
	snprintf(names + size, sizeof names - size, APPLIED);
	/* First move them all above the target range, so that none overwrites another. */
	for (int i = 0; i < total; i++) {
		const int fd = fcntl(*fds[i], F_DUPFD_CLOEXEC, SD_LISTEN_FDS_START + total);
		if (fd < 0)
			return -errno;
		close(*fds[i]);
		*fds[i] = fd;
	}
	for (int i = 0; i < total; i++)
		if (dup2(*fds[i], SD_LISTEN_FDS_START + i) < 0)
			return -errno;
	snprintf(number, sizeof number, "%d", total);
	int rc = setenv("LISTEN_FDS", number, 1);
	snprintf(number, sizeof number, "%d", (int)getpid());
	rc = rc == 0 ? setenv("LISTEN_PID", number, 1) : rc;
	rc = rc == 0 ? setenv("LISTEN_FDNAMES", names, 1) : rc;
	return rc == 0 ? 0 : -ENOMEM;
}

int handover_become(struct handover *handover, struct clog_error *err)
{
	int rc = lay_out(handover);
	if (rc == 0) {
		execv(handover->program, handover->arguments);
		rc = -errno;
	}
	return clog_error_set(err, rc, "%s: %s", handover->program, strerror(-rc));
}
