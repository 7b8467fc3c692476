/* pacing: runs the reading and writing of clients' channels as tasks of the loop's budget. */
#include "base/channel/private.h"

#include <errno.h>
#include <stddef.h>

#define CHANNEL_OF(task, field) ((struct channel *)(void *)((char *)(task)-offsetof(struct channel, field)))

void channels_pace(struct channels *channels, const char *(*shed)(void *arg))
{
	channels->shed = shed;
	channels->paced = turn_is_open();
}

static uint64_t written(const struct channel *channel)
{
	return channel->sent + (channel->state < STATE_DESTROYED ? channel_backlog(channel) - channel->chunk_size : 0);
}

/* Call after each task. A channel's memory outlasts the task that destroys it. */
static void weigh(struct channel *channel)
{
	channel->weight = channel->weight / 2 + (written(channel) - channel->weighed);
	channel->weighed = written(channel);
}

static bool is_bulky(const struct channel *channel)
{
	return channel->weight + channel_backlog(channel) >= CHANNEL_BULK_SIZE;
}

/* ---- Input ---- */

static void end_wait(struct channel *channel)
{
	channel->waited_ms += uv_now(channel->channels->loop) - channel->ready_ms;
}

static void take_input(struct turn_task *input)
{
	struct channel *const channel = CHANNEL_OF(input, input);
	end_wait(channel);
	(void)channel_watch(channel); /* UV_EALREADY, unless it has waited for more than a turn */
	for (bool more = true; more && channel->reads;) {
		const struct channels *const all = channel->channels;
		const char *const sentence = all->shed != NULL ? all->shed(channel->arg) : NULL;
		if (sentence != NULL) {
			channel_fail(channel, -ENOMEM, sentence);
			break;
		}
		const uv_buf_t buffer = channel_input(channel);
		const ssize_t size = recv(channel_socket(channel), buffer.base, buffer.len, MSG_DONTWAIT);
		if (size >= 0 || (errno != EAGAIN && errno != EINTR))
			channel_take(channel, size > 0 ? size : size == 0 ? UV_EOF : -errno, buffer.base);
		more = size == (ssize_t)buffer.len && turn_has_time();
	}
	weigh(channel);
}

void pacing_readable(struct channel *channel)
{
	/* Mostly the task runs before the next poll, so the socket stays in the kernel's set until then. */
	if (channel->input.queued) {
		uv_read_stop((uv_stream_t *)&channel->tcp);
		return;
	}
	const bool shakes = channel->state == STATE_SHAKING && channel->stream != NULL;
	channel->ready_ms = uv_now(channel->channels->loop);
	channel->input.run = take_input;
	turn_queue(&channel->input, shakes && !channel->heard     ? TURN_NEWCOMER
	                            : shakes || is_bulky(channel) ? TURN_BULK
	                                                          : TURN_REQUEST);
}

void pacing_drop_input(struct channel *channel)
{
	if (channel->input.queued)
		end_wait(channel);
	turn_cancel(&channel->input);
}

bool channel_is_waiting(const struct channel *channel)
{
	return channel->input.queued;
}

uint64_t channel_waited_ms(const struct channel *channel)
{
	return channel->waited_ms + (channel->input.queued ? uv_now(channel->channels->loop) - channel->ready_ms : 0);
}

/* ---- Output ---- */

static void give_output(struct turn_task *output)
{
	struct channel *const channel = CHANNEL_OF(output, output);
	channel->serving = true;
	const bool again = channel_serve(channel);
	channel->serving = false;
	weigh(channel);
	if (again && channel->touched_again)
		turn_queue(output, is_bulky(channel) ? TURN_BULK : TURN_REQUEST);
	channel->touched_again = false;
}

void pacing_touch(struct channel *channel)
{
	channel->output.run = give_output;
	if (channel->serving)
		channel->touched_again = true;
	else
		turn_queue(&channel->output, is_bulky(channel) ? TURN_BULK : TURN_ANSWER);
}
