/* http_target: what a request is aimed at. */
#ifndef CLOG_NET_HTTP_HTTP_TARGET_H
#define CLOG_NET_HTTP_HTTP_TARGET_H

#include "net/http/readers/http_receipt.h"
#include "service/readers/readers.h"

#include <stdbool.h>
#include <stdint.h>

struct clog_error;

#define HTTP_WAIT_S 20u          /* that a consumer waits for records, unless it says otherwise */
#define HTTP_LEASE_S 5u          /* that it keeps its reader after an answer, likewise */
#define HTTP_TAKE_LEASE_S 60u    /* that a worker keeps its record, likewise, if the reader has no timeout */
#define HTTP_CONSUMER_S_MAX 600u /* of what a request says */

enum http_method { HTTP_GET, HTTP_HEAD, HTTP_POST, HTTP_PUT, HTTP_PATCH, HTTP_DELETE, HTTP_OPTIONS, HTTP_OTHER };

enum http_route {
	HTTP_BOOK,      /* / */
	HTTP_RECORDS,   /* /v1/records */
	HTTP_RECORD,    /* /v1/records/N */
	HTTP_LINES,     /* /v1/lines */
	HTTP_TAIL,      /* /v1/tail */
	HTTP_MEMBERS,   /* /v1/members */
	HTTP_STATUS,    /* /v1/status */
	HTTP_HISTORY,   /* /v1/history */
	HTTP_LEVEL,     /* /v1/level */
	HTTP_COMPRESSION, /* /v1/compression */
	HTTP_RETENTION, /* /v1/retention */
	HTTP_ACL,       /* /v1/acl */
	HTTP_TOKENS,    /* /v1/tokens */
	HTTP_TOKEN,     /* /v1/tokens/NAME */
	HTTP_METRICS,   /* /metrics */
	HTTP_LIVEZ,     /* /livez */
	HTTP_READYZ,    /* /readyz */
	HTTP_PAGE,      /* /ui, and / for browsers */
	HTTP_LOGS,      /* /v1/logs */
	HTTP_ONE_LOG,   /* /v1/logs/NAME; RECORDS, RECORD, LINES, TAIL and RETENTION are below it, too */
	/* http_topics.c serves these. */
	HTTP_TOPICS,          /* /v1/topics */
	HTTP_GROUPS,          /* /v1/groups */
	HTTP_TOPIC,           /* /v1/topics/NAME; the following ones are below it */
	HTTP_TOPIC_RECORDS,   /* /records */
	HTTP_TOPIC_RETENTION, /* /retention */
	HTTP_TOPIC_GROUPS,    /* /groups */
	HTTP_GROUP,           /* /groups/NAME */
	HTTP_GROUP_OFFSET,    /* /groups/NAME/offset */
	HTTP_TOPIC_FLAG,      /* /FLAG, below a topic or a group */
	/* Only below a log. */
	HTTP_KEYS,       /* /keys */
	HTTP_KEY,        /* /keys/KEY */
	HTTP_COMPACTION, /* /compaction */
	/* The rest is only below a log, and http_readers.c serves it. */
	HTTP_READERS,         /* /readers */
	HTTP_FLAG,            /* /FLAG (service/flags.h), below a log or a reader */
	HTTP_READER,          /* /readers/NAME; the rest is below it */
	HTTP_READER_OFFSET,   /* /offset */
	HTTP_READER_SKIPPED,  /* /skipped */
	HTTP_READER_DELIVERY, /* /delivery */
	HTTP_READER_HOLDERS,  /* /holders */
	HTTP_READER_FAILING,  /* /failing */
	HTTP_READER_SKIP,     /* /skip */
	HTTP_READER_REDRIVE,  /* /redrive */
	HTTP_READER_NEXT,     /* /next */
	HTTP_READER_RELEASE,  /* /release */
	HTTP_READER_TAKE,     /* /take; http_worker.c serves the rest */
	HTTP_READER_OK,       /* /ok */
	HTTP_READER_WORKING,  /* /working */
	HTTP_READER_UNSEEN,   /* /release with ?receipt= */
	HTTP_READER_RETRY,    /* /retry */
	HTTP_READER_FAIL,     /* /fail */
	HTTP_ROUTE_COUNT,
};

