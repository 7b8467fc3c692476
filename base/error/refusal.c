#include "base/error/refusal.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

static const struct refusal_row rows[REFUSAL_COUNT] = {
#define ERRNO(id, error, http_status, grpc_status, ...)                                                                \
	[REFUSAL_##id] = {REFUSAL_##id,           #id, -(error), #error, .http = (http_status), .grpc = (grpc_status), \
	                  .sentence = __VA_ARGS__},
#define CAUSE(id, error, ...) [REFUSAL_##id] = {REFUSAL_##id, #id, -(error), #error, .sentence = __VA_ARGS__},
#include "base/error/refusals.def"
};

const struct refusal_row *refusal_row(enum refusal refusal)
{
	assert(refusal < REFUSAL_COUNT);
	return &rows[refusal];
}

const struct refusal_row *refusal_of(int code)
{
	switch (-code) { /* so an errno with two usual causes does not compile */
#define ERRNO(id, error, ...)                                                                                          \
	case error:                                                                                                    \
		return &rows[REFUSAL_##id];
#define CAUSE(...)
#include "base/error/refusals.def"
	default:
		return &rows[REFUSAL_NONE];
	}
}

static bool is(const char *name, size_t size, const char *wanted)
{
	return strlen(wanted) == size && memcmp(wanted, name, size) == 0;
}

const struct refusal_row *refusal_named(const char *name, size_t size)
{
	for (size_t i = REFUSAL_NONE + 1; i < REFUSAL_COUNT; i++)
		if (is(name, size, rows[i].name))
			return &rows[i];
	return &rows[REFUSAL_NONE];
}

const struct refusal_row *refusal_of_named(const char *errno_name, size_t size)
{
	for (size_t i = REFUSAL_NONE + 1; i < REFUSAL_COUNT; i++)
		if (is(errno_name, size, rows[i].errno_name))
			return refusal_of(rows[i].code);
	return &rows[REFUSAL_NONE];
}
