#include "cmd/tool/clog.h"

#include "base/error/error.h"

#include <errno.h>
#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>

const char *clog_command = "";

void clog_say(struct clog_error *err)
{
	/* A path may have control bytes, and so may what somebody else said. */
	for (char *byte = err->text; *byte != '\0'; byte++)
		if ((unsigned char)*byte < ' ' || *byte == 0x7f)
			*byte = '?';
	fprintf(stderr, "clog: %s\n", err->text);
}

int clog_refuse(struct clog_error *err, const char *format, ...)
{
	char sentence[CLOG_ERROR_TEXT_SIZE];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(sentence, sizeof sentence, format, arguments);
	va_end(arguments);
	clog_error_set(err, -EINVAL, "%s; see clog help%s%s", sentence, clog_command[0] != '\0' ? " " : "",
	               clog_command);
	return CLOG_USAGE;
}

int clog_refuse_option(int found, char *const argv[], struct clog_error *err)
{
	const char *const word = argv[optind - 1];
	if (found == ':')
		clog_error_set(err, -EINVAL, "%s needs a value", word);
	else
		clog_refuse(err, "'%s' is not an option here", word);
	return CLOG_USAGE;
}
