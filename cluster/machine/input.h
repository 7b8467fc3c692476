/* input: the bytes of an encoded state that a decoder has not yet read. */
#ifndef CLOG_CLUSTER_MACHINE_INPUT_H
#define CLOG_CLUSTER_MACHINE_INPUT_H

#include <string.h>

struct input {
	const unsigned char *at;
	size_t left;
};

/* Copies the next bytes and moves past them. False if fewer are left. */
static inline bool input_take(struct input *input, void *to, size_t size)
{
	if (input->left < size)
		return false;
	memcpy(to, input->at, size);
	input->at += size;
	input->left -= size;
	return true;
}

#endif
