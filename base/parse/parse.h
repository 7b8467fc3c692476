/* parse: the small pieces of text that many modules read: numbers, yes or no, %XX escapes, UTF-8 and names;
 * and the signatures of data that is not such text.
 *
 * A text is `size` bytes and needs no NUL. Nothing here depends on the locale. */
#ifndef CLOG_BASE_PARSE_PARSE_H
#define CLOG_BASE_PARSE_PARSE_H

#include <stdckdint.h>
#include <stdint.h>
#include <string.h>

/* The bytes that names consist of: POSIX's portable filename characters. */
#define PARSE_NAME_BYTES "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"

/* Reads a number from 0 to `max`. The text must be one or more digits and nothing else: no sign and no blank.
 * Otherwise returns false and leaves *number unchanged. */
static inline bool parse_decimal(const char *text, size_t size, uint64_t max, uint64_t *number)
{
	uint64_t value = 0;
	for (size_t i = 0; i < size; i++)
		if (text[i] < '0' || text[i] > '9' || ckd_mul(&value, value, 10) ||
		    ckd_add(&value, value, text[i] - '0'))
			return false;
	if (size == 0 || value > max)
		return false;
	*number = value;
	return true;
}

/* Like parse_decimal, but refuses leading zeros, so that each number has one spelling. */
static inline bool parse_canonical_decimal(const char *text, size_t size, uint64_t max, uint64_t *number)
{
	return (size < 2 || text[0] != '0') && parse_decimal(text, size, max, number);
}

/* What a message says when parse_switch fails. */
#define PARSE_SWITCH_EXPECTED "expected yes or no (or true/false, on/off, 1/0)"

/* Reads yes, true, on or 1, and no, false, off or 0, in any letter case. For any other text it returns false and leaves
 * *on unchanged. Every on/off setting that a person types is read by this function. */
static inline bool parse_switch(const char *text, size_t size, bool *on)
{
	static const char words[][6] = {"no", "yes", "false", "true", "off", "on", "0", "1"};
	for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
		bool same = size == strlen(words[i]);
		for (size_t at = 0; same && at < size; at++)
			same = (text[at] >= 'A' && text[at] <= 'Z' ? text[at] | 0x20 : text[at]) == words[i][at];
		if (same) {
			*on = i % 2 == 1;
			return true;
		}
	}
	return false;
}

/* The value of a hexadecimal digit in either case, or -1. */
static inline int parse_hex_digit(char digit)
{
	if (digit >= '0' && digit <= '9')
		return digit - '0';
	const int lower = digit | 0x20;
	return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

/* The byte of the %XX escape that the text begins with, or -1 if it begins with anything else. */
static inline int parse_percent_escape(const char *text, size_t size)
{
	if (size < 3 || text[0] != '%')
		return -1;
	const int high = parse_hex_digit(text[1]), low = parse_hex_digit(text[2]);
	return high < 0 || low < 0 ? -1 : high << 4 | low;
}

/* Returns the length of the UTF-8 sequence that the text begins with, and gives its character. 0 if the sequence is
 * invalid or incomplete. `size` is at least 1. */
static inline size_t parse_utf8(const void *text, size_t size, uint32_t *character)
{
	static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
	const unsigned char *const at = text;
	const size_t length = *at < 0x80 ? 1 : *at < 0xc0 ? 0 : *at < 0xe0 ? 2 : *at < 0xf0 ? 3 : *at < 0xf8 ? 4 : 0;
	if (length == 0 || length > size)
		return 0;
	*character = length == 1 ? *at : *at & (0x7fU >> length);
	for (size_t i = 1; i < length; i++) {
		if (at[i] >> 6 != 2)
			return 0;
		*character = *character << 6 | (at[i] & 0x3fU);
	}
	return *character < least[length] || *character > 0x10ffff || *character >> 11 == 0x1b ? 0 : length;
}

/* Whether all of the text is valid UTF-8. It may contain NULs. */
static inline bool parse_is_utf8(const void *text, size_t size)
{
	const unsigned char *const bytes = text;
	uint32_t character;
	for (size_t at = 0, length; at < size; at += length)
		if ((length = bytes[at] < 0x80 ? 1 : parse_utf8(bytes + at, size - at, &character)) == 0)
			return false;
	return true;
}

/* Names the compression format whose signature the data begins with, or returns NULL. Static. */
static inline const char *parse_compression(const void *data, size_t size)
{
	/* No UTF-8 text begins with one of these signatures, unless it has control characters. */
	static const struct {
		const char *magic;
		const char *name;
	} formats[] = {
		{"\x1f\x8b", "gzip"},  {"\x28\xb5\x2f\xfd", "zstd"}, {"\x04\x22\x4d\x18", "lz4"}, {"\xfd\x37zXZ", "xz"},
		{"PK\x03\x04", "zip"}, {"\xff\x06", "snappy"},       {"\x78\x01", "zlib"},        {"\x78\x9c", "zlib"},
	};
	const unsigned char *const bytes = data;
	for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++)
		if (size >= strlen(formats[i].magic) && memcmp(data, formats[i].magic, strlen(formats[i].magic)) == 0)
			return formats[i].name;
	if (size >= 3 && bytes[0] == 0x78 && bytes[1] == 0xda && bytes[2] >> 6 != 2)
		return "zlib";
	return size >= 10 && memcmp(data, "BZh", 3) == 0 && memcmp(bytes + 4, "1AY&SY", 6) == 0 ? "bzip2" : NULL;
}

/* Whether the text begins as UTF-16 does: with its byte-order mark, or with two ASCII characters. */
static inline bool parse_is_utf16(const char *text, size_t size)
{
	return size >= 4 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0 ||
	                     ((text[0] == '\0') != (text[1] == '\0') && (text[0] == '\0') == (text[2] == '\0') &&
	                      (text[1] == '\0') == (text[3] == '\0')));
}

/* Whether the text can name a member, a cluster, a client or a token: it is not empty, has only PARSE_NAME_BYTES, does
 * not begin with a dot, and fits into `capacity` bytes with a NUL. */
static inline bool parse_is_name(const char *text, size_t size, size_t capacity)
{
	if (size == 0 || size >= capacity || text[0] == '.')
		return false;
	for (size_t i = 0; i < size; i++)
		if (text[i] == '\0' || strchr(PARSE_NAME_BYTES, text[i]) == NULL)
			return false;
	return true;
}

/* Fields of /proc/PID/stat, counted from 1 as in proc(5). */
#define PARSE_STAT_PARENT 4
#define PARSE_STAT_START_TIME 22

/* Reads a numeric field from the text of /proc/PID/stat, which must end with a NUL. Returns 0 if the field is missing
 * or negative. Counting starts after field 2, the program's name, which may contain blanks and brackets. */
static inline uint64_t parse_stat_field(const char *text, int field)
{
	uint64_t number = 0;
	const char *at = strrchr(text, ')');
	for (int before = 2; before < field && at != NULL; before++)
		at = strchr(at + 1, ' ');
	if (at != NULL)
		parse_decimal(at + 1, strcspn(at + 1, " \n"), UINT64_MAX, &number);
	return number;
}

#endif
