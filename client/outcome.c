#include "client/outcome.h"

#include "base/parse/parse.h"
#include "client/older.h"
#include "service/errors.h"

#include <stdio.h>
#include <string.h>

/* gRPC's codes, where there is no errno. */
static const int codes[] = {
	0,             /* OK */
	-ECONNABORTED, /* CANCELLED */
	-ECONNABORTED, /* UNKNOWN */
	-EINVAL,       /* INVALID_ARGUMENT */
	-ETIMEDOUT,    /* DEADLINE_EXCEEDED */
	-ESTALE,       /* NOT_FOUND */
	-EEXIST,       /* ALREADY_EXISTS */
	-EACCES,       /* PERMISSION_DENIED */
	-EAGAIN,       /* RESOURCE_EXHAUSTED */
	-EINVAL,       /* FAILED_PRECONDITION */
	-EKEYEXPIRED,  /* ABORTED */
	-ENXIO,        /* OUT_OF_RANGE */
	-EPROTO,       /* UNIMPLEMENTED */
	-EPROTO,       /* INTERNAL */
	-EHOSTUNREACH, /* UNAVAILABLE */
	-EIO,          /* DATA_LOSS */
	-EACCES,       /* UNAUTHENTICATED */
};
#define CODE_COUNT (sizeof codes / sizeof codes[0])

static bool is(const void *text, size_t size, const char *word)
{
	return size == strlen(word) && memcmp(text, word, size) == 0;
}

/* A number of at most four digits; -1: it is none. */
static int number(const char *text, size_t size)
{
	uint64_t value;
	return size <= 4 && parse_decimal(text, size, 9999, &value) ? (int)value : -1;
}

/* Percent-decodes a grpc-message; control bytes are not let through. */
static void take_message(struct outcome *outcome, const char *text, size_t size)
{
	size_t count = 0;
	for (size_t i = 0; i < size && count < sizeof outcome->message - 1; i++) {
		const int escaped = parse_percent_escape(text + i, size - i);
		const int byte = escaped >= 0 ? escaped : (unsigned char)text[i];
		i += escaped >= 0 ? 2 : 0;
		outcome->message[count++] = byte < ' ' || byte == 0x7f ? '?' : (char)byte;
	}
	outcome->message[count] = '\0';
}

void outcome_init(struct outcome *outcome)
{
	*outcome = (struct outcome){.status = -1};
}

void outcome_header(struct outcome *outcome, const void *name, size_t name_size, const void *value, size_t value_size)
{
	if (is(name, name_size, ":status")) {
		outcome->http = number(value, value_size);
	} else if (is(name, name_size, "grpc-status")) {
		outcome->status = number(value, value_size);
	} else if (is(name, name_size, "grpc-message")) {
		take_message(outcome, value, value_size);
	} else if (is(name, name_size, "clog-outcome")) {
		outcome->appended = is(value, value_size, "refused")   ? OUTCOME_REFUSED
		                    : is(value, value_size, "unknown") ? OUTCOME_UNKNOWN
		                                                       : OUTCOME_UNSAID;
	} else if (is(name, name_size, "clog-refusal")) {
		outcome->refusal = refusal_named(value, value_size)->refusal;
	} else if (is(name, name_size, "clog-errno")) {
		const struct refusal_row *error = refusal_of_named(value, value_size);
		if (error->grpc != 0)
			outcome->error = error->code;
	}
}

/* What an answer without gRPC's status comes to, which a proxy gives: as gRPC's own clients take it. */
static int http_error(int http)
{
	switch (http) {
	case 401:
	case 403:
		return -EACCES;
	case 429:
	case 502:
	case 503:
	case 504:
		return -EHOSTUNREACH;
	default:
		return -EPROTO;
	}
}

int outcome_error(const struct outcome *outcome)
{
	if (outcome->is_repeatable)
		return -EHOSTUNREACH;
	if (outcome->broken)
		return outcome->error;
	if (outcome->status == 0)
		return 0;
	if (outcome->status < 0)
		return http_error(outcome->http);
	if (outcome->error != 0)
		return outcome->error;
	return (size_t)outcome->status < CODE_COUNT ? codes[outcome->status] : -EPROTO;
}

void outcome_explain(const struct outcome *outcome, struct clog_error *cause)
{
	const int error = outcome_error(outcome);
	if (outcome->message[0] != '\0')
		clog_error_set(cause, error, "%s", outcome->message);
	else if (outcome->http != 0 && outcome->http != 200)
		clog_error_set(cause, error, "not a gRPC response (HTTP status %d)", outcome->http);
	else
		clog_error_set(cause, error, "%s", strerror(-error));
	cause->refusal = outcome->refusal;
}

void outcome_blame_age(struct outcome *outcome, const char *feature)
{
	outcome->error = -EPROTONOSUPPORT;
	outcome->refusal = REFUSAL_UPGRADE_NEEDED;
	snprintf(outcome->message, sizeof outcome->message,
	         "the server runs an old version of clog that does not support %s; upgrade it", feature);
}

void outcome_complete(struct outcome *outcome)
{
	if (outcome->refusal == REFUSAL_NONE && outcome->status > 0)
		outcome->refusal = older_refusal(outcome->error, outcome->message);
}

bool outcome_unknown(const struct outcome *outcome)
{
	if (outcome->broken)
		return !outcome->untouched;
	if (outcome->appended != OUTCOME_UNSAID)
		return outcome->appended == OUTCOME_UNKNOWN;
	/* With an errno alone clogd refuses what it has not looked at, as when it stops. */
	return outcome->error == 0 || service_unknown(outcome->error);
}
