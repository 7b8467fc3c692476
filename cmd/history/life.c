#include "cmd/history/life.h"

#include "base/error/advice.h"
#include "base/parse/parse.h"
#include "base/search/search.h"

#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <time.h>

#define OFFSET_SIZE 20U
#define OFFSET_FORMAT "%020" PRIu64
#define MONTH_SIZE (sizeof "2026-03" - 1)
/* The forms of names, in which # stands for a digit. */
#define OFFSET_FORM "####################"
#define TIME_FORM "####-##-##T######Z"
#define FOLDER_FORM OFFSET_FORM "." TIME_FORM
#define FILE_FORM OFFSET_FORM "-" OFFSET_FORM "." TIME_FORM ".zst"

/* The number of rows in a buffer. */
#define COUNT(buffer, type) ((buffer).size / sizeof(type))

static_assert(sizeof(struct life){}.path + sizeof FOLDER_FORM + sizeof FILE_FORM <= PLACE_PATH_SIZE);

/* ---- Names ---- */

const char *life_time(uint64_t time_ns, char text[static LIFE_TIME_SIZE])
{
	const time_t time_s = (time_t)(time_ns / 1000000000);
	struct tm parts;
	(void)strftime(text, LIFE_TIME_SIZE, "%Y-%m-%dT%H%M%SZ", gmtime_r(&time_s, &parts));
	return text;
}

const char *life_name(struct life_id id, char text[static LIFE_NAME_SIZE])
{
	(void)snprintf(text, LIFE_NAME_SIZE, "%" PRIu64 "-%" PRIu32, id.cluster, id.log);
	return text;
}

static int folder_path(const struct life *life, const struct life_start *folder, char text[static PLACE_PATH_SIZE])
{
	return snprintf(text, PLACE_PATH_SIZE, "%s" OFFSET_FORMAT ".%s", life->path, folder->offset, folder->time);
}

const char *life_path(const struct life *life, const struct life_file *file, char text[static PLACE_PATH_SIZE])
{
	const size_t size = (size_t)folder_path(life, &file->folder, text);
	(void)snprintf(text + size, PLACE_PATH_SIZE - size, "/" OFFSET_FORMAT "-" OFFSET_FORMAT ".%s.zst",
	               file->start.offset, file->end - 1, file->start.time);
	return text;
}

/* Reads the offset and the time of a name that must have the form. */
static bool parse_start(const char *name, const char *form, struct life_start *start)
{
	for (size_t i = 0; i <= strlen(form); i++)
		if (form[i] == '#' ? name[i] < '0' || name[i] > '9' : name[i] != form[i])
			return false;
	*(char *)mempcpy(start->time, strchr(name, '.') + 1, LIFE_TIME_SIZE - 1) = '\0';
	return parse_decimal(name, OFFSET_SIZE, UINT64_MAX - 2, &start->offset);
}

static bool parse_id(const char *name, struct life_id *id)
{
	const char *const dash = strchr(name, '-');
	uint64_t log;
	if (dash == NULL || !parse_canonical_decimal(name, (size_t)(dash - name), UINT64_MAX, &id->cluster) ||
	    !parse_canonical_decimal(dash + 1, strlen(dash + 1), UINT32_MAX, &log))
		return false;
	id->log = (uint32_t)log;
	return true;
}

bool life_is_log_name(const char *name)
{
	return strcmp(name, SERVICE_DEFAULT_LOG_NAME) == 0 || service_log_name_flaw(name, strlen(name)) == NULL;
}

int life_confirm(const struct life *life, const struct life_file *file, const struct buffer *bytes, int rc,
                 const struct history_head *head, struct clog_error *err)
{
	char path[PLACE_PATH_SIZE], time[LIFE_TIME_SIZE];
	if (rc == 0 && head->cluster == life->id.cluster && head->log == life->id.log &&
	    head->offset == file->start.offset && head->offset + head->count == file->end &&
	    strcmp(life_time(head->time_ns, time), file->start.time) == 0)
		return 0;
	const char *const flaw = rc == 0                  ? "has other records than its name says"
	                         : rc == -ENOMEM          ? "does not fit into memory"
	                         : rc == -EPROTONOSUPPORT ? "was written by a newer version of clog"
	                         : bytes->size == 0       ? "is empty or missing"
	                                                  : "is damaged";
	return clog_error_set(err, rc == 0 ? -EBADMSG : rc, "%s%s %s", life->place->name, life_path(life, file, path),
	                      flaw);
}

/* ---- Listing ---- */

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

/* Lists a folder into rows, and sorts them. */
static int list(const struct place *place, const char *path, place_entry_cb take, struct buffer *rows, size_t row_size,
                int (*compare)(const void *, const void *), struct clog_error *err)
{
	rows->size = 0;
	const int rc = place_list(place, path, take, rows, err);
	if (rc != 0)
		rows->size = 0;
	if (rows->size > 0)
		qsort(rows->data, rows->size / row_size, row_size, compare);
	return rc;
}

