#include "cmd/search/choice.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "service/topics/topics.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#define FIRST_PARTITION "@0"

int choice_check(const char *what, const char *list, struct clog_error *err)
{
	for (const char *item = list;; item += strcspn(item, ",") + 1) {
		const size_t size = strcspn(item, ",");
		if (size == 0 || size >= SERVICE_LOG_NAME_SIZE)
			return clog_correct(err,
			                    "invalid %s '%.64s': a name is %s; expected a list such as web,app,db",
			                    what, list, size == 0 ? "empty" : "too long");
		if (strcspn(item, " /") < size)
			return clog_correct(
				err,
				"invalid %s '%.64s': expected names without paths or blanks, as in web,app,db",
				what, list);
		if (item[size] == '\0')
			return CLOG_OK;
	}
}

bool choice_next(const char **list, struct choice_item *item)
{
	const size_t size = strcspn(*list, ",");
	if (size == 0)
		return false;
	*(char *)mempcpy(item->text, *list, size) = '\0';
	*list += size + ((*list)[size] == ',');
	char *const partition = strchr(item->text, '@');
	item->kind = strpbrk(item->text, "*?[") != NULL ? CHOICE_PATTERN : CHOICE_NAME;
	item->covers_partitions = partition == NULL;
	if (partition != NULL && strcmp(partition, FIRST_PARTITION) == 0)
		*partition = '\0';
	return true;
}

bool choice_matches(const struct choice_item *item, const char *log)
{
	char topic[SERVICE_LOG_NAME_SIZE];
	const bool is_first = service_topic_of(log, topic) == 0;
	const bool names_partition = strchr(item->text, '@') != NULL;
	if (!item->covers_partitions && !names_partition && !is_first)
		return false;
	const char *const name = names_partition ? log : topic;
	return item->kind == CHOICE_NAME ? strcmp(item->text, name) == 0 : fnmatch(item->text, name, 0) == 0;
}

enum choice choice_of(const char *list, const char *log)
{
	enum choice choice = CHOICE_NONE;
	for (struct choice_item item; choice != CHOICE_NAME && choice_next(&list, &item);)
		if (choice_matches(&item, log))
			choice = item.kind;
	return choice;
}
