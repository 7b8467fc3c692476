#include "base/error/error.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The arguments may point into err, so the text is built elsewhere first. */
__attribute__((format(printf, 3, 0))) static int fill(struct clog_error *err, struct clog_error made,
                                                      const char *format, va_list args)
{
	if (err != NULL) {
		vsnprintf(made.text, sizeof made.text, format, args);
		*err = made;
	}
	return made.code;
}

int clog_error_set(struct clog_error *err, int code, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	fill(err, (struct clog_error){.code = code}, format, args);
	va_end(args);
	return code;
}

int clog_error_as(struct clog_error *err, enum refusal refusal, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	const int code = fill(err, (struct clog_error){.code = refusal_row(refusal)->code, .refusal = refusal}, format,
	                      args);
	va_end(args);
	return code;
}

int clog_error_refuse(struct clog_error *err, enum refusal refusal)
{
	return clog_error_as(err, refusal, "%s", refusal_row(refusal)->sentence);
}

int clog_error_usual(struct clog_error *err, int code)
{
	const enum refusal usual = refusal_of(code)->refusal;
	return usual != REFUSAL_NONE ? clog_error_refuse(err, usual) : clog_error_set(err, code, "%s", strerror(-code));
}

int clog_error_name(struct clog_error *err, int code, enum refusal refusal)
{
	if (err != NULL && code != 0) {
		err->code = code;
		err->refusal = refusal;
	}
	return code;
}

int clog_error_wrap(struct clog_error *err, const struct clog_error *cause, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	const int code = fill(err, *cause, format, args);
	va_end(args);
	return code;
}

enum refusal clog_error_refusal(const struct clog_error *err)
{
	return err->refusal != REFUSAL_NONE ? err->refusal : refusal_of(err->code)->refusal;
}

enum refusal clog_error_of_path(int code)
{
	switch (code) {
	case -ENOENT:
		return REFUSAL_NO_SUCH_PATH;
	case -EISDIR:
		return REFUSAL_IS_A_FOLDER;
	case -ENOTDIR:
		return REFUSAL_NOT_A_FOLDER;
	case -EACCES:
		return REFUSAL_FILE_DENIED;
	default:
		return REFUSAL_NONE;
	}
}

int clog_error_path(struct clog_error *err, int code, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	fill(err, (struct clog_error){.code = code, .refusal = clog_error_of_path(code)}, format, args);
	va_end(args);
	return err != NULL ? clog_error_wrap(err, err, "%s: %s", err->text, strerror(-code)) : code;
}
