/* send: takes batches of spans from the queue and posts them, one at a time, with libcurl on the event loop. */
#include "base/trace/private.h"

#include "base/error/error.h"
#include "base/fileset/fileset.h"
#include "base/observe/limit.h"
#include "base/observe/observe.h"
#include "base/trace/libcurl.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>
#include <uv.h>

#define ANSWER_SIZE 4096u  /* the most bytes of the collector's response that are parsed */
#define INSTANCE_SIZE 128u /* bytes of this process's name, its NUL included */
#define WAIT_MS 1000u      /* the wait before the first retry; it doubles with each failure */
#define WAIT_MAX_MS 16000u /* the longest wait before a retry */
#define TELL_MS 60000u     /* the least interval between events about lost spans */
#define LOOK_MS 1000u      /* the interval between checks of the TLS files for changes */
#define FILE_COUNT 3u      /* the collector's CA, and our client certificate and key */

static struct {
	uv_loop_t *loop;
	const struct trace_settings *settings;
	char instance[INSTANCE_SIZE];
	CURLM *multi;
	CURL *easy;
	struct curl_slist *headers;
	X509_STORE *authorities; /* the system's CAs; NULL if a CA file is configured, or without TLS */
	struct fileset_watch files[FILE_COUNT];
	uv_timer_t look;     /* checks `files` for changes */
	uv_timer_t curl;     /* runs libcurl's timeouts */
	uv_timer_t timer;    /* starts the next batch, or the next retry */
	struct encoded body; /* the request for the current batch; its bytes are NULL between batches */
	size_t count;        /* spans in the current batch */
	uint64_t begun_ms;
	uint32_t wait_ms;
	bool posted; /* libcurl is sending the current batch */
	bool stopping;
	uint64_t stop_ms;                /* while stopping: the deadline for sending the remaining spans */
	struct observe_limit lost_limit; /* limits how often the event spans_lost is written */
	char error[CURL_ERROR_SIZE];
	unsigned char answer[ANSWER_SIZE];
	size_t answer_size;
} sender;

static void on_timer(uv_timer_t *timer);
static void take_results(void);

/* ---- libcurl on the loop ---- */

static void on_closed(uv_handle_t *handle)
{
	free(handle);
}

static void on_socket(uv_poll_t *poll, int status, int events)
{
	int running;
	uv_os_fd_t socket = -1;
	uv_fileno((uv_handle_t *)poll, &socket);
	const int flags = status < 0 ? CURL_CSELECT_ERR
	                             : (events & UV_READABLE ? CURL_CSELECT_IN : 0) |
	                                       (events & UV_WRITABLE ? CURL_CSELECT_OUT : 0);
	libcurl.multi_socket_action(sender.multi, socket, flags, &running);
	take_results();
}

static int watch_socket(CURL *easy, curl_socket_t socket, int what, void *arg, void *known)
{
	uv_poll_t *poll = known;
	if (what == CURL_POLL_REMOVE) {
		if (poll != NULL)
			uv_close((uv_handle_t *)poll, on_closed);
		libcurl.multi_assign(sender.multi, socket, NULL);
		return 0;
	}
	if (poll == NULL) {
		poll = malloc(sizeof *poll);
		if (poll == NULL || uv_poll_init_socket(sender.loop, poll, socket) != 0) {
			free(poll);
			return -1;
		}
		libcurl.multi_assign(sender.multi, socket, poll);
	}
	return uv_poll_start(poll, (what & CURL_POLL_IN ? UV_READABLE : 0) | (what & CURL_POLL_OUT ? UV_WRITABLE : 0),
	                     on_socket);
}

static void on_curl_timer(uv_timer_t *timer)
{
	int running;
	libcurl.multi_socket_action(sender.multi, CURL_SOCKET_TIMEOUT, 0, &running);
	take_results();
}

static int set_timer(CURLM *multi, long timeout_ms, void *arg)
{
	if (timeout_ms < 0)
		return uv_timer_stop(&sender.curl);
	uv_update_time(sender.loop);
	return uv_timer_start(&sender.curl, on_curl_timer, (uint64_t)timeout_ms, 0);
}

static size_t take_answer(char *data, size_t one, size_t size, void *arg)
{
	const size_t room = ANSWER_SIZE - sender.answer_size, taken = size < room ? size : room;
	memcpy(sender.answer + sender.answer_size, data, taken);
	sender.answer_size += taken;
	return size;
}

/* ---- Stopping ---- */

