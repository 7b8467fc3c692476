#include "cmd/tool/remote.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/target.h"
#include "service/keys.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NOTICE_MS 600u /* after which it says that nothing listens yet */
#define AGAIN_MS 50u   /* between attempts */

static char log_name[SERVICE_LOG_NAME_SIZE];
static bool quiet; /* clog has said that it waits, or has reached a server before */

const char *remote_log_name(void)
{
	return log_name;
}

static void say_waiting(const struct target *target, const char *cause)
{
	struct clog_error notice;
	quiet = true;
	if (target->waits)
		clog_error_set(&notice, 0, "waiting for a server: %s", cause);
	else
		clog_error_set(&notice, 0, "waiting up to %u seconds for a server: %s", CLIENT_DEADLINE_MS / 1000,
		               cause);
	clog_say(&notice);
}

static void take_ready(void *arg, int status, const struct clog_error *cause)
{
	struct remote *const remote = arg;
	remote->awaited--;
	if (status == 0 || remote->status != 0 || remote->err == NULL)
		return;
	remote->status = status;
	*remote->err = *cause;
	remote->err->code = status;
}

static void take_closed(void *arg)
{
	struct remote *const remote = arg;
	remote->open--;
}

static int open_clients(struct remote *remote, const struct target *target, size_t count, struct clog_error *err)
{
	const struct client_options options = {.servers = target->servers,
	                                       .tls_folder = target->tls_folder,
	                                       .token_file = target->token_file,
	                                       .log = target->log,
	                                       .all_logs = target->all_logs,
	                                       .with_mounts = target->with_mounts,
	                                       .with_notes = target->with_notes,
	                                       .pace = target->pace,
	                                       .impatient = !target->patient,
	                                       .accepts_stray = target->accepts_stray,
	                                       .waits_for_space = target->waits,
	                                       .traceparent = getenv("TRACEPARENT")};
	for (; remote->count < count; remote->count++) {
		const int status = client_open(&remote->clients[remote->count], &remote->loop, &options, err);
		if (status != 0)
			return status;
		remote->open++;
	}
	for (size_t i = 0; i < count; i++) {
		remote->awaited++;
		client_ready(remote->clients[i], take_ready, remote);
	}
	early_begin(remote, target);
	for (const uint64_t begin_ms = uv_now(&remote->loop); remote->awaited > 0;) {
		const char *const cause = client_sentence(remote->clients[0]);
		if (!quiet && !target->patient && uv_now(&remote->loop) >= begin_ms + NOTICE_MS && cause[0] != '\0' &&
		    output_errors_are_for_people())
			say_waiting(target, cause);
		if (target->gives_up != NULL && target->gives_up())
			return -ECANCELED;
		if (target->goes_without_ms != 0 && uv_now(&remote->loop) >= begin_ms + target->goes_without_ms) {
			remote->err = NULL; /* the clients go on connecting */
			break;
		}
		uv_run(&remote->loop, UV_RUN_ONCE);
	}
	return remote->status;
}

/* The client's server may not have heard of the log yet. */
static int find_log(struct remote *remote, struct client *client, const char *name, uint32_t *id,
                    struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_FIND_LOG, .name = name};
	struct service_log log;
	remote->service = client_service(client);
	if (name == NULL)
		return 0;
	if (service_log_find(remote->service, name, &log) == 0) {
		*id = log.id;
		return 0;
	}
	const int status = remote_command(remote, &command);
	*id = (uint32_t)command.id;
	if (status == -ENOENT)
		return clog_error_as(err, REFUSAL_NO_SUCH_LOG, "no such log '%s'", name);
	if (status != 0) {
		char what[CLOG_ERROR_TEXT_SIZE];
		snprintf(what, sizeof what, "cannot look up the log '%s'", name);
		remote_fail(remote, status, what, err);
	}
	return status;
}

int remote_find_log(struct remote *remote, const char *name, uint32_t *id, struct clog_error *err)
{
	return find_log(remote, remote->clients[0], name, id, err) == 0 ? CLOG_OK : CLOG_FAILED;
}

