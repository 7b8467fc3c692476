/* Any bytes as a key, and as a file's name: a key's name is a valid one and stands for that key, with any condition. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "service/keys.h"
#include "service/text/key_name.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_key(const void *key, size_t size)
{
	char name[SERVICE_KEY_NAME_MAX + 1], longer[sizeof name + 8];
	struct service_key_name parsed;
	if (!service_key_name_print((struct service_bytes){key, (uint32_t)size}, name)) {
		assert(size > SERVICE_KEY_NAME_MAX / 3);
		return;
	}
	assert(name[0] != '\0' && strcmp(name, ".") != 0 && strcmp(name, "..") != 0 &&
	       strpbrk(name, "/\n\033") == NULL);
	int rc = service_key_name_parse(&parsed, name);
	assert(rc == 0 && parsed.version == SERVICE_VERSION_ANY);
	assert(parsed.size == size && (size == 0 || memcmp(parsed.key, key, size) == 0));
	if ((size_t)snprintf(longer, sizeof longer, "%s@42", name) > SERVICE_KEY_NAME_MAX)
		return;
	rc = service_key_name_parse(&parsed, longer);
	assert(rc == 0 && parsed.version == 42);
	assert(parsed.size == size && (size == 0 || memcmp(parsed.key, key, size) == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char name[2 * SERVICE_KEY_NAME_MAX] = {0};
	struct service_key_name parsed;
	check_key(data, size);
	if (size > 0)
		memcpy(name, data, size < sizeof name ? size : sizeof name - 1);
	if (service_key_name_parse(&parsed, name) == 0)
		check_key(parsed.key, parsed.size);
	return 0;
}
