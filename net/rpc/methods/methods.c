#include "net/rpc/methods/methods.h"

#include <string.h>

static const struct method *const methods[] = {
	&produce_one,       &produce_stream,
	&keys_get,          &key_change_put,
	&consume_one,       &consume_stream,
	&servers_list,      &health_check,
	&health_watch,      &read_one,
	&watch_state,       &settings_list,
	&reflect,           &reflect_alpha,
	&produce_to,        &read_from,
	&list_logs,         &topics_method,
	&hold_reader,       &subscribe_reader,
	&command_flag,      &command_change_delivery,
	&work_queue,        &produce_attributed,
	&produce_by_key,    &read_compacted,
	&keys_list,         &key_change_delete,
	&key_change_rename, &lock_keys,
	&produce_fenced,    &watch_pace,
	&produce_once,      &report_member,
};

const struct method *method_find(const char *path)
{
	for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
		if (strcmp(methods[i]->path, path) == 0)
			return methods[i];
	for (const struct method *method = command_methods; method->path != NULL; method++)
		if (strcmp(method->path, path) == 0)
			return method;
	return NULL;
}
