#include "fs/mount/connection.h"

#include "base/error/advice.h"
#include "base/error/error.h"
#include "base/observe/observe.h"
#include "fs/caller/inquiry.h"
#include "fs/caller/movers.h"
#include "fs/files/acl.h"
#include "fs/jobs/job.h"
#include "fs/keys/keys.h"
#include "fs/locks/locks.h"
#include "fs/mount/answers.h"
#include "fs/mount/handshake.h"
#include "fs/mount/kernel.h"
#include "fs/mount/mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#define MOUNT_OPTIONS "subtype=clog,nosuid,nodev,default_permissions,max_read=1048576"

/* Since Linux 6.9 the kernel can be asked to send all unanswered requests again. Older headers lack the number. */
#define NOTIFY_RESEND 7
#define OPEN_PASSTHROUGH (1U << 7)

/* The last message that libfuse has logged. Our errors quote it, because libfuse's calls fail without an errno. */
static char complaint[256];

__attribute__((format(printf, 2, 0))) static void log_line(enum fuse_log_level level, const char *format, va_list args)
{
	vsnprintf(complaint, sizeof complaint, format, args);
	complaint[strcspn(complaint, "\n")] = '\0';
	observe_event(level <= FUSE_LOG_WARNING ? OBSERVE_WARNING : OBSERVE_DEBUG, "libfuse",
	              OBSERVE_TEXT("text", complaint));
}

/* ---- libfuse's reads and writes ---- */

static ssize_t receive(int fd, void *buffer, size_t size, void *userdata)
{
	(void)userdata;
	return read(fd, buffer, size);
}

/* Names the backing file in the answer to an open or a creation, which libfuse 3.14 cannot. Both end in a struct
 * fuse_open_out, whose last two words are the flags and, since Linux 6.9, that id. */
static void add_backing(struct iovec *answer, int32_t backing)
{
	uint32_t words[2];
	char *const place = (char *)answer->iov_base + answer->iov_len - sizeof words;
	memcpy(words, place, sizeof words);
	words[0] |= OPEN_PASSTHROUGH;
	words[1] = (uint32_t)backing;
	memcpy(place, words, sizeof words);
}

/* libfuse's hook for writing to /dev/fuse. Batches answers to writes, and captures the answer to FUSE_INIT. */
static ssize_t send_answer(int fd, struct iovec *pieces, int count, void *userdata)
{
	struct fs *const fs = userdata;
	/* A notification (unique == 0) may come from another thread, so it must bypass the batch. */
	if (((const struct fuse_out_header *)pieces[0].iov_base)->unique == 0 && fs->first_answer == NULL)
		return writev(fd, pieces, count);
	if (fs->spool.backing != 0 && count == 2)
		add_backing(&pieces[1], fs->spool.backing);
	if (fs->answers_write && answers_add(fs, pieces, count))
		return (ssize_t)(pieces[0].iov_len + pieces[1].iov_len);
	if (fs->first_answer == NULL)
		return writev(fd, pieces, count);
	size_t size = 0;
	for (int i = 0; i < count; i++) {
		if (pieces[i].iov_len > KEEP_REQUEST_SIZE - size)
			return -1;
		memcpy(fs->first_answer + size, pieces[i].iov_base, pieces[i].iov_len);
		size += pieces[i].iov_len;
	}
	fs->first_answer_size = (uint32_t)size;
	return (ssize_t)size;
}

/* ---- Mounting ---- */

static uint32_t flags_of(const struct fs_options *options)
{
	return (options->allow_other ? KEEP_ALLOW_OTHER : 0) | (options->read_only ? KEEP_READ_ONLY : 0);
}

static int new_session(struct fs *fs, const struct fs_options *options)
{
	char program[] = "clog", option[] = "-o", name[KEEP_PATH_SIZE], *list = NULL;
	snprintf(name, sizeof name, "fsname=%s", options->source != NULL ? options->source : "clog");
	complaint[0] = '\0';
	fuse_set_log_func(log_line);
	if (fuse_opt_add_opt(&list, MOUNT_OPTIONS) == 0 && fuse_opt_add_opt_escaped(&list, name) == 0 &&
	    (!options->allow_other || fuse_opt_add_opt(&list, "allow_other") == 0) &&
	    (!options->read_only || fuse_opt_add_opt(&list, "ro") == 0)) {
		char *argv[] = {program, option, list, NULL};
		struct fuse_args args = FUSE_ARGS_INIT(3, argv);
		fs->session = fuse_session_new(&args, &operations, sizeof operations, fs);
		fuse_opt_free_args(&args);
	}
	free(list);
	return fs->session == NULL ? -ENOMEM : 0;
}

