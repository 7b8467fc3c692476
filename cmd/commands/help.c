#include "cmd/commands/help.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"

#include <string.h>

#define TITLE "clog: a replicated commit log that is used as files\n"
#define SERVER_OPTIONS                                                                                                 \
	"  --server HOST:PORT[,...]  servers to begin with (CLOG_SERVER); default: the member on this\n"               \
	"                            machine (local), else 127.0.0.1:8400\n"                                           \
	"  --tls DIR                 a folder with ca.pem, and cert.pem and key.pem if you have them (CLOG_TLS)\n"     \
	"  --token-file FILE         a file with a token, which others may not read (CLOG_TOKEN_FILE)\n"
#define ONE_LOG_OPTION "  --log NAME                the log to use (CLOG_LOG); default: log\n"
#define ALL_LOGS_OPTION "  --log NAME                only this log instead of all; CLOG_LOG is ignored\n"
#define COMMAND_COUNT (sizeof commands / sizeof commands[0])

static int run_help(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	(void)target;
	const struct command *const command = argc > 1 ? help_find(argv[1]) : NULL;
	if (argc > 1 && command == NULL)
		return clog_refuse(err, "there is no command '%s'", argv[1]);
	return help_print(command, err);
}

static int run_version(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	(void)target;
	if (argc > 1 && argv[0][0] != '-')
		return clog_refuse(err, "'%s' is one word too many", argv[1]);
	return output_print(err, "clog " CLOG_VERSION "\n") == CLOG_OK ? output_flush(err) : CLOG_FAILED;
}

