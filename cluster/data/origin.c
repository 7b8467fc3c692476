#include "cluster/data/origin.h"

#include "base/error/error.h"
#include "cluster/cluster.h"
#include "log/scrub.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

bool origin_agrees(struct origin_side self, struct origin_side other)
{
	if (self.cluster == other.cluster)
		return true;
	return (origin_follows(self.cluster, other.cluster) && other.known) ||
	       (origin_follows(other.cluster, self.cluster) && !self.known);
}

/* ---- Of a log ---- */

bool origin_skip_to(struct machine *machine, uint64_t last, uint64_t entry, const void *state, size_t size)
{
	struct machine later;
	machine_init(&later);
	const bool fits = entry > machine->entry && entry <= last && machine_decode(&later, state, size) == 0 &&
	                  later.entry == entry;
	machine_finish(fits ? machine : &later);
	if (fits)
		*machine = later;
	return fits;
}

bool origin_checkpoint(struct log *log, uint64_t last, struct machine *machine)
{
	struct log_tail end;
	void *data;
	size_t size;
	if (log_checkpoint(log, &end, &data, &size) != 0)
		return false;
	const bool fits = origin_skip_to(machine, last, end.entry, data, size);
	free(data);
	return fits;
}

static int load_state(struct log *log, struct machine *machine, struct clog_error *err)
{
	struct log_tail base, tail;
	uint64_t entry;
	void *data;
	size_t size;
	log_base(log, &base);
	log_tail(log, &tail);
	int rc = log_state(log, tail.entry, &entry, &data, &size);
	if (rc == -ENOENT && (base.entry == 0 || origin_checkpoint(log, tail.entry, machine)))
		return 0;
	if (rc == 0) {
		rc = machine_decode(machine, data, size);
		free(data);
	} else if (rc == -ENOENT) {
		rc = -EBADMSG;
	}
	return rc == 0 ? 0 : clog_error_set(err, rc, "cannot read the cluster's metadata from the log");
}

int origin_machine(struct log *log, struct machine *machine, bool *damaged, struct clog_error *err)
{
	struct log_tail tail;
	log_tail(log, &tail);
	*damaged = false;
	int rc = load_state(log, machine, err);
	while (rc == 0 && machine->entry < tail.entry) {
		struct log_frame *frame;
		struct clog_error unread = {0};
		const uint64_t entry = machine->entry + 1;
		rc = log_read_rows(log, entry, &frame, &unread);
		if (rc == 0) {
			rc = machine_apply(machine, frame);
			log_frame_unref(frame);
		}
		if (rc == -EBADMSG && !*damaged && origin_checkpoint(log, tail.entry, machine)) {
			rc = 0;
		} else if (rc == -EBADMSG) { /* what is behind it may still be right */
			*damaged = machine->logs.lost = true;
			machine->entry = entry;
			rc = 0;
		} else if (rc != 0) {
			clog_error_set(err, rc, "%s", unread.text[0] != '\0' ? unread.text : "out of memory");
		}
	}
	return rc;
}

static int by_id(const void *left, const void *right)
{
	const struct service_log *a = left, *b = right;
	return a->id < b->id ? -1 : a->id > b->id;
}

int origin_append(struct log *log, const struct log_header *header, const void *data, size_t size,
                  struct clog_error *err)
{
	struct log_header stamped = *header;
	struct log_frame *frame;
	struct log_tail tail;
	log_tail(log, &tail);
	if (stamped.time_ns < tail.time_ns)
		stamped.time_ns = tail.time_ns;
	int rc = log_frame_create(&frame);
	if (rc != 0)
		return clog_error_set(err, rc, "out of memory");
	rc = log_frame_add(frame, data, size);
	if (rc == 0) {
		log_frame_close(frame, &tail, &stamped);
		rc = log_append(log, frame, err);
	} else {
		clog_error_set(err, rc, "out of memory");
	}
	log_frame_unref(frame);
	return rc;
}

void origin_trim_archive(struct log *log, const struct catalog *table)
{
	struct log_span span;
	for (uint64_t id = 0; id <= UINT32_MAX && log_archive_first(log, (uint32_t)id, &span); id = span.log + 1ull) {
		uint64_t position;
		const uint64_t offset = catalog_floor(table, span.log, &position);
		log_archive_trim(log, span.log, offset, position);
	}
}

bool origin_lacks(struct log *log, struct log_span span)
{
	if (!log_archive_lacks(log, &span))
		return false;
	struct log_read read = {.kind = LOG_READ_STAT, .viewed = true, .log = span.log, .offset = span.offset};
	const int rc = log_read_begin(log, &read);
	if (rc == 0)
		log_read_end(log, &read);
	log_read_finish(&read);
	return rc == -ENOENT;
}

struct service_log *origin_logs(const struct catalog *table)
{
	struct service_log *const logs = calloc(table->count + 1, sizeof *logs);
	if (logs == NULL)
		return NULL;
	for (uint32_t i = 0; i < table->count; i++) {
		logs[i] = table->rows[i]->log;
		if (table->rows[i]->token == CATALOG_RECEIPTS_TOKEN)
			memcpy(logs[i].name, CLUSTER_RECEIPTS_NAME, sizeof CLUSTER_RECEIPTS_NAME);
	}
	qsort(logs, table->count, sizeof *logs, by_id);
	return logs;
}

int cluster_of_log(struct log *log, struct cluster_contents *contents, struct clog_error *err)
{
	struct machine machine;
	bool damaged;
	*contents = (struct cluster_contents){0};
	machine_init(&machine);
	int rc = origin_machine(log, &machine, &damaged, err);
	if (rc == 0)
		*contents = (struct cluster_contents){machine.cluster, origin_logs(&machine.logs), machine.logs.count};
	if (rc == 0 && contents->logs == NULL)
		rc = clog_error_set(err, -ENOMEM, "out of memory");
	machine_finish(&machine);
	return rc;
}
