#include "service/reader_text.h"

#include "base/error/error.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define BLANKS " \t\r\n"
#define MS_NS UINT64_C(1000000)
#define SECOND_NS UINT64_C(1000000000)

enum key { IN_FLIGHT, TIMEOUT, ATTEMPTS, DEAD_LETTER, KEYS };
static const char *const keys[KEYS] = {"in_flight", "timeout", "attempts", "dead_letter"};

/* ---- Parsing ---- */

/* Bytes of a text. */
struct span {
	const char *at;
	size_t size;
};

static bool is_word(struct span span, const char *word)
{
	return span.size == strlen(word) && strncasecmp(span.at, word, span.size) == 0;
}

/* Takes the words up to the next key: a time may have blanks. */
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

static int read_count(enum key key, struct span value, uint32_t most, uint32_t *count, struct clog_error *err)
{
	const bool digits = value.size > 0 && strspn(value.at, "0123456789") >= value.size;
	uint64_t number = 0;
	for (size_t i = 0; digits && i < value.size && number <= most; i++)
		number = 10 * number + (uint64_t)(value.at[i] - '0');
	if (!digits || number == 0 || number > most)
		return clog_error_set(err, -EINVAL, "%s= takes a number from 1 to %" PRIu32, keys[key], most);
	*count = (uint32_t)number;
	return 0;
}

static int read_timeout(struct span value, uint64_t *timeout_ns, struct clog_error *err)
{
	struct clog_error reason = {0};
	if (is_word(value, "none") || is_word(value, "0"))
		return 0;
	if (service_parse_time(value.at, value.size, timeout_ns, &reason) != 0)
		return clog_error_set(err, -EINVAL, "timeout=: %s", reason.text);
	return *timeout_ns == 0 || *timeout_ns >= MS_NS ? 0 : clog_error_set(err, -EINVAL, "timeout= is below 1ms");
}

static int read_name(struct span value, char name[SERVICE_LOG_NAME_SIZE], struct clog_error *err)
{
	const char *const flaw = service_log_name_flaw(value.at, value.size);
	snprintf(name, SERVICE_LOG_NAME_SIZE, "%.*s", (int)value.size, value.at);
	if (flaw != NULL && strcmp(name, SERVICE_DEFAULT_LOG_NAME) != 0)
		return clog_error_set(err, -EINVAL, "dead_letter=: %s", flaw);
	return 0;
}

int service_delivery_parse(struct service_delivery *delivery, char dead_letter[SERVICE_LOG_NAME_SIZE], const char *text,
                           struct clog_error *err)
{
	bool seen[KEYS] = {false};
	*delivery = (struct service_delivery){0};
	dead_letter[0] = '\0';
	if (is_word(take_value(&(const char *){text}), "default") && strchr(text, '=') == NULL)
		return 0;
	text += strspn(text, BLANKS);
	do {
		const struct span name = {text, strcspn(text, BLANKS "=")};
		enum key key = IN_FLIGHT;
		while (key < KEYS && !is_word(name, keys[key]))
			key++;
		text += name.size + strspn(text + name.size, BLANKS);
		if (key == KEYS || *text++ != '=')
			return clog_error_set(err, -EINVAL, "no setting begins at '%.32s'", name.at);
		if (seen[key])
			return clog_error_set(err, -EINVAL, "%s= is there twice", keys[key]);
		seen[key] = true;
		const struct span value = take_value(&text);
		const int rc = key == IN_FLIGHT
		                       ? read_count(key, value, SERVICE_IN_FLIGHT_MAX, &delivery->in_flight, err)
		               : key == ATTEMPTS ? read_count(key, value, UINT32_MAX, &delivery->attempts, err)
		               : key == TIMEOUT  ? read_timeout(value, &delivery->timeout_ns, err)
		                                 : read_name(value, dead_letter, err);
		if (rc != 0)
			return rc;
	} while (*text != '\0');
	if (seen[ATTEMPTS] != seen[DEAD_LETTER])
		return clog_error_set(err, -EINVAL, "attempts= and dead_letter= go together");
	return 0;
}

/* ---- Printing. The names of logs, readers and members need no escaping. ---- */

static uint32_t in_flight(const struct service_delivery *delivery)
{
	return delivery->in_flight > 1 ? delivery->in_flight : 1;
}