/* Takes a missing folder for an empty one. */
static int allow_missing(int rc, struct clog_error *err)
{
	if (rc != -ENOENT)
		return rc;
	*err = (struct clog_error){0};
	return 0;
}

static int take_log(void *arg, const struct place_entry *entry)
{
	char name[SERVICE_LOG_NAME_SIZE] = "";
	if (!entry->is_folder || !life_is_log_name(entry->name))
		return 0;
	return buffer_add(arg, memcpy(name, entry->name, strlen(entry->name)), sizeof name);
}

static int compare_logs(const void *a, const void *b)
{
	return strcmp(a, b);
}

int life_list_logs(const struct place *place, struct buffer *names, struct clog_error *err)
{
	return list(place, "", take_log, names, SERVICE_LOG_NAME_SIZE, compare_logs, err);
}

static int take_life(void *arg, const struct place_entry *entry)
{
	struct life_id id = {0};
	return entry->is_folder && parse_id(entry->name, &id) ? buffer_add(arg, &id, sizeof id) : 0;
}

static int compare_lives(const void *first, const void *second)
{
	const struct life_id *const a = first, *const b = second;
	return a->cluster != b->cluster ? ORDER(a->cluster, b->cluster) : ORDER(a->log, b->log);
}

int life_list_lives(const struct place *place, const char *log, struct buffer *ids, struct clog_error *err)
{
	return allow_missing(list(place, log, take_life, ids, sizeof(struct life_id), compare_lives, err), err);
}

static int take_folder(void *arg, const struct place_entry *entry)
{
	struct life_start start = {0};
	return entry->is_folder && parse_start(entry->name, FOLDER_FORM, &start) ? buffer_add(arg, &start, sizeof start)
	                                                                         : 0;
}

static int compare_folders(const void *a, const void *b)
{
	return ORDER(((const struct life_start *)a)->offset, ((const struct life_start *)b)->offset);
}

static int know_folders(struct life *life, struct clog_error *err)
{
	char path[sizeof life->path];
	if (life->knows_folders)
		return 0;
	(void)snprintf(path, sizeof path, "%.*s", life->path[0] != '\0' ? (int)strlen(life->path) - 1 : 0, life->path);
	const int rc = allow_missing(
		list(life->place, path, take_folder, &life->folders, sizeof(struct life_start), compare_folders, err),
		err);
	life->knows_folders = rc == 0;
	return rc;
}

static int take_file(void *arg, const struct place_entry *entry)
{
	struct life_file file = {.size = entry->size};
	if (entry->is_folder || !parse_start(entry->name, FILE_FORM, &file.start) ||
	    !parse_decimal(entry->name + OFFSET_SIZE + 1, OFFSET_SIZE, UINT64_MAX - 2, &file.end) ||
	    file.end++ < file.start.offset)
		return 0;
	return buffer_add(arg, &file, sizeof file);
}

static int compare_files(const void *first, const void *second)
{
	const struct life_file *const a = first, *const b = second;
	return a->start.offset != b->start.offset ? ORDER(a->start.offset, b->start.offset) : ORDER(a->end, b->end);
}

static size_t folder_count(const struct life *life)
{
	return COUNT(life->folders, struct life_start);
}

static struct life_start *folder_at(const struct life *life, size_t index)
{
	return (struct life_start *)life->folders.data + index;
}

static size_t file_count(const struct life *life)
{
	return COUNT(life->files, struct life_file);
}

static struct life_file *file_at(const struct life *life, size_t index)
{
	return (struct life_file *)life->files.data + index;
}

static int know_files(struct life *life, size_t index, struct clog_error *err)
{
	char path[PLACE_PATH_SIZE];
	if (life->listed == index + 1)
		return 0;
	folder_path(life, folder_at(life, index), path);
	const int rc = allow_missing(
		list(life->place, path, take_file, &life->files, sizeof(struct life_file), compare_files, err), err);
	for (size_t i = 0; i < file_count(life); i++)
		file_at(life, i)->folder = *folder_at(life, index);
	life->listed = rc == 0 ? index + 1 : 0;
	return rc;
}

/* ---- A life ---- */

void life_init(struct life *life, const struct place *place, const char *log, struct life_id id)
{
	char name[LIFE_NAME_SIZE];
	assert(life_is_log_name(log));
	*life = (struct life){.place = place, .id = id};
	memcpy(life->log, log, strlen(log));
	(void)snprintf(life->path, sizeof life->path, "%s/%s/", life->log, life_name(id, name));
}

/* A place may well have a name such as 2026-12, so only its subfolders prove that it is a life's. */
enum life_result life_init_folder(struct life *life, const struct place *place, struct clog_error *err)
{
	char path[PATH_MAX];
	struct life_id id;
	if (place->ops != &place_folder || realpath(place->name, path) == NULL)
		*(char *)mempcpy(path, place->name, strlen(place->name) - 1) = '\0';
	char *const slash = strrchr(path, '/');
	if (slash == NULL || !parse_id(slash + 1, &id))
		return LIFE_NONE;
	*slash = '\0';
	const char *log = slash;
	while (log > path && log[-1] != '/' && log[-1] != ':')
		log--;
	life_init(life, place, life_is_log_name(log) ? log : SERVICE_DEFAULT_LOG_NAME, id);
	life->path[0] = '\0';
	const int rc = know_folders(life, err);
	if (rc == 0 && folder_count(life) > 0)
		return LIFE_FOUND;
	life_finish(life);
	return rc != 0 ? LIFE_FAILED : LIFE_NONE;
}

