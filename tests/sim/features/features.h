/* features: what users switch on in a life. Each feature has its own dice, and all of them use the same logs.
 *
 * Two features *meet* if both are in force on one log when a record is committed to it. A feature that is an event,
 * such as a redrive, is in force from then on. In every combination:
 * - A job ends as done or dead, or a user's trim, a limit or a full disk drops it and its reader counts that.
 * - A key's value changes only by a user's write, removal or expiry.
 * - A refused command creates no entry, and the level rises no higher than the features need.
 * - The state in a backup has every setting, place and acknowledgement. */
#ifndef CLOG_TESTS_SIM_FEATURES_FEATURES_H
#define CLOG_TESTS_SIM_FEATURES_FEATURES_H

#include "tests/sim/check.h"
#include "tests/sim/features/table.h"

struct sim_counts;
struct sim_options;

/* A user's command, from before it is given to the end of the life. */
struct refusals_call {
	struct service_command command; /* of its pointers only the name is valid, which is static */
	uint64_t since;                 /* the last entry that was committed by then */
	int refusal;                    /* 0: it has succeeded, or may have */
};

struct features {
	uint64_t on;                 /* as FEATURE_BIT */
	uint64_t met[FEATURE_COUNT]; /* what each has met */
	struct refusals_call *calls;
	size_t call_count;
	struct refusals_effect *effects;
	size_t effect_count;
};

/* ---- features.c ---- */

/* The name of feature i, or NULL for FEATURE_COUNT. */
const char *features_name(unsigned i);
/* Whether a life with these options has many logs, and which features it has. */
bool features_many_logs(const struct sim_options *options);
uint64_t features_draw(const struct sim_options *options);
bool features_on(const struct sim *sim, enum feature feature);
/* The highest level that this life's users have a reason for. */
unsigned features_level(const struct sim *sim);

/* ---- pairs.c ---- */

/* A feature that is an event has happened to a log. */
void pairs_use(struct sim *sim, uint32_t log, enum feature feature);
/* The log has got a record: counts the pairs that meet for the first time in this life. */
void pairs_note(struct sim *sim, const struct check_log *log);
/* Prints how many pairs have met, and the rarest. With `all` it prints the whole table, and names those that have not.
 * Returns their number. */
unsigned pairs_report(const struct sim_counts *counts, bool all);

/* ---- operator.c: sets retentions and flags, and raises the level ---- */

void operator_start(struct sim *sim);

/* ---- parts.c: a shipper of whole parts sends nothing twice ---- */

/* The offset up to which a trim or a pass has to go at least, if it was asked to go to this one. */
uint64_t parts_floor(const struct check_log *log, uint64_t offset);
/* A trim or a pass is about to move a log's beginning to the offset. */
void parts_check_cut(struct sim *sim, const struct check_log *log, uint64_t offset, bool by_pass);

/* ---- refusals.c: a refused command leaves nothing behind, not even a higher level ---- */

/* Starts the user who makes mistakes. */
void refusals_start(struct sim *sim);
void refusals_finish(struct sim *sim);
/* Notes a command, and returns its number for the answer. */
size_t refusals_ask(struct sim *sim, const struct service_command *command);
void refusals_answer(struct sim *sim, size_t number, int status);
/* Takes a committed command into the truth. */
void refusals_take(struct sim *sim, const struct control *control);
/* Each committed change has a call that was not refused. */
void refusals_check_finally(struct sim *sim);

/* ---- backups.c: the state that a backup stores has every setting, place and mark ---- */

void backups_start(struct sim *sim);

#endif
