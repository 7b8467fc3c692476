#include "base/tls/private.h"

#include "base/error/error.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

/* ---- When certificates end ---- */

int64_t tls_seconds_of(const ASN1_TIME *time)
{
	struct tm parts;
	return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

static void take_expiry(struct tls_expiry *expiry, const X509 *certificate, const struct tls_source *source,
                        enum tls_file file)
{
	expiry->begin_s = tls_seconds_of(X509_get0_notBefore(certificate));
	expiry->end_s = tls_seconds_of(X509_get0_notAfter(certificate));
	snprintf(expiry->file, sizeof expiry->file, "%s/%s", source->folder, tls_source_name(source, file));
}

/* Takes the one that ends first of a chain, up from one's own. Of two that end at once it is the upper one: to renew the other
 * would not help. */
static void find_expiry(struct tls_expiry *expiry, STACK_OF(X509) * chain, const struct tls_source *source)
{
	const int count = sk_X509_num(chain);
	for (int i = 0; i < count; i++) {
		const X509 *certificate = sk_X509_value(chain, i);
		if (i == 0 || tls_seconds_of(X509_get0_notAfter(certificate)) <= expiry->end_s)
			take_expiry(expiry, certificate, source, i == count - 1 ? TLS_CA : TLS_CERTIFICATE);
	}
}

/* ---- What is in the files ---- */

/* Gives a copy of the certificates that take the file's place, or with NULL the file's. */
static int read_certificates(const struct tls_source *source, const char *name, STACK_OF(X509) * given,
                             STACK_OF(X509) * *certificates, struct clog_error *err)
{
	if (given == NULL)
		return tls_pem_read_certificates(source, name, certificates, err);
	*certificates = X509_chain_up_ref(given);
	return *certificates != NULL ? 0 : clog_error_set(err, -ENOMEM, "out of memory");
}

/* Whether this is an intermediate CA whose own issuer is not among the trusted certificates. */
static bool lacks_issuer(X509 *certificate, STACK_OF(X509) * trusted)
{
	for (int i = 0; i < sk_X509_num(trusted); i++)
		if (X509_check_issued(sk_X509_value(trusted, i), certificate) == X509_V_OK)
			return false;
	return X509_check_ca(certificate) != 0;
}

static int take_authorities(struct tls_context *context, const struct tls_source *source, STACK_OF(X509) * given,
                            struct clog_error *err)
{
	SSL_CTX *const ssl = context->ssl;
	X509_STORE *store = SSL_CTX_get_cert_store(ssl);
	STACK_OF(X509) * certificates;
	const char *const name = tls_source_name(source, TLS_CA);
	int rc = read_certificates(source, name, given, &certificates, err);
	if (rc != 0)
		return rc;
	for (int i = 0; rc == 0 && i < sk_X509_num(certificates); i++) {
		X509 *certificate = sk_X509_value(certificates, i);
		if (!X509_STORE_add_cert(store, certificate) || !SSL_CTX_add_client_CA(ssl, certificate))
			rc = clog_error_set(err, -EBADMSG, "%s/%s: %s", source->folder, name, tls_reason());
		/* Only then may a chain end below a root, since that skips the root's expiry and constraints. The flag
		 * is not the store's, where it would also shorten the chain that this side sends. */
		if (lacks_issuer(certificate, certificates))
			X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ssl), X509_V_FLAG_PARTIAL_CHAIN);
		if (context->anonymous && tls_seconds_of(X509_get0_notAfter(certificate)) > context->expiry.end_s)
			take_expiry(&context->expiry, certificate, source, TLS_CA);
	}
	sk_X509_pop_free(certificates, X509_free);
	return rc;
}

static int take_certificate(SSL_CTX *ssl, const struct tls_source *source, STACK_OF(X509) * given,
                            struct clog_error *err)
{
	STACK_OF(X509) * certificates;
	const char *const name = tls_source_name(source, TLS_CERTIFICATE);
	int rc = read_certificates(source, name, given, &certificates, err);
	if (rc != 0)
		return rc;
	int taken = SSL_CTX_use_certificate(ssl, sk_X509_value(certificates, 0));
	/* What lies between it and the authority. */
	for (int i = 1; taken && i < sk_X509_num(certificates); i++)
		taken = SSL_CTX_add1_chain_cert(ssl, sk_X509_value(certificates, i)) != 0;
	sk_X509_pop_free(certificates, X509_free);
	return taken ? 0 : clog_error_set(err, -EBADMSG, "%s/%s: %s", source->folder, name, tls_reason());
}

