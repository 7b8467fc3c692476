#include "fs/files/xattr.h"

#include "service/text/attribute_text.h"

#include <assert.h>
#include <errno.h>
#include <linux/limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY "user.clog.key"
#define TIME "user.clog.producer_time"
#define NULL_VALUE "user.clog.null"
#define NEWLINE "user.clog.newline"
#define HEADER "user.clog.header"
#define ESCAPED_MAX 224 /* limit on the bytes of an escaped header name within an xattr's name */
#define ENTRIES_MAX (4 + 2 * SERVICE_HEADERS_MAX)

static_assert(sizeof HEADER "." + ESCAPED_MAX + sizeof ";64;null" <= XATTR_NAME_MAX, "every name fits");
static_assert((ENTRIES_MAX + 4) * (XATTR_NAME_MAX + 1) <= XATTR_LIST_MAX, "every list fits");
static_assert(SERVICE_ATTRIBUTES_SIZE_MAX <= XATTR_SIZE_MAX, "every value fits");

/* All extended attributes of a record, in listing order. The values point into the record's encoded attributes. */
struct entries {
	unsigned count;
	char time[SERVICE_TIME_TEXT_SIZE];
	struct entry {
		char name[XATTR_NAME_MAX + 1];
		struct service_bytes value;
	} at[ENTRIES_MAX];
};

static void add(struct entries *entries, const char *name, const char *suffix, struct service_bytes value)
{
	struct entry *entry = &entries->at[entries->count++];
	stpcpy(stpcpy(entry->name, name), suffix);
	entry->value = value;
}

/* Counts the headers up to and including headers[index] that have its name. */
static unsigned occurrence(const struct service_header *headers, uint32_t index)
{
	const struct service_bytes name = headers[index].name;
	unsigned count = 0;
	for (uint32_t i = 0; i <= index; i++)
		count += headers[i].name.size == name.size && memcmp(headers[i].name.data, name.data, name.size) == 0;
	return count;
}

/* Adds a record's header as an xattr. Escaping removes semicolons, so no header's name can imitate a ";" suffix. */
static void add_header(struct entries *entries, const struct service_header *headers, uint32_t index)
{
	char name[XATTR_NAME_MAX + 1], escaped[ESCAPED_MAX + 1];
	const unsigned nth = occurrence(headers, index);
	if (service_escape(headers[index].name, escaped, sizeof escaped) < 0) {
		snprintf(name, sizeof name, HEADER ";%u", index + 1);
		add(entries, name, ";name", headers[index].name);
	} else if (nth > 1) {
		snprintf(name, sizeof name, HEADER ".%s;%u", escaped, nth);
	} else {
		snprintf(name, sizeof name, HEADER ".%s", escaped);
	}
	add(entries, name, headers[index].value.data == NULL ? ";null" : "", headers[index].value);
}

static int gather(struct entries *entries, struct service_bytes encoded)
{
	static const struct service_bytes yes = {"true", 4};
	struct service_attributes attributes;
	entries->count = 0;
	if (service_attributes_decode(&attributes, encoded) != 0)
		return -EIO;
	if (attributes.key.data != NULL)
		add(entries, KEY, "", attributes.key);
	if (attributes.time_ns != 0) {
		service_time_print(attributes.time_ns, entries->time);
		add(entries, TIME, "", (struct service_bytes){entries->time, (uint32_t)strlen(entries->time)});
	}
	if (attributes.null)
		add(entries, NULL_VALUE, "", yes);
	if (attributes.newline)
		add(entries, NEWLINE, "", yes);
	for (uint32_t i = 0; i < attributes.header_count; i++)
		add_header(entries, attributes.headers, i);
	return 0;
}

bool xattr_is_possible(const char *name)
{
	return strcmp(name, KEY) == 0 || strcmp(name, TIME) == 0 || strcmp(name, NULL_VALUE) == 0 ||
	       strcmp(name, NEWLINE) == 0 || strncmp(name, HEADER, strlen(HEADER)) == 0;
}

void xattr_reply(fuse_req_t req, struct service_bytes attributes, const char *name, size_t size)
{
	struct entries entries;
	const int rc = gather(&entries, attributes);
	for (unsigned i = 0; i < entries.count; i++) {
		if (strcmp(entries.at[i].name, name) == 0) {
			reply_xattr(req, entries.at[i].value.data, entries.at[i].value.size, size);
			return;
		}
	}
	reply_error(req, rc != 0 ? rc : -ENODATA);
}

void xattr_reply_list(fuse_req_t req, struct service_bytes own, struct service_bytes attributes, size_t size)
{
	struct entries entries;
	const int rc = gather(&entries, attributes);
	char *const list = rc == 0 ? malloc(own.size + entries.count * sizeof entries.at[0].name) : NULL;
	if (list == NULL) {
		reply_error(req, rc != 0 ? rc : -ENOMEM);
		return;
	}
	char *end = mempcpy(list, own.data, own.size);
	for (unsigned i = 0; i < entries.count; i++)
		end = stpcpy(end, entries.at[i].name) + 1;
	reply_xattr(req, list, (size_t)(end - list), size);
	free(list);
}
