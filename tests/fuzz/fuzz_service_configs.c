/* Any bytes as a topic's configs: they are refused, or are their only encoding, and have a meaning for any log. */
#include <assert.h>

#include "service/topics/configs.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct service_configs configs;
	struct service_configs_view view;
	char text[SERVICE_CONFIGS_SIZE];
	if (!service_configs_decode(&configs, (const char *)data, size))
		return 0;
	const size_t encoded = service_configs_encode(configs.values, text);
	assert(encoded == size && strlen(text) == size && (size == 0 || memcmp(text, data, size) == 0));
	for (unsigned flags = 0; flags <= SERVICE_LOG_FLAGS_ALL; flags++) {
		struct service_log log = {.configs = text};
		service_log_set_flags(&log, ~0U, flags);
		service_configs_preview(&log, &view);
		assert(view.policy == service_log_policy(&log) || (view.policy == 0 && !log.compact));
	}
	return 0;
}
