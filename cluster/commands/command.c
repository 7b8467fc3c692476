/* Commands about logs and readers. The leader checks them against the state machine's catalog, which includes
 * uncommitted entries. So it sends even a refusal only after it has applied its whole log. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/commands/paging.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>

/* ---- The member that is asked ---- */

/* Translates the leader's status into the caller's, above all if the leader is too old to know the command. */
static void take_verdict(const struct cluster *cluster, struct service_command *command)
{
	const uint32_t level = catalog_level(&cluster->logs.served);
	const struct service_command_row *row = service_command_row(command->kind);
	const bool unknown = command->status == ANSWER_UNKNOWN_COMMAND &&
	                     (row->level > 1 || service_command_level(command) > 1);
	const bool switches = row->flag != NULL || command->kind == SERVICE_COMPRESS;
	if (unknown && command->kind == SERVICE_FIND_HOLDERS) {
		/* Such an old leader has no work queues, and this member already knows who holds the reader. */
		command->status = 0;
		command->holder_count = lease_holder(cluster, command->reader, command->holders);
	} else if (unknown && switches && !command->on && level < row->level) {
		command->status = 0; /* at this level the flag is off anyway */
	} else if (unknown) {
		command->status = -EPROTONOSUPPORT;
		command->old_member = cluster->leader;
	} else if (command->status == ANSWER_BAD_ARGUMENT) {
		command->status = -EINVAL;
	}
	/* A raise to a level that the cluster already has succeeds, even if an old member refused it. */
	if (command->kind == SERVICE_RAISE &&
	    (command->status == 0 || (command->status == -EPROTONOSUPPORT && level >= command->level))) {
		command->status = 0;
		command->cluster_level = level > command->level ? level : command->level;
	}
}

/* Finds the default log's end after an early result, which does not have it. */
static void find_own_end(const struct cluster *cluster, struct service_command *command)
{
	struct service_log log;
	served_log(cluster, SERVICE_DEFAULT_LOG, &log);
	command->next_offset = log.next_offset;
	if (cluster_detached(cluster) || cluster->logs.served.lost)
		command->status = -EHOSTUNREACH;
}

void command_finish(const struct cluster *cluster, struct service_command *command)
{
	const struct catalog *table = &cluster->logs.served;
	const bool finds = command->kind == SERVICE_FIND_LOG;
	const bool ends = command->kind == SERVICE_END || command->kind == SERVICE_FIND_READERS;
	if (ends && command->status == 0 && command->value == REQUEST_AT_THE_END)
		find_own_end(cluster, command);
	if (command->kind == SERVICE_FIND_READERS && command->marks != NULL)
		paging_answer(table, command);
	take_verdict(cluster, command);
	if (command->kind == SERVICE_REDRIVE && command->status == 0)
		redrive_finish(cluster, command);
	/* The leader reports only the default log's end. Other answers come from the local catalog, now up to date. */
	if (command->status != 0 || !(finds || (ends && command->log != SERVICE_DEFAULT_LOG)))
		return;
	const struct catalog_row *row = finds ? catalog_named(table, command->name, strlen(command->name))
	                                      : catalog_row(table, command->log);
	row = row != NULL && !catalog_hides(row) ? row : NULL;
	/* Damage may hide a log's removal. So a member finds the logs that it knows only if no repair may come. */
	if (finds && strcmp(command->name, SERVICE_DEFAULT_LOG_NAME) == 0)
		command->id = SERVICE_DEFAULT_LOG;
	else if (cluster_detached(cluster))
		command->status = -EHOSTUNREACH;
	else if (table->lost && catalog_active(table) && (row == NULL || !finds || mend_may_come(cluster)))
		command->status = -EUCLEAN;
	else if (row == NULL)
		command->status = finds ? -ENOENT : -EIDRM;
	else if (finds)
		command->id = row->log.id;
	else
		command->next_offset = row->log.next_offset;
}

/* ---- The leader ---- */

bool command_concerns(const struct cluster *cluster, const struct control *control)
{
	return control_is_extended(control) || (catalog_active(&cluster->machine.logs) &&
	                                        (control->type == CONTROL_TRIM || control->type == CONTROL_RETAIN));
}

/* The functions that decide a command return 0, a refusal, or an error from proposing its entry. */

static int remove_log(struct cluster *cluster, const struct control *control, struct service_log log)
{
	if (log.id == SERVICE_DEFAULT_LOG)
		return -EPERM;
	if (readers_set_aside_to(&cluster->machine.logs.readers, log.id))
		return -EBUSY;
	if (log.first_offset < log.next_offset) /* checked last, so that nobody trims the log in vain */
		return -ENOTEMPTY;
	int rc = pass_drop_copies(cluster, catalog_row(&cluster->machine.logs, log.id));
	if (rc == 0)
		rc = propose_control(cluster, control);
	if (rc == 0)
		observe_event(OBSERVE_INFO, "log_removed", OBSERVE_TEXT("log", log.name));
	return rc;
}

