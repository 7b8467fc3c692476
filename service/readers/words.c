#include "service/readers/words.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "service/service.h"
#include "service/text/printable.h"

#include <errno.h>
#include <string.h>

/* The bytes of a text that are not read yet. */
struct text {
	const char *at, *end;
};

static bool is_blank(char letter)
{
	return letter == ' ' || (letter >= '\t' && letter <= '\r');
}

/* Removes the next word from the text and returns it. At the end of the text it returns an empty word. */
static struct text take_word(struct text *text)
{
	while (text->at < text->end && is_blank(*text->at))
		text->at++;
	const char *const begin = text->at;
	while (text->at < text->end && !is_blank(*text->at))
		text->at++;
	return (struct text){begin, text->at};
}

static size_t size_of(struct text text)
{
	return (size_t)(text.end - text.at);
}

static bool equals(struct text text, const char *word)
{
	return size_of(text) == strlen(word) && memcmp(text.at, word, size_of(text)) == 0;
}

static int read_pause(struct text time, uint64_t *pause_ns, struct clog_error *err)
{
	struct clog_error cause = {0};
	if (size_of(time) == 0 || equals(time, "later"))
		return 0;
	if (!equals(time, "0") && service_parse_time(time.at, size_of(time), pause_ns, &cause) != 0)
		return clog_error_set(err, -EINVAL,
		                      "invalid delay after 'retry' (use 'retry 30s' or 'retry later'): %s", cause.text);
	*pause_ns += *pause_ns == 0;
	return 0;
}

static int read_release(struct text time, uint64_t *pause_ns, struct clog_error *err)
{
	struct clog_error cause = {0};
	if (size_of(time) == 0 || equals(time, "0") ||
	    service_parse_time(time.at, size_of(time), pause_ns, &cause) == 0)
		return 0;
	return clog_error_set(err, -EINVAL, "invalid delay after 'release' (as in 'release 10m'): %s", cause.text);
}

const char *const service_word_names[] = {[SERVICE_WORD_OK] = "ok",
                                          [SERVICE_WORD_WORKING] = "working",
                                          [SERVICE_WORD_RELEASE] = "release",
                                          [SERVICE_WORD_RETRY] = "retry",
                                          [SERVICE_WORD_FAIL] = "fail"};

int service_word_parse(struct service_word *word, const char *text, size_t size, struct clog_error *err)
{
	const char *const *const names = service_word_names;
	struct text rest = {text, text + size};
	const struct text name = take_word(&rest);
	*word = (struct service_word){.kind = SERVICE_WORD_OK};
	while (word->kind < SERVICE_WORD_FAIL && !equals(name, names[word->kind]))
		word->kind++;
	if (!equals(name, names[word->kind]))
		return clog_error_set(err, -EINVAL, "unknown reply from the worker: expected " SERVICE_WORDS_SYNTAX);
	const bool has_reason = word->kind != SERVICE_WORD_OK && word->kind != SERVICE_WORD_WORKING;
	if (!has_reason && size_of(take_word(&rest)) != 0)
		return clog_error_set(err, -EINVAL, "unexpected text after '%s'", names[word->kind]);
	int rc = 0;
	if (word->kind == SERVICE_WORD_RETRY)
		rc = read_pause(take_word(&rest), &word->pause_ns, err);
	else if (word->kind == SERVICE_WORD_RELEASE)
		rc = read_release(take_word(&rest), &word->pause_ns, err);
	service_failure_copy(word->reason, rest.at, size_of(rest));
	return rc;
}

void service_failure_copy(char reason[SERVICE_FAILURE_SIZE], const void *text, size_t size)
{
	const unsigned char *const bytes = text;
	size_t used = 0;
	bool gap = false;
	for (size_t at = 0, step; at < size; at += step) {
		uint32_t character = 0;
		const size_t valid = parse_utf8(bytes + at, size - at, &character);
		step = valid == 0 ? 1 : valid;
		if (valid != 0 && (character == ' ' || !service_character_is_printable(character))) {
			gap = used > 0;
			continue;
		}
		if (used + gap + step >= SERVICE_FAILURE_SIZE)
			break;
		if (gap)
			reason[used++] = ' ';
		memcpy(reason + used, valid == 0 ? (const unsigned char *)"?" : bytes + at, step);
		used += step;
		gap = false;
	}
	reason[used] = '\0';
}
