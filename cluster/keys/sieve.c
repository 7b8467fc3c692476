/* Decides which records a compaction pass keeps. pass.h has the rules. */
#include "cluster/state.h"

#include <errno.h>
#include <sys/param.h>

#define NS_PER_S 1000000000U

void sieve_note(struct pass *pass, const struct service_record *original)
{
	bool removes;
	const struct service_bytes key = service_attributes_key(original->attributes, &removes);
	pass->scan_count++;
	/* `excess` has counted this value twice: as this copy, and as its original, which is not trimmed yet. */
	if (pass->at.source == pass->copies.id && original->offset >= pass->log.first_offset)
		pass->excess -= MIN(pass->excess, original->size + original->newline);
	/* After an interrupted pass a record may come twice, as copy and original. It must not replace itself. */
	if (original->offset < pass->noted_end)
		return;
	pass->noted_end = original->offset + 1;
	const bool replaces = key.data != NULL && newest_note(&pass->newest, pass->at.number, key);
	if (replaces && removes && pass->at.source == pass->copies.id)
		pass->hiding_end = MAX(pass->hiding_end, original->offset + 1);
}

/* Whether expire_keys drops this kept record. Records expire oldest first, until one is within the retention. */
static bool expires(struct cluster *cluster, const struct service_record *original)
{
	struct pass *const pass = &cluster->keys.pass;
	const uint64_t now_ns = cluster->host->time_ns(cluster->host), limit_ns = pass->log.retain_ns;
	const uint64_t size = original->size + original->newline;
	const bool is_old = limit_ns > 0 && clock_is_trusted(cluster) && original->time_ns >= CLOCK_SET_NS &&
	                    original->time_ns < now_ns && now_ns - original->time_ns > limit_ns;
	const bool is_excess = pass->excess > 0 && size <= pass->excess;
	pass->expiring = pass->expiring && original->offset < pass->log.first_offset && (is_old || is_excess);
	if (!pass->expiring)
		return false;
	pass->start = MAX(pass->start, MIN(original->offset + 1, pass_limit(cluster, pass->log.id)));
	pass->excess -= MIN(pass->excess, size);
	pass->expiring = original->offset < pass->start;
	return pass->expiring;
}

/* Whether a tombstone has been its key's only record for long enough to be dropped. Updates origin->alone_s. */
static bool is_forgotten(struct cluster *cluster, struct kept_origin *origin)
{
	struct pass *const pass = &cluster->keys.pass;
	const uint64_t now_s = clock_is_trusted(cluster) ? cluster->host->time_ns(cluster->host) / NS_PER_S : 0;
	const bool alone = pass->whole && origin->offset >= pass->hiding_end;
	const uint64_t asked_s = howmany(configs_tombstone_ns(&cluster->machine.logs, &pass->log), NS_PER_S);
	const uint64_t stay_s = MUTANT(TOMBSTONE_GOES_EARLY) ? 0 : MAX(asked_s, PASS_TOMBSTONE_S);
	if (!alone || origin->alone_s == 0)
		origin->alone_s = (uint32_t)now_s;
	if (origin->alone_s == 0 || now_s <= origin->alone_s + stay_s ||
	    origin->offset >= MIN(pass->log.first_offset, pass_limit(cluster, pass->log.id)))
		return false;
	pass->forgotten = origin->offset + 1;
	return true;
}

static int add_copy(struct pass *pass, const struct service_record *original, const void *value,
                    const struct kept_origin *origin)
{
	const uint32_t size = original->size + original->newline;
	const uint32_t attributes_size = original->attributes.size + KEPT_ORIGIN_SIZE;
	void *const attributes = malloc(attributes_size);
	int rc = attributes != NULL ? 0 : -ENOMEM;
	if (rc == 0 && pass->frame == NULL) {
		pass->first_copy = pass->at;
		rc = log_frame_create(&pass->frame);
	}
	if (rc == 0) {
		kept_encode(original->attributes, origin, attributes);
		rc = log_frame_add(pass->frame, size > 0 ? value : "", size);
	}
	if (rc == 0)
		rc = log_frame_add_attributes(pass->frame, (struct log_bytes){attributes, attributes_size});
	free(attributes);
	pass->copy_count++;
	return rc;
}

int sieve_take(struct cluster *cluster, const struct service_record *original, const void *value, uint32_t alone_s)
{
	struct pass *const pass = &cluster->keys.pass;
	struct kept_origin origin = {original->offset, original->time_ns, alone_s};
	bool removes;
	const struct service_bytes key = service_attributes_key(original->attributes, &removes);
	const bool is_copied = original->offset < pass->copied_end && !MUTANT(PASS_COPIES_AGAIN);
	pass->copied_end = MAX(pass->copied_end, original->offset + 1);
	pass->read_count++;
	/* `excess` includes copies that are already trimmed. Subtract them, so that no live record expires instead. */
	if (original->offset < pass->start)
		pass->excess -= MIN(pass->excess, original->size + original->newline);
	if (original->offset < pass->start || is_copied || expires(cluster, original))
		return 0;
	if (key.data == NULL)
		return MUTANT(PASS_DROPS_KEYLESS) ? 0 : add_copy(pass, original, value, &origin);
	if (newest_is_replaced(&pass->newest, pass->at.number, key))
		return 0;
	return removes && is_forgotten(cluster, &origin) ? 0 : add_copy(pass, original, value, &origin);
}
