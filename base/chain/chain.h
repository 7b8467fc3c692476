/* chain: an intrusive list with removal in constant time. An item's `next` is its successor, and its `place` is the
 * address of the pointer to it, or NULL while it is in no list. The macros evaluate their arguments more than once. */
#ifndef CLOG_BASE_CHAIN_CHAIN_H
#define CLOG_BASE_CHAIN_CHAIN_H

#include <stddef.h>

/* Inserts the item at the front of a list. `first` is the list's head pointer. */
#define CHAIN_JOIN(first, item, next, place)                                                                           \
	do {                                                                                                           \
		(item)->next = (first);                                                                                \
		if ((item)->next != NULL)                                                                              \
			(item)->next->place = &(item)->next;                                                           \
		(item)->place = &(first);                                                                              \
		(first) = (item);                                                                                      \
	} while (0)

/* Removes the item from its list, if it is in one. Its `next` stays valid, for a loop that is at this item. */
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
