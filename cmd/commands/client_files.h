/* client_files: ready settings for Kafka's clients, in a client's folder of certificates.
 *
 * These clients resolve a path against their working directory, so no file has one. kcat.sh finds the certificates
 * beside itself. librdkafka.json and java.properties contain them and the key, and only their owner may read them. A
 * folder therefore works wherever it is copied to, and from any directory.
 *
 * Each call blocks, and returns 0 or a negative errno with a sentence. Each file is replaced at once. */
#ifndef CLOG_CMD_COMMANDS_CLIENT_FILES_H
#define CLOG_CMD_COMMANDS_CLIENT_FILES_H

struct clog_error;

#define CLIENT_FILES_BROKERS_SIZE 4352u /* bytes of HOST:PORT,..., its NUL included: 16 of the longest */

/* Notes the brokers in an authority's folder, for the clients that it issues. */
int client_files_remember(const char *authority, const char *brokers, struct clog_error *err);
/* Refreshes the files that the folder has. If the authority's folder notes brokers, it also writes the missing ones. */
int client_files_write(const char *folder, const char *authority, struct clog_error *err);
/* Puts the folder's present certificates and key into the files that it has, if any. Their other settings, their owners
 * and their modes stay. */
int client_files_refresh(const char *folder, struct clog_error *err);
/* Replaces the brokers in the files that the folder has with those that the authority's folder notes. Their other
 * settings stay. -ENOENT if it notes none. */
int client_files_set_brokers(const char *folder, const char *authority, struct clog_error *err);

#endif
