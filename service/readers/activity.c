#include "service/readers/activity.h"

#include "service/readers/letters.h"
#include "service/readers/queue.h"

struct service_activity service_activity(struct service *service, const struct service_reader *reader)
{
	return service->ops->activity == NULL ? SERVICE_NO_ACTIVITY : service->ops->activity(service, reader, true);
}

struct service_activity service_activity_now(struct service *service, const struct service_reader *reader)
{
	return service->ops->activity == NULL ? SERVICE_NO_ACTIVITY : service->ops->activity(service, reader, false);
}

int64_t service_dead_letters(struct service *service, const struct service_reader *reader)
{
	struct service_reader redrive;
	struct service_log log;
	if (reader->delivery.attempts == 0)
		return 0;
	if (service_log(service, reader->delivery.dead_letter, &log) != 0)
		return SERVICE_NOT_KNOWN;
	if (service_reader_find(service, log.id, SERVICE_REDRIVE_READER, &redrive) != 0)
		return (int64_t)(log.next_offset - log.first_offset);
	log.kept_count = 0; /* a redrive begins at the first offset */
	return (int64_t)service_reader_lag(&log, &redrive);
}

bool service_reader_is_queue(struct service *service, const struct service_reader *reader)
{
	if (service_reader_is_history(reader))
		return false;
	const struct service_activity activity = service_activity(service, reader);
	return service_delivery_settings(&reader->delivery) != 0 ||
	       (service_reader_needs_takes(service, reader->id) && !reader->of_group) || reader->waiting > 0 ||
	       activity.in_flight > 0 || activity.worked;
}