static const struct command commands[] = {
	{.name = "append",
         .run = clog_append,
         .logs = COMMAND_ONE_LOG,
         .heading = "Records",
         .summary = "Append a file or stdin to a log",
         .usage = "clog append [--lines | --null] [--key KEY] [--header NAME=VALUE]... [--time WHEN] [--at OFFSET] "
                  "[FILE|-]\n"
                  "clog append --json [--at OFFSET] [FILE|-]\n",
         .details = "The whole input is one record, and its offset is printed.\n"
                    "--lines   each line is a record; prints the first offset and the count. Use it for your own JSON, "
                    "too\n"
                    "--json    appends the records that clog read --json has printed, with keys and headers\n"
                    "--key     gives each record a key\n"
                    "--header  adds a header; without = its value is null\n"
                    "--time    sets the producer's time, such as now or 2026-12-18T09:00Z\n"
                    "--null    appends a record whose value is null, and reads no input\n"
                    "--at      appends only if the first record gets that offset\n",
         .example = "echo hello | clog append\n"
                    "clog --log orders append --lines orders.jsonl\n"},
	{.name = "read",
         .run = clog_read,
         .logs = COMMAND_ONE_LOG,
         .summary = "Print records, or run a command for each",
         .usage = "clog read [OFFSET[..[OFFSET]] | --since WHEN] [--until WHEN] [-n N] [-f] [--offsets | --json "
                  "[--text]]\n"
                  "clog read --reader NAME [-n N] [-f] [--offsets | --json [--text]]\n"
                  "clog read --reader NAME --exec COMMAND [-f] [--jobs N] [--attempts N] [--dead-letter LOG]\n",
         .details = "5 is one record, 5..9 are five, and 5.. goes to the end.\n"
                    "WHEN is a time such as 1h, today or 2026-12-18T09:00Z; \"Since\" in readers.md has all forms.\n"
                    "--until    stops after the last record appended at or before that time\n"
                    "-n         stops after N records\n"
                    "-f         waits for more records (--follow)\n"
                    "--offsets  prints each record behind its offset\n"
                    "--json     prints a line of JSON for each, with the record in base64 as \"value\"\n"
                    "--text     with --json: a record that is valid UTF-8 is a plain string, \"text\", instead\n"
                    "--reader   reads what a named reader has not handled, and moves its place\n"
                    "--exec     runs COMMAND with each record on stdin until it succeeds, --jobs at once. After "
                    "--attempts\n"
                    "           failures clog stops, or moves the record to the --dead-letter log\n",
         .example = "clog read --since yesterday --until today\n"
                    "clog read 0.. -n 100 --json --text | jq .text\n"
                    "clog read --reader billing -f --exec ./charge\n"},
	{.name = "tail",
         .run = clog_tail,
         .logs = COMMAND_ONE_LOG,
         .summary = "Print the last records, and follow new ones",
         .usage = "clog tail [-n N | --from OFFSET] [-f | --follow] [--offsets | --json [--text]]\n",
         .details = "Prints the last 10 records, the last N (-n, --records), or all from OFFSET.\n"
                    "-f         waits for more records\n"
                    "--offsets  prints each record behind its offset\n"
                    "--json     prints a line of JSON for each, with the record in base64 as \"value\"\n"
                    "--text     with --json: a record that is valid UTF-8 is a plain string, \"text\", instead\n",
         .example = "clog --log orders tail -f\n"},
	{.name = "mount",
         .run = clog_mount,
         .summary = "Mount all logs as files",
         .usage = "clog mount DIR [--allow-other] [--owner USER[:GROUP]] [--mode OCTAL] [--guard yes|no]\n"
                  "           [--read-only] [--fsname NAME] [--check] [--append-timeout TIME|never]\n"
                  "           [--long-lines refuse|split] [--inotify yes|no]\n",
         .details = "Runs until SIGTERM, SIGINT or umount. SIGUSR2 starts the program anew and keeps the mount.\n"
                    "In /etc/fstab the type is fuse.clog. Most options are those of clogd(8).\n"
                    "--fsname  the source that findmnt and df show\n"
                    "--check   checks the options, the folder and that a server answers, and mounts nothing\n",
         .example = "clog --server n1:8400 mount /mnt/clog\n"},
	{.name = "bench",
         .run = clog_bench,
         .logs = COMMAND_ONE_LOG,
         .summary = "Measure throughput and latency",
         .usage = "clog bench [--records N] [--seconds TIME] [--size SIZE] [--outstanding N] [--connections N]\n"
                  "           [--rate R] [--read] [--progress] [--json]\n",
         .details = "Appends records of 100 bytes for 10 s, 64 at a time, over one connection. They stay in the log.\n"
                    "--rate  sends R requests a second instead of as many as possible\n"
                    "--read  reads the log instead\n",
         .example = "clog --log scratch bench --seconds 5 --size 1KiB\n"},
	{.name = "log",
         .run = clog_log,
         .heading = "Logs",
         .summary = "List, create and remove logs",
         .usage = "clog log list [--json] | create NAME | remove NAME [--force]\n",
         .details = "Only an empty log can be removed; --force drops its records first.\n",
         .example = "clog log create orders\n"},
	{.name = "trim",
         .run = clog_trim,
         .logs = COMMAND_ONE_LOG,
         .summary = "Drop old records",
         .usage = "clog trim OFFSET | --all\n",
         .details = "Drops the records below OFFSET, or all. The others keep their offsets.\n",
         .example = "clog --log orders trim 1000\n"},
	{.name = "retain",
         .run = clog_retain,
         .logs = COMMAND_ONE_LOG,
         .summary = "Set how much a log keeps",
         .usage = "clog retain [--bytes SIZE] [--age TIME] | --all | --whole-parts yes|no\n",
         .details =
                 "Replaces both limits: one that is left out is lifted, and --all lifts both.\n"
                 "--whole-parts  whether trims and retention drop only whole files of parts/, as log shippers need\n",
         .example = "clog --log orders retain --bytes 10GB --age 7d\n"},
	{.name = "reader",
         .run = clog_reader,
         .logs = COMMAND_ONE_LOG,
         .summary = "Manage named readers, which remember their place",
         .usage = "clog reader list [--json] | create NAME [PLACE] | move NAME PLACE | keep NAME yes|no | remove NAME\n"
                  "clog reader delivery NAME [--json | SETTING...] | holders NAME [--json]\n",
         .details = "A PLACE is an offset, first, end or --since WHEN.\n"
                    "WHEN is a time such as 1h, today or 2026-12-18T09:00Z; \"Since\" in readers.md has all forms.\n"
                    "keep      makes retention spare what the reader has not handled\n"
                    "delivery  shows or replaces in_flight=N timeout=TIME attempts=N dead_letter=LOG, or sets default\n"
                    "holders   lists who has which record\n",
         .example = "clog reader create billing end\n"
                    "clog reader delivery billing in_flight=8 timeout=5m\n"},
	{.name = "status",
         .run = clog_status,
         .logs = COMMAND_ONE_LOG,
         .heading = "The cluster",
         .summary = "Show the leader, the log's ends and the members",
         .usage = "clog status [--json]\n",
         .details = "Prints what the first server to answer knows.\n",
         .example = "clog status --json | jq -r .health\n"},
	{.name = "member",
         .run = clog_member,
         .summary = "List and remove members, and set their roles",
         .usage = "clog member list [--json] | remove NAME | role NAME voter|standby|spare  [--mount DIR]\n",
         .details = "Asks a server, or goes through the mount at --mount. If neither is named, a mount at /mnt/clog "
                    "comes first.\n",
         .example = "clog member role n4 standby\n"},
	{.name = "transfer",
         .run = clog_transfer,
         .summary = "Make a member the leader",
         .usage = "clog transfer NAME [--mount DIR]\n",
         .details = "Asks a server, or goes through the mount at --mount. If neither is named, a mount at /mnt/clog "
                    "comes first.\n",
         .example = "clog transfer n2\n"},
	{.name = "token",
         .run = clog_token,
         .summary = "Create, list and revoke tokens",
         .usage = "clog token create NAME --grant ACTION[,ACTION...] [--ttl TIME] [--out FILE]\n"
                  "clog token list [--json] | revoke NAME\n",
         .details = "An ACTION is produce, consume, observe or admin. The token is printed once, or written to a new "
                    "FILE.\n"
                    "Without --ttl it never expires.\n",
         .example = "clog token create shipper --grant produce --ttl 30d --out shipper.token\n"},
	{.name = "acl",
         .run = clog_acl,
         .summary = "Show and set the access list",
         .usage = "clog acl show [--json] | set FILE|- [--force] | unset [--force]\n",
         .details = "The list says who may do what; access.md has its syntax. A change that would take away your own "
                    "right\n"
                    "to admin needs --force.\n",
         .example = "clog acl show > acl.txt\n"
                    "clog acl set acl.txt\n"},
	{.name = "backup",
         .run = clog_backup,
         .logs = COMMAND_ALL_LOGS,
         .summary = "Copy the logs and the settings into a folder, or to stdout",
         .usage = "clog backup DIR|- [--log NAME] [--records-only] [--permitted-only] [--trim] [--same-cluster]\n",
         .details = "The next run into the same folder copies only new records.\n"
                    "--records-only    leaves out the access list and the tokens, and needs no right to admin\n"
                    "--permitted-only  leaves out the logs on which you have no right\n"
                    "--trim            drops from the folder what the cluster has trimmed or removed\n"
                    "--same-cluster    goes on in a folder whose cluster clog cannot recognize\n",
         .example = "clog backup /backup/clog\n"
                    "clog backup - --log orders | gzip > orders.gz\n"},
	{.name = "cluster",
         .run = clog_cluster,
         .local = true,
         .heading = "Certificates, data folders and backups on this machine",
         .summary = "Write a folder for each member, with certificates and configuration",
         .usage = "clog cluster init [NAME=]HOST[:PORT]... [--cluster NAME] [--portable]\n",
         .details = "Copy each folder to /etc/clog on its machine, and start clogd there. Also writes the folders ca "
                    "and admin.\n"
                    "--portable  writes folders that are started in place instead\n",
         .example = "clog cluster init n1 n2 n3\n"},
	{.name = "cert",
         .run = clog_cert,
         .local = true,
         .summary = "Create an authority and certificates",
         .usage = "clog cert init CADIR --cluster NAME [--days N]\n"
                  "clog cert member CADIR NAME --host HOST... --out DIR [--days N]\n"
                  "clog cert client CADIR NAME --out DIR [--days N]\n",
         .details = "init creates the authority. member and client write the folder that --tls takes; run them again "
                    "to renew.\n",
         .example = "clog cert init ca --cluster prod\n"
                    "clog cert member ca n1 --host n1.example --out n1\n"},
	{.name = "restore",
         .run = clog_restore,
         .local = true,
         .logs = COMMAND_ALL_LOGS,
         .summary = "Make a new cluster's first data folder from a backup",
         .usage = "clog restore DIR|- DATADIR [--log NAME] [--name NAME] [--cluster NAME]\n",
         .details = "Run it as the user that runs clogd. DATADIR must be empty.\n"
                    "--name     the member's name; default: the host's\n"
                    "--cluster  the cluster's name in the certificates; needed with TLS\n",
         .example = "clog restore /backup/clog /var/lib/clog --name n1 --cluster prod\n"},
	{.name = "verify",
         .run = clog_verify,
         .local = true,
         .summary = "Check and compare data folders and backups",
         .usage = "clog verify SOURCE... [--any-cluster] [--json] | --digest DIR\n",
         .details = "Checks every checksum, and compares each SOURCE with the first: a data folder, a backup or a "
                    "digest.\n"
                    "- checks a backup's stream on stdin.\n"
                    "--any-cluster  also compares logs of different clusters\n"
                    "--digest       prints a folder's digest, to be compared on another machine\n",
         .example = "clog verify /backup/clog\n"
                    "ssh n2 clog verify --digest /var/lib/clog > n2.digest\n"},
	{.name = "recover",
         .run = clog_recover,
         .local = true,
         .summary = "Start again after a majority of the voters is lost for good",
         .usage = "clog recover DIR [--json | --yes [--force]]\n",
         .details = "Shows what a stopped member has. Choose the one with the highest last term, then last entry.\n"
                    "--yes    makes it the only member of a new cluster\n"
                    "--force  does so even if it is damaged or behind\n",
         .example = "clog recover /var/lib/clog\n"},
	{.name = "help",
         .run = run_help,
         .local = true,
         .heading = "About clog",
         .summary = "Show the details of a command, with an example",
         .usage = "clog help [COMMAND] | [COMMAND] --help\n",
         .details = "Without a command, lists them all.\n",
         .example = "clog help read\n"},
	{.name = "version",
         .run = run_version,
         .local = true,
         .summary = "Print the version",
         .usage = "clog version | --version\n",
         .details = "This is the version of clog itself; a server may have another.\n",
         .example = "clog version\n"},
};

