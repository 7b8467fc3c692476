/* dump_log: takes a member's log apart for the checker.
 *
 *   dump_log LOG OUT [NAME]
 *
 * reads the log in the folder LOG (a data folder's "log"), which nobody needs to have stopped, and writes, of the log
 * with that name (by default "log"; one that the member does not have yet is empty),
 *
 *   OUT.records  of each record, as 64-bit numbers: offset, entry, term, size
 *   OUT.bytes    the records' bytes, joined
 *   OUT.headers  a line of text for each record: the producer's time in ns or 0, then each header's name and value in
 *                hexadecimal, as NAME=VALUE
 *   OUT.entries  of each entry, as 64-bit numbers: entry, term, type, checksum of its header
 *   OUT.about    "first_offset next_offset first_entry last_entry commit damaged" as text; commit is the highest entry
 *                that a frame says was committed, damaged the count of damaged stretches
 *
 * Every byte is checked on the way: what fails its checksum ends it with status 1. */
#include "base/error/error.h"
#include "cluster/cluster.h"
#include "log/log.h"
#include "log/views.h"
#include "service/service.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct log *source;

static void die(const char *what, int status)
{
	fprintf(stderr, "dump_log: %s: %s\n", what, strerror(-status));
	exit(EXIT_FAILURE);
}

static FILE *create(const char *out, const char *suffix)
{
	char path[4096];
	snprintf(path, sizeof path, "%s.%s", out, suffix);
	FILE *const file = fopen(path, "wbx");
	if (file == NULL)
		die(path, -errno);
	return file;
}

static void finish(FILE *file, const char *what)
{
	if (ferror(file) || fclose(file) != 0)
		die(what, -EIO);
}

static void put(FILE *file, uint64_t a, uint64_t b, uint64_t c, uint64_t d)
{
	const uint64_t row[] = {htole64(a), htole64(b), htole64(c), htole64(d)};
	fwrite(row, sizeof row, 1, file);
}

/* Reads once, and gives the status. */
static int fetch(struct log_read *read)
{
	const int status = log_read_begin(source, read);
	if (status < 0)
		return status;
	log_read_run(read, true);
	return log_read_end(source, read);
}

static struct service_log find_log(const char *name)
{
	struct service_log found = {0};
	struct cluster_contents contents;
	struct log_tail tail;
	const int status = cluster_of_log(source, &contents, NULL);
	if (status < 0)
		die("the table of logs cannot be read", status);
	if (strcmp(name, SERVICE_DEFAULT_LOG_NAME) == 0) {
		log_tail(source, &tail);
		log_begin(source, &found.first_offset, &found.stream_begin);
		found.next_offset = tail.next_offset;
	}
	for (size_t i = 0; i < contents.log_count; i++)
		if (strcmp(contents.logs[i].name, name) == 0)
			found = contents.logs[i];
	free(contents.logs);
	return found;
}

static void put_hex(FILE *file, char before, struct service_bytes bytes)
{
	fputc(before, file);
	for (uint32_t i = 0; i < bytes.size; i++)
		fprintf(file, "%02x", ((const unsigned char *)bytes.data)[i]);
}

static void put_headers(FILE *file, struct log_bytes encoded)
{
	struct service_attributes attributes;
	const int status = service_attributes_decode(&attributes, (struct service_bytes){encoded.data, encoded.size});
	if (status < 0)
		die("a record's attributes cannot be decoded", status);
	fprintf(file, "%" PRIu64, attributes.time_ns);
	for (uint32_t i = 0; i < attributes.header_count; i++) {
		put_hex(file, ' ', attributes.headers[i].name);
		put_hex(file, '=', attributes.headers[i].value);
	}
	fputc('\n', file);
}

static void dump_records(const char *out, const struct service_log *log)
{
	FILE *const rows = create(out, "records");
	FILE *const bytes = create(out, "bytes");
	FILE *const headers = create(out, "headers");
	struct log_read read = {
		.kind = LOG_READ_RANGE, .viewed = true, .attributes = true, .log = log->id, .size = LOG_READ_SIZE_MAX};
	for (read.offset = log->first_offset; read.offset < log->next_offset;) {
		const int status = fetch(&read);
		if (status < 0)
			die("a record cannot be read", status);
		struct log_record record;
		const void *data;
		for (uint32_t position = 0; log_read_next(&read, &position, &record, &data);) {
			put(rows, record.offset, record.entry, record.term, record.size);
			fwrite(data, record.size, 1, bytes);
			put_headers(headers, log_read_attributes(data));
			read.offset = record.offset + 1;
		}
	}
	log_read_finish(&read);
	finish(rows, "records");
	finish(bytes, "bytes");
	finish(headers, "headers");
}

/* Returns the highest commit index in the frames. */
static uint64_t dump_entries(const char *out, uint64_t first, uint64_t last)
{
	FILE *const rows = create(out, "entries");
	struct log_read read = {.kind = LOG_READ_FRAMES, .size = LOG_READ_SIZE_MAX};
	uint64_t commit = 0;
	for (read.entry = first; read.entry <= last;) {
		const int status = fetch(&read);
		if (status < 0)
			die("an entry cannot be read", status);
		struct log_header header;
		for (uint32_t position = 0; position < read.data_size; position += header.size) {
			const char *const frame = (const char *)read.data + position;
			const int peeked = log_frame_peek(frame, read.data_size - position, &header);
			if (peeked < 0)
				die("an entry cannot be read", peeked);
			put(rows, header.entry, header.term, header.type, header.chain);
			commit = header.commit > commit ? header.commit : commit;
			read.entry = header.entry + 1;
		}
	}
	log_read_finish(&read);
	finish(rows, "entries");
	return commit;
}

/* Checks every byte of every segment. */
static void verify(uint64_t first)
{
	for (uint64_t entry = first; entry != 0;) {
		struct log_job *job = NULL;
		uint64_t next = 0;
		int status = log_verify_begin(source, entry, &job, &next);
		if (status == 0 && job != NULL) {
			log_job_run(job);
			status = log_job_end(source, job, NULL);
		}
		if (status < 0)
			die("a segment cannot be read", status);
		entry = next;
	}
}

int main(int argc, char *argv[])
{
	if (argc != 3 && argc != 4) {
		fprintf(stderr, "usage: dump_log LOG OUT [NAME]\n");
		return 2;
	}
	struct clog_error err = {0};
	const struct log_options options = {.disk = log_disk_posix(), .path = argv[1], .read_only = true};
	if (log_open(&source, &options, &err) < 0) {
		fprintf(stderr, "dump_log: %s\n", err.text);
		return EXIT_FAILURE;
	}
	struct log_tail tail;
	struct log_stat stat;
	log_tail(source, &tail);
	log_stat(source, &stat);
	verify(stat.first_entry);
	const struct log_damage *damage;
	const size_t damaged = log_damage(source, &damage);
	uint64_t commit = 0;
	const struct service_log log = find_log(argc == 4 ? argv[3] : SERVICE_DEFAULT_LOG_NAME);
	if (damaged == 0) {
		dump_records(argv[2], &log);
		commit = dump_entries(argv[2], stat.first_entry, tail.entry);
	}
	FILE *const about = create(argv[2], "about");
	fprintf(about, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %zu\n", log.first_offset,
	        log.next_offset, stat.first_entry, tail.entry, commit, damaged);
	finish(about, "about");
	log_close(source);
	return EXIT_SUCCESS;
}
