/* renew: changes a folder of certificates that is in use. Each change is validated before any file is written. */
#include "base/tls/private.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

/* ---- Summarising a folder ---- */

static void add_host(struct tls_summary *summary, const GENERAL_NAME *name)
{
	if (name->type != GEN_DNS && name->type != GEN_IPADD)
		return;
	const ASN1_STRING *const value = name->type == GEN_DNS ? name->d.dNSName : name->d.iPAddress;
	const unsigned char *const bytes = ASN1_STRING_get0_data(value);
	const int size = ASN1_STRING_length(value);
	char *const host = summary->hosts[summary->host_count++];
	if (name->type == GEN_DNS)
		snprintf(host, TLS_HOST_SIZE, "%.*s", size, (const char *)bytes);
	else if (size == 4 || size == 16)
		inet_ntop(size == 4 ? AF_INET : AF_INET6, bytes, host, TLS_HOST_SIZE);
	for (char *at = host; *at != '\0'; at++)
		if (*at <= ' ' || *at > '~')
			*at = '?';
}

static int summarize(struct tls_summary *summary, const X509 *certificate, const char *folder, struct clog_error *err)
{
	memset(summary, 0, sizeof *summary);
	if (tls_identity_of(certificate, &summary->identity) != 0)
		return clog_error_set(err, -EBADMSG, "%s/%s is not a clog member or client certificate", folder,
		                      tls_file_name(folder, TLS_CERTIFICATE));
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	for (int i = 0; i < sk_GENERAL_NAME_num(names) && summary->host_count < TLS_HOSTS_MAX; i++)
		add_host(summary, sk_GENERAL_NAME_value(names, i));
	GENERAL_NAMES_free(names);
	summary->begin_s = tls_seconds_of(X509_get0_notBefore(certificate));
	summary->end_s = tls_seconds_of(X509_get0_notAfter(certificate));
	return 0;
}

int tls_folder_summary(struct tls_summary *summary, const char *folder, struct clog_error *err)
{
	STACK_OF(X509) * certificates;
	const bool certified = tls_folder_certified(folder);
	const char *const name = tls_file_name(folder, certified ? TLS_CERTIFICATE : TLS_CA);
	int rc = tls_pem_read_certificates(&(struct tls_source){folder}, name, &certificates, err);
	if (rc != 0)
		return rc;
	const X509 *const first = sk_X509_value(certificates, 0);
	if (certified) {
		rc = summarize(summary, first, folder, err);
	} else {
		memset(summary, 0, sizeof *summary);
		summary->end_s = tls_seconds_of(X509_get0_notAfter(first));
		tls_issue_cluster(first, summary->identity.cluster);
		if (!tls_name_ok(summary->identity.cluster))
			rc = clog_error_set(err, -EBADMSG, "%s/%s is not the CA of a clog cluster", folder, name);
	}
	sk_X509_pop_free(certificates, X509_free);
	return rc;
}

/* ---- Renewing ---- */

/* Checks that the folder's ca.pem trusts this CA. Otherwise the renewed certificate would stop the next start. */
static int check_trusted(const struct tls_authority *authority, const char *folder, struct clog_error *err)
{
	STACK_OF(X509) * trusted;
	const char *const name = tls_file_name(folder, TLS_CA);
	const int rc = tls_pem_read_certificates(&(struct tls_source){folder}, name, &trusted, err);
	if (rc != 0)
		return rc;
	bool found = false;
	for (int i = 0; i < sk_X509_num(trusted); i++)
		found = found || X509_cmp(sk_X509_value(trusted, i), authority->certificate) == 0;
	sk_X509_pop_free(trusted, X509_free);
	return found ? 0
	             : clog_error_as(err, REFUSAL_OTHER_CA,
	                             "cannot renew with this CA: %s/%s trusts only a different CA", folder, name);
}

