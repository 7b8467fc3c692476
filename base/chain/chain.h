/* chain: a list that an item leaves without a search. Its `next` is the one after it, and its `place` is what points to
 * it: NULL while it is in no list. The arguments are evaluated more than once. */
#ifndef CLOG_BASE_CHAIN_CHAIN_H
#define CLOG_BASE_CHAIN_CHAIN_H

#include <stddef.h>

/* Puts it first; `first` is the list's own pointer. */
#define CHAIN_JOIN(first, item, next, place)                                                                           \
	do {                                                                                                           \
		(item)->next = (first);                                                                                \
		if ((item)->next != NULL)                                                                              \
			(item)->next->place = &(item)->next;                                                           \
		(item)->place = &(first);                                                                              \
		(first) = (item);                                                                                      \
	} while (0)

/* Takes it out, if it is in a list. Its `next` stays, for whoever walks there. */
#define CHAIN_LEAVE(item, next, place)                                                                                 \
	do {                                                                                                           \
		if ((item)->place == NULL)                                                                             \
			break;                                                                                         \
		*(item)->place = (item)->next;                                                                         \
		if ((item)->next != NULL)                                                                              \
			(item)->next->place = (item)->place;                                                           \
		(item)->place = NULL;                                                                                  \
	} while (0)

#endif
