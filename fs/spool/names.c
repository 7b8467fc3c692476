#include "fs/spool/private.h"

#include "base/parse/parse.h"
#include "base/search/search.h"

#include <inttypes.h>
#include <stdio.h>

#define FIELD_COUNT 5U /* numbers in a link's text */

static struct spool_name **all_of(const struct spool_log *log)
{
	return log->names.data;
}

static size_t count_of(const struct spool_log *log)
{
	return log != NULL ? log->names.size / sizeof(struct spool_name *) : 0;
}

static size_t place_from(const struct spool_log *log, uint64_t number)
{
	return SEARCH_FIRST(i, 0, count_of(log), all_of(log)[i]->number >= number);
}

struct spool_name *names_from(const struct spool_log *log, uint64_t number)
{
	const size_t place = place_from(log, number);
	return place < count_of(log) ? all_of(log)[place] : NULL;
}

struct spool_name *names_find(const struct spool_log *log, const char *text)
{
	for (size_t place = count_of(log); place-- > 0;)
		if (!all_of(log)[place]->is_removed && strcmp(all_of(log)[place]->text, text) == 0)
			return all_of(log)[place];
	return NULL;
}

static struct pool_user user_of(const struct spool *spool, uid_t uid)
{
	return auth_pool_user(spool->auth, &(struct auth_principal){.kind = AUTH_USER, .uid = uid}, NULL);
}

struct spool_name *names_add(struct spool_log *log, const struct spool_name *model)
{
	const struct pool_user user = user_of(log->spool, model->uid);
	const size_t place = place_from(log, model->number);
	struct spool_name *const name = malloc(sizeof *name);
	if (name == NULL || buffer_reserve(&log->names, sizeof(struct spool_name *)) != 0) {
		free(name);
		return NULL;
	}
	*name = *model;
	pool_force(&log->spool->names, &user, &name->charge, 1);
	memmove(all_of(log) + place + 1, all_of(log) + place, (count_of(log) - place) * sizeof(struct spool_name *));
	all_of(log)[place] = name;
	log->names.size += sizeof(struct spool_name *);
	log->spool->number = name->number > log->spool->number ? name->number : log->spool->number;
	return name;
}

static void destroy(struct spool_log *log, struct spool_name *name)
{
	size_t place = place_from(log, name->number);
	while (all_of(log)[place] != name)
		place++;
	log->names.size -= sizeof(struct spool_name *);
	memmove(all_of(log) + place, all_of(log) + place + 1, (count_of(log) - place) * sizeof(struct spool_name *));
	pool_release(&name->charge);
	free(name);
}

void names_clear(struct spool_log *log)
{
	while (count_of(log) > 0)
		destroy(log, all_of(log)[count_of(log) - 1]);
	buffer_finish(&log->names);
}

void names_save(struct spool_log *log, const struct spool_name *name)
{
	char text[DIRECTORY_TEXT_SIZE];
	(void)snprintf(text, sizeof text, "%" PRIu64 " %u %u %u %" PRIu64, name->number, (unsigned)name->uid,
	               (unsigned)name->gid, (unsigned)name->mode, name->time_ns);
	if (!name->is_removed)
		known_change_link(log, name->text, text, NULL);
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

static void forget(struct spool_log *log, struct spool_name *name)
{
	name->is_removed = true;
	if (name->open_count == 0)
		destroy(log, name);
}

void names_rename(struct spool_log *log, struct spool_name *name, const char *to)
{
	struct spool_name *const replaced = names_find(log, to);
	if (replaced == name)
		return;
	if (replaced != NULL)
		forget(log, replaced);
	known_change_link(log, name->text, NULL, to);
	(void)snprintf(name->text, sizeof name->text, "%s", to);
}

void names_remove(struct spool_log *log, struct spool_name *name)
{
	known_change_link(log, name->text, NULL, NULL);
	forget(log, name);
}

void names_close(struct spool_log *log, struct spool_name *name)
{
	if (--name->open_count == 0 && name->is_removed)
		destroy(log, name);
}

/* A program that rotates and never removes must not get stuck, and its old files are empty. */
int names_make_room(struct spool *spool, uid_t uid)
{
	const struct pool_user user = user_of(spool, uid);
	struct spool_log *found_log = NULL;
	struct spool_name *found = NULL;
	if (pool_allows(&spool->names, &user, 1))
		return 0;
	for (struct spool_log *log = TAILQ_FIRST(&spool->logs); log != NULL; log = TAILQ_NEXT(log, in_spool))
		for (size_t place = 0; place < count_of(log); place++) {
			struct spool_name *const name = all_of(log)[place];
			if (name->uid == uid && name->open_count == 0 &&
			    (found == NULL || name->time_ns < found->time_ns)) {
				found = name;
				found_log = log;
			}
		}
	if (found == NULL)
		return pool_refuse(&spool->names, &user);
	pool_note(&spool->names, &user);
	names_remove(found_log, found);
	return 0;
}
