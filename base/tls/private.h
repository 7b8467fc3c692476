/* What the files of the tls room share. */
#ifndef CLOG_BASE_TLS_PRIVATE_H
#define CLOG_BASE_TLS_PRIVATE_H

#include "base/tls/tls.h"

#include "base/error/error.h"
#include "base/fileset/fileset.h"

#include <openssl/ssl.h>

struct tls_context {
	unsigned references; /* atomic */
	SSL_CTX *ssl;
	bool anonymous;        /* it has no certificate, and no identity */
	const char *protocols; /* ALPN's */
	struct tls_identity identity;
	struct tls_expiry expiry;
};

/* New contents for the files of a folder. NULL: that file stays. */
struct tls_parts {
	STACK_OF(X509) * authorities;
	STACK_OF(X509) * chain; /* the certificate, and then any intermediate ones */
	EVP_PKEY *key;          /* only with a chain */
};

/* ---- folder.c ---- */

enum tls_file { TLS_CA, TLS_CERTIFICATE, TLS_KEY };
/* What the file is called in a folder: as clog names it, or, where there is none of that name, as Kubernetes and cert-manager
 * do. Static. */
const char *tls_file_name(const char *folder, enum tls_file file);

/* Where files are taken from. */
struct tls_source {
	const char *folder;
	const struct fileset *files; /* copies of them; NULL: the folder itself */
};
/* As tls_file_name and tls_folder_certified. */
const char *tls_source_name(const struct tls_source *source, enum tls_file file);
bool tls_source_certified(const struct tls_source *source);

/* ---- context.c, identity.c ---- */

/* Called for each certificate of the other side's, up from the authority's, with what OpenSSL finds of it. */
int tls_judge(int right, X509_STORE_CTX *check);
/* Makes a context as strict as all of clog's are. -ENOMEM. */
int tls_set_up(SSL_CTX *ssl);

/* Loads a folder as it would be with these parts. */
int tls_context_try(struct tls_context **context, const char *folder, const struct tls_parts *parts,
                    struct clog_error *err);
/* -EACCES if the context, which is from that folder, has another identity. */
int tls_context_check_identity(const struct tls_context *context, const struct tls_identity *wanted, const char *folder,
                               struct clog_error *err);
/* In seconds since 1970. */
int64_t tls_seconds_of(const ASN1_TIME *time);

/* Finds the one clog identity in a certificate. -ENOENT when there is none or more than one. */
int tls_identity_of(const X509 *certificate, struct tls_identity *identity);
/* What OpenSSL is told of a certificate without one, and tells the other side by an alert: bad certificate. */
#define TLS_NO_IDENTITY X509_V_ERR_CERT_REJECTED
/* Takes a URI apart. -EINVAL. */
int tls_identity_parse(const char *uri, size_t size, struct tls_identity *identity);

/* ---- issue.c ---- */

struct tls_authority {
	X509 *certificate;
	EVP_PKEY *key;
	char cluster[TLS_NAME_SIZE];
};
/* Loads one that can issue now. The caller frees its certificate and its key, also after an error. */
int tls_issue_load_authority(struct tls_authority *authority, const char *folder, struct clog_error *err);
/* The cluster whose authority has this certificate; "" if it names none. */
void tls_issue_cluster(const X509 *certificate, char cluster[TLS_NAME_SIZE]);
/* Sets the chain of parts, and with new_key its key. old: the certificate whose names the new one gets in place of the
 * issue's, and without new_key whose key; or NULL. -ENOMEM. */
int tls_issue_leaf(struct tls_parts *parts, const struct tls_authority *authority, const struct tls_issue *issue,
                   const X509 *old, bool new_key, struct clog_error *err);

/* ---- replace.c ---- */

/* Writes parts into a folder that is locked. in_place: under the names that the folder has, and through its symbolic links.
 * Errors as for tls_pem_write. */
int tls_replace(const char *folder, const struct tls_parts *parts, bool in_place, struct clog_error *err);
void tls_parts_finish(struct tls_parts *parts);
/* Writes a certificate with more behind it (NULL: none), or a key, in PEM to a file in a folder, at once: under another name
 * first, then renamed and made durable. The other of the two is NULL. A key is its owner's alone. -EFBIG where nobody would
 * read the file. */
int tls_pem_write(const char *folder, const char *name, X509 *certificate, STACK_OF(X509) * more, EVP_PKEY *key,
                  struct clog_error *err);

/* ---- pem.c: files of an authority and of those that it vouches for ---- */

/* Makes a folder for its owner alone, unless it is there, and locks it until the descriptor that it gives is closed.
 * -EBUSY when another has it locked. */
int tls_folder_make(const char *folder, struct clog_error *err);
/* The same for a folder that must be there. */
int tls_folder_lock(const char *folder, struct clog_error *err);
/* Reads all certificates of a file, at least one; the caller frees them. A file is refused as tls_context_load says. */
int tls_pem_read_certificates(const struct tls_source *source, const char *name, STACK_OF(X509) * *certificates,
                              struct clog_error *err);
/* Reads a key, which the caller frees; a file that others can read is refused. */
int tls_pem_read_key(const struct tls_source *source, const char *name, EVP_PKEY **key, struct clog_error *err);
/* Takes a text apart as tls_install says. The caller finishes the parts, also after an error. */
int tls_pem_parse(struct tls_parts *parts, const char *text, size_t size, struct clog_error *err);

/* What OpenSSL's error queue says first, without its codes; the queue is empty then. */
const char *tls_reason(void);

#endif
