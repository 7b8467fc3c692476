/* The table of flags, which are the on/off settings of a log and of a reader.
 *
 * A row makes the field of struct service_log or service_reader, the command SERVICE_<KIND> that sets it to `on`, the file of
 * the mount and the path of HTTP (both named as the field), the word of `clog`, and the bit in gRPC's messages, in checkpoints
 * and in backups. Reading a flag takes consume, and changing it admin. Bits are stored: never reuse one. */
#ifndef CLOG_SERVICE_FLAGS_H
#define CLOG_SERVICE_FLAGS_H

/* FLAG(kind, field, word, bit, level) */
#define SERVICE_LOG_FLAGS(FLAG)                                                                                        \
	/* A trim, by hand or by retention, stops at the beginning of a part, unless it empties the log. */            \
	FLAG(WHOLE_PARTS, whole_parts, "whole-parts", 0, 2)

#define SERVICE_READER_FLAGS(FLAG)                                                                                     \
	/* The log's retention spares the records that the reader has not handled. */                                  \
	FLAG(KEEP_READER, keep, "keep", 0, 2)

/* What the headers of service/ make of a row. */
#define SERVICE_FLAG_KIND(kind, ...) SERVICE_##kind,
#define SERVICE_FLAG_FIELD(kind, field, ...) bool field;
#define SERVICE_FLAG_MASK(kind, field, word, bit, level) | 1u << (bit)
#define SERVICE_FLAG_READ(kind, field, word, bit, level) | (unsigned)owner->field << (bit)
#define SERVICE_FLAG_WRITE(kind, field, word, bit, level)                                                              \
	if (mask >> (bit)&1)                                                                                           \
		owner->field = bits >> (bit)&1;
/* A format, and its arguments, for the flags of the struct `reader` as further members of a JSON object. */
#define SERVICE_FLAG_JSON(kind, field, ...) ",\"" #field "\":%s"
#define SERVICE_FLAG_JSON_VALUE(kind, field, ...) , reader.field ? "true" : "false"

/* The bits that have a row. */
#define SERVICE_LOG_FLAGS_ALL (0 SERVICE_LOG_FLAGS(SERVICE_FLAG_MASK))
#define SERVICE_READER_FLAGS_ALL (0 SERVICE_READER_FLAGS(SERVICE_FLAG_MASK))

#endif