static int create_reader(struct cluster *cluster, struct control *control, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct catalog_row *of = catalog_offered(table, control->log);
	const struct readers_row *row = readers_named(&table->readers, control->log, control->key, control->key_size);
	if (of == NULL && control->log != SERVICE_DEFAULT_LOG)
		return -EIDRM;
	if (row != NULL) {
		*value = row->reader.id;
		return row->token == control->token ? 0 : -EEXIST;
	}
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (control->offset > (of != NULL ? of->log.next_offset : tail.next_offset))
		return ANSWER_BAD_ARGUMENT;
	control->reader = readers_free_id(&table->readers, 0, 0);
	if (control->reader == 0)
		return -EMLINK;
	/* Any consumer may create a reader, so that must not use up the disk space reserved for trims. */
	int rc = MUTANT(READERS_WAIT) && room_is_short(cluster)
	                 ? -ENOSPC
	                 : room_admit(cluster, CONTROL_SIZE + (uint32_t)control->key_size);
	if (rc == 0)
		rc = propose_level(cluster, service_name_level(control->key, control->key_size), value);
	if (rc != 0)
		return rc;
	control->offset = MAX(control->offset, catalog_known(table, control->log)->log.first_offset);
	*value = control->reader;
	return propose_control(cluster, control);
}

static int move_reader(struct cluster *cluster, const struct control *control, const struct readers_row *row)
{
	if (control->on && control->offset <= row->reader.offset)
		return 0;
	/* Any consumer may move a reader, so that must not use up the disk space reserved for trims. */
	const int rc = room_admit(cluster, CONTROL_SIZE + sizeof(struct readers_place));
	return rc == 0 ? propose_move(cluster, control) : rc;
}

static int skip(struct cluster *cluster, const struct control *control, const struct readers_row *row,
                const struct service_log *log, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	if (control->offset == log->next_offset)
		return ANSWER_BAD_ARGUMENT;
	if (control->offset < log->first_offset || marks_is_handled(row, control->offset))
		return 0;
	if (row->holder == READERS_GROUP)
		return -EBUSY;
	if (!marks_can_acknowledge(&table->readers, row, control->offset))
		return -EOVERFLOW;
	int rc = table->level >= SERVICE_JOBS_LEVEL ? room_admit(cluster, CONTROL_SIZE)
	                                            : propose_level(cluster, SERVICE_JOBS_LEVEL, value);
	if (rc == 0)
		rc = propose_control(cluster, control);
	if (rc == 0)
		dispatch_skip(cluster, control->reader, control->offset);
	return rc;
}

/* Turning a flag on raises the cluster to the flag's level. `compact` also creates a hidden log for live values. */
static int set_log_flag(struct cluster *cluster, const struct control *control, uint64_t *value)
{
	const struct catalog *const table = &cluster->machine.logs;
	const unsigned level = catalog_flags_level(1U << control->flag);
	if (!control->on)
		return catalog_level(table) < level ? 0 : propose_control(cluster, control);
	const bool adds = control->flag == service_command_row(SERVICE_COMPACT)->bit &&
	                  catalog_known(table, control->log)->companion == 0;
	const struct control companion = {
		.type = CONTROL_COMPANION, .log = control->log, .companion = adds ? catalog_free_id(table) : 0};
	if (adds && companion.companion == 0)
		return -EMLINK;
	int rc = propose_level(cluster, level, value);
	if (rc == 0 && adds)
		rc = propose_control(cluster, &companion);
	return rc == 0 ? propose_control(cluster, control) : rc;
}

static int set_reader_flag(struct cluster *cluster, const struct control *control, const struct readers_row *row,
                           uint64_t *value)
{
	const unsigned level = readers_flags_level(1U << control->flag);
	/* A Kafka group's reader cannot be paused: fetches name no group, so they would continue. */
	if (control->on && control->flag == service_command_row(SERVICE_PAUSE_READER)->bit &&
	    row->holder == READERS_GROUP)
		return -EBUSY;
	if (!control->on && cluster->machine.logs.level < level)
		return 0;
	const int rc = propose_level(cluster, level, value);
	return rc == 0 ? propose_control(cluster, control) : rc;
}

static int change_reader(struct cluster *cluster, const struct control *control, const struct service_log *log,
                         uint64_t *value)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, control->reader);
	if (row == NULL || row->reader.log != log->id)
		return row == NULL && control->type == CONTROL_REMOVE_READER ? 0 : -EIDRM;
	if (control->type == CONTROL_WAKE)
		return waiting_wake(cluster, control, row, value);
	if (control->offset > log->next_offset)
		return ANSWER_BAD_ARGUMENT;
	if (control->type == CONTROL_SKIP)
		return skip(cluster, control, row, log, value);
	if (control->type == CONTROL_READER_FLAG)
		return set_reader_flag(cluster, control, row, value);
	return control->type == CONTROL_MOVE_READER ? move_reader(cluster, control, row)
	                                            : propose_control(cluster, control);
}

