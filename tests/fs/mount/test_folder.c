#include "fs/mount/mounts.h"
#include "tests/fs/dead_mount.h"
#include "tests/fs/mounted.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/fs.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static const struct fs_options guarded = {.guard = FS_GUARD_YES};

/* -1: the filesystem has no such flags. */
static int immutable(const char *folder)
{
	int flags, fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	assert_true(fd >= 0);
	int rc = ioctl(fd, FS_IOC_GETFLAGS, &flags);
	close(fd);
	return rc != 0 ? -1 : (flags & FS_IMMUTABLE_FL) != 0;
}

/* Makes a file in the folder; gives its errno. */
static int touch(struct mounted *m, const char *name)
{
	int fd = open(at(m, name), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
	if (fd < 0)
		return errno;
	close(fd);
	return 0;
}

/* What cp exits with, which puts a file into whatever is a folder. */
static int copy(struct mounted *m, const char *name)
{
	const pid_t child = fork();
	int status;
	if (child == 0) {
		dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDERR_FILENO);
		execlp("cp", "cp", "/proc/self/comm", at(m, name), NULL);
		_exit(127);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	return WEXITSTATUS(status);
}

static void stop(struct mounted *m)
{
	mounted_command(m, 'u');
	mounted_expect(m, 'd');
	mounted_join(m);
}

static void a_missing_folder_is_made_and_removed_at_the_end(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(rmdir(m->folder), 0);
	assert_int_equal(mounted_start(m, &guarded), 0);
	assert_text(m, "status/health", "ok\n");
	stop(m);
	assert_int_equal(ERRNO(access(m->folder, F_OK)), ENOENT);
}

static void a_folder_that_was_there_stays(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(mounted_start(m, NULL), 0);
	stop(m);
	assert_int_equal(access(m->folder, F_OK), 0);
	assert_int_equal(touch(m, "x"), 0); /* it was not guarded */
}

static void a_folder_that_is_not_empty_is_refused_and_told_what_is_in_it(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(touch(m, "lost\nrecord"), 0);
	assert_int_equal(mounted_start(m, &guarded), -ENOTEMPTY);
	assert_non_null(strstr(m->err->text, m->folder));
	assert_non_null(strstr(m->err->text, "\"lost?record\""));
	assert_false(mounted_is(m));
	for (char name[] = "a"; name[0] < 'e'; name[0]++)
		assert_int_equal(touch(m, name), 0);
	assert_int_equal(mounted_start(m, &guarded), -ENOTEMPTY);
	assert_non_null(strstr(m->err->text, " and 2 more"));
	assert_int_not_equal(immutable(m->folder), 1);
}

static void a_file_is_not_a_folder(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(rmdir(m->folder), 0);
	int fd = open(m->folder, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
	assert_true(fd >= 0);
	close(fd);
	assert_int_equal(mounted_start(m, NULL), -ENOTDIR);
	assert_non_null(strstr(m->err->text, m->folder));
}

static void a_folder_without_a_parent_is_refused(void **state)
{
	struct mounted *m = *state;
	snprintf(m->folder, sizeof m->folder, "%s/no/such", m->base);
	assert_int_equal(mounted_start(m, NULL), -ENOENT);
	assert_non_null(strstr(m->err->text, m->folder));
}

static void a_link_to_a_folder_is_followed(void **state)
{
	struct mounted *m = *state;
	char real[sizeof m->folder], link[sizeof m->folder];
	struct mount mount;
	snprintf(real, sizeof real, "%s", m->folder);
	snprintf(link, sizeof link, "%s/link", m->base);
	assert_int_equal(symlink("mount", link), 0);
	snprintf(m->folder, sizeof m->folder, "%s", link);
	assert_int_equal(mounted_start(m, NULL), 0);
	assert_int_equal(mounts_find(real, &mount), 0);
	assert_string_equal(mount.type, "fuse.clog");
	stop(m);
	assert_int_equal(mounts_find(real, &mount), -ENOENT);
}

static void a_folder_where_something_is_mounted_is_refused(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(mount("something", m->folder, "tmpfs", 0, ""), 0);
	assert_int_equal(mounted_start(m, NULL), -EBUSY);
	assert_non_null(strstr(m->err->text, "already a mount point of something (tmpfs)"));
	assert_int_equal(umount2(m->folder, 0), 0);
}

static void a_killed_server_s_mount_is_taken_off(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(mounted_start(m, NULL), 0);
	mounted_kill(m);
	assert_true(mounted_is(m));
	assert_int_equal(mounted_start(m, NULL), 0);
	assert_true(mounted_told(m, "event=stale_mount_removed"));
	assert_text(m, "status/health", "ok\n");
	stop(m);
	assert_false(mounted_is(m));
}

static void dead_mounts_over_each_other_are_all_taken_off(void **state)
{
	struct mounted *m = *state;
	for (int i = 0; i < 3; i++)
		assert_int_equal(dead_mount(m->folder, "fuse.clog"), 0);
	assert_int_equal(mounted_start(m, NULL), 0);
	stop(m);
	assert_false(mounted_is(m));
}

static void another_s_dead_mount_is_left_alone(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(dead_mount(m->folder, "fuse.other"), 0);
	assert_int_equal(mounted_start(m, NULL), -EBUSY);
	assert_non_null(strstr(m->err->text, "already a mount point of somebody (fuse.other)"));
	assert_true(mounted_is(m));
	assert_int_equal(umount2(m->folder, MNT_DETACH), 0);
}

static void the_guard_keeps_files_out_while_nothing_is_mounted(void **state)
{
	struct mounted *m = *state;
	if (immutable(m->folder) < 0)
		fail_msg("%s: its filesystem has no immutable flag; set TMPDIR to one that has", m->folder);
	assert_int_equal(mounted_start(m, &guarded), 0);
	int fd = open_at(m, "append", O_WRONLY | O_APPEND | O_CREAT);
	assert_int_equal(write(fd, "x", 1), 1);
	close(fd);
	stop(m);
	assert_int_equal(immutable(m->folder), 1);
	assert_int_equal(touch(m, "append"), EPERM);
	/* The next start finds it guarded, and that is well. */
	assert_int_equal(mounted_start(m, &guarded), 0);
	assert_false(mounted_told(m, "event=mount_folder_not_guarded"));
	assert_text(m, "status/health", "ok\n");
	stop(m);
	assert_int_equal(immutable(m->folder), 1);
}

static void without_the_guard_the_folder_is_left_as_it_is(void **state)
{
	struct mounted *m = *state;
	int before = immutable(m->folder);
	assert_int_equal(mounted_start(m, NULL), 0);
	stop(m);
	assert_int_equal(immutable(m->folder), before);
}

static void a_guard_that_cannot_be_had_is_a_warning(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(mount("ramfs", m->folder, "ramfs", 0, ""), 0); /* which has no such flag */
	snprintf(m->folder, sizeof m->folder, "%s/mount/inner", m->base);
	assert_int_equal(mkdir(m->folder, 0755), 0);
	assert_int_equal(mounted_start(m, &guarded), 0);
	assert_true(mounted_told(m, "level=warning event=mount_folder_not_guarded"));
	assert_text(m, "status/health", "ok\n");
	stop(m);
	snprintf(m->folder, sizeof m->folder, "%s/mount", m->base);
	assert_int_equal(umount2(m->folder, 0), 0);
}

static void where_the_guard_cannot_be_had_an_append_still_makes_no_file(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(mount("ramfs", m->folder, "ramfs", 0, ""), 0);
	snprintf(m->folder, sizeof m->folder, "%s/mount/inner", m->base);
	assert_int_equal(mkdir(m->folder, 0755), 0);
	for (int i = 0; i < 2; i++) { /* the second start finds what the first has left */
		assert_int_equal(mounted_start(m, &guarded), 0);
		stop(m);
		assert_int_equal(touch(m, "append"), ENOENT);
		assert_int_equal(touch(m, "acl"), ENOENT);
		assert_int_equal(copy(m, "append"), 1);
		assert_int_equal(touch(m, "log/append"), ENOENT);
	}
	assert_int_equal(touch(m, "other"), 0);
	assert_int_equal(mounted_start(m, &guarded), -ENOTEMPTY);
	assert_non_null(strstr(m->err->text, "it contains \"other\""));
	snprintf(m->folder, sizeof m->folder, "%s/mount", m->base);
	assert_int_equal(umount2(m->folder, 0), 0);
}

static void an_append_beneath_is_named_by_the_next_start(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(touch(m, "append"), 0);
	assert_int_equal(mounted_start(m, &guarded), -ENOTEMPTY);
	assert_non_null(strstr(m->err->text, m->folder));
	assert_non_null(strstr(m->err->text, "data written to 'append' before mounting is not in the log"));
}

/* What is mounted from here on, this process alone sees. */
static void leave_namespace(void)
{
	if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
		_exit(101);
}

/* Appends from a mount namespace in which nothing is mounted on the folder, as of a container; gives the errno. */
static int append_from_elsewhere(struct mounted *m)
{
	int status;
	const pid_t child = fork();
	if (child == 0) {
		leave_namespace();
		if (umount2(m->folder, MNT_DETACH) != 0)
			_exit(102);
		_exit(touch(m, "append"));
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static void an_append_from_a_namespace_without_the_mount_makes_no_file(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(mounted_start(m, &guarded), 0);
	assert_int_equal(append_from_elsewhere(m), EPERM);
	stop(m);
	m->folder[strlen(m->folder) - 1] = '2'; /* one that is made */
	assert_int_equal(mounted_start(m, &guarded), 0);
	assert_int_equal(append_from_elsewhere(m), ENOENT);
	stop(m);
	assert_int_equal(ERRNO(access(m->folder, F_OK)), ENOENT);
}

static void the_guard_is_put_back_at_the_end(void **state)
{
	struct mounted *m = *state;
	const int folder = open(m->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int flags;
	assert_int_equal(mounted_start(m, &guarded), 0);
	assert_int_equal(ioctl(folder, FS_IOC_GETFLAGS, &flags), 0);
	assert_true((flags & FS_IMMUTABLE_FL) != 0);
	flags &= ~FS_IMMUTABLE_FL;
	assert_int_equal(ioctl(folder, FS_IOC_SETFLAGS, &flags), 0);
	close(folder);
	stop(m);
	assert_int_equal(touch(m, "append"), EPERM);
}

static void hide_devices(struct mounted *m)
{
	(void)m;
	leave_namespace();
	if (mount("none", "/dev", "tmpfs", 0, "") != 0)
		_exit(102);
}

static void a_machine_without_fuse_is_told_so(void **state)
{
	struct mounted *m = *state;
	m->prepare = hide_devices;
	assert_int_equal(mounted_start(m, &guarded), -ENOENT);
	assert_non_null(strstr(m->err->text, "/dev/fuse"));
	assert_int_not_equal(immutable(m->folder), 1);
}

static void forbid_mounts(struct mounted *m)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct data[2];
	(void)m;
	if (prctl(PR_CAPBSET_DROP, CAP_SYS_ADMIN) != 0 || syscall(SYS_capget, &header, data) != 0)
		_exit(103);
	data[0].effective &= ~(1u << CAP_SYS_ADMIN);
	data[0].permitted &= ~(1u << CAP_SYS_ADMIN);
	data[0].inheritable &= ~(1u << CAP_SYS_ADMIN);
	/* What libfuse's helper says on stderr is not what is tested. */
	if (syscall(SYS_capset, &header, data) != 0 || freopen("/dev/null", "w", stderr) == NULL)
		_exit(104);
}

static void a_mount_that_fails_leaves_the_folder_as_it_was(void **state)
{
	struct mounted *m = *state;
	int before = immutable(m->folder);
	m->prepare = forbid_mounts;
	assert_int_equal(mounted_start(m, &guarded), -EPERM);
	assert_non_null(strstr(m->err->text, m->folder));
	assert_int_equal(immutable(m->folder), before);
	assert_int_equal(rmdir(m->folder), 0);
	assert_int_equal(mounted_start(m, &guarded), -EPERM);
	assert_int_equal(ERRNO(access(m->folder, F_OK)), ENOENT);
}

/* Gives the server a kernel with another setting, if it has that one at all. */
static void set_kernel(struct mounted *m, const char *setting, const char *value)
{
	char path[sizeof m->base + 8];
	leave_namespace();
	snprintf(path, sizeof path, "%s/limit", m->base);
	FILE *file = fopen(path, "we");
	if (file == NULL || fputs(value, file) < 0 || fclose(file) != 0)
		_exit(105);
	if (mount(path, setting, NULL, MS_BIND, NULL) != 0)
		_exit(errno == ENOENT ? 0 : 106); /* a kernel without it */
}

static void limit_pages(struct mounted *m)
{
	set_kernel(m, "/proc/sys/fs/fuse/max_pages_limit", "128\n");
}

static void limit_time(struct mounted *m)
{
	set_kernel(m, "/proc/sys/fs/fuse/default_request_timeout", "1\n");
}

static void a_limit_that_would_cut_writes_is_refused(void **state)
{
	struct mounted *m = *state;
	if (access("/proc/sys/fs/fuse/max_pages_limit", F_OK) != 0)
		return;
	m->prepare = limit_pages;
	assert_int_equal(mounted_start(m, NULL), -EINVAL);
	assert_non_null(strstr(m->err->text, "/proc/sys/fs/fuse/max_pages_limit is 128"));
}

static void reads_and_locks_that_wait_end_before_the_kernel_cuts_the_mount_off(void **state)
{
	mounted_default_only();
	struct mounted *m = *state;
	char text[16];
	if (access("/proc/sys/fs/fuse/default_request_timeout", F_OK) != 0)
		return;
	m->prepare = limit_time;
	assert_int_equal(mounted_start(m, NULL), 0);
	assert_true(
		mounted_told(m, "event=requests_time_out setting=/proc/sys/fs/fuse/default_request_timeout seconds=1"));
	char follow[sizeof m->folder + 64]; /* as the server sees it */
	snprintf(follow, sizeof follow, "/proc/%d/root%s/log/follow", (int)m->server, m->folder);
	const int fd = open(follow, O_RDONLY | O_CLOEXEC);
	assert_true(fd >= 0);
	assert_int_equal(ERRNO(read(fd, text, sizeof text)), EINTR);
	const int other = open(follow, O_RDONLY | O_CLOEXEC);
	assert_int_equal(flock(other, LOCK_EX), 0);
	assert_int_equal(ERRNO(flock(fd, LOCK_EX)), ENOLCK);
	close(other);
	close(fd);
	stop(m);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, mounted_setup_unmounted, mounted_teardown)
	const struct CMUnitTest tests[] = {
		TEST(a_missing_folder_is_made_and_removed_at_the_end),
		TEST(a_folder_that_was_there_stays),
		TEST(a_folder_that_is_not_empty_is_refused_and_told_what_is_in_it),
		TEST(a_file_is_not_a_folder),
		TEST(a_folder_without_a_parent_is_refused),
		TEST(a_link_to_a_folder_is_followed),
		TEST(a_folder_where_something_is_mounted_is_refused),
		TEST(a_killed_server_s_mount_is_taken_off),
		TEST(dead_mounts_over_each_other_are_all_taken_off),
		TEST(another_s_dead_mount_is_left_alone),
		TEST(the_guard_keeps_files_out_while_nothing_is_mounted),
		TEST(without_the_guard_the_folder_is_left_as_it_is),
		TEST(a_guard_that_cannot_be_had_is_a_warning),
		TEST(where_the_guard_cannot_be_had_an_append_still_makes_no_file),
		TEST(an_append_beneath_is_named_by_the_next_start),
		TEST(an_append_from_a_namespace_without_the_mount_makes_no_file),
		TEST(the_guard_is_put_back_at_the_end),
		TEST(a_machine_without_fuse_is_told_so),
		TEST(a_mount_that_fails_leaves_the_folder_as_it_was),
		TEST(a_limit_that_would_cut_writes_is_refused),
		TEST(reads_and_locks_that_wait_end_before_the_kernel_cuts_the_mount_off),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