static int open_once(struct remote *remote, const struct target *target, size_t count, struct clog_error *err)
{
	*remote = (struct remote){.err = err};
	int status = uv_loop_init(&remote->loop);
	if (status != 0) {
		clog_error_set(err, status, "cannot create the event loop: %s", uv_strerror(status));
		return CLOG_FAILED;
	}
	output_ignore_sigpipe();
	status = open_clients(remote, target, count, err);
	for (size_t i = count; status == 0 && i-- > 0;) /* the first client's service is the one that stays */
		status = find_log(remote, remote->clients[i], target->log, &remote->log, err);
	if (status == 0)
		return CLOG_OK;
	remote_close(remote);
	return status == -EINVAL ? CLOG_USAGE : CLOG_FAILED;
}

/* Members that run side by side can stand in for each other only if they are of one cluster. One that has none yet does not count,
 * nor does a stray one. */
static int check_one_cluster(struct remote *remote, const char *servers, struct clog_error *err)
{
	char list[NEARBY_SERVERS_SIZE];
	uint64_t cluster = 0;
	snprintf(list, sizeof list, "%s", servers);
	for (char *rest = list, *server; (server = strsep(&rest, ",")) != NULL;) {
		struct service_state state;
		const struct target one = {.servers = server, .pace = CLIENT_QUIET, .accepts_stray = true};
		const int status = open_once(remote, &one, 1, err);
		if (status != CLOG_OK)
			return status;
		service_state(remote->service, &state);
		remote_close(remote);
		if (cluster != 0 && state.cluster != 0 && state.cluster != cluster) {
			clog_error_set(
				err, -ENOTUNIQ,
				"members of several clusters are running on this machine; choose one with --server: %s",
				servers);
			return CLOG_FAILED;
		}
		cluster = state.cluster != 0 ? state.cluster : cluster;
	}
	return CLOG_OK;
}

static int search_and_open(struct remote *remote, const struct target *target, size_t count, struct clog_error *err)
{
	char servers[NEARBY_SERVERS_SIZE];
	struct target found = *target;
	found.servers = servers;
	const unsigned members = nearby_servers(servers);
	if (members == 0) {
		*remote = (struct remote){.status = -ECONNREFUSED};
		return CLOG_FAILED;
	}
	int status = members > 1 ? check_one_cluster(remote, servers, err) : CLOG_OK;
	if (status == CLOG_OK)
		status = open_once(remote, &found, count, err);
	memcpy(remote->found, servers, strlen(servers) + 1);
	return status;
}

static void explain_absence(const struct target *target, struct clog_error *err)
{
	if (target->search) {
		*err = (struct clog_error){0};
		nearby_explain(err);
	} else if (strchr(target->servers, ',') != NULL) {
		*err = (struct clog_error){0};
		clog_error_set(err, -ECONNREFUSED, "%s: every server refused the connection", target->servers);
		err->refusal = REFUSAL_CONNECTION_REFUSED;
	}
}

bool remote_may_connect(const struct remote *remote)
{
	return remote->status != 0 && remote->status != -EACCES && remote->status != -EPROTO;
}

int remote_open(struct remote *remote, const struct target *target, size_t count, struct clog_error *err)
{
	snprintf(log_name, sizeof log_name, "%s", target->log != NULL ? target->log : "");
	assert(count > 0 && count <= REMOTE_CLIENTS_MAX);
	for (const uint64_t begin_ns = uv_hrtime();; uv_sleep(AGAIN_MS)) {
		const uint64_t waited_ms = (uv_hrtime() - begin_ns) / 1000000;
		const int status = (target->search ? search_and_open : open_once)(remote, target, count, err);
		quiet = quiet || status == CLOG_OK;
		const bool is_absent = remote->status == -ECONNREFUSED;
		const bool lacks_leader = status != CLOG_OK && err->code == -EHOSTUNREACH; /* to look up the log */
		if (!is_absent && !(target->waits && (lacks_leader || remote_may_connect(remote))))
			return status;
		const bool gives_up = waited_ms >= CLIENT_DEADLINE_MS && !target->waits;
		const bool says = waited_ms >= NOTICE_MS && !quiet;
		if (is_absent && (gives_up || says))
			explain_absence(target, err);
		if (gives_up)
			return CLOG_FAILED;
		if (says)
			say_waiting(target, err->text);
		*err = (struct clog_error){0};
	}
}

