/* What a caller's rights keep from it: a part of service.h.
 *
 * A figure that a caller may not see is never given as zero, empty or healthy. If the rest of the answer is of use, the
 * interface gives that and marks the figure; otherwise it gives the denial. gate_withheld decides these bits at a
 * member. A client has them from its server. docs/reference/rights.md has the rule as users see it. */
#ifndef CLOG_SERVICE_WITHHELD_H
#define CLOG_SERVICE_WITHHELD_H

#include <stdbool.h>
#include <stdint.h>

struct service;
struct service_member;

#define SERVICE_WITHHELD "withheld" /* stands for a figure in text, and is the key of their names in JSON */

/* The bits go over the network. */
enum service_withheld {
	SERVICE_WITHHELD_MEMBERS = 1,      /* their addresses, progress and versions */
	SERVICE_WITHHELD_DEFAULT_LOG = 2,  /* its ends and settings. A service lists this log in any case */
	SERVICE_WITHHELD_LOGS = 4,         /* some logs, so no total over the others is the cluster's */
	SERVICE_WITHHELD_READERS = 8,      /* the readers of some logs, whether or not these have any */
	SERVICE_WITHHELD_DEAD_LETTER = 16, /* of one reader: the name of its dead-letter log */
	/* The roles and states of the members that do not lead, and so whether all is well. Only a member of 0.5.0 or
	 * older withholds these, and it reports them as voters that follow. */
	SERVICE_WITHHELD_ROLES = 32,
};
#define SERVICE_WITHHELD_OF_LISTS ((unsigned)SERVICE_WITHHELD_LOGS | SERVICE_WITHHELD_READERS)

/* Whether a client's server withholds any of these parts. Always false at a member, which has gate_withheld. */
bool service_withholds(const struct service *service, unsigned parts);
/* Whether the ends and settings that service_log gives for this id are not the log's. */
bool service_withholds_log(const struct service *service, uint32_t log);
/* One part as a word for a label, and as a sentence that names the missing right. Static. */
const char *service_withheld_name(enum service_withheld part);
const char *service_withheld_sentence(enum service_withheld part);

/* In the order of clog's table. */
enum service_member_field {
	SERVICE_FIELD_ADDRESS,
	SERVICE_FIELD_ROLE,
	SERVICE_FIELD_STATE,
	SERVICE_FIELD_MATCH,
	SERVICE_FIELD_LAG,
	SERVICE_FIELD_ID,
	SERVICE_FIELD_VERSION,
	SERVICE_MEMBER_FIELDS
};
#define SERVICE_FIELD_SIZE 24U /* bytes of a number as text, its NUL included */
/* A member's field as text, which may be empty, or SERVICE_WITHHELD. It is static, or lies in member or room. */
const char *service_member_field(const struct service *service, const struct service_member *member,
                                 enum service_member_field field, char room[SERVICE_FIELD_SIZE]);

#endif
