/* Commands that change some settings and leave the others unchanged (service/change.h).
 *
 * The receiving member fills in the unchanged settings as it knows them, and sends a complete control. The request's
 * `sequence` has the bits of the unchanged settings. A leader of 0.3.0 or before ignores these, and stores the control
 * as it is. A newer one fills the settings in again, and answers with the bits of the limits that the change removed.
 *
 * Turning `compact` off removes retention limits only if both run 0.5.0 or later. An older member does not say whether
 * it asks for a Kafka client, whose retention must stay. */
#include "cluster/state.h"

#include <errno.h>

#define KNOWS_CHANGES ((uint64_t)1 << 63) /* in a request's sequence or a result's value: the rest are settings' bits */

/* ---- The member that is asked ---- */

static bool is_change(const struct service_command *command)
{
	return command->kind == SERVICE_RETAIN || command->kind == SERVICE_DELIVERY ||
	       (command->kind == SERVICE_COMPACT && !command->on);
}

int change_begin(struct cluster *cluster, struct service_command *command)
{
	const int lifted = service_change_merge(&cluster->service, command);
	command->lifted = lifted < 0 ? 0 : (unsigned)lifted;
	return lifted < 0 ? lifted : 0;
}

void change_ask(const struct service_command *command, struct message_request *request)
{
	if (is_change(command))
		request->sequence = KNOWS_CHANGES | command->kept;
}

void change_finish(struct cluster *cluster, struct service_command *command)
{
	if (command->status != 0)
		command->lifted = 0;
	if (command->status != 0 || !is_change(command))
		return;
	/* Add to this member's own list of removed limits: if the first try took effect, a new leader reports none. */
	if ((command->value & KNOWS_CHANGES) != 0)
		command->lifted |= (unsigned)command->value;
	else if (command->kind == SERVICE_COMPACT)
		command->lifted = 0;
	command->value = 0;
	service_change_merge(&cluster->service, command);
}

/* ---- The leader ---- */

bool change_concerns(const struct control *control)
{
	const bool is_keep = control->type == CONTROL_READER_FLAG &&
	                     control->flag == service_command_row(SERVICE_KEEP_READER)->bit;
	const bool uncompacts = control->type == CONTROL_LOG_FLAG && !control->on &&
	                        control->flag == service_command_row(SERVICE_COMPACT)->bit;
	return is_keep || uncompacts || control->type == CONTROL_RETAIN || control->type == CONTROL_RETAIN_LOG ||
	       control->type == CONTROL_DELIVERY;
}

/* The merge functions fill in a control's unchanged settings, and return the bits of removed limits or -EINVAL. */

static int merge_retention(const struct machine *machine, struct control *control, unsigned kept)
{
	const struct readers *readers = &machine->logs.readers;
	const struct catalog_row *row = catalog_row(&machine->logs, control->log);
	struct service_retention old = {machine->retain_bytes, machine->retain_ns};
	struct service_retention retention = {control->retain_bytes, control->retain_ns};
	if (row != NULL)
		old = (struct service_retention){row->log.retain_bytes, row->log.retain_ns};
	const int lifted = service_retention_merge(&retention, kept, &old);
	control->retain_bytes = retention.bytes;
	control->retain_ns = retention.time_ns;
	for (uint32_t i = 0; i < readers->count; i++) {
		const struct service_reader *reader = &readers->rows[i]->reader;
		if (reader->log == control->log &&
		    service_delay_is_overtaken(reader->delivery.delay_ns, reader->keep, retention.time_ns))
			return -EINVAL;
	}
	return lifted;
}

static int merge_reader(const struct catalog *table, struct control *control, unsigned kept)
{
	const struct readers_row *row = readers_row(&table->readers, control->reader);
	const struct catalog_row *log = catalog_row(table, control->log);
	if (row == NULL || log == NULL || row->reader.log != control->log)
		return 0; /* command_take refuses it */
	const struct service_reader *reader = &row->reader;
	const uint64_t retain_ns = log->log.retain_ns;
	if (control->type == CONTROL_READER_FLAG)
		return service_delay_is_overtaken(reader->delivery.delay_ns, control->on, retain_ns) ? -EINVAL : 0;
	const int lifted = service_delivery_merge(&control->delivery, kept, &reader->delivery);
	return service_delay_is_overtaken(control->delivery.delay_ns, reader->keep, retain_ns) ? -EINVAL : lifted;
}

/* Turns compaction off. It first removes the retention limits, which would otherwise start to delete current values. */
static int end_compaction(struct cluster *cluster, const struct message *message, struct control *control,
                          struct request *promise)
{
	const struct catalog_row *row = catalog_offered(&cluster->machine.logs, control->log);
	const bool may_lift = row != NULL && message->request.sequence == KNOWS_CHANGES;
	const unsigned lifted = may_lift ? service_retention_exposed(&row->log) : 0;
	struct control lift = {.type = CONTROL_RETAIN_LOG, .log = control->log};
	int rc = lifted != 0 ? command_take(cluster, message, &lift, promise) : 0;
	if (rc == 0 && promise->status == 0)
		rc = command_take(cluster, message, control, promise);
	if (may_lift && promise->status == 0)
		promise->value = KNOWS_CHANGES | lifted;
	return rc;
}

int change_take(struct cluster *cluster, const struct message *message, struct control *control,
                struct request *promise)
{
	if (control->type == CONTROL_LOG_FLAG)
		return end_compaction(cluster, message, control, promise);
	const bool asks = (message->request.sequence & KNOWS_CHANGES) != 0;
	const unsigned kept = asks ? (unsigned)message->request.sequence : 0;
	const bool retains = control->type == CONTROL_RETAIN || control->type == CONTROL_RETAIN_LOG;
	const int lifted = retains ? merge_retention(&cluster->machine, control, kept)
	                           : merge_reader(&cluster->machine.logs, control, kept);
	int rc = 0;
	/* Below SERVICE_CAP_LEVEL there is no cap to remove. Avoid a raise, which would prevent a downgrade. */
	if (control->cap == SERVICE_CAP_NONE && catalog_level(&cluster->machine.logs) < SERVICE_CAP_LEVEL) {
		control->cap = 0;
		control->type = control->log == SERVICE_DEFAULT_LOG ? CONTROL_RETAIN : CONTROL_RETAIN_LOG;
	}
	if (lifted < 0)
		promise->status = ANSWER_BAD_ARGUMENT;
	else if (command_concerns(cluster, control))
		rc = command_take(cluster, message, control, promise);
	else
		rc = propose_control(cluster, control);
	promise->entry = cluster->machine.entry;
	if (asks && promise->status == 0)
		promise->value = KNOWS_CHANGES | (unsigned)lifted;
	return rc;
}

int change_compression(struct cluster *cluster, const struct control *control, uint64_t *member)
{
	if (cluster->machine.logs.compresses == control->on)
		return 0;
	const int rc = propose_level(cluster, SERVICE_COMPRESSION_LEVEL, member);
	return rc == 0 ? propose_control(cluster, control) : rc;
}