static int use_descriptor(struct fs *fs, int fd)
{
	static const struct fuse_custom_io io = {.writev = send_answer, .read = receive};
	return fuse_session_custom_io(fs->session, &io, fd);
}

static int mount_session(struct fs *fs, const struct fs_options *options, struct clog_error *err)
{
	if (new_session(fs, options) != 0)
		return clog_error_set(err, -ENOMEM, "cannot create a FUSE session: %s", complaint);
	errno = 0;
	if (options->device == 0 && fuse_session_mount(fs->session, fs->folder.path) != 0) {
		const int rc = errno != 0 ? -errno : -EPERM;
		if (geteuid() != 0 && complaint[0] == '\0')
			return clog_error_set(err, rc, "%s: fusermount3 failed to mount; see its message above",
			                      fs->folder.path);
		return clog_error_set(
			err, rc,
			"%s: mounting failed: %s; it needs the package fuse3 and, in a container, CAP_SYS_ADMIN",
			fs->folder.path, complaint[0] != '\0' ? complaint : strerror(-rc));
	}
	const int rc = use_descriptor(fs, options->device != 0 ? options->device : fuse_session_fd(fs->session));
	return rc != 0 ? clog_error_set(err, rc, "/dev/fuse: %s", strerror(-rc)) : 0;
}

/* Records the mount's folder and options in the state that is handed over to the next process. */
static int note_mount(struct fs *fs, const struct fs_options *options)
{
	struct keep_head *const head = fs->keep.head;
	const size_t asked_size = strlen(options->folder) + 1, path_size = strlen(fs->folder.path) + 1;
	if (asked_size > sizeof head->asked || path_size > sizeof head->path)
		return -ENAMETOOLONG;
	memcpy(head->asked, options->folder, asked_size);
	memcpy(head->path, fs->folder.path, path_size);
	head->flags = flags_of(options);
	head->made = fs->folder.made;
	head->guarded = fs->folder.guarded;
	head->placed = fs->folder.placed;
	return 0;
}

static int check_device(struct clog_error *err)
{
	const int rc = kernel_check_device(err);
	if (rc == -EACCES)
		return clog_error_advise(err, rc,
		                         "mounting needs read and write access to this device: have root run 'chmod "
		                         "666 /dev/fuse', its usual mode");
	return clog_error_advise(
		err, rc,
		rc == -EPERM ? "a container or sandbox blocks the device: start it with --device /dev/fuse" : NULL);
}

int fs_check(const char *folder, bool served, struct clog_error *err)
{
	int rc = check_device(err);
	if (rc == 0)
		rc = kernel_check_limit(err);
	return rc == 0 ? clog_error_advise_folder(err, folder_check(folder, served, err)) : rc;
}

int connection_make(struct fs *fs, const struct fs_options *options, struct clog_error *err)
{
	const bool made = options->device != 0;
	int rc = made ? 0 : check_device(err);
	if (rc == 0)
		rc = kernel_check_limit(err);
	if (rc == 0)
		rc = made ? folder_name(&fs->folder, options->folder, err)
		          : clog_error_advise_folder(err,
		                                     folder_prepare(&fs->folder, options->folder, options->guard, err));
	if (rc != 0)
		return rc;
	fs->patience_ms = kernel_patience_ms();
	rc = keep_create(&fs->keep);
	if (rc == 0)
		rc = note_mount(fs, options);
	if (rc != 0)
		clog_error_set(err, rc, "%s: %s", options->folder, strerror(-rc));
	if (rc == 0)
		rc = mount_session(fs, options, err);
	if (rc == 0)
		rc = handshake_begin(fs, err);
	if (rc == 0)
		return 0;
	if (fs->session != NULL) {
		fuse_session_unmount(fs->session);
		fuse_session_destroy(fs->session);
	}
	keep_close(&fs->keep);
	folder_abandon(&fs->folder);
	return rc;
}

