/* http_keys: reads, lists and changes the keys of a log (service/keys.h).
 *
 * HTTP's conditions can list or exclude several ETags, but the service accepts only one expected version. So a
 * conditional change looks the key up, checks the conditions, and asks to change exactly that version. If another
 * writer got in between, it starts again. The first lookup is local, since the leader checks the version anyway; a
 * refusal always rests on a fresh lookup.
 *
 * A plain PUT is a blind append, which needs neither an index nor the right to read, so it cannot know whether the key
 * existed. With ?upsert=true it works like a conditional change, and answers 201 if it created the key. */
#include "net/http/records/records.h"

#include "base/error/error.h"
#include "net/http/protocol/http_gzip.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "service/keys.h"
#include "service/text/attribute_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define TAG_SIZE 64
#define ROW_SIZE 128u /* the estimated bytes per key; so a full page of a listing ends at about 125 KiB */

struct http_keys {
	struct service_key_change change;
	struct service_attributes attributes;
	unsigned tries; /* lookups of the key so far */
	char bytes[];   /* storage for the copies of the target's key, prefix and `to` */
};

/* ---- The request ---- */

static bool reads(const struct http_request *request)
{
	return request->method == HTTP_GET || request->method == HTTP_HEAD;
}

static bool lists(const struct http_request *request)
{
	return !http_route_has(request->target.route, "{key}");
}

static char *copy_to(struct service_bytes *bytes, char *room)
{
	if (bytes->data != NULL)
		bytes->data = memcpy(room, bytes->data, bytes->size);
	return room + bytes->size;
}

/* Reads a PUT's record attributes from its headers. It accepts the headers of a GET's answer unchanged. */
static int take_attributes(struct http_request *request, const struct http_lines *lines, struct clog_error *err)
{
	struct service_attributes *attributes = &request->keys->attributes;
	const struct service_bytes key = request->target.key;
	const char *range;
	if (http_parse_header(lines, "content-range", &range) != -ENOENT)
		return clog_error_set(err, -EINVAL,
		                      "Content-Range is not supported: PUT replaces the key's whole value");
	const int rc = http_attributes_take(lines, &request->attributes, &request->attributes_size, err);
	if (rc != 0)
		return rc;
	if (service_attributes_decode(attributes,
	                              (struct service_bytes){request->attributes, request->attributes_size}) != 0)
		return clog_error_set(err, -EINVAL, "the record's key, headers or timestamp are malformed");
	if (attributes->null)
		return clog_error_set(err, -EINVAL, "Clog-Null cannot be used with PUT; use DELETE to remove a key");
	if (attributes->key.data != NULL &&
	    (attributes->key.size != key.size || memcmp(attributes->key.data, key.data, key.size) != 0))
		return clog_error_set(err, -EINVAL, "the Clog-Key header does not match the key in the URL");
	return 0;
}

