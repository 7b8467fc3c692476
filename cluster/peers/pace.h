/* Throttles the leader's sending to a member that is far behind, to protect the latency of current appends.
 *
 * Each MiB of committed entries is followed by a pause. The pause grows when a commit takes twice as long as usual, and
 * otherwise shrinks slowly, so that about one commit in a hundred is that slow. A large piece would delay concurrent
 * commits however long the pause, so a piece has only two milliseconds' share, unless a frame is larger.
 *
 * There is no pause while nothing commits, and so none while the majority waits for that member. A member always gets
 * at least twice the bytes that are appended, so it does catch up. */
#ifndef CLOG_CLUSTER_PEERS_PACE_H
#define CLOG_CLUSTER_PEERS_PACE_H

#include <stddef.h>
#include <stdint.h>

#define PACE_PAUSE_MS_MAX 32u /* the longest pause after each MiB sent to a member that is catching up */
#define PACE_IDLE_MS 100u     /* throttling stops after this long without a commit */

/* The leader's throttle for members that are catching up. Initially all zeros. */
struct pace {
	double usual_ns;               /* the average commit latency while no member is catching up */
	double pause_ms;               /* the current pause after each MiB of old entries */
	uint64_t appended;             /* total bytes of committed appends */
	uint64_t busy_ms, catching_ms; /* until when appends, and catching up, count as being in progress */
	uint64_t due_ms;               /* when the latest pause ends */
};

/* The pause in sending old entries to one member. It ends at until_ms, or when pace.appended reaches until_appended. */
struct pace_pause {
	uint64_t until_ms, until_appended;
};

/* Adjusts the throttle after a batch of `size` bytes has committed, latency_ns after it was proposed. */
void pace_note(struct pace *pace, uint64_t now_ms, uint64_t latency_ns, size_t size);
/* How many bytes of old entries to send in the next message; at most 1 MiB. */
uint32_t pace_piece_size(const struct pace *pace, uint64_t now_ms);
/* Starts a pause after `size` bytes of old entries were sent, unless that is under a quarter of pace_piece_size. */
void pace_sent(struct pace *pace, struct pace_pause *pause, uint64_t now_ms, size_t size);
bool pace_allows(const struct pace *pace, const struct pace_pause *pause, uint64_t now_ms);

#endif
