#include "fs/files/admin_warn.h"

#include "service/gate/gate.h"

#include <inttypes.h>
#include <string.h>

/* The settings that a text has reset by leaving them out. "all" and "default" say that they mean all of them. */
static unsigned find_omitted(const struct admin_change *change)
{
	const char *keys[SERVICE_CHANGE_KEYS_MAX];
	unsigned omitted = 0;
	const size_t count = strchr(change->text, '=') != NULL ? service_change_keys(change->command->lifted, keys) : 0;
	for (size_t i = 0; i < count && change->command->kept == 0; i++)
		omitted |= strcasestr(change->text, keys[i]) == NULL ? service_change_find(keys[i]) : 0;
	return omitted;
}

void admin_warn(struct fs *fs, const struct admin_change *change)
{
	const struct service_command *const command = change->command;
	const uid_t user = change->caller->principal.uid;
	const char *const warning = service_change_warning(fs->service, command);
	char list[SERVICE_CHANGE_TEXT_SIZE];
	if (find_omitted(change) != 0)
		explain_warn(fs, user, change->node, NULL,
		             "'>' replaces all the settings, so it has removed %s; use '>>' to change only some",
		             service_change_list(find_omitted(change), list));
	if (warning != NULL)
		explain_warn(fs, user, change->node, NULL, "%s", warning);
	else if (command->kind == SERVICE_COMPACT && !command->on && change->had_keys)
		explain_warn(fs, user, change->node, NULL, SERVICE_KEYS_ENDED);
	if (command->kind == SERVICE_MOVE_READER && command->offset < change->caller->place)
		explain_warn(fs, user, change->node, NULL,
		             "the reader has moved back from offset %" PRIu64 " to %" PRIu64
		             ", so it gets those records again",
		             change->caller->place, command->offset);
}
