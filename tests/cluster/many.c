#include "tests/cluster/many.h"

#include "tests/disk/memory.h"

static unsigned char bytes[SERVICE_READ_SIZE_MAX];

struct service *many_service(size_t at)
{
	return several_member(&several, at)->service;
}

static void count_command(struct service_command *command, void *arg)
{
	++*(unsigned *)arg;
}

static void count_append(struct service_append *append, void *arg)
{
	++*(unsigned *)arg;
}

static void count_read(struct service_read *read, void *arg)
{
	++*(unsigned *)arg;
}

static bool is_counted(struct several *all, void *arg)
{
	return *(unsigned *)arg > 0;
}

int64_t many_command(size_t at, struct service_command command)
{
	unsigned answers = 0;
	const int rc = service_command(many_service(at), &command, count_command, &answers);
	if (rc < 0)
		return rc;
	several_await(&several, is_counted, &answers, "the command's answer");
	return command.status != 0 ? command.status : (int64_t)command.value;
}

uint32_t many_create(size_t at, const char *name)
{
	const int64_t id = MANY(at, CREATE_LOG, .name = name);
	assert_in_range(id, 1, UINT32_MAX);
	return (uint32_t)id;
}

struct service_log many_log(size_t at, uint32_t log)
{
	struct service_log found;
	assert_int_equal(service_log(many_service(at), log, &found), 0);
	return found;
}

void many_send(size_t at, struct sent *sent, struct service_target target, const void *data, uint32_t size)
{
	*sent = (struct sent){.member = several_member(&several, at)};
	const struct service_batch batch = {data, &size, 1};
	sent->refused = service_append_to(many_service(at), &sent->append, &target, &batch, count_append,
	                                  &sent->answers);
}

void many_send_text(size_t at, struct sent *sent, uint32_t log, const char *text)
{
	many_send(at, sent, (struct service_target){log, SERVICE_ANYWHERE}, text, (uint32_t)strlen(text));
}

static unsigned char byte_of(uint32_t log, uint64_t offset)
{
	return (unsigned char)(log * 37 + offset);
}

void many_fill(size_t at, uint32_t log, unsigned count, uint32_t size)
{
	for (unsigned i = 0; i < count; i++) {
		const uint64_t offset = many_log(at, log).next_offset;
		struct sent sent;
		many_send(at, &sent, (struct service_target){log, offset}, memset(bytes, byte_of(log, offset), size),
		          size);
		assert_int_equal(several_answer(&several, &sent), 0);
	}
}

int many_read(size_t at, struct service_read *read)
{
	unsigned answers = 0;
	const int rc = service_read(many_service(at), read, count_read, &answers);
	if (rc < 0)
		return rc;
	if (rc == SERVICE_PENDING)
		several_await(&several, is_counted, &answers, "the read's answer");
	if (read->data_size > 0)
		memcpy(bytes, read->data, read->data_size);
	service_read_end(many_service(at), read);
	read->data = bytes;
	return read->status;
}

void many_expect_text(size_t at, uint32_t log, uint64_t offset, const char *text)
{
	struct service_read read = {.kind = SERVICE_RECORD, .log = log, .offset = offset};
	assert_int_equal(many_read(at, &read), 0);
	assert_int_equal(read.data_size, strlen(text));
	assert_memory_equal(read.data, text, read.data_size);
}

void many_expect_filled(size_t at, uint32_t log)
{
	const struct service_log ends = many_log(at, log);
	uint64_t position = ends.stream_begin;
	for (uint64_t offset = ends.first_offset; offset < ends.next_offset; offset++) {
		struct service_read read = {.kind = SERVICE_RECORD, .log = log, .offset = offset};
		assert_int_equal(many_read(at, &read), 0);
		assert_int_equal(bytes[0], byte_of(log, offset));
		assert_int_equal(memcmp(bytes, bytes + 1, read.data_size - 1), 0);
		position += read.data_size;
		read = (struct service_read){.kind = SERVICE_STREAM, .log = log, .position = position - 1, .size = 1};
		assert_int_equal(many_read(at, &read), 0);
		assert_int_equal(bytes[0], byte_of(log, offset));
	}
	assert_int_equal(position, ends.stream_end);
}

struct names {
	const char *suffix;
	char all[256][32];
	size_t count;
};

static int add_name(const char *name, void *arg)
{
	struct names *names = arg;
	if (strstr(name, names->suffix) != NULL && name[0] == '0' && names->count < 256)
		snprintf(names->all[names->count++], sizeof names->all[0], "%s", name);
	return 0;
}

void many_rot(size_t at, const char *suffix, const char *text, ptrdiff_t distance)
{
	struct memory_disk *memory = several_member(&several, at)->memory;
	struct log_disk *disk = memory_disk_door(memory);
	struct names names = {.suffix = suffix};
	char folder[128], path[256];
	snprintf(folder, sizeof folder, "%s/log", several_cluster(&several, at)->data);
	assert_int_equal(disk->list(disk, folder, add_name, &names), 0);
	for (size_t i = 0, size; i < names.count; i++) {
		snprintf(path, sizeof path, "%s/%.31s", folder, names.all[i]);
		const unsigned char *file = memory_disk_bytes(memory, path, &size),
				    *found = memmem(file, size, text, strlen(text));
		if (found == NULL)
			continue;
		const unsigned char flipped = found[distance] ^ 1;
		memory_disk_poke(memory, path, (size_t)(found - file + distance), &flipped, 1);
		return;
	}
	fail_msg("\"%s\" is in no %s", text, suffix);
}