void life_forget(struct life *life)
{
	life->knows_folders = false;
	life->listed = 0;
}

void life_finish(struct life *life)
{
	buffer_finish(&life->folders);
	buffer_finish(&life->files);
	life_forget(life);
}

/* ---- Finding files ---- */

/* The number of subfolders, or of listed files, that begin at or below the offset. */
static size_t folders_up_to(const struct life *life, uint64_t offset)
{
	return SEARCH_FIRST(i, 0, folder_count(life), folder_at(life, i)->offset > offset);
}

static size_t files_up_to(const struct life *life, uint64_t offset)
{
	return SEARCH_FIRST(i, 0, file_count(life), file_at(life, i)->start.offset > offset);
}

static enum life_result give(const struct life *life, size_t index, struct life_file *file)
{
	*file = *file_at(life, index);
	return LIFE_FOUND;
}

enum life_result life_find(struct life *life, uint64_t offset, size_t skip, struct life_file *file,
                           struct clog_error *err)
{
	int rc = know_folders(life, err);
	const size_t below = rc == 0 ? folders_up_to(life, offset) : 0;
	for (size_t folder = below - (below > 0); rc == 0 && folder < folder_count(life); folder++) {
		rc = know_files(life, folder, err);
		const size_t above = files_up_to(life, offset);
		for (size_t i = above; i-- > 0;)
			if (file_at(life, i)->end > offset && skip-- == 0)
				return give(life, i, file);
		if (above < file_count(life))
			return give(life, above, file);
	}
	return rc != 0 ? LIFE_FAILED : LIFE_NONE;
}

enum life_result life_before(struct life *life, uint64_t time_ns, struct life_file *file, struct clog_error *err)
{
	char time[LIFE_TIME_SIZE];
	life_time(time_ns, time);
	int rc = know_folders(life, err);
	for (size_t folder = folder_count(life); rc == 0 && folder-- > 0;) {
		if (strcmp(folder_at(life, folder)->time, time) >= 0)
			continue;
		rc = know_files(life, folder, err);
		for (size_t i = file_count(life); i-- > 0;)
			if (strcmp(file_at(life, i)->start.time, time) < 0)
				return give(life, i, file);
	}
	return rc != 0 ? LIFE_FAILED : LIFE_NONE;
}

enum life_result life_next(struct life *life, size_t position[static 2], struct life_file *file, struct clog_error *err)
{
	int rc = know_folders(life, err);
	for (; rc == 0 && position[0] < folder_count(life); position[0]++, position[1] = 0) {
		rc = know_files(life, position[0], err);
		if (position[1] < file_count(life))
			return give(life, position[1]++, file);
	}
	return rc != 0 ? LIFE_FAILED : LIFE_NONE;
}

/* ---- Adding a file ---- */

static int insert(struct buffer *rows, size_t index, const void *row, size_t row_size, struct clog_error *err)
{
	if (buffer_reserve(rows, row_size) != 0)
		return clog_error_set(err, -ENOMEM, "out of memory");
	char *const at = (char *)rows->data + index * row_size;
	memmove(at + row_size, at, rows->size - index * row_size);
	memcpy(at, row, row_size);
	rows->size += row_size;
	return 0;
}

/* Whether a file belongs in the listed subfolder. It does if that has a later file, which life_find must still find. */
static bool fits_folder(const struct life *life, const struct life_start *start)
{
	const struct life_start *const folder = folder_at(life, life->listed - 1);
	return folder->offset == start->offset || files_up_to(life, start->offset) < file_count(life) ||
	       (file_count(life) < LIFE_FOLDER_FILES_MAX && strncmp(folder->time, start->time, MONTH_SIZE) == 0);
}

int life_add(struct life *life, const struct history_head *head, struct life_file *file, struct clog_error *err)
{
	*file = (struct life_file){.start.offset = head->offset, .end = head->offset + head->count};
	life_time(head->time_ns, file->start.time);
	int rc = know_folders(life, err);
	const size_t below = rc == 0 ? folders_up_to(life, head->offset) : 0;
	if (below > 0)
		rc = know_files(life, below - 1, err);
	if (rc == 0 && (below == 0 || !fits_folder(life, &file->start))) {
		rc = insert(&life->folders, below, &file->start, sizeof file->start, err);
		life->listed = rc == 0 ? below + 1 : 0;
		life->files.size = 0;
	}
	if (rc != 0)
		return rc;
	file->folder = *folder_at(life, life->listed - 1);
	return insert(&life->files, files_up_to(life, head->offset), file, sizeof *file, err);
}
