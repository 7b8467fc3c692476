/* Tokens: who has one may do what it grants (docs/operate/access.md). */
#include "base/auth/auth.h"
#include "base/clock/clock.h"
#include "base/error/error.h"
#include "base/parse/parse.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/settings.h"
#include "cmd/tool/syntax.h"
#include "service/service.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* What is said after "clog token". */
struct words {
	const char *command, *name, *grant, *out;
	char key[SERVICE_KEY_SIZE]; /* the cluster setting that stores the token `name` */
	uint64_t ttl_s; /* 0: for ever */
	bool json;
};

static int take_option(struct words *words, int found, char *const argv[], struct clog_error *err)
{
	struct clog_error reason;
	switch (found) {
	case OPTION_TOKEN_GRANT:
		words->grant = optarg;
		return CLOG_OK;
	case OPTION_TOKEN_JSON:
		words->json = true;
		return CLOG_OK;
	case OPTION_TOKEN_OUT:
		words->out = optarg;
		return CLOG_OK;
	case OPTION_TOKEN_TTL:
		if (numbers_read_span(optarg, &words->ttl_s, &reason))
			return CLOG_OK;
		return clog_refuse(err, "invalid --ttl '%s': %s", optarg, reason.text);
	default:
		return clog_refuse_option(found, argv, err);
	}
}

static int take_words(struct words *words, int argc, char *argv[], struct clog_error *err)
{
	*words = (struct words){0};
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_TOKEN, argc, argv)) != -1;) {
		const int status = take_option(words, found, argv, err);
		if (status != CLOG_OK)
			return status;
	}
	const int count = argc - optind;
	words->command = count > 0 ? argv[optind] : "";
	words->name = count > 1 ? argv[optind + 1] : NULL;
	if (words->name != NULL)
		snprintf(words->key, sizeof words->key, AUTH_TOKEN_KEY "%s", words->name);
	const bool lists = strcmp(words->command, "list") == 0;
	const bool creates = strcmp(words->command, "create") == 0;
	if (!(lists && count == 1) && !(creates && count == 2) &&
	    !(strcmp(words->command, "revoke") == 0 && count == 2))
		return clog_refuse_as(err, REFUSAL_USAGE_OF_VERBS, "expected 'create NAME', 'list' or 'revoke NAME'");
	if (words->json && !lists)
		return clog_refuse(err, "--json works only with 'clog token list'");
	if (creates && words->grant == NULL)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD,
		                      "missing --grant: specify one or more of produce, read, consume, observe and "
		                      "admin, separated by commas");
	if (!creates && (words->grant != NULL || words->out != NULL || words->ttl_s != 0))
		return clog_refuse(err, "--grant, --ttl and --out work only with 'clog token create'");
	return CLOG_OK;
}

static int check_name(const char *name, struct clog_error *err)
{
	if (parse_is_name(name, strlen(name), 64))
		return CLOG_OK;
	return clog_refuse(err,
	                   "invalid token name '%s': expected 1 to 63 characters (letters, digits, '.', '_' or '-'), "
	                   "not starting with a dot",
	                   name);
}

/* ---- Create ---- */

/* A file for a token that is its owner's alone, and is not there yet. */
static int open_out(const char *path, int *file, struct clog_error *err)
{
	*file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (*file >= 0)
		return CLOG_OK;
	if (errno == EEXIST)
		clog_error_set(err, -EEXIST,
		               "%s: the file already exists and will not be overwritten; give --out another path",
		               path);
	else
		clog_error_path(err, -errno, "%s", path);
	return CLOG_FAILED;
}

/* Writes the token before the cluster knows of it: what cannot be kept shall not be made. */
static int write_out(const char *path, int file, const char *text, struct clog_error *err)
{
	char line[AUTH_TOKEN_SIZE + 1];
	const int size = snprintf(line, sizeof line, "%s\n", text);
	if (write(file, line, (size_t)size) == size && fsync(file) == 0)
		return CLOG_OK;
	clog_error_path(err, -errno, "%s", path);
	return CLOG_FAILED;
}

