#include "fs/files/delivery.h"

#include "base/error/error.h"
#include "fs/files/pairs.h"
#include "fs/files/retention.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum key { IN_FLIGHT, TIMEOUT, ATTEMPTS, DEAD_LETTER, KEY_COUNT };
static const char *const keys[KEY_COUNT] = {"in_flight", "timeout", "attempts", "dead_letter"};

const char delivery_allowed[] =
	"in_flight=N, timeout=TIME, and attempts=N with dead_letter=LOG, on one line; or default";

static int parse_count(const struct pair *pair, uint32_t most, uint32_t *count, struct clog_error *err)
{
	uint64_t value = 0;
	size_t digits = 0;
	while (digits < pair->value_size && value <= most && pair->value[digits] >= '0' && pair->value[digits] <= '9')
		value = value * 10 + (uint64_t)(pair->value[digits++] - '0');
	*count = (uint32_t)value;
	if (digits < pair->value_size || value == 0 || value > most)
		return clog_error_set(err, -EINVAL, "%.*s= takes a number from 1 to %u", (int)pair->key_size, pair->key,
		                      most);
	return 0;
}

static int parse_value(struct delivery *delivery, enum key key, const struct pair *pair, struct clog_error *err)
{
	struct clog_error reason = {0};
	switch (key) {
	case IN_FLIGHT:
		return parse_count(pair, SERVICE_IN_FLIGHT_MAX, &delivery->settings.in_flight, err);
	case ATTEMPTS:
		return parse_count(pair, UINT32_MAX, &delivery->settings.attempts, err);
	case TIMEOUT:
		if (pair->value_size == 4 && strncasecmp(pair->value, "none", 4) == 0)
			return 0;
		if (service_parse_time(pair->value, pair->value_size, &delivery->settings.timeout_ns, &reason) != 0)
			return clog_error_set(err, -EINVAL, "timeout=: %s", reason.text);
		return 0;
	default:
		if (pair->value_size == 0 || pair->value_size >= sizeof delivery->dead_letter)
			return clog_error_set(err, -EINVAL, "dead_letter= takes the name of a log");
		memcpy(delivery->dead_letter, pair->value, pair->value_size);
		return 0;
	}
}

int delivery_parse(struct delivery *delivery, const char *text, struct clog_error *err)
{
	bool given[KEY_COUNT] = {0};
	*delivery = (struct delivery){0};
	if (pairs_is_word(text, "default"))
		return 0;
	do {
		struct pair pair;
		enum key key = pairs_next(&text, &pair) ? IN_FLIGHT : KEY_COUNT;
		while (key < KEY_COUNT && !pairs_has_key(&pair, keys[key]))
			key++;
		if (key == KEY_COUNT)
			return clog_error_set(err, -EINVAL, "no setting begins at '%.32s'", pair.key);
		if (given[key])
			return clog_error_set(err, -EINVAL, "%s= is there twice", keys[key]);
		given[key] = true;
		const int rc = parse_value(delivery, key, &pair, err);
		if (rc != 0)
			return rc;
	} while (*text != '\0');
	if (given[ATTEMPTS] != given[DEAD_LETTER])
		return clog_error_set(err, -EINVAL, "attempts= and dead_letter= go together");
	return 0;
}

void delivery_print(const struct delivery *delivery, char text[static DELIVERY_TEXT_SIZE])
{
	const struct service_delivery *settings = &delivery->settings;
	size_t size = (size_t)snprintf(text, DELIVERY_TEXT_SIZE, "in_flight=%u",
	                               settings->in_flight != 0 ? settings->in_flight : 1);
	if (settings->timeout_ns != 0)
		size += retention_print_time(text + size, DELIVERY_TEXT_SIZE - size, " timeout", settings->timeout_ns);
	if (settings->attempts != 0)
		snprintf(text + size, DELIVERY_TEXT_SIZE - size, " attempts=%u dead_letter=%s", settings->attempts,
		         delivery->dead_letter[0] != '\0' ? delivery->dead_letter : "?");
}
