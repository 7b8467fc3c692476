/* changes: puts changes of a retention or a delivery into the gRPC requests of order.c. */
#ifndef CLOG_CLIENT_CHANGES_H
#define CLOG_CLIENT_CHANGES_H

#include "proto/clog.pb-c.h"
#include "service/service.h"

#define CHANGES_OLDER "this kind of settings change"
#define CHANGES_REQUEST_SIZE 128u /* the most bytes that new settings and names to reset add to a request */

/* Memory that a request points into, and that must live until the request is packed. */
struct changes_parts {
	Clog__V1__Delivery delivery;
	struct service_log dead_letter;
	const char *lift[SERVICE_CHANGE_KEYS_MAX];
};

/* The gRPC method for a change that a member of 0.3.0 would misapply, because it ignores unknown fields. Such a member
 * lacks this method, and so refuses the change. NULL for any other command. */
const char *changes_method(const struct service_command *command);
/* Adds the settings of a SERVICE_DELIVERY to its request. */
void changes_add_delivery(struct service *service, const struct service_command *command, struct changes_parts *parts,
                          Clog__V1__ReaderRequest *request);
/* Packs the request of ChangeRetention, and returns its size. */
size_t changes_pack_retention(const struct service_command *command, struct service_log *log, unsigned char *body);
/* Tells an answered command which settings it has reset or left unchanged. Store its log and readers first. */
void changes_take(struct service *service, struct service_command *command, const Clog__V1__CommandResponse *response);

#endif
