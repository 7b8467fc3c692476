/* Messages as bytes on the wire. docs/internals/protocol.md has them: a unit is the sizes of its header and of its data, four bytes
 * each, little-endian, then the header (proto/peer.proto), then the data, as it is in the message: frames are the same
 * bytes as on disk. Nothing here knows sockets. */
#ifndef CLOG_CLUSTER_TRANSPORT_WIRE_H
#define CLOG_CLUSTER_TRANSPORT_WIRE_H

#include "cluster/cluster.h"
#include "cluster/machine/catalog.h"
#include "cluster/message.h"
#include "service/service.h"

#define WIRE_VERSION 1u
#define WIRE_LEVEL CATALOG_LEVEL_MAX /* of entries that this version understands; 0 had no recovery */
#define WIRE_HEAD_SIZE_MAX 1024u  /* bytes of the sizes and the header */
#define WIRE_REFUSAL_SIZE 384u    /* bytes of the sentence, its NUL included */
#define WIRE_CHALLENGES_MAX (WIRE_HEAD_SIZE_MAX - 1) /* on one connection, for a member that does not answer them */
#define WIRE_KEEP_SIZE (2u << 20) /* bytes that a reader keeps for the next unit */

struct wire_hello {
	uint32_t version;
	uint64_t cluster; /* id; 0: in none yet */
	char cluster_name[SERVICE_NAME_SIZE];
	uint64_t member; /* the sender's id */
	char name[SERVICE_NAME_SIZE];
	char address[SERVICE_ADDRESS_SIZE];     /* of a hello: where the sender listens */
	char rpc_address[SERVICE_ADDRESS_SIZE]; /* of a hello: where it serves gRPC; empty: it does not */
	char kafka_address[SERVICE_ADDRESS_SIZE]; /* the same for Kafka */
	uint64_t wanted;                        /* of a hello: whom it wants to speak to; 0: whoever is there */
	char wanted_name[SERVICE_NAME_SIZE];    /* of a hello: the name of that member; empty: it does not say */
	enum cluster_standing standing;
	uint64_t run; /* of a hello: random, drawn when the process started; 0: it does not say */
	bool copy;    /* of a hello: the sender runs on a copy of its data folder */
	bool answers; /* of a hello: the sender answers challenges */
	uint32_t level; /* of a hello: the sender's WIRE_LEVEL */
	char release[SERVICE_VERSION_SIZE]; /* of a hello: the sender's version of clog; empty before 0.4.0 */
	uint32_t needed_level; /* of this member's own, and not sent: the level that its cluster was raised to, or 0 */
	bool takes_reports;    /* of a welcome: the sender accepts units of wire_encode_report */
	bool contested;        /* of a welcome: refused for another process of this member, which may have ended */
	char refused[WIRE_REFUSAL_SIZE]; /* of a welcome: why not; empty: welcome */
	char twin[SERVICE_ADDRESS_SIZE]; /* of a welcome: where another process listens that is here as the same member */
};

/* Each gives the bytes that begin a unit, and returns their count. The message's data follows them as it is; a hello and
 * a welcome have none. */
size_t wire_encode_hello(const struct wire_hello *hello, unsigned char head[WIRE_HEAD_SIZE_MAX]);
size_t wire_encode_welcome(const struct wire_hello *welcome, unsigned char head[WIRE_HEAD_SIZE_MAX]);
size_t wire_encode_message(const struct message *message, unsigned char head[WIRE_HEAD_SIZE_MAX]);
/* The same for a report of mounts (report.c), whose `size` bytes follow. */
size_t wire_encode_report(size_t size, unsigned char head[WIRE_HEAD_SIZE_MAX]);
/* The same for the answer to a challenge (challenge.c), which has no data. */
size_t wire_encode_answer(unsigned char head[WIRE_HEAD_SIZE_MAX]);
/* The byte that is a connection's challenge of this number, from 0. The first WIRE_CHALLENGES_MAX together are an
 * unfinished unit, so a member that does not know challenges only keeps them. */
unsigned char wire_challenge(size_t number);

/* Decode a header. -EBADMSG for what is none: not protobuf, a text that is too long or no name, a body that does not fit
 * the type. -EPROTONOSUPPORT for a hello or welcome of another version: of that, nothing but the version, and a welcome's
 * refusal, is set. -ENOMEM. A message's from and data are not set. */
int wire_decode_hello(const void *header, size_t size, struct wire_hello *hello);
int wire_decode_welcome(const void *header, size_t size, struct wire_hello *welcome);
int wire_decode_message(const void *header, size_t size, struct message *message);
/* Whether a header that is no message's begins a report. */
bool wire_is_report(const void *header, size_t size);
/* Whether it is the answer to a challenge. */
bool wire_is_answer(const void *header, size_t size);

/* Takes units out of a stream of bytes that come in pieces. */
struct wire_reader {
	size_t data_size_max; /* bytes; set by the owner: a unit that says more is refused before it is kept */
	unsigned char *bytes; /* of a unit that is not whole */
	size_t size, capacity;
};

/* Why a callback ends the reading of units that are well formed. */
enum wire_verdict {
	WIRE_CLOSING = 1, /* the connection is being closed already */
	WIRE_IMPOSTOR,    /* the peer asks to join as another member than it is */
};

/* header and data are borrowed for the call. A verdict or an error ends the reading. */
typedef int (*wire_unit_cb)(void *arg, const void *header, size_t header_size, const void *data, size_t data_size);

/* Takes bytes, and calls cb for each unit that is whole by now. Memory grows with the bytes that have come, not with what
 * a unit says of itself. -EMSGSIZE for a unit that is too large, -ENOMEM, or what cb returned. */
int wire_reader_take(struct wire_reader *reader, const void *data, size_t size, wire_unit_cb cb, void *arg);
/* The header of the unit that is not whole yet, borrowed until more bytes are taken. NULL if that has not come either. */
const void *wire_reader_header(const struct wire_reader *reader, size_t *size);
/* Frees what it keeps. */
void wire_reader_finish(struct wire_reader *reader);

#endif
