#include "fs/files/admin_warn.h"

#include "service/gate/gate.h"
#include "service/text/reader_text.h"
#include "service/text/retention.h"
#include "service/text/typed.h"

#include <inttypes.h>
#include <string.h>

/* The settings that a text has reset by leaving them out. "all" and "default" say that they mean all of them. */
static unsigned find_omitted(const struct admin_change *change)
{
	const struct service_command *const command = change->command;
	char *const text = command->kept == 0 && command->lifted != 0 ? strdup(change->text) : NULL;
	char name[SERVICE_LOG_NAME_SIZE];
	struct retention retention = {0};
	unsigned absent = 0;
	if (text == NULL)
		return 0;
	service_typed_clean(text);
	if (command->kind == SERVICE_DELIVERY)
		service_delivery_parse(&(struct service_delivery){0}, name, &absent, text, NULL);
	else if (command->kind == SERVICE_RETAIN && retention_parse(&retention, text, NULL) == 0)
		absent = retention.absent;
	free(text);
	return absent & command->lifted;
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
