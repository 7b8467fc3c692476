/* changes: a retention or a delivery in the requests of order.c. */
#ifndef CLOG_CLIENT_CHANGES_H
#define CLOG_CLIENT_CHANGES_H

#include "proto/clog.pb-c.h"
#include "service/service.h"

#define CHANGES_OLDER "this kind of settings change"
#define CHANGES_REQUEST_SIZE 128u /* bytes that the new settings and the keys to lift add to a request */

/* The parts of a request, which it points to. */
struct changes_parts {
	Clog__V1__Delivery delivery;
	struct service_log dead_letter;
	const char *lift[SERVICE_CHANGE_KEYS_MAX];
};

/* The method for a command that a member of 0.3.0 would get wrong, because it ignores unknown fields. It lacks this
 * method, and so refuses. NULL for any other command. */
const char *changes_method(const struct service_command *command);
/* Adds the settings of a SERVICE_DELIVERY to its request. */
void changes_add_delivery(struct service *service, const struct service_command *command, struct changes_parts *parts,
                          Clog__V1__ReaderRequest *request);
/* Packs the request of ChangeRetention, and returns its size. */
size_t changes_pack_retention(const struct service_command *command, struct service_log *log, unsigned char *body);
/* Takes in the answer to any command, once its log and readers are known: what it has lifted, and what it has kept. */
void changes_take(struct service *service, struct service_command *command, const Clog__V1__CommandResponse *response);

#endif
