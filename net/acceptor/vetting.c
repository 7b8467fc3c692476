#include "net/acceptor/vetting.h"

#include "base/channel/local.h"
#include "base/errand/errand.h"

#include <limits.h>
#include <stdio.h>

#define SIGHT_MS 4000U

struct vetting {
	struct channel *channel;
	uid_t user;
	struct auth_wait wait;
	struct errand errand;
	struct question {
		pid_t pid;
		char folder[PATH_MAX];
	} question;
};

static int run(const void *data, size_t size, struct buffer *answer)
{
	const struct question *const question = data;
	return local_sees(question->pid, question->folder);
}

ERRAND_KIND(check_sight, SIGHT_MS, run);

void vetting_stop(struct acceptor_client *client)
{
	if (client->vetting == NULL)
		return;
	errand_cancel(&client->vetting->errand);
	auth_wait_stop(&client->vetting->wait);
	free(client->vetting);
	client->vetting = NULL;
}

static void let_in(void *arg)
{
	struct acceptor_client *const client = arg;
	channel_hold(client->vetting->channel, false);
	vetting_stop(client);
}

static void await_name(struct acceptor_client *client)
{
	const struct auth_policy *const auth = client->acceptor->options.auth;
	if (auth_name_is_awaited(auth, client->vetting->user))
		auth_wait_start(&client->vetting->wait, auth, client->vetting->user, let_in, client);
	else
		let_in(client);
}

static void take_sight(void *arg, int status, const struct buffer *answer)
{
	struct acceptor_client *const client = arg;
	client->sight = status;
	if (status == 0)
		await_name(client);
	else
		let_in(client);
}

/* Gets the peer's credentials. Returns whether the connection must wait for a check or a lookup of the user's name. */
static bool find_peer(const struct acceptor_client *client, int socket, struct ucred *peer)
{
	const struct auth_policy *const auth = client->acceptor->options.auth;
	socklen_t size = sizeof *peer;
	if (client->transport == ACCEPTOR_LOCAL)
		return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, peer, &size) == 0;
	return client->transport == ACCEPTOR_LOOPBACK && auth_names_matter(auth) &&
	       channel_peer_uid(socket, &peer->uid) == 0 && auth_name_is_awaited(auth, peer->uid);
}

void vetting_start(struct acceptor_client *client, struct channel *channel)
{
	struct ucred peer = {0};
	client->sight = -EAGAIN;
	struct vetting *const vetting = find_peer(client, channel_socket(channel), &peer) ? malloc(sizeof *vetting)
	                                                                                  : NULL;
	if (vetting == NULL)
		return;
	*vetting = (struct vetting){.channel = channel, .user = peer.uid, .question.pid = peer.pid};
	client->vetting = vetting;
	client->user = (struct pool_user){.id = POOL_LOCAL_ID(peer.uid)};
	channel_hold(channel, true);
	if (client->transport != ACCEPTOR_LOCAL) {
		await_name(client);
		return;
	}
	snprintf(vetting->question.folder, sizeof vetting->question.folder, "%s", client->acceptor->folder);
	vetting->errand = (struct errand){.kind = &check_sight,
	                                  .owner = peer.uid,
	                                  .question = &vetting->question,
	                                  .size = sizeof vetting->question,
	                                  .done = take_sight,
	                                  .arg = client};
	errand_start(&vetting->errand);
}
