#include "net/rpc/methods/methods.h"

#include <string.h>

static const struct method *const methods[] = {
	&produce_one,
	&produce_stream,
	&keys_get,
	&key_change_put,
	&consume_one,
	&consume_stream,
	&servers_list,
	&health_check,
	&health_watch,
	&read_one,
	&watch_state,
	&command_any,
	&command_session,
	&settings_list,
	&reflect,
	&reflect_alpha,
	&produce_to,
	&read_from,
	&command_on,
	&command_create,
	&command_remove,
	&command_find,
	&list_logs,
	&topics_method,
	&hold_reader,
	&subscribe_reader,
	&command_parts,
	&command_readers,
	&command_create_reader,
	&command_remove_reader,
	&command_move_reader,
	&command_keep_reader,
	&command_flag,
	&command_delivery,
	&command_change_delivery,
	&command_change_retention,
	&command_holders,
	&command_failing,
	&command_waiting,
	&command_wake,
	&command_skip,
	&command_redrive,
	&command_raise,
	&command_compression,
	&work_queue,
	&produce_attributed,
	&produce_by_key,
	&read_compacted,
	&command_compact,
	&keys_list,
	&key_change_delete,
	&key_change_rename,
	&lock_keys,
	&command_locks,
	&produce_fenced,
};

const struct method *method_find(const char *path)
{
	for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
		if (strcmp(methods[i]->path, path) == 0)
			return methods[i];
	return NULL;
}
