#include "client/private.h"

#include "base/tls/tls.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct server *find_address(const struct client *client, const char *address)
{
	for (size_t i = 0; i < client->roster.count; i++)
		if (strcmp(client->roster.servers[i]->address, address) == 0)
			return client->roster.servers[i];
	return NULL;
}

static int add(struct client *client, const char *address, struct server **server)
{
	struct roster *roster = &client->roster;
	*server = find_address(client, address);
	if (*server != NULL)
		return 0;
	if (roster->count == CLIENT_ROSTER_MAX)
		return -EAGAIN;
	int rc = server_create(server, client, address);
	if (rc == 0)
		roster->servers[roster->count++] = *server;
	return rc;
}

/* Gives a bare host the default port. */
static void complete(char address[SERVICE_ADDRESS_SIZE])
{
	const size_t size = strlen(address);
	if (size > 0 && (strchr(address, ':') == NULL || address[size - 1] == ']') &&
	    size + sizeof ":" CLIENT_PORT <= SERVICE_ADDRESS_SIZE)
		memcpy(address + size, ":" CLIENT_PORT, sizeof ":" CLIENT_PORT);
}

static int add_seed(struct client *client, const char *text, size_t size, struct clog_error *err)
{
	char address[SERVICE_ADDRESS_SIZE], host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE];
	struct server *server;
	if (client->roster.count == CLIENT_SERVERS_MAX)
		return clog_error_set(err, -EINVAL, "too many servers (at most %u)", CLIENT_SERVERS_MAX);
	if (size >= sizeof address)
		return clog_error_set(err, -EINVAL, "server address too long (at most %u bytes)",
		                      SERVICE_ADDRESS_SIZE - 1);
	memcpy(address, text, size);
	address[size] = '\0';
	struct local_address local = {0};
	const int is_local = local_parse(address, &local, err);
	if (is_local < 0)
		return is_local;
	if (size > 0 && strspn(address, "0123456789") == size)
		return clog_error_set(err, -EINVAL, "%s: missing host: expected HOST:PORT, as in localhost:%s", address,
		                      address);
	if (!is_local)
		complete(address);
	int rc = is_local ? 0 : channel_split(address, host, port, err);
	if (rc == 0 && !is_local && strtoul(port, NULL, 10) == 0)
		rc = clog_error_set(err, -EINVAL, "%s: cannot connect to port 0", address);
	if (rc == 0 && add(client, address, &server) != 0)
		rc = clog_error_set(err, -ENOMEM, "out of memory");
	if (rc != 0)
		return rc;
	server->seed = true;
	server->is_local = is_local;
	server->local = local;
	client->roster.local = client->roster.local && is_local;
	return 0;
}

int roster_init(struct client *client, const struct client_options *options, struct clog_error *err)
{
	const size_t prefix = strlen(CLIENT_PLAINTEXT);
	int rc;
	client->roster.plaintext = strncmp(options->servers, CLIENT_PLAINTEXT, prefix) == 0;
	if (client->roster.plaintext && options->tls_folder != NULL)
		return clog_error_set(err, -EINVAL,
		                      CLIENT_PLAINTEXT " cannot be used together with TLS (certificates in %s)",
		                      options->tls_folder);
	if (!client->roster.plaintext && strstr(options->servers, "://") != NULL)
		return clog_error_as(err, REFUSAL_INVALID_SERVERS,
		                     "invalid server list '%.200s': expected HOST:PORT[,...], optionally preceded "
		                     "by " CLIENT_PLAINTEXT,
		                     options->servers);
	client->roster.local = true;
	client->roster.impatient = options->impatient;
	for (const char *at = options->servers;; at++) {
		at += strncmp(at, CLIENT_PLAINTEXT, prefix) == 0 ? prefix : 0;
		size_t size = strcspn(at, ",");
		rc = add_seed(client, at, size, err);
		at += size;
		if (rc != 0 || *at == '\0')
			break;
	}
	if (rc != 0)
		roster_finish(client);
	/* With several servers, a stray one would stand in for the real cluster whenever that is down. */
	client->roster.accepts_stray = options->accepts_stray && client->roster.count == 1;
	/* The first one to be asked is one by chance. */
	client->roster.turn = (size_t)(client->dice >> 32);
	return rc;
}

void roster_finish(struct client *client)
{
	struct roster *roster = &client->roster;
	while (roster->count > 0)
		server_destroy(roster->servers[--roster->count]);
}

/* ---- The members ---- */

/* Forgets those that are members no more, or have another address. */
static void forget(struct client *client)
{
	struct roster *roster = &client->roster;
	size_t kept = 0;
	for (size_t i = 0; i < roster->count; i++) {
		struct server *server = roster->servers[i];
		if (server->member == 0 && !server->seed)
			server_destroy(server);
		else
			roster->servers[kept++] = server;
	}
	roster->count = kept;
}

/* The address that a member is known by: the one that is told, or that was before. */
static struct server *find_member(struct client *client, size_t place)
{
	const struct view *view = &client->view;
	struct server *server;
	/* A local member passes requests on to the leader. The others would want credentials, or another route. */
	for (size_t i = 0; client->roster.local && i < client->roster.count; i++)
		if (strcmp(client->roster.servers[i]->local.member, view->members[place].name) == 0)
			return client->roster.servers[i];
	if (client->roster.local)
		return NULL;
	/* The user has allowed a token in the clear for the seeds, and the way to another member may be less safe. */
	if (client->roster.plaintext && client->credentials.token[0] != '\0')
		return find_address(client, view->rpc_addresses[place]);
	if (view->rpc_addresses[place][0] != '\0')
		return add(client, view->rpc_addresses[place], &server) == 0 ? server : NULL;
	for (size_t i = 0; i < client->roster.count; i++)
		if (client->roster.servers[i]->member == view->members[place].id)
			return client->roster.servers[i];
	return NULL;
}