static int set_delivery(struct cluster *cluster, const struct control *control, uint64_t *value)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct readers_row *row = readers_row(&table->readers, control->reader);
	const struct service_delivery *delivery = &control->delivery;
	if (row == NULL || row->reader.log != control->log)
		return -EIDRM;
	if (service_delivery_flaw(delivery, control->log) != NULL)
		return ANSWER_BAD_ARGUMENT;
	if (delivery->attempts != 0 && catalog_offered(table, delivery->dead_letter) == NULL)
		return -ENOENT;
	const unsigned level = service_delivery_level(delivery);
	/* Setting the defaults must not raise the cluster's level, which would prevent a downgrade. */
	if (table->level < SERVICE_QUEUE_LEVEL && level < SERVICE_QUEUE_LEVEL)
		return 0;
	const int rc = table->level >= level ? room_admit(cluster, CONTROL_SIZE + CONTROL_DELIVERY_SIZE_MAX)
	                                     : propose_level(cluster, level, value);
	return rc == 0 ? propose_control(cluster, control) : rc;
}

static int trim_by_hand(struct cluster *cluster, struct control *control, const struct service_log *log)
{
	if (control->offset > log->next_offset)
		return -EINVAL;
	if (control->offset <= service_log_start(log))
		return 0;
	if (service_log_spares_keys(log))
		return -EPERM;
	if (control->offset > log->first_offset)
		return border_trim(cluster, control, log, false);
	control->type = CONTROL_TRIM_LOG; /* drops only the older records that compaction has spared */
	return propose_control(cluster, control);
}

/* The level to which the cluster is raised before a command is decided. A raise prevents downgrades, so this is 1
 * unless the command needs more and nothing else can refuse it. */
static uint32_t level_first(const struct cluster *cluster, const struct control *control)
{
	const struct catalog *table = &cluster->machine.logs;
	if (control->log != SERVICE_DEFAULT_LOG && catalog_offered(table, control->log) == NULL)
		return 1;
	if (control->type == CONTROL_LOG_FLAG && !catalog_active(table))
		return catalog_flags_level(1U << control->flag);
	return control->cap != 0 ? SERVICE_CAP_LEVEL : 1;
}

static int decide(struct cluster *cluster, struct control *control, uint64_t *value)
{
	if (control->type == CONTROL_RAISE)
		return propose_level(cluster, control->level, value);
	if (control->type == CONTROL_COMPRESS)
		return change_compression(cluster, control, value);
	if (control->type == CONTROL_IDS)
		return ids_switch(cluster, control, value);
	if (control->type == CONTROL_PRODUCER)
		return produce_issue(cluster, value);
	if (control->type == CONTROL_CREATE_LOG)
		return creation_take(cluster, control, value);
	if (control->type == CONTROL_CONFIGS)
		return creation_configure(cluster, control, value);
	if (control->type == CONTROL_LOG_FLAG && !control->on && !catalog_active(&cluster->machine.logs))
		return 0;
	if (control->type == CONTROL_COMPACT)
		return plan_take(cluster, control, value);
	if (control->type == CONTROL_CREATE_READER)
		return create_reader(cluster, control, value);
	const int rc = propose_level(cluster, level_first(cluster, control), value);
	const struct catalog_row *row = catalog_offered(&cluster->machine.logs, control->log);
	if (rc != 0)
		return rc;
	/* The sender has seen the log, so it was removed since: perhaps by an earlier try of this very removal. */
	if (row == NULL)
		return control->type == CONTROL_REMOVE_LOG ? 0 : -EIDRM;
	switch (control->type) {
	case CONTROL_REMOVE_LOG:
		return remove_log(cluster, control, row->log);
	case CONTROL_TRIM:
	case CONTROL_TRIM_LOG:
		return trim_by_hand(cluster, control, &row->log);
	case CONTROL_RETAIN:
	case CONTROL_RETAIN_LOG:
		control->type = CONTROL_RETAIN_LOG;
		return propose_control(cluster, control);
	case CONTROL_LOG_FLAG:
		return set_log_flag(cluster, control, value);
	case CONTROL_REMOVE_READER:
	case CONTROL_MOVE_READER:
	case CONTROL_READER_FLAG:
	case CONTROL_SKIP:
	case CONTROL_WAKE:
		return change_reader(cluster, control, &row->log, value);
	case CONTROL_DELIVERY:
		return set_delivery(cluster, control, value);
	case CONTROL_REDRIVE:
		return redrive_take(cluster, control, value);
	case CONTROL_PLACES:
		return lease_take(cluster, control);
	default:
		return ANSWER_UNKNOWN_COMMAND;
	}
}

int command_take(struct cluster *cluster, const struct message *message, struct control *control,
                 struct request *promise)
{
	/* Ignore a request from an earlier term: it may have been delayed, and would undo later changes. */
	if (message->term != core_term(cluster->core))
		return VERDICT_IGNORE;
	if (control->type == CONTROL_MOVE_READER)
		control->on = message->request.sequence != 0;
	const int rc = cluster->machine.logs.lost ? -EUCLEAN : decide(cluster, control, &promise->value);
	if (rc > 0 || propose_is_fatal(rc) || (rc == -ENOSPC && control->type != CONTROL_PLACES))
		return rc;
	promise->status = rc;
	promise->entry = cluster->machine.entry;
	return 0;
}
