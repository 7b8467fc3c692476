/* cert_notes: defaults and warnings that commands derive from existing certificates. Warnings go to stderr; an
 * unreadable folder causes no warning. */
#ifndef CLOG_CMD_COMMANDS_CERT_NOTES_H
#define CLOG_CMD_COMMANDS_CERT_NOTES_H

#include "base/tls/tls.h"

/* Returns the cluster name for a new CA in the folder `authority`: `told` (from --cluster), or else the name in the
 * sibling folder ca, old-ca or admin, copied into `found`; or NULL. Warns if the two names differ. */
const char *cert_notes_cluster(const char *authority, const char *told, char found[static TLS_NAME_SIZE]);
/* Finds the member that is configured to use a data folder, by the clogd.yaml beside that folder or the one in
 * /etc/clog. Fills *name and *cluster from it where they are NULL, and warns where they differ. They may then point
 * into member. */
void cert_notes_member(const char *data, const char **name, const char **cluster, struct tls_identity *member);

/* Prints a line about a folder's certificate to stdout. Returns CLOG_OK or CLOG_FAILED. */
int cert_notes_print(const char *folder, struct clog_error *err);
/* Warns if the folder's new certificate has another cluster or name than before, or has lost a host. */
void cert_notes_changes(const char *folder, const struct tls_summary *before);
/* Warns if the folder's new certificate lasts less than the requested `days` because its CA expires first. */
void cert_notes_authority(const char *authority, const char *folder, unsigned days);
/* Warns if the folder has a clogd.yaml: copying the whole folder to its member would overwrite the one there. */
void cert_notes_configuration(const char *folder);

/* Returns the default lifetime in days for a renewal: that of the old certificate, but at least TLS_LEAF_DAYS. */
unsigned cert_notes_days(const struct tls_summary *old);
/* Warns if the folder's certificate ends sooner than before, or gives a client a longer lifetime. */
void cert_notes_lifetime(const char *folder, const struct tls_summary *before);

#endif
