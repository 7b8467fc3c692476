/* binding: a client's offsets, log ids and session mean something in one cluster only. So it names that cluster in
 * every call, and members of any other refuse it.
 *
 * One refusing member may have started on an empty folder by mistake, so calls move on to the others. The cluster
 * counts as replaced once refusals have lasted CLIENT_REPLACED_MS without a sign of its leader. */
#include "client/private.h"

#include <inttypes.h>
#include <stdio.h>

void binding_told(struct client *client, uint64_t cluster)
{
	struct binding *binding = &client->binding;
	if (client->view.state.cluster == 0 && cluster != 0) {
		client->view.state.cluster = cluster;
		snprintf(binding->cluster, sizeof binding->cluster, "%" PRIu64, cluster);
	}
	if (client->view.state.leader != 0)
		binding->doubt_ms = 0;
}

bool binding_searches(const struct client *client)
{
	return client->view.state.cluster != 0 && client->view.state.leader == 0 && client->roster.count > 1;
}

void binding_refused(struct client *client)
{
	struct binding *binding = &client->binding;
	const struct view *view = &client->view;
	if (binding->replaced || (view->lost_ms == 0 && view->state.leader != 0))
		return;
	if (binding->doubt_ms == 0)
		binding->doubt_ms = client_now(client);
	if (client_now(client) < binding->doubt_ms + CLIENT_REPLACED_MS)
		return;
	binding->replaced = client->table.news = true;
	client_soon(client);
}

bool client_replaced(const struct client *client)
{
	return client->binding.replaced;
}
