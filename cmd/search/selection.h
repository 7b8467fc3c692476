/* selection: decides which of the records that were read are printed, in which order, and in which form. */
#ifndef CLOG_CMD_SEARCH_SELECTION_H
#define CLOG_CMD_SEARCH_SELECTION_H

#include "cmd/search/sorter.h"
#include "cmd/tool/record_text.h"
#include "service/attributes.h"

#define SELECTION_WHERES_MAX 64U /* conditions of --where */
#define SELECTION_FULL 100       /* a status besides those of clog.h: no further record would be printed */

/* Zero it, set the first fields, and call selection_end once. */
struct selection {
	enum record_text text;
	bool labels;     /* print as label.h says, instead of as `text` */
	bool names_logs; /* the records come from several logs */
	/* The range of time, with both ends. It is checked here only with `written`; otherwise the caller reads just
	 * the records that were appended in it. */
	uint64_t since_ns, until_ns;
	bool has_since, has_until;
	bool written;  /* select and sort by the producer's time, or by the append's if a record has none */
	uint64_t skip; /* the number of selected records to leave out first */
	uint64_t left; /* the most records to print after those */
	struct clog_error *err;
	/* For the caller to read. */
	bool has_printed;
	uint32_t where_count;
	/* Private. */
	struct service_header wheres[SELECTION_WHERES_MAX];
	struct sorter sorter;
};

/* Adds a condition NAME=VALUE, and borrows its text. A record needs a header for each NAME, with one of the values that
 * were given for that name. Returns CLOG_OK, or CLOG_USAGE with a sentence. */
int selection_add_where(struct selection *selection, const char *text, struct clog_error *err);
/* Whether the output is just the bytes of all records that are read, as in `stream`. */
static inline bool selection_is_plain(const struct selection *selection)
{
	return selection->text == RECORD_TEXT_BYTES && !selection->labels && !selection->names_logs &&
	       selection->where_count == 0 && !selection->written && selection->left == UINT64_MAX;
}
/* Whether the record meets the conditions. */
bool selection_accepts(const struct selection *selection, const struct service_record *record);
/* Prints the record if it is selected. With `written` it keeps a copy instead, and borrows the log's name until
 * selection_end. Returns CLOG_OK, SELECTION_FULL, or CLOG_FAILED with a sentence. */
int selection_take(struct selection *selection, const char *log, const struct service_record *record, const void *data);
/* Takes the status of the reading. After CLOG_OK it prints the records that were kept, and tells a person who got none
 * from a range about --written. In any case it flushes stdout, frees the selection and returns the command's status. */
int selection_end(struct selection *selection, int status);

#endif
