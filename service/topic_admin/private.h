/* What the files of topic_admin share. */
#ifndef CLOG_SERVICE_TOPIC_ADMIN_PRIVATE_H
#define CLOG_SERVICE_TOPIC_ADMIN_PRIVATE_H

#include "base/buffer/buffer.h"
#include "service/readers/activity.h"
#include "service/readers/rosters.h"
#include "service/topic_admin/topic_admin.h"

/* ---- check.c ---- */

/* Whether a request names a group. */
bool check_has_group(const struct service_topic_request *request);
/* Checks a request's names and arguments, and the caller's right on its topic. */
int check_request(struct gate_caller *caller, const struct service_topic_request *request, struct clog_error *err);
/* These put the message for a missing topic or group into err, and return -ENOENT. */
int check_no_topic(const struct service_topic_request *request, struct clog_error *err);
int check_no_group(const struct service_topic_request *request, struct clog_error *err);

/* ---- listing.c ---- */

/* A row of a listing: a topic, or a log that belongs to no topic that the caller can see. */
struct listed_topic {
	char name[SERVICE_LOG_NAME_SIZE];
	uint32_t log; /* the id of its first log */
	struct service_topic sum;
	bool shows_readers;
	size_t first_group, group_count; /* the range of its rows in listing->groups */
	size_t last_roster;              /* private to listing.c */
};

struct listed_group {
	char name[SERVICE_LOG_NAME_SIZE];
	size_t topic;        /* its topic's index in listing->topics */
	uint32_t partitions; /* how many partitions have a reader of this group */
	uint32_t members;    /* how many of the group's consumers read this topic */
	uint32_t paused;     /* how many of its readers are paused */
	uint64_t lag, failing;
	int64_t workers;  /* of all its readers (activity.h), or SERVICE_NOT_KNOWN */
	bool kafka;       /* a Kafka group has created a reader, or has members */
	bool rebalancing; /* its members wait for their assignments */
};

/* The topics and groups that one caller can see. All zero at first, except for `caller`. */
struct listing {
	struct gate_caller *caller;
	struct buffer topics; /* struct listed_topic, by name */
	struct buffer groups; /* struct listed_group, by topic and name */
};

static inline size_t listing_topic_count(const struct listing *listing)
{
	return listing->topics.size / sizeof(struct listed_topic);
}

static inline struct listed_topic *listing_topic(const struct listing *listing, size_t i)
{
	return (struct listed_topic *)listing->topics.data + i;
}

static inline size_t listing_group_count(const struct listing *listing)
{
	return listing->groups.size / sizeof(struct listed_group);
}

static inline struct listed_group *listing_group(const struct listing *listing, size_t i)
{
	return (struct listed_group *)listing->groups.data + i;
}

/* These add the topics with the prefix that the caller can see, or the one with the name if it exists. -ENOMEM. */
int listing_add_all(struct listing *listing, const char *prefix);
int listing_add_one(struct listing *listing, const char *name);
/* Adds the groups of the listed topics that have shows_readers; only those called `name`, unless that is NULL. With
 * `members` it also counts consumers and workers. -ENOMEM, -EMSGSIZE. */
int listing_add_groups(struct listing *listing, const char *name, bool members);
/* Gives the log of a listed topic's partition. False if there is no such partition. */
bool listing_log(const struct listing *listing, const struct listed_topic *topic, uint32_t partition,
                 struct service_log *log);
void listing_finish(struct listing *listing);

#endif
