/* The parts of an answer that a caller lacks the rights to see: a part of service.h.
 *
 * A figure that a caller may not see is never given as zero, empty or healthy. If the rest of the answer is of use, the
 * interface gives that and marks the figure; otherwise it gives the denial. gate_withheld decides these bits at a
 * member. A client has them from its server. docs/reference/rights.md has the rule as users see it. The marks:
 *
 *   JSON              an object's array "withheld" names its fields that are null, absent or incomplete. A "count"
 *                     counts the rows that the caller may see. "dead" is just null
 *   clog's tables,    the word `withheld` in place of the figure, or `?` for a dead-letter log and its count. A list of
 *   clog mount,       clog that may lack rows adds a line on stderr, and exits with 0. The file status/metrics of clog
 *   the dashboard     mount has clog_withheld in place of the samples and totals that it cannot know
 *   gRPC              these bits, in the field `withheld`
 *   libclog           -1 for `dead`, and an empty name or `?` for a dead-letter log
 *
 * Some answers have no room for a mark. A mount's top folder, clog_list, and Kafka's lists of topics, groups, offsets
 * and log sizes have only the logs that the caller may see. Kafka denies a request for the offsets of a group, or the
 * sizes of named topics, if all are withheld. A user who may only produce gets ENOENT for each file in keys/, because
 * creating a key begins with the same lookup; listing the folder is denied.
 *
 * Every client with some right learns the members' roles and states, so clog status and clog mount show the true
 * health. */
#ifndef CLOG_SERVICE_WITHHELD_H
#define CLOG_SERVICE_WITHHELD_H

#include <stdint.h>

struct service;
struct service_member;

#define SERVICE_WITHHELD "withheld" /* replaces a hidden value in text; in JSON, the key that lists hidden fields */

/* The bits go over the network. */
enum service_withheld {
	SERVICE_WITHHELD_MEMBERS = 1,      /* the members' addresses, progress and versions */
	SERVICE_WITHHELD_DEFAULT_LOG = 2,  /* the default log's offsets and settings; its name is always listed */
	SERVICE_WITHHELD_LOGS = 4,         /* some logs are hidden, so totals cover only part of the cluster */
	SERVICE_WITHHELD_READERS = 8,      /* the readers of some logs are hidden, whether or not any exist */
	SERVICE_WITHHELD_DEAD_LETTER = 16, /* the name of one reader's dead-letter log */
	/* The roles and states of all members but the leader, and therefore the cluster's health. Only servers of 0.5.0
	 * or older withhold these, and they report such members as voters and followers. */
	SERVICE_WITHHELD_ROLES = 32,
};
#define SERVICE_WITHHELD_OF_LISTS ((unsigned)SERVICE_WITHHELD_LOGS | SERVICE_WITHHELD_READERS)

/* Whether the server hides any of these parts from this client. Always false at a member: use gate_withheld there. */
bool service_withholds(const struct service *service, unsigned parts);
/* Whether the server hides this log's offsets and settings, so that service_log gives placeholders or old values. */
bool service_withholds_log(const struct service *service, uint32_t log);
/* These describe one hidden part: as a metric's label, and as a sentence that names the missing right. Static. */
const char *service_withheld_name(enum service_withheld part);
const char *service_withheld_sentence(enum service_withheld part);

/* The columns of clog's table of members, in their order. */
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
/* A member's field as text, which may be empty, or SERVICE_WITHHELD. The text is static, or in `member` or `room`. */
const char *service_member_field(const struct service *service, const struct service_member *member,
                                 enum service_member_field field, char room[SERVICE_FIELD_SIZE]);

#endif
