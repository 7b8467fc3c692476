/* Any bytes as a due time. A header's meaning survives its own text, and whether it is malformed depends neither on the
 * time of the append nor on the zone. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/error/error.h"
#include "service/readers/queue.h"

#define NOW_NS UINT64_C(1797584400123456789)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int read_header(struct service_due *due, const void *value, size_t size, uint64_t time_ns)
{
	struct service_attributes attributes;
	struct clog_error err = {0};
	service_attributes_init(&attributes);
	service_attributes_add(&attributes, (struct service_bytes){SERVICE_DUE_HEADER, strlen(SERVICE_DUE_HEADER)},
	                       (struct service_bytes){value, (uint32_t)size});
	const int rc = service_due_read(due, &attributes, time_ns, &err);
	assert(rc == 1 || (rc == -EINVAL && err.text[0] != '\0'));
	return rc;
}

static void check_text(const struct service_due *due)
{
	struct service_due again;
	char text[SERVICE_DUE_SIZE];
	service_due_text(due, text);
	const int rc = read_header(&again, text, strlen(text), 0);
	assert(rc == 1 && again.absolute == due->absolute && again.ns == due->ns);
	assert(service_due_wait(due, NOW_NS) <= UINT64_MAX - NOW_NS);
}

static void use_zone(const char *zone)
{
	setenv("TZ", zone, 1);
	tzset();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct service_due due, other;
	use_zone("UTC0");
	const int rc = read_header(&due, data, size, NOW_NS);
	assert(read_header(&other, data, size, 0) == rc);
	use_zone("CET-1CEST,M3.5.0,M10.5.0/3");
	assert(read_header(&other, data, size, NOW_NS) == rc);
	assert(rc < 0 || (other.absolute == due.absolute && other.ns == due.ns));
	if (rc == 1)
		check_text(&due);
	if (service_due_parse(&due, (const char *)data, size, NOW_NS, NULL) == 0)
		check_text(&due);
	service_due_find(&due, (struct service_bytes){data, (uint32_t)size}, NOW_NS);
	return 0;
}
