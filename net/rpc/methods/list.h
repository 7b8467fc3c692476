/* list: converts logs, a page at a time, and readers into protobuf messages. */
#ifndef CLOG_NET_RPC_METHODS_LIST_H
#define CLOG_NET_RPC_METHODS_LIST_H

#include "proto/clog.pb-c.h"
#include "service/gate/gate.h"

struct call;

#define LIST_PAGE_COUNT 256u /* the most logs examined for one message */

struct list_page {
	size_t count; /* the caller initializes this to 0 */
	struct service_log logs[LIST_PAGE_COUNT];
	Clog__V1__LogInfo infos[LIST_PAGE_COUNT], *places[LIST_PAGE_COUNT];
};

/* Fills in a LogInfo message, which borrows the log's name. */
void list_describe(struct service_log *log, Clog__V1__LogInfo *info);
/* Copies a log into a page, which must not be full. */
void list_page_add(struct list_page *page, const struct service_log *log);
/* Adds a completed command's readers to the response. The caller frees response->readers. May return -ENOMEM. */
int list_readers(const struct gate_caller *caller, const struct service_command *command, bool long_names,
                 Clog__V1__CommandResponse *response);
/* As list_readers, for the holders, failing jobs, locks or marks that the command listed. Borrows its strings. */
int list_rows(const struct service_command *command, Clog__V1__CommandResponse *response);
/* Whether a client may be sent this log's or reader's name. A 0.2.0 client rejects a message with a name of level 3. */
bool list_shows(const char *name, bool long_names);
/* Returns a static message if an old client's backup of the log would silently lose something, else NULL. The client
 * saves flags and delivery settings up to `level`. Without `with_pauses` it is 0.3.0 or older. */
const char *list_backup_loss(struct service *service, const struct service_command *command, unsigned level,
                             bool with_pauses);
/* Warns, by an event and in `clog status`, if a backup below level 5 lacks the log's configs or some of its retries.
 * Old clients print only refusals, but refusing would break working backups although no new feature is in use. */
void list_warn_of_backup(struct call *call, uint32_t id, bool lacks_retries);

#endif