static int take_key(SSL_CTX *ssl, const struct tls_source *source, EVP_PKEY *given, struct clog_error *err)
{
	EVP_PKEY *key = NULL;
	const char *const name = tls_source_name(source, TLS_KEY);
	int rc = given != NULL ? 0 : tls_pem_read_key(source, name, &key, err);
	if (rc != 0)
		return rc;
	int taken = SSL_CTX_use_PrivateKey(ssl, given != NULL ? given : key) && SSL_CTX_check_private_key(ssl);
	EVP_PKEY_free(key);
	ERR_clear_error();
	return taken ? 0
	             : clog_error_set(err, -EACCES, "%s/%s does not match the certificate in %s", source->folder, name,
	                              tls_source_name(source, TLS_CERTIFICATE));
}

/* Whether a certificate may be used on the sides that its kind is seen on: others refuse it else. */
static bool has_purpose(X509 *certificate, enum tls_kind kind)
{
	return X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) == 1 &&
	       (kind == TLS_CLIENT || X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1);
}

/* Of one's own certificate what the other side will look at, so that it is said here and not there. */
static int check_own(struct tls_context *context, const struct tls_source *source, struct clog_error *err)
{
	X509 *certificate = SSL_CTX_get0_certificate(context->ssl);
	STACK_OF(X509) *chain = NULL;
	SSL_CTX_get0_chain_certs(context->ssl, &chain);
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	if (check == NULL || !X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context->ssl), certificate, chain)) {
		X509_STORE_CTX_free(check);
		ERR_clear_error();
		return clog_error_set(err, -ENOMEM, "out of memory");
	}
	const char *const name = tls_source_name(source, TLS_CERTIFICATE);
	X509_STORE_CTX_set_flags(check, X509_VERIFY_PARAM_get_flags(SSL_CTX_get0_param(context->ssl)));
	int right = X509_verify_cert(check);
	int reason = X509_STORE_CTX_get_error(check);
	if (right == 1)
		find_expiry(&context->expiry, X509_STORE_CTX_get0_chain(check), source);
	X509_STORE_CTX_free(check);
	ERR_clear_error();
	if (right != 1)
		return clog_error_set(err, -EACCES, "%s/%s: %s (checked against the CA in %s)", source->folder, name,
		                      X509_verify_cert_error_string(reason), tls_source_name(source, TLS_CA));
	if (tls_identity_of(certificate, &context->identity) != 0)
		return clog_error_set(err, -EACCES,
		                      "%s/%s is not a clog certificate: it needs exactly one subjectAltName such as "
		                      "URI:clog://CLUSTER/member/NAME",
		                      source->folder, name);
	if (!has_purpose(certificate, context->identity.kind))
		return clog_error_set(
			err, -EACCES, "%s/%s has the wrong extended key usage: it must include %s", source->folder,
			name, context->identity.kind == TLS_MEMBER ? "serverAuth and clientAuth" : "clientAuth");
	return 0;
}

int tls_judge(int right, X509_STORE_CTX *check)
{
	struct tls_identity identity;
	if (!right || X509_STORE_CTX_get_error_depth(check) > 0)
		return right;
	if (tls_identity_of(X509_STORE_CTX_get_current_cert(check), &identity) == 0)
		return 1;
	X509_STORE_CTX_set_error(check, TLS_NO_IDENTITY);
	return 0;
}

/* Of the protocols that the other side offers, where it offers any, one is spoken here. */
static int choose_protocol(SSL *ssl, const unsigned char **chosen, unsigned char *chosen_size,
                           const unsigned char *offered, unsigned offered_size, void *arg)
{
	const struct tls_context *context = arg;
	return SSL_select_next_proto((unsigned char **)chosen, chosen_size, offered, offered_size,
	                             (const unsigned char *)context->protocols,
	                             (unsigned)strlen(context->protocols)) == OPENSSL_NPN_NEGOTIATED
	               ? SSL_TLSEXT_ERR_OK
	               : SSL_TLSEXT_ERR_ALERT_FATAL;
}

void tls_context_speaks(struct tls_context *context, const char *protocols)
{
	context->protocols = protocols;
}

