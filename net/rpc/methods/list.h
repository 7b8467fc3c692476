/* list: logs as messages have them, a page at a time. */
#ifndef CLOG_NET_RPC_METHODS_LIST_H
#define CLOG_NET_RPC_METHODS_LIST_H

#include "proto/clog.pb-c.h"
#include "service/gate/gate.h"

struct call;

#define LIST_PAGE_COUNT 256u /* logs that are looked at for one message */

struct list_page {
	size_t count; /* set to 0 at first */
	struct service_log logs[LIST_PAGE_COUNT];
	Clog__V1__LogInfo infos[LIST_PAGE_COUNT], *places[LIST_PAGE_COUNT];
};

/* The info borrows the log's name. */
void list_describe(struct service_log *log, Clog__V1__LogInfo *info);
/* Copies a log into a page that has room. */
void list_page_add(struct list_page *page, const struct service_log *log);
/* Describes the readers that an answered command was about. The caller frees response->readers. -ENOMEM. */
int list_readers(const struct gate_caller *caller, const struct service_command *command, bool long_names,
                 Clog__V1__CommandResponse *response);
/* The same for whichever of holders, failing, locks and marks the command has asked for. They borrow its texts. */
int list_rows(const struct service_command *command, Clog__V1__CommandResponse *response);
/* Whether to name a log or a reader to a client. One of 0.2.0 would refuse the whole message for a name of level 3. */
bool list_shows(const char *name, bool long_names);
/* What a client would silently leave out of a backup of the log, as a static sentence; NULL: nothing. The client saves
 * the flags and delivery settings up to `level`. Without `with_pauses` it is 0.3.0 or older. */
const char *list_backup_loss(struct service *service, const struct service_command *command, unsigned level,
                             bool with_pauses);
/* Warns, by an event and in `clog status`, if a backup below level 5 lacks the log's configs or some of its retries.
 * The client prints only refusals, and one would stop backups that work, although no new feature is in use. */
void list_warn_of_backup(struct call *call, uint32_t id, bool lacks_retries);

#endif
