/* http_admin: what changes the log for all: trimming, what is retained, the access list. */
#include "net/http/admin/admin.h"

#include "base/error/error.h"
#include "net/http/protocol/protocol.h"
#include "service/topics/topics.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/crypto.h>

#define SECOND_NS 1000000000u

struct http_admin *http_admin_create(struct http_request *request, enum service_command_kind kind)
{
	request->admin = calloc(1, sizeof *request->admin);
	if (request->admin == NULL)
		http_answer_error(request, -ENOMEM, NULL);
	else
		request->admin->command = (struct service_command){
			.kind = kind, .log = request->log, .name = request->target.log};
	return request->admin;
}

void http_admin_destroy(struct http_admin *admin)
{
	if (admin != NULL && admin->answer != NULL)
		OPENSSL_cleanse(admin->answer, strlen(admin->answer)); /* it may have a token in it */
	if (admin != NULL)
		free(admin->answer);
	free(admin);
}

/* ---- Commands ---- */

static void refuse(struct http_request *request, int status)
{
	const struct service_command *command = &request->admin->command;
	struct service_log log;
	if (status == -ENOTEMPTY && service_log(request->http->service, command->log, &log) == 0 &&
	    service_log_spares_keys(&log))
		HTTP_ERROR(
			request, status,
			.advice = "this request removes the whole log; for one key, DELETE its /keys/KEY. To lose all "
				  "keys for good, PUT false to /v1/logs/NAME/compact, then DELETE "
				  "/v1/logs/NAME/records?below=NEXT_OFFSET");
	else
		http_answer_failure(request, command, status);
}

/* Begins an answer. If the request is about one partition of a topic, its first field is a note that says so. */
static struct json_out begin_answer(const struct http_request *request)
{
	char topic[SERVICE_LOG_NAME_SIZE];
	struct json_out json = json_out_begin();
	if (request->target.log[0] != '\0' &&
	    service_is_partition(request->http->service, request->target.log, topic)) {
		json_out_string(&json, "note", "this affects only one partition; use /v1/topics/");
		json_out_more(&json, topic);
		json_out_more(&json, " for the whole topic");
	}
	return json;
}

/* Some of these answers were released without a newline at their end. */
static void tell(struct http_request *request, int status, struct json_out *json, const char *ending)
{
	size_t size;
	char *text = json_out_finish(json, ending, &size);
	if (text == NULL)
		http_answer_break(request);
	else
		http_answer(request, status, "application/json", NULL, text, size);
}

/* Under whole_parts a trim may stop short of its offset. */
static void tell_trimmed(struct http_request *request)
{
	struct service_log log;
	struct json_out json = begin_answer(request);
	uint64_t first = request->target.from;
	if (service_log(request->http->service, request->log, &log) == 0 && log.whole_parts)
		first = log.first_offset;
	json_out_number(&json, "first_offset", first);
	tell(request, 200, &json, "");
}

/* Answers with the limits of a retention, or {} for a delivery; and with the settings that were lifted, if any. */
static void tell_settings(struct http_request *request, const struct service_command *command)
{
	const char *keys[SERVICE_CHANGE_KEYS_MAX];
	struct service_log log = {0};
	struct json_out json = begin_answer(request);
	service_log(request->http->service, request->log, &log);
	if (command->kind == SERVICE_RETAIN) {
		json_out_signed(&json, "bytes", (int64_t)command->retain.bytes);
		json_out_number(&json, "seconds", command->retain.time_ns / SECOND_NS);
		if (log.cap != 0)
			json_out_number(&json, "cap", log.cap);
	}
	if (command->lifted != 0)
		json_out_strings(&json, "lifted", keys, service_change_keys(command->lifted, keys));
	tell(request, 200, &json, command->kind == SERVICE_RETAIN && command->lifted == 0 ? "" : "\n");
}

static void tell_woken(struct http_request *request, uint64_t count)
{
	struct json_out json = begin_answer(request);
	json_out_number(&json, "woken", count);
	tell(request, 200, &json, "\n");
}

static void tell_level(struct http_request *request, uint64_t level)
{
	char digits[HTTP_DIGITS_SIZE];
	http_answer_text(request, 200, "application/json", level != 0 ? http_digits(level, digits) : "null");
}

/* Answers with the text that http_admin_start was given. */
static void tell_text(struct http_request *request)
{
	const char *const text = request->admin->answer;
	const enum service_command_kind kind = request->admin->command.kind;
	const bool creates = (request->method == HTTP_POST && kind != SERVICE_SKIP) || kind == SERVICE_CREATE_READER;
	const int code = creates ? 201 : 200;

	if (text == NULL) {
		http_answer_break(request);
	} else if (strncmp(text, "{}", 2) != 0) {
		http_answer_text(request, code, "application/json", text);
	} else {
		struct json_out json = begin_answer(request); /* an empty object may get a note */
		tell(request, code, &json, text + 2);
	}
}

