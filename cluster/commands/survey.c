#include "cluster/commands/survey.h"

#include "cluster/machine/marks.h"
#include "cluster/queue/crews.h"
#include "cluster/state.h"

#include <stdlib.h>
#include <sys/param.h>

#define MS_NS 1000000u

/* Cached facts about one reader's activity, for listings and metrics. */
struct survey_note {
	uint32_t reader;          /* the reader's id; 0: unused */
	struct crew crew;         /* the counts of workers and their jobs that the leader last reported */
	uint64_t offset, time_ns; /* the reader's oldest unhandled record at read_ms; time_ns 0: not known */
	uint64_t read_ms;
	struct probe *probe; /* the running read of that record's time, or NULL */
};

/* A read of the timestamp of a reader's oldest unhandled record. */
struct probe {
	struct service_read read;
	struct cluster *cluster;
	uint32_t reader;
};

/* Returns the cached facts about a reader, which are blank if its slot held another reader's. NULL without memory. */
static struct survey_note *note_of(struct cluster *cluster, uint32_t reader)
{
	if (cluster->survey_notes == NULL)
		cluster->survey_notes = calloc(SERVICE_READER_SLOTS, sizeof *cluster->survey_notes);
	if (cluster->survey_notes == NULL)
		return NULL;
	struct survey_note *note = &cluster->survey_notes[reader % SERVICE_READER_SLOTS];
	if (note->reader != reader)
		*note = (struct survey_note){.reader = reader, .crew = CREW_NOT_KNOWN, .probe = note->probe};
	return note;
}

/* ---- The oldest record ---- */

/* Gives the offset of a reader's oldest unhandled record. False if it has none. */
static bool find_oldest(const struct cluster *cluster, const struct readers_row *row, uint64_t *offset)
{
	struct service_log log;
	if (!served_log(cluster, row->reader.log, &log))
		return false;
	*offset = marks_unhandled(row, log.first_offset, NULL);
	return *offset < log.next_offset;
}

static bool has_time(const struct survey_note *note, uint64_t offset)
{
	return note->time_ns != 0 && note->offset == offset;
}

static void end_probe(struct probe *probe, int status)
{
	struct survey_note *note = &probe->cluster->survey_notes[probe->reader % SERVICE_READER_SLOTS];
	if (note->reader == probe->reader) {
		note->offset = probe->read.offset;
		note->time_ns = status == 0 ? probe->read.record.time_ns : 0;
		note->read_ms = cluster_now(probe->cluster);
	}
	note->probe = NULL;
	free(probe);
}

static void probed(struct service_read *read, void *arg)
{
	struct probe *probe = arg;
	struct cluster *cluster = probe->cluster;
	service_read_end(&cluster->service, read);
	end_probe(probe, read->status);
	cluster->host->wake_soon(cluster->host);
}

/* Reads a record's timestamp into `note`: at once from the page cache, or else in the background. */
static void read_time(struct cluster *cluster, struct survey_note *note, uint32_t log, uint64_t offset)
{
	struct probe *probe = note->probe == NULL ? malloc(sizeof *probe) : NULL;
	if (probe == NULL)
		return;
	*probe = (struct probe){{.kind = SERVICE_STAT, .log = log, .offset = offset}, cluster, note->reader};
	note->probe = probe;
	const int rc = service_read(&cluster->service, &probe->read, probed, probe);
	if (rc == SERVICE_DONE)
		service_read_end(&cluster->service, &probe->read);
	if (rc != SERVICE_PENDING)
		end_probe(probe, rc < 0 ? rc : probe->read.status);
}

/* Reads the time of each reader's oldest record, pausing if a read blocks or *reads is at its limit. True if done. */
static bool read_times(struct cluster *cluster, struct service_command *command, unsigned *reads)
{
	const struct readers *readers = &cluster->logs.served.readers;
	const uint32_t first = readers_first(readers, command->log);
	struct service_survey *survey = &command->transit.survey;
	const struct survey_note *last = survey->awaited != 0 ? note_of(cluster, survey->awaited) : NULL;
	const struct readers_row *row;
	if (last != NULL && last->probe != NULL)
		return false;
	while ((row = readers_of_log(readers, first + survey->visited, command->log)) != NULL) {
		if (*reads == SURVEY_READS_MAX) {
			cluster->host->wake_soon(cluster->host);
			return false;
		}
		struct survey_note *note = note_of(cluster, row->reader.id);
		uint64_t offset;
		survey->visited++;
		if (note == NULL || !find_oldest(cluster, row, &offset) || has_time(note, offset))
			continue;
		++*reads;
		read_time(cluster, note, command->log, offset);
		survey->awaited = note->probe != NULL ? row->reader.id : 0;
		if (survey->awaited != 0)
			return false;
	}
	return true;
}

/* The age in ms of a reader's oldest unhandled record, less its delay. With `surveyed`, a recent read is enough. */
static int64_t age_of(struct cluster *cluster, const struct readers_row *row, struct survey_note *note, bool surveyed)
{
	uint64_t offset;
	if (!find_oldest(cluster, row, &offset))
		return 0;
	if (!surveyed && !has_time(note, offset))
		read_time(cluster, note, row->reader.log, offset);
	const bool recent = surveyed && note->time_ns != 0 && cluster_now(cluster) - note->read_ms <= SERVICE_SURVEY_MS;
	if (!recent && !has_time(note, offset))
		return SERVICE_NOT_KNOWN;
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	const uint64_t age_ns = now_ns - MIN(now_ns, note->time_ns);
	return (int64_t)((age_ns - MIN(age_ns, row->reader.delivery.delay_ns)) / MS_NS);
}