/* Whose records a history counts. */
enum http_scope { HTTP_OF_CLUSTER, HTTP_OF_LOG, HTTP_OF_TOPIC };

struct http_target {
	enum http_route route;
	uint64_t offset; /* RECORD */
	enum service_command_kind flag; /* FLAG, TOPIC_FLAG: the command that sets it */
	char log[SERVICE_LOG_NAME_SIZE]; /* a valid name, also of a topic; empty where the path has none */
	/* What the query says. */
	uint64_t cluster; /* the id of the only cluster that may answer */
	bool has_cluster;
	bool has_from, has_limit, has_id, has_prefix, has_since, has_ack, has_wait, has_lease, has_partitions;
	uint64_t since_ns, wait_s, lease_s, partitions;
	struct http_receipt receipt; /* all 0: none */
	uint64_t id;          /* that the log must have */
	uint64_t from, limit; /* from: of a trim or a pass, below */
	char name[SERVICE_LOG_NAME_SIZE]; /* TOKEN, READER, GROUP and below; LOGS, TOPICS: the prefix */
	enum http_scope scope; /* HISTORY: what name is the name of */
	bool force;           /* ACL: set it also where who asks may not admin under it; TOPIC: drop records */
	/* KEY and KEYS. The bytes are borrowed from the path or the query, and null unless they were given. */
	struct service_bytes key; /* KEYS: the listing begins after it */
	struct service_bytes prefix, to;
	bool stale;  /* the read does not ask the leader */
	bool spares; /* the rename replaces no key */
};

/* OTHER for what is none that is known here. */
enum http_method http_method_of(const char *word);

/* Takes a path, decoded, without its query. -ENOENT when there is nothing there, -EINVAL for an invalid offset or
 * name. */
int http_target_path(struct http_target *target, const char *path, struct clog_error *err);
/* Takes one NAME=VALUE of the query. -EINVAL for what the route does not know, what is given twice, or a secret: those do
 * not belong where logs and histories keep them. */
int http_target_parameter(struct http_target *target, enum http_method method, const char *parameter,
                          struct clog_error *err);
/* Does both for a path and a query, which may be NULL, as they were sent. It decodes them in place. */
int http_target_take(struct http_target *target, enum http_method method, char *path, char *query,
                     struct clog_error *err);
/* Whether the route is one of http_keys.c. */
static inline bool http_target_is_keys(const struct http_target *target)
{
	return target->route == HTTP_KEYS || target->route == HTTP_KEY;
}
/* Whether the request's body is a key's value. */
static inline bool http_target_sets_key(const struct http_target *target, enum http_method method)
{
	return target->route == HTTP_KEY && method == HTTP_PUT;
}
/* Whether the request appends records. */
bool http_target_appends(const struct http_target *target, enum http_method method);
/* Whether the route is one of http_topics.c. */
static inline bool http_target_is_topic(const struct http_target *target)
{
	return target->route >= HTTP_TOPICS && target->route <= HTTP_TOPIC_FLAG;
}
/* Whether the request creates a log. */
bool http_target_creates(const struct http_target *target, enum http_method method);
#define HTTP_ALLOWS_SIZE 64u
/* The methods that a route knows, as the header Allow has them. All know OPTIONS. */
void http_target_allows(enum http_route route, char allows[HTTP_ALLOWS_SIZE]);
bool http_target_takes(enum http_route route, enum http_method method);

/* Takes a decimal number from 0 to 2^63 - 1, without a sign, spaces or needless zeros. -EINVAL. */
int http_number(const char *text, uint64_t *number);
#define HTTP_DIGITS_SIZE 21
/* Writes a number at the end of room, at a fraction of what printf costs. Gives its first digit. */
const char *http_digits(uint64_t number, char room[HTTP_DIGITS_SIZE]);

#endif
