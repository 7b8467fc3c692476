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

#define SERVICE_ROSTERS_MAX 4096u            /* of all groups */
#define SERVICE_ROSTER_SIZE_MAX (512u << 10) /* bytes of one */
#define SERVICE_ROSTERS_SIZE_MAX (4u << 20)  /* bytes of all, with their names */

struct service_roster {
	const char *name; /* valid as a reader's */
	const void *data;
	uint32_t size; /* 0: the roster is removed */
	/* The result of a row: 0, -EINVAL (the name), -EMSGSIZE (a limit above) or -ENOSPC. After an error the group
	 * has no roster. After -ENOSPC the other groups may have lost theirs, too. */
	int status;
};

/* Gives the roster with an index from 0, or false behind the last one. These include what is not
 * committed yet. Name and data are borrowed until the loop goes on. */
bool service_roster(struct service *service, uint32_t index, struct service_roster *roster);
/* The same by the group's name. */
bool service_roster_find(struct service *service, const char *name, struct service_roster *roster);

/* ---- A group's members, for people. Followers know them, too. ---- */

/* A member of a group, with one of the topics that it reads. Its texts are the client's: any bytes but NUL. */
struct service_consumer {
	const char *id, *client_id, *host;
	const char *topic;         /* NULL: its subscription is unreadable, so it may read any */
	const int32_t *partitions; /* that it is assigned */
	uint32_t partition_count;
	bool rebalancing; /* its group waits for new assignments */
};

/* Takes a member, which is borrowed for the call. An error ends the reading. */
typedef int (*service_consumer_cb)(void *arg, const struct service_consumer *member);
typedef int (*service_roster_cb)(const struct service_roster *roster, service_consumer_cb cb, void *arg);
/* Sets the coordinator's function that reads a roster. */
void service_set_roster_format(struct service *service, service_roster_cb read);
/* Calls cb once for each member and each of its topics. -EOPNOTSUPP: this member cannot coordinate. -EBADMSG,
 * -ENOMEM. */
int service_roster_read(struct service *service, const struct service_roster *roster, service_consumer_cb cb,
                        void *arg);
/* Whether this member can tell a group's members. Also a leader that cannot coordinate can: there are none. */
bool service_knows_members(struct service *service);
/* Whether this member coordinates a group with that name, with or without a roster. */
bool service_has_members(struct service *service, const char *name);

#define SERVICE_GROUP_WORKER "kafka" /* the worker's name where a group holds a reader */

#endif