void remote_wait(struct remote *remote, const bool *done)
{
	while (!*done)
		uv_run(&remote->loop, UV_RUN_ONCE);
}

static void take_handle_closed(uv_handle_t *handle)
{
	*(bool *)handle->data = true;
}

void remote_close_handle(struct remote *remote, uv_handle_t *handle)
{
	bool closed = false;
	handle->data = &closed;
	uv_close(handle, take_handle_closed);
	remote_wait(remote, &closed);
}

void remote_close(struct remote *remote)
{
	early_finish(remote);
	for (size_t i = 0; i < remote->count; i++)
		client_close(remote->clients[i], take_closed, remote);
	while (remote->open > 0)
		uv_run(&remote->loop, UV_RUN_ONCE);
	uv_run(&remote->loop, UV_RUN_DEFAULT);
	const int left = uv_loop_close(&remote->loop);
	assert(left == 0);
	(void)left;
}

static void take_answer(struct service_command *command, void *arg)
{
	(void)command;
	*(bool *)arg = true;
}

int remote_command(struct remote *remote, struct service_command *command)
{
	struct clog_error cause = {0};
	bool done = false;
	if (early_command(remote, command))
		return command->status;
	uv_update_time(&remote->loop);
	command->cause = &cause;
	const int status = service_command(remote->service, command, take_answer, &done);
	if (status == 0)
		remote_wait(remote, &done);
	command->cause = NULL;
	client_recall(remote->clients[0], &cause);
	return status != 0 ? status : command->status;
}

struct service_log remote_log(const struct remote *remote)
{
	struct service_log log;
	return service_log(remote->service, remote->log, &log) == 0 ? log : (struct service_log){0};
}

bool remote_may_reach_leader(const struct remote *remote, const struct target *target)
{
	struct service_state state;
	service_state(remote->service, &state);
	return state.leader != 0 || strchr(target->servers, ',') != NULL; /* the first to answer may be cut off */
}

uint64_t remote_end(struct remote *remote, const struct target *target)
{
	struct service_command command = {.kind = SERVICE_END, .log = remote->log};
	const bool is_told = remote_may_reach_leader(remote, target) && remote_command(remote, &command) == 0;
	return is_told ? command.next_offset : remote_log(remote).next_offset;
}

bool remote_withholds_log(struct remote *remote)
{
	uv_update_time(&remote->loop);
	while (remote->log == SERVICE_DEFAULT_LOG && client_probe(remote->clients[0]))
		uv_run(&remote->loop, UV_RUN_ONCE);
	return service_withholds_log(remote->service, remote->log);
}

int remote_check_log(struct remote *remote, struct clog_error *err)
{
	struct service_command end = {.kind = SERVICE_END, .log = remote->log};
	const int status = remote_withholds_log(remote) ? remote_command(remote, &end) : 0;
	return status == 0 ? CLOG_OK : remote_fail(remote, status, "cannot read the log", err);
}

void remote_say_withheld(const struct remote *remote, enum service_withheld part)
{
	if (service_withholds(remote->service, part))
		fprintf(stderr, "clog: %s\n", service_withheld_sentence(part));
}

bool remote_replaced(const struct remote *remote)
{
	return client_replaced(remote->clients[0]);
}

struct listing {
	struct remote *remote;
	uint32_t page;
	int status;
	bool done;
};

static void take_page(void *arg, int status, const struct service_log *logs, size_t count, uint32_t next_page)
{
	struct listing *const listing = arg;
	if (count > 0 && logs[0].id == SERVICE_DEFAULT_LOG)
		listing->remote->listed = logs[0];
	listing->page = next_page;
	listing->status = status;
	listing->done = true;
}

int remote_list(struct remote *remote, struct clog_error *err)
{
	struct listing listing = {.remote = remote};
	uv_update_time(&remote->loop);
	do {
		listing.done = false;
		listing.status = client_logs(remote->clients[0], listing.page, take_page, &listing);
		if (listing.status == 0)
			remote_wait(remote, &listing.done);
	} while (listing.status == 0 && listing.page != 0);
	return listing.status == 0 ? CLOG_OK : remote_fail(remote, listing.status, "cannot list the logs", err);
}

