/* The table of a reader's delivery settings: a part of service.h.
 *
 * A row defines the setting's text (reader_text.h), its key in JSON and in events, its field in gRPC's Delivery, its
 * bit in a change of single settings (change.h), and its stored bytes (cluster/machine/delivery_code.h). Members send
 * each other the bits: never reuse one. The rows of a released level are a format: do not add to them or reorder
 * them. */
#ifndef CLOG_SERVICE_READERS_DELIVERY_H
#define CLOG_SERVICE_READERS_DELIVERY_H

#include <stddef.h>
#include <stdint.h>

/* How a reader's records are handed out (queue.h). All zeros is the default. */
struct service_delivery {
	uint32_t in_flight;   /* records that workers may have at once; 0 means 1, which preserves the order */
	uint32_t attempts;    /* failed attempts after which a record goes to the dead-letter log; 0: never */
	uint32_t dead_letter; /* the id of the dead-letter log; used only if attempts is set */
	uint64_t timeout_ns;  /* how long any consumer may have a record before another gets it; 0: no limit */
	/* The following apply only to workers of a queue, not to a consumer that holds the whole reader. */
	uint64_t retry_ns;      /* the first pause after a failure, doubled each time; 0: 0.1 s, up to 30 s */
	uint64_t retry_most_ns; /* the longest pause; 0 without retry_ns */
	uint64_t delay_ns;      /* a record is not handed out until it is this old */
};

#define SERVICE_DELIVERY_TIME_MIN_NS UINT64_C(1000000)                 /* the shortest time in any setting: 1 ms */
#define SERVICE_DELIVERY_TIME_MAX_NS (UINT64_C(86400000000000) * 3650) /* the longest retry= or delay=: 10 years */

/* FIELD(NAME, key in text, bit, form, field, field in gRPC, key in JSON, level), in the order of printing */
#define SERVICE_DELIVERY_FIELDS(FIELD)                                                                                 \
	FIELD(IN_FLIGHT, "in_flight", 0, WIDTH, in_flight, in_flight, "in_flight", 3)                                  \
	FIELD(TIMEOUT, "timeout", 1, TIME, timeout_ns, timeout_ns, "timeout_ms", 3)                                    \
	FIELD(RETRY, "retry", 4, TIME, retry_ns, retry_ns, "retry_ms", 4)                                              \
	FIELD(RETRY_MOST, "retry", 4, MOST, retry_most_ns, retry_most_ns, "retry_most_ms", 4)                          \
	FIELD(DELAY, "delay", 5, TIME, delay_ns, delay_ns, "delay_ms", 4)                                              \
	FIELD(ATTEMPTS, "attempts", 2, COUNT, attempts, attempts, "attempts", 3)                                       \
	FIELD(DEAD_LETTER, "dead_letter", 3, LOG, dead_letter, dead_letter_id, "dead_letter", 3)

/* The keys in text and in JSON, for error messages. A test compares them with the table. */
#define SERVICE_DELIVERY_SYNTAX                                                                                        \
	"in_flight=N, timeout=TIME, retry=FIRST..MOST, delay=TIME, and attempts=N with dead_letter=LOG, all on one "   \
	"line; or 'default'"
#define SERVICE_DELIVERY_JSON_KEYS                                                                                     \
	"in_flight, timeout_ms, retry_ms, retry_most_ms, delay_ms, attempts and dead_letter (a log name; the others "  \
	"are numbers, and retry_most_ms requires retry_ms)"

/* The syntax of a delivery setting's value. */
enum service_form {
	SERVICE_FORM_WIDTH, /* a number of at least 1, with 1 as the default; always shown */
	SERVICE_FORM_COUNT, /* a number of at least 1, or `none` */
	SERVICE_FORM_TIME,  /* a duration, or `none`; milliseconds in JSON */
	SERVICE_FORM_MOST,  /* MOST in a range FIRST..MOST, where the previous row is FIRST; defaults to FIRST */
	SERVICE_FORM_LOG,   /* a log: its name in text, and its id in the struct */
};

/* The settings as bits: SERVICE_DELIVERY_TIMEOUT and so on. */
#define SERVICE_DELIVERY_BIT(name, key, bit, ...) SERVICE_DELIVERY_##name = 1 << (bit),
#define SERVICE_DELIVERY_MASK(name, ...) | SERVICE_DELIVERY_##name
#define SERVICE_DELIVERY_ROW(name, ...) SERVICE_DELIVERY_ROW_##name,
enum {
	SERVICE_DELIVERY_FIELDS(SERVICE_DELIVERY_BIT)
		SERVICE_DELIVERY_ALL = 0 SERVICE_DELIVERY_FIELDS(SERVICE_DELIVERY_MASK),
	SERVICE_DELIVERY_ASIDE = SERVICE_DELIVERY_ATTEMPTS | SERVICE_DELIVERY_DEAD_LETTER, /* they change together */
};
enum { SERVICE_DELIVERY_FIELDS(SERVICE_DELIVERY_ROW) SERVICE_DELIVERY_ROWS };

/* Statements that copy the fields between the pointers `delivery` and `message`, a Delivery of gRPC. */
#define SERVICE_DELIVERY_TO_MESSAGE(name, key, bit, form, field, wire, ...) message->wire = delivery->field;
#define SERVICE_DELIVERY_FROM_MESSAGE(name, key, bit, form, field, wire, ...) delivery->field = message->wire;

struct service_delivery_field {
	const char *key, *json;
	unsigned mask; /* the setting's bit */
	enum service_form form;
	unsigned level;        /* the first format level that can store the setting */
	size_t position, size; /* the field's offset and size in struct service_delivery */
};
/* The rows, in the table's order. */
extern const struct service_delivery_field service_delivery_fields[SERVICE_DELIVERY_ROWS];

/* These get and set the raw value of one field of a delivery. */
uint64_t service_delivery_value(const struct service_delivery *delivery, const struct service_delivery_field *field);
void service_delivery_set(struct service_delivery *delivery, const struct service_delivery_field *field,
                          uint64_t value);
/* Gives the field's number for JSON and events, and returns whether to include it. A field above level 3 is included
 * only while it is set, so older versions can parse the JSON of every delivery that they can store. */
bool service_delivery_number(const struct service_delivery *delivery, const struct service_delivery_field *field,
                             uint64_t *number);

/* The bits of the settings that differ from their defaults. */
unsigned service_delivery_settings(const struct service_delivery *delivery);
/* The bits of the settings that a cluster at that level cannot store. */
unsigned service_delivery_above(unsigned level);
/* The lowest level of a cluster that can store a delivery; 1 for the defaults. */
unsigned service_delivery_level(const struct service_delivery *delivery);
/* A static sentence that says why the settings are invalid for a reader of that log, or NULL if they are valid. */
const char *service_delivery_flaw(const struct service_delivery *delivery, uint32_t log);

#endif
