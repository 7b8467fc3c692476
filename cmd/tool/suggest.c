#include "cmd/tool/suggest.h"

#include "cmd/tool/syntax.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#define LOWER_CASE "abcdefghijklmnopqrstuvwxyz"
#define FAR 3u        /* words at this edit distance or more are not suggested */
#define SHORT_SIZE 4u /* a word of up to this many letters may have only one mistake */
#define PREFIX_SIZE_MIN 3u

enum kind { KIND_COMMON, KIND_COMMAND, KIND_FORM, KIND_OPTION };

static const char *const option_names[OPTION_END - OPTION_NONE] = {
#define OPTION(id, name, ...) [OPTION_##id - OPTION_NONE] = (name),
#include "cmd/tool/commands.def"
};

static const struct row {
	enum kind kind;
	int option;
	const char *text; /* NULL for a command's option */
} rows[] = {
#define COMMON(id, name, ...) {KIND_COMMON, 0, name},
#define COMMAND(id, name, ...) {KIND_COMMAND, 0, name},
#define FORM(words) {KIND_FORM, 0, words},
#define OPTION(id, ...) {KIND_OPTION, OPTION_##id, NULL},
#define SHARED(id) {KIND_OPTION, OPTION_##id, NULL},
#define REFUSED(id)
#include "cmd/tool/commands.def"
	{KIND_COMMON, 0, "help"},
};
#define ROWS_END (rows + sizeof rows / sizeof rows[0])

/* clog's commands, verbs and options, each with the words that other programs use for the same thing. */
static const char *const synonyms[][2] = {
	{"list", "ls scan"},
	{"remove", "rm del delete drop destroy unset erase rmdir"},
	{"revoke", "rm del delete remove"},
	{"create", "add new make mk mkdir init issue generate"},
	{"init", "create new bootstrap setup ca"},
	{"client", "issue user"},
	{"read", "cat consume fetch dump sub subscribe head"},
	{"tail", "follow watch"},
	{"append", "produce write send pub publish push enqueue"},
	{"show", "get list ls cat describe info"},
	{"retain", "retention alter config"},
	{"trim", "truncate prune"},
	{"status", "info health stats ping describe leader"},
	{"member", "node nodes peers"},
	{"reader", "consumer consumers cursor"},
	{"key", "kv"},
	{"backup", "snapshot export"},
	{"verify", "fsck check"},
	{"put", "set write add create update"},
	{"get", "cat read show"},
	{"rename", "mv move"},
	{"move", "seek reset rewind reset-offsets"},
	{"delivery", "config settings"},
	{"resume", "unpause start"},
	{"pause", "stop"},
	{"failing", "failed errors"},
	{"role", "promote demote"},
	{"set", "load apply"},
	{"server",
         "host port addr address url endpoint endpoints broker brokers bootstrap-server broker-list grpc s b"},
	{"tls", "cert cacert ca ssl"},
	{"log", "stream t l"},
	{"reader", "group g"},
	{"json", "format output o"},
	{"age", "retention ttl max-age days time"},
	{"bytes", "size max-size max-bytes"},
	{"ttl", "expires expire expiry days"},
	{"due", "delay in after"},
	{"attempts", "retries max-retries max-attempts tries"},
	{"dead-letter", "dlq"},
	{"jobs", "workers concurrency parallel j"},
	{"in-flight", "workers concurrency jobs"},
	{"exec", "command cmd run"},
	{"grant", "rights right role scope permissions"},
	{"out", "output file o"},
	{"from", "offset start"},
	{"records", "lines count limit last"},
	{"seconds", "duration time"},
	{"key", "k"},
	{"quiet", "q silent"},
	{"version", "v V"},
	{"help", "h"},
};

