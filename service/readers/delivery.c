/* The table of delivery settings, and the rules for their values. */
#include "service/readers/queue.h"

#include <assert.h>

#define MS_NS UINT64_C(1000000)
#define ROW(name, key, bit, form, field, wire, json, level)                                                            \
	{key,                                                                                                          \
	 json,                                                                                                         \
	 1U << (bit),                                                                                                  \
	 SERVICE_FORM_##form,                                                                                          \
	 level,                                                                                                        \
	 offsetof(struct service_delivery, field),                                                                     \
	 sizeof(((struct service_delivery *)NULL)->field)},

const struct service_delivery_field service_delivery_fields[SERVICE_DELIVERY_ROWS] = {SERVICE_DELIVERY_FIELDS(ROW)};

uint64_t service_delivery_value(const struct service_delivery *delivery, const struct service_delivery_field *field)
{
	const void *const at = (const char *)delivery + field->position;
	return field->size == sizeof(uint32_t) ? *(const uint32_t *)at : *(const uint64_t *)at;
}

void service_delivery_set(struct service_delivery *delivery, const struct service_delivery_field *field, uint64_t value)
{
	void *const at = (char *)delivery + field->position;
	if (field->size == sizeof(uint32_t))
		*(uint32_t *)at = (uint32_t)value;
	else
		*(uint64_t *)at = value;
}

bool service_delivery_number(const struct service_delivery *delivery, const struct service_delivery_field *field,
                             uint64_t *number)
{
	const uint64_t value = service_delivery_value(delivery, field);
	const bool is_time = field->form == SERVICE_FORM_TIME || field->form == SERVICE_FORM_MOST;
	*number = is_time ? value / MS_NS : value + (field->form == SERVICE_FORM_WIDTH && value == 0);
	return value != 0 || field->level <= SERVICE_QUEUE_LEVEL;
}

unsigned service_delivery_settings(const struct service_delivery *delivery)
{
	unsigned settings = delivery->attempts != 0 ? SERVICE_DELIVERY_ASIDE : 0; /* dead_letter can be 0, too */
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++) {
		const struct service_delivery_field *field = &service_delivery_fields[i];
		const uint64_t usual = field->form == SERVICE_FORM_WIDTH ? 1 : 0;
		if (field->form != SERVICE_FORM_LOG && service_delivery_value(delivery, field) > usual)
			settings |= field->mask;
	}
	return settings;
}

unsigned service_delivery_above(unsigned level)
{
	unsigned settings = 0;
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++)
		if (service_delivery_fields[i].level > level)
			settings |= service_delivery_fields[i].mask;
	return settings;
}

unsigned service_delivery_level(const struct service_delivery *delivery)
{
	const unsigned settings = service_delivery_settings(delivery);
	unsigned level = 1;
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++)
		if ((settings & service_delivery_fields[i].mask) != 0 && service_delivery_fields[i].level > level)
			level = service_delivery_fields[i].level;
	return level;
}

static bool is_out_of_range(uint64_t time_ns)
{
	return time_ns != 0 && (time_ns < SERVICE_DELIVERY_TIME_MIN_NS || time_ns > SERVICE_DELIVERY_TIME_MAX_NS);
}

const char *service_delivery_flaw(const struct service_delivery *delivery, uint32_t log)
{
	static_assert(SERVICE_IN_FLIGHT_MAX == 1024, "a sentence names it");
	if (delivery->in_flight > SERVICE_IN_FLIGHT_MAX)
		return "in_flight must be at most 1024";
	if (delivery->attempts != 0 && delivery->dead_letter == log)
		return "the dead-letter log cannot be the reader's own log";
	if (delivery->retry_most_ns < delivery->retry_ns || (delivery->retry_ns == 0 && delivery->retry_most_ns != 0))
		return "invalid retry range: the initial pause must be greater than 0 and must not exceed the maximum, "
		       "as in 10s..10m";
	if (is_out_of_range(delivery->retry_ns) || is_out_of_range(delivery->retry_most_ns) ||
	    is_out_of_range(delivery->delay_ns))
		return "retry and delay must be between 1ms and 10y";
	return NULL;
}
