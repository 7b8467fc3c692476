/* digest: what a member's logs hold, in few bytes, to be compared with another member's. */
#ifndef CLOG_CMD_BACKUP_DIGEST_H
#define CLOG_CMD_BACKUP_DIGEST_H

#include "service/service.h"

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

struct clog_error;
struct log;

#define DIGEST_RANGE 4096u           /* offsets in a range; the first and the last one may have fewer */
#define DIGEST_RANGES_MAX (1u << 24) /* ranges that are read from a file */

struct digest_range {
	uint64_t first, next; /* offsets */
	uint32_t checksum;    /* over offset, entry, term, size, checksum and attributes of each record */
	uint32_t damaged;     /* records of it that cannot be read */
};

struct digest_log {
	uint32_t id;
	char name[SERVICE_LOG_NAME_SIZE];
	uint64_t first, next; /* offsets, of what is kept and known to be committed */
	struct digest_range *ranges;
	size_t count;
};

struct digest {
	uint64_t cluster;        /* its id; 0: not known, of a backup, or a log that is empty or damaged */
	uint64_t entry;          /* the last one known to be committed */
	uint64_t damage;         /* stretches and files that fail their checksums, or are missing */
	uint64_t records;        /* of a folder: all but slips, also those not known to be committed */
	FILE *report;
	struct digest_log *logs; /* by id, with companions (cluster.h): the default one is first */
	size_t count;
	struct backup_fragment *fragments; /* of a backup, by slot; else NULL */
	bool viewed;     /* records are read by log and offset */
	struct log *log; /* of a folder: open, read-only; NULL of a file */
};

/* Reads a member's data folder, which a clogd may be using, or a backup's, and checks every byte of it on the way; or a
 * digest's file. Damaged files, and why a member would not start, are printed to report. The sentence of an error
 * names the source. Blocks. */
int digest_open(struct digest *digest, const char *source, FILE *report, struct clog_error *err);
/* Frees it. */
void digest_close(struct digest *digest);
/* Writes it as text, which digest_open reads. */
void digest_print(const struct digest *digest, FILE *file);
/* The checksum of one record of a folder's digest. -EBADMSG when it cannot be read, or another error. */
int digest_record(const struct digest *digest, uint32_t log, uint64_t offset, uint32_t *checksum);

/* ---- Between digest.c and digest_text.c ---- */

/* The log's last range if the offset belongs there, else a new one. NULL: no memory. */
struct digest_range *digest_range_of(struct digest_log *log, uint64_t offset);
/* Reads a digest's file into one that has just an empty default log, and room for all others. */
int digest_load(struct digest *digest, const char *source, struct clog_error *err);

#endif
