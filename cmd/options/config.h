/* config: the configuration file, one mapping in YAML whose keys are the names of the long options.
 *
 * Only the key `http` may appear twice, so that a script can override the line that `clog cluster init` wrote. */
#ifndef CLOG_CMD_OPTIONS_CONFIG_H
#define CLOG_CMD_OPTIONS_CONFIG_H

#include <stddef.h>

struct clog_error;

#define CONFIG_FILE_SIZE_MAX (64u << 10) /* bytes */
#define CONFIG_PATH_SIZE 4096            /* bytes of a folder's path, its NUL included */
#define CONFIG_MOUNTS_MAX 8              /* folders to mount at */
#define CONFIG_OWNER_SIZE 512            /* bytes of USER:GROUP, its NUL included */
#define CONFIG_MODE_SIZE 16              /* bytes of a mode, its NUL included */
#define CONFIG_TLS_MIN_SIZE 8            /* bytes of a version of TLS, its NUL included */
#define CONFIG_NAME_SIZE 64              /* bytes of a member's name, its NUL included */
#define CONFIG_AUDIENCE_SIZE 256         /* bytes of an audience's or issuer's name, its NUL included */
#define CONFIG_ADDRESS_SIZE 264          /* bytes of HOST:PORT, its NUL included */

/* The file that `clog cluster init` writes, and where the installed service has it. */
#define CONFIG_FILE_NAME "clogd.yaml"
#define CONFIG_SERVICE_PATH "/etc/clog/" CONFIG_FILE_NAME

/* The spool that `clog cluster init` names, in a folder that an installation provides. */
#define CONFIG_SPOOLS "/var/spool/clog"
#define CONFIG_MEMBER_SPOOL CONFIG_SPOOLS "/member"

enum config_switch { CONFIG_UNSET, CONFIG_YES, CONFIG_NO };
/* As parse_switch; UNSET for any other text. */
enum config_switch config_switch_of(const char *text);

/* What a file says; empty or UNSET where it says nothing. */
struct config {
	char data[CONFIG_PATH_SIZE];
	char mount[CONFIG_MOUNTS_MAX][CONFIG_PATH_SIZE]; /* one text, or a list */
	unsigned mount_count;
	char name[CONFIG_NAME_SIZE];
	char peer[CONFIG_ADDRESS_SIZE];
	char advertise[CONFIG_ADDRESS_SIZE];
	char join[CONFIG_PATH_SIZE];
	char http[CONFIG_ADDRESS_SIZE];
	char tls[CONFIG_PATH_SIZE];
	char tls_min[CONFIG_TLS_MIN_SIZE];
	char plaintext_from[CONFIG_PATH_SIZE];
	char grpc[CONFIG_ADDRESS_SIZE];
	char kafka[CONFIG_ADDRESS_SIZE];
	char kafka_advertise[CONFIG_ADDRESS_SIZE];
	char kafka_partitions[CONFIG_NAME_SIZE];
	char kafka_retention[CONFIG_ADDRESS_SIZE];
	enum config_switch kafka_auto_create;
	char http_name[CONFIG_PATH_SIZE];
	char jwt_keys[CONFIG_PATH_SIZE];
	char jwt_issuer[CONFIG_AUDIENCE_SIZE];
	char jwt_audience[CONFIG_AUDIENCE_SIZE];
	enum config_switch jwt_any_audience;
	char trace[CONFIG_PATH_SIZE];
	char trace_sample[CONFIG_NAME_SIZE];
	enum config_switch bootstrap;
	enum config_switch guard;
	enum config_switch inotify;
	enum config_switch stale_keys;
	enum config_switch allow_other;
	char owner[CONFIG_OWNER_SIZE];
	char mode[CONFIG_MODE_SIZE];
	char append_timeout[CONFIG_NAME_SIZE];
	char memory[CONFIG_NAME_SIZE];
	char spool[CONFIG_PATH_SIZE];
	char spool_size[CONFIG_NAME_SIZE];
	char long_lines[CONFIG_NAME_SIZE];
	char level[CONFIG_NAME_SIZE];
};

/* Reads the file, and applies portable_locate. Errors: the file system's; -EFBIG past CONFIG_FILE_SIZE_MAX; and as
 * config_parse. */
int config_load(struct config *config, const char *path, struct clog_error *err);

/* Takes the text of a file; path is for the sentences. Returns -EINVAL, with a sentence that names the file, the line
 * and the key, for what is not YAML, or not what its writer means (cmd/options/misread.h), an unknown or repeated key, a value of another type, an empty or too long one;
 * -ENOMEM. */
int config_parse(struct config *config, const char *path, const char *text, size_t size, struct clog_error *err);

#endif