static void answer(struct http_request *request, int status)
{
	const struct service_command *const command = &request->admin->command;

	if (status != 0) {
		refuse(request, status);
		return;
	}
	const char *const warning = service_change_warning(request->http->service, command);
	if (warning != NULL && request->warning == NULL)
		request->warning = strdup(warning);
	if (command->kind == SERVICE_CREATE_LOG)
		http_logs_created(request, command->id);
	else if (command->kind == SERVICE_TRIM)
		tell_trimmed(request);
	else if (command->kind == SERVICE_WAKE)
		tell_woken(request, command->woken_count);
	else if (command->kind == SERVICE_BREAK_LOCKS)
		http_locks_tell(request);
	else if (command->kind == SERVICE_RAISE)
		tell_level(request, command->cluster_level);
	else if (command->kind == SERVICE_RETAIN || command->kind == SERVICE_DELIVERY)
		tell_settings(request, command);
	else
		tell_text(request);
}

static void done(struct service_command *command, void *arg)
{
	struct http_request *request = arg;
	gate_record(&request->caller, command, command->status, NULL);
	if (http_request_answered(request))
		answer(request, command->status);
}

void http_admin_start(struct http_request *request, char *text)
{
	struct service_command *command = &request->admin->command;
	request->admin->answer = text;
	if (!http_allow_verdict(request, gate_judge(&request->caller, command)))
		return;
	const int rc = service_command(request->http->service, command, done, request);
	request->pending = rc >= 0;
	if (rc >= 0)
		return;
	gate_record(&request->caller, command, rc, NULL);
	refuse(request, rc);
}

void http_admin_ask(struct http_request *request, service_command_cb answered)
{
	request->admin->command.user = gate_user(&request->caller);
	const int rc = service_command(request->http->service, &request->admin->command, answered, request);
	request->pending = rc == SERVICE_PENDING;
	if (rc < 0)
		http_answer_error(request, rc, NULL);
}

/* ---- Settings ---- */

ssize_t http_admin_settings(struct http_request *request, const char *key, struct service_setting *settings,
                            size_t capacity)
{
	static struct service_setting all[SERVICE_SETTINGS_MAX]; /* the loop's thread has it */
	struct service_state state;
	size_t found = 0;
	service_state(request->http->service, &state);
	if (!state.settings_known) {
		http_answer_refusal(request, REFUSAL_NOT_READY,
		                    "this member has not received the cluster's settings yet");
		return -EAGAIN;
	}
	const size_t count = service_settings(request->http->service, all, SERVICE_SETTINGS_MAX);
	for (size_t i = 0; i < count && i < SERVICE_SETTINGS_MAX && found < capacity; i++)
		if (strncmp(all[i].key, key, strlen(key)) == 0)
			settings[found++] = all[i];
	return (ssize_t)found;
}

static void tell_acl(struct http_request *request)
{
	struct service_setting setting;
	const ssize_t count = http_admin_settings(request, AUTH_ACL_KEY, &setting, 1);
	if (count < 0)
		return;
	if (count == 0 || strcmp(setting.key, AUTH_ACL_KEY) != 0) {
		http_answer_refusal(request, REFUSAL_NO_ACL, NULL);
		return;
	}
	char *text = malloc(setting.size);
	if (text == NULL) {
		http_answer_error(request, -ENOMEM, NULL);
		return;
	}
	memcpy(text, setting.value, setting.size);
	http_answer(request, 200, "text/plain; charset=utf-8", NULL, text, setting.size);
}

/* False once it has answered. */
static bool acl_conditions_hold(struct http_request *request)
{
	struct service_setting setting;
	const ssize_t count = http_admin_settings(request, AUTH_ACL_KEY, &setting, 1);
	return count >= 0 && http_answer_condition(request, &(struct http_state){.exists = count > 0}, NULL);
}

void http_admin_acl(struct http_request *request)
{
	struct clog_error err = {0};
	if (request->conditional && !acl_conditions_hold(request))
		return;
	if (request->method != HTTP_PUT && request->method != HTTP_DELETE) {
		tell_acl(request);
		return;
	}
	const bool put = request->method == HTTP_PUT;
	int rc = put ? auth_acl_check(request->body, request->body_size, &err) : 0;
	if (rc == 0 && put && request->body_size == 0)
		rc = clog_error_set(&err, -EINVAL, "the access list must not be empty; to remove it, use DELETE");
	if (rc != 0) {
		http_answer_error(request, rc, err.text);
		return;
	}
	struct http_admin *admin = http_admin_create(request, SERVICE_SET);
	if (admin == NULL)
		return;
	if (put)
		auth_acl_clean(request->body, request->body_size);
	admin->command.set.key = AUTH_ACL_KEY;
	admin->command.set.force = request->target.force;
	admin->command.set.value = put ? request->body : NULL;
	admin->command.set.size = put ? request->body_size : 0;
	http_admin_start(request, strdup("{}"));
}

