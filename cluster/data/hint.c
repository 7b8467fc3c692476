#include "cluster/data/hint.h"

#include "log/log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

struct hint {
	struct hint_options options; /* its `data` and `name` are not valid after hint_create */
	uv_timer_t timer;
	uv_work_t work;
	void *bytes; /* the contents that are being written; NULL while no write is running */
	size_t size;
	bool closed; /* the timer is closed, so the struct is freed once no write is running */
	char path[PATH_MAX], new_path[PATH_MAX];
};

static void overwrite_file(uv_work_t *work)
{
	const struct hint *const hint = work->data;
	struct log_disk *const disk = hint->options.disk;
	const int handle = disk->open(disk, hint->path, O_RDWR | O_CREAT);
	if (handle < 0)
		return;
	disk->write(disk, handle, hint->bytes, hint->size, 0);
	disk->close(disk, handle);
}

static void replace_file(uv_work_t *work)
{
	const struct hint *const hint = work->data;
	struct log_disk *const disk = hint->options.disk;
	disk->remove(disk, hint->new_path);
	const int handle = disk->open(disk, hint->new_path, O_RDWR | O_CREAT | O_EXCL);
	if (handle < 0)
		return;
	const bool written = disk->write(disk, handle, hint->bytes, hint->size, 0) == 0 &&
	                     disk->sync(disk, handle) == 0;
	disk->close(disk, handle);
	if (!written || disk->rename(disk, hint->new_path, hint->path) != 0)
		disk->remove(disk, hint->new_path);
}

static void on_written(uv_work_t *work, int status)
{
	struct hint *const hint = work->data;
	(void)status;
	free(hint->bytes);
	hint->bytes = NULL;
	if (hint->closed)
		free(hint);
}

static void on_look(uv_timer_t *timer)
{
	struct hint *const hint = timer->data;
	if (hint->bytes != NULL)
		return;
	hint->bytes = hint->options.save(hint->options.arg, &hint->size);
	if (hint->bytes != NULL) /* uv_queue_work cannot fail with these arguments */
		uv_queue_work(timer->loop, &hint->work, hint->options.in_place ? overwrite_file : replace_file,
		              on_written);
}

static void load(const struct hint *hint)
{
	struct log_disk *const disk = hint->options.disk;
	const int handle = disk->open(disk, hint->path, O_RDONLY);
	uint64_t size = 0;
	const bool fits = handle >= 0 && disk->size(disk, handle, &size) == 0 && size <= hint->options.size_max;
	void *const bytes = fits && size > 0 ? malloc(size) : NULL;
	const bool whole = bytes != NULL && disk->read(disk, handle, bytes, size, 0, true) == (ssize_t)size;
	if (handle >= 0)
		disk->close(disk, handle);
	hint->options.load(hint->options.arg, bytes, whole ? size : 0);
	free(bytes);
}

int hint_create(struct hint **hint, struct uv_loop_s *loop, const struct hint_options *options)
{
	struct hint *const made = calloc(1, sizeof *made);
	if (made == NULL)
		return -ENOMEM;
	if (snprintf(made->new_path, PATH_MAX, "%s/%s.new", options->data, options->name) >= PATH_MAX) {
		free(made);
		return -ENAMETOOLONG;
	}
	snprintf(made->path, PATH_MAX, "%s/%s", options->data, options->name);
	made->options = *options;
	made->timer.data = made->work.data = made;
	if (options->load != NULL)
		load(made);
	uv_timer_init(loop, &made->timer);
	uv_timer_start(&made->timer, on_look, options->look_ms, options->look_ms);
	*hint = made;
	return 0;
}

static void on_closed(uv_handle_t *handle)
{
	struct hint *const hint = handle->data;
	hint->closed = true;
	if (hint->bytes == NULL)
		free(hint);
}

void hint_destroy(struct hint *hint)
{
	if (hint != NULL)
		uv_close((uv_handle_t *)&hint->timer, on_closed);
}
