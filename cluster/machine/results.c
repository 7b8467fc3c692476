#include "cluster/machine/results.h"

#include "cluster/mutant.h"

#include <string.h>

bool results_walk_on(struct results_walk *walk, const struct log_frame *frame)
{
	const struct log_run *runs;
	const uint32_t run_count = log_frame_runs(frame, &runs);
	if (walk->taken == log_frame_sessions(frame))
		return false;
	walk->place += walk->row.count;
	log_frame_session(frame, walk->taken++, &walk->row);
	for (; walk->run < run_count && walk->place >= runs[walk->run].count; walk->run++)
		walk->place -= runs[walk->run].count;
	const struct log_run *run = walk->run < run_count ? &runs[walk->run] : NULL;
	walk->offset = (run != NULL ? run->offset : log_frame_header(frame)->first_offset) + walk->place;
	walk->produced = producers_of_session(&walk->row, &walk->batch.producer);
	walk->aligned = run != NULL && walk->place == 0 && run->count == walk->row.count;
	walk->batch.log = run != NULL ? run->log : 0;
	walk->batch.count = walk->row.count;
	return true;
}

/* The lowest result that ends above the sequence. */
static uint32_t place_of(const struct machine_result *results, uint32_t count, uint64_t sequence)
{
	while (count > 0 && results[count - 1].sequence + results[count - 1].count > sequence)
		count--;
	return count;
}

bool results_add(struct machine_result *results, uint32_t *count, const struct results_walk *walk, uint64_t entry)
{
	const struct machine_result result = {
		.sequence = walk->row.sequence, .offset = walk->offset, .entry = entry, .count = walk->row.count};
	const uint32_t place = place_of(results, *count, result.sequence);
	if (place < *count && results[place].sequence < result.sequence + result.count && !MUTANT(RETRY_IS_NEW))
		return false;
	if (*count < MACHINE_RESULTS_MAX) {
		memmove(results + place + 1, results + place, (*count - place) * sizeof *results);
		results[place] = result;
		(*count)++;
	} else if (place > 0) {
		memmove(results, results + 1, (place - 1) * sizeof *results);
		results[place - 1] = result;
	}
	return true;
}

uint64_t results_floor(const struct machine_result *results, uint32_t count)
{
	return count == MACHINE_RESULTS_MAX ? results[0].sequence : 0;
}

enum machine_answer results_find(const struct machine_result *results, uint32_t count, uint64_t sequence,
                                 uint32_t record_count, struct machine_result *result)
{
	const uint32_t place = place_of(results, count, sequence);
	if (place == count || results[place].sequence >= sequence + record_count)
		return sequence < results_floor(results, count) ? MACHINE_UNKNOWN : MACHINE_NEW;
	if (results[place].sequence != sequence || results[place].count != record_count)
		return MACHINE_INVALID;
	*result = results[place];
	return MACHINE_KNOWN;
}

const struct machine_result *results_previous(const struct machine_result *results, uint32_t count, uint64_t sequence)
{
	const uint32_t place = place_of(results, count, sequence);
	const struct machine_result *result = place > 0 ? &results[place - 1] : NULL;
	return result != NULL && result->sequence + result->count == sequence ? result : NULL;
}
