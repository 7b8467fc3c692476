#include "base/trace/libcurl.h"

#include "base/error/error.h"

#include <dlfcn.h>
#include <errno.h>
#include <stddef.h>
#include <string.h>

#define ROW(name) {"curl_" #name, offsetof(struct libcurl, name)},

struct libcurl libcurl;

int libcurl_load(struct clog_error *err)
{
	static const struct {
		const char *name;
		size_t position;
	} functions[] = {LIBCURL_FUNCTIONS(ROW)};
	void *library = dlopen("libcurl.so.4", RTLD_NOW);
	for (size_t i = 0; i < sizeof functions / sizeof functions[0]; i++) {
		void *function = library == NULL ? NULL : dlsym(library, functions[i].name);
		if (function == NULL)
			return clog_error_set(err, -ELIBACC, "tracing needs libcurl 7.87 or later: %s", dlerror());
		memcpy((char *)&libcurl + functions[i].position, &function, sizeof function);
	}
	return 0;
}
