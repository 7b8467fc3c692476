/* ids: writers that give their appends ids, and repeat them blindly at any member; and what must hold for those.
 *
 * 1. An append is committed a second time only if the receipt of the first is gone from the committed log.
 * 2. A receipt goes only when it is older than the window, by true time, or when ids are turned off.
 * 3. A frame has one receipt for each append with an id that it commits, with that append's offset.
 * 4. At most one answer says that it is no repeat, and a try that has had no company always says so.
 * 5. No cap, retention or full table refuses a repeat.
 * 6. Appends with one id and different records are all committed. */
#ifndef CLOG_TESTS_SIM_FEATURES_IDS_H
#define CLOG_TESTS_SIM_FEATURES_IDS_H

#include "tests/sim/check.h"

#define IDS_RECENT_MAX 16U /* appends that the writers may repeat */

struct ids_life {
	uint32_t log;       /* the committed log of receipts; 0: none */
	uint64_t window_ms; /* as it is committed */
	bool off_asked;
	uint64_t pause_us; /* between the writers' turns, on average */
	struct check_append *recent[IDS_RECENT_MAX];
	uint64_t count;                 /* of appends that have been in `recent` */
	struct check_append *unmatched; /* those of the frame at hand whose receipts are still to come, newest first */
};

void ids_start(struct sim *sim);
/* Fills in the id of an append, whose text goes into `text`. Returns it, or NULL if the append has none. */
const struct service_id *ids_of(const struct check_append *append, struct service_id *id, uint64_t *text);

/* An append with an id has come to stand at the end of the truth. */
void ids_check_placed(struct check_append *append);
/* Take an item of a committed frame, or a control, into the truth. False if that is not about the log of receipts. */
bool ids_take_item(struct sim *sim, const struct log_frame *frame, uint32_t item);
bool ids_take_control(struct sim *sim, const struct control *control);
/* All items of a frame were taken. */
void ids_check_frame(struct sim *sim);
/* Whether the append has an id whose receipt is gone, or once was. It may then be committed twice. */
bool ids_is_loose(const struct check_append *append);
/* An append with an id is answered with that status. */
void ids_check_answer(struct check_append *append, int status);
/* Whether there is reason to refuse it with -ENOPROTOOPT or -EREMOTEIO. */
bool ids_may_refuse(const struct check_append *append, int status);

#endif
