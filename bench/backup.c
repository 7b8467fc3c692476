/* Writes a backup's stream (docs/internals/formats.md) with so many records of so many bytes, for clog restore -, at
 * the speed of memory. */
#include "cluster/cluster.h"
#include "service/service.h"

#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <isa-l/crc.h>

#define BATCH_SIZE (256u << 10) /* bytes at which a chunk, and its entry, is full */
#define TIME_NS 1700000000000000000u

enum { PLAN = 1, RECORDS, END };

static unsigned char data[CLUSTER_SAVED_SIZE_MAX];
static struct service_log logs[SERVICE_LOGS_MAX + 1] = {{.name = SERVICE_DEFAULT_LOG_NAME}};
static struct cluster_saved saved = {.entry = 2, .logs = logs};

static void put(uint32_t kind, int size)
{
	if (size < 0)
		exit(1);
	uint32_t head[8] = {[2] = htole32(1 | kind << 16), [3] = htole32((uint32_t)size), [4] = htole32(1)};
	memcpy(head, "CLOGBACK", 8);
	head[6] = htole32(~crc32_iscsi(data, size, ~0u));
	head[7] = htole32(~crc32_iscsi((unsigned char *)head, 28, ~0u));
	if (fwrite(head, sizeof head, 1, stdout) != 1 || fwrite(data, (size_t)size, 1, stdout) != 1)
		exit(1);
}

static void put_batch(struct service_log *log, uint64_t end, uint32_t size)
{
	saved.entry++;
	const uint64_t stamp[] = {
		htole64(log->id), htole64(log->next_offset), htole64(log->stream_end), htole64(saved.entry),
		htole64(1),       htole64(TIME_NS)};
	unsigned char *at = data;
	for (bool first = true; log->next_offset < end && at < data + BATCH_SIZE; first = false) {
		const uint32_t word = htole32(size | (uint32_t)first << 31);
		at = mempcpy(mempcpy(at, &word, sizeof word), stamp, first ? sizeof stamp : 0);
		memset(at, 'x', size);
		at += size;
		log->next_offset++;
		log->stream_end += size;
	}
	log->time_ns = TIME_NS;
	put(RECORDS, (int)(at - data));
}

int main(int argc, char *argv[])
{
	const uint64_t count = argc >= 3 ? strtoull(argv[1], NULL, 10) : 0;
	const uint64_t size = argc >= 3 ? strtoull(argv[2], NULL, 10) : 0;
	saved.log_count = argc == 4 ? strtoul(argv[3], NULL, 10) : 1;
	if (argc > 4 || count == 0 || size > SERVICE_RECORD_SIZE_MAX || saved.log_count - 1 > SERVICE_LOGS_MAX) {
		fprintf(stderr, "usage: bench_backup RECORDS_PER_LOG BYTES [LOGS] | clog restore - DATADIR\n");
		return 2;
	}
	for (uint32_t id = 1; id < saved.log_count; id++) {
		logs[id].id = id;
		snprintf(logs[id].name, sizeof logs[id].name, "log%u", id);
	}
	put(PLAN, cluster_saved_encode(&saved, data));
	for (size_t i = 0; i < saved.log_count; i++)
		while (logs[i].next_offset < count)
			put_batch(&logs[i], count, (uint32_t)size);
	put(END, cluster_saved_encode(&saved, data));
	return fflush(stdout) == 0 ? 0 : 1;
}
