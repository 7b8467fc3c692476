/* Sends this member's report of mounts (service/mounts.h) on each link, when the link opens and after each change.
 * The report is no message: the receiver lists it for as long as the connection lasts, and Raft never sees it. */
#include "cluster/transport/transport_state.h"

#define REPORT_MS 500U /* the least time between two reports on one link, since clients cause the changes */

void report_send(struct link *link)
{
	const uint64_t now_ms = transport_now(link->transport);
	if (!link->takes_reports || link->reported_changes == service_mounts_changes() || now_ms < link->report_ms ||
	    channel_backlog(link->channel) > TRANSPORT_BACKLOG_SIZE_MAX)
		return;
	struct wire_hello self;
	char report[SERVICE_MOUNTS_REPORT_SIZE];
	unsigned char head[WIRE_HEAD_SIZE_MAX];
	transport_self(link->transport, &self);
	const size_t size = service_mounts_report(self.name, report);
	channel_write(link->channel, head, wire_encode_report(size, head));
	channel_write(link->channel, report, size);
	link->reported_changes = service_mounts_changes();
	link->report_ms = now_ms + REPORT_MS;
}
