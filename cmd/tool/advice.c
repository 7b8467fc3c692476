#include "cmd/tool/advice.h"

#include "base/error/error.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/target.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#define NO_PATH "*: No[ t]*directory"
#define NEW_TOKEN "check --token-file; an administrator can make a new token with 'clog token create'"
#define CREDENTIALS "pass --tls DIR with a folder from 'clog cert client', such as admin/"

/* The first row that matches applies. An errno is too coarse for this, and older servers must match too. */
static const struct row {
	const char *command; /* a shell pattern */
	const char *cause;   /* a shell pattern for the sentence */
	const char *advice;  /* a $ stands for the log's name */
} rows[] = {
	/* Servers and credentials */
	{"*", "*--tls is set on this side",
         "check --server, or drop --tls (also from CLOG_TLS and ~/.config/" TARGET_FILE ")"},
	{"*", "*certificate has expired*", "renew it with 'clog cert renew CADIR DIR'"},
	{"*", "*certificate is not trusted*", "check that --server and --tls belong to the same cluster"},
	{"*", "*authentication required*", CREDENTIALS ", or --token-file FILE"},
	{"*", "*the token '*' lacks*",
         "use a token with that right: an administrator can make one with 'clog token create NAME --grant RIGHT'"},
	{"*", "* lacks the right*", "ask an administrator for that right ('clog help acl'), or use other credentials"},
	{"*", "* has no right*", "ask an administrator for a rule ('clog help acl'), or use other credentials"},
	{"*", "*: the token *", NEW_TOKEN},
	{"*", "*: invalid token: *", NEW_TOKEN},
	{"*", "*no matching clogd*", "check the member's name, or pass --server HOST:PORT"},
	{"*", "*connection refused",
         "check that clogd is running there, and that --server is the address of its --grpc"},
	{"*", "*refused the connection",
         "check that clogd is running there, and that --server has their --grpc addresses"},
	{"*", "*DNS*", "check the host name in --server, CLOG_SERVER or ~/.config/" TARGET_FILE},
	{"*", "*timed out connecting*", "check --server, and that no firewall blocks the port"},
	{"*", "*[kt] is unreachable", "check --server, and the route to it"},
	{"*", "*waiting for a server or a leader*", "check with 'clog status' that most voters are running"},
	{"*", "invalid server list*", "pass the address of clogd's --grpc, as in --server n1:" CLIENT_PORT},
	{"cluster", "*,*: a host name can*", "separate the members with spaces"},
	{"*", "*: the port is *", "write the address as HOST:PORT"},

	/* Logs, readers, keys and topics */
	{"*", "*a log with that name already*", "use it as it is ('clog log list' shows it), or choose another name"},
	{"*", "*a reader with that name already*",
         "use it as it is ('clog reader list $' shows it), or choose another name"},
	{"*", "a log name must*", "give the name alone, as 'clog log list' shows it"},
	{"*", "*default log 'log' cannot be removed", "leave it unused, or check the name with 'clog log list'"},
	{"*", "*the topic '*' does not exist", "see 'clog topic list'"},
	{"*", "* has no group *", "see 'clog group list'"},
	{"*", "*cannot be reduced", "for fewer partitions, create a topic with another name"},
	{"trim", "*past the end of the log",
         "check the log and its offsets with 'clog status $'; a trim deletes all records below the offset for good"},
	{"*", "*past the end of the log", "use a lower offset: 'clog status $' shows the first and the next one"},
	{"*", "*no record at that offset yet", "use a lower offset: 'clog status $' shows the first and the next one"},
	{"*", "*does not exist yet*", "read a lower offset, or wait for new records with 'clog tail $ -f'"},
	{"*", "*the log now starts at*", "read from that offset on"},
	{"append", "*ends before offset*", "give --at the next offset, which 'clog status $' shows"},
	{"bench", "*the log is empty*", "name a log that has records"},
	{"append", "* is empty", "give it some data, as in 'echo hello | clog append --log LOG'"},
	{"bench", "*needs a key*", "name a scratch log that is not compacted"},
	{"key", "no such key*", "see 'clog key list --log $'"},
	{"key", "*the key '*' does not exist", "check its name with 'clog key list --log $'"},
	{"key", "* is at version *",
         "it exists, and your condition does not hold: read it with 'clog key get --log $ --with-version KEY', then "
         "decide"},
	{"key", "*holds a lock on the key", "see 'clog key locks --log $'"},
	{"key", "* is locked",
         "try again later, or wait longer with -w TIME; 'clog key locks --log $' shows the holder"},
	{"key", "*is too large*", "split it, or store it elsewhere and put its location here"},

	/* Members and tokens */
	{"*", "*no such member", "see 'clog member list'"},
	{"*", "*still needs that member*",
         "see 'clog member list': another voter must remain, so let one join first, or try again later"},
	{"*", "*only a voter can become the leader", "choose a voter from 'clog member list'"},
	{"token", "no such token*", "see 'clog token list'"},
	{"token", "*will not be overwritten", "give --out another path"},

	/* Files and folders */
	{"cert", "*/ca*.pem: No*", "name the CA's folder first: 'clog cluster init' wrote it as ca/"},
	{"cert", "*but the CA is for*", "name the CA that issued this certificate"},
	{"cert", "*trusts only a different CA", "name the CA that issued this certificate"},
	{"cert", "the input contains no*", "pass the renewed cert.pem on stdin"},
	{"*", "*/ca.pem: No*", CREDENTIALS},
	{"acl", "*: line *", "a rule looks like 'p, alice, orders, produce'; see 'clog help acl'"},
	{"acl", NO_PATH, "name a file with all the rules, since it replaces the list; start from 'clog acl show'"},
	{"backup", "*not a backup and*", "name a new or empty folder, or that of an earlier backup"},
	{"backup", "*into a member's data folder",
         "name the folder to write the backup to: clog reads from the server"},
	{"restore", "*not a backup*", "name the folder that 'clog backup' wrote first, and the new data folder second"},
	{"restore", "*/state: Not a directory", "pass a backup file on stdin: 'clog restore - DATADIR < FILE'"},
	{"restore", "* has no log *", "check the name, or omit --log to restore all logs"},
	{"verify", "*not a *data folder*",
         "name clogd's --data folder or a backup's folder, or pass a backup file as '- < FILE'"},
	{"recover", "*not a *data folder*", "name clogd's --data folder; for a backup, see 'clog help restore'"},
	{"mount", "*not empty*", "name a new or empty folder"},
	{"read", "cannot run the command: Permission denied", "make the program executable with 'chmod +x'"},
	{"read", "cannot run the command: No such*", "check its name and PATH; write ./NAME for one in this folder"},
	{"*", "*: Is a directory", "name a file instead"},
	{"*", "*: Not a directory", "a part of that path is a file, so name a folder instead"},
	{"*", NO_PATH, "check the path, and that its parent folder exists"},
	{"*", "*: Permission denied", "check its owner and mode, or run clog as a user who has access"},
};

