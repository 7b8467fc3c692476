/* Levels and versions: a part of service.h.
 *
 * A cluster writes the formats of its *level*, and a member understands all levels up to its version's highest. The
 * level rises by SERVICE_RAISE, or at the first use of a feature that needs it, once every member understands it. It
 * never falls. A new cluster starts at the highest level, unless cluster_options.level names a lower one. */
#ifndef CLOG_SERVICE_LEVELS_H
#define CLOG_SERVICE_LEVELS_H

#include <stdint.h>

struct service;

#define SERVICE_LEVEL_MAX 5u         /* the highest level of this version; levels.c has a row for each */
#define SERVICE_VERSION_SIZE 32u     /* bytes of a member's version, the NUL included */
#define SERVICE_LEVEL_TEXT_SIZE 512u /* bytes of service_level_outlook's text, the NUL included */

struct service_level {
	const char *since; /* the first release of clog that understands the level */
};
/* The static row of a level from 1 to SERVICE_LEVEL_MAX; NULL for any other number. */
const struct service_level *service_level(uint64_t level);

/* Copies a version that another process has sent. The copy is cut to fit, and has a ? for each byte outside A-Z a-z 0-9
 * . + ~ _ -, so it is one word that is safe to print. */
void service_version_copy(char to[SERVICE_VERSION_SIZE], const char *from);

/* Says whether the cluster can be raised to SERVICE_LEVEL_MAX, or which member prevents it, as far as this service
 * knows. Returns text, or NULL if there is no higher level, or if the cluster's level or a member's version is
 * unknown. */
const char *service_level_outlook(struct service *service, char text[SERVICE_LEVEL_TEXT_SIZE]);

struct service_command;
/* A sentence that says why a SERVICE_RAISE failed with that status, or NULL. service_explain calls this. */
const char *service_level_reason(struct service *service, const struct service_command *command, int status,
                                 char *text);

#endif
