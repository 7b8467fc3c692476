#include "fs/spool/private.h"

#include "base/hash/hash.h"
#include "base/parse/parse.h"

#include <inttypes.h>
#include <stdio.h>

#define ABSENT_MS 2000U /* for which a log may be unknown to a server that lags, or is still listing its logs */

enum { FLAG_COMPACTED = 1, FLAG_DENIED = 2, FLAG_GONE = 4, FLAG_REDIRECTED = 8 };

/* ---- Links ---- */

struct change {
	struct lane_job job;
	struct spool *spool;
	enum { CHANGE_WRITE, CHANGE_RENAME, CHANGE_REMOVE, CHANGE_REMOVE_FOLDER } kind;
	char folder[DIRECTORY_FOLDER_SIZE];
	char name[SPOOL_NAME_MAX + 1];  /* empty: the log's description */
	char text[DIRECTORY_TEXT_SIZE]; /* or the new name */
	int status;
};

static void change_work(struct lane_job *job)
{
	struct change *const change = CONTAINER_OF(job, struct change, job);
	const struct directory *const dir = &change->spool->dir;
	const char *const name = change->name[0] != '\0' ? change->name : NULL;
	if (change->kind == CHANGE_REMOVE_FOLDER)
		change->status = directory_remove_folder(dir, change->folder);
	else if (change->kind == CHANGE_RENAME)
		change->status = directory_rename_link(dir, change->folder, name, change->text);
	else
		change->status = directory_write_link(dir, change->folder, name,
		                                      change->kind == CHANGE_WRITE ? change->text : NULL);
}

/* The change holds in this process all the same, so that a program's rotation goes on. */
static void change_done(struct lane_job *job)
{
	struct change *const change = CONTAINER_OF(job, struct change, job);
	if (change->status != 0 && change->status != -ENOENT)
		report_failure(change->spool, change->folder, "cannot save a name or a right", change->status);
	if (change->spool->phase != SPOOL_RUNNING)
		spool_wake(change->spool, 0);
	free(change);
}

static struct change *create_change(const struct spool_log *log)
{
	struct change *const change = calloc(1, sizeof *change);
	if (change != NULL) {
		change->job = (struct lane_job){.work = change_work, .done = change_done};
		change->spool = log->spool;
		memcpy(change->folder, log->folder, sizeof change->folder);
	}
	return change;
}

void known_change_link(struct spool_log *log, const char *name, const char *text, const char *to)
{
	struct change *const change = create_change(log);
	if (change == NULL)
		return;
	change->kind = text != NULL ? CHANGE_WRITE : to != NULL ? CHANGE_RENAME : CHANGE_REMOVE;
	(void)snprintf(change->name, sizeof change->name, "%s", name != NULL ? name : "");
	(void)snprintf(change->text, sizeof change->text, "%s", text != NULL ? text : to != NULL ? to : "");
	lane_add(&log->spool->calls, &change->job);
}

/* ---- Descriptions ---- */

static_assert(SERVICE_LOG_NAME_SIZE + (3 + SPOOL_USERS_MAX) * sizeof "18446744073709551615" <= DIRECTORY_TEXT_SIZE,
              "a description fits its link");

void known_print(const struct about *about, char text[DIRECTORY_TEXT_SIZE])
{
	const unsigned flags = (about->is_compacted ? FLAG_COMPACTED : 0) | (about->is_denied ? FLAG_DENIED : 0) |
	                       (about->is_gone ? FLAG_GONE : 0) | (about->is_redirected ? FLAG_REDIRECTED : 0);
	int size = snprintf(text, DIRECTORY_TEXT_SIZE, "%s %" PRIu64 " %" PRIu32 " %u", about->name, about->cluster,
	                    about->id, flags);
	for (uint32_t i = 0; i < about->user_count; i++)
		size += snprintf(text + size, DIRECTORY_TEXT_SIZE - (size_t)size, " %" PRIu64, about->users[i]);
}

bool known_parse(const char *text, struct about *about)
{
	uint64_t numbers[3 + SPOOL_USERS_MAX];
	const size_t name_size = strcspn(text, " ");
	size_t count = 0;
	for (const char *at = text + name_size; *at == ' '; at += 1 + strcspn(at + 1, " "))
		if (count == 3 + SPOOL_USERS_MAX ||
		    !parse_canonical_decimal(at + 1, strcspn(at + 1, " "), UINT64_MAX, &numbers[count++]))
			return false;
	if (count < 3 || numbers[1] > UINT32_MAX || name_size == 0 || name_size >= SERVICE_LOG_NAME_SIZE)
		return false;
	*about = (struct about){.cluster = numbers[0],
	                        .id = (uint32_t)numbers[1],
	                        .is_compacted = (numbers[2] & FLAG_COMPACTED) != 0,
	                        .is_denied = (numbers[2] & FLAG_DENIED) != 0,
	                        .is_gone = (numbers[2] & FLAG_GONE) != 0,
	                        .is_redirected = (numbers[2] & FLAG_REDIRECTED) != 0,
	                        .user_count = (uint32_t)count - 3};
	memcpy(about->name, text, name_size);
	memcpy(about->users, numbers + 3, about->user_count * sizeof *about->users);
	return about->id == SERVICE_DEFAULT_LOG ? strcmp(about->name, SERVICE_DEFAULT_LOG_NAME) == 0
	                                        : service_log_name_flaw(about->name, name_size) == NULL;
}

