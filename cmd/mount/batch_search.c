/* A batch is one append, so a log has all of its records in a row, or none. Lines that the mount saw together have the
 * same attributes, and may be equal too. So a match must neither begin nor end within such lines of one append. */
#include "cmd/mount/batch_search.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/reader.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/target.h"
#include "log/crc.h"
#include "service/attributes.h"

#include <string.h>
#include <sys/param.h>

constexpr uint64_t SKEW_NS = 3'600'000'000'000; /* by which the leader's clock may have been behind the mount's */
constexpr int FOUND = -1;                       /* ends the reader, and is no status of a command */

struct search {
	const struct fs_stranded_batch *batch;
	/* Of the previous record. */
	uint64_t append_ns;
	uint64_t producer_ns; /* 0: it is not from the batch's host */
	/* Of the records that may be the batch. */
	uint32_t count;
	uint32_t checksum;
};

static bool is_text(struct service_bytes bytes, const char *text)
{
	return bytes.size == strlen(text) && (bytes.size == 0 || memcmp(bytes.data, text, bytes.size) == 0);
}

static uint64_t producer_ns_of(const struct service_record *record, const char *host)
{
	struct service_attributes attributes;
	if (service_attributes_decode(&attributes, record->attributes) != 0)
		return 0;
	for (uint32_t i = 0; i < attributes.header_count; i++)
		if (is_text(attributes.headers[i].name, "clog.host") && is_text(attributes.headers[i].value, host))
			return attributes.time_ns;
	return 0;
}

static bool is_match(const struct search *search)
{
	return search->count == search->batch->count && search->checksum == search->batch->checksum;
}

static int take_record(struct reader *reader, const struct service_read *read)
{
	struct search *const search = reader->arg;
	const uint64_t producer_ns = producer_ns_of(&read->record, search->batch->host);
	const bool is_same_append = read->record.time_ns == search->append_ns && producer_ns != 0;
	const bool continues = is_same_append && producer_ns == search->producer_ns;
	if (is_match(search) && !continues)
		return FOUND;
	if (!is_same_append || search->count == search->batch->count)
		search->count = search->checksum = 0;
	if (search->count > 0 || (producer_ns == search->batch->time_ns && !continues)) {
		search->checksum = crc32c_more(search->checksum, read->data, read->record.size);
		search->count++;
	}
	search->append_ns = read->record.time_ns;
	search->producer_ns = producer_ns;
	return CLOG_OK;
}

static int go_on(struct reader *)
{
	return CLOG_OK;
}

static int search_log(struct remote *remote, const struct target *target, struct fs_stranded *folder,
                      struct clog_error *err)
{
	const struct fs_stranded_batch *const batch = &folder->batch;
	struct search search = {.batch = batch};
	struct reader reader = {.give = take_record, .pause = go_on, .arg = &search, .err = err};
	struct service_state state;
	service_state(remote->service, &state);
	if (state.cluster != folder->cluster || remote->log != folder->log_id)
		return clog_fail(err, -EREMCHG, "the server is not in the mount's cluster; name one with --server");
	/* Only the time of its append tells a batch from its twin. A repeat is better than a loss. */
	const uint64_t from_ns = batch->first_try_ns - MIN(batch->first_try_ns, batch->has_twin ? 0 : SKEW_NS);
	int status = remote_check_log(remote, err);
	if (status == CLOG_OK)
		status = remote_seek(remote, from_ns, &reader.offset, err);
	reader.end = remote_end(remote, target);
	if (status == CLOG_OK && reader.offset < reader.end)
		status = reader_run(&reader, remote);
	if (status != CLOG_OK && status != FOUND)
		return status;
	folder->verdict = is_match(&search) ? FS_STRANDED_STORED : FS_STRANDED_ABSENT;
	return CLOG_OK;
}

int batch_search(const struct target *target, struct fs_stranded *folder, struct clog_error *err)
{
	struct target asking = *target;
	struct remote remote;
	asking.log = folder->log;
	int status = remote_open(&remote, &asking, 1, err);
	if (status != CLOG_OK)
		return status;
	status = search_log(&remote, &asking, folder, err);
	remote_close(&remote);
	return status;
}
