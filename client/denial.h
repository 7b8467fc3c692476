/* denial: decides whether a server's denial is final, or was meant for a credential that has been replaced.
 *
 * A server judges a call by the token in its headers, or by the certificate of its connection, for as long as the call
 * lasts. So a long call outlives a renewal, and is denied when the old credential ends. The rules:
 *
 * 1. A call keeps its credential while that works, so a bad replacement takes no lock or job away.
 * 2. A denial waits until the credential's files have been checked since its arrival. So the old credential may be
 *    revoked as soon as the new one is in place.
 * 3. If the credential has changed, the call ends as if its server were unreachable. Its owner then repeats it, and
 *    resumes its own locks and jobs by their secret numbers, as after a failover. The server authorizes all that anew.
 * 4. The same applies if a follower does not know a replacement token: the leader may already have it, or its key.
 * 5. Any other denial is final. The call fails with -EACCES, and its message or status/errors names the credential.
 *
 * The replacement has only its own rights, and gets only this client's locks and jobs. A lock that the client still
 * waits for may lose its place in the queue. */
#ifndef CLOG_CLIENT_DENIAL_H
#define CLOG_CLIENT_DENIAL_H

#include <stdint.h>

struct client;
struct exchange;

/* The part of an exchange that these rules need. */
struct denial {
	uint64_t identity;              /* credentials.identity as the server sees it */
	uint64_t server;                /* that server's serial number */
	uint64_t check;                 /* the first check of the files since the last bytes have arrived */
	struct exchange *next, **place; /* in client->denied while it waits for that check; else place is NULL */
};

/* Records the credential of an exchange that has just started. */
void denial_begin(struct exchange *exchange);
/* For a message that takes a right away, or may do so. After false the caller must ignore the message: either it comes
 * again, or the exchange ends by rule 3. After true the client's sentence names the credential and says
 * `lack` of it, unless that is NULL. */
bool denial_stands(struct exchange *exchange, const char *lack);
/* Applies the rules to the outcome of an exchange that has ended. False: its end must not be reported yet. */
bool denial_settle(struct exchange *exchange);
/* Ends a running exchange by rule 3, without a denial, if a server has accepted a newer credential than its own. */
void denial_update(struct exchange *exchange);
/* Lets the exchanges go on whose check is over. */
void denial_turn(struct client *client);

#endif