static void add(struct clog_error *err, const char *text, size_t size)
{
	const size_t used = strlen(err->text);
	snprintf(err->text + used, sizeof err->text - used, "%.*s", (int)size, text);
}

static void add_text(struct clog_error *err, const char *text)
{
	add(err, text, strlen(text));
}

static void add_row(const struct row *row, struct clog_error *err)
{
	const char *const log = remote_log_name();
	const size_t before = strcspn(row->advice, "$");
	add_text(err, "; ");
	add(err, row->advice, before);
	if (row->advice[before] == '\0')
		return;
	add_text(err, log[0] != '\0' ? log : "log");
	add_text(err, row->advice + before + 1);
	if (log[0] == '\0')
		add_text(err, " (this is the default log; name another with --log)");
}

void advice_add(const char *command, const struct target *target, struct clog_error *err)
{
	/* Without the option, a command that is copied from the message would reach another cluster. */
	if (target->told && strstr(err->text, "run 'clog ") != NULL)
		add_text(err, " (with the same --server and credentials)");
	const size_t size = target->token_file != NULL ? strlen(target->token_file) : 0;
	if (size > 0 && strncmp(err->text, target->token_file, size) == 0 && err->text[size] == ':' &&
	    strstr(err->text, "; ") == NULL)
		add_text(err, "; give --token-file the path of a readable file that contains the token");
	for (size_t i = 0; i < sizeof rows / sizeof rows[0] && strstr(err->text, "; ") == NULL; i++)
		if (fnmatch(rows[i].command, command, 0) == 0 && fnmatch(rows[i].cause, err->text, 0) == 0)
			add_row(&rows[i], err);
}
