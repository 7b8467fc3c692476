/* Any text as a retention and as a delivery: one that is taken is printed so that it means the same again. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "fs/files/delivery.h"
#include "fs/files/retention.h"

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
	struct delivery delivery, again;
	char line[DELIVERY_TEXT_SIZE], line_again[DELIVERY_TEXT_SIZE];
	if (delivery_parse(&delivery, text, &err) != 0) {
		assert(err.code == -EINVAL && err.text[0] != '\0');
		return;
	}
	delivery_print(&delivery, line);
	const int rc = delivery_parse(&again, line, NULL);
	assert(rc == 0 && again.settings.timeout_ns == delivery.settings.timeout_ns);
	delivery_print(&again, line_again);
	assert(strcmp(line, line_again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup(size > 0 ? (const char *)data : "", size);
	assert(text != NULL);
	try_retention(text);
	try_delivery(text);
	free(text);
	return 0;
}
