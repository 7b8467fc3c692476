/* report: Report of clog.v1.Clog. */
#include "net/rpc/methods/methods.h"

#include "base/observe/observe.h"
#include "proto/clog.pb-c.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define TEXT_SIZE_MAX (1U << 20) /* bytes of ReportResponse.text; the rest is cut */

static bool message(struct call *call, const void *data, size_t size)
{
	Clog__V1__ReportResponse response = CLOG__V1__REPORT_RESPONSE__INIT;
	static char events[OBSERVE_RECENT_SIZE];
	char *text = NULL;
	size_t text_size = 0;
	if (call_unpack(call, &clog__v1__report_request__descriptor, data, size) == NULL)
		return true;
	FILE *const stream = open_memstream(&text, &text_size);
	if (stream != NULL && call->rpc->report != NULL)
		call->rpc->report(call->rpc->service, stream);
	if (stream == NULL || fclose(stream) != 0 || text == NULL)
		call_fail(call, -ENOMEM);
	response.text = (ProtobufCBinaryData){MIN(text_size, TEXT_SIZE_MAX), (uint8_t *)text};
	response.events = (ProtobufCBinaryData){observe_recent(events), (uint8_t *)events};
	call->unconfirmed = true;
	if (!call->done)
		call_reply(call, &response.base);
	call_succeed(call);
	free(text);
	return true;
}

const struct method report_member = {.path = "/clog.v1.Clog/Report", .action = AUTH_ADMIN, .message = message};
