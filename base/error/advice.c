#include "base/error/advice.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

int clog_error_advise(struct clog_error *err, int code, const char *advice)
{
	if (code == 0 || err == NULL || advice == NULL || strstr(err->text, "; ") != NULL)
		return code;
	const size_t size = strlen(err->text);
	snprintf(err->text + size, sizeof err->text - size, "; %s", advice);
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
