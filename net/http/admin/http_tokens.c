/* http_tokens: what tokens there are; making one, whose text is told once; taking one away. */
#include "net/http/admin/admin.h"

#include "base/error/error.h"
#include "net/http/protocol/protocol.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <jansson.h>
#include <openssl/crypto.h>

#define LIFE_S_MAX (100u * 365u * 86400u)

/* Its time, in seconds since 1970; one without an end has none. */
/* Adds a token's fields to an open object. A damaged one, NULL here, lets nobody in, and can be taken away. */
static void add_token(struct json_out *json, const char *name, const struct auth_token *token)
{
	json_out_string(json, "name", name);
	json_out_array(json, "grants");
	for (unsigned action = 0; token != NULL && action < AUTH_ACTION_COUNT; action++)
		if (token->granted[action])
			json_out_string(json, NULL, auth_action_name((enum auth_action)action));
	json_out_end(json);
	if (token != NULL)
		json_out_signed(json, "created", (int64_t)token->created_s);
	if (token != NULL && token->until_s != 0)
		json_out_signed(json, "until", (int64_t)token->until_s);
}

void http_tokens_list(struct http_request *request)
{
	static struct service_setting settings[SERVICE_SETTINGS_MAX]; /* the loop's thread has it */
	const ssize_t count = http_admin_settings(request, AUTH_TOKEN_KEY, settings, SERVICE_SETTINGS_MAX);
	if (count < 0)
		return; /* it is answered */
	struct json_out json = json_out_begin();
	json_out_array(&json, "tokens");
	for (ssize_t i = 0; i < count; i++) {
		struct auth_token token;
		const char *name = settings[i].key + strlen(AUTH_TOKEN_KEY);
		const bool is_whole = auth_token_read(&token, name, settings[i].value, settings[i].size) == 0;
		json_out_object(&json, NULL);
		add_token(&json, name, is_whole ? &token : NULL);
		json_out_end(&json);
	}
	http_answer_json_with(request, 200, NULL, &json, "");
}

/* Finds the token of a name: 1, 0; or it is answered. */
static ssize_t find(struct http_request *request, const char *name, char key[SERVICE_KEY_SIZE])
{
	struct service_setting settings[SERVICE_SETTINGS_MAX];
	snprintf(key, SERVICE_KEY_SIZE, AUTH_TOKEN_KEY "%s", name);
	const ssize_t count = http_admin_settings(request, key, settings, SERVICE_SETTINGS_MAX);
	for (ssize_t i = 0; i < count; i++)
		if (strcmp(settings[i].key, key) == 0)
			return 1;
	return count < 0 ? count : 0;
}

static int read_grants(const json_t *list, struct auth_token *token, struct clog_error *err)
{
	char words[128] = "";
	size_t size = 0;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *word = json_string_value(json_array_get(list, i));
		size += (size_t)snprintf(words + size, sizeof words - size, "%s%s", i > 0 ? "," : "",
		                         word != NULL ? word : "?");
		if (size >= sizeof words)
			break;
	}
	return auth_grants_read(words, token->granted, err);
}

/* name, grants and, where it ends, seconds. The name is the JSON's. */
static int read_token(const json_t *json, struct auth_token *token, struct clog_error *err)
{
	json_t *grants = NULL;
	json_int_t seconds = 0;
	const char *name = NULL;
	if (json_unpack((json_t *)json, "{s:s, s:o, s?I !}", "name", &name, "grants", &grants, "seconds", &seconds) !=
	            0 ||
	    !json_is_array(grants) || seconds < 0 || seconds > LIFE_S_MAX ||
	    (json_object_get(json, "seconds") != NULL && seconds == 0))
		return clog_error_set(
			err, -EINVAL,
			"invalid body: expected {\"name\":\"NAME\",\"grants\":[\"produce\",...],\"seconds\":N}; omit "
			"\"seconds\" for a token that never expires");
	token->name = name;
	token->created_s = (uint64_t)time(NULL);
	token->until_s = seconds != 0 ? token->created_s + (uint64_t)seconds : 0;
	return read_grants(grants, token, err);
}

static void make(struct http_request *request, const struct auth_token *token)
{
	char text[AUTH_TOKEN_SIZE];
	struct clog_error err = {0};
	struct http_admin *admin = http_admin_create(request, SERVICE_SET);
	if (admin == NULL)
		return;
	const int rc = auth_token_create(token, text, admin->value, &err);
	if (rc != 0) {
		http_answer_error(request, rc, err.text);
		return;
	}
	const ssize_t found = find(request, token->name, admin->key);
	if (found < 0)
		return;
	if (found > 0) {
		http_answer_refusal(request, REFUSAL_TOKEN_EXISTS, NULL);
		return;
	}
	admin->command.set.key = admin->key;
	admin->command.set.value = admin->value;
	admin->command.set.size = strlen(admin->value);
	struct json_out json = json_out_begin();
	size_t size;
	add_token(&json, token->name, token);
	json_out_string(&json, "token", text);
	char *answer = json_out_finish(&json, "", &size);
	OPENSSL_cleanse(text, sizeof text);
	http_admin_start(request, answer);
}

void http_tokens_create(struct http_request *request)
{
	struct clog_error err = {0};
	struct auth_token token = {0};
	json_t *json = NULL;
	int rc = http_json_parse(request->body, request->body_size, &json, &err);
	if (rc == 0)
		rc = read_token(json, &token, &err);
	if (rc == 0)
		make(request, &token);
	else
		http_answer_error(request, rc, err.text);
	json_decref(json);
}

void http_tokens_remove(struct http_request *request)
{
	struct http_admin *admin = http_admin_create(request, SERVICE_SET);
	if (admin == NULL)
		return;
	const ssize_t found = find(request, request->target.name, admin->key);
	if (found < 0)
		return;
	if (found == 0) {
		http_answer_refusal(request, REFUSAL_NO_SUCH_TOKEN, NULL);
		return;
	}
	admin->command.set.key = admin->key;
	http_admin_start(request, strdup("{}"));
}