/* ---- The leader's counts ---- */

static void ask_leader(struct cluster *cluster, struct service_command *command)
{
	unsigned char code[CONTROL_SIZE];
	command->transit.survey.question = request_number(cluster);
	const struct message message = {
		.type = MESSAGE_CONTROL,
		.term = core_term(cluster->core),
		.request = {.number = command->transit.survey.question, .expected = MESSAGE_ANYWHERE},
		.data = code,
		.size = control_encode(&(struct control){.type = CONTROL_CREWS, .log = command->log}, code)};
	peer_send(cluster, cluster->leader, &message);
}

static void note_crew(struct cluster *cluster, uint32_t reader, struct crew crew)
{
	struct survey_note *note = note_of(cluster, reader);
	if (note != NULL)
		note->crew = crew;
}

static void note_all_crews(struct cluster *cluster, uint32_t log, struct crew crew)
{
	const struct readers *readers = &cluster->logs.served.readers;
	const struct readers_row *row;
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++)
		note_crew(cluster, row->reader.id, crew);
}

bool survey_result(struct cluster *cluster, const struct message *message)
{
	struct service_command *command = message->result.number != 0 ? cluster->requests.commands : NULL;
	while (command != NULL && command->transit.survey.question != message->result.number)
		command = command->transit.next;
	if (command == NULL)
		return false;
	/* An older leader refuses the request for its counts of workers. */
	const bool told = message->result.status == 0 && message->size % CREWS_ROW_SIZE == 0;
	note_all_crews(cluster, command->log, told ? (struct crew){.age_ms = SERVICE_NOT_KNOWN} : CREW_NOT_KNOWN);
	for (size_t at = 0; told && at < message->size;) {
		struct crew crew;
		const uint32_t reader = crews_decode(message->data, message->size, &at, &crew);
		if (readers_row(&cluster->logs.served.readers, reader) != NULL)
			note_crew(cluster, reader, crew);
	}
	command->transit.survey.question = 0;
	cluster->host->wake_soon(cluster->host);
	return true;
}

/* ---- Surveys ---- */

bool survey_is_pending(const struct service_command *command)
{
	return command->kind == SERVICE_FIND_READERS && command->survey && !command->transit.survey.finished;
}

static void begin(struct cluster *cluster, struct service_command *command)
{
	command->transit.survey.until_ms = cluster_now(cluster) + SERVICE_SURVEY_MS;
	if (cluster->leader != 0 && cluster->leader != cluster->identity.id)
		ask_leader(cluster, command);
	else
		note_all_crews(cluster, command->log, CREW_NOT_KNOWN);
}

void survey_advance(struct cluster *cluster)
{
	unsigned reads = 0;
	for (struct service_command *command = cluster->requests.commands; command; command = command->transit.next) {
		struct service_survey *survey = &command->transit.survey;
		if (!survey_is_pending(command) || command->transit.state != COMMAND_DECIDED ||
		    !request_has_reached(cluster, command->transit.entry))
			continue;
		if (survey->until_ms == 0)
			begin(cluster, command);
		/* Also stop just before the command's deadline: a list without activity is better than a timeout. */
		const uint64_t now_ms = cluster_now(cluster);
		const bool late = now_ms >= survey->until_ms ||
		                  now_ms + (uint64_t)2 * CHECK_MS >= command->transit.deadline_ms || cluster->stopping;
		survey->finished = (read_times(cluster, command, &reads) && survey->question == 0) || late;
		if (survey->finished && survey->question != 0)
			note_all_crews(cluster, command->log, CREW_NOT_KNOWN);
	}
}

struct service_activity survey_activity_op(struct service *service, const struct service_reader *reader, bool surveyed)
{
	struct cluster *cluster = (struct cluster *)service;
	const struct readers_row *row = readers_row(&cluster->logs.served.readers, reader->id);
	struct survey_note *note = row != NULL ? note_of(cluster, reader->id) : NULL;
	if (note == NULL)
		return SERVICE_NO_ACTIVITY;
	const struct crew crew = surveyed && !cluster_ready(cluster) ? note->crew : crews_count(cluster, reader->id);
	const bool scheduled = crews_has_schedule(&cluster->logs.served, row);
	return (struct service_activity){.workers = crew.workers,
	                                 .in_flight = crew.in_flight,
	                                 .outcomes = crew.outcomes,
	                                 .worked = row->holder == READERS_WORKERS,
	                                 .failing = row->reader.failing,
	                                 .failing_offset = surveyed ? SERVICE_NOT_KNOWN : crew.failing_offset,
	                                 .waiting = row->reader.waiting,
	                                 .dead = service_dead_letters(service, &row->reader),
	                                 .age_ms = scheduled ? crew.age_ms : age_of(cluster, row, note, surveyed)};
}

void survey_finish(struct cluster *cluster)
{
	for (size_t i = 0; cluster->survey_notes != NULL && i < SERVICE_READER_SLOTS; i++)
		free(cluster->survey_notes[i].probe);
	free(cluster->survey_notes);
}
