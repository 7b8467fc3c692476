/* agenda: the readers' agendas by the checker's own account, from the committed entries.
 *
 * A slip has a cause in what users did, and counts no attempt backwards. It stays until its job is done or its
 * successor is committed. Only a wake shortens a wait, and only a new failure or `release TIME` lengthens one. A move
 * back drops the agenda. In the end no agenda has many dead slips. */
#ifndef CLOG_TESTS_SIM_QUEUE_AGENDA_H
#define CLOG_TESTS_SIM_QUEUE_AGENDA_H

#include "service/readers/slip.h"

struct check_job;
struct check_log;
struct check_reader;
struct control;
struct log_frame;
struct sim;

#define AGENDA_REASON_SIZE 64U      /* of those that workers and members give here */
#define AGENDA_ROUNDING_NS 5000000U /* by which a leader may move a time that it has read */

/* A job's last committed slip. */
struct agenda_slip {
	uint64_t entry;   /* 0: the job has none */
	uint64_t at;      /* its offset in the agenda */
	uint64_t from_ns; /* when its wait began, as it says */
	uint64_t time_ns; /* when it is due, not counting a pause that the reader's delivery decides */
	uint64_t since_us; /* its wait has begun no earlier */
	uint32_t failures;
	enum service_cause cause;
	char reason[AGENDA_REASON_SIZE];
};

/* Each takes something committed into the truth, and returns whether it was about agendas: an item of a frame; a
 * command. */
bool agenda_take_item(struct sim *sim, const struct log_frame *frame, uint32_t item);
bool agenda_take_control(struct sim *sim, const struct control *control);
/* The reader has been moved back or removed. */
void agenda_drop(struct sim *sim, struct check_reader *reader);

/* The slip that counts for an open job, or NULL. */
const struct agenda_slip *agenda_slip(const struct check_job *job);
bool agenda_is_failure(enum service_cause cause);
/* Whether two times are the same, but for rounding. */
bool agenda_is_near(uint64_t a_ns, uint64_t b_ns);
/* Whether a leader's time for the slip's job is earlier, or later, than the clocks explain. */
bool agenda_is_shortened(const struct sim *sim, const struct agenda_slip *slip, uint64_t time_ns);
bool agenda_is_lengthened(const struct sim *sim, const struct agenda_slip *slip, uint64_t time_ns);
/* By how much a leader's clock may be behind the one that dated the slip. */
uint64_t agenda_behind_ns(const struct sim *sim, const struct agenda_slip *slip);
/* Whether a leader has carried out a wake that may have ended the wait of the job's slip. */
bool agenda_may_be_woken(const struct check_reader *reader, const struct check_job *job);
/* Whether a wake of all jobs has ended the slip's wait. */
bool agenda_is_woken(const struct check_reader *reader, const struct agenda_slip *slip);
/* Counts a reader's open jobs whose slip has a release or a due time. */
uint32_t agenda_put_off(const struct sim *sim, const struct check_reader *reader);
/* Whether a queue has reached its limit on waiting jobs. Without workers it stays there. */
bool agenda_at_limit(const struct sim *sim);
/* Whether all agendas are as small as they must become; else *why says what is wrong. */
bool agenda_settled(const struct sim *sim, const char **why);

#endif
