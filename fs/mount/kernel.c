#include "fs/mount/kernel.h"

#include "base/error/error.h"
#include "base/observe/observe.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int kernel_check_device(struct clog_error *err)
{
	int fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);
	if (fd >= 0) {
		close(fd);
		return 0;
	}
	if (errno == ENOENT || errno == ENODEV || errno == ENXIO)
		return clog_error_set(
			err, -ENOENT,
			"/dev/fuse does not exist; run 'modprobe fuse', or pass the device to the container");
	return clog_error_set(err, -errno, "/dev/fuse: %s", strerror(errno));
}

/* Reads a numeric sysctl from its file in /proc/sys. Returns 0 if this kernel does not have it. */
static unsigned setting(const char *path)
{
	unsigned value;
	FILE *file = fopen(path, "re");
	if (file == NULL)
		return 0;
	int found = fscanf(file, "%u", &value);
	fclose(file);
	return found == 1 ? value : 0;
}

int kernel_check_limit(struct clog_error *err)
{
	static const char path[] = "/proc/sys/fs/fuse/max_pages_limit";
	unsigned pages = setting(path);
	if (pages != 0 && pages < KERNEL_PIECE_PAGES)
		return clog_error_set(err, -EINVAL, "%s is %u, which would split large records; set it to at least %u",
		                      path, pages, KERNEL_PIECE_PAGES);
	return 0;
}

uint32_t kernel_patience_ms(void)
{
	static const char of_all[] = "/proc/sys/fs/fuse/default_request_timeout";
	static const char longest[] = "/proc/sys/fs/fuse/max_request_timeout";
	unsigned usual_s = setting(of_all), most_s = setting(longest);
	const bool by_most = most_s != 0 && (usual_s == 0 || most_s < usual_s);
	const unsigned timeout_s = by_most ? most_s : usual_s;
	if (timeout_s == 0)
		return 0;
	observe_event(OBSERVE_WARNING, "requests_time_out", OBSERVE_TEXT("setting", by_most ? longest : of_all),
	              OBSERVE_NUMBER("seconds", timeout_s),
	              OBSERVE_TEXT("effect", "the kernel's FUSE request timeout makes long waits fail (reads of "
	                                     "'follow' with EINTR, flock with ENOLCK); set it to 0 to disable it"));
	return timeout_s * 1000 / 2;
}
