/* life: the files of one life of a log. A log that is created again, or whose cluster is restored, reuses its offsets,
 * and so begins a new life in a folder of its own.
 *
 * The names are the index: one listing of the subfolders and one of a subfolder's files find any offset or time. Other
 * names are ignored. Files may overlap. Calls block. An int is 0, or an errno of history.h with a sentence. */
#ifndef CLOG_CMD_HISTORY_LIFE_H
#define CLOG_CMD_HISTORY_LIFE_H

#include "cmd/history/history_file.h"
#include "cmd/history/place.h"

#define LIFE_FOLDER_FILES_MAX 1000U /* after which a new subfolder begins: a page of S3's listing */
#define LIFE_TIME_SIZE sizeof "2026-03-01T120000Z"
#define LIFE_NAME_SIZE 32U /* bytes of CLUSTERID-LOGID, the NUL included */

/* The outcome of a search. */
enum life_result {
	LIFE_FOUND,
	LIFE_NONE,
	LIFE_FAILED, /* the error has the errno and the sentence */
};

/* The name of a subfolder, and the beginning of a file's. Times in this form compare as strings. */
struct life_start {
	uint64_t offset;
	char time[LIFE_TIME_SIZE];
};

struct life_file {
	struct life_start start;
	uint64_t end;  /* the offset after its last record */
	uint64_t size; /* bytes */
	struct life_start folder;
};

struct life_id {
	uint64_t cluster;
	uint32_t log;
};

/* In the caller's memory. Other threads may use it for life_path and life_confirm. */
struct life {
	const struct place *place;
	struct life_id id;
	char log[SERVICE_LOG_NAME_SIZE];
	char path[SERVICE_LOG_NAME_SIZE + LIFE_NAME_SIZE + 1]; /* of its folder, with a final slash; or empty */
	/* Private. */
	bool knows_folders;
	struct buffer folders; /* struct life_start, in order */
	struct buffer files;   /* struct life_file, in order: those of one subfolder */
	size_t listed;         /* 1 + that subfolder's index; 0: none */
};

/* ---- Logs and their lives ---- */

/* Whether a text is a log's name, and so is safe as a folder's. */
bool life_is_log_name(const char *name);
/* Adds the names of the place's logs to the buffer, sorted, each in SERVICE_LOG_NAME_SIZE bytes. May give -ENOENT. */
int life_list_logs(const struct place *place, struct buffer *names, struct clog_error *err);
/* Adds the struct life_id of each of a log's lives to the buffer, sorted. */
int life_list_lives(const struct place *place, const char *log, struct buffer *ids, struct clog_error *err);
/* Writes the name of a life's folder. Returns text. */
const char *life_name(struct life_id id, char text[static LIFE_NAME_SIZE]);

/* Prepares for a life of a log with a valid name. It need not have a folder yet. Does no I/O. */
void life_init(struct life *life, const struct place *place, const char *log, struct life_id id);
/* The same for a place that is itself a life's folder. LIFE_NONE if it is not. Call life_finish only after
 * LIFE_FOUND. */
enum life_result life_init_folder(struct life *life, const struct place *place, struct clog_error *err);
/* Forgets the listings, so that later calls see new files. */
void life_forget(struct life *life);
void life_finish(struct life *life);

/* ---- Files ---- */

/* Gives a file that has the offset, or else the next one above it. With `skip`, it passes over so many files that have
 * the offset. */
enum life_result life_find(struct life *life, uint64_t offset, size_t skip, struct life_file *file,
                           struct clog_error *err);
/* Gives the last file whose name has an earlier second than time_ns. With UINT64_MAX, that is the last of all. */
enum life_result life_before(struct life *life, uint64_t time_ns, struct life_file *file, struct clog_error *err);
/* Gives the file at *position, which is all zeros at first, and advances that. This lists all files by offset. */
enum life_result life_next(struct life *life, size_t position[static 2], struct life_file *file,
                           struct clog_error *err);
/* Names a new file with these records. From now on the calls above know it, though it is not stored yet. */
int life_add(struct life *life, const struct history_head *head, struct life_file *file, struct clog_error *err);

/* Writes a time as in a name. Returns text. */
const char *life_time(uint64_t time_ns, char text[static LIFE_TIME_SIZE]);
/* Writes a file's path in the place. Returns text. */
const char *life_path(const struct life *life, const struct life_file *file, char text[static PLACE_PATH_SIZE]);
/* Takes the result of checking a file's bytes, and after 0 compares its head with its name. Gives an error a sentence
 * that names the file. */
int life_confirm(const struct life *life, const struct life_file *file, const struct buffer *bytes, int rc,
                 const struct history_head *head, struct clog_error *err);

#endif