static void finish(void)
{
	if (sender.posted)
		libcurl.multi_remove_handle(sender.multi, sender.easy);
	if (sender.body.bytes != NULL)
		queue_lose(sender.count);
	free(sender.body.bytes);
	queue_close();
	libcurl.easy_cleanup(sender.easy);
	libcurl.multi_cleanup(sender.multi);
	libcurl.slist_free_all(sender.headers);
	X509_STORE_free(sender.authorities);
	libcurl.global_cleanup();
	for (size_t i = 0; i < FILE_COUNT; i++)
		fileset_unwatch(&sender.files[i]);
	uv_close((uv_handle_t *)&sender.look, NULL);
	uv_close((uv_handle_t *)&sender.curl, NULL);
	uv_close((uv_handle_t *)&sender.timer, NULL);
	sender.multi = NULL;
	sender.settings = NULL;
}

void trace_stop(void)
{
	if (sender.settings == NULL)
		return;
	context_sample(&(struct sampler){0});
	uv_update_time(sender.loop);
	sender.stopping = true;
	sender.stop_ms = uv_now(sender.loop) + TRACE_STOP_MS;
	/* A running request gets TRACE_STOP_MS to finish. Otherwise send the waiting spans at once. */
	uv_timer_start(&sender.timer, on_timer, sender.posted ? TRACE_STOP_MS : 0, 0);
}

/* ---- Batches ---- */

static void start_timer(uint64_t wait_ms)
{
	uv_timer_start(&sender.timer, on_timer, sender.stopping ? 0 : wait_ms, 0);
}

static void on_queue(void *arg, bool full)
{
	if (sender.body.bytes == NULL)
		start_timer(full ? 0 : sender.settings->delay_ms);
}

/* Frees the current batch, and schedules the next one. */
static void end_batch(void)
{
	free(sender.body.bytes);
	sender.body = (struct encoded){0};
	if (sender.stopping || queue_count() >= sender.settings->batch_max)
		start_timer(0);
	else if (queue_count() > 0)
		start_timer(sender.settings->delay_ms);
}

static void lose(size_t count, const char *reason)
{
	queue_lose(count);
	if (!observe_limit_allows(&sender.lost_limit, uv_now(sender.loop), TELL_MS))
		return;
	observe_event(OBSERVE_WARNING, "spans_lost", OBSERVE_TEXT("url", sender.settings->url),
	              OBSERVE_TEXT("reason", reason), OBSERVE_NUMBER("spans", count));
}

static bool make_batch(void)
{
	struct encoded *const spans = calloc(sender.settings->batch_max, sizeof *spans);
	if (spans == NULL)
		return false;
	sender.count = queue_take(spans, sender.settings->batch_max);
	const bool made = body_encode(sender.settings, sender.instance, spans, sender.count, &sender.body);
	for (size_t i = 0; i < sender.count; i++)
		free(spans[i].bytes);
	free(spans);
	if (!made)
		queue_lose(sender.count);
	sender.begun_ms = uv_now(sender.loop);
	sender.wait_ms = WAIT_MS;
	return made;
}

static void post(void)
{
	uint64_t timeout_ms = sender.settings->timeout_ms;
	if (sender.stopping && timeout_ms > sender.stop_ms - uv_now(sender.loop))
		timeout_ms = sender.stop_ms - uv_now(sender.loop);
	sender.answer_size = 0;
	sender.error[0] = '\0';
	libcurl.easy_setopt(sender.easy, CURLOPT_POSTFIELDS, sender.body.bytes);
	libcurl.easy_setopt(sender.easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)sender.body.size);
	libcurl.easy_setopt(sender.easy, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
	sender.posted = libcurl.multi_add_handle(sender.multi, sender.easy) == CURLM_OK;
	if (!sender.posted) {
		lose(sender.count, "out of memory");
		end_batch();
	}
}

static void on_timer(uv_timer_t *timer)
{
	const bool idle = sender.body.bytes == NULL && queue_count() == 0;
	if (sender.stopping && (idle || sender.posted || uv_now(sender.loop) >= sender.stop_ms)) {
		finish();
		return;
	}
	if (sender.body.bytes != NULL || (queue_count() > 0 && make_batch()))
		post();
	else if (queue_count() > 0)
		start_timer(WAIT_MS);
}

/* Reports the spans that the collector rejected in a partial success, with its reason. */
static void take_rejected(void)
{
	Otlp__Answer *const answer = otlp__answer__unpack(NULL, sender.answer_size, sender.answer);
	if (answer == NULL)
		return;
	const Otlp__Rejected *const rejected = answer->rejected;
	if (rejected != NULL && rejected->spans > 0 && (uint64_t)rejected->spans <= sender.count)
		lose((size_t)rejected->spans, rejected->reason);
	otlp__answer__free_unpacked(answer, NULL);
}