void connection_end(struct fs *fs)
{
	struct pollfd device = {.fd = fuse_session_fd(fs->session)};
	/* libfuse unmounts by path, where another process may have mounted since we detached. It skips that if its
	 * descriptor has no connection, so swap in a fresh /dev/fuse. */
	const int blank = fs->folder.detached ? open("/dev/fuse", O_RDWR | O_CLOEXEC) : -1;
	if (blank >= 0) {
		dup3(blank, device.fd, O_CLOEXEC);
		close(blank);
	}
	/* libfuse does not unmount an inherited mount, so we do, unless poll shows that it is gone already. */
	const bool taken = fs->taken && poll(&device, 1, 0) == 0;
	if (taken && geteuid() == 0)
		mounts_take_off(fs->folder.path);
	fuse_session_unmount(fs->session);
	fuse_session_destroy(fs->session);
	/* Without root, unmount after closing the device: fusermount3 queries the mount, which we could not answer. */
	if (taken && geteuid() != 0)
		mounts_take_off(fs->folder.path);
}

/* ---- Hand-over to the next process ---- */

static const struct handle_type *const handle_types[] = {&handle_append,
                                                         &handle_buffered,
                                                         &handle_lines,
                                                         &handle_claim,
                                                         &handle_once,
                                                         &handle_reader,
                                                         &handle_follow,
                                                         &handle_text,
                                                         &handle_draft,
                                                         &handle_seekable_reader,
                                                         &handle_take_job,
                                                         &handle_pending_job,
                                                         &handle_job_opening,
                                                         &handle_newer_text,
                                                         &handle_key,
                                                         &handle_keys,
                                                         &handle_spool,
                                                         NULL};

static int take_session(struct fs *fs, const struct fs_options *options)
{
	int rc = new_session(fs, options);
	if (rc == 0)
		rc = use_descriptor(fs, options->left->device);
	return rc != 0 ? rc : handshake_repeat(fs);
}

/* After a crash, asks the kernel to resend the requests that the dead process had read, or their callers would hang. */
static int ask_again(int device)
{
	const struct fuse_out_header resend = {.len = sizeof resend, .error = NOTIFY_RESEND};
	return write(device, &resend, sizeof resend) == (ssize_t)sizeof resend ? 0 : -EPROTO;
}

/* Undoes a failed take-over of a mount. Frees everything except the inherited descriptors, which the caller owns. */
static void give_back(struct fs *fs)
{
	locks_clear(fs);
	handle_destroy_all(fs);
	keys_table_clear(fs);
	movers_clear(fs);
	acl_forget(fs);
	if (fs->session != NULL) {
		/* libfuse closes its descriptor of the device, so leave the caller a duplicate. */
		const int device = fs->left->device;
		fs->left->device = fcntl(device, F_DUPFD_CLOEXEC, 0);
		fuse_session_destroy(fs->session);
		fs->session = NULL;
	}
	fs->keep.fd = -1;
	keep_close(&fs->keep);
}

int connection_take(struct fs *fs, const struct fs_options *options)
{
	struct fs_left *const left = options->left;
	int rc = keep_open(&fs->keep, left->kept);
	if (rc != 0)
		return rc;
	const struct keep_head *const head = fs->keep.head;
	fs->left = left;
	rc = head->flags == flags_of(options) ? take_session(fs, options) : -EPROTO;
	if (rc == 0)
		rc = locks_load(fs);
	if (rc == 0)
		rc = keys_load(fs);
	if (rc == 0)
		rc = movers_load(fs, keys_remove_held, draft_forget_deletion);
	if (rc == 0)
		rc = acl_load(fs);
	if (rc == 0)
		rc = handle_load_all(fs, handle_types);
	if (rc == 0 && head->ended == 0)
		rc = ask_again(fuse_session_fd(fs->session));
	if (rc == 0)
		rc = folder_take(&fs->folder, head->path, left->folder, options->guard);
	if (rc != 0) {
		give_back(fs);
		return rc;
	}
	fs->folder.made = head->made != 0;
	fs->folder.guarded = head->guarded != 0;
	fs->folder.placed = head->placed != 0;
	fs->taken = true;
	fs->patience_ms = kernel_patience_ms();
	*left = FS_LEFT_NONE;
	return 0;
}

