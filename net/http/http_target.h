/* http_target: what a request is aimed at. */
#ifndef CLOG_NET_HTTP_HTTP_TARGET_H
#define CLOG_NET_HTTP_HTTP_TARGET_H

#include "net/http/http_route.h"
#include "net/http/readers/http_receipt.h"
#include "service/readers/readers.h"

#include <stdint.h>

struct clog_error;

#define HTTP_WAIT_S 20u          /* that a consumer waits for records, unless it says otherwise */
#define HTTP_LEASE_S 5u          /* that it keeps its reader after an answer, likewise */
#define HTTP_TAKE_LEASE_S 60u    /* that a worker keeps its record, likewise, if the reader has no timeout */
#define HTTP_CONSUMER_S_MAX 600u /* of what a request says */

/* Whose records a history counts. */
enum http_scope { HTTP_OF_CLUSTER, HTTP_OF_LOG, HTTP_OF_TOPIC };

struct http_target {
	const struct http_route *route; /* never NULL, but it may not serve the request's method */
	enum http_route_scope reached;  /* where the route was looked up, even if there is none */
	uint64_t offset;                /* {offset} */
	enum service_command_kind flag; /* {flag}: the command that sets it */
	char log[SERVICE_LOG_NAME_SIZE]; /* a valid name, also of a topic; empty where the path has none */
	/* What the query says. */
	uint64_t cluster; /* the id of the only cluster that may answer */
	bool has_cluster;
	bool has_from, has_limit, has_id, has_prefix, has_since, has_ack, has_wait, has_lease, has_partitions;
	bool has_force, has_stale, has_replace, has_upsert, has_pid, has_memory, has_once;
	uint64_t since_ns, wait_ms, lease_ms, partitions, pid;
	struct http_receipt receipt; /* all 0: none */
	uint64_t id;          /* that the log must have */
	uint64_t from, limit; /* from: of a trim or a pass, below */
	char name[SERVICE_LOG_NAME_SIZE]; /* {reader} or {name}; or the prefix of a listing */
	enum http_scope scope; /* in a history: what name is the name of */
	bool force;           /* set an access list that locks the caller out; drop a topic's records */
	bool memory;          /* the list of members includes their memory */
	bool once;            /* refuse the append unless its Idempotency-Key protects it */
	/* For keys. The bytes are borrowed from the path or the query, and null unless they were given. */
	struct service_bytes key; /* {key}; or a listing begins after it */
	struct service_bytes prefix, to;
	bool stale;   /* the read does not ask the leader */
	bool replace; /* the rename may overwrite a key */
	bool upsert;  /* the PUT looks the key up, to say whether it created it */
};

/* Takes a path, decoded, without its query. -ENOENT when there is nothing there, -EINVAL for an invalid offset or
 * name. After an invalid name the route is that of the path up to there. */
int http_target_path(struct http_target *target, enum http_method method, const char *path, struct clog_error *err);
/* Takes one NAME=VALUE of the query. -EINVAL for what the route does not know, what is given twice, or a secret: those do
 * not belong where logs and histories keep them. The parameter is decoded, and a NUL follows it. */
int http_query_take(struct http_target *target, struct service_bytes text, struct clog_error *err);
/* Does both for a path and a query, which may be NULL, as they were sent. It decodes them in place. */
int http_target_take(struct http_target *target, enum http_method method, char *path, char *query,
                     struct clog_error *err);
/* Checks the query of a request that breaks locks, and copies its key into `name`. 0 or -EINVAL. */
int http_locks_take(struct http_target *target, struct clog_error *err);
/* Whether the query may name keys, which can have any bytes. */
static inline bool http_target_is_keys(const struct http_target *target)
{
	return target->route->handler == http_keys_run || target->route->handler == http_locks_break;
}
/* Whether the request appends records. */
bool http_target_appends(const struct http_target *target, enum http_method method);

/* Takes a decimal number from 0 to 2^63 - 1, without a sign, spaces or needless zeros. -EINVAL. */
int http_number(const char *text, uint64_t *number);
#define HTTP_DIGITS_SIZE 21
/* Writes a number at the end of room, at a fraction of what printf costs. Gives its first digit. */
const char *http_digits(uint64_t number, char room[HTTP_DIGITS_SIZE]);

#endif
