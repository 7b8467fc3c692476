/* record: converts a record and its attributes to and from the messages of log.v1. */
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

/* Builds the message for a record that was read, borrowing its value and attributes. Returns -EBADMSG if the attributes
 * are malformed. */
int record_describe(struct record_message *message, const struct service_record *record, const void *value);
/* Borrows a bytes field, or returns null if it is not `present`. protobuf-c has a NULL pointer for empty bytes, so this
 * gives them a valid one. */
struct service_bytes record_bytes(ProtobufCBinaryData field, bool present);
/* Fills *attributes from a message, borrowing its bytes. Returns -E2BIG if it has too many headers. */
int record_attributes(struct service_attributes *attributes, const Log__V1__Attributes *message);

#endif
