#include "fs/keys/mistakes.h"

#include "fs/reasons.h"

/* The format must be a literal, because it tells the warnings apart. */
#define WARN(fs, user, log, key, format)                                                                               \
	do {                                                                                                           \
		char text[SERVICE_KEY_NAME_MAX + 1];                                                                   \
		service_key_name_print(key, text);                                                                     \
		explain_warn(fs, user, node_in(log, NODE_KEYS, 0), text, format);                                      \
	} while (0)

void mistakes_of_noclobber(struct fs *fs, uid_t user, uint32_t log, const struct service_key_name *name)
{
	WARN(fs, user, log, keys_key(name),
	     "'set -C' guards nothing here, because the log is not compacted and forgets the name; to append a record "
	     "only once, write it to once/ID");
}

void mistakes_of_write(struct fs *fs, struct key_file *file, uint64_t position)
{
	if (!file->was_closed_early || file->node == NULL)
		return;
	const struct service_bytes key = {file->node->key, file->node->key_size};
	file->was_closed_early = false;
	if (position > 0 && (!key_file_appends(file) || file->blind))
		WARN(fs, file->handle.opener.uid, file->node->state.log, key,
		     "a part of the value was stored before its writer had finished, as after a redirection inside "
		     "{ ...; } > FILE; write another file first, and rename or copy that");
}

/* Whether nobody seems to consume the log. A client knows the readers only once it has asked. */
static bool lacks_readers(const struct fs *fs, const struct service_log *log)
{
	struct service_reader reader;
	return (!fs->service->is_remote || log->knows_readers) &&
	       !service_reader_next(fs->service, log->id, "", &reader);
}

void mistakes_of_drop(struct fs *fs, uid_t user, uint32_t log, const struct service_key_name *name)
{
	struct service_log state;
	if (service_log(fs->service, log, &state) == 0 && lacks_readers(fs, &state))
		WARN(fs, user, log, keys_key(name),
		     "this appends a record, but makes no key, because the log is not compacted; " REASONS_NEW_LOG);
}

void mistakes_of_commit(struct fs *fs, const struct key_file *file, const struct key_change *change)
{
	const uid_t user = file->handle.opener.uid;
	const struct service_bytes key = keys_key(&change->name);
	const bool is_empty = change->change.value.size == 0 && !file->writers.has_written;
	struct service_log log;
	if (!is_empty || file->blind || service_log(fs->service, change->change.log, &log) != 0 || !log.compact)
		return;
	if (file->stamp.version != SERVICE_VERSION_NONE && file->stamp.size > 0)
		WARN(fs, user, log.id, key,
		     "the key is now empty, because nothing was written to it. 'COMMAND > KEY' does that if the "
		     "command fails; write another file first, and rename that if the command succeeds");
	else if (file->stamp.version == SERVICE_VERSION_NONE && log.expire_keys && service_log_start(&log) > 0 &&
	         !key_file_is_exclusive(file))
		WARN(fs, user, log.id, key,
		     "the key did not exist, or had expired, so it was created without a value; 'touch -c' renews a "
		     "key only if it exists");
}
