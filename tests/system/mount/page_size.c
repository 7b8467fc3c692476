/* For LD_PRELOAD: makes a program believe in pages of FALSE_PAGE_SIZE bytes, as some kernels for arm64 have. */
#include <stdlib.h>
#include <unistd.h>

__attribute__((visibility("default"))) int getpagesize(void)
{
	const char *const size = getenv("FALSE_PAGE_SIZE");
	return (int)(size != NULL ? strtol(size, NULL, 10) : sysconf(_SC_PAGESIZE));
}
