/* describe: facts about a context's own certificate, as a client would see them. */
#include "base/tls/private.h"

#include <stdio.h>

#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

bool tls_context_covers(const struct tls_context *context, const char *host)
{
	X509 *const certificate = SSL_CTX_get0_certificate(context->ssl);
	int found = X509_check_ip_asc(certificate, host, 0);
	if (found < 0) /* the host is not an IP address */
		found = X509_check_host(certificate, host, 0, 0, NULL);
	ERR_clear_error();
	return found == 1;
}

void tls_context_fingerprint(const struct tls_context *context, char text[static TLS_FINGERPRINT_SIZE])
{
	unsigned char digest[SHA256_DIGEST_LENGTH];
	unsigned size = 0;
	text[0] = '\0';
	if (X509_digest(SSL_CTX_get0_certificate(context->ssl), EVP_sha256(), digest, &size) != 1)
		size = 0;
	for (size_t i = 0; i < size; i++)
		snprintf(text + 2 * i, 3, "%02x", digest[i]);
}