int remote_reader(struct remote *remote, const char *name, struct service_reader *reader, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_FIND_READERS, .log = remote->log};
	const int status = remote_command(remote, &command);
	if (status != 0)
		return remote_fail(remote, status, "cannot list the readers", err);
	if (name == NULL || service_reader_find(remote->service, remote->log, name, reader) == 0)
		return CLOG_OK;
	clog_error_set(err, -ENOENT,
	               "the log '%s' has no reader '%s'; name it as LOG/NAME from 'clog reader list --all', or create "
	               "it with 'clog reader create'",
	               remote_log(remote).name, name);
	return CLOG_FAILED;
}

static void take_read(struct service_read *read, void *arg)
{
	(void)read;
	*(bool *)arg = true;
}

int remote_seek(struct remote *remote, uint64_t time_ns, uint64_t *offset, struct clog_error *err)
{
	struct service_read read = {.kind = SERVICE_SEEK, .log = remote->log, .time_ns = time_ns, .kept = remote->kept};
	bool done = false;
	for (size_t i = 0; i < EARLY_READS && !remote->kept; i++) {
		const struct service_read *const early = early_read(remote, i);
		if (early != NULL && early->kind == SERVICE_SEEK && early->time_ns == time_ns && early->status == 0) {
			*offset = early->record.offset;
			return CLOG_OK;
		}
	}
	int status = service_read(remote->service, &read, take_read, &done);
	if (status == SERVICE_PENDING)
		remote_wait(remote, &done);
	if (status >= 0) {
		status = read.status;
		*offset = read.record.offset;
		service_read_end(remote->service, &read);
	}
	return status == 0 ? CLOG_OK : remote_fail(remote, status, "cannot find the offset for the specified time", err);
}

static void on_read(struct service_read *read, void *arg)
{
	((struct remote_question *)arg)->done = true;
}

void remote_ask(struct remote *remote, struct remote_question *question, enum service_read_kind kind, uint32_t log,
                uint64_t place, uint32_t size)
{
	*question = (struct remote_question){
		.read = {.kind = kind, .log = log, .offset = place, .position = place, .size = size}};
	remote_begin(remote, question);
}

void remote_begin(struct remote *remote, struct remote_question *question)
{
	uv_update_time(&remote->loop);
	question->cause.code = 0;
	question->read.cause = &question->cause;
	question->status = service_read(remote->service, &question->read, on_read, question);
	question->done = question->status != SERVICE_PENDING;
}

void remote_send(struct remote *remote)
{
	uv_run(&remote->loop, UV_RUN_NOWAIT);
}

int remote_await(struct remote *remote, struct remote_question *question)
{
	if (question->status < 0)
		return question->status;
	remote_wait(remote, &question->done);
	client_recall(remote->clients[0], &question->cause);
	return question->read.status;
}

void remote_forget(struct remote *remote, struct remote_question *question)
{
	if (question->status >= 0)
		service_read_end(remote->service, &question->read);
}

static void on_appended(struct service_append *append, void *arg)
{
	*(bool *)arg = true;
}

int remote_append_batch(struct remote *remote, struct service_target to, const struct service_batch *batch,
                        struct service_append *append)
{
	bool done = false;
	to.log = remote->log;
	uv_update_time(&remote->loop);
	const int rc = service_append_to(remote->service, append, &to, batch, on_appended, &done);
	if (rc != 0)
		return rc;
	remote_wait(remote, &done);
	return append->status;
}

int remote_append(struct remote *remote, uint64_t expected, struct service_bytes value,
                  const struct service_attributes *attributes, uint64_t *offset)
{
	struct service_builder builder = {0};
	struct service_append append = {0};
	int rc = service_builder_add(&builder, value.data, value.size, attributes);
	if (rc == 0)
		rc = remote_append_batch(remote, (struct service_target){.expected = expected}, &builder.batch,
		                         &append);
	service_builder_finish(&builder);
	*offset = append.first_offset;
	return rc;
}

static void on_changed(struct service_key_change *change, void *arg)
{
	*(bool *)arg = true;
}

int remote_change_key(struct remote *remote, struct service_key_change *change)
{
	bool done = false;
	uv_update_time(&remote->loop);
	const int rc = service_key_change(remote->service, change, on_changed, &done);
	if (rc == SERVICE_PENDING)
		remote_wait(remote, &done);
	return rc < 0 ? rc : change->status;
}