/* Habits from other programs for which clog has no single word. */
static const struct {
	const char *commands;
	const char *words;
	const char *instead;
} habits[] = {
	{"clog", "start serve server run daemon", "the server is a separate program: see 'clogd --help'"},
	{"clog", "stop restart shutdown", "to stop clogd, unmount its folder or send it SIGTERM"},
	{"clog", "umount unmount", "run 'umount DIR' or 'fusermount3 -u DIR'"},
	{"clog", "login connect config",
         "put 'server' and 'tls' into ~/.config/clog/config.yaml; see 'clog help options'"},
	{"clog", "grep search", "use a pipe, as in 'clog read LOG 0.. | grep TEXT'"},
	{"clog member cluster", "join", "start the new member's clogd with --join HOST:PORT"},
	{"member cluster", "add", "start the new member's clogd with --join HOST:PORT"},
	{"log", "show describe info status stats get", "use 'clog status LOG' or 'clog log list'"},
	{"queue reader member token", "show describe info status stats get lag", "use the subcommand 'list'"},
	{"cluster", "status info health list members", "use 'clog status'"},
	{"log topic queue", "append write send push put enqueue produce", "use 'echo TEXT | clog append --log LOG'"},
	{"log topic", "read cat tail consume", "use 'clog tail LOG' or 'clog read LOG 0..'"},
	{"log", "trim truncate clear purge retain retention config", "see 'clog help trim' and 'clog help retain'"},
	{"log topic", "rename mv move copy cp",
         "create the new log, then use 'clog read OLD --kept --json | clog append --log NEW --json'"},
	{"log topic", "--age --bytes --cap --retention --ttl",
         "create it first, then set limits as in 'clog retain LOG --age 7d' or 'clog topic retain'"},
	{"trim", "--age --bytes --size --days --older-than --before --until --since --keep",
         "to delete by age or size, set a retention, as in 'clog retain LOG --age 7d'"},
	{"log", "--partitions", "use 'clog topic create NAME --partitions N'"},
	{"log topic", "--replication-factor --replicas", "omit it: every voter stores every log"},
	{"queue reader", "pop take work worker consume read next ack",
         "use 'clog read --reader LOG/NAME --exec COMMAND', which acknowledges each record that succeeds"},
	{"queue", "remove delete rm purge pause resume retry redrive failing waiting",
         "a queue is a log and its reader, so see 'clog help reader' and 'clog help log'"},
	{"reader", "--timeout --attempts --retry --delay --in-flight",
         "write settings as in 'clog reader delivery LOG/NAME --change timeout=5m in_flight=8'"},
	{"group", "create add",
         "a Kafka consumer creates its group; for other programs use 'clog reader create LOG/NAME'"},
	{"key", "watch", "follow the changes with 'clog tail LOG -f --json --text'"},
	{"key", "--ttl", "keys expire only by their log's retention: see --expire-keys in 'clog help retain'"},
	{"acl", "add grant allow deny revoke remove delete rm edit",
         "save the list with 'clog acl show > FILE', edit it, and load it with 'clog acl set FILE'"},
	{"read", "--from --start --to --end --from-beginning --all",
         "give the offsets as an argument: 'clog read LOG 0..' reads all, and 5..9 a range"},
	{"read", "--count --limit --max-messages --lines", "use -n N"},
	{"read tail", "-1 -2 -3 -4 -5 -6 -7 -8 -9 --tail", "for the last N records, use 'clog tail LOG -n N'"},
	{"tail", "--since --until --reader --exec", "use 'clog read', which has that option and -f"},
	{"clog append read tail key trim retain reader status bench", "--topic --queue", "use --log NAME"},
	{"tail", "--from-beginning --all", "use --from 0"},
	{"append", "-m -d --message --value --data --text",
         "pass the record on stdin, as in 'echo TEXT | clog append --log LOG'"},
	{"key", "-1 -2 -3 -4 -5 -6 -7 -8 -9", "put -- before a key or value that begins with a dash"},
};

/* Whether a list with blanks between its words has the typed one, which may end with =VALUE. */
static bool has_word(const char *list, const char *typed)
{
	for (size_t size; (size = strcspn(list, " ")) > 0; list += size + strspn(list + size, " "))
		if (size == strcspn(typed, "=") && strncmp(list, typed, size) == 0)
			return true;
	return false;
}

bool suggest_means(const char *typed, const char *word)
{
	for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++)
		if (strcmp(word, synonyms[i][0]) == 0 && has_word(synonyms[i][1], typed))
			return true;
	return strcmp(typed, word) == 0;
}

const char *suggest_instead(const char *command, const char *typed)
{
	for (size_t i = 0; i < sizeof habits / sizeof habits[0]; i++)
		if (has_word(habits[i].commands, command) && has_word(habits[i].words, typed))
			return habits[i].instead;
	return NULL;
}

struct search {
	char typed[SUGGEST_SIZE];
	char nearest[SUGGEST_SIZE];
	unsigned mistakes;
	bool right; /* the typed word is one of the candidates */
};

