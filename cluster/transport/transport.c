#include "cluster/transport/transport_state.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint64_t transport_now(const struct transport *transport)
{
	return uv_hrtime() / 1000000u;
}

void transport_self(struct transport *transport, struct wire_hello *hello)
{
	*hello = (struct wire_hello){.version = WIRE_VERSION, .level = WIRE_LEVEL, .release = CLOG_VERSION};
	transport->ops->self(transport->arg, hello);
	hello->run = transport->run;
	hello->answers = true;
	memcpy(hello->address, transport->address, sizeof hello->address);
	memcpy(hello->rpc_address, transport->rpc_address, sizeof hello->rpc_address);
	memcpy(hello->kafka_address, transport->kafka_address, sizeof hello->kafka_address);
}

bool transport_trusts(const struct transport *transport, const struct channel *channel, const char *name,
                      char sentence[WIRE_REFUSAL_SIZE])
{
	const struct tls_identity *identity = channel_identity(channel);
	if (transport->tls == NULL)
		return true;
	assert(identity != NULL);
	const char *own = tls_context_identity(transport->tls)->cluster;
	if (identity->kind != TLS_MEMBER)
		snprintf(sentence, WIRE_REFUSAL_SIZE,
		         "expected a member certificate, but got a client certificate (for '%s')", identity->name);
	else if (strcmp(identity->cluster, own) != 0)
		snprintf(sentence, WIRE_REFUSAL_SIZE, "the certificate is for cluster '%s', not for '%s'",
		         identity->cluster, own);
	else if (strcmp(identity->name, name) != 0)
		snprintf(sentence, WIRE_REFUSAL_SIZE, "the peer claims to be '%s', but its certificate is for '%s'",
		         name, identity->name);
	else
		return true;
	return false;
}

bool transport_knows_other(const struct transport *transport, uint64_t member, const char *name,
                           char sentence[WIRE_REFUSAL_SIZE])
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	size_t count = transport->ops->members(transport->arg, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++) {
		if (members[i].id != member || strcmp(members[i].name, name) == 0)
			continue;
		snprintf(sentence, WIRE_REFUSAL_SIZE, "member '%s' is using the id of member '%s'", name,
		         members[i].name);
		return true;
	}
	return false;
}

/* ---- What others ask of it ---- */

void transport_send(struct transport *transport, uint64_t member, const char *address, const struct message *message)
{
	struct link *link = link_find(transport, member, address);
	if (link != NULL)
		link_send(link, message);
}

enum cluster_way transport_way(struct transport *transport, uint64_t member, const char *address)
{
	struct link *link = link_find(transport, member, address);
	if (link == NULL || link->state != LINK_OPEN)
		return CLUSTER_WAY_NONE;
	return channel_busy(link->channel) ? CLUSTER_WAY_BUSY : CLUSTER_WAY_FREE;
}

void transport_renew(struct transport *transport, struct tls_context *tls)
{
	tls_context_unref(transport->tls);
	transport->tls = tls_context_ref(tls);
}

/* ---- Time ---- */

/* All members are dialled before there is something to say, so that it can be said at once. */
static void look_for_members(struct transport *transport)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct wire_hello self;
	size_t count = transport->ops->members(transport->arg, members, SERVICE_MEMBERS_MAX);
	transport_self(transport, &self);
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++)
		if (members[i].id != self.member && members[i].address[0] != '\0')
			link_find(transport, members[i].id, members[i].address);
}

static void on_tick(uv_timer_t *timer)
{
	struct transport *transport = timer->data;
	uint64_t now_ms = transport_now(transport);
	if (transport->accept_again)
		guests_accept((uv_stream_t *)&transport->listener, 0);
	if (transport->withdrawn) {
		links_close(transport);
		guests_close(transport);
		return;
	}
	listen_tick(transport, now_ms);
	links_tick(transport, now_ms);
	guests_tick(transport, now_ms);
	stray_tick(transport, now_ms);
	if (now_ms >= transport->look_ms) {
		transport->look_ms = now_ms + LOOK_MS;
		look_for_members(transport);
	}
}

/* ---- Its life ---- */

void transport_withdraw(struct transport *transport)
{
	transport->withdrawn = true;
}

static void finish_closing(struct transport *transport)
{
	if (transport->open_handles > 0)
		return;
	tls_context_unref(transport->tls);
	free(transport);
}

static void on_closed(uv_handle_t *handle)
{
	struct transport *transport = handle->data;
	transport->open_handles--;
	finish_closing(transport);
}

static void on_channels_closed(void *arg)
{
	struct transport *transport = arg;
	transport->open_handles--;
	finish_closing(transport);
}

static void close_handle(struct transport *transport, uv_handle_t *handle)
{
	transport->open_handles++;
	uv_close(handle, on_closed);
}

void transport_destroy(struct transport *transport)
{
	if (transport == NULL)
		return;
	links_close(transport);
	guests_close(transport);
	resolver_destroy(transport->resolver);
	close_handle(transport, (uv_handle_t *)&transport->listener);
	close_handle(transport, (uv_handle_t *)&transport->timer);
	transport->open_handles++;
	channels_destroy(transport->channels, on_channels_closed, transport);
}

int transport_create(struct transport **made, struct uv_loop_s *loop, const struct transport_options *options,
                     const struct transport_ops *ops, void *arg, struct clog_error *err)
{
	struct transport *transport = calloc(1, sizeof *transport);
	if (transport == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	transport->ops = ops;
	transport->arg = arg;
	transport->listen_for_ms = options->listen_ms != 0 ? options->listen_ms : TRANSPORT_LISTEN_MS;
	uv_random(NULL, NULL, &transport->run, sizeof transport->run, 0, NULL);
	snprintf(transport->rpc_address, sizeof transport->rpc_address, "%s",
	         options->rpc_address != NULL ? options->rpc_address : "");
	snprintf(transport->kafka_address, sizeof transport->kafka_address, "%s",
	         options->kafka_address != NULL ? options->kafka_address : "");
	transport->tls = options->tls != NULL ? tls_context_ref(options->tls) : NULL;
	int rc = resolver_create(&transport->resolver, loop, options->servers, err);
	if (rc == 0)
		rc = channels_create(&transport->channels, loop, TRANSPORT_SILENCE_MS, err);
	if (rc != 0) {
		resolver_destroy(transport->resolver);
		finish_closing(transport);
		return rc;
	}
	channels_spare(transport->channels, CLUSTER_LOG_DESCRIPTORS);
	uv_tcp_init(loop, &transport->listener);
	uv_timer_init(loop, &transport->timer);
	transport->listener.data = transport->timer.data = transport;
	rc = listen_bind(transport, options, err);
	if (rc != 0) {
		transport_destroy(transport);
		return rc;
	}
	*made = transport;
	return 0;
}

int transport_start(struct transport *transport, struct clog_error *err)
{
	int rc = listen_start(transport, err);
	if (rc != 0)
		return rc;
	uv_timer_start(&transport->timer, on_tick, 0, TICK_MS);
	return 0;
}
