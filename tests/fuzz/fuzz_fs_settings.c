/* Any text as a retention and as a delivery: one that is taken is printed so that it means the same again.
 * And as offsets to skip, which are the same if a buffer ends within them. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "service/text/retention.h"
#include "fs/files/skip_text.h"
#include "service/text/reader_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_retention(const char *text)
{
	struct clog_error err = {0};
	struct retention retention, again;
	char line[RETENTION_TEXT_SIZE];
	if (retention_parse(&retention, text, &err) != 0) {
		assert(err.code == -EINVAL && err.text[0] != '\0');
		return;
	}
	retention_print(&retention, line);
	const int rc = retention_parse(&again, line, NULL);
	assert(rc == 0 && again.bytes == retention.bytes && again.time_ns == retention.time_ns);
}

static void try_delivery(const char *text)
{
	struct clog_error err = {0};
	struct service_delivery delivery, again;
	char line[SERVICE_READER_TEXT_SIZE], line_again[SERVICE_READER_TEXT_SIZE], name[SERVICE_LOG_NAME_SIZE];
	unsigned kept;
	const int change_rc = service_delivery_parse(&again, name, &kept, text, NULL);
	if (service_delivery_parse(&delivery, name, NULL, text, &err) != 0) {
		assert(err.code == -EINVAL && err.text[0] != '\0');
		return;
	}
	assert(change_rc == 0 && (kept & service_delivery_settings(&delivery)) == 0);
	service_delivery_print(&delivery, name, line);
	const int rc = service_delivery_parse(&again, name, NULL, line, NULL);
	assert(rc == 0 && again.timeout_ns == delivery.timeout_ns && again.retry_most_ns == delivery.retry_most_ns);
	service_delivery_print(&again, name, line_again);
	assert(strcmp(line, line_again) == 0);
}

static void try_skip(const char *text, size_t size)
{
	static struct skip_list whole, head, tail;
	char buffer[512];
	uint64_t whole_cut = 0, cut = 0;
	const size_t half = size / 2;
	if (skip_text_parse(&whole, &whole_cut, text, size) != NULL || size >= sizeof buffer || size == 0)
		return;
	/* A cut within a comment, or after a comma, is refused. */
	if (memchr(text, '#', size) != NULL || memchr(text, ',', size) != NULL)
		return;
	memset(buffer, ' ', sizeof buffer);
	memcpy(buffer + sizeof buffer - half, text, half);
	const bool valid = skip_text_parse(&head, &cut, buffer, sizeof buffer) == NULL &&
	                   skip_text_parse(&tail, &cut, text + half, size - half) == NULL;
	assert(valid && cut == 0 && head.count + tail.count == whole.count);
	for (uint32_t i = 0; i < whole.count; i++)
		assert(whole.offsets[i] == (i < head.count ? head.offsets[i] : tail.offsets[i - head.count]));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = calloc(size + 1, 1);
	assert(text != NULL);
	if (size > 0)
		memcpy(text, data, size);
	try_retention(text);
	try_delivery(text);
	try_skip(text, size);
	free(text);
	return 0;
}