/* Counts the letters that are missing, too many, wrong, or swapped with their neighbour. */
static unsigned distance(const char *typed, const char *word)
{
	unsigned table[SUGGEST_SIZE][SUGGEST_SIZE] = {0};
	const size_t height = strlen(typed), width = strlen(word);
	for (size_t i = 0; i <= height; i++)
		for (size_t j = 0; j <= width; j++) {
			if (i == 0 || j == 0) {
				table[i][j] = (unsigned)(i + j);
				continue;
			}
			const unsigned changed = table[i - 1][j - 1] +
			                         (tolower((unsigned char)typed[i - 1]) != word[j - 1]);
			table[i][j] = MIN(changed, MIN(table[i - 1][j], table[i][j - 1]) + 1);
			if (i > 1 && j > 1 && typed[i - 1] == word[j - 2] && typed[i - 2] == word[j - 1])
				table[i][j] = MIN(table[i][j], table[i - 2][j - 2] + 1);
		}
	return table[height][width];
}

static struct search begin(const char *typed, size_t size)
{
	struct search search = {.mistakes = FAR};
	if (size < SUGGEST_SIZE)
		memcpy(search.typed, typed, size);
	return search;
}

static void consider(struct search *search, const char *text, size_t size)
{
	char word[SUGGEST_SIZE];
	const size_t typed_size = strlen(search->typed);
	snprintf(word, sizeof word, "%.*s", (int)size, text);
	if (size == 0 || typed_size == 0)
		return;
	unsigned mistakes = distance(search->typed, word);
	if (mistakes > 1 && typed_size <= SHORT_SIZE)
		mistakes = FAR;
	if (typed_size >= PREFIX_SIZE_MIN && strncasecmp(search->typed, word, typed_size) == 0)
		mistakes = MIN(mistakes, 1);
	if (suggest_means(search->typed, word))
		mistakes = 0;
	search->right = search->right || strcmp(search->typed, word) == 0;
	if (mistakes < search->mistakes) {
		search->mistakes = mistakes;
		memcpy(search->nearest, word, sizeof word);
	}
}

/* Compares the typed word with the table's rows of one kind: those of `command`, or all if that is NULL. */
static void consider_rows(struct search *search, enum kind kind, const char *command)
{
	const char *owner = "";
	for (const struct row *row = rows; row < ROWS_END; row++) {
		const char *const text = row->text != NULL ? row->text : option_names[row->option - OPTION_NONE];
		owner = row->kind == KIND_COMMAND ? text : owner;
		if (row->kind == kind && (command == NULL || strcmp(owner, command) == 0))
			consider(search, text, kind == KIND_FORM ? strspn(text, LOWER_CASE) : strlen(text));
	}
}

static bool conclude(const struct search *search, const char *prefix, char nearest[SUGGEST_SIZE])
{
	snprintf(nearest, SUGGEST_SIZE, "%.2s%.29s", prefix, search->nearest);
	return search->mistakes < FAR && !search->right;
}

bool suggest_option(const char *command, const char *typed, char nearest[SUGGEST_SIZE])
{
	const size_t dashes = strspn(typed, "-");
	struct search search = begin(typed + dashes, strcspn(typed + dashes, "="));
	consider_rows(&search, KIND_OPTION, command);
	consider_rows(&search, KIND_COMMON, NULL);
	if (command[0] == '\0')
		consider(&search, "version", strlen("version"));
	search.right = search.right && dashes == 2;
	return conclude(&search, "--", nearest);
}

bool suggest_command(const char *typed, char nearest[SUGGEST_SIZE])
{
	if (typed[0] == '-')
		return suggest_option("", typed, nearest);
	struct search search = begin(typed, strlen(typed));
	consider_rows(&search, KIND_COMMAND, NULL);
	return conclude(&search, "", nearest);
}

const char *suggest_verb(const char *command, int count, char *const words[], char nearest[SUGGEST_SIZE])
{
	const char *typed = NULL;
	/* Try every word, because the value of an option may come before the verb. */
	for (int i = 0; i < count; i++) {
		struct search search = begin(words[i], words[i][0] == '-' ? 0 : strlen(words[i]));
		consider_rows(&search, KIND_FORM, command);
		if (search.right)
			return NULL;
		if (typed == NULL && conclude(&search, "", nearest))
			typed = words[i];
	}
	return typed;
}
