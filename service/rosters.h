/* Rosters: the members of consumer groups, stored for the next coordinator. This continues readers.h.
 *
 * A roster is a value under a group's name, which only coordinators read. SERVICE_ROSTERS stores and removes them. Like
 * SERVICE_COMMIT it is valid only in the command's `term`, takes effect in the order of the calls, and is answered once
 * the whole log is committed, also if it has no rows. Rows that change nothing cost no entry. It works at every level.
 *
 * A leader never finds an outdated roster, but it may miss one. That happens after an older version has led the
 * cluster, after a recovery or a restore, and if damage or a full disk has taken the entry from this member's log. */
#ifndef CLOG_SERVICE_ROSTERS_H
#define CLOG_SERVICE_ROSTERS_H

#include "service/service.h"

#define SERVICE_ROSTERS_MAX 4096u            /* of all groups */
#define SERVICE_ROSTER_SIZE_MAX (512u << 10) /* bytes of one */
#define SERVICE_ROSTERS_SIZE_MAX (4u << 20)  /* bytes of all, with their names */

struct service_roster {
	const char *name; /* valid as a reader's */
	const void *data;
	uint32_t size; /* 0: the roster is removed */
	/* The result of a row: 0, -EINVAL (the name), -EMSGSIZE (a limit above) or -ENOSPC. After an error the group has
	 * no roster. After -ENOSPC the other groups may have lost theirs, too. */
	int status;
};

/* At the leader: gives the roster with an index from 0, or false behind the last one. These include what is not
 * committed yet. Name and data are borrowed until the loop goes on. */
bool service_roster(struct service *service, uint32_t index, struct service_roster *roster);

#endif
