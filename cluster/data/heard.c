#include "cluster/data/heard.h"

#include "log/log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <uv.h>

#define TEXT_SIZE 12 /* bytes of the file: eleven digits and a newline */

struct heard {
	struct log_disk *disk;
	bool (*hears)(void *arg);
	void *arg;
	uv_timer_t timer;
	uv_work_t work;
	bool working, closed; /* the struct is freed once the timer is closed and no write is running */
	time_t written;       /* when the file was last written; 0: never */
	char path[PATH_MAX];
};

static int path_of(char path[PATH_MAX], const char *data)
{
	return snprintf(path, PATH_MAX, "%s/heard", data) < PATH_MAX ? 0 : -ENAMETOOLONG;
}

/* ---- Writing ---- */

/* Writes the time to the file, on libuv's pool. Errors are ignored, because the file is only a hint. */
static void write_time(uv_work_t *work)
{
	const struct heard *heard = work->data;
	char text[TEXT_SIZE + 1];
	snprintf(text, sizeof text, "%0*lld\n", TEXT_SIZE - 1, (long long)heard->written);
	const int handle = heard->disk->open(heard->disk, heard->path, O_RDWR | O_CREAT);
	if (handle < 0)
		return;
	heard->disk->write(heard->disk, handle, text, TEXT_SIZE, 0);
	heard->disk->close(heard->disk, handle);
}

static void free_when_done(struct heard *heard)
{
	if (heard->closed && !heard->working)
		free(heard);
}

static void on_written(uv_work_t *work, int status)
{
	struct heard *heard = work->data;
	(void)status;
	heard->working = false;
	free_when_done(heard);
}

static void on_look(uv_timer_t *timer)
{
	struct heard *heard = timer->data;
	const time_t now = time(NULL);
	/* Also write if the clock was set back. */
	const bool due = now < heard->written || now - heard->written >= (time_t)HEARD_AGAIN_S;
	if (!due || heard->working || !heard->hears(heard->arg))
		return;
	heard->written = now;
	heard->working = uv_queue_work(timer->loop, &heard->work, write_time, on_written) == 0;
}

int heard_create(struct heard **heard, struct uv_loop_s *loop, const struct heard_options *options)
{
	struct heard *made = calloc(1, sizeof *made);
	if (made == NULL)
		return -ENOMEM;
	if (path_of(made->path, options->data) != 0) {
		free(made);
		return -ENAMETOOLONG;
	}
	made->disk = options->disk;
	made->hears = options->hears;
	made->arg = options->arg;
	made->timer.data = made->work.data = made;
	const uint32_t look_ms = options->look_ms == 0 ? HEARD_LOOK_MS : options->look_ms;
	uv_timer_init(loop, &made->timer);
	uv_timer_start(&made->timer, on_look, look_ms, look_ms);
	*heard = made;
	return 0;
}

static void on_closed(uv_handle_t *handle)
{
	struct heard *heard = handle->data;
	heard->closed = true;
	free_when_done(heard);
}

void heard_destroy(struct heard *heard)
{
	if (heard != NULL)
		uv_close((uv_handle_t *)&heard->timer, on_closed);
}

/* ---- Reading ---- */

uint64_t heard_load(struct log_disk *disk, const char *data)
{
	char path[PATH_MAX], text[TEXT_SIZE + 1] = "", *end;
	if (path_of(path, data) != 0)
		return 0;
	const int handle = disk->open(disk, path, O_RDONLY);
	if (handle < 0)
		return 0;
	const ssize_t size = disk->read(disk, handle, text, TEXT_SIZE, 0, true);
	disk->close(disk, handle);
	/* Validate the text: the file is never synced, so a power cut may have left garbage. */
	const unsigned long long seconds = size == TEXT_SIZE && text[0] >= '0' && text[0] <= '9'
	                                           ? strtoull(text, &end, 10)
	                                           : 0;
	return seconds != 0 && strcmp(end, "\n") == 0 ? seconds : 0;
}
