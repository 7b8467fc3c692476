#include "client/redrive.h"

#include "service/logs.h"

#include <errno.h>

Clog__V1__RedriveProgress *redrive_lay_out(const struct service_redrive *redrive, Clog__V1__RedriveProgress *message)
{
	clog__v1__redrive_progress__init(message);
	if (redrive->from == SERVICE_DEFAULT_LOG) /* its id is 0, which means unset in the message */
		message->dead_letter = (char *)SERVICE_DEFAULT_LOG_NAME;
	else if (redrive->from != SERVICE_REDRIVE_OWN)
		message->dead_letter_id = redrive->from;
	message->offset = redrive->end > 0 ? redrive->offset : SERVICE_REDRIVE_ALL; /* end=0 there means no limit */
	message->end = redrive->end;
	message->with_unlabelled = redrive->with_unlabelled;
	return message;
}

int redrive_take_answer(struct service_redrive *redrive, const Clog__V1__RedriveProgress *answer)
{
	if (answer == NULL)
		return -EPROTO;
	redrive->from = answer->dead_letter_id;
	redrive->end = answer->end < redrive->end ? answer->end : redrive->end;
	redrive->offset = answer->offset < redrive->end ? answer->offset : redrive->end;
	redrive->sent += answer->sent;
	redrive->foreign += answer->foreign;
	redrive->unlabelled += answer->unlabelled;
	redrive->damaged += answer->damaged;
	redrive->outdated += answer->outdated;
	return 0;
}
