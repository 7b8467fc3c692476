/* page: all metrics as text. */
#include "base/buffer/buffer.h"
#include "base/observe/metrics.h"
#include "base/observe/writer.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define OWN_GAUGES_MAX (PROCESS_GAUGES_MAX + 2u)

struct page {
	struct buffer text;
	bool failed; /* memory ran out, so further output is dropped */
};

static void put(struct page *page, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void put(struct page *page, const char *format, ...)
{
	for (bool done = false; !done && !page->failed;) {
		const size_t room = page->text.capacity - page->text.size;
		va_list args;
		va_start(args, format);
		const int size = vsnprintf(room > 0 ? buffer_end(&page->text) : NULL, room, format, args);
		va_end(args);
		assert(size >= 0);
		done = (size_t)size < room;
		if (done)
			page->text.size += (size_t)size;
		else
			page->failed = buffer_reserve(&page->text, (size_t)size + 1) != 0;
	}
}

/* Prints a text with the escapes of Prometheus' format: newline, backslash and, if `quoted`, the quotation mark. */
static void put_escaped(struct page *page, const char *text, bool quoted)
{
	for (const char *byte = text; *byte != '\0'; byte++) {
		if (*byte == '\n')
			put(page, "\\n");
		else
			put(page, *byte == '\\' || (quoted && *byte == '"') ? "\\%c" : "%c", *byte);
	}
}

/* Prints a value and a newline, with 15 digits if that reads back exactly, and otherwise with 17. */
static void put_number(struct page *page, double value)
{
	char text[32];
	if (isnan(value) || isinf(value)) {
		put(page, "%s\n", isnan(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf");
		return;
	}
	snprintf(text, sizeof text, "%.15g", value);
	if (strtod(text, NULL) != value)
		snprintf(text, sizeof text, "%.17g", value);
	put(page, "%s\n", text);
}

static void put_head(struct page *page, const struct metrics_row *row)
{
	put(page, "# HELP %s ", row->name);
	put_escaped(page, row->help, false);
	put(page, "\n# TYPE %s %s\n", row->name, row->type);
}

static void put_cells(struct page *page, const struct metrics_row *row)
{
	const struct metrics_label *const first = &row->from.cells->labels[0], *const second =
										       &row->from.cells->labels[1];
	for (size_t i = 0; i < first->count; i++) {
		const _Atomic uint64_t *const values = row->from.cells->values +
		                                       i * (second->key == NULL ? 1 : second->count);
		if (second->key == NULL)
			put(page, "%s{%s=\"%s\"} %" PRIu64 "\n", row->name, first->key, first->values[i], values[0]);
		for (size_t k = 0; k < second->count; k++)
			put(page, "%s{%s=\"%s\",%s=\"%s\"} %" PRIu64 "\n", row->name, first->key, first->values[i],
			    second->key, second->values[k], values[k]);
	}
}

static void put_histogram(struct page *page, const struct metrics_row *row, const struct metrics_histogram *histogram)
{
	const struct metrics_bounds *const bounds = histogram->bounds;
	char label[64] = "", braced[64] = "";
	uint64_t count = 0;
	if (histogram->label != NULL) {
		snprintf(label, sizeof label, "%s=\"%s\",", row->labels, histogram->label);
		snprintf(braced, sizeof braced, "{%s=\"%s\"}", row->labels, histogram->label);
	}
	for (size_t i = 0; i < bounds->count; i++) {
		count += histogram->counts[i];
		put(page, "%s_bucket{%sle=\"%.10g\"} %" PRIu64 "\n", row->name, label,
		    (double)bounds->bounds[i] / (double)bounds->unit, count);
	}
	count += histogram->counts[bounds->count];
	put(page, "%s_bucket{%sle=\"+Inf\"} %" PRIu64 "\n", row->name, label, count);
	put(page, "%s_sum%s %" PRIu64, row->name, braced, histogram->sum / bounds->unit);
	if (bounds->unit > 1) /* ns */
		put(page, ".%09" PRIu64, histogram->sum % bounds->unit);
	put(page, "\n%s_count%s %" PRIu64 "\n", row->name, braced, count);
}

static void put_value(struct page *page, const struct metrics_row *row)
{
	const int64_t value = metrics_value((enum observe_metric)(row->from.value - 1));
	if (value == OBSERVE_UNKNOWN)
		return;
	put_head(page, row);
	put(page, "%s %" PRId64 "\n", row->name,
	    row->from.value == OBSERVE_LOST_EVENTS + 1 ? (int64_t)writer_lost() : value);
}

/* Whether a gauge belongs to the metric `name`. That adds the prefix clog_, except to the standard process_ metrics. */
static bool is_named(const struct observe_gauge *gauge, const char *name)
{
	return strncmp(gauge->name, "process_", 8) == 0
	               ? strcmp(gauge->name, name) == 0
	               : strncmp(name, "clog_", 5) == 0 && strcmp(gauge->name, name + 5) == 0;
}

static void put_gauge(struct page *page, const char *name, const struct observe_gauge *gauge)
{
	put(page, "%s", name);
	if (gauge->label != NULL) {
		const char *key = gauge->label, *text = gauge->text;
		put(page, "{");
		while (strchr(key, ' ') != NULL && strchr(text, ' ') != NULL) {
			const int key_size = (int)strcspn(key, " "), text_size = (int)strcspn(text, " ");
			put(page, "%.*s=\"%.*s\",", key_size, key, text_size, text);
			key += key_size + 1;
			text += text_size + 1;
		}
		put(page, "%s=\"", key);
		put_escaped(page, text, true);
		put(page, "\"}");
	}
	put(page, " ");
	put_number(page, gauge->value);
}

static void put_given(struct page *page, const struct metrics_row *row, const struct observe_gauge *gauges,
                      size_t count)
{
	bool headed = false;
	for (size_t i = 0; i < count; i++) {
		if (!is_named(&gauges[i], row->name))
			continue;
		if (!headed)
			put_head(page, row);
		headed = true;
		put_gauge(page, row->name, &gauges[i]);
	}
}

/* Collects the gauges that this module computes itself: process figures, version, and the certificate's time left. */
static size_t own_gauges(struct observe_gauge gauges[OWN_GAUGES_MAX])
{
	size_t count = process_gauges(gauges);
	gauges[count++] = (struct observe_gauge){"build_info", 1, "version", CLOG_VERSION};
	const int64_t left_s = observe_certificate_left();
	if (left_s != INT64_MAX)
		gauges[count++] = (struct observe_gauge){"certificate_seconds", (double)left_s};
	return count;
}

int observe_render(const struct observe_gauge *gauges, size_t count, char **text, size_t *size)
{
	struct page page = {0};
	struct observe_gauge own[OWN_GAUGES_MAX];
	const size_t own_count = own_gauges(own);
	for (size_t i = 0; i < metrics_row_count; i++) {
		const struct metrics_row *const row = &metrics_rows[i];
		if (row->from.value != 0) {
			put_value(&page, row);
		} else if (row->from.cells == NULL && row->from.histograms == NULL) {
			put_given(&page, row, own, own_count);
			put_given(&page, row, gauges, count);
		} else {
			put_head(&page, row);
		}
		if (row->from.cells != NULL)
			put_cells(&page, row);
		for (size_t k = 0; k < row->from.histogram_count; k++)
			put_histogram(&page, row, &row->from.histograms[k]);
	}
	if (page.failed) {
		buffer_finish(&page.text);
		return -ENOMEM;
	}
	*text = page.text.data; /* the caller now owns this memory */
	*size = page.text.size;
	return 0;
}
