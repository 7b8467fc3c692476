/* Rosters: the members of consumer groups, stored for the next coordinator. This continues readers.h.
 *
 * A roster is a value under a group's name, whose format belongs to the coordinator. SERVICE_ROSTERS stores and removes
 * them. Like SERVICE_COMMIT it is valid only in the command's `term`, takes effect in the order of the calls, and is
 * answered once the whole log is committed, also if it has no rows. Rows that change nothing cost no entry. It works at
 * every level.
 *
 * A leader never finds an outdated roster, but it may miss one. That happens after an older version has led the
 * cluster, after a recovery or a restore, and if damage or a full disk has taken the entry from this member's log. */
#ifndef CLOG_SERVICE_READERS_ROSTERS_H
#define CLOG_SERVICE_READERS_ROSTERS_H

#include "service/service.h"

#define SERVICE_ROSTERS_MAX 4096u            /* the most consumer groups whose member lists (rosters) can be stored */
#define SERVICE_ROSTER_SIZE_MAX (512u << 10) /* the most bytes of one group's member list */
#define SERVICE_ROSTERS_SIZE_MAX (4u << 20)  /* the most bytes of all member lists, with their names */

struct service_roster {
	const char *name; /* the group's name, which must be valid as a reader's name */
	const void *data;
	uint32_t size; /* bytes of data; 0 removes the roster */
	/* The result of a row: 0, -EINVAL (the name), -EMSGSIZE (too many or too large) or -ENOSPC. After an error the
	 * group has no roster. After -ENOSPC the other groups may have lost theirs, too. */
	int status;
};

/* Gives the stored member list (roster) of the group with an index from 0; false past the last one. Uncommitted rosters
 * are included. Name and data are valid until the loop runs again. */
bool service_roster(struct service *service, uint32_t index, struct service_roster *roster);
/* Gives the stored member list of the group with that name, as service_roster does. False if it has none. */
bool service_roster_find(struct service *service, const char *name, struct service_roster *roster);

/* ---- Listing a group's members. Followers can do this, too. ---- */

/* A member of a Kafka consumer group, with one of its topics. The client chose the strings: any bytes but NUL. */
struct service_consumer {
	const char *id, *client_id, *host;
	const char *topic;         /* NULL: its subscription is unreadable, so it may read any */
	const int32_t *partitions; /* the topic's partitions that are assigned to this member */
	uint32_t partition_count;
	bool rebalancing; /* its group waits for new assignments */
};

/* Receives one member of a group, borrowed for the call. Returning an error stops the iteration. */
typedef int (*service_consumer_cb)(void *arg, const struct service_consumer *member);
typedef int (*service_roster_cb)(const struct service_roster *roster, service_consumer_cb cb, void *arg);
/* Registers the Kafka coordinator's function that decodes a stored member list, for service_roster_read. */
void service_set_roster_format(struct service *service, service_roster_cb read);
/* Calls cb once for each of the roster's members and each of its topics. -EOPNOTSUPP: no coordinator is registered
 * here. -EBADMSG, -ENOMEM. */
int service_roster_read(struct service *service, const struct service_roster *roster, service_consumer_cb cb,
                        void *arg);
/* Whether this node knows the members of consumer groups. A leader without a coordinator does: there are none. */
bool service_knows_members(struct service *service);
/* Whether this node coordinates a consumer group with that name, whether or not its member list is stored. */
bool service_has_members(struct service *service, const char *name);

#define SERVICE_GROUP_WORKER "kafka" /* the holder's name in listings when a Kafka group holds a reader */

#endif