static int refuse_taken(void *arg, const struct service_setting *settings, size_t count, struct clog_error *err)
{
	const struct words *const words = arg;
	if (settings_find(settings, count, words->key) == NULL)
		return CLOG_OK;
	clog_error_set(err, -EEXIST,
	               "the token '%s' already exists; choose another name, or lock its users out: run 'clog token "
	               "revoke %s'%s",
	               words->name, words->name, clog_same_server);
	return CLOG_FAILED;
}

static int register_token(const struct target *target, struct words *words, const char *value, struct clog_error *err)
{
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = settings_read(&remote, refuse_taken, words, err);
	if (status == CLOG_OK)
		status = settings_write(&remote, words->key, value, strlen(value), err);
	/* An older server only says that the token is malformed. */
	if (status != CLOG_OK && err->code == -EINVAL &&
	    auth_setting_level(&(struct auth_setting){words->key, value, strlen(value)}) > 0)
		clog_error_set(err, -EPROTONOSUPPORT,
		               "the server is too old to support the 'read' right; upgrade clogd");
	remote_close(&remote);
	return status;
}

static int make(struct words *words, char text[AUTH_TOKEN_SIZE], char value[AUTH_TOKEN_VALUE_SIZE],
                struct clog_error *err)
{
	struct auth_token token = {.name = words->name, .created_s = (uint64_t)time(NULL)};
	token.until_s = words->ttl_s != 0 ? token.created_s + words->ttl_s : 0;
	int status = auth_grants_read(words->grant, token.granted, err);
	if (status == 0)
		status = auth_token_create(&token, text, value, err);
	return status == 0 ? CLOG_OK : status == -EINVAL ? CLOG_USAGE : CLOG_FAILED;
}

static bool take_back(const struct target *target, const char *key)
{
	struct clog_error ignored = {0};
	struct remote remote;
	if (remote_open(&remote, target, 1, &ignored) != CLOG_OK)
		return false;
	const int status = settings_write(&remote, key, NULL, 0, &ignored);
	remote_close(&remote);
	return status == CLOG_OK;
}

static int create(const struct target *target, struct words *words, struct clog_error *err)
{
	char text[AUTH_TOKEN_SIZE], value[AUTH_TOKEN_VALUE_SIZE];
	int file = -1;
	int status = make(words, text, value, err);
	if (status == CLOG_OK && words->out != NULL)
		status = open_out(words->out, &file, err);
	if (status == CLOG_OK && file >= 0)
		status = write_out(words->out, file, text, err);
	if (status == CLOG_OK)
		status = register_token(target, words, value, err);
	if (status != CLOG_OK && file >= 0 && !service_unknown(err->code))
		unlink(words->out); /* it is a token of nobody's */
	if (file >= 0)
		close(file);
	if (status != CLOG_OK)
		return status;
	if (file >= 0)
		report_change("created the token '%s' and wrote it to %s", words->name, words->out);
	if (file >= 0 || (output_print(NULL, "%s\n", text) == CLOG_OK && output_flush(NULL) == CLOG_OK))
		return CLOG_OK;
	if (take_back(target, words->key))
		clog_error_set(err, -EIO, "cannot write the token to stdout, so it was revoked");
	else
		clog_error_set(err, -EIO,
		               "the token was created but could not be written to stdout; remove it with 'clog token "
		               "revoke %s'",
		               words->name);
	return CLOG_FAILED;
}

/* ---- List, revoke ---- */

static void write_time(uint64_t time_s, char text[CLOCK_TEXT_SIZE])
{
	if (time_s == 0 || !clock_print_utc((time_t)time_s, text))
		memcpy(text, "-", 2);
}

struct row {
	const char *name;
	char grants[64];
	char created[CLOCK_TEXT_SIZE];
	char until[CLOCK_TEXT_SIZE];
};

static bool is_token(const struct service_setting *setting)
{
	return strncmp(setting->key, AUTH_TOKEN_KEY, strlen(AUTH_TOKEN_KEY)) == 0;
}

