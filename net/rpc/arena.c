#include "net/rpc/arena.h"

#include "base/channel/framing.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define WIRE_BYTES 2u

static void *take(void *arg, size_t size)
{
	struct arena *arena = arg;
	const size_t place = (arena->used + alignof(max_align_t) - 1) & ~(alignof(max_align_t) - 1);
	if (place > ARENA_SIZE || size > ARENA_SIZE - place)
		return NULL;
	arena->used = place + size;
	return arena->data + place;
}

static void give_back(void *arg, void *data)
{
}

int arena_init(struct arena *arena)
{
	*arena = (struct arena){.allocator = {.alloc = take, .free = give_back}};
	arena->allocator.allocator_data = arena;
	arena->data = malloc(ARENA_SIZE);
	return arena->data == NULL ? -ENOMEM : 0;
}

void arena_finish(struct arena *arena)
{
	free(arena->data);
	arena->data = NULL;
}

static bool has_strings(const ProtobufCMessageDescriptor *type)
{
	for (unsigned i = 0; i < type->n_fields; i++)
		if (type->fields[i].type == PROTOBUF_C_TYPE_STRING)
			return true;
	return false;
}

/* Whether a string of a message has a NUL in it: protobuf-c gives it as if it ended there. No request's type contains
 * itself, which bounds the depth. */
// NOLINTNEXTLINE(misc-no-recursion)
static bool has_nul(const ProtobufCMessageDescriptor *type, const unsigned char *at, size_t size)
{
	const unsigned char *const end = at + size;
	for (struct framing_field found; framing_take_field(&at, end, &found);) {
		const ProtobufCFieldDescriptor *const field = (found.tag & 7) == WIRE_BYTES
		                                                      ? protobuf_c_message_descriptor_get_field(
										type, (unsigned)(found.tag >> 3))
		                                                      : NULL;
		if (field != NULL && field->type == PROTOBUF_C_TYPE_STRING &&
		    memchr(found.data, '\0', found.number) != NULL)
			return true;
		if (field != NULL && field->type == PROTOBUF_C_TYPE_MESSAGE && has_strings(field->descriptor) &&
		    has_nul(field->descriptor, found.data, found.number))
			return true;
	}
	return false;
}

void *arena_unpack(struct arena *arena, const ProtobufCMessageDescriptor *type, const void *data, size_t size)
{
	arena->used = 0;
	void *message = protobuf_c_message_unpack(type, &arena->allocator, size, data);
	return message != NULL && size > 0 && has_strings(type) && has_nul(type, data, size) ? NULL : message;
}
