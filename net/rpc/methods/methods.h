/* net/rpc/methods/ serves the calls. Each file defines a struct method for one call or a family of them, and methods.c
 * lists them all. batch.c, change.c, range.c and record.c translate parts of messages.
 *
 * May use: no other sub-folder. A method sees its client through struct call. */
#ifndef CLOG_NET_RPC_METHODS_METHODS_H
#define CLOG_NET_RPC_METHODS_METHODS_H

#include "net/rpc/private.h"

/* Returns NULL for an unknown path. */
const struct method *method_find(const char *path);

extern const struct method produce_one, produce_to, produce_attributed, produce_by_key, produce_fenced, produce_once,
	produce_stream;
/* Retries the appends that wait for space in the service's queue. */
void produce_tick(struct rpc *rpc, uint64_t now_ms);
extern const struct method consume_one, consume_stream;
extern const struct method servers_list;
extern const struct method read_one, read_from, read_compacted;
/* Repeats the reads that hold_delays_read has delayed, once it allows them. */
void read_tick(struct rpc *rpc);
extern const struct method keys_get, keys_list, key_change_put, key_change_delete, key_change_rename;
/* Replies with the records of a SERVICE_RANGE read. Unless the client supports `attributes`, the reply stops before the
 * first record that has any. */
void range_reply(struct call *call, const struct service_read *read, bool attributes);
extern const struct method watch_state, watch_pace;
/* Call before authorizing a Watch. A clog of 0.6.0 or older repeats a denied Watch for ever, with the token that it has
 * then, and ends its followers only when their logs disappear. So if that repetition will be denied too, this sends a
 * State without any log. */
void watch_lapse(struct call *call);
/* Sends watchers the changes that no callback reports. */
void watch_tick(struct rpc *rpc);
/* Sends one watcher what has changed, if its pace allows that. */
void watch_tell(struct call *call);
extern const struct method command_flag, command_change_delivery;
/* The other methods that wrap service_command. The last row has a NULL path. */
extern const struct method command_methods[];
extern const struct method hold_reader, subscribe_reader;
/* Answers the HoldReader calls that have waited long enough, and drops the holds that were not renewed. With now_ms
 * UINT64_MAX it drops all holds. */
void hold_tick(struct rpc *rpc, uint64_t now_ms);
/* Whether clog's own client must wait before it reads this log's records. An old worker learns of its refusal only at
 * its next renewal, and may read from any member until then. So each member delays such reads once, briefly, when it
 * first finds that a log has due times, if a process holds one of that log's queues. */
bool hold_delays_read(struct rpc *rpc, uint32_t id);
/* Clears the holds' pointers to a connection that is closing. */
void hold_forget(const struct connection *connection);
/* Ends the ConsumeReader calls whose clients do not answer pings. */
void subscribe_tick(struct rpc *rpc, uint64_t now_ms);
extern const struct method work_queue;
/* Ends the Work calls whose clients do not answer pings, or all of them if the member has long had no leader. */
void work_tick(struct rpc *rpc, uint64_t now_ms);
extern const struct method lock_keys;
/* Ends the Lock calls whose clients do not answer pings, and the locks whose right was revoked. */
void lock_tick(struct rpc *rpc, uint64_t now_ms);
extern const struct method list_logs, topics_method;
extern const struct method settings_list, report_member;
extern const struct method reflect, reflect_alpha;
extern const struct method health_check, health_watch;
/* Sends changes of health to the clients that watch it. */
void health_tick(struct rpc *rpc);

#endif