static struct row row_of(const struct service_setting *setting)
{
	struct row row = {.name = setting->key + strlen(AUTH_TOKEN_KEY)};
	struct auth_token token;
	if (auth_token_read(&token, row.name, setting->value, setting->size) != 0)
		return (struct row){row.name, "(damaged: it permits nothing)", "-", "-"};
	for (unsigned action = 0; action < AUTH_ACTION_COUNT; action++) {
		const size_t size = strlen(row.grants);
		if (token.granted[action])
			snprintf(row.grants + size, sizeof row.grants - size, "%s%s", size > 0 ? "," : "",
			         auth_action_name((enum auth_action)action));
	}
	write_time(token.created_s, row.created);
	write_time(token.until_s, row.until);
	return row;
}

static int print_row(struct row row, const int widths[2], struct clog_error *err)
{
	return output_print(err, "%-*s %-*s %-20s %s\n", widths[0], row.name, widths[1], row.grants, row.created,
	                    row.until);
}

static int print_token_json(const struct service_setting *setting, struct clog_error *err)
{
	const char *const name = setting->key + strlen(AUTH_TOKEN_KEY);
	struct auth_token token;
	char created[CLOCK_TEXT_SIZE], until[CLOCK_TEXT_SIZE];
	const bool damaged = auth_token_read(&token, name, setting->value, setting->size) != 0;
	if (damaged)
		token = (struct auth_token){0};
	struct json_out json = json_out_begin();
	json_line_text(&json, "name", name, strlen(name));
	json_out_array(&json, "grants");
	for (unsigned action = 0; action < AUTH_ACTION_COUNT; action++)
		if (token.granted[action])
			json_out_string(&json, NULL, auth_action_name((enum auth_action)action));
	json_out_end(&json);
	write_time(token.created_s, created);
	write_time(token.until_s, until);
	json_out_string(&json, "created", created[0] != '-' ? created : NULL);
	json_out_string(&json, "ends", until[0] != '-' ? until : NULL);
	json_out_bool(&json, "damaged", damaged);
	return json_line_finish(&json, err);
}

static int print_tokens(void *arg, const struct service_setting *settings, size_t count, struct clog_error *err)
{
	const bool json = ((const struct words *)arg)->json;
	int widths[2] = {24, 32};
	for (size_t i = 0; i < count; i++) {
		const struct row row = is_token(&settings[i]) ? row_of(&settings[i]) : (struct row){.name = ""};
		widths[0] = MAX(widths[0], (int)strlen(row.name));
		widths[1] = MAX(widths[1], (int)strlen(row.grants));
	}
	int status = json ? CLOG_OK : print_row((struct row){"NAME", "GRANTS", "CREATED", "ENDS"}, widths, err);
	for (size_t i = 0; i < count && status == CLOG_OK; i++)
		if (is_token(&settings[i]))
			status = json ? print_token_json(&settings[i], err)
			              : print_row(row_of(&settings[i]), widths, err);
	return status == CLOG_OK ? output_flush(err) : status;
}

static int refuse_missing(void *arg, const struct service_setting *settings, size_t count, struct clog_error *err)
{
	const struct words *const words = arg;
	if (settings_find(settings, count, words->key) != NULL)
		return CLOG_OK;
	clog_error_as(err, REFUSAL_NO_SUCH_TOKEN, "no such token '%s'", words->name);
	return CLOG_FAILED;
}

static int list_or_revoke(const struct target *target, struct words *words, struct clog_error *err)
{
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	if (words->name == NULL) {
		status = settings_read(&remote, print_tokens, words, err);
	} else {
		status = settings_read(&remote, refuse_missing, words, err);
		if (status == CLOG_OK)
			status = settings_write(&remote, words->key, NULL, 0, err);
		if (status == CLOG_OK)
			report_change("revoked the token '%s'", words->name);
	}
	remote_close(&remote);
	return status;
}

int clog_token(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words;
	int status = take_words(&words, argc, argv, err);
	if (status == CLOG_OK && words.name != NULL)
		status = check_name(words.name, err);
	if (status != CLOG_OK)
		return status;
	if (strcmp(words.command, "create") == 0)
		return create(target, &words, err);
	return list_or_revoke(target, &words, err);
}
