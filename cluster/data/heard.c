#include "cluster/data/heard.h"

#include "cluster/data/hint.h"
#include "log/log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define TEXT_SIZE 12 /* bytes of the file: eleven digits and a newline */

struct heard {
	struct hint *file;
	bool (*hears)(void *arg);
	void *arg;
	time_t written; /* when the file was last written; 0: never */
};

/* ---- Writing ---- */

/* Returns the current time as the file's text, from malloc; NULL if no write is due. */
static void *next_text(void *arg, size_t *size)
{
	struct heard *heard = arg;
	const time_t now = time(NULL);
	/* Also write if the clock was set back. */
	const bool due = now < heard->written || now - heard->written >= (time_t)HEARD_AGAIN_S;
	char *text = due && heard->hears(heard->arg) ? malloc(TEXT_SIZE + 1) : NULL;
	if (text == NULL)
		return NULL;
	snprintf(text, TEXT_SIZE + 1, "%0*lld\n", TEXT_SIZE - 1, (long long)now);
	heard->written = now;
	*size = TEXT_SIZE;
	return text;
}

int heard_create(struct heard **heard, struct uv_loop_s *loop, const struct heard_options *options)
{
	struct heard *made = malloc(sizeof *made);
	if (made == NULL)
		return -ENOMEM;
	*made = (struct heard){.hears = options->hears, .arg = options->arg};
	const struct hint_options file = {.disk = options->disk,
	                                  .data = options->data,
	                                  .name = "heard",
	                                  .look_ms = options->look_ms == 0 ? HEARD_LOOK_MS : options->look_ms,
	                                  .in_place = true,
	                                  .save = next_text,
	                                  .arg = made};
	const int rc = hint_create(&made->file, loop, &file);
	if (rc == 0)
		*heard = made;
	else
		free(made);
	return rc;
}

void heard_destroy(struct heard *heard)
{
	if (heard != NULL)
		hint_destroy(heard->file);
	free(heard);
}

/* ---- Reading ---- */

uint64_t heard_load(struct log_disk *disk, const char *data)
{
	char path[PATH_MAX], text[TEXT_SIZE + 1] = "", *end;
	if (log_disk_path(path, data, "heard", NULL) != 0)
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
