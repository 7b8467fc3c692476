#include "cmd/search/selection.h"

#include "base/error/error.h"
#include "cmd/search/label.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"
#include "service/service.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* ---- Conditions ---- */

int selection_add_where(struct selection *selection, const char *text, struct clog_error *err)
{
	const char *const sign = strchr(text, '=');
	if (sign == NULL)
		return clog_correct(err, "invalid --where '%.64s': expected NAME=VALUE, such as clog.host=web3", text);
	if (selection->where_count == SELECTION_WHERES_MAX)
		return clog_correct(err, "too many --where options (at most %u)", SELECTION_WHERES_MAX);
	selection->wheres[selection->where_count++] = (struct service_header){{text, (uint32_t)(sign - text)},
	                                                                      {sign + 1, (uint32_t)strlen(sign + 1)}};
	return CLOG_OK;
}

static bool same(struct service_bytes a, struct service_bytes b)
{
	return a.size == b.size && a.data != NULL && b.data != NULL && memcmp(a.data, b.data, a.size) == 0;
}

/* Whether the attributes meet one of the conditions on this name. */
static bool meets(const struct selection *selection, struct service_bytes name,
                  const struct service_attributes *attributes)
{
	for (const struct service_header *header = attributes->headers;
	     header < attributes->headers + attributes->header_count; header++)
		for (uint32_t i = 0; i < selection->where_count && same(header->name, name); i++)
			if (same(selection->wheres[i].name, name) && same(selection->wheres[i].value, header->value))
				return true;
	return false;
}

bool selection_accepts(const struct selection *selection, const struct service_record *record)
{
	struct service_attributes attributes;
	if (selection->where_count == 0)
		return true;
	if (service_attributes_decode(&attributes, record->attributes) != 0)
		return false;
	for (uint32_t i = 0; i < selection->where_count; i++)
		if (!meets(selection, selection->wheres[i].name, &attributes))
			return false;
	return true;
}

/* ---- Printing ---- */

static int print(void *arg, const char *log, uint64_t time_ns, const struct service_record *record, const void *data)
{
	struct selection *const selection = arg;
	if (selection->skip > 0) {
		selection->skip--;
		return CLOG_OK;
	}
	selection->has_printed = true;
	const int status = selection->labels ? label_write(log, time_ns, record, data, selection->err)
	                                     : record_text_write_of(selection->text, selection->names_logs ? log : NULL,
	                                                            record, data, selection->err);
	return status == CLOG_OK && --selection->left == 0 ? SELECTION_FULL : status;
}

int selection_take(struct selection *selection, const char *log, const struct service_record *record, const void *data)
{
	if (!selection->written)
		return selection_accepts(selection, record) ? print(selection, log, record->time_ns, record, data)
		                                            : CLOG_OK;
	const uint64_t time_ns = service_attributes_time(record->attributes, record->time_ns);
	progress_add(1, record->size);
	if (time_ns < selection->since_ns || time_ns > selection->until_ns || !selection_accepts(selection, record))
		return CLOG_OK;
	selection->sorter.memory_size = SORTER_MEMORY_SIZE;
	return sorter_add(&selection->sorter, log, time_ns, record, data, selection->err);
}

int selection_end(struct selection *selection, int status)
{
	progress_end();
	if (status == CLOG_OK)
		status = sorter_drain(&selection->sorter, print, selection, selection->err);
	sorter_finish(&selection->sorter);
	if (status == SELECTION_FULL)
		status = CLOG_OK;
	const int flushed = output_flush(status == CLOG_OK ? selection->err : NULL);
	if (status == CLOG_OK && selection->has_until && !selection->written && !selection->has_printed &&
	    selection->left > 0 && output_errors_are_for_people())
		(void)fputs("clog: no records found; add --written to find those that were written in this range but "
		            "appended later\n",
		            stderr);
	return status == CLOG_OK ? flushed : status;
}
