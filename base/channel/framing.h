/* framing: the messages in the bytes of a stream of gRPC: each a flag, whether it is compressed, its size in four bytes, big
 * end first, and itself. For servers and clients. */
#ifndef CLOG_BASE_CHANNEL_FRAMING_H
#define CLOG_BASE_CHANNEL_FRAMING_H

#include <stddef.h>
#include <stdint.h>

#define FRAMING_HEAD_SIZE 5u          /* bytes before a message */
#define FRAMING_SIZE_MAX (2u << 20)   /* bytes of a message */
#define FRAMING_IDLE_SIZE (64u << 10) /* bytes that are kept for what comes when nothing is there */

struct channel;
struct nghttp2_session;

/* Bytes that have come and are not taken yet: those from begin to end. All zero at first. */
struct framing {
	unsigned char *data;
	size_t begin, end, capacity;
};

struct framing_message {
	bool compressed;
	const unsigned char *data; /* borrowed until the next call */
	size_t size;
};

/* Frees the bytes; it is as at first. */
void framing_finish(struct framing *framing);
/* Adds bytes, which are copied. -ENOMEM. */
int framing_add(struct framing *framing, const void *data, size_t size);
/* Makes room for all of a first message of that size, so that it is not copied while it grows. -ENOMEM. */
int framing_expect(struct framing *framing, size_t size);
/* Gives the first message: 1, or 0 when it is not there in whole. -EMSGSIZE: it is too large, and message has its size;
 * -EBADMSG: its flag is none. */
int framing_next(const struct framing *framing, struct framing_message *message);
/* Takes the first message off; it is there in whole. */
void framing_take(struct framing *framing);
/* Whether there are bytes at all, and whether there are more than those of the first message, which is there in whole. */
bool framing_empty(const struct framing *framing);
bool framing_exceeds(const struct framing *framing);

/* Writes a message's head. */
void framing_head(uint32_t size, unsigned char head[FRAMING_HEAD_SIZE]);
/* The bytes of a varint. This and the next calls serve the protobuf messages that are too hot for protobuf-c. */
static inline size_t framing_varint_size(uint64_t value)
{
	size_t size = 1;
	for (; value >= 0x80; value >>= 7)
		size++;
	return size;
}

/* Writes one, and returns its end. */
static inline unsigned char *framing_put_varint(unsigned char *at, uint64_t value)
{
	for (; value >= 0x80; value >>= 7)
		*at++ = (unsigned char)(value | 0x80);
	*at++ = (unsigned char)value;
	return at;
}

/* A field of a protobuf message. */
struct framing_field {
	uint64_t tag;
	uint64_t number;           /* a varint's value, or the size of */
	const unsigned char *data; /* the bytes of any other field */
};

/* Reads one, and moves *at past it. False if it is cut off or too long. */
static inline bool framing_take_varint(const unsigned char **at, const unsigned char *end, uint64_t *value)
{
	*value = 0;
	for (unsigned shift = 0; *at < end && shift < 64; shift += 7) {
		const unsigned char byte = *(*at)++;
		*value |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80)
			return true;
	}
	return false;
}

/* Takes the field at *at, and moves past it. False if it is malformed, or there is none. */
static inline bool framing_take_field(const unsigned char **at, const unsigned char *end, struct framing_field *field)
{
	if (!framing_take_varint(at, end, &field->tag))
		return false;
	const unsigned type = field->tag & 7; /* 0 varint, 1 eight bytes, 2 size and bytes, 5 four bytes */
	field->number = type == 1 ? 8 : type == 5 ? 4 : UINT64_MAX;
	if ((type == 0 || type == 2) && !framing_take_varint(at, end, &field->number))
		return false;
	field->data = *at;
	if (type != 0 && field->number > (size_t)(end - *at))
		return false;
	*at += type != 0 ? field->number : 0;
	return true;
}

/* Gives the channel what the session has to send, as long as that takes it. Returns an error of nghttp2's. */
int framing_send(struct nghttp2_session *session, struct channel *channel);

#endif