/* ---- The log's bounds ---- */

void http_admin_trim(struct http_request *request)
{
	if (!request->target.has_from) {
		struct clog_error err;
		clog_error_set(
			&err, -EINVAL,
			"missing query parameter 'below': ?below=N deletes all records of the log '%s' before offset N",
			http_request_log(request));
		http_answer_error(request, err.code, err.text);
		return;
	}
	struct http_admin *admin = http_admin_create(request, SERVICE_TRIM);
	if (admin == NULL)
		return;
	admin->command.offset = request->target.from;
	http_admin_start(request, NULL);
}

void http_admin_retention(struct http_request *request)
{
	struct service_log log;
	struct clog_error err = {0};
	if (!http_logs_state(request, &log))
		return;
	if (request->method != HTTP_PUT && request->method != HTTP_PATCH) {
		tell_settings(request, &(struct service_command){.kind = SERVICE_RETAIN,
		                                                 .retain = {log.retain_bytes, log.retain_ns}});
		return;
	}
	struct http_admin *admin = http_admin_create(request, SERVICE_RETAIN);
	if (admin == NULL)
		return;
	const int rc = http_json_retention(request->body, request->body_size, &admin->command.retain,
	                                   request->method == HTTP_PATCH ? &admin->command.kept : NULL, &err);
	if (rc == 0)
		http_admin_start(request, NULL);
	else
		http_answer_error(request, rc, err.text);
}

/* ---- The cluster's level ---- */

void http_admin_level(struct http_request *request)
{
	struct service_state state;
	uint64_t level;
	service_state(request->http->service, &state);
	if (request->method != HTTP_PUT) {
		tell_level(request, state.level);
	} else if (http_number(http_body_word(request), &level) != 0) {
		http_answer_error(request, -EINVAL, "invalid body: expected a format level number, such as 3");
	} else if (http_admin_create(request, SERVICE_RAISE) != NULL) {
		request->admin->command.level = level;
		http_admin_start(request, NULL);
	}
}

/* ---- Compression and ids ---- */

#define WORD_SIZE 32U

/* Copies the body of a PUT, without the quotes that it has in an answer. Returns NULL for another method. */
static const char *take_word(struct http_request *request, char word[WORD_SIZE])
{
	const char *const body = request->method == HTTP_PUT ? http_body_word(request) : NULL;
	const size_t size = body != NULL ? strlen(body) : 0;
	const size_t quotes = size >= 2 && body[0] == '"' && body[size - 1] == '"';
	memset(word, 0, WORD_SIZE);
	if (body != NULL && size < WORD_SIZE)
		memcpy(word, body + quotes, size - 2 * quotes);
	return body;
}

void http_admin_compression(struct http_request *request)
{
	struct service_state state;
	char word[WORD_SIZE], text[16];
	service_state(request->http->service, &state);
	bool on = state.compresses;
	const char *const body = take_word(request, word);
	if (body != NULL && !service_compression_parse(word, &on)) {
		http_answer_error(request, -EINVAL, "invalid body: expected " SERVICE_COMPRESSION_WORDS);
		return;
	}
	snprintf(text, sizeof text, "\"%s\"", service_compression_name(on));
	if (body == NULL) {
		http_answer_text(request, 200, "application/json", text);
	} else if (http_admin_create(request, SERVICE_COMPRESS) != NULL) {
		request->admin->command.on = on;
		http_admin_start(request, strdup(text));
	}
}

void http_admin_ids(struct http_request *request)
{
	struct service_state state;
	struct clog_error err;
	char word[WORD_SIZE], window[SERVICE_IDS_TEXT_SIZE], text[SERVICE_IDS_TEXT_SIZE + 2];
	service_state(request->http->service, &state);
	uint64_t window_ms = state.id_window_ms;
	const char *const body = take_word(request, word);
	if (body != NULL && service_ids_parse(word, strlen(word), window_ms, &window_ms, &err) != 0) {
		http_answer_error(request, -EINVAL, err.text);
		return;
	}
	snprintf(text, sizeof text, "\"%s\"", service_ids_print(window_ms, window));
	if (body == NULL) {
		http_answer_text(request, 200, "application/json", text);
	} else if (http_admin_create(request, SERVICE_IDS) != NULL) {
		request->admin->command.window_ms = window_ms;
		http_admin_start(request, strdup(text));
	}
}
