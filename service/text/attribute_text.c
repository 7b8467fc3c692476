#include "service/text/attribute_text.h"

#include <errno.h>
#include <time.h>

#define SECOND_NS 1000000000u

static bool is_plain(unsigned char byte)
{
	return (byte >= 'a' && byte <= 'z') || (byte >= '@' && byte <= 'Z') || (byte >= '-' && byte <= '9') ||
	       byte == '_' || byte == '~';
}

int service_escape(struct service_bytes bytes, char *text, size_t room)
{
	static const char digits[] = "0123456789ABCDEF";
	const unsigned char *data = bytes.data;
	size_t size = 0;
	if (room == 0)
		return -ENOBUFS;
	for (uint32_t i = 0; i < bytes.size; i++) {
		const bool plain = is_plain(data[i]);
		if (size + (plain ? 1 : 3) >= room)
			return -ENOBUFS;
		text[size++] = (char)(plain ? data[i] : '%');
		if (!plain) {
			text[size++] = digits[data[i] >> 4];
			text[size++] = digits[data[i] & 15];
		}
	}
	text[size] = '\0';
	return (int)size;
}

void service_time_print(uint64_t time_ns, char text[static SERVICE_TIME_TEXT_SIZE])
{
	const time_t seconds = (time_t)(time_ns / SECOND_NS);
	struct tm parts;
	gmtime_r(&seconds, &parts);
	/* The fraction is filled in by hand, because snprintf would take a third of the time of a record's JSON. */
	char *digit = text + strftime(text, SERVICE_TIME_TEXT_SIZE, "%Y-%m-%dT%H:%M:%S.000000000Z", &parts) - 1;
	for (uint64_t rest = time_ns % SECOND_NS; rest > 0; rest /= 10)
		*--digit = (char)('0' + rest % 10);
}
