#include "service/readers/letters.h"

#include "base/json_out/json_out.h"
#include "service/readers/readers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A dead letter's headers, the most important first, since a record may have room for only some of them. */
enum label { WAS_DUE, LOG, READER, OFFSET, ATTEMPTS, REASON, LABELS };
static const char *const names[LABELS] = {"clog.was_due", "clog.log",      "clog.reader",
                                          "clog.offset",  "clog.attempts", "clog.reason"};

static struct service_bytes bytes_of(const char *text)
{
	return (struct service_bytes){text, (uint32_t)strlen(text)};
}

static bool equals(struct service_bytes bytes, const char *text)
{
	return bytes.data != NULL && bytes.size == strlen(text) && memcmp(bytes.data, text, bytes.size) == 0;
}

/* Which of a dead letter's headers this is, or LABELS for any other header. */
static enum label label_of(const struct service_header *header)
{
	enum label label = WAS_DUE;
	while (label < LABELS && !equals(header->name, names[label]))
		label++;
	return label;
}

void service_letter_unlabel(struct service_attributes *attributes)
{
	uint32_t count = 0;
	for (uint32_t i = 0; i < attributes->header_count; i++)
		if (label_of(&attributes->headers[i]) == LABELS)
			attributes->headers[count++] = attributes->headers[i];
	attributes->header_count = count;
}

void service_letter_label(struct service_attributes *attributes, struct service_letter *letter)
{
	const struct service_due due = {.absolute = true, .ns = letter->due_ns};
	const char *const values[LABELS] = {due.ns != 0 ? service_due_text(&due, letter->due_text) : NULL,
	                                    letter->log,
	                                    letter->reader,
	                                    letter->offset_text,
	                                    letter->attempts_text,
	                                    letter->reason};
	snprintf(letter->offset_text, sizeof letter->offset_text, "%" PRIu64, letter->offset);
	snprintf(letter->attempts_text, sizeof letter->attempts_text, "%" PRIu32, letter->attempts);
	service_letter_unlabel(attributes);
	service_due_remove(attributes);
	for (enum label label = WAS_DUE; label < LABELS; label++) {
		if (values[label] == NULL || values[label][0] == '\0')
			continue;
		if (service_attributes_add(attributes, bytes_of(names[label]), bytes_of(values[label])) == 0 &&
		    service_attributes_size(attributes) < 0)
			attributes->header_count--;
	}
}

#define KEY_HEADER "clog.key"

int service_letter_hide_key(struct service_attributes *attributes)
{
	const int rc = service_attributes_add(attributes, bytes_of(KEY_HEADER), attributes->key);
	attributes->key = (struct service_bytes){0};
	return rc == 0 && service_attributes_size(attributes) >= 0 ? 0 : -E2BIG;
}

void service_letter_restore_key(struct service_attributes *attributes)
{
	const uint32_t count = attributes->header_count;
	if (attributes->key.data == NULL && count > 0 && equals(attributes->headers[count - 1].name, KEY_HEADER))
		attributes->key = attributes->headers[--attributes->header_count].value;
}

/* The value of the last header with that label; empty if there is none. */
static struct service_bytes find_label(const struct service_attributes *attributes, enum label label)
{
	for (uint32_t i = attributes->header_count; i-- > 0;)
		if (label_of(&attributes->headers[i]) == label)
			return attributes->headers[i].value;
	return (struct service_bytes){0};
}

bool service_letter_revive(struct service_attributes *attributes, uint64_t now_ns)
{
	const struct service_bytes date = find_label(attributes, WAS_DUE);
	struct service_due due;
	service_letter_restore_key(attributes);
	service_letter_unlabel(attributes);
	service_due_remove(attributes); /* an older version leaves the due time in a letter */
	if (date.data == NULL || service_attributes_add(attributes, bytes_of(SERVICE_DUE_HEADER), date) != 0)
		return false;
	const bool waits = service_due_read(&due, attributes, now_ns, NULL) == 1 && due.absolute && due.ns > now_ns;
	attributes->header_count -= !waits;
	return waits;
}

bool service_letter_offset(const struct service_attributes *attributes, uint64_t *offset)
{
	const struct service_bytes text = find_label(attributes, OFFSET);
	*offset = 0;
	for (uint32_t i = 0; i < text.size; i++) {
		const unsigned digit = ((const unsigned char *)text.data)[i] - (unsigned)'0';
		if (digit > 9 || *offset >= UINT64_MAX / 10)
			return false;
		*offset = *offset * 10 + digit;
	}
	return text.size > 0;
}

enum service_letter_owner service_letter_owner(const struct service_attributes *attributes, const char *log,
                                               const char *reader)
{
	const char *const own[] = {[LOG] = log, [READER] = reader};
	bool named[] = {[LOG] = false, [READER] = false};
	for (uint32_t i = 0; i < attributes->header_count; i++) {
		const enum label label = label_of(&attributes->headers[i]);
		if (label != LOG && label != READER)
			continue;
		if (!equals(attributes->headers[i].value, own[label]))
			return SERVICE_LETTER_FOREIGN;
		named[label] = true;
	}
	return named[LOG] && named[READER] ? SERVICE_LETTER_OWN : SERVICE_LETTER_UNLABELLED;
}

/* ---- Redriving ---- */

int service_redrive_source(struct service *service, const struct service_command *command, uint32_t *log)
{
	struct service_reader reader;
	const bool own = command->redrive->from == SERVICE_REDRIVE_OWN;
	const int rc = service_reader(service, command->reader, &reader);
	if (rc != 0)
		return rc;
	if (own && reader.delivery.attempts == 0)
		return -ENOENT;
	*log = own ? reader.delivery.dead_letter : command->redrive->from;
	return *log == command->log ? -EINVAL : 0;
}

void service_redrive_json(struct json_out *json, const struct service_redrive *redrive)
{
	json_out_object(json, NULL);
	json_out_number(json, "sent", redrive->sent);
	json_out_number(json, "foreign", redrive->foreign);
	json_out_number(json, "unlabelled", redrive->unlabelled);
	json_out_number(json, "damaged", redrive->damaged);
	json_out_number(json, "outdated", redrive->outdated);
	json_out_end(json);
}
