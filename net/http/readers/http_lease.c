/* http_lease: a client that handles a job or a reader's records has no connection, so it cannot notice a reload and
 * resume by itself. The next process does that for it, under the same principal and until the same time. */
#include "net/http/readers/readers.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* A saved lease, in the machine's byte order. Other versions read it, so a change needs a new kind of the same size. */
struct row {
	uint32_t kind, reader;
	uint64_t token, grant, offset, until_ms;
	uint64_t serial, until_s; /* from here to `name`: the principal */
	uint32_t principal_kind, uid, gid, has_name;
	char name[AUTH_NAME_SIZE];
	char log[SERVICE_LOG_NAME_SIZE];
};
static_assert(sizeof(struct row) == 584 && AUTH_ANONYMOUS == 5, "other versions use this layout and these numbers");

void http_lease_save(struct buffer *leases, const struct http_lease *lease)
{
	const struct auth_principal *principal = &lease->principal;
	struct row row = {.kind = lease->kind,
	                  .reader = lease->receipt.reader,
	                  .token = lease->receipt.token,
	                  .grant = lease->receipt.grant,
	                  .offset = lease->receipt.offset,
	                  .until_ms = lease->until_ms,
	                  .serial = principal->serial,
	                  .until_s = principal->until_s,
	                  .principal_kind = principal->kind,
	                  .uid = principal->uid,
	                  .gid = principal->gid,
	                  .has_name = principal->name != NULL};
	(void)snprintf(row.name, sizeof row.name, "%s", principal->name != NULL ? principal->name : "");
	(void)snprintf(row.log, sizeof row.log, "%s", lease->log);
	(void)buffer_add(leases, &row, sizeof row);
}

static void resume(struct http *http, const struct row *row)
{
	const struct http_lease lease = {.kind = (enum http_lease_kind)row->kind,
	                                 .receipt = {row->reader, row->token, row->grant, row->offset},
	                                 .until_ms = row->until_ms,
	                                 .principal = {.kind = (enum auth_kind)row->principal_kind,
	                                               .uid = row->uid,
	                                               .gid = row->gid,
	                                               .name = row->has_name ? row->name : NULL,
	                                               .serial = row->serial,
	                                               .until_s = row->until_s},
	                                 .log = row->log};
	if (row->kind == HTTP_LEASE_JOB && (uint32_t)row->grant != 0)
		http_worker_resume(http, &lease);
	else if (row->kind == HTTP_LEASE_READER || row->kind == HTTP_LEASE_IDLE_READER)
		http_consumer_resume(http, &lease);
}

void http_lease_resume_all(struct http *http, struct buffer *leases)
{
	struct row row;
	for (size_t position = 0; leases->size - position >= sizeof row; position += sizeof row) {
		memcpy(&row, (const char *)leases->data + position, sizeof row);
		row.name[sizeof row.name - 1] = row.log[sizeof row.log - 1] = '\0';
		if (row.principal_kind <= AUTH_ANONYMOUS)
			resume(http, &row);
	}
	buffer_finish(leases);
}

bool http_lease_is_revoked(const struct http *http, const struct auth_principal *principal, const char *log)
{
	struct auth_principal renewed = *principal;
	renewed.until_s = 0;
	const int rc = auth_authorize(http->auth, &renewed, AUTH_CONSUME, log);
	return rc != 0 && rc != -EAGAIN;
}