const struct command *help_find(const char *name)
{
	for (size_t i = 0; i < COMMAND_COUNT; i++)
		if (strcmp(name, commands[i].name) == 0)
			return &commands[i];
	return NULL;
}

/* Prints a text, and then lines with an indent. */
static bool print(const char *before, int indent, const char *lines, struct clog_error *err)
{
	int status = output_print(err, "%s", before);
	for (size_t size; status == CLOG_OK && *lines != '\0'; lines += size + (lines[size] == '\n')) {
		size = strcspn(lines, "\n");
		status = output_print(err, "%*s%.*s\n", indent, "", (int)size, lines);
	}
	return status == CLOG_OK;
}

static bool print_overview(struct clog_error *err)
{
	for (const struct command *command = commands; command < commands + COMMAND_COUNT; command++) {
		if (command->heading != NULL && output_print(err, "\n%s:\n", command->heading) != CLOG_OK)
			return false;
		if (!print("", 2, command->usage, err) || !print("", 8, command->summary, err))
			return false;
	}
	return print(
		"\nOptions, before or after the command:\n" SERVER_OPTIONS ONE_LOG_OPTION
		"The first three are also keys of ~/.config/clog/config.yaml.\n"
		"\nclog help COMMAND has details and examples. Exit status: 0 done, 1 failed, 2 wrong arguments.\n",
		0, "", err);
}

static bool print_command(const struct command *command, struct clog_error *err)
{
	static const char *const log_options[] = {
		[COMMAND_NO_LOG] = "", [COMMAND_ONE_LOG] = ONE_LOG_OPTION, [COMMAND_ALL_LOGS] = ALL_LOGS_OPTION};
	const bool shares = !command->local || command->logs != COMMAND_NO_LOG;
	return output_print(err, "\n%s:\n", command->summary) == CLOG_OK && print("", 2, command->usage, err) &&
	       print("\n", 2, command->details, err) &&
	       output_print(err, "%s%s%s", shares ? "\nCommon options:\n" : "", command->local ? "" : SERVER_OPTIONS,
	                    log_options[command->logs]) == CLOG_OK &&
	       print("\nExample:\n", 2, command->example, err);
}

int help_print(const struct command *command, struct clog_error *err)
{
	const bool printed = print(TITLE, 0, "", err) &&
	                     (command != NULL ? print_command(command, err) : print_overview(err));
	return printed ? output_flush(err) : CLOG_FAILED;
}
