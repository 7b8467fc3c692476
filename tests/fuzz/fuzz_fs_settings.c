/* Any text as a retention and as a delivery: one that is taken is printed so that it means the same again. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "fs/files/retention.h"
#include "service/reader_text.h"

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
	if (service_delivery_parse(&delivery, name, text, &err) != 0) {
		assert(err.code == -EINVAL && err.text[0] != '\0');
		return;
	}
	service_delivery_print(&delivery, name, line);
	const int rc = service_delivery_parse(&again, name, line, NULL);
	assert(rc == 0 && again.timeout_ns == delivery.timeout_ns);
	service_delivery_print(&again, name, line_again);
	assert(strcmp(line, line_again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = calloc(size + 1, 1);
	assert(text != NULL);
	if (size > 0)
		memcpy(text, data, size);
	try_retention(text);
	try_delivery(text);
	free(text);
	return 0;
}