void known_save(struct spool_log *log)
{
	char text[DIRECTORY_TEXT_SIZE];
	known_print(&log->about, text);
	known_change_link(log, NULL, text, NULL);
	spool_visit(log, 0);
}

/* ---- Rights ---- */

static int authorize(const struct spool *spool, const struct about *about, uint64_t user)
{
	const struct auth_principal principal = access_unpack(user);
	/* The rules of such a member are not those of the cluster that will get the lines. */
	if (service_is_stray(spool->service) || service_is_listening(spool->service))
		return -EAGAIN;
	return auth_authorize(spool->auth, &principal, AUTH_PRODUCE, about->name);
}

static uint32_t place_of(const struct about *about, uint64_t user)
{
	uint32_t place = 0;
	while (place < about->user_count && about->users[place] != user)
		place++;
	return place;
}

static void forget_user(struct about *about, uint32_t place)
{
	about->user_count--;
	memmove(about->users + place, about->users + place + 1, (about->user_count - place) * sizeof *about->users);
}

int known_may_produce(struct fs *fs, const struct about *about, struct spool_log *log, struct auth_principal user)
{
	const uint64_t packed = access_pack(user);
	const bool is_listed = place_of(about, packed) < about->user_count;
	const int rc = authorize(fs->spool.spool, about, packed);
	if (rc == 0 && !is_listed && log != NULL && user.uid != 0) {
		if (log->about.user_count == SPOOL_USERS_MAX)
			forget_user(&log->about, 0);
		log->about.users[log->about.user_count++] = packed;
		known_save(log);
	}
	if (rc == 0 || (rc == -EAGAIN && is_listed))
		return 0;
	return access_named(fs, user, AUTH_PRODUCE, about->name); /* for the event, and the reason */
}

int known_may_send(const struct spool_log *log, uint64_t user)
{
	const int rc = authorize(log->spool, &log->about, user);
	if (rc == -EAGAIN)
		(void)auth_name_is_awaited(log->spool->auth, (uid_t)user); /* this starts the lookup */
	return rc;
}

/* ---- Logs ---- */

struct spool_log *known_add(struct spool *spool, const char *folder, const struct about *about)
{
	struct spool_log *const log = calloc(1, sizeof *log);
	if (log == NULL)
		return NULL;
	log->spool = spool;
	log->about = *about;
	log->sender.retire_ms = log->sender.reread_ms = TIMER_NEVER;
	(void)snprintf(log->folder, sizeof log->folder, "%s", folder);
	TAILQ_INIT(&log->queues);
	TAILQ_INSERT_TAIL(&spool->logs, log, in_spool);
	spool->log_count++;
	sorted_put(&spool->log_ids, &log->by_id, about->id % SERVICE_LOG_SLOTS, about->id);
	sorted_put(&spool->log_names, &log->by_name, hash_name(0, about->name, strlen(about->name)), 0);
	return log;
}

struct spool_log *known_first(const struct spool *spool, uint32_t slot)
{
	return SORTED_ITEM(sorted_from(&spool->log_ids, slot, 0), struct spool_log, by_id);
}

struct spool_log *known_next(const struct spool_log *log)
{
	return SORTED_ITEM(sorted_next(&log->by_id), struct spool_log, by_id);
}

void known_destroy(struct spool_log *log)
{
	while (!TAILQ_EMPTY(&log->queues))
		queues_remove(TAILQ_FIRST(&log->queues));
	names_clear(log);
	buffer_finish(&log->sender.pieces);
	sorted_remove(&log->by_id);
	sorted_remove(&log->by_name);
	sorted_remove(&log->by_due);
	sorted_remove(&log->by_age);
	sorted_remove(&log->sender.in_senders);
	sorted_remove(&log->sender.in_savers);
	TAILQ_REMOVE(&log->spool->logs, log, in_spool);
	log->spool->log_count--;
	free(log);
}

/* For a log that its cluster's service does not know: whether that is more than a service that has just started. */
static bool is_removed(struct spool_log *log, const struct service_state *state)
{
	struct service_log namesake;
	const uint64_t now_ms = uv_now(log->spool->loop);
	const bool is_current = state->settled && state->leader != 0 && !state->behind && !state->spare;
	log->absent_ms = !is_current ? 0 : log->absent_ms != 0 ? log->absent_ms : now_ms;
	if (log->was_present || log->about.is_gone)
		return true;
	if (is_current && now_ms < log->absent_ms + ABSENT_MS)
		spool_visit(log, log->absent_ms + ABSENT_MS);
	return is_current && (now_ms >= log->absent_ms + ABSENT_MS ||
	                      service_log_find(log->spool->service, log->about.name, &namesake) == 0);
}

