#include "net/http/readers/http_receipt.h"

#include "base/parse/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void http_receipt_encode(const struct http_receipt *receipt, char text[HTTP_RECEIPT_SIZE])
{
	snprintf(text, HTTP_RECEIPT_SIZE, "%08" PRIx32 "%016" PRIx64 "%016" PRIx64 "%016" PRIx64, receipt->reader,
	         receipt->token, receipt->grant, receipt->offset);
}

static uint64_t take(const char **text, size_t digits)
{
	uint64_t value = 0;
	for (; digits > 0; digits--, ++*text)
		value = value << 4 | (uint64_t)parse_hex_digit(**text);
	return value;
}

int http_receipt_decode(struct http_receipt *receipt, const char *text)
{
	if (strspn(text, "0123456789abcdef") != HTTP_RECEIPT_SIZE - 1 || text[HTTP_RECEIPT_SIZE - 1] != '\0')
		return -EINVAL;
	receipt->reader = (uint32_t)take(&text, 8);
	receipt->token = take(&text, 16);
	receipt->grant = take(&text, 16);
	receipt->offset = take(&text, 16);
	return receipt->token != 0 && receipt->grant != 0 ? 0 : -EINVAL;
}
