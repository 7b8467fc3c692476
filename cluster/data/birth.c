#include "cluster/data/birth.h"

#include "base/error/error.h"
#include "cluster/data/identity.h"
#include "cluster/mutant.h"
#include "log/log.h"

#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define WRITE_NS UINT64_C(1000000000)  /* one write's mtime and ctime differ by less than this on any filesystem */
#define SWEEP_NS UINT64_C(60000000000) /* chown -R gets from one file to another in less than this */
#define NEVER_BORN 1u /* a saved creation time that matches no file, and so marks the folder as a copy */

/* The value of the cell "stamps": the files' timestamps and the vote's generation at the last start. */
struct note {
	uint64_t witness_born_ns, lock_changed_ns, store_changed_ns, vote_generation, log_changed_ns;
};

struct folder {
	struct log_disk *disk;
	const char *data;
	struct clog_error *err;
	char store[NAME_MAX + sizeof "log/"]; /* the path of the log's last store in the data folder, or empty */
	struct log_stamps vote, witness, lock, last_store, log;
};

/* ---- The files' timestamps ---- */

/* Gives the timestamps of a file in the data folder. A missing file is no error, and leaves *stamps at zero. */
static int stamps_of(const struct folder *folder, const char *name, struct log_stamps *stamps)
{
	char path[PATH_MAX];
	int rc = log_disk_path(path, folder->data, name, folder->err);
	if (rc != 0)
		return rc;
	rc = folder->disk->stamps(folder->disk, path, stamps);
	return rc == 0 || rc == -ENOENT ? 0 : clog_error_set(folder->err, rc, "%s: %s", path, strerror(-rc));
}

static int keep_last_store(const char *name, void *arg)
{
	struct folder *folder = arg;
	const size_t digits = strspn(name, "0123456789");
	if (digits > 0 && strcmp(name + digits, ".store") == 0 && strcmp(name, folder->store + strlen("log/")) > 0)
		snprintf(folder->store, sizeof folder->store, "log/%s", name);
	return 0;
}

static int look(struct folder *folder)
{
	char path[PATH_MAX];
	int rc = log_disk_path(path, folder->data, "log", folder->err);
	const int listed = rc == 0 ? folder->disk->list(folder->disk, path, keep_last_store, folder) : 0;
	/* The last store may be the only sign of a copy, and a later listing might succeed. */
	if (listed != 0 && listed != -ENOENT)
		rc = clog_error_set(folder->err, listed, "%s: %s", path, strerror(-listed));
	if (rc == 0 && folder->store[0] != '\0')
		rc = stamps_of(folder, folder->store, &folder->last_store);
	if (rc == 0)
		rc = stamps_of(folder, "log", &folder->log);
	if (rc == 0)
		rc = stamps_of(folder, "vote", &folder->vote);
	if (rc == 0)
		rc = stamps_of(folder, "witness", &folder->witness);
	return rc == 0 ? stamps_of(folder, "lock", &folder->lock) : rc;
}

/* ---- The saved timestamps ---- */

/* Reads a cell of 64-bit numbers into host byte order. An unreadable cell gives -EBADMSG, like a damaged one. */
static int load(const struct folder *folder, const char *name, struct log_cell *cell, void *value, size_t size)
{
	char path[PATH_MAX];
	uint64_t *numbers = value;
	int rc = log_disk_path(path, folder->data, name, folder->err);
	if (rc == 0)
		rc = log_cell_load(folder->disk, path, cell, value, size, folder->err);
	for (size_t i = 0; i < size / sizeof *numbers; i++)
		numbers[i] = le64toh(numbers[i]);
	return rc == LOG_CELL_UNREADABLE ? -EBADMSG : rc;
}

/* Saves a cell of 64-bit numbers, unless it already has that value. */
static int update(const struct folder *folder, const char *name, const void *value, size_t size)
{
	char path[PATH_MAX];
	struct log_cell cell = {0};
	uint64_t numbers[sizeof(struct note) / sizeof(uint64_t)] = {0};
	int rc = load(folder, name, &cell, numbers, size);
	if (rc != 0 && rc != -ENOENT && rc != -EBADMSG)
		return rc;
	if (rc == 0 && memcmp(numbers, value, size) == 0)
		return 0;
	const bool first = rc == -ENOENT;
	memcpy(numbers, value, size);
	for (size_t i = 0; i < size / sizeof *numbers; i++)
		numbers[i] = htole64(numbers[i]);
	rc = log_disk_path(path, folder->data, name, folder->err);
	if (rc == 0)
		rc = log_cell_save(folder->disk, folder->data, path, &cell, numbers, size, folder->err);
	return first && (rc == -ENOSPC || rc == -EDQUOT) ? 0 : rc;
}

