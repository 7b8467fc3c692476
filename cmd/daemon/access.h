/* access: who may do what, as the cluster keeps it, brought to auth/. */
#ifndef CLOG_CMD_DAEMON_ACCESS_H
#define CLOG_CMD_DAEMON_ACCESS_H

#include "base/auth/auth.h"
#include "base/fileset/fileset.h"
#include "cmd/options/config.h"
#include "service/service.h"

struct clog_error;

/* In the caller's memory, and in place until access_finish. */
struct access {
	struct auth_access *rules; /* what the doors ask by */
	/* Private. */
	struct service *service;
	struct service_watch watch;
	struct auth_issuer issuer; /* its folder NULL: none */
	char audience[CONFIG_AUDIENCE_SIZE];
	struct fileset_watch keys;
	bool known;          /* the rules are the cluster's, */
	bool queues_are_open; /* to all local users, at the last look */
	uint64_t entry;      /* as of this one */
	uint64_t until_s;    /* when the next token ends that was made for long; 0: none will */
	uint64_t ids_hash, others_hash; /* of the settings that were last told of; 0: there were none */
};

/* Takes the rules from the service, and from then on each time that they change, and tells of it in events. Keys for JSON Web
 * Tokens are the issuer's, unless its folder is NULL; folder and name are borrowed until access_finish. A setting that
 * cannot be read permits nothing. Errors: auth_access_keys', with a sentence; -ENOMEM. Nothing is left of the attempt. */
int access_init(struct access *access, struct service *service, const struct auth_issuer *issuer,
                struct clog_error *err);
/* Takes the keys anew; where that fails, those before stay, and an event says why. */
void access_reload(struct access *access);
/* The same if files of keys have changed; and keeps the time until the next token ends. Warns when the policy
 * begins to let all local users consume. To be called at the start, and every few seconds. */
void access_look(struct access *access, const struct auth_policy *policy);
/* access of zeros is allowed. */
void access_finish(struct access *access);

#endif