void roster_members(struct client *client)
{
	struct server *found[SERVICE_MEMBERS_MAX];
	const struct view *view = &client->view;
	for (size_t i = 0; i < view->member_count; i++)
		found[i] = find_member(client, i);
	for (size_t i = 0; i < client->roster.count; i++)
		client->roster.servers[i]->member = 0;
	for (size_t i = 0; i < view->member_count; i++)
		if (found[i] != NULL)
			found[i]->member = view->members[i].id;
	forget(client);
	client_soon(client);
}

/* ---- Whom to ask ---- */

static bool is_behind(enum service_condition condition)
{
	return condition == SERVICE_CATCHING_UP || condition == SERVICE_STALLED || condition == SERVICE_DISK_HUNG;
}

/* Whether a member lacks the latest entries: it is a spare or behind, or the leader says that it is cut off. Such a one
 * may still answer this client, but only after it has waited in vain. */
static bool is_left_out(const struct view *view, uint64_t member)
{
	const bool by_leader = view->state.leader != 0 && view->state.self == view->state.leader;
	for (size_t i = 0; i < view->member_count; i++)
		if (view->members[i].id == member)
			return view->members[i].role == SERVICE_SPARE ||
			       (member != view->state.leader && is_behind(view->members[i].condition)) ||
			       (by_leader && view->members[i].state == SERVICE_UNREACHABLE);
	return false;
}

/* How gladly a server is asked; 0: not at all. */
static unsigned rank(const struct client *client, const struct server *server, bool leader, uint64_t avoid)
{
	if (!server_open(server))
		return 0;
	if (server->serial == avoid)
		return 1;
	if (server->member == 0 || is_left_out(&client->view, server->member))
		return 2;
	return leader && server->member == client->view.state.leader ? 4 : 3;
}

struct server *roster_pick(struct client *client, bool leader, uint64_t avoid)
{
	struct roster *roster = &client->roster;
	struct server *best = NULL;
	unsigned best_rank = 0;
	const size_t turn = roster->turn++;
	for (size_t i = 0; i < roster->count; i++) {
		struct server *server = roster->servers[(turn + i) % roster->count];
		unsigned found = rank(client, server, leader, avoid);
		if (found > best_rank) {
			best = server;
			best_rank = found;
		}
	}
	return best;
}

struct server *roster_next(struct client *client, uint64_t serial)
{
	struct server *first = NULL;
	for (size_t i = 0; i < client->roster.count; i++) { /* they are in the order of their serials */
		struct server *server = client->roster.servers[i];
		if (server_open(server) && server->serial > serial)
			return server;
		if (server_open(server) && first == NULL)
			first = server;
	}
	return first;
}

struct server *roster_seed(struct client *client)
{
	for (size_t i = 0; i < client->roster.count; i++)
		if (client->roster.servers[i]->seed && server_open(client->roster.servers[i]))
			return client->roster.servers[i];
	return NULL;
}

bool roster_leads(const struct client *client)
{
	for (size_t i = 0; i < client->roster.count; i++)
		if (client->view.state.leader != 0 && client->roster.servers[i]->member == client->view.state.leader &&
		    server_open(client->roster.servers[i]))
			return true;
	return false;
}

bool roster_decides(struct client *client, uint64_t serial)
{
	const struct server *const server = roster_find(client, serial);
	return !roster_leads(client) || (server != NULL && server->member == client->view.state.leader);
}

void roster_tick(struct client *client, uint64_t now_ms)
{
	const struct roster *roster = &client->roster;
	bool member_open = false;
	for (size_t i = 0; i < roster->count; i++) {
		server_tick(roster->servers[i], now_ms);
		member_open = member_open || (roster->servers[i]->member != 0 && server_open(roster->servers[i]));
	}
	/* Where the members can be reached, those that were named only to find them need not be. */
	for (size_t i = 0; i < roster->count; i++)
		if (roster->servers[i]->member != 0 || !member_open || binding_searches(client))
			server_connect(roster->servers[i]);
}

void roster_hasten(struct client *client, uint64_t latest_ms)
{
	for (size_t i = 0; i < client->roster.count; i++)
		if (client->roster.servers[i]->again_ms > latest_ms)
			client->roster.servers[i]->again_ms = latest_ms;
}

struct server *roster_find(struct client *client, uint64_t serial)
{
	for (size_t i = 0; i < client->roster.count; i++)
		if (client->roster.servers[i]->serial == serial)
			return client->roster.servers[i];
	return NULL;
}

bool roster_absent(const struct client *client)
{
	for (size_t i = 0; i < client->roster.count; i++)
		if (!client->roster.servers[i]->absent)
			return false;
	return true;
}

bool roster_is_stray(const struct client *client)
{
	for (size_t i = 0; i < client->roster.count; i++)
		if (!server_is_stray(client->roster.servers[i]))
			return false;
	return true;
}

bool roster_refuses(const struct client *client)
{
	const struct roster *roster = &client->roster;
	for (size_t i = 0; i < roster->count; i++)
		if (roster->servers[i]->error != -EACCES && !roster->servers[i]->refuses)
			return false;
	return true;
}
