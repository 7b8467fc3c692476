#include "net/http/protocol/http_condition.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <time.h>

void http_date_write(int64_t time_s, char text[HTTP_DATE_SIZE])
{
	const time_t seconds = (time_t)time_s;
	struct tm parts;
	gmtime_r(&seconds, &parts);
	strftime(text, HTTP_DATE_SIZE, "%a, %d %b %Y %H:%M:%S GMT", &parts);
}

int http_date_read(const char *text, int64_t *time_s)
{
	static const char *const forms[] = {"%a, %d %b %Y %H:%M:%S GMT", "%a, %d-%b-%y %H:%M:%S GMT",
	                                    "%a %b %d %H:%M:%S %Y"};
	for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
		struct tm parts = {0};
		const char *const end = strptime(text, forms[i], &parts);
		if (end == NULL || *end != '\0')
			continue;
		*time_s = timegm(&parts);
		return 0;
	}
	return -EINVAL;
}

static bool is_given(const char *text)
{
	return text != NULL && text[0] != '\0';
}

/* Whether a header's list of ETags contains `tag`. Tags have no inner quotes, so a substring match is a whole tag. With
 * `strong`, weak tags (W/) do not count. */
static bool lists(const char *list, const char *tag, bool strong)
{
	for (const char *at = list; tag != NULL && (at = strstr(at, tag)) != NULL; at++)
		if (!strong || at < list + 2 || strncmp(at - 2, "W/", 2) != 0)
			return true;
	return false;
}

static bool has(const char *list, const struct http_state *state, bool strong)
{
	return strcmp(list, "*") == 0 ? state->exists
	                              : lists(list, state->tag, strong) || lists(list, state->other_tag, strong);
}

/* Returns 1 if the resource changed after `date`, -1 if not, and 0 if either time is missing or invalid. */
static int compare(const char *date, const struct http_state *state)
{
	int64_t time_s;
	if (!is_given(date) || state->modified_s == 0 || http_date_read(date, &time_s) != 0)
		return 0;
	return state->modified_s > time_s ? 1 : -1;
}

int http_condition_judge(const struct http_condition *condition, const struct http_state *state, bool reads)
{
	/* Evaluate the headers in the order of RFC 9110, section 13.2.2. */
	if (is_given(condition->match) ? !has(condition->match, state, true)
	                               : compare(condition->unmodified_since, state) > 0)
		return 412;
	if (is_given(condition->none_match))
		return !has(condition->none_match, state, false) ? 0 : reads ? 304 : 412;
	return reads && compare(condition->modified_since, state) < 0 ? 304 : 0;
}
