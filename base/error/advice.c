#include "base/error/advice.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

int clog_error_advise(struct clog_error *err, int code, const char *advice)
{
	if (code == 0 || err == NULL || advice == NULL || err->has_advice)
		return code;
	clog_error_wrap(err, err, "%s; %s", err->text, advice);
	err->has_advice = true;
	return code;
}

int clog_error_advised(struct clog_error *err, int code, const char *format, ...)
{
	if (err == NULL)
		return code;
	*err = (struct clog_error){.code = code, .has_advice = true};
	va_list args;
	va_start(args, format);
	(void)vsnprintf(err->text, sizeof err->text, format, args);
	va_end(args);
	return code;
}

int clog_error_advise_folder(struct clog_error *err, int code)
{
	switch (code) {
	case -ENOENT:
		return clog_error_advise(err, code, "check the path, or create its parent with 'mkdir -p'");
	case -ENOTDIR:
		return clog_error_advise(err, code, "specify a folder, not a file");
	case -EACCES:
		return clog_error_advise(err, code,
		                         "run as the folder's owner, or choose one that this user can write to");
	case -EPERM:
	case -EROFS:
		return clog_error_advise(err, code,
		                         "choose a folder that is not read-only or immutable (see 'lsattr -d')");
	case -EBUSY:
	case -ENOTEMPTY:
		return clog_error_advise(err, code, "choose another folder, which must be empty or new");
	default:
		return code;
	}
}
