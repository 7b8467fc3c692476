#include "net/kafka/schema.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK_SIZE 960u /* bytes; malloc caches blocks of this size */
#define UUID_SIZE sizeof(struct schema_uuid)
#define VARINT_SIZE_MAX 5u
#define LONG_NUL "\xc0\x80"

/* The layout of the struct that SCHEMA_ARRAY_MEMBER declares. */
struct array {
	char *items;
	uint32_t count;
};

struct schema_block {
	struct schema_block *next;
	size_t left;
	alignas(max_align_t) char bytes[];
};

void *schema_allocate(struct schema_memory *memory, size_t size)
{
	struct schema_block *block = memory->blocks;
	size = (size + alignof(max_align_t) - 1) & ~(alignof(max_align_t) - 1);
	if (block == NULL || block->left < size) {
		const size_t room = size > BLOCK_SIZE ? size : BLOCK_SIZE;
		block = malloc(sizeof *block + room);
		if (block == NULL)
			return NULL;
		block->next = memory->blocks;
		block->left = room;
		memory->blocks = block;
		memory->size += sizeof *block + room;
	}
	block->left -= size;
	return memset(block->bytes + block->left, 0, size);
}

void schema_free(struct schema_memory *memory)
{
	for (struct schema_block *block = memory->blocks, *next; block != NULL; block = next) {
		next = block->next;
		free(block);
	}
	*memory = (struct schema_memory){0};
}

static bool is_present(const struct schema_field *field, int version)
{
	const int number = version & ~SCHEMA_FLEXIBLE;
	return number >= field->since && (field->before == 0 || number < field->before);
}

static bool is_integer(enum schema_type type)
{
	return type == SCHEMA_INT8 || type == SCHEMA_INT16 || type == SCHEMA_INT32 || type == SCHEMA_INT64;
}

/* Bytes of an integer, or of the length or count that a field begins with. */
static size_t head_size(enum schema_type type)
{
	switch (type) {
	case SCHEMA_INT8:
		return 1;
	case SCHEMA_INT16:
	case SCHEMA_STRING:
		return 2;
	case SCHEMA_INT32:
	case SCHEMA_BYTES:
	case SCHEMA_ARRAY:
		return 4;
	case SCHEMA_INT64:
		return 8;
	case SCHEMA_END:
	case SCHEMA_UUID:
		break;
	}
	return 0;
}

/* ---- Decoding ---- */

static void set_integer(enum schema_type type, void *member, int64_t value)
{
	if (type == SCHEMA_INT8)
		*(int8_t *)member = (int8_t)value;
	else if (type == SCHEMA_INT16)
		*(int16_t *)member = (int16_t)value;
	else if (type == SCHEMA_INT32)
		*(int32_t *)member = (int32_t)value;
	else if (type == SCHEMA_INT64)
		*(int64_t *)member = value;
}

static bool skip(struct schema_input *input, size_t size)
{
	const bool has = size <= (size_t)(input->end - input->at);
	input->at += has ? size : 0;
	return has;
}

static bool take_varint(struct schema_input *input, uint64_t *value)
{
	*value = 0;
	for (unsigned i = 0; i < VARINT_SIZE_MAX && input->at < input->end; i++) {
		const unsigned char digit = *input->at++;
		*value |= (uint64_t)(digit & 0x7f) << 7 * i;
		if (digit < 0x80)
			return true;
	}
	return false;
}

/* Reads an integer, or a length or count, which is -1 for null. */
static bool take_head(struct schema_input *input, enum schema_type type, int version, int64_t *head)
{
	uint64_t value = 0;
	const bool varies = !is_integer(type) && (version & SCHEMA_FLEXIBLE);
	if (varies ? !take_varint(input, &value) : !skip(input, head_size(type)))
		return false;
	*head = varies ? (int64_t)value - 1 : schema_load(input->at - head_size(type), head_size(type));
	return true;
}

static bool skip_tags(struct schema_input *input)
{
	uint64_t count, tag, size;
	bool valid = take_varint(input, &count);
	for (; valid && count > 0; count--)
		valid = take_varint(input, &tag) && take_varint(input, &size) && skip(input, size);
	return valid;
}

static int decode_string(struct schema_input *input, size_t size, bool binary, const char **string)
{
	const bool has_nul = memchr(input->at, '\0', size) != NULL;
	if (size > INT16_MAX || (has_nul && !binary))
		return -EBADMSG;
	char *copy = schema_allocate(input->memory, (has_nul ? 2 : 1) * size + 1);
	if (copy == NULL)
		return -ENOMEM;
	*string = has_nul ? copy : memcpy(copy, input->at, size);
	for (size_t i = 0; has_nul && i < size; i++)
		copy = input->at[i] != '\0' ? mempcpy(copy, input->at + i, 1) : stpcpy(copy, LONG_NUL);
	input->at += size;
	return 0;
}

/* NOLINTBEGIN(misc-no-recursion): as deep as the tables, whatever the input */
static int decode_array(struct schema_input *input, const struct schema *schema, int version, uint32_t count,
                        struct array *array)
{
	if (count > SCHEMA_ITEMS_MAX - input->items)
		return -E2BIG;
	input->items += count;
	*array = (struct array){schema_allocate(input->memory, count * schema->size), count};
	int rc = array->items == NULL ? -ENOMEM : 0;
	for (uint32_t i = 0; rc == 0 && i < count; i++)
		rc = schema_decode(input, schema, version, array->items + i * schema->size);
	return rc;
}

