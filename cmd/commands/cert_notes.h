/* cert_notes: what commands learn from the certificates that are there, and the warnings that follow. Warnings go to
 * stderr; a folder that cannot be read causes none. */
#ifndef CLOG_CMD_COMMANDS_CERT_NOTES_H
#define CLOG_CMD_COMMANDS_CERT_NOTES_H

#include "base/tls/tls.h"

/* The cluster for a new authority in a folder: the one that was told, or else that of the folder ca, old-ca or admin
 * beside it, which is put into found. NULL: there is neither. Warns if they differ. */
const char *cert_notes_cluster(const char *authority, const char *told, char found[static TLS_NAME_SIZE]);
/* Finds the member that is configured to use a data folder, by the clogd.yaml beside that folder or the one in
 * /etc/clog. Fills *name and *cluster from it where they are NULL, and warns where they differ. They may then point
 * into member. */
void cert_notes_member(const char *data, const char **name, const char **cluster, struct tls_identity *member);

/* Prints a line about a folder's certificate to stdout. Returns CLOG_OK or CLOG_FAILED. */
int cert_notes_print(const char *folder, struct clog_error *err);
/* Warns if the folder's new certificate has another cluster or name than before, or has lost a host. */
void cert_notes_changes(const char *folder, const struct tls_summary *before);
/* Warns if the authority has cut the days of the folder's new certificate short. */
void cert_notes_authority(const char *authority, const char *folder, unsigned days);
/* Warns if a folder with a new certificate has a clogd.yaml, which a copy of the whole folder would put back. */
void cert_notes_configuration(const char *folder);

/* For how many days to renew a certificate by default: its old lifetime, and at least TLS_LEAF_DAYS. */
unsigned cert_notes_days(const struct tls_summary *old);
/* Warns if the folder's certificate ends sooner than before, or gives a client a longer lifetime. */
void cert_notes_lifetime(const char *folder, const struct tls_summary *before);

#endif
