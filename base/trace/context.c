#include "base/trace/private.h"

#include "base/clock/clock.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#define PARENT_LENGTH (TRACE_PARENT_SIZE - 1)
#define SAMPLED 1u  /* the "sampled" bit in a traceparent's flags */
#define RELAY 0x55u /* trace_relay XORs each byte of the parent's span id with this */

static struct sampler sampler;

void context_sample(const struct sampler *chosen)
{
	sampler = *chosen;
}

bool trace_on(void)
{
	return sampler.on;
}

/* ---- traceparent ---- */

/* The value of a hex digit, or -1. W3C Trace Context allows only lower case. */
static int digit(char byte)
{
	if (byte >= '0' && byte <= '9')
		return byte - '0';
	return byte >= 'a' && byte <= 'f' ? byte - 'a' + 10 : -1;
}

/* Decodes `size` bytes from hex. Returns false if the text is not lower-case hex, or if all bytes are 0. */
static bool read_bytes(const char *text, unsigned char *bytes, size_t size)
{
	unsigned char any = 0;
	for (size_t i = 0; i < size; i++) {
		const int high = digit(text[2 * i]), low = digit(text[2 * i + 1]);
		if (high < 0 || low < 0)
			return false;
		bytes[i] = (unsigned char)(high << 4 | low);
		any |= bytes[i];
	}
	return any != 0;
}

int trace_parse(const char *text, size_t size, struct trace_context *context)
{
	unsigned char version, flags;
	*context = (struct trace_context){0};
	if (size < PARENT_LENGTH || text[2] != '-' || text[35] != '-' || text[52] != '-')
		return -EINVAL;
	/* The version and the flags may be 0. Later versions may add fields after another dash. */
	const bool first = !read_bytes(text, &version, 1);
	if (first ? strncmp(text, "00", 2) != 0 || size != PARENT_LENGTH
	          : version == 0xff || (size > PARENT_LENGTH && text[PARENT_LENGTH] != '-'))
		return -EINVAL;
	if (!read_bytes(text + 53, &flags, 1) && strncmp(text + 53, "00", 2) != 0)
		return -EINVAL;
	struct trace_context read = {.sampled = (flags & SAMPLED) != 0};
	if (!read_bytes(text + 3, read.trace, TRACE_ID_SIZE) || !read_bytes(text + 36, read.span, TRACE_SPAN_SIZE))
		return -EINVAL;
	*context = read;
	return 0;
}

static char *print_bytes(char *to, const unsigned char *bytes, size_t size)
{
	static const char digits[] = "0123456789abcdef";
	for (size_t i = 0; i < size; i++) {
		*to++ = digits[bytes[i] >> 4];
		*to++ = digits[bytes[i] & 15];
	}
	*to++ = '-';
	return to;
}

void trace_print(const struct trace_context *context, char text[static TRACE_PARENT_SIZE])
{
	const unsigned char version = 0, flags = context->sampled ? SAMPLED : 0;
	char *to = print_bytes(text, &version, 1);
	to = print_bytes(to, context->trace, TRACE_ID_SIZE);
	to = print_bytes(to, context->span, TRACE_SPAN_SIZE);
	to = print_bytes(to, &flags, 1);
	to[-1] = '\0';
}

/* ---- New spans ---- */

/* Gives random bytes from a pool, which saves system calls. */
static void draw(unsigned char *bytes, size_t size)
{
	static unsigned char pool[256]; /* getrandom never returns short for up to 256 bytes */
	static size_t left;
	if (left < size) {
		while (getrandom(pool, sizeof pool, 0) != sizeof pool)
			;
		left = sizeof pool;
	}
	left -= size;
	memcpy(bytes, pool + left, size);
}

/* Whether to sample a trace. Its id decides, so all processes with the same sampling ratio record the same traces. */
static bool is_in_share(const struct trace_context *context)
{
	uint64_t number = 0;
	for (size_t i = TRACE_ID_SIZE / 2; i < TRACE_ID_SIZE; i++)
		number = number << 8 | context->trace[i];
	return number >> 1 < sampler.share;
}

struct trace_scope trace_enter(const struct trace_context *parent)
{
	static const struct trace_context none;
	struct trace_scope scope = {.context = *parent};
	if (!sampler.on)
		return (struct trace_scope){0};
	const bool root = memcmp(parent->trace, none.trace, TRACE_ID_SIZE) == 0;
	if (root)
		draw(scope.context.trace, TRACE_ID_SIZE);
	if (root || !sampler.parent_based)
		scope.context.sampled = is_in_share(&scope.context);
	if (!scope.context.sampled)
		return (struct trace_scope){0};
	scope.begun_ns = clock_ns(CLOCK_REALTIME);
	memcpy(scope.parent, parent->span, TRACE_SPAN_SIZE);
	draw(scope.context.span, TRACE_SPAN_SIZE);
	return scope;
}

struct trace_scope trace_under(const struct trace_context *parent, uint64_t begun_ns)
{
	struct trace_scope scope = {.begun_ns = begun_ns};
	if (parent == NULL) {
		draw(scope.context.trace, TRACE_ID_SIZE);
		scope.context.sampled = true;
	} else {
		scope.context = *parent;
		memcpy(scope.parent, parent->span, TRACE_SPAN_SIZE);
	}
	draw(scope.context.span, TRACE_SPAN_SIZE);
	return scope;
}

struct trace_scope trace_relay(const struct trace_context *parent, uint64_t begun_ns)
{
	struct trace_scope scope = {.context = *parent, .begun_ns = begun_ns};
	memcpy(scope.parent, parent->span, TRACE_SPAN_SIZE);
	for (size_t i = 0; i < TRACE_SPAN_SIZE; i++)
		scope.context.span[i] ^= RELAY;
	return scope;
}
