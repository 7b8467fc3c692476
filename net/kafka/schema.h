/* schema: Kafka's messages as tables, and the one decoder and encoder that follow them.
 *
 * A message is a list of fields in the order of the wire, each with the first version that has it:
 *
 *	#define TOPIC(F, A, m)                 \
 *		F(m, STRING, name, 0)          \
 *		F(m, INT32, epoch, 2, .absent = -1) \
 *		A(m, partition, partitions, 0)
 *	SCHEMA(topic, TOPIC);
 *
 * That declares `struct topic` and its table `topic_schema`. An array has the members `items` and `count`.
 *
 * The same table serves a *flexible* version, in which lengths are varints and each structure ends in tagged fields.
 * clog needs no tagged fields: it skips those that it receives, and sends none. */
#ifndef CLOG_NET_KAFKA_SCHEMA_H
#define CLOG_NET_KAFKA_SCHEMA_H

#include "service/attributes.h"

#define SCHEMA_ITEMS_MAX 65536u /* the most items in all arrays of a decoded message together */
#define SCHEMA_FLEXIBLE 0x10000 /* added to a version that uses the flexible encoding */
#define SCHEMA_NEVER INT16_MAX  /* as `since`: the field is in no version on the wire */

enum schema_type {
	SCHEMA_END,
	SCHEMA_INT8,
	SCHEMA_INT16,
	SCHEMA_INT32,
	SCHEMA_INT64,
	SCHEMA_STRING,
	SCHEMA_BYTES,
	SCHEMA_ARRAY,
	SCHEMA_UUID
};

/* A topic's id. All zeros mean no id. */
struct schema_uuid {
	unsigned char bytes[16];
};

struct schema_field {
	enum schema_type type;
	size_t offset;
	const struct schema *items; /* the schema of an array's items */
	int16_t since;
	int16_t before;  /* the version that removed the field; 0 if none did */
	int16_t absent;  /* an integer's value in versions that lack it */
	bool nullable;   /* NULL stands for null. If false, null is malformed and NULL is encoded as empty */
	bool binary;     /* a string that may have NULs. In memory each is the bytes C0 80, which UTF-8 never has */
	const char *label;
};

struct schema {
	size_t size;
	const struct schema_field *fields;
	bool plain; /* a single value rather than a structure, so it has no tagged fields */
};

#define SCHEMA_C_INT8 int8_t
#define SCHEMA_C_INT16 int16_t
#define SCHEMA_C_INT32 int32_t
#define SCHEMA_C_INT64 int64_t
#define SCHEMA_C_STRING const char *
#define SCHEMA_C_BYTES struct service_bytes
#define SCHEMA_C_UUID struct schema_uuid
#define SCHEMA_MEMBER(m, type, name, ...) SCHEMA_C_##type name;
#define SCHEMA_ARRAY_MEMBER(m, item, name, ...)                                                                        \
	struct {                                                                                                       \
		struct item *items;                                                                                    \
		uint32_t count;                                                                                        \
	} name; /* NOLINT */
#define SCHEMA_ROW(m, type, name, ...) {SCHEMA_##type, offsetof(struct m, name), NULL, __VA_ARGS__, .label = #name},
#define SCHEMA_ARRAY_ROW(m, item, name, ...)                                                                           \
	{SCHEMA_ARRAY, offsetof(struct m, name), &item##_schema, __VA_ARGS__, .label = #name},
#define SCHEMA_TABLE(name, m, FIELDS, is_plain)                                                                        \
	static const struct schema_field name##_fields[] = {FIELDS(SCHEMA_ROW, SCHEMA_ARRAY_ROW, m){SCHEMA_END}};      \
	static const struct schema name##_schema = {sizeof(struct m), name##_fields, is_plain}
#define SCHEMA_DECLARE(m, FIELDS, is_plain)                                                                            \
	struct m {                                                                                                     \
		FIELDS(SCHEMA_MEMBER, SCHEMA_ARRAY_MEMBER, m)                                                          \
	};                                                                                                             \
	SCHEMA_TABLE(m, m, FIELDS, is_plain)
#define SCHEMA(m, FIELDS) SCHEMA_DECLARE(m, FIELDS, false)
/* Declares only the table `name_schema`: another message that has some of the members of `struct m`. */
#define SCHEMA_VIEW(name, m, FIELDS) SCHEMA_TABLE(name, m, FIELDS, false)

/* The items of arrays of plain values. */
#define SCHEMA_ONE_INT32(F, A, m) F(m, INT32, value, 0)
SCHEMA_DECLARE(one_int32, SCHEMA_ONE_INT32, true);
#define SCHEMA_ONE_INT64(F, A, m) F(m, INT64, value, 0)
SCHEMA_DECLARE(one_int64, SCHEMA_ONE_INT64, true);
#define SCHEMA_ONE_STRING(F, A, m) F(m, STRING, value, 0)
SCHEMA_DECLARE(one_string, SCHEMA_ONE_STRING, true);
/* The item of an array that is always empty, and a structure without fields. */
#define SCHEMA_NOTHING(F, A, m) F(m, INT8, unused, SCHEMA_NEVER)
SCHEMA(nothing, SCHEMA_NOTHING);

/* ---- Memory ---- */

/* Allocations that are freed together. Zero it to initialize it. */
struct schema_memory {
	struct schema_block *blocks;
	size_t size; /* bytes of all blocks */
};
/* Returns zeroed memory, even for a size of 0, or NULL if out of memory. */
void *schema_allocate(struct schema_memory *memory, size_t size);
void schema_free(struct schema_memory *memory);

/* ---- Decoding ---- */

struct schema_input {
	const unsigned char *at, *end;
	struct schema_memory *memory;
	uint32_t items;    /* array items decoded so far */
	const char *label; /* the name of the last field reached, for error messages */
};
/* Decodes the input's next message. Strings and arrays go into input->memory; byte fields point into the input.
 * -EBADMSG (also for a NUL in a string that is not binary), -E2BIG (SCHEMA_ITEMS_MAX), -ENOMEM. */
int schema_decode(struct schema_input *input, const struct schema *schema, int version, void *message);

/* ---- Encoding ---- */

/* Receives an encoded message in pieces. */
typedef void (*schema_write_cb)(void *arg, const void *data, size_t size);
/* Encodes a message and returns its size. With write NULL it only measures. Strings are cut at 32,767 bytes. */
size_t schema_encode(const struct schema *schema, int version, const void *message, schema_write_cb write, void *arg);

/* A signed big-endian number of 1 to 8 bytes. */
static inline int64_t schema_load(const unsigned char *at, size_t size)
{
	uint64_t value = at[0] & 0x80 ? UINT64_MAX : 0;
	for (size_t i = 0; i < size; i++)
		value = value << 8 | at[i];
	return (int64_t)value;
}

static inline void schema_store(unsigned char *at, size_t size, int64_t value)
{
	for (size_t i = 0; i < size; i++)
		at[i] = (unsigned char)((uint64_t)value >> 8 * (size - 1 - i));
}

#endif
