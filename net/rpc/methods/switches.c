#include "net/rpc/methods/switches.h"

#include "proto/clog.pb-c.h"

#include <errno.h>

static bool take_level(struct call *call, struct service_command *command, const void *data, size_t size)
{
	const Clog__V1__RaiseLevelRequest *request = call_unpack(call, &clog__v1__raise_level_request__descriptor, data,
	                                                         size);
	if (request != NULL)
		command->level = request->level;
	return request != NULL;
}

static bool take_compression(struct call *call, struct service_command *command, const void *data, size_t size)
{
	const Clog__V1__CompressionRequest *request = call_unpack(call, &clog__v1__compression_request__descriptor,
	                                                          data, size);
	if (request == NULL)
		return false;
	if (service_compression_parse(request->codec, &command->on))
		return true;
	call_refuse(call, -EINVAL, "unknown codec: expected " SERVICE_COMPRESSION_WORDS);
	return false;
}

static bool take_window(struct call *call, struct service_command *command, const void *data, size_t size)
{
	const Clog__V1__IdWindowRequest *request = call_unpack(call, &clog__v1__id_window_request__descriptor, data,
	                                                       size);
	if (request != NULL)
		command->window_ms = request->window_ms;
	return request != NULL;
}

bool switches_take(struct call *call, struct service_command *command, const void *data, size_t size)
{
	if (command->kind == SERVICE_RAISE)
		return take_level(call, command, data, size);
	if (command->kind == SERVICE_COMPRESS)
		return take_compression(call, command, data, size);
	if (command->kind == SERVICE_OVERRIDE)
		return call_unpack(call, &clog__v1__override_stray_request__descriptor, data, size) != NULL;
	return take_window(call, command, data, size);
}
