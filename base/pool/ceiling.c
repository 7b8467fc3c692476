#include "base/pool/ceiling.h"

#include "base/clock/clock.h"

#include <stdint.h>
#include <stdio.h>
#include <sys/param.h>

#define STALE_SIZE (256U << 10) /* a measurement lasts until so many bytes were granted, */
#define STALE_NS 2000000U       /* or for so long */
#define WORK_SIZE (32U << 20)   /* bytes that a table leaves for requests, but at most half */
#define FAIR_PARTS 4U

static struct {
	size_t limit, margin, reserve;
	size_t (*measure)(bool is_short);
	size_t measured, granted, unseen;
	uint64_t measured_ns; /* 0: measure again */
	char sentence[96];
} ceiling;

static size_t minus(size_t size, size_t less)
{
	return size > less ? size - less : 0;
}

static size_t band_size(size_t limit, unsigned parts)
{
	return MAX(limit / parts, MIN(limit / 4, (size_t)CEILING_BAND_SIZE));
}

void ceiling_set(size_t limit, size_t (*measure)(bool is_short))
{
	ceiling.limit = limit;
	ceiling.margin = band_size(limit, CEILING_MARGIN_PARTS);
	ceiling.reserve = band_size(limit, CEILING_RESERVE_PARTS);
	ceiling.measure = measure;
	ceiling.measured = ceiling.granted = ceiling.measured_ns = 0;
	(void)snprintf(ceiling.sentence, sizeof ceiling.sentence,
	               "the member is short of memory (its limit is %zu MiB)", limit >> 20);
}

size_t ceiling_limit(void)
{
	return ceiling.limit;
}

static size_t open_size(void)
{
	return ceiling.limit - ceiling.margin - ceiling.reserve;
}

size_t ceiling_used(void)
{
	if (ceiling.limit == 0)
		return 0;
	const uint64_t now_ns = clock_ns(CLOCK_MONOTONIC);
	if (ceiling.granted >= STALE_SIZE || ceiling.measured_ns == 0 || now_ns - ceiling.measured_ns >= STALE_NS) {
		/* The largest requests need room well below the reserve. */
		const size_t near_size = open_size() - MIN(open_size() / 2, 2 * (size_t)WORK_SIZE);
		ceiling.measured = ceiling.measure(ceiling.measured + ceiling.unseen > near_size);
		ceiling.measured_ns = now_ns;
		ceiling.granted = 0;
	}
	return ceiling.measured + ceiling.granted + ceiling.unseen;
}

size_t ceiling_left(void)
{
	return ceiling.limit != 0 ? minus(ceiling.limit - ceiling.margin, ceiling_used()) : SIZE_MAX / 2;
}

size_t ceiling_room(size_t own)
{
	const size_t left = ceiling_left();
	return MAX(minus(left, ceiling.reserve), minus(left / FAIR_PARTS, own));
}

bool ceiling_allows_small(void)
{
	return ceiling_left() > ceiling.reserve / FAIR_PARTS;
}

size_t ceiling_part(size_t size, unsigned parts)
{
	return ceiling.limit != 0 ? MIN(size, ceiling.limit / parts) : size;
}

size_t ceiling_table_size(void)
{
	return ceiling.limit != 0 ? open_size() - MIN(open_size() / 2, (size_t)WORK_SIZE) : SIZE_MAX / 2;
}

void ceiling_note(size_t granted, size_t unseen)
{
	if (ceiling.limit != 0)
		ceiling.granted += granted;
	if (unseen != 0) /* the pools of libclog's threads have none */
		ceiling.unseen += unseen;
}

const char *ceiling_sentence(void)
{
	return ceiling.sentence;
}
