/* client_files: ready-made settings files for clog and Kafka clients, in a client's certificate folder.
 *
 * Kafka clients resolve paths against their working directory, so these files contain no paths. kcat.sh finds the
 * certificates beside itself. librdkafka.json and java.properties embed the certificates and the key, so only their
 * owner may read them. The folder therefore works wherever it is copied, and from any directory.
 *
 * Each call blocks, and returns 0 or a negative errno with a message. Each file is replaced atomically. */
#ifndef CLOG_CMD_COMMANDS_CLIENT_FILES_H
#define CLOG_CMD_COMMANDS_CLIENT_FILES_H

struct clog_error;

#define CLIENT_FILES_BROKERS_SIZE 4352u /* bytes of a list of 16 HOST:PORT addresses, including the NUL */

/* The files in the CA's folder that list the members' Kafka and gRPC addresses. */
#define CLIENT_FILES_BROKERS "kafka"
#define CLIENT_FILES_SERVERS "servers"

/* Saves one of these lists, for the settings files of clients that the CA issues later. */
int client_files_remember(const char *authority, const char *name, const char *addresses, struct clog_error *err);
/* Creates clog's config.yaml, if the folder has none and the CA's folder lists servers. */
int client_files_configure(const char *folder, const char *authority, struct clog_error *err);
/* Refreshes the folder's settings files. If the CA's folder lists brokers, also creates the missing files. */
int client_files_write(const char *folder, const char *authority, struct clog_error *err);
/* Embeds the folder's current certificates and key in its existing settings files. Their other settings, owners and
 * modes do not change. */
int client_files_refresh(const char *folder, struct clog_error *err);
/* Replaces the brokers in the folder's existing settings files with those saved in the CA's folder, and leaves other
 * settings alone. Returns -ENOENT if no brokers are saved there. */
int client_files_set_brokers(const char *folder, const char *authority, struct clog_error *err);

#endif
