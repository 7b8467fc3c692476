/* stranded: how `clog spool send` talks to a mount, by ioctl(2) on its status/spool.
 *
 * A spool has a folder for each log, which names the log's cluster and id. After a restore, a recovery or the log's
 * removal, the folder is *stranded*. Sending *redirects* it to the log that has the name now. From there on the mount
 * sends its lines like any others, each with its own user's right, and also those that open files still write.
 *
 * The folder's last batch may be in that log already, where no id would show it. So the command looks for it first.
 *
 * Only root and the mount's own user may ask (EPERM). Both calls can be repeated. They fail with EAGAIN while the mount
 * has no leader, or does not know yet which logs are gone. 0.8.0 answers ENOTTY. */
#ifndef CLOG_FS_STRANDED_H
#define CLOG_FS_STRANDED_H

#include "service/logs.h"

#include <stdint.h>
#include <sys/ioctl.h>

/* Bytes of the texts, each with its NUL. */
constexpr size_t FS_STRANDED_FOLDER_SIZE = 88;
/* Of a host's name. */
constexpr size_t FS_STRANDED_HOST_SIZE = 72;
/* Of a sentence. */
constexpr size_t FS_STRANDED_REASON_SIZE = 256;

/* How far a folder has got. The command and the mount may be of different versions, so these numbers stay. */
enum fs_stranded_state : uint32_t {
	FS_STRANDED_HOMELESS = 0,   /* no log can take its lines, for the reason */
	FS_STRANDED_IN_DOUBT = 1,   /* the mount needs a verdict on the batch */
	FS_STRANDED_PENDING = 2,    /* ask to send it, or ask again */
	FS_STRANDED_REDIRECTED = 3, /* the mount sends its lines */
};

/* Whether the log has the batch. */
enum fs_stranded_verdict : uint32_t {
	FS_STRANDED_NO_VERDICT = 0,
	FS_STRANDED_STORED = 1,
	FS_STRANDED_ABSENT = 2,
	FS_STRANDED_UNCHECKED = 3, /* it is sent, with the event spool_repeated */
};

/* What identifies a batch among a log's records. */
struct fs_stranded_batch {
	uint8_t id[16];
	uint64_t first_try_ns;
	uint64_t time_ns;  /* the producer's time of its first record */
	uint32_t count;    /* of its records */
	uint32_t checksum; /* CRC32C of their values, joined */
	uint32_t has_twin; /* 1: the batch before it may have had the same lines, with the same time */
	uint32_t unused;
	char host[FS_STRANDED_HOST_SIZE];
};

/* The request, and its answer. */
struct fs_stranded {
	char folder[FS_STRANDED_FOLDER_SIZE];
	char log[SERVICE_LOG_NAME_SIZE];
	uint64_t cluster; /* of the log that has the name now */
	uint32_t log_id;
	uint32_t own_id; /* that the folder names */
	enum fs_stranded_state state;
	enum fs_stranded_verdict verdict;     /* the caller's, about the batch in that log */
	struct fs_stranded_batch batch;       /* if it is in doubt */
	uint64_t waiting_size;                /* bytes of its unsent lines */
	uint64_t oldest_ns;                   /* the time of the oldest of those that are not held; UINT64_MAX: none */
	uint64_t held_size;                   /* bytes that stay until somebody acts */
	char reason[FS_STRANDED_REASON_SIZE]; /* why lines stay or wait; may be empty */
};

/* Describes the next stranded or redirected folder, or for all zeros the first. ENOENT after the last one. */
#define FS_STRANDED_NEXT _IOWR('c', 1, struct fs_stranded)
/* Takes the next step for a folder, as last described, and describes it again. ENOENT: it is done with, and removed. */
#define FS_STRANDED_SEND _IOWR('c', 2, struct fs_stranded)

#endif
