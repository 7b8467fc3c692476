/* record: a record's attributes in the messages of log.v1. */
#ifndef CLOG_NET_RPC_METHODS_RECORD_H
#define CLOG_NET_RPC_METHODS_RECORD_H

#include "proto/log.pb-c.h"
#include "service/service.h"

/* A Record with the messages that it points to. */
struct record_message {
	Log__V1__Record record;
	Log__V1__Attributes attributes;
	Log__V1__Header headers[SERVICE_HEADERS_MAX], *places[SERVICE_HEADERS_MAX];
};

/* Makes the message of a record that was read; it borrows the value and the attributes. -EBADMSG: these are
 * malformed. */
int record_describe(struct record_message *message, const struct service_record *record, const void *value);
/* Borrows a field, or gives null. protobuf-c has no pointer for empty bytes, which would make them null, too. */
struct service_bytes record_bytes(ProtobufCBinaryData field, bool present);
/* Takes the attributes of a message, and borrows from it. -E2BIG: it has too many headers. */
int record_attributes(struct service_attributes *attributes, const Log__V1__Attributes *message);

#endif
