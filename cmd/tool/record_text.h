/* record_text: how records are printed. */
#ifndef CLOG_CMD_TOOL_RECORD_TEXT_H
#define CLOG_CMD_TOOL_RECORD_TEXT_H

struct clog_error;
struct service_read;
struct service_record;

enum record_text {
	RECORD_TEXT_BYTES,   /* joined, as in the file `stream` */
	RECORD_TEXT_OFFSETS, /* behind the offset and a tab; a newline is added where they do not end with one */
	RECORD_TEXT_JSON,    /* a line of JSON, as over HTTP: {"offset":N,"value":BASE64,"time":...}, and attributes */
	RECORD_TEXT_JSON_TEXT, /* the same, but with "text":STRING instead of "value" if the bytes are valid UTF-8 */
};

/* Writes a record that was read, by output_write. Returns its status. */
int record_text_write(enum record_text text, const struct service_read *read, struct clog_error *err);
/* The same for a record of one of several logs, unless `log` is NULL. JSON then has the field "log", the log and a tab
 * come before an offset, and every record ends with a newline. */
int record_text_write_of(enum record_text text, const char *log, const struct service_record *record, const void *data,
                         struct clog_error *err);

#endif
