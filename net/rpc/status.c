#include "net/rpc/status.h"

#include "service/errors.h"

enum status status_of(int error)
{
	const enum status status = (enum status)refusal_of(error)->grpc;
	return error == 0 || status != STATUS_OK ? status : STATUS_INTERNAL;
}

const char *status_sentence(int error)
{
	return refusal_of(error)->grpc != 0 ? refusal_of(error)->sentence : "internal server error";
}

size_t status_encode(const char *message, char *text, size_t capacity)
{
	static const char digits[] = "0123456789ABCDEF";
	size_t size = 0;
	for (const char *at = message; *at != '\0'; at++) {
		unsigned char byte = (unsigned char)*at;
		if (byte >= ' ' && byte <= '~' && byte != '%') {
			if (size + 2 > capacity)
				break;
			text[size++] = *at;
			continue;
		}
		/* A character of several bytes is kept whole, or not at all: the most that follow are three. */
		size_t follow = byte >= 0xf0 ? 3 : byte >= 0xe0 ? 2 : byte >= 0xc0 ? 1 : 0;
		if (size + 3 * (follow + 1) + 1 > capacity)
			break;
		text[size++] = '%';
		text[size++] = digits[byte >> 4];
		text[size++] = digits[byte & 15];
	}
	text[size] = '\0';
	return size;
}
