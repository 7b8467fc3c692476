/* rpc: the log over gRPC (docs/reference/grpc.md): log.v1.Log, clog.v1.Clog and grpc.health.v1.Health on HTTP/2; under TLS, or, within
 * one machine, plain. Everything happens on the loop's thread. */
#ifndef CLOG_NET_RPC_RPC_H
#define CLOG_NET_RPC_RPC_H

#include "net/acceptor/acceptor.h"

#include <stdio.h>

struct clog_error;
struct rpc;
struct uv_loop_s;

/* What the door is opened with. */
struct rpc_options {
	struct acceptor_options acceptor;
	struct service *service; /* outlives the door */
	const char *(*mount_caveats)(void); /* for State.mount_caveats; may be NULL */
	void (*report)(struct service *service, FILE *stream); /* writes ReportResponse.text; may be NULL */
};

/* Listens. -EADDRINUSE and the like, -EINVAL for an address that is none, -EACCES without certificates where others could
 * reach it; each with a sentence. Blocks: the name is looked up. */
int rpc_start(struct rpc **rpc, struct uv_loop_s *loop, const struct rpc_options *options, struct clog_error *err);
/* Also listens at the member's socket for this machine (base/channel/local.h), where the caller is the user that the kernel
 * names if it sees the member's data folder, and otherwise needs a token. Returns 0 or a negative errno. Blocks. */
int rpc_listen_locally(struct rpc *rpc, const char *member, const char *folder);
/* The address that clients are told; empty without TCP. Borrowed. */
const char *rpc_address(const struct rpc *rpc);
/* Listens no more, tells all clients to go elsewhere, lets calls under way come to their end, for a while, and frees the
 * door; done(arg) then. The service must be running until then. */
void rpc_stop(struct rpc *rpc, void (*done)(void *arg), void *arg);

#endif
