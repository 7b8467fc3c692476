/* How fast a leader sends its log to a member that is far behind: as fast as the latency of current appends allows.
 *
 * Each MiB of committed entries is followed by a pause. That grows when a round takes twice as long as usual, and
 * shrinks slowly otherwise, so that it settles where about one round in a hundred does. A large piece would hold up the
 * rounds that it meets however long the pause, so a piece has only two milliseconds' share, unless a frame is larger.
 *
 * There is no pause while nothing is committed, so none while the majority waits for that member; and a member always
 * gets twice the bytes that are appended, so it does catch up. */
#ifndef CLOG_CLUSTER_PEERS_PACE_H
#define CLOG_CLUSTER_PEERS_PACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PACE_PAUSE_MS_MAX 32u /* for each MiB */
#define PACE_IDLE_MS 100u

/* All zeros at first. */
struct pace {
	double usual_ns;               /* that a round takes while nobody catches up */
	double pause_ms;               /* for each MiB */
	uint64_t appended;             /* bytes */
	uint64_t busy_ms, catching_ms; /* until when appends, and catching up, count as going on */
	uint64_t due_ms;               /* when the latest pause ends */
};

/* Of one member: its next piece goes at that time, or when so much is appended. */
struct pace_pause {
	uint64_t until_ms, until_appended;
};

/* A batch of so many bytes was committed, so long after it was proposed. */
void pace_note(struct pace *pace, uint64_t now_ms, uint64_t latency_ns, size_t size);
/* Bytes that the next piece should have, at most 1 MiB. */
uint32_t pace_piece_size(const struct pace *pace, uint64_t now_ms);
/* A piece of committed entries was sent. No pause follows one that has less than a quarter of that size. */
void pace_sent(struct pace *pace, struct pace_pause *pause, uint64_t now_ms, size_t size);
bool pace_allows(const struct pace *pace, const struct pace_pause *pause, uint64_t now_ms);

#endif