static int decode_field(struct schema_input *input, const struct schema_field *field, int version, void *member)
{
	int64_t head;
	input->label = field->label;
	if (field->type == SCHEMA_UUID) {
		if (!skip(input, UUID_SIZE))
			return -EBADMSG;
		memcpy(member, input->at - UUID_SIZE, UUID_SIZE);
		return 0;
	}
	if (!take_head(input, field->type, version, &head))
		return -EBADMSG;
	set_integer(field->type, member, head);
	if (is_integer(field->type) || (head == -1 && field->nullable))
		return 0;
	if (head < 0 || head > input->end - input->at)
		return -EBADMSG;
	if (field->type == SCHEMA_STRING)
		return decode_string(input, (size_t)head, field->binary, member);
	if (field->type == SCHEMA_ARRAY)
		return decode_array(input, field->items, version, (uint32_t)head, member);
	*(struct service_bytes *)member = (struct service_bytes){input->at, (uint32_t)head};
	input->at += head;
	return 0;
}

int schema_decode(struct schema_input *input, const struct schema *schema, int version, void *message)
{
	int rc = 0;
	memset(message, 0, schema->size);
	for (const struct schema_field *field = schema->fields; rc == 0 && field->type != SCHEMA_END; field++) {
		if (is_present(field, version))
			rc = decode_field(input, field, version, (char *)message + field->offset);
		else
			set_integer(field->type, (char *)message + field->offset, field->absent);
	}
	return rc == 0 && (version & SCHEMA_FLEXIBLE) && !schema->plain && !skip_tags(input) ? -EBADMSG : rc;
}

/* ---- Encoding ---- */

/* Buffers small pieces, so that the callback is called less often. */
struct output {
	schema_write_cb write;
	void *arg;
	size_t total, used;
	unsigned char joined[4096];
};

static void flush(struct output *output)
{
	if (output->used > 0)
		output->write(output->arg, output->joined, output->used);
	output->used = 0;
}

static void put(struct output *output, const void *data, size_t size)
{
	output->total += size;
	if (output->write == NULL || size == 0)
		return;
	if (size > sizeof output->joined - output->used)
		flush(output);
	if (size > sizeof output->joined) {
		output->write(output->arg, data, size);
		return;
	}
	memcpy(output->joined + output->used, data, size);
	output->used += size;
}

static void put_integer(struct output *output, size_t size, int64_t value)
{
	unsigned char bytes[8];
	schema_store(bytes, size, value);
	put(output, bytes, size);
}

static void put_varint(struct output *output, uint32_t value)
{
	for (; value >= 0x80; value >>= 7)
		put_integer(output, 1, value | 0x80);
	put_integer(output, 1, value);
}

static int64_t integer_of(enum schema_type type, const void *member)
{
	return type == SCHEMA_INT8    ? *(const int8_t *)member
	       : type == SCHEMA_INT16 ? *(const int16_t *)member
	       : type == SCHEMA_INT32 ? *(const int32_t *)member
	                              : *(const int64_t *)member;
}

/* Writes a binary string with its NULs restored, or only measures it if output is NULL. Returns its wire size. */
static size_t put_binary(struct output *output, const char *data, size_t size)
{
	size_t count = 0;
	for (size_t i = 0; i < size; i++, count++) {
		const bool is_nul = i + 1 < size && memcmp(data + i, LONG_NUL, 2) == 0;
		if (output != NULL)
			put(output, is_nul ? "" : data + i, 1);
		i += is_nul;
	}
	return count;
}

static void encode(struct output *output, const struct schema *schema, int version, const char *message);

static void encode_field(struct output *output, const struct schema_field *field, int version, const void *member)
{
	const size_t size = head_size(field->type);
	if (is_integer(field->type)) {
		put_integer(output, size, integer_of(field->type, member));
		return;
	}
	if (field->type == SCHEMA_UUID) {
		put(output, member, UUID_SIZE);
		return;
	}
	/* Strings, bytes and arrays all begin with a pointer. */
	const char *const data = *(const char *const *)member;
	const size_t count = data == NULL                   ? 0
	                     : field->type == SCHEMA_STRING ? strnlen(data, INT16_MAX)
	                     : field->type == SCHEMA_BYTES  ? ((const struct service_bytes *)member)->size
	                                                    : ((const struct array *)member)->count;
	const int64_t head = data == NULL && field->nullable ? -1
	                     : field->binary                 ? (int64_t)put_binary(NULL, data, count)
	                                                     : (int64_t)count;
	if (version & SCHEMA_FLEXIBLE)
		put_varint(output, (uint32_t)(head + 1));
	else
		put_integer(output, size, head);
	if (field->binary)
		put_binary(output, data, count);
	else if (field->type != SCHEMA_ARRAY)
		put(output, data, count);
	for (size_t i = 0; field->type == SCHEMA_ARRAY && i < count; i++)
		encode(output, field->items, version, data + i * field->items->size);
}

static void encode(struct output *output, const struct schema *schema, int version, const char *message)
{
	for (const struct schema_field *field = schema->fields; field->type != SCHEMA_END; field++)
		if (is_present(field, version))
			encode_field(output, field, version, message + field->offset);
	if ((version & SCHEMA_FLEXIBLE) && !schema->plain)
		put_varint(output, 0);
}
/* NOLINTEND(misc-no-recursion) */

size_t schema_encode(const struct schema *schema, int version, const void *message, schema_write_cb write, void *arg)
{
	struct output output;
	output.write = write;
	output.arg = arg;
	output.total = output.used = 0;
	encode(&output, schema, version, message);
	if (write != NULL)
		flush(&output);
	return output.total;
}