/* Retries a batch after a temporary failure, until its export timeout. Otherwise counts its spans as lost. */
static void take_failure(CURLcode result, long status)
{
	const bool passes = result != CURLE_OK || status == 429 || status == 502 || status == 503 || status == 504;
	curl_off_t after_s = 0;
	char reason[CURL_ERROR_SIZE + 64];
	libcurl.easy_getinfo(sender.easy, CURLINFO_RETRY_AFTER, &after_s);
	/* Add jitter, so that members do not all retry at the same time. */
	const uint64_t drawn_ms = sender.wait_ms / 2 + uv_hrtime() % sender.wait_ms;
	const uint64_t told_s = after_s < TRACE_TIME_MAX_MS ? (uint64_t)after_s : TRACE_TIME_MAX_MS;
	const uint64_t wait_ms = after_s > 0 ? 1000 * told_s : drawn_ms;
	if (passes && !sender.stopping &&
	    uv_now(sender.loop) + wait_ms < sender.begun_ms + sender.settings->export_ms) {
		sender.wait_ms = sender.wait_ms * 2 < WAIT_MAX_MS ? sender.wait_ms * 2 : WAIT_MAX_MS;
		start_timer(wait_ms);
		return;
	}
	if (result == CURLE_OK)
		snprintf(reason, sizeof reason, "the trace collector returned HTTP status %ld", status);
	else
		snprintf(reason, sizeof reason, "%s",
		         sender.error[0] != '\0' ? sender.error : libcurl.easy_strerror(result));
	lose(sender.count, reason);
	end_batch();
}

static void take_results(void)
{
	int left;
	for (CURLMsg *message;
	     sender.multi != NULL && (message = libcurl.multi_info_read(sender.multi, &left)) != NULL;) {
		const CURLcode result = message->data.result;
		long status = 0;
		if (message->msg != CURLMSG_DONE)
			continue;
		libcurl.easy_getinfo(sender.easy, CURLINFO_RESPONSE_CODE, &status);
		libcurl.multi_remove_handle(sender.multi, sender.easy);
		sender.posted = false;
		if (result != CURLE_OK || status < 200 || status > 299) {
			take_failure(result, status);
			continue;
		}
		take_rejected();
		end_batch();
	}
}

/* ---- Starting ---- */

static bool add_header(const char *name, const char *value)
{
	char line[TRACE_VALUES_SIZE + 4];
	snprintf(line, sizeof line, "%s: %s", name, value);
	struct curl_slist *const longer = libcurl.slist_append(sender.headers, line);
	sender.headers = longer != NULL ? longer : sender.headers;
	return longer != NULL;
}

static CURLcode use_authorities(CURL *easy, void *context, void *arg)
{
	SSL_CTX_set1_cert_store(context, sender.authorities);
	return CURLE_OK;
}

/* Loads the system's CAs once, before the loop runs: libcurl would spend tens of milliseconds on them for each
 * connection. If their file is missing, connections to the collector fail, and report that. */
static bool load_authorities(void)
{
	const char *const path = libcurl.version_info(CURLVERSION_NOW)->cainfo;
	sender.authorities = X509_STORE_new();
	if (sender.authorities == NULL)
		return false;
	X509_STORE_set_flags(sender.authorities, X509_V_FLAG_PARTIAL_CHAIN); /* as in libcurl's own store */
	if (path != NULL)
		X509_STORE_load_file(sender.authorities, path);
	ERR_clear_error();
	return libcurl.easy_setopt(sender.easy, CURLOPT_SSL_CTX_FUNCTION, use_authorities) == CURLE_OK;
}

/* Gives libcurl a copy of a TLS file. Given a path, it would read the file on the loop for each connection. */
static void take_file(void *arg, const struct fileset *set)
{
	static const CURLoption options[FILE_COUNT] = {CURLOPT_CAINFO_BLOB, CURLOPT_SSLCERT_BLOB, CURLOPT_SSLKEY_BLOB};
	struct fileset_watch *const watch = arg;
	const struct fileset_file *file;
	if (sender.posted)
		watch->stamp = 0; /* libcurl is using the old copy, so make the next check deliver the file again */
	else if (fileset_find(set, "", &file) == 0)
		libcurl.easy_setopt(sender.easy, options[watch - sender.files],
		                    &(struct curl_blob){(void *)file->text, file->size, CURL_BLOB_COPY});
}

