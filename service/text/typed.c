#include "service/text/typed.h"

#include "base/error/error.h"

#include <ctype.h>
#include <string.h>

#define BLANKS " \t\r\n"
#define DIGITS "0123456789"
#define GROUP_SIZE 3u /* digits */

void service_typed_clean(char *text)
{
	for (char *at = text; *at != '\0'; at++) {
		if (*at == '#' && (at == text || strchr(BLANKS, at[-1]) != NULL))
			memset(at, ' ', strcspn(at, "\r\n"));
		else if ((*at == ',' || *at == ';') && !isdigit((unsigned char)at[1 + strspn(at + 1, BLANKS)]))
			*at = ' ';
	}
}

bool service_typed_is_ambiguous(const char *text, struct clog_error *warning)
{
	for (const char *at = text; *(at += strcspn(at, DIGITS "#")) != '\0'; at += strspn(at, DIGITS)) {
		if (*at == '#') {
			at += strcspn(at, "\r\n");
			continue;
		}
		const size_t whole = strspn(at, DIGITS);
		if (*at == '0' || whole > GROUP_SIZE || at[whole] != '.' ||
		    strspn(at + whole + 1, DIGITS) != GROUP_SIZE)
			continue;
		const char *const group = at + whole + 1;
		int decimals = GROUP_SIZE;
		while (decimals > 0 && group[decimals - 1] == '0')
			decimals--;
		clog_error_set(warning, 0,
		               "'%.*s' is ambiguous and was read as the decimal number %.*s%s%.*s; if the dot is a "
		               "thousands separator, write %.*s%.3s",
		               (int)(whole + 1 + GROUP_SIZE), at, (int)whole, at, decimals > 0 ? "." : "", decimals,
		               group, (int)whole, at, group);
		return true;
	}
	return false;
}