size_t service_delivery_print(const struct service_delivery *delivery, const char *dead_letter,
                              char text[SERVICE_READER_TEXT_SIZE])
{
	static const char *const units[] = {"ns", "us", "ms", "s", "m", "h", "d"};
	static const unsigned steps[] = {1000, 1000, 1000, 60, 60, 24};
	char timeout[40] = "", attempts[SERVICE_LOG_NAME_SIZE + 48] = "";
	uint64_t amount = delivery->timeout_ns;
	size_t unit = 0;
	while (unit < sizeof steps / sizeof steps[0] && amount % steps[unit] == 0)
		amount /= steps[unit++];
	if (amount != 0)
		snprintf(timeout, sizeof timeout, " timeout=%" PRIu64 "%s", amount, units[unit]);
	if (delivery->attempts != 0)
		snprintf(attempts, sizeof attempts, " attempts=%" PRIu32 " dead_letter=%.255s", delivery->attempts,
		         dead_letter[0] != '\0' ? dead_letter : "?");
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE, "in_flight=%" PRIu32 "%s%s", in_flight(delivery),
	                        timeout, attempts);
}

size_t service_delivery_json(const struct service_delivery *delivery, const char *dead_letter,
                             char text[SERVICE_READER_TEXT_SIZE])
{
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE,
	                        "{\"in_flight\":%" PRIu32 ",\"timeout_ms\":%" PRIu64 ",\"attempts\":%" PRIu32
	                        ",\"dead_letter\":\"%.255s\"}",
	                        in_flight(delivery), delivery->timeout_ns / MS_NS, delivery->attempts, dead_letter);
}

size_t service_reader_json(const struct service_log *log, const struct service_reader *shown,
                           char text[SERVICE_READER_TEXT_SIZE])
{
	const struct service_reader reader = *shown; /* as the flags' macro names it */
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE,
	                        "{\"name\":\"%s\",\"offset\":%" PRIu64
	                        ",\"lag\":%" PRIu64 SERVICE_READER_FLAGS(SERVICE_FLAG_JSON) ",\"skipped\":%" PRIu64 "}",
	                        reader.name, reader.offset,
	                        service_reader_lag(log, &reader) SERVICE_READER_FLAGS(SERVICE_FLAG_JSON_VALUE),
	                        reader.skipped);
}

/* The words of a holder. */
struct holder_words {
	char member[SERVICE_NAME_SIZE], worker[SERVICE_NAME_SIZE], since[32];
};

static struct holder_words words_of(struct service *service, const struct service_holder *holder)
{
	struct holder_words words = {0};
	struct service_member members[SERVICE_MEMBERS_MAX];
	const time_t since_s = (time_t)(holder->since_ns / SECOND_NS);
	struct tm since;
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	snprintf(words.member, sizeof words.member, "%" PRIu64, holder->member);
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++)
		if (members[i].id == holder->member)
			memcpy(words.member, members[i].name, sizeof words.member);
	/* A token's subject may have any characters. */
	for (size_t i = 0; i < sizeof words.worker - 1 && holder->worker.name[i] != '\0'; i++) {
		const char letter = holder->worker.name[i];
		words.worker[i] = (char)(letter > ' ' && letter <= '~' && letter != '"' && letter != '\\' ? letter
		                                                                                          : '?');
	}
	strftime(words.since, sizeof words.since, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&since_s, &since));
	return words;
}

size_t service_holder_print(struct service *service, const struct service_holder *holder,
                            char text[SERVICE_READER_TEXT_SIZE])
{
	const struct holder_words words = words_of(service, holder);
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE,
	                        "%s=%" PRIu64 " attempt=%" PRIu32 " member=%s pid=%" PRIu32 " since=%s worker=%s",
	                        holder->whole ? "reader" : "offset", holder->offset, holder->attempt, words.member,
	                        holder->worker.pid, words.since, words.worker);
}

size_t service_holder_json(struct service *service, const struct service_holder *holder,
                           char text[SERVICE_READER_TEXT_SIZE])
{
	const struct holder_words words = words_of(service, holder);
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE,
	                        "{\"offset\":%" PRIu64 ",\"attempt\":%" PRIu32
	                        ",\"member\":\"%s\",\"worker\":\"%s\",\"pid\":%" PRIu32 ",\"since\":\"%s\"}",
	                        holder->offset, holder->attempt, words.member, words.worker, holder->worker.pid,
	                        words.since);
}
