/* SaslHandshake and SaslAuthenticate: a token, as PLAIN's password (RFC 4616) or by OAUTHBEARER (RFC 7628). It replaces
 * the connection's certificate or user. A client may log in again, to continue with a newer token. */
#include "net/kafka/private.h"

#include <errno.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define HANDSHAKE(F, A, m) F(m, STRING, mechanism, 0)
SCHEMA(handshake, HANDSHAKE);

#define OFFER(F, A, m)                                                                                                 \
	F(m, INT16, error, 0)                                                                                          \
	A(m, one_string, mechanisms, 0)
SCHEMA(offer, OFFER);

#define PROOF(F, A, m) F(m, BYTES, message, 0)
SCHEMA(proof, PROOF);

#define VERDICT(F, A, m)                                                                                               \
	F(m, INT16, error, 0)                                                                                          \
	F(m, STRING, reason, 0, .nullable = true)                                                                      \
	F(m, BYTES, message, 0)                                                                                        \
	F(m, INT64, lifetime_ms, 1)
SCHEMA(verdict, VERDICT);

/* ---- Mechanisms ---- */

/* Removes and returns the text before the first separator, and skips the separator. The result's data is NULL if there
 * is no separator. */
static struct service_bytes cut(struct service_bytes *rest, char separator)
{
	const char *const first = rest->data, *const end = rest->size > 0 ? memchr(first, separator, rest->size) : NULL;
	if (end == NULL)
		return (struct service_bytes){0};
	const uint32_t size = (uint32_t)(end - first);
	*rest = (struct service_bytes){end + 1, rest->size - size - 1};
	return (struct service_bytes){first, size};
}

/* Ignores the user name, because the token identifies the client. */
static const char *read_plain(struct service_bytes message, struct service_bytes *token)
{
	const struct service_bytes acting = cut(&message, '\0'), user = cut(&message, '\0');
	*token = message;
	if (user.data == NULL)
		return "malformed SASL PLAIN message";
	return acting.size == 0 || (acting.size == user.size && memcmp(acting.data, user.data, user.size) == 0)
	               ? NULL
	               : "the SASL authorization ID must be empty or the same as the user name";
}

/* After a header come pairs KEY=VALUE, each ended by the byte 1. Only `auth` counts. */
static const char *read_bearer(struct service_bytes message, struct service_bytes *token)
{
	static const char key[] = "auth=Bearer ";
	const uint32_t skip = sizeof key - 1;
	cut(&message, '\1');
	for (struct service_bytes pair; (pair = cut(&message, '\1')).size > 0;) {
		if (pair.size >= skip && strncasecmp(pair.data, key, skip) == 0) {
			*token = (struct service_bytes){(const char *)pair.data + skip, pair.size - skip};
			return NULL;
		}
	}
	return "the SASL OAUTHBEARER message contains no bearer token";
}

static const struct login_mechanism {
	const char *name;
	/* Finds the token in a message. Returns an error message, or NULL on success. */
	const char *(*read)(struct service_bytes message, struct service_bytes *token);
} mechanisms[] = {{"PLAIN", read_plain}, {"OAUTHBEARER", read_bearer}};
#define MECHANISM_COUNT (sizeof mechanisms / sizeof mechanisms[0])

/* Returns why the login has failed, or NULL. If the principal has too many connections, this closes the connection and
 * returns NULL, because clients give up after a failed login. */
static const char *log_in(struct connection *connection, struct service_bytes message)
{
	struct service_bytes token;
	const char *const flaw = connection->mechanism->read(message, &token);
	connection->mechanism = NULL;
	connection->bare_token = false;
	if (flaw != NULL)
		return flaw;
	if (gate_login(&connection->caller, token.data, token.size) != 0)
		return connection->caller.refusal;
	if (conn_claim(connection))
		acceptor_welcome(&connection->client);
	return NULL;
}

/* ---- Requests ---- */

static void start_handshake(struct request *request)
{
	struct connection *connection = request->connection;
	const struct handshake *asked = request->asked;
	struct offer *answer = request->answer;
	connection->mechanism = NULL;
	if (REQUEST_ARRAY(request, answer->mechanisms, MECHANISM_COUNT)) {
		for (size_t i = 0; i < MECHANISM_COUNT; i++) {
			answer->mechanisms.items[i].value = mechanisms[i].name;
			if (strcmp(asked->mechanism, mechanisms[i].name) == 0)
				connection->mechanism = &mechanisms[i];
		}
	}
	connection->bare_token = connection->mechanism != NULL && request->version == 0;
	answer->error = connection->mechanism != NULL ? KAFKA_OK : KAFKA_UNSUPPORTED_SASL_MECHANISM;
	request_respond(request);
	if (connection->mechanism == NULL)
		conn_close(connection, OBSERVE_UNTRUSTED, "unsupported SASL mechanism: expected PLAIN or OAUTHBEARER");
}

static void start_authenticate(struct request *request)
{
	struct connection *connection = request->connection;
	const struct proof *asked = request->asked;
	struct verdict *answer = request->answer;
	const bool expected = connection->mechanism != NULL;
	const char *const flaw = expected ? log_in(connection, asked->message)
	                                  : "the client must send SaslHandshake before SaslAuthenticate";
	const uint64_t until_s = connection->caller.principal.until_s, now_s = (uint64_t)time(NULL);
	answer->reason = flaw;
	if (flaw != NULL)
		answer->error = expected ? KAFKA_SASL_AUTHENTICATION_FAILED : KAFKA_ILLEGAL_SASL_STATE;
	else if (until_s > now_s && until_s - now_s < INT32_MAX) /* clients convert it to nanoseconds */
		answer->lifetime_ms = (int64_t)(until_s - now_s) * 1000;
	/* Clients give up after a refusal but retry after a disconnect, so a temporary failure gets no answer. */
	request->silent = connection->caller.token_status == -EAGAIN;
	request_respond(request);
	if (flaw != NULL)
		conn_close(connection, OBSERVE_UNTRUSTED, flaw);
}

void login_take_bare(struct connection *connection, const void *message, uint32_t size)
{
	static const unsigned char empty[4];
	const char *const flaw = log_in(connection, (struct service_bytes){message, size});
	if (flaw != NULL)
		conn_close(connection, OBSERVE_UNTRUSTED, flaw);
	else if (connection->channel != NULL)
		channel_write(connection->channel, empty, sizeof empty);
}

const struct api login_handshake_api = {
	"SaslHandshake", 17, 0, 1, SCHEMA_NEVER, &handshake_schema, &offer_schema, 0, start_handshake, .open = true};
const struct api login_authenticate_api = {
	"SaslAuthenticate", 36, 0, 2, 2, &proof_schema, &verdict_schema, 0, start_authenticate, .open = true};
