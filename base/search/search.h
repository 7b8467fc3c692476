/* search: binary search for the first index at which a condition holds. */
#ifndef CLOG_BASE_SEARCH_SEARCH_H
#define CLOG_BASE_SEARCH_SEARCH_H

/* Gives the first index from `begin` up to but not including `end` at which `condition` holds, or `end` if there is no
 * such index. The condition must be false for all indexes before that one and true for all after it. It names the
 * index as `index`, a variable that this macro declares with the type of `end`:
 *
 *     const size_t at = SEARCH_FIRST(i, 0, table->count, table->rows[i].id >= id);
 *
 * `begin` and `end` are evaluated once. */
#define SEARCH_FIRST(index, begin, end, condition)                                                                     \
	__extension__({                                                                                                \
		typeof((end) + 0) search_low = (begin), search_high = (end);                                           \
		while (search_low < search_high) {                                                                     \
			const typeof(search_low)(index) = search_low + (search_high - search_low) / 2;                 \
			if (condition)                                                                                 \
				search_high = (index);                                                                 \
			else                                                                                           \
				search_low = (index) + 1;                                                              \
		}                                                                                                      \
		search_low;                                                                                            \
	})

#endif
