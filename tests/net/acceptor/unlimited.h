/* For a test that replaces base/channel: channels that never lack a descriptor or the loop's time. It defines those
 * functions, so one file of a program includes it. */
#ifndef CLOG_TESTS_NET_ACCEPTOR_UNLIMITED_H
#define CLOG_TESTS_NET_ACCEPTOR_UNLIMITED_H

#include "base/channel/channel.h"

void channels_lend(struct channels *channels)
{
}

void channels_pace(struct channels *channels, const char *(*shed)(void *arg))
{
}

bool channel_is_waiting(const struct channel *channel)
{
	return false;
}

uint64_t channel_waited_ms(const struct channel *channel)
{
	return 0;
}

bool channel_is_spare(const struct channel *channel)
{
	return false;
}

void channels_count_refusal(struct channels *channels)
{
}

#endif