/* ---- Judging ---- */

static bool is_reborn(uint64_t noted_ns, const struct log_stamps *file)
{
	return noted_ns == NEVER_BORN || (noted_ns != 0 && file->born_ns != 0 && noted_ns != file->born_ns);
}

/* Whether the file's mtime was set back after it was written, as rsync does. A ctime from chown -R does not count. */
static bool is_backdated(const struct folder *folder, const struct note *note, const struct log_stamps *file)
{
	const uint64_t lock_ns = folder->lock.changed_ns;
	const bool swept = lock_ns != note->lock_changed_ns && lock_ns < file->changed_ns + SWEEP_NS &&
	                   file->changed_ns < lock_ns + SWEEP_NS;
	return (swept && !MUTANT(CHOWN_IS_COPY) ? file->born_ns : file->changed_ns) > file->written_ns + WRITE_NS;
}

static bool is_overwritten(const struct folder *folder, const struct note *note)
{
	struct vote vote = {0};
	/* Allow for one lost generation: the cell's newer slot may be damaged. */
	if (vote_peek(&vote, folder->disk, folder->data, NULL) == 0 && vote.cell.generation + 1 < note->vote_generation)
		return true;
	/* rsync --delete may have only deleted later stores, which shows in the folder's timestamps alone. */
	if (folder->log.changed_ns != note->log_changed_ns && is_backdated(folder, note, &folder->log))
		return true;
	/* After a crash during a cut or an install, the last store may be an older one than at the last start. */
	return is_reborn(note->witness_born_ns, &folder->witness) || is_backdated(folder, note, &folder->vote) ||
	       (folder->last_store.changed_ns > note->store_changed_ns &&
	        is_backdated(folder, note, &folder->last_store));
}

int birth_check(struct log_disk *disk, const char *data, bool *copied, struct clog_error *err)
{
	struct folder folder = {.disk = disk, .data = data, .err = err};
	struct log_cell cell = {0};
	struct note note = {0};
	uint64_t born_ns = 0;
	*copied = false;
	int rc = disk->stamps == NULL ? -ENOENT : look(&folder);
	if (rc == 0)
		rc = load(&folder, "birth", &cell, &born_ns, sizeof born_ns);
	if (rc == 0)
		rc = is_reborn(born_ns, &folder.vote) ? -EBADMSG : load(&folder, "stamps", &cell, &note, sizeof note);
	*copied = rc == -EBADMSG || (rc == 0 && is_overwritten(&folder, &note) && !MUTANT(OVERWRITE_UNNOTICED));
	if (rc != 0 || !*copied)
		return rc == -ENOENT || rc == -EBADMSG ? 0 : rc;
	/* Save the finding, because opening the member changes the timestamps that revealed the copy. */
	note.witness_born_ns = NEVER_BORN;
	return update(&folder, "stamps", &note, sizeof note);
}

uint64_t birth_generation(struct log_disk *disk, const char *data)
{
	char path[PATH_MAX];
	struct log_cell cell = {0};
	struct note note;
	if (log_disk_path(path, data, "stamps", NULL) != 0 ||
	    log_cell_peek(disk, path, &cell, &note, sizeof note, NULL) != 0)
		return 0;
	return le64toh(note.vote_generation);
}

int birth_note(struct log_disk *disk, const char *data, uint64_t generation, struct clog_error *err)
{
	struct folder folder = {.disk = disk, .data = data, .err = err};
	char path[PATH_MAX];
	if (disk->stamps == NULL)
		return 0;
	int rc = log_disk_path(path, data, "witness", folder.err);
	/* Ignore a failure to create the link: the other signs of a copy still work. */
	if (rc == 0 && disk->make_link != NULL && disk->make_link(disk, "identity", path) == 0)
		disk->sync_folder(disk, data);
	if (rc == 0)
		rc = look(&folder);
	if (rc == 0)
		rc = update(&folder, "birth", &folder.vote.born_ns, sizeof folder.vote.born_ns);
	const struct note note = {folder.witness.born_ns, folder.lock.changed_ns, folder.last_store.changed_ns,
	                          generation, folder.log.changed_ns};
	return rc == 0 ? update(&folder, "stamps", &note, sizeof note) : rc;
}