static void look_at_files(uv_timer_t *timer)
{
	for (size_t i = 0; i < FILE_COUNT; i++)
		fileset_look(&sender.files[i], false);
}

static void watch_files(const struct trace_settings *settings)
{
	const char *const paths[FILE_COUNT] = {settings->certificate, settings->client_certificate,
	                                       settings->client_key};
	for (size_t i = 0; i < FILE_COUNT; i++) {
		sender.files[i] = (struct fileset_watch){paths[i][0] != '\0' ? paths[i] : NULL, "", take_file,
		                                         &sender.files[i]};
		fileset_load(&sender.files[i]);
	}
	uv_timer_start(&sender.look, look_at_files, LOOK_MS, LOOK_MS);
	uv_unref((uv_handle_t *)&sender.look);
}

static bool set_options(const struct trace_settings *settings)
{
	CURL *const easy = sender.easy;
	bool right = add_header("Content-Type", "application/x-protobuf") && add_header("Expect", "");
	for (size_t i = 0; i < settings->headers.count; i++)
		right = right && add_header(settings->headers.all[i].name, settings->headers.all[i].value);
	right = right && libcurl.easy_setopt(easy, CURLOPT_URL, settings->url) == CURLE_OK &&
	        libcurl.easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https") == CURLE_OK &&
	        libcurl.easy_setopt(easy, CURLOPT_USERAGENT, "clogd/" CLOG_VERSION) == CURLE_OK &&
	        libcurl.easy_setopt(easy, CURLOPT_PROXY, "") == CURLE_OK;
	if (settings->certificate[0] == '\0' && strncasecmp(settings->url, "https", 5) == 0)
		right = right && load_authorities();
	watch_files(settings);
	libcurl.easy_setopt(easy, CURLOPT_CAINFO, NULL);
	libcurl.easy_setopt(easy, CURLOPT_CAPATH, NULL); /* on Debian this folder repeats the same CAs */
	libcurl.easy_setopt(easy, CURLOPT_HTTPHEADER, sender.headers);
	libcurl.easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	libcurl.easy_setopt(easy, CURLOPT_ERRORBUFFER, sender.error);
	libcurl.easy_setopt(easy, CURLOPT_WRITEFUNCTION, take_answer);
	libcurl.easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
	/* Do not wait for libcurl's resolver thread when a request ends before its DNS lookup does. */
	libcurl.easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
	libcurl.multi_setopt(sender.multi, CURLMOPT_SOCKETFUNCTION, watch_socket);
	libcurl.multi_setopt(sender.multi, CURLMOPT_TIMERFUNCTION, set_timer);
	return right;
}

int trace_check(const struct trace_settings *settings, struct clog_error *err)
{
	const char *const paths[] = {settings->certificate, settings->client_certificate, settings->client_key};
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
		const struct fileset_file *file;
		struct fileset set;
		if (paths[i][0] == '\0')
			continue;
		fileset_read(&set, paths[i], "");
		const int rc = fileset_find(&set, "", &file);
		fileset_finish(&set);
		if (rc != 0 && rc != -EINVAL)
			return clog_error_set(err, rc, "%s: cannot read this TLS file for the trace collector: %s",
			                      paths[i], fileset_reason(rc));
	}
	return libcurl_load(err);
}

int trace_start(struct uv_loop_s *loop, const struct trace_settings *settings, const char *instance,
                struct clog_error *err)
{
	int rc = trace_check(settings, err);
	if (rc != 0)
		return rc;
	rc = queue_open(settings->queue_max, settings->batch_max, on_queue, NULL);
	if (rc != 0)
		return clog_error_set(err, rc, "out of memory");
	libcurl.global_init(CURL_GLOBAL_DEFAULT);
	sender.loop = loop;
	sender.settings = settings;
	snprintf(sender.instance, sizeof sender.instance, "%s", instance);
	uv_timer_init(loop, &sender.look);
	uv_timer_init(loop, &sender.curl);
	uv_timer_init(loop, &sender.timer);
	sender.multi = libcurl.multi_init();
	sender.easy = libcurl.easy_init();
	if (sender.multi == NULL || sender.easy == NULL || !set_options(settings)) {
		finish();
		return clog_error_set(err, -ENOMEM, "cannot set up libcurl to send spans to %s", settings->url);
	}
	context_sample(&(struct sampler){.on = true, .parent_based = settings->parent_based, .share = settings->share});
	return 0;
}