int tls_set_up(SSL_CTX *ssl)
{
	SSL_CTX_set_min_proto_version(ssl, TLS1_3_VERSION);
	SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(ssl, 0);
	SSL_CTX_set_options(ssl, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
	                                 SSL_OP_CIPHER_SERVER_PREFERENCE);
	SSL_CTX_set_max_early_data(ssl, 0);
	SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
	                              SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, tls_judge);
	/* The fast one first; and those of TLS 1.2, where a side is given leave to speak it. */
	return SSL_CTX_set_ciphersuites(ssl, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
	                                     "TLS_CHACHA20_POLY1305_SHA256") &&
	                       SSL_CTX_set_cipher_list(ssl, "ECDHE+AESGCM:ECDHE+CHACHA20")
	               ? 0
	               : -ENOMEM;
}

static int load_all(struct tls_context *context, const struct tls_source *source, const struct tls_parts *parts,
                    struct clog_error *err)
{
	ERR_clear_error();
	int rc = take_authorities(context, source, parts->authorities, err);
	if (rc != 0 || context->anonymous)
		return rc;
	rc = take_certificate(context->ssl, source, parts->chain, err);
	if (rc == 0)
		rc = take_key(context->ssl, source, parts->key, err);
	return rc == 0 ? check_own(context, source, err) : rc;
}

static int load(struct tls_context **context, const struct tls_source *source, const struct tls_parts *parts,
                bool anonymous, struct clog_error *err)
{
	struct tls_context *made = calloc(1, sizeof *made);
	if (made != NULL)
		made->ssl = SSL_CTX_new(TLS_method());
	if (made == NULL || made->ssl == NULL || tls_set_up(made->ssl) != 0) {
		if (made != NULL)
			SSL_CTX_free(made->ssl);
		free(made);
		ERR_clear_error();
		return clog_error_set(err, -ENOMEM, "out of memory");
	}
	made->references = 1;
	made->anonymous = anonymous;
	made->protocols = "\x02h2";
	SSL_CTX_set_alpn_select_cb(made->ssl, choose_protocol, made);
	int rc = load_all(made, source, parts, err);
	if (rc != 0) {
		tls_context_unref(made);
		return rc;
	}
	*context = made;
	return 0;
}

int tls_context_load(struct tls_context **context, const char *folder, struct clog_error *err)
{
	struct fileset files;
	fileset_read(&files, folder, TLS_FILES);
	const int rc = tls_context_parse(context, folder, &files, false, err);
	fileset_finish(&files);
	return rc;
}

int tls_context_parse(struct tls_context **context, const char *folder, const struct fileset *files, bool optional,
                      struct clog_error *err)
{
	const struct tls_source source = {folder, files};
	return load(context, &source, &(struct tls_parts){0}, optional && !tls_source_certified(&source), err);
}

int tls_context_try(struct tls_context **context, const char *folder, const struct tls_parts *parts,
                    struct clog_error *err)
{
	const struct tls_source source = {folder};
	return load(context, &source, parts, parts->chain == NULL && !tls_source_certified(&source), err);
}

int tls_context_check_identity(const struct tls_context *context, const struct tls_identity *wanted, const char *folder,
                               struct clog_error *err)
{
	const struct tls_identity *const found = &context->identity;
	if (found->kind == wanted->kind && strcmp(found->cluster, wanted->cluster) == 0 &&
	    strcmp(found->name, wanted->name) == 0)
		return 0;
	return clog_error_set(err, -EACCES,
	                      "%s: the new certificate must keep the name '%s' (cluster '%s'), but it is for '%s' "
	                      "(cluster '%s')",
	                      folder, wanted->name, wanted->cluster, found->name, found->cluster);
}

int tls_context_renew(struct tls_context **context, const char *folder, const struct fileset *files,
                      struct clog_error *err)
{
	struct tls_context *loaded = NULL;
	int rc = tls_context_parse(&loaded, folder, files, false, err);
	if (loaded == NULL)
		return rc;
	rc = tls_context_check_identity(loaded, &(*context)->identity, folder, err);
	tls_context_unref(rc == 0 ? *context : loaded);
	if (rc == 0)
		*context = loaded;
	return rc;
}

struct tls_context *tls_context_ref(struct tls_context *context)
{
	__atomic_add_fetch(&context->references, 1, __ATOMIC_RELAXED);
	return context;
}

void tls_context_unref(struct tls_context *context)
{
	if (context == NULL || __atomic_sub_fetch(&context->references, 1, __ATOMIC_ACQ_REL) > 0)
		return;
	SSL_CTX_free(context->ssl);
	free(context);
}

const struct tls_identity *tls_context_identity(const struct tls_context *context)
{
	return context->anonymous ? NULL : &context->identity;
}

const struct tls_expiry *tls_context_expiry(const struct tls_context *context)
{
	return &context->expiry;
}
