/* format: fixes the layout of a struct that a hand-over saves. The next process may be another version, older or newer.
 *
 *     FORMAT(saved, 16, AT(size, 0) && AT(error, 8));
 *
 * asserts the size of `struct saved` and the offsets of its fields, in bytes. If it fails, do not change the numbers:
 * put the new field into padding that released versions leave 0, or into a table of its own (keep_put). The numbers are
 * those of 64-bit machines. Both processes run on one machine, so elsewhere nothing is checked. */
#ifndef CLOG_FS_MOUNT_FORMAT_H
#define CLOG_FS_MOUNT_FORMAT_H

#include <stddef.h>

#define AT(field, offset) (offsetof(layout, field) == (offset))
#define FORMAT(name, size, fields)                                                                                     \
	[[maybe_unused]] static inline void format_of_##name(void)                                                     \
	{                                                                                                              \
		typedef struct name layout;                                                                            \
		static_assert(sizeof(void *) != 8 || (sizeof(layout) == (size) && (fields)),                           \
		              "other versions read struct " #name);                                                    \
	}                                                                                                              \
	struct name

#endif