/* Checks that the CA can renew the certificate with its existing key, and that this would extend its validity. */
static int check_kept_key(const struct tls_authority *authority, X509 *old, const char *folder, struct clog_error *err)
{
	const char *const name = tls_file_name(folder, TLS_CERTIFICATE), *const key_name = tls_file_name(folder,
	                                                                                                 TLS_KEY);
	if (X509_verify(old, X509_get0_pubkey(authority->certificate)) != 1)
		return clog_error_set(err, -EACCES,
		                      "%s/%s was issued by a different CA; use --new-key to reissue it from this CA",
		                      folder, name);
	if (ASN1_TIME_compare(X509_get0_notAfter(old), X509_get0_notAfter(authority->certificate)) >= 0)
		return clog_error_set(err, -ERANGE,
		                      "cannot renew %s/%s: it is already valid until the CA expires; replace the "
		                      "CA first",
		                      folder, name);
	EVP_PKEY *key = NULL;
	struct clog_error why;
	int rc = tls_pem_read_key(&(struct tls_source){folder}, key_name, &key, &why);
	if (rc != 0) /* a missing key is fine: it may be on another machine */
		return rc == -ENOENT ? 0 : clog_error_wrap(err, &why, "%s", why.text);
	if (X509_check_private_key(old, key) != 1)
		rc = clog_error_set(err, -EACCES,
		                    "%s/%s does not match the certificate in %s; use --new-key to replace both", folder,
		                    key_name, name);
	EVP_PKEY_free(key);
	return rc;
}

static int renew(const struct tls_authority *authority, const struct tls_renewal *renewal, X509 *old,
                 const char *folder, struct clog_error *err)
{
	struct tls_summary summary;
	int rc = summarize(&summary, old, folder, err);
	if (rc != 0)
		return rc;
	if (strcmp(summary.identity.cluster, authority->cluster) != 0)
		return clog_error_as(err, REFUSAL_OTHER_CA,
		                     "%s is for the cluster '%s', but the CA is for the cluster '%s'", folder,
		                     summary.identity.cluster, authority->cluster);
	rc = check_trusted(authority, folder, err);
	if (rc == 0 && !renewal->new_key)
		rc = check_kept_key(authority, old, folder, err);
	if (rc != 0)
		return rc;
	const struct tls_issue issue = {.kind = summary.identity.kind, .days = renewal->days};
	struct tls_parts parts = {0};
	rc = tls_issue_leaf(&parts, authority, &issue, old, renewal->new_key, err);
	if (rc == 0)
		rc = tls_replace(folder, &parts, true, err);
	tls_parts_finish(&parts);
	return rc;
}

int tls_renew(const char *folder_of_authority, const struct tls_renewal *renewal, const char *folder,
              struct clog_error *err)
{
	struct tls_authority authority = {0};
	STACK_OF(X509) * old;
	if (renewal->days == 0 || renewal->days > TLS_DAYS_MAX)
		return clog_error_set(err, -EINVAL, "invalid validity period of %u days: expected 1 to %u",
		                      renewal->days, TLS_DAYS_MAX);
	const int locked = tls_folder_lock(folder, err);
	if (locked < 0)
		return locked;
	int rc = tls_issue_load_authority(&authority, folder_of_authority, err);
	if (rc == 0)
		rc = tls_pem_read_certificates(&(struct tls_source){folder}, tls_file_name(folder, TLS_CERTIFICATE),
		                               &old, err);
	if (rc == 0) {
		rc = renew(&authority, renewal, sk_X509_value(old, 0), folder, err);
		sk_X509_pop_free(old, X509_free);
	}
	ERR_clear_error();
	X509_free(authority.certificate);
	EVP_PKEY_free(authority.key);
	close(locked);
	return rc;
}

/* ---- Installing ---- */

static int check_parts(const struct tls_parts *parts, const char *folder, struct clog_error *err)
{
	struct tls_context *context;
	struct clog_error why;
	struct tls_summary old;
	int rc = tls_context_try(&context, folder, parts, &why);
	if (rc != 0)
		return clog_error_set(err, rc, "nothing was installed because the new files cannot be loaded: %s",
		                      why.text);
	/* Skip the check of the identity if the old certificate is unreadable: the install then repairs it. */
	if (tls_folder_certified(folder) && tls_folder_summary(&old, folder, NULL) == 0)
		rc = tls_context_check_identity(context, &old.identity, folder, &why);
	tls_context_unref(context);
	return rc == 0 ? 0
	               : clog_error_set(err, rc, "cannot install a certificate for a different name or cluster: %s",
	                                why.text);
}

int tls_install(const char *folder, const char *text, size_t size, struct clog_error *err)
{
	struct tls_parts parts = {0};
	const int locked = tls_folder_lock(folder, err);
	if (locked < 0)
		return locked;
	int rc = tls_pem_parse(&parts, text, size, err);
	if (rc == 0)
		rc = check_parts(&parts, folder, err);
	if (rc == 0)
		rc = tls_replace(folder, &parts, true, err);
	tls_parts_finish(&parts);
	close(locked);
	return rc;
}
