/* target: which servers a command of clog asks, and as whom. The words for that are alike for all commands. */
#ifndef CLOG_CMD_TOOL_TARGET_H
#define CLOG_CMD_TOOL_TARGET_H

#include "client/client.h"
#include "cmd/tool/early.h"

struct clog_error;

#define TARGET_SERVERS "127.0.0.1:" CLIENT_PORT /* default */
#define TARGET_PORT 8400u
#define TARGET_FILE "clog/config.yaml"   /* in $XDG_CONFIG_HOME */
#define TARGET_FILE_SIZE_MAX (16u << 10) /* bytes */

/* The strings point into the command line or the environment. */
struct target {
	const char *servers;    /* HOST:PORT[,HOST:PORT...] */
	const char *tls_folder; /* NULL: no TLS */
	const char *token_file; /* NULL: no token */
	const char *log;        /* NULL: the default log */
	const char *history;    /* the place that the file names, or NULL */
	bool all_logs;          /* set by a command that has to follow the changes of all */
	bool with_mounts;       /* set by a command that names the mounts that cannot lock for the cluster */
	bool with_notes;        /* set by a command that shows the server's notes about readers */
	enum client_pace pace;  /* set by a command that need not hear of every append */
	bool quiet;             /* --quiet stood next to the command, or CLOG_QUIET is on */
	bool log_told;          /* by the command line */
	bool told;              /* by the command line, one of the first three */
	bool servers_told;      /* by the command line, the environment or the file */
	bool search;            /* no server or credential was given, so clog looks for members on this machine */
	bool waits;             /* set by a command that waits for a server, a leader and space without a limit */
	bool accepts_stray;     /* set by a command that is of use at a stray member (client_options) */
	bool patient;           /* set by a command that waits for a server even where nothing listens */
	bool (*gives_up)(void); /* asked often during that wait, which fails once this is true; may be NULL */
	uint32_t goes_without_ms; /* after which that wait succeeds without a server; 0: never */
	struct early_plan early; /* set by a command that knows its first questions */
};

/* Gives the value of a variable of the environment, or NULL. */
typedef const char *(*target_lookup_cb)(const char *variable, void *arg);

/* Takes --server, --tls, --token-file and --log out of a command line, wherever they are before a "--"; what is left keeps its order.
 * What is not said there is taken from CLOG_SERVER, CLOG_TLS, CLOG_TOKEN_FILE and CLOG_LOG; an empty variable is as good as none. -EINVAL
 * with a sentence. */
int target_take(struct target *target, int *argc, char *argv[], target_lookup_cb lookup, void *arg,
                struct clog_error *err);
/* Takes what is still not said from TARGET_FILE, if there is one; those strings are static. An error has a sentence with the
 * file and the line. */
int target_complete(struct target *target, target_lookup_cb lookup, void *arg, struct clog_error *err);

/* A log as an argument. It overrides CLOG_LOG. These return CLOG_OK, or CLOG_USAGE with a sentence if the name is empty
 * or the command line has named another log. */
int target_name_log(struct target *target, const char *name, struct clog_error *err);
/* If *reader is LOG/NAME, takes the log, whose name is then static, and leaves NAME in *reader. */
int target_name_reader(struct target *target, const char **reader, struct clog_error *err);
/* Takes a command's remaining operands, which are nothing or a log. */
int target_take_log(struct target *target, int count, char *const words[], struct clog_error *err);

#endif
