#include "cmd/daemon/places.h"

#include "base/auth/auth.h"
#include "base/error/advice.h"
#include "base/error/error.h"
#include "cluster/cluster.h"
#include "cmd/daemon/folders.h"
#include "cmd/options/options.h"
#include "fs/fs.h"

#include <errno.h>

/* The free bytes that a member needs to go on appending: those that it leaves free, and two more segments. */
#define MEMBER_ROOM_SIZE (3 * (uint64_t)CLUSTER_RESERVE_SIZE)

static void take_end(void *arg)
{
	struct place *const place = arg;
	place->ended = true;
	place->places->changed(place->places->arg);
}

static void take_unmounted(void *arg)
{
	struct places *const places = arg;
	places->mounted--;
	places->changed(places->arg);
}

static void take_left(void *arg, const struct fs_left *left)
{
	struct places *const places = arg;
	handover_add(&places->handover, left);
	take_unmounted(places);
}

static void end(struct place *place, bool leave)
{
	struct places *const places = place->places;
	struct fs *const fs = place->fs;
	place->fs = NULL;
	if (leave && !place->ended) {
		fs_leave(fs, take_left, places);
		return;
	}
	handover_forget((size_t)(place - places->all));
	fs_unmount(fs, take_unmounted, places);
}

static int mount_at(struct places *places, size_t number, struct uv_loop_s *loop, struct service *service,
                    const struct options *told, const struct auth_policy *auth, struct clog_error *err)
{
	struct place *const place = &places->all[number];
	const struct fs_options options = {
		.folder = told->mounts[number],
		.config = places->config,
		.auth = auth,
		.guard = told->guard ? FS_GUARD_YES : FS_GUARD_NO,
		.allow_other = told->allow_other,
		.append_timeout_ms = told->append_timeout_ms,
		.linger_ms = FS_LINGER_MS,
		.split_long_lines = told->split_long_lines,
		.inotify = !told->without_inotify,
		.stale_keys = told->stale_keys,
		.spool = {told->spool, told->spool_size, told->data, MEMBER_ROOM_SIZE},
		.left = handover_at(&places->handover, told->mounts[number]),
	};
	place->places = places;
	const int status = fs_mount(&place->fs, loop, service, &options, take_end, place, err);
	if (status < 0)
		return status;
	const struct fs_left descriptors = fs_descriptors(place->fs);
	handover_store(number, &descriptors);
	places->mounted++;
	return 0;
}

static void list(const struct places *places, struct fs *mounts[static CONFIG_MOUNTS_MAX])
{
	for (size_t i = 0; i < CONFIG_MOUNTS_MAX; i++)
		mounts[i] = places->all[i].fs;
}

bool places_drain(struct places *places, void (*accepted)(void *arg), void *arg)
{
	struct fs *mounts[CONFIG_MOUNTS_MAX];
	list(places, mounts);
	return handover_drain(&places->handover, mounts, CONFIG_MOUNTS_MAX, accepted, arg);
}

bool places_are_due(struct places *places)
{
	struct fs *mounts[CONFIG_MOUNTS_MAX];
	list(places, mounts);
	return handover_is_due(&places->handover, mounts, CONFIG_MOUNTS_MAX);
}

int places_check(struct places *places, const struct options *options, struct clog_error *err)
{
	const char *folders[CONFIG_MOUNTS_MAX];
	size_t count = 0;
	handover_select(&places->handover, options->mounts, options->mount_count);
	for (size_t i = 0; i < options->mount_count; i++)
		if (handover_at(&places->handover, options->mounts[i]) == NULL)
			folders[count++] = options->mounts[i];
	const int status = folders_check_all(options->data, folders, count, err);
	return clog_error_advise(
		err, status, status == -EINVAL ? "give each --mount a separate folder, next to the data folder" : NULL);
}

int places_mount(struct places *places, struct uv_loop_s *loop, struct service *service, const struct options *options,
                 const struct auth_policy *auth, struct clog_error *err)
{
	places->config = options_render(options);
	int status = places->config == NULL ? clog_error_set(err, -ENOMEM, "out of memory") : 0;
	for (size_t i = 0; i < options->mount_count && status == 0; i++)
		status = mount_at(places, i, loop, service, options, auth, err);
	handover_drop(&places->handover, places->mounted);
	handover_store_applied(&places->handover); /* last, so that the mounts win if systemd's store is too small */
	return status;
}

bool places_look(struct places *places)
{
	size_t ended = 0, left = 0;
	for (struct place *place = places->all; place < places->all + CONFIG_MOUNTS_MAX; place++) {
		ended += place->fs != NULL && place->ended;
		left += place->fs != NULL && !place->ended;
	}
	for (struct place *place = places->all; place < places->all + CONFIG_MOUNTS_MAX && left > 0; place++)
		if (place->fs != NULL && place->ended)
			end(place, false);
	return ended > 0 && left == 0;
}

void places_end(struct places *places, bool leave)
{
	for (struct place *place = places->all; place < places->all + CONFIG_MOUNTS_MAX; place++)
		if (place->fs != NULL)
			end(place, leave);
}