bool known_review(struct spool_log *log, const struct service_state *state)
{
	struct about *const about = &log->about;
	const struct about before = *about;
	struct service_log facts;
	if (log->is_nameless)
		return false;
	about->cluster = about->cluster != 0 ? about->cluster : state->cluster;
	const bool is_ours = state->cluster != 0 && state->cluster == about->cluster;
	const bool is_present = is_ours && service_log(log->spool->service, about->id, &facts) == 0 &&
	                        strcmp(facts.name, about->name) == 0;
	if (state->cluster != 0)
		about->is_gone = !is_ours || (!is_present && is_removed(log, state));
	if (is_present && state->settled)
		about->is_compacted = facts.compact;
	log->was_present = log->was_present || is_present;
	for (uint32_t place = about->user_count; place-- > 0;)
		if (authorize(log->spool, about, about->users[place]) == -EACCES)
			forget_user(about, place);
	if (about->cluster != before.cluster || about->is_gone != before.is_gone ||
	    about->is_compacted != before.is_compacted || about->user_count != before.user_count)
		known_save(log);
	return is_present && state->settled && state->leader != 0 && state->failure == 0;
}

static bool has_open_name(const struct spool_log *log)
{
	for (const struct spool_name *name = names_from(log, 0); name != NULL; name = names_from(log, name->number + 1))
		if (name->open_count > 0)
			return true;
	return false;
}

static bool has_queue_on_disk(const struct spool_log *log)
{
	const struct queue *queue = TAILQ_FIRST(&log->queues);
	while (queue != nullptr && queues_is_discarded(queue))
		queue = TAILQ_NEXT(queue, in_log);
	return queue != nullptr;
}

void known_tidy(struct spool_log *log)
{
	if (!(log->about.is_gone || log->about.is_redirected) || has_queue_on_disk(log) || log->sender.round != NULL ||
	    log->sender.save != NULL || log->sender.append != NULL || log->sender.is_dropping ||
	    log->untold.lines > 0 || has_open_name(log))
		return;
	if (TAILQ_EMPTY(&log->queues)) {
		struct change *const change = create_change(log);
		if (change == NULL)
			return;
		change->kind = CHANGE_REMOVE_FOLDER;
		lane_add(&log->spool->calls, &change->job);
	}
	known_destroy(log);
}

int known_find(struct spool *spool, uint32_t id, struct about *about, struct spool_log **log)
{
	struct service_state state;
	struct service_log facts;
	*log = NULL;
	if (spool == NULL)
		return -ESTALE;
	service_state(spool->service, &state);
	struct sorted_node *const first = sorted_from(&spool->log_ids, id % SERVICE_LOG_SLOTS, id);
	for (struct spool_log *one = SORTED_ITEM(first, struct spool_log, by_id); one != NULL && one->about.id == id;
	     one = known_next(one)) {
		known_review(one, &state);
		if (!one->about.is_gone && !one->about.is_redirected) {
			*about = one->about;
			*log = one;
			return 0;
		}
	}
	if (service_log(spool->service, id, &facts) != 0)
		return -ESTALE;
	*about = (struct about){.cluster = state.cluster, .id = id, .is_compacted = facts.compact};
	memcpy(about->name, facts.name, strlen(facts.name));
	return 0;
}

struct spool_log *known_named(struct spool *spool, const char *name)
{
	struct service_state state;
	service_state(spool->service, &state);
	const uint64_t hash = hash_name(0, name, strlen(name));
	for (struct sorted_node *node = sorted_find(&spool->log_names, hash); node != NULL && node->major == hash;
	     node = sorted_next(node)) {
		struct spool_log *const log = SORTED_ITEM(node, struct spool_log, by_name);
		if (strcmp(log->about.name, name) != 0)
			continue;
		known_review(log, &state);
		if (!log->about.is_gone && !log->about.is_redirected && !log->was_present)
			return log;
	}
	return NULL;
}

struct spool_log *known_folder(const struct spool *spool, const char *name, const char *folder)
{
	const uint64_t hash = hash_name(0, name, strlen(name));
	struct sorted_node *node = sorted_find(&spool->log_names, hash);
	for (; node != NULL && node->major == hash; node = sorted_next(node))
		if (strcmp(SORTED_ITEM(node, struct spool_log, by_name)->folder, folder) == 0)
			return SORTED_ITEM(node, struct spool_log, by_name);
	return NULL;
}

void known_redirect(struct spool_log *log, uint64_t cluster, uint32_t id)
{
	struct about about = {.cluster = cluster, .id = id, .is_redirected = true};
	memcpy(about.name, log->about.name, sizeof about.name);
	log->about = about;
	log->was_present = true;
	log->sender.refusal = 0;
	sorted_put(&log->spool->log_ids, &log->by_id, id % SERVICE_LOG_SLOTS, id);
	known_save(log);
}
