/* libcurl is loaded only when tracing starts, because it needs 26 libraries that clogd has no other use for. */
#ifndef CLOG_BASE_TRACE_LIBCURL_H
#define CLOG_BASE_TRACE_LIBCURL_H

#include <curl/curl.h>

struct clog_error;

/* The functions that are used, without their prefix "curl_". */
/* clang-format off */
#define LIBCURL_FUNCTIONS(ROW)                                                                                         \
	ROW(easy_cleanup) ROW(easy_getinfo) ROW(easy_init) ROW(easy_setopt) ROW(easy_strerror)                         \
	ROW(global_cleanup) ROW(global_init) ROW(slist_append) ROW(slist_free_all) ROW(version_info)                   \
	ROW(multi_add_handle) ROW(multi_assign) ROW(multi_cleanup) ROW(multi_info_read) ROW(multi_init)                \
	ROW(multi_remove_handle) ROW(multi_setopt) ROW(multi_socket_action)
/* clang-format on */
#define LIBCURL_FIELD(name) typeof(curl_##name) *(name);

/* Valid after libcurl_load has succeeded. */
extern struct libcurl {
	LIBCURL_FUNCTIONS(LIBCURL_FIELD)
} libcurl;

/* Loads libcurl for the rest of the process's life. Fails with -ELIBACC and a message. Blocks. */
int libcurl_load(struct clog_error *err);

#endif
