#include "fs/spool/private.h"

#include "base/hash/hash.h"
#include "base/parse/parse.h"

#include <inttypes.h>
#include <stdio.h>

#define FIELD_COUNT 5U /* numbers in a link's text */

struct spool_name *names_from(const struct spool_log *log, uint64_t number)
{
	return log != NULL ? SORTED_ITEM(sorted_from(&log->names, number, 0), struct spool_name, by_number) : NULL;
}

static uint64_t hash_of(const char *text)
{
	return hash_name(0, text, strlen(text));
}

struct spool_name *names_find(const struct spool_log *log, const char *text)
{
	const uint64_t hash = hash_of(text);
	for (struct sorted_node *node = log != NULL ? sorted_find(&log->name_texts, hash) : NULL;
	     node != NULL && node->major == hash; node = sorted_next(node)) {
		struct spool_name *const name = SORTED_ITEM(node, struct spool_name, by_text);
		if (strcmp(name->text, text) == 0)
			return name;
	}
	return NULL;
}

static void sort_by_age(struct spool_name *name)
{
	if (name->open_count == 0)
		sorted_put(&name->log->spool->closed_names, &name->by_age, name->uid, name->time_ns);
}

void names_touch(struct spool_name *name, uint64_t time_ns)
{
	name->time_ns = time_ns;
	sort_by_age(name);
}

static struct pool_user user_of(const struct spool *spool, uid_t uid)
{
	return auth_pool_user(spool->auth, &(struct auth_principal){.kind = AUTH_USER, .uid = uid}, NULL);
}

struct spool_name *names_add(struct spool_log *log, const struct spool_name *model)
{
	const struct pool_user user = user_of(log->spool, model->uid);
	struct spool_name *const name = malloc(sizeof *name);
	if (name == NULL)
		return NULL;
	*name = *model;
	name->log = log;
	pool_force(&log->spool->names, &user, &name->charge, 1);
	sorted_put(&log->names, &name->by_number, name->number, 0);
	if (!name->is_removed)
		sorted_put(&log->name_texts, &name->by_text, hash_of(name->text), 0);
	sort_by_age(name);
	log->spool->number = name->number > log->spool->number ? name->number : log->spool->number;
	return name;
}

static void destroy(struct spool_name *name)
{
	sorted_remove(&name->by_number);
	sorted_remove(&name->by_text);
	sorted_remove(&name->by_age);
	pool_release(&name->charge);
	free(name);
}

void names_clear(struct spool_log *log)
{
	for (struct spool_name *name; (name = names_from(log, 0)) != NULL;)
		destroy(name);
}

void names_save(struct spool_log *log, struct spool_name *name)
{
	char text[DIRECTORY_TEXT_SIZE];
	(void)snprintf(text, sizeof text, "%" PRIu64 " %u %u %u %" PRIu64, name->number, (unsigned)name->uid,
	               (unsigned)name->gid, (unsigned)name->mode, name->time_ns);
	if (!name->is_removed)
		known_change_link(log, name->text, text, NULL);
	sort_by_age(name);
}

bool names_parse(const char *text, struct spool_name *name)
{
	static const uint64_t limits[FIELD_COUNT] = {NODE_NUMBER_MAX >> (NODE_KIND_BITS + 1), UINT32_MAX, UINT32_MAX,
	                                             0777, UINT64_MAX};
	uint64_t fields[FIELD_COUNT];
	for (size_t i = 0; i < FIELD_COUNT; i++) {
		const size_t size = strcspn(text, " ");
		if (!parse_canonical_decimal(text, size, limits[i], &fields[i]))
			return false;
		text += size + (text[size] == ' ');
	}
	*name = (struct spool_name){.number = fields[0],
	                            .uid = (uid_t)fields[1],
	                            .gid = (gid_t)fields[2],
	                            .mode = (mode_t)fields[3],
	                            .time_ns = fields[4]};
	return true;
}

static void forget(struct spool_name *name)
{
	name->is_removed = true;
	sorted_remove(&name->by_text);
	if (name->open_count == 0)
		destroy(name);
}

void names_rename(struct spool_log *log, struct spool_name *name, const char *to)
{
	struct spool_name *const replaced = names_find(log, to);
	if (replaced == name)
		return;
	if (replaced != NULL)
		forget(replaced);
	known_change_link(log, name->text, NULL, to);
	(void)snprintf(name->text, sizeof name->text, "%s", to);
	sorted_put(&log->name_texts, &name->by_text, hash_of(name->text), 0);
}

void names_remove(struct spool_log *log, struct spool_name *name)
{
	known_change_link(log, name->text, NULL, NULL);
	forget(name);
}

void names_close(struct spool_log *log, struct spool_name *name)
{
	if (--name->open_count == 0 && name->is_removed)
		destroy(name);
	else
		sort_by_age(name);
	if (log->about.is_gone)
		spool_visit(log, 0);
}

/* A program that rotates and never removes must not get stuck, and its old files are empty. */
int names_make_room(struct spool *spool, uid_t uid)
{
	const struct pool_user user = user_of(spool, uid);
	if (pool_allows(&spool->names, &user, 1))
		return 0;
	for (struct sorted_node *node; (node = sorted_find(&spool->closed_names, uid)) != NULL;) {
		struct spool_name *const name = SORTED_ITEM(node, struct spool_name, by_age);
		sorted_remove(node);
		if (name->open_count > 0)
			continue;
		pool_note(&spool->names, &user);
		names_remove(name->log, name);
		return 0;
	}
	return pool_refuse(&spool->names, &user);
}
