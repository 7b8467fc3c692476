/* mounts: the mounts in which flock(2) on a key does not lock for the cluster, as far as this process knows them.
 * `clog status` and `clog cluster raise` name them.
 *
 * The process has one list, which only the loop's thread uses. fs/ lists the process's own mounts. A `clog mount`
 * describes its entry in its Watch, and the member lists it while that call lasts (net/rpc/methods/watch.c). Each
 * member sends a *report* of these entries to the other members, which list it in turn (cluster/transport/report.c).
 *
 * A report has a line for each mount: "CAUSE: PLACE (member NAME)". */
#ifndef CLOG_SERVICE_MOUNTS_H
#define CLOG_SERVICE_MOUNTS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

struct buffer;
struct service;

#define SERVICE_MOUNT_PLACE_SIZE 512U         /* bytes of an escaped place, with its NUL; a longer one is cut */
#define SERVICE_MOUNTS_REPORT_SIZE (6U << 10) /* bytes of one member's report; it only counts the mounts beyond that */

/* Why a mount cannot lock for the cluster. A report lists them in this order. */
enum service_mount_cause {
	SERVICE_MOUNT_OLD_MOUNT,  /* 0.4.0 or older made it, so the kernel handles flock(2) by itself */
	SERVICE_MOUNT_OLD_CLIENT, /* a `clog mount` of 0.5.0 or older serves it */
	SERVICE_MOUNT_LOW_LEVEL, /* no fault of its own: this cause ends when the cluster reaches SERVICE_LOCKS_LEVEL */
	SERVICE_MOUNT_CAUSE_COUNT,
};

/* An entry of the list, in its owner's memory, which is zeroed at first. */
struct service_mount {
	char *text;     /* the place, or the lines of a report; NULL while the entry is not listed */
	bool is_report; /* it comes from another member, and has no `cause` of its own */
	enum service_mount_cause cause;
	TAILQ_ENTRY(service_mount) in_list;
};

/* The cause's word in a report; and a sentence with the reason and the remedy. Both are static. */
const char *service_mount_cause_name(enum service_mount_cause cause);
const char *service_mount_cause_advice(enum service_mount_cause cause);

/* Lists a mount with an escaped copy of `place`, unless the cause is the level and the service's is high enough.
 * Returns 0 or -ENOMEM. */
int service_mount_add(struct service_mount *mount, struct service *service, enum service_mount_cause cause,
                      const char *place);
/* Lists a copy of another member's report, which replaces the entry's earlier one. Returns 0 or -ENOMEM. */
int service_mount_add_report(struct service_mount *mount, const char *report, size_t size);
/* Removes the entry from the list, if it is there. */
void service_mount_remove(struct service_mount *mount);

/* How often the listed mounts have changed. Other members' reports do not count. */
uint64_t service_mounts_changes(void);
/* The oldest entry, or NULL. In a `clog mount` it is the only one. */
const struct service_mount *service_mounts_first(void);
/* Writes the report of this process, which is the member with that name, and returns its size. */
size_t service_mounts_report(const char *member, char report[static SERVICE_MOUNTS_REPORT_SIZE]);
/* Appends that report, those of the other members, and a NUL. Returns 0 or -ENOMEM. */
int service_mounts_gather(const char *member, struct buffer *reports);

#endif
