/* A delivery as text and as JSON, by the table of delivery.h. */
#include "service/text/reader_text.h"

#include "base/error/error.h"
#include "base/json_out/json_out.h"
#include "base/parse/parse.h"
#include "service/text/typed.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\r\n"
#define RANGE ".."
#define FIELDS_END (service_delivery_fields + SERVICE_DELIVERY_ROWS)

/* A field takes at most 36 bytes with its key, besides a log's name. */
static_assert(SERVICE_DELIVERY_ROWS * 36 + SERVICE_LOG_NAME_SIZE <= SERVICE_READER_TEXT_SIZE, "any delivery fits");

static bool begins_range(const struct service_delivery_field *field)
{
	return field + 1 < FIELDS_END && field[1].form == SERVICE_FORM_MOST;
}

/* ---- Parsing ---- */

/* A piece of a text, without a NUL. */
struct span {
	const char *at;
	size_t size;
};

/* Whether the span equals the word, ignoring letter case and accepting - for _, as in clog's options. */
static bool is_word(struct span span, const char *word)
{
	bool same = span.size == strlen(word);
	for (size_t i = 0; same && i < span.size; i++)
		same = word[i] == (span.at[i] == '-' ? '_' : tolower((unsigned char)span.at[i]));
	return same;
}

/* Consumes a setting's value: all words up to the next KEY=, because a duration may contain blanks. */
static struct span take_value(const char **text)
{
	struct span value = { *text += strspn(*text, BLANKS), 0};
	while (**text != '\0') {
		const char *const end = *text + strcspn(*text, BLANKS "="), *const next = end + strspn(end, BLANKS);
		if (*next == '=')
			break;
		value.size = (size_t)(end - value.at);
		*text = next;
	}
	return value;
}

static int read_count(const struct service_delivery_field *field, struct span value, struct service_delivery *delivery,
                      struct clog_error *err)
{
	const bool is_width = field->form == SERVICE_FORM_WIDTH;
	const uint32_t most = is_width ? SERVICE_IN_FLIGHT_MAX : UINT32_MAX;
	uint64_t number = 0;
	if (!is_width && is_word(value, "none"))
		return 0;
	if (!parse_decimal(value.at, value.size, most, &number) || number == 0)
		return clog_error_set(err, -EINVAL, "invalid value for '%s': expected a number from 1 to %" PRIu32 "%s",
		                      field->key, most, is_width ? "" : ", or 'none'");
	service_delivery_set(delivery, field, number);
	return 0;
}

static int read_time(const struct service_delivery_field *field, struct span value, struct service_delivery *delivery,
                     struct clog_error *err)
{
	struct clog_error reason = {0};
	uint64_t time_ns;
	if (is_word(value, "none") || is_word(value, "0"))
		return 0;
	if (service_parse_time(value.at, value.size, &time_ns, &reason) != 0)
		return clog_error_set(err, -EINVAL, "invalid value for '%s': %s%s", field->key, reason.text,
		                      strcmp(field->key, "retry") == 0
		                              ? " ('retry' is the pause; 'attempts' is the number of tries)"
		                              : "");
	if (time_ns != 0 && time_ns < SERVICE_DELIVERY_TIME_MIN_NS)
		return clog_error_set(err, -EINVAL, "%s must be at least 1ms", field->key);
	service_delivery_set(delivery, field, time_ns);
	return 0;
}

static int read_range(const struct service_delivery_field *field, struct span value, struct service_delivery *delivery,
                      struct clog_error *err)
{
	const char *const dots = memmem(value.at, value.size, RANGE, strlen(RANGE));
	struct span first = value, most = value;
	if (dots != NULL) {
		first.size = (size_t)(dots - value.at);
		most = (struct span){dots + strlen(RANGE), value.size - first.size - strlen(RANGE)};
	}
	const int rc = read_time(field, first, delivery, err);
	return rc != 0 ? rc : read_time(field + 1, most, delivery, err);
}

static int read_name(const struct service_delivery_field *field, struct span value, char name[SERVICE_LOG_NAME_SIZE],
                     struct clog_error *err)
{
	const char *const flaw = service_log_name_flaw(value.at, value.size);
	snprintf(name, SERVICE_LOG_NAME_SIZE, "%.*s", (int)value.size, value.at);
	if (flaw != NULL && strcmp(name, SERVICE_DEFAULT_LOG_NAME) != 0)
		return clog_error_set(err, -EINVAL, "invalid value for '%s': %s", field->key, flaw);
	return 0;
}