int http_keys_take(struct http_request *request, const struct http_lines *lines, struct clog_error *err)
{
	struct http_target *target = &request->target;
	if (!http_route_serves(target->route, request->method))
		return 0;
	/* The empty key needs ?name=, so that an unset variable in a script changes nothing. */
	if (!lists(request) && target->key.data == NULL)
		return clog_error_set(err, -EINVAL,
		                      "missing key name: use /keys/NAME or /keys/?name=NAME; to list the keys, GET "
		                      "/keys (no trailing slash)");
	if (request->method == HTTP_POST && target->to.data == NULL)
		return clog_error_set(err, -EINVAL,
		                      "missing query parameter 'to': use POST with ?to=NAME to rename a key, or PUT to "
		                      "set its value");
	if (request->expected != SERVICE_ANYWHERE)
		return clog_error_set(err, -EINVAL, "Clog-Expected-Offset cannot be used with keys; use If-Match");
	request->keys = calloc(1, sizeof *request->keys + target->key.size + target->prefix.size + target->to.size);
	if (request->keys == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	copy_to(&target->to, copy_to(&target->prefix, copy_to(&target->key, request->keys->bytes)));
	return request->method == HTTP_PUT ? take_attributes(request, lines, err) : 0;
}

/* ---- Answers ---- */

/* Builds a key's ETag. It has the log's and cluster's ids, because versions recur in a recreated or restored log. */
static const char *tag_of(const struct http_request *request, uint64_t version, bool json, char tag[TAG_SIZE])
{
	struct service_state state;
	service_state(request->http->service, &state);
	snprintf(tag, TAG_SIZE, "\"%" PRIu64 "-%" PRIu32 "-%" PRIx64 "%s\"", version, request->log, state.cluster,
	         json ? "-json" : "");
	return tag;
}

static void refuse(struct http_request *request, int status)
{
	if (status == -ENOENT)
		http_answer_refusal(request, REFUSAL_NO_SUCH_KEY, NULL);
	else
		http_answer_error(request, status, NULL);
}

/* Answers with the key's value. There is no Last-Modified, because a value may change twice within a second. */
static void tell_value(struct http_request *request)
{
	const struct service_record *record = &request->read.record;
	char tag[TAG_SIZE], time[SERVICE_TIME_TEXT_SIZE], headers[HTTP_RECORD_HEADERS_SIZE];
	service_time_print(record->time_ns, time);
	snprintf(headers, sizeof headers,
	         "ETag: %s\r\nCache-Control: private, no-cache\r\nVary: Accept, Authorization\r\n"
	         "Clog-Offset: %" PRIu64 "\r\nClog-Time: %s\r\nClog-Log-Id: %" PRIu32 "\r\n",
	         tag_of(request, record->offset, http_answer_wanted(request, "application/json"), tag), record->offset,
	         time, request->log);
	if (!http_answer_condition(request, &(struct http_state){.exists = true, .tag = tag}, headers))
		return;
	const int rc = http_record_send(request, record, request->read.data, headers);
	if (rc != 0)
		http_answer_error(request, rc, NULL);
}

/* ---- Listing ---- */

static uint32_t limit_of(const struct http_target *target)
{
	return target->has_limit ? (uint32_t)MIN(target->limit, HTTP_KEYS_PAGE_MAX) : HTTP_KEYS_PAGE_MAX;
}

/* Appends `before` and a key to the last JSON string. Percent-encoding makes the key safe in URLs and on terminals. */
static void add_name(struct json_out *json, const char *before, struct service_bytes name)
{
	enum { STEP = 256 };
	char text[3 * STEP + 1];
	json_out_more(json, before);
	for (uint32_t at = 0; at < name.size; at += STEP) {
		service_escape((struct service_bytes){(const char *)name.data + at, MIN(STEP, name.size - at)}, text,
		               sizeof text);
		json_out_more(json, text);
	}
}

static void print_next(struct json_out *json, const struct http_request *request, struct service_bytes last)
{
	const struct http_target *target = &request->target;
	char text[SERVICE_LOG_NAME_SIZE + 80];
	snprintf(text, sizeof text, "/v1/logs/%s/keys?id=%" PRIu32 "&limit=%" PRIu32 "%s", target->log, request->log,
	         limit_of(target), target->stale ? "&stale=true" : "");
	json_out_string(json, "next", text);
	if (target->has_cluster) {
		json_out_more(json, "&cluster=");
		json_out_more(json, http_digits(target->cluster, text));
	}
	if (target->prefix.size > 0)
		add_name(json, "&prefix=", target->prefix);
	add_name(json, "&after=", last);
}

static void tell_list(struct http_request *request)
{
	const struct service_read *read = &request->read;
	char tag[TAG_SIZE], time[SERVICE_TIME_TEXT_SIZE];
	struct service_key key = {0};
	uint32_t position = 0, count = 0;
	struct json_out json = json_out_begin();
	json_out_number(&json, "count", read->key_count);
	json_out_number(&json, "as_of", read->as_of);
	json_out_array(&json, "keys");
	for (; count < limit_of(&request->target) && service_keys_next(read, &position, &key); count++) {
		service_time_print(key.time_ns, time);
		json_out_object(&json, NULL);
		json_out_string(&json, "name", "");
		add_name(&json, "", key.name);
		json_out_number(&json, "version", key.version);
		json_out_number(&json, "size", key.size);
		json_out_string(&json, "time", time);
		json_out_string(&json, "etag", tag_of(request, key.version, false, tag));
		json_out_end(&json);
	}
	json_out_end(&json);
	if (count > 0 && (read->more || position < read->data_size))
		print_next(&json, request, key.name);
	http_answer_json(request, 200, NULL, &json);
}

void http_keys_tell(struct http_request *request)
{
	if (request->read.status != 0)
		refuse(request, http_status_of_lookup(request->read.status));
	else if (lists(request))
		tell_list(request);
	else
		tell_value(request);
}

/* ---- Changing ---- */

static void look_up(struct http_request *request);

static void tell_changed(struct http_request *request)
{
	const struct service_key_change *change = &request->keys->change;
	char tag[TAG_SIZE] = "", headers[TAG_SIZE + 96];
	/* Only a PUT gets an ETag. After a rename, it would describe the old name in the URL. */
	const bool tagged = change->action == SERVICE_KEY_PUT;
	snprintf(headers, sizeof headers, "%s%s%sClog-Offset: %" PRIu64 "\r\nClog-Log-Id: %" PRIu32 "\r\n",
	         tagged ? "ETag: " : "", tagged ? tag_of(request, change->offset, false, tag) : "",
	         tagged ? "\r\n" : "", change->offset, request->log);
	struct json_out json = json_out_begin();
	json_out_number(&json, "version", change->offset);
	http_answer_json(request, tagged && change->version == SERVICE_VERSION_NONE ? 201 : 200, headers, &json);
}

static void changed(struct service_key_change *change, void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	if (change->status == 0)
		tell_changed(request);
	else if (change->status == -EEXIST || change->status == -ENOENT)
		look_up(request);
	else
		refuse(request, change->status);
}

static void start_change(struct http_request *request, uint64_t version)
{
	struct service_key_change *change = &request->keys->change;
	*change = (struct service_key_change){.action = request->method == HTTP_PUT      ? SERVICE_KEY_PUT
	                                                : request->method == HTTP_DELETE ? SERVICE_KEY_REMOVE
	                                                                                 : SERVICE_KEY_RENAME,
	                                      .log = request->log,
	                                      .key = request->target.key,
	                                      .version = version,
	                                      .value = {request->body, (uint32_t)request->body_size},
	                                      .attributes = &request->keys->attributes,
	                                      .to = request->target.to,
	                                      .to_version = request->target.replace ? SERVICE_VERSION_ANY
	                                                                            : SERVICE_VERSION_NONE};
	request->pending = true;
	change->user = gate_user(&request->caller);
	const int rc = service_key_change(request->http->service, change, changed, request);
	if (rc < 0)
		change->status = rc;
	if (rc != SERVICE_PENDING)
		changed(change, request);
}

/* Whether If-Match and If-None-Match hold for this version of the key. Its raw and its JSON ETag both match. */
static bool holds(const struct http_request *request, uint64_t version)
{
	const bool exists = version != SERVICE_VERSION_NONE;
	char tag[TAG_SIZE], json_tag[TAG_SIZE];
	const struct http_state state = {.exists = exists,
	                                 .tag = exists ? tag_of(request, version, false, tag) : NULL,
	                                 .other_tag = exists ? tag_of(request, version, true, json_tag) : NULL};
	const struct http_condition condition = {.match = request->if_match, .none_match = request->if_none_match};
	return http_condition_judge(&condition, &state, false) == 0;
}

static void refuse_condition(struct http_request *request, uint64_t version)
{
	char tag[TAG_SIZE], headers[TAG_SIZE + 64], sentence[TAG_SIZE + 96];
	if (version == SERVICE_VERSION_NONE) {
		HTTP_ERROR(request, .refusal = REFUSAL_NO_SUCH_KEY, .sentence = "precondition failed: no such key",
		           .advice = "create it with If-None-Match: *", .status = 412);
		return;
	}
	snprintf(headers, sizeof headers, "ETag: %s\r\nClog-Offset: %" PRIu64 "\r\n",
	         tag_of(request, version, false, tag), version);
	snprintf(sentence, sizeof sentence, "precondition failed: the key exists and its ETag is %s", tag);
	HTTP_ERROR(request, .refusal = REFUSAL_VERSION_MISMATCH, .sentence = sentence, .headers = headers);
}

/* Starts the change if the key's looked-up version allows it. Before refusing, it checks with a fresh lookup. */
static void judge(struct http_request *request, uint64_t version, uint32_t size)
{
	struct http_keys *keys = request->keys;
	const bool renames = request->method == HTTP_POST, missing = renames && version == SERVICE_VERSION_NONE;
	const bool fresh = keys->tries++ > 0;
	if (missing || !holds(request, version)) {
		if (!fresh)
			look_up(request);
		else if (missing)
			refuse(request, -ENOENT);
		else
			refuse_condition(request, version);
	} else if (!request->target.replace && keys->change.status == -EEXIST && keys->change.version == version) {
		/* The old key has not changed, so -EEXIST must have been about the new name. */
		http_answer_refusal(request, REFUSAL_KEY_EXISTS, NULL);
	} else if (keys->tries >= SERVICE_KEY_TRIES_MAX) {
		static const struct pool_rule rule = {
			"key_retries", "cannot change the key: too many conflicts with concurrent writers", -EAGAIN};
		const struct pool_user user = gate_user(&request->caller);
		http_answer_error(request, pool_refuse_fixed(&rule, &user), NULL);
	} else if (renames && !http_request_count(request, size)) {
		http_answer_error(request, -EAGAIN, NULL);
	} else {
		start_change(request, version);
	}
}

static void looked_up(struct service_read *read, void *arg)
{
	struct http_request *request = arg;
	const struct service_record record = read->record;
	const int status = read->status;
	service_read_end(request->http->service, read);
	if (!http_request_answered(request))
		return;
	if (status == 0 || status == -ENOENT) {
		judge(request, status == 0 ? record.offset : SERVICE_VERSION_NONE, record.size);
	} else if (status == -EMEDIUMTYPE && request->keys->tries++ == 0) {
		look_up(request); /* ask the leader: this member may not know yet that the log is compacted */
	} else {
		refuse(request, http_status_of_lookup(status));
	}
}

static void look_up(struct http_request *request)
{
	request->read = (struct service_read){.kind = SERVICE_KEY_STAT,
	                                      .log = request->log,
	                                      .key = request->target.key,
	                                      .fresh = request->keys->tries > 0};
	request->read.user = gate_user(&request->caller);
	const int rc = service_read(request->http->service, &request->read, looked_up, request);
	request->pending = rc >= 0;
	if (rc == SERVICE_DONE)
		looked_up(&request->read, request);
	else if (rc < 0)
		refuse(request, rc);
}

/* Replaces the request's gzipped body with its contents. Returns false after answering with an error. */
static bool unpack(struct http_request *request)
{
	struct buffer plain = {0};
	struct clog_error err = {0};
	int rc = http_gzip_unpack(request->body, request->body_size, request->body_max, &plain, &err);
	if (rc == 0 && !http_request_count(request, plain.capacity))
		rc = -EAGAIN;
	if (rc != 0) {
		buffer_finish(&plain);
		http_answer_error(request, rc, rc != -EAGAIN ? err.text : NULL);
		return false;
	}
	free(request->body);
	request->body = plain.data;
	request->body_size = plain.size;
	return true;
}

static void run_change(struct http_request *request)
{
	const struct service_bytes key = request->target.key, to = request->target.to;
	const bool renames = request->method == HTTP_POST;
	const bool looks = renames || request->target.upsert || request->if_match[0] != '\0' ||
	                   request->if_none_match[0] != '\0';
	if (looks && !http_allow(request, AUTH_READ))
		return;
	if (request->method != HTTP_PUT && request->body_size > 0)
		http_answer_error(request, -EINVAL, "this request must not have a body");
	else if (renames && key.size == to.size && memcmp(key.data, to.data, key.size) == 0)
		http_answer_error(request, -EINVAL, "cannot rename the key: the new name is the same as the old one");
	else if (request->encoding == HTTP_GZIP && request->body_size > 0 && !unpack(request))
		return;
	else if (looks)
		look_up(request);
	else
		start_change(request, SERVICE_VERSION_ANY);
}

void http_keys_run(struct http_request *request)
{
	const struct http_target *target = &request->target;
	if (!reads(request)) {
		run_change(request);
		return;
	}
	if (target->stale)
		request->freshness = SERVICE_UNCONFIRMED;
	request->read = (struct service_read){.kind = lists(request) ? SERVICE_KEYS : SERVICE_KEY,
	                                      .log = request->log,
	                                      .key = target->key,
	                                      .prefix = target->prefix,
	                                      .size = ROW_SIZE * limit_of(target),
	                                      .fresh = !target->stale};
	http_record_read(request);
}
