#include "fs/refusals.h"

#include "service/text/printable.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Picks the slot for a user's next line: the user's line with the same subject, or else the user's own oldest line
 * if at the limit, or else the oldest of all. */
static size_t choose_slot(const struct refusals *refusals, uid_t user, uint64_t subject, bool is_miss)
{
	size_t oldest = is_miss ? REFUSALS_MAX : 0;
	size_t own_oldest = 0;
	size_t own_count = 0;
	for (size_t i = oldest; i < (is_miss ? REFUSALS_SLOTS : REFUSALS_MAX); i++) {
		const uint64_t number = refusals->heads[i].number;
		if (number < refusals->heads[oldest].number)
			oldest = i;
		if (number == 0 || refusals->heads[i].user != user)
			continue;
		if (subject != 0 && refusals->heads[i].subject == subject)
			return i;
		if (own_count++ == 0 || number < refusals->heads[own_oldest].number)
			own_oldest = i;
	}
	return own_count >= (is_miss ? REFUSALS_USER_MISSES_MAX : REFUSALS_USER_MAX) ? own_oldest : oldest;
}

/* Appends escaped text to a line of `size` bytes, leaves room for a newline and a NUL, and returns the new size. */
static size_t add_escaped(char line[static REFUSALS_LINE_SIZE], size_t size, const char *text)
{
	return size + service_printable_copy(line + size, REFUSALS_LINE_SIZE - 1 - size, text);
}

static void store(struct refusals *refusals, size_t slot, uid_t user, uint64_t subject, const char *path,
                  const char *text)
{
	refusals->heads[slot].number = ++refusals->count;
	refusals->heads[slot].user = user;
	refusals->heads[slot].subject = subject;
	char *const line = refusals->lines[slot];
	const time_t now = time(NULL);
	struct tm utc;
	size_t size = strftime(line, REFUSALS_LINE_SIZE, "%Y-%m-%dT%H:%M:%SZ ", gmtime_r(&now, &utc));
	size = add_escaped(line, size, path);
	size = add_escaped(line, size, ": ");
	size = add_escaped(line, size, text);
	memcpy(line + size, "\n", sizeof "\n");
}

void refusals_warn(struct refusals *refusals, uid_t user, uint64_t subject, const char *path, const char *warning)
{
	store(refusals, choose_slot(refusals, user, subject, false), user, subject, path, warning);
}

void refusals_miss(struct refusals *refusals, uid_t user, uint64_t subject, const char *path, const char *reason)
{
	store(refusals, choose_slot(refusals, user, subject, true), user, subject, path, reason);
}

bool refusals_have_miss(const struct refusals *refusals, uid_t user)
{
	for (size_t i = REFUSALS_MAX; i < REFUSALS_SLOTS; i++)
		if (refusals->heads[i].number != 0 && refusals->heads[i].user == user)
			return true;
	return false;
}

void refusals_withdraw(struct refusals *refusals, uid_t user, uint64_t subject)
{
	for (size_t i = REFUSALS_MAX; i < REFUSALS_SLOTS; i++)
		if (refusals->heads[i].user == user && refusals->heads[i].subject == subject)
			refusals->heads[i].number = 0;
}

void refusals_note(struct refusals *refusals, uid_t user, const char *path, const char *format, ...)
{
	char reason[REFUSALS_LINE_SIZE];
	va_list args;
	va_start(args, format);
	(void)vsnprintf(reason, sizeof reason, format, args);
	va_end(args);
	refusals_warn(refusals, user, 0, path, reason);
}

/* Returns the slot of the user's first refusal with a sequence number above `after`, or else REFUSALS_SLOTS. */
static size_t find_next(const struct refusals *refusals, uid_t user, uint64_t after)
{
	size_t next = REFUSALS_SLOTS;
	for (size_t i = 0; i < REFUSALS_SLOTS; i++)
		if (refusals->heads[i].user == user && refusals->heads[i].number > after &&
		    (next == REFUSALS_SLOTS || refusals->heads[i].number < refusals->heads[next].number))
			next = i;
	return next;
}

int refusals_render(const struct refusals *refusals, uid_t user, char **text, size_t *size)
{
	*text = malloc((size_t)(REFUSALS_USER_MAX + REFUSALS_USER_MISSES_MAX) * REFUSALS_LINE_SIZE);
	if (*text == NULL)
		return -ENOMEM;
	char *end = *text;
	for (size_t i = find_next(refusals, user, 0); i < REFUSALS_SLOTS;
	     i = find_next(refusals, user, refusals->heads[i].number))
		end = stpcpy(end, refusals->lines[i]);
	*size = (size_t)(end - *text);
	/* Shrink the buffer: the user's memory quota is charged only for the length of the text. */
	char *const smaller = realloc(*text, *size + 1);
	*text = smaller != NULL ? smaller : *text;
	return 0;
}
