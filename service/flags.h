/* The table of flags, which are the on/off settings of a log and of a reader.
 *
 * A row makes the field of struct service_log or service_reader, the command SERVICE_<KIND> that sets it to `on`, the
 * file of the mount, the path of HTTP and the name in libclog (all named as the field), the word of `clog`, and the bit
 * in gRPC's messages, in checkpoints and in backups. Reading a flag needs the right read; changing it, admin. Bits are
 * stored: never reuse one. */
#ifndef CLOG_SERVICE_FLAGS_H
#define CLOG_SERVICE_FLAGS_H

/* FLAG(kind, field, word, bit, level) */
#define SERVICE_LOG_FLAGS(FLAG)                                                                                        \
	/* A trim, by hand or by retention, stops at the beginning of a part, unless it empties the log. */            \
	FLAG(WHOLE_PARTS, whole_parts, "whole-parts", 0, 2)                                                            \
	/* The log keeps each key's current value (keys.h). It refuses records without a key, and trims by hand. */    \
	/* Its retention says how much history it keeps. */                                                            \
	FLAG(COMPACT, compact, "compact", 1, 4)                                                                        \
	/* With compact: its retention and trims by hand drop current values, too. */                                  \
	FLAG(EXPIRE_KEYS, expire_keys, "expire-keys", 2, 4)                                                            \
	/* Kafka's clients see and search the time of the append, and not the producer's. */                           \
	FLAG(APPEND_TIME, append_time, "append-time", 3, 4)

#define SERVICE_READER_FLAGS(FLAG)                                                                                     \
	/* The log's retention spares the records that the reader has not handled. */                                  \
	FLAG(KEEP_READER, keep, "keep", 0, 2)                                                                          \
	/* No records go out. Those in hand can still be answered. */                                                  \
	FLAG(PAUSE_READER, paused, "paused", 1, 4)

/* Macros that turn a row of the tables above into an enumerator, a field, a mask, or code that reads or sets it. */
#define SERVICE_FLAG_KIND(kind, ...) SERVICE_##kind,
#define SERVICE_FLAG_FIELD(kind, field, ...) bool field;
#define SERVICE_FLAG_MASK(kind, field, word, bit, level) | 1u << (bit)
#define SERVICE_FLAG_READ(kind, field, word, bit, level) | (unsigned)owner->field << (bit)
#define SERVICE_FLAG_WRITE(kind, field, word, bit, level)                                                              \
	if (mask >> (bit)&1)                                                                                           \
		owner->field = bits >> (bit)&1;

/* Masks of all the flags that are defined. */
#define SERVICE_LOG_FLAGS_ALL (0 SERVICE_LOG_FLAGS(SERVICE_FLAG_MASK))
#define SERVICE_READER_FLAGS_ALL (0 SERVICE_READER_FLAGS(SERVICE_FLAG_MASK))

#endif
