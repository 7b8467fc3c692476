/* topic_admin: shows and changes topics and groups as units (service/topics/topics.h), for HTTP and gRPC. It judges
 * the caller itself. Answers are the JSON documents of docs/openapi.yaml. All calls are made on a member's loop.
 *
 *   check.c     names and rights, which all requests share
 *   listing.c   sums logs up into topics, and readers and rosters into groups
 *   show.c      prints these
 *   change.c    carries a change out in all partitions; judge.c checks it first, and plan.c makes its commands
 *
 * A change is not atomic. It is judged for all partitions before it touches one, and it may be repeated after any
 * failure: it goes on with what is left. Kafka's clients see a new topic only once it is complete. */
#ifndef CLOG_SERVICE_TOPIC_ADMIN_TOPIC_ADMIN_H
#define CLOG_SERVICE_TOPIC_ADMIN_TOPIC_ADMIN_H

#include "base/error/error.h"
#include "base/json_out/json_out.h"
#include "service/gate/gate.h"
#include "service/topics/topics.h"

#define TOPIC_ADMIN_GROUPS_MAX 65536u /* pairs of a topic and a group in one listing; more give -EMSGSIZE */
#define TOPIC_ADMIN_LANES 32u         /* the most partitions that a change works on at once */
#define TOPIC_ADMIN_COMMANDS_MAX 10u  /* commands per partition; needing more means that others keep appending */

struct topic_answer {
	/* 0, or: -EINVAL; -ENOENT (no such topic or group); -EBUSY (the group runs, or the topic is a dead-letter log);
	 * -ENOTEMPTY; -EPERM (a trim would drop current values); those of gate_check, and of the partitions'
	 * commands. The sentence says what was changed. */
	struct clog_error error;
	char *json; /* on success: one line of JSON, which the caller frees */
	size_t size;
};

/* Answers a read-only request from this member's state; call service_refresh first. Returns answer->error.code. */
int topic_admin_show(struct gate_caller *caller, const struct service_topic_request *request,
                     struct topic_answer *answer);
/* Carries out a change. The request is copied, and the caller is borrowed until the end. Returns SERVICE_PENDING and
 * calls cb later, with an answer that is valid during the call; or an error, which is also in *refusal. */
typedef void (*topic_admin_cb)(struct topic_answer *answer, void *arg);
int topic_admin_change(struct gate_caller *caller, const struct service_topic_request *request, topic_admin_cb cb,
                       void *arg, struct topic_answer *refusal);
/* The least right, as an action of gate.h, that the request needs on its topic. */
unsigned topic_admin_action(const struct service_topic_request *request);
/* Writes a log's JSON object. It sums up the readers for a caller who may see them. */
void topic_admin_print_log(struct json_out *json, const struct gate_caller *caller, const struct service_log *log);
/* Ends a JSON object. With `withheld`, it first names the field that the caller's rights leave null, absent or
 * incomplete. */
void topic_admin_end(struct json_out *json, bool withheld, const char *field);

#endif
