/* The cluster's switch for compression: a part of service.h.
 *
 * While it is on, each member moves its older records into compressed packs. No reader sees a difference. */
#ifndef CLOG_SERVICE_COMPRESSION_H
#define CLOG_SERVICE_COMPRESSION_H

#include "base/parse/parse.h"

#include <strings.h>

#define SERVICE_COMPRESSION_LEVEL 4U             /* the format level that compression needs */
#define SERVICE_COMPRESSION_WORDS "zstd or none" /* the accepted values, for error messages */

/* The name of the compression setting when it is on or off. Static. */
static inline const char *service_compression_name(bool on)
{
	return on ? "zstd" : "none";
}

/* Parses "zstd", "none", or yes or no as parse_switch does, in any letter case. False for any other text. */
static inline bool service_compression_parse(const char *word, bool *on)
{
	*on = strcasecmp(word, service_compression_name(true)) == 0;
	return *on || strcasecmp(word, service_compression_name(false)) == 0 || parse_switch(word, strlen(word), on);
}

#endif
