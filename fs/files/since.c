/* since: a name in since/ is a point in time, and its file is the stream from that time on. FROM..UNTIL is the stream
 * between two times (period.h). */
#include "fs/private.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "fs/inotify/inotify.h"

#include <errno.h>
#include <inttypes.h>
#include <isa-l/crc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define NO_END UINT64_MAX /* as until_ns */

struct seeking {
	struct service_read read;
	struct wait wait;
	struct settle settle;
	uint64_t stream; /* the node of since/FROM; 0: it is still sought */
};

static void warn_of_cut(struct fs *fs, fuse_req_t req, const struct seeking *seeking, const struct service_log *log)
{
	if (service_log_may_lack(log, false, seeking->settle.time_ns, seeking->read.record.offset))
		explain_warn(fs, fuse_req_ctx(req)->uid, seeking->settle.node, NULL,
		             "the range may be incomplete: the records before offset %" PRIu64 " were %s",
		             log->first_offset, log->compacted > 0 ? "compacted" : "trimmed");
}

static void answer_period(struct fs *fs, fuse_req_t req, const struct seeking *seeking, const struct service_log *log)
{
	/* A server may have found a time past the end that its client knows. */
	const uint64_t end = MIN(seeking->read.record_position, log->stream_end);
	const uint64_t begin = node_log_number(&fs->keep, seeking->stream);
	period_entry(fs, req,
	             &(struct keep_period){.stream = seeking->stream,
	                                   .size = end - MIN(begin, end),
	                                   .inode = seeking->settle.inode,
	                                   .time_ns = MIN(seeking->settle.until_ns, log->time_ns)});
}

/* Takes the answer to a seek. Returns true if the request is answered, or false if the period's end must be sought. */
static bool take(struct fs *fs, fuse_req_t req, struct seeking *seeking)
{
	struct service_read *const read = &seeking->read;
	struct service_log log;
	const bool is_end = seeking->stream != 0;
	int rc = read->status != 0 ? read->status : service_log(fs->service, read->log, &log);
	service_read_end(fs->service, read);
	if (rc == 0 && !is_end)
		rc = node_make(&fs->keep, read->log, NODE_STREAM, read->record_position, &seeking->stream);
	if (rc != 0 || req == NULL) {
		reply_error(req, rc);
		return true;
	}
	seeking->stream = node_since(seeking->stream);
	if (is_end) {
		answer_period(fs, req, seeking, &log);
		return true;
	}
	warn_of_cut(fs, req, seeking, &log);
	if (seeking->settle.until_ns == NO_END)
		tree_entry(fs, req, seeking->stream);
	return seeking->settle.until_ns == NO_END;
}

static void found(struct service_read *read, void *arg);

/* Seeks the beginning, and then the end if there is one. Frees `seeking` once the request is answered. */
static void go_on(struct fs *fs, fuse_req_t req, struct seeking *seeking)
{
	const struct settle *const settle = &seeking->settle;
	int rc;
	do {
		seeking->read = (struct service_read){.kind = SERVICE_SEEK,
		                                      .log = node_log(&fs->keep, settle->node),
		                                      .time_ns = seeking->stream == 0 ? settle->time_ns
		                                                                      : settle->until_ns + 1,
		                                      .user = access_requester(fs, req)};
		rc = fs->draining ? -ESHUTDOWN : service_read(fs->service, &seeking->read, found, seeking);
	} while (rc == SERVICE_DONE && !take(fs, req, seeking));
	if (rc == SERVICE_PENDING) {
		wait_for_service(&seeking->wait, fs, req);
		return;
	}
	if (rc < 0)
		reply_error(req, rc);
	free(seeking);
}

static void found(struct service_read *read, void *arg)
{
	struct seeking *seeking = arg;
	struct fs *fs = seeking->wait.fs;
	fuse_req_t req = wait_end(&seeking->wait);
	if (take(fs, req, seeking))
		free(seeking);
	else
		go_on(fs, req, seeking);
}

static void seek(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	if (settle_first(fs, req, settle))
		return;
	struct seeking *seeking = calloc(1, sizeof *seeking);
	if (seeking == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	seeking->settle = *settle;
	go_on(fs, req, seeking);
}

/* Reads WHEN or FROM..UNTIL, of which one side may be empty. */
static int parse(const char *name, struct settle *settle, struct clog_error *err)
{
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	const char *const dots = strstr(name, "..");
	if (dots == NULL)
		return service_parse_when(name, strlen(name), now_ns, &settle->time_ns, err);
	int rc = dots > name ? service_parse_when(name, (size_t)(dots - name), now_ns, &settle->time_ns, err) : 0;
	if (rc == 0 && dots[2] != '\0')
		rc = service_parse_when(dots + 2, strlen(dots + 2), now_ns, &settle->until_ns, err);
	if (rc == 0 && settle->until_ns < settle->time_ns)
		return clog_error_set(err, -EINVAL, "the second time is earlier than the first");
	return rc;
}

void since_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	struct settle settle = {.again = seek, .node = folder, .until_ns = NO_END};
	struct clog_error err = {0};
	/* ENOENT and not EINVAL for an invalid time: programs look for .git and the like in every folder. */
	if (parse(name, &settle, &err) != 0) {
		reply_refusal(req, -ENOENT, err.text);
		return;
	}
	/* The inode number follows the name: cp refuses a file whose number changes, as the slice of 1h..now does. */
	settle.inode = node_id(NODE_PERIOD,
	                       crc32_iscsi((unsigned char *)name, (int)strlen(name), node_log(&fs->keep, folder)));
	inotify_note_since(fs, folder, name);
	seek(fs, req, &settle);
}
