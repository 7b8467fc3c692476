/* acl_text: an access list as people and their programs save it. */
#ifndef CLOG_BASE_AUTH_ACL_TEXT_H
#define CLOG_BASE_AUTH_ACL_TEXT_H

#include <stdbool.h>
#include <stddef.h>

/* Whether a text begins as one in UTF-16 does: with its byte-order mark, or two characters of ASCII. */
bool acl_text_is_utf16(const char *text, size_t size);

#endif