/* Parses one KEY=VALUE setting, and clears its bit in *kept, the set of settings not yet given. */
static int read_setting(const char **text, struct service_delivery *delivery, char dead_letter[SERVICE_LOG_NAME_SIZE],
                        unsigned *kept, struct clog_error *err)
{
	const struct span key = {*text, strcspn(*text, BLANKS "=")};
	const struct service_delivery_field *field = service_delivery_fields;
	while (field < FIELDS_END && !is_word(key, field->key))
		field++;
	*text += key.size + strspn(*text + key.size, BLANKS);
	if (field == FIELDS_END || *(*text)++ != '=')
		return clog_error_set(err, -EINVAL,
		                      "invalid setting '%.32s': expected NAME=VALUE, where NAME is in_flight, timeout, "
		                      "retry, delay, attempts or dead_letter",
		                      key.at);
	if ((*kept & field->mask) == 0)
		return clog_error_set(err, -EINVAL, "the setting '%s' is specified more than once", field->key);
	*kept &= ~field->mask;
	const struct span value = take_value(text);
	if (field->form == SERVICE_FORM_LOG)
		return read_name(field, value, dead_letter, err);
	if (field->form != SERVICE_FORM_TIME)
		return read_count(field, value, delivery, err);
	return (begins_range(field) ? read_range : read_time)(field, value, delivery, err);
}

static int read_settings(struct service_delivery *delivery, char dead_letter[SERVICE_LOG_NAME_SIZE], unsigned *kept,
                         const char *text, struct clog_error *err)
{
	unsigned absent = SERVICE_DELIVERY_ALL;
	*delivery = (struct service_delivery){0};
	dead_letter[0] = '\0';
	if (kept != NULL)
		*kept = 0;
	if (is_word(take_value(&(const char *){text}), "default") && strchr(text, '=') == NULL)
		return 0;
	text += strspn(text, BLANKS);
	do {
		const int rc = read_setting(&text, delivery, dead_letter, &absent, err);
		if (rc != 0)
			return rc;
	} while (*text != '\0');
	const bool no_attempts = (absent & SERVICE_DELIVERY_ATTEMPTS) == 0 && delivery->attempts == 0;
	if ((kept == NULL || no_attempts) && (delivery->attempts != 0) != (dead_letter[0] != '\0'))
		return clog_error_set(err, -EINVAL, "'attempts' and 'dead_letter' must be set together");
	/* The dead-letter log's id is not known yet. Pass a different id as the reader's log, so that check passes. */
	const char *const flaw = service_delivery_flaw(delivery, delivery->dead_letter + 1);
	if (flaw != NULL)
		return clog_error_set(err, -EINVAL, "%s", flaw);
	if (kept != NULL)
		*kept = no_attempts ? absent & ~(unsigned)SERVICE_DELIVERY_ASIDE : absent;
	return 0;
}

int service_delivery_parse(struct service_delivery *delivery, char dead_letter[SERVICE_LOG_NAME_SIZE], unsigned *kept,
                           const char *text, struct clog_error *err)
{
	char *const clean = strdup(text);
	if (clean == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	service_typed_clean(clean);
	const int rc = read_settings(delivery, dead_letter, kept, clean, err);
	free(clean);
	return rc;
}

/* ---- Printing. The names of logs need no escaping. ---- */

size_t service_delivery_print_some(const struct service_delivery *delivery, const char *dead_letter, unsigned settings,
                                   char text[SERVICE_READER_TEXT_SIZE])
{
	char *end = text;
	*end = '\0';
	for (const struct service_delivery_field *field = service_delivery_fields; field < FIELDS_END; field++) {
		const uint64_t value = service_delivery_value(delivery, field);
		const bool ends_range = field->form == SERVICE_FORM_MOST;
		char number[SERVICE_DURATION_TEXT_SIZE];
		if ((settings & field->mask) == 0 ||
		    (ends_range && value == service_delivery_value(delivery, field - 1)))
			continue;
		end = ends_range ? stpcpy(end, RANGE)
		                 : stpcpy(stpcpy(stpcpy(end, end > text ? " " : ""), field->key), "=");
		if (field->form == SERVICE_FORM_TIME || ends_range)
			service_duration_print(value, number);
		else
			snprintf(number, sizeof number, "%" PRIu64, value != 0 ? value : 1);
		const char *const name = dead_letter[0] != '\0' ? dead_letter : "?";
		end = stpcpy(end, field->form == SERVICE_FORM_LOG ? name : number);
	}
	return (size_t)(end - text);
}

size_t service_delivery_print(const struct service_delivery *delivery, const char *dead_letter,
                              char text[SERVICE_READER_TEXT_SIZE])
{
	return service_delivery_print_some(delivery, dead_letter,
	                                   service_delivery_settings(delivery) | SERVICE_DELIVERY_IN_FLIGHT, text);
}

void service_delivery_json(struct json_out *json, const struct service_delivery *delivery, const char *dead_letter)
{
	json_out_object(json, NULL);
	for (const struct service_delivery_field *field = service_delivery_fields; field < FIELDS_END; field++) {
		uint64_t number;
		if (field->form == SERVICE_FORM_LOG)
			json_out_string(json, field->json, dead_letter);
		else if (service_delivery_number(delivery, field, &number))
			json_out_number(json, field->json, number);
	}
	if (delivery->attempts != 0 && dead_letter[0] == '\0')
		json_out_strings(json, SERVICE_WITHHELD, (const char *[]){"dead_letter"}, 1);
	json_out_end(json);
}
