#include "base/auth/verified.h"

#include "base/auth/token.h"
#include "base/error/error.h"
#include "base/hash/hash.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/crypto.h>

struct verified_token {
	struct verified_token *next; /* in its set, the most recently used first */
	unsigned char hash[TOKEN_HASH_SIZE];
	struct web_token_span span;
	char name[];
};

/* Unlinks and returns the token with that hash, or returns NULL. */
static struct verified_token *take(struct verified_token **place, const unsigned char hash[TOKEN_HASH_SIZE])
{
	while (*place != NULL && CRYPTO_memcmp((*place)->hash, hash, TOKEN_HASH_SIZE) != 0)
		place = &(*place)->next;
	struct verified_token *const token = *place;
	if (token != NULL)
		*place = token->next;
	return token;
}

/* Frees all but the first `count` tokens of a set. */
static void cut(struct verified_token **place, unsigned count)
{
	for (; *place != NULL && count > 0; count--)
		place = &(*place)->next;
	while (*place != NULL) {
		struct verified_token *const token = *place;
		*place = token->next;
		free(token);
	}
}

static struct verified_token *create(const unsigned char hash[TOKEN_HASH_SIZE], const char *name,
                                     const struct web_token_span *span)
{
	const size_t size = strlen(name) + 1;
	struct verified_token *const token = malloc(sizeof *token + size);
	if (token == NULL)
		return NULL;
	memcpy(token->hash, hash, TOKEN_HASH_SIZE);
	token->span = *span;
	memcpy(token->name, name, size);
	return token;
}

int verified_check(struct verified *verified, const struct keys *keys, const char *text, size_t size, uint64_t now_s,
                   char name[AUTH_NAME_SIZE], struct web_token_span *span, struct clog_error *err)
{
	unsigned char hash[TOKEN_HASH_SIZE];
	if (token_hash(text, size, hash) < 0)
		return clog_error_set(err, -ENOMEM, "out of memory");
	struct verified_token **const set = &verified->sets[hash_name(0, hash, sizeof hash) % VERIFIED_SETS];
	struct verified_token *token = take(set, hash);
	if (token != NULL && now_s >= token->span.from_s && now_s < token->span.until_s) {
		memcpy(name, token->name, strlen(token->name) + 1);
		*span = token->span;
	} else {
		free(token);
		const int status = web_token_check(keys, text, size, now_s, name, span, err);
		token = status == 0 ? create(hash, name, span) : NULL;
		if (token == NULL)
			return status;
		cut(set, VERIFIED_WAYS - 1);
	}
	token->next = *set;
	*set = token;
	return 0;
}

void verified_clear(struct verified *verified)
{
	for (size_t i = 0; i < VERIFIED_SETS; i++)
		cut(&verified->sets[i], 0);
}
