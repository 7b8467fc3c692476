/* servers: GetServers. */
#include "net/rpc/methods/methods.h"

#include "proto/log.pb-c.h"

static bool message(struct call *call, const void *data, size_t size)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	Log__V1__Server servers[SERVICE_MEMBERS_MAX], *places[SERVICE_MEMBERS_MAX];
	Log__V1__GetServersResponse response = LOG__V1__GET_SERVERS_RESPONSE__INIT;
	char addresses[SERVICE_MEMBERS_MAX][SERVICE_ADDRESS_SIZE];
	const struct connection *connection = call->connection;
	struct service_state state;
	if (call_unpack(call, &log__v1__get_servers_request__descriptor, data, size) == NULL)
		return true;
	service_state(call->rpc->service, &state);
	size_t count = service_members(call->rpc->service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++) {
		log__v1__server__init(&servers[i]);
		servers[i].id = members[i].name;
		const char *address = members[i].id == state.self
		                              ? call->rpc->acceptor.address
		                              : service_rpc_address(call->rpc->service, members[i].id);
		servers[i].rpc_addr = (char *)acceptor_address_for(&connection->client, connection->channel, address,
		                                                   addresses[i]);
		servers[i].is_leader = members[i].id == state.leader;
		places[i] = &servers[i];
	}
	response.servers = places;
	response.n_servers = count < SERVICE_MEMBERS_MAX ? count : SERVICE_MEMBERS_MAX;
	call->unconfirmed = true;
	call_reply(call, &response.base);
	call_succeed(call);
	return true;
}

const struct method servers_list = {.path = "/log.v1.Log/GetServers", .leave = METHOD_ANY, .message = message};
