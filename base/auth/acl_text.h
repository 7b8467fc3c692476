/* acl_text: access lists as editors and spreadsheets save them. */
#ifndef CLOG_BASE_AUTH_ACL_TEXT_H
#define CLOG_BASE_AUTH_ACL_TEXT_H

#include <stdbool.h>
#include <stddef.h>

/* Whether a text looks like UTF-16: it begins with a byte-order mark, or with two ASCII characters in that encoding. */
bool acl_text_is_utf16(const char *text, size_t size);

#endif
