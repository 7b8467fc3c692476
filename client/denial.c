#include "client/private.h"

#include "base/chain/chain.h"
#include "base/tls/tls.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

void denial_begin(struct exchange *exchange)
{
	const struct credentials *const credentials = &exchange->client->credentials;
	const struct server *const server = exchange->server;
	exchange->denial.identity = credentials->token_file != NULL ? credentials->identity : server->identity;
	exchange->denial.server = server->serial;
}

static bool is_outdated(const struct exchange *exchange)
{
	return exchange->denial.identity != exchange->client->credentials.identity;
}

/* Rule 2. Returns whether the exchange now waits. */
static bool awaits_check(struct exchange *exchange)
{
	struct client *const client = exchange->client;
	if (is_outdated(exchange) || credentials_check(&client->credentials, exchange->denial.check))
		return false;
	CHAIN_JOIN(client->denied, exchange, denial.next, denial.place);
	return true;
}

/* Rule 3. */
static void repeat(struct exchange *exchange)
{
	struct client *const client = exchange->client;
	struct server *const server = roster_find(client, exchange->denial.server);
	if (server != NULL && client->credentials.token_file == NULL &&
	    server->identity != client->credentials.identity)
		server_renew(server);
	exchange->outcome.is_repeatable = true;
}

/* Rule 3 for an exchange that may be running. Its remaining messages were meant for the old credential. */
static void restart(struct exchange *exchange)
{
	exchange_cancel(exchange);
	exchange->input.begin = exchange->input.end;
	exchange_broken(exchange, &(struct clog_error){-EHOSTUNREACH,
	                                               "the client's token or certificate has changed; reconnecting"});
	repeat(exchange);
}

static void say(const struct exchange *exchange, const char *lack)
{
	struct client *const client = exchange->client;
	const struct credentials *const credentials = &client->credentials;
	struct clog_error said = {0};
	if (credentials->token_file != NULL)
		clog_error_as(&said, REFUSAL_TOKEN_LACKS_RIGHT, "the token in %s %s", credentials->token_file, lack);
	else if (credentials->certified)
		clog_error_as(&said, REFUSAL_RIGHT_MISSING, "the certificate '%s' %s",
		              tls_context_identity(credentials->tls)->name, lack);
	else
		clog_error_as(&said, REFUSAL_RIGHT_MISSING, "this client %s", lack);
	client_blame(client, roster_find(client, exchange->denial.server), &said);
}

bool denial_stands(struct exchange *exchange, const char *lack)
{
	if (awaits_check(exchange))
		return false;
	if (is_outdated(exchange))
		restart(exchange);
	else if (lack != NULL)
		say(exchange, lack);
	return !is_outdated(exchange);
}

bool denial_settle(struct exchange *exchange)
{
	struct client *const client = exchange->client;
	struct credentials *const credentials = &client->credentials;
	struct outcome *const outcome = &exchange->outcome;
	const int error = outcome_error(outcome);
	if (error == 0 && !is_outdated(exchange))
		credentials->accepted = credentials->identity;
	if (error != -EACCES || outcome->broken)
		return true;
	if (awaits_check(exchange))
		return false;
	const bool bad_token = outcome->status == OUTCOME_UNAUTHENTICATED && credentials->token_file != NULL;
	const size_t size = strlen(outcome->message);
	if (bad_token)
		(void)snprintf(outcome->message + size, sizeof outcome->message - size, " (token file: %s)",
		               credentials->token_file);
	if (is_outdated(exchange) ||
	    (bad_token && credentials->identity != 0 && !roster_decides(client, exchange->denial.server)))
		repeat(exchange);
	return true;
}

void denial_update(struct exchange *exchange)
{
	if (exchange->server != NULL && exchange->denial.identity < exchange->client->credentials.accepted)
		restart(exchange);
}

void denial_turn(struct client *client)
{
	for (struct exchange *exchange = client->denied; exchange != NULL; exchange = exchange->denial.next) {
		if (!credentials_check(&client->credentials, exchange->denial.check))
			continue;
		CHAIN_LEAVE(exchange, denial.next, denial.place);
		exchange_ripen(exchange);
	}
}
