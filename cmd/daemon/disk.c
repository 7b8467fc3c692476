#include "cmd/daemon/disk.h"

#include "base/observe/observe.h"
#include "cluster/cluster.h"
#include "service/service.h"

#include <sys/statvfs.h>

static void look(uv_work_t *work)
{
	struct disk *const disk = work->data;
	struct statvfs room;
	const bool known = statvfs(disk->folder, &room) == 0;
	disk->free = known ? (int64_t)(room.f_bavail * room.f_frsize) : OBSERVE_UNKNOWN;
	disk->size = known ? (int64_t)(room.f_blocks * room.f_frsize) : OBSERVE_UNKNOWN;
}

static void take(uv_work_t *work, int status)
{
	struct disk *const disk = work->data;
	disk->working = false;
	if (status != 0)
		return;
	observe_set(OBSERVE_DISK_FREE_BYTES, disk->free);
	observe_set(OBSERVE_DISK_SIZE_BYTES, disk->size);
	if (disk->free >= 0 && !uv_is_closing((uv_handle_t *)&disk->timer))
		service_tell_disk(disk->service, (uint64_t)disk->free);
}

static void on_timer(uv_timer_t *timer)
{
	struct disk *const disk = timer->data;
	if (!disk->working)
		disk->working = uv_queue_work(timer->loop, &disk->work, look, take) == 0;
}

void disk_watch(struct disk *disk, uv_loop_t *loop, const char *folder, struct service *service)
{
	disk->service = service;
	disk->folder = folder;
	disk->timer.data = disk->work.data = disk;
	observe_set(OBSERVE_DISK_RESERVED_BYTES, CLUSTER_RESERVE_SIZE);
	uv_timer_init(loop, &disk->timer);
	uv_unref((uv_handle_t *)&disk->timer);
	uv_timer_start(&disk->timer, on_timer, 0, DISK_LOOK_MS);
}

void disk_unwatch(struct disk *disk)
{
	if (disk->folder != NULL)
		uv_close((uv_handle_t *)&disk->timer, NULL);
}