void connection_resume(struct fs *fs)
{
	locks_resume(fs);
	job_resume(fs);
	buffered_resume(fs);
	if (!fs->keep.head->sends_flock)
		observe_event(OBSERVE_WARNING, "mount_without_flock", OBSERVE_TEXT("folder", fs->folder.path),
		              OBSERVE_TEXT("advice", service_mount_cause_advice(SERVICE_MOUNT_OLD_MOUNT)));
	waits_load(fs, inquiry_serve);
	keep_clear(&fs->keep);
	follow_wake_all(fs);
}

int connection_save(struct fs *fs, struct fs_left *left)
{
	/* Wake all programs that wait in poll: they poll again, and so register with the next process. */
	write_wake(fs);
	follow_wake_all(fs);
	int rc = waits_save(fs);
	if (rc == 0)
		rc = handle_save_all(fs);
	if (rc == 0)
		rc = keys_save(fs);
	if (rc == 0)
		rc = movers_save(fs);
	if (rc == 0)
		rc = acl_save(fs);
	*left = (struct fs_left){.device = fcntl(fuse_session_fd(fs->session), F_DUPFD_CLOEXEC, 0),
	                         .kept = fcntl(fs->keep.fd, F_DUPFD_CLOEXEC, 0),
	                         .folder = fcntl(fs->folder.fd, F_DUPFD_CLOEXEC, 0)};
	fs->keep.head->ended = rc == 0;
	return rc;
}

/* ---- A mount that a previous process has left behind ---- */

/* Reads a path at byte `place` of the previous process's saved state. False if it is unreadable or has no NUL. */
static bool read_path(const struct fs_left *left, size_t place, char path[static KEEP_PATH_SIZE])
{
	return pread(left->kept, path, KEEP_PATH_SIZE, (off_t)place) == KEEP_PATH_SIZE &&
	       memchr(path, '\0', KEEP_PATH_SIZE) != NULL;
}

bool fs_left_at(const struct fs_left *left, const char *folder)
{
	char asked[KEEP_PATH_SIZE];
	return read_path(left, offsetof(struct keep_head, asked), asked) && strcmp(asked, folder) == 0;
}

void fs_left_requeue(const struct fs_left *left)
{
	struct keep keep;
	if (keep_open(&keep, left->kept) != 0)
		return;
	if (ask_again(left->device) == 0)
		keep.head->waiting_size = 0;
	keep.fd = -1; /* keep_close must not close the caller's descriptor */
	keep_close(&keep);
}

bool fs_left_reader_log(const struct fs_left *left, uint64_t from, uint32_t *log)
{
	struct keep keep;
	bool found = false;
	if (keep_open(&keep, left->kept) != 0)
		return false;
	for (const struct keep_file *file = keep.files; file < keep.files + keep.head->file_end; file++) {
		if (file->type == 0 || !node_is_of_reader(file->node))
			continue;
		const uint32_t id = node_log(&keep, file->node);
		if (id >= from && (!found || id < *log)) {
			*log = id;
			found = true;
		}
	}
	keep.fd = -1; /* keep_close must not close the caller's descriptor */
	keep_close(&keep);
	return found;
}

void fs_left_drop(struct fs_left *left)
{
	char path[KEEP_PATH_SIZE];
	const int fds[] = {left->device, left->kept, left->folder};
	const bool known = read_path(left, offsetof(struct keep_head, path), path);
	/* Root unmounts first, so that nobody finds a dead mount. Others unmount last: fusermount3 would hang on it. */
	if (known && geteuid() == 0)
		mounts_take_off(path);
	for (size_t i = 0; i < sizeof fds / sizeof fds[0]; i++)
		if (fds[i] >= 0)
			close(fds[i]);
	if (known && geteuid() != 0)
		mounts_take_off(path);
	*left = FS_LEFT_NONE;
}
